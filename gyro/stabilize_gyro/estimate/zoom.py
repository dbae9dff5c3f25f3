"""Whether the lens zooms: the focal length by the beginning, the middle and the end of a video.

A zoom enlarges how far a turn moves the picture. So does nothing that a camera does by moving: what its translation
adds depends on depth, and is eliminated from each pair as in the fit of the whole video.
"""

from __future__ import annotations

from itertools import pairwise

import numpy as np

from .model import INDEX, PARAMETERS, Observations
from .solve import ROUGH, Fit, Prior, solve
from .turning import Turning

PAIRS_MIN = 10  # of each third
FOCAL_STD = 0.5  # prior, of the logarithm
FIRST_STEP_MIN = 0.03  # of the change of the logarithm, for which it is measured: half of the least that is told
SIGMAS_MIN = 3.0  # by which the first third must differ from the last


def focal_change(obs: Observations, log: Turning, fit: Fit) -> float:
    """Return the focal length of the last third of the video over that of the first; 1 where the difference is no more
    than chance, or the third between them does not agree."""
    edges = np.linspace(0, len(obs.pairs), 4).astype(int).tolist()
    if len(obs.pairs) < 3 * PAIRS_MIN or abs(_first_step(fit, edges)) < FIRST_STEP_MIN:
        return 1.0
    std = np.zeros(len(PARAMETERS))
    std[INDEX["log_focal"]] = FOCAL_STD
    prior, pair = Prior(fit.camera, std), np.arange(len(obs.pairs))
    thirds = [
        solve(obs.only((pair >= start) & (pair < stop)), log, fit.camera, prior, kind=fit.kind, accuracy=ROUGH)
        for start, stop in pairwise(edges)
    ]
    first, middle, last = (third.camera.log_focal for third in thirds)
    variance = sum(third.covariance[INDEX["log_focal"], INDEX["log_focal"]] for third in (thirds[0], thirds[2]))
    monotonic = min(first, last) < middle < max(first, last)
    return float(np.exp(last - first)) if monotonic and abs(last - first) > SIGMAS_MIN * np.sqrt(variance) else 1.0


def _first_step(fit: Fit, edges: list[int]) -> float:
    """Return by how much the logarithm of the focal length of the last third is to differ from that of the first, to
    first order."""
    off, weight = np.add.reduceat(fit.focal_off, edges[:-1], axis=1)
    return float(off[2] / weight[2] - off[0] / weight[0])
