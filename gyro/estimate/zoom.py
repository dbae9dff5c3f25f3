"""Detect a zoom by estimating the focal length separately in each third of the video.

Rotational flow scales with the focal length. Moving towards the scene also enlarges the image, but does not change the
flow per degree of rotation, so it is not mistaken for a zoom.
"""

from itertools import pairwise

import numpy as np

from .model import INDEX, PARAMETERS, Observations
from .solve import ROUGH, STD_INFLATION, Fit, Prior, solve
from .turning import GyroSpline

PAIRS_MIN = 10  # fewest frame pairs in each third
FOCAL_STD = 0.5  # prior standard deviation of the logarithm of the focal length
# The thirds are fitted only if a linear estimate of the change of that logarithm reaches this value, which is about
# half of the smallest zoom that is reported.
LINEAR_CHANGE_MIN = 0.03
SIGMAS_MIN = 3.0  # standard errors by which the first and the last third must differ


def focal_change(obs: Observations, log: GyroSpline, fit: Fit) -> float:
    """Return the focal length in the last third of the video divided by that in the first.

    The result is 1 if the difference is not significant, or if the value of the middle third is not between the two.
    """
    edges = np.linspace(0, len(obs.pairs), 4).astype(int).tolist()
    if len(obs.pairs) < 3 * PAIRS_MIN or abs(_linear_focal_change(fit, edges)) < LINEAR_CHANGE_MIN:
        return 1.0
    std = np.zeros(len(PARAMETERS))  # fixes all other parameters
    std[INDEX["log_focal"]] = FOCAL_STD
    prior, pair = Prior(fit.camera, std), np.arange(len(obs.pairs))
    thirds = [
        solve(obs.select_pairs((pair >= start) & (pair < stop)), log, fit.camera, prior, kind=fit.kind, accuracy=ROUGH)
        for start, stop in pairwise(edges)
    ]
    first, middle, last = (third.camera.log_focal for third in thirds)
    std_of_change = np.hypot(thirds[0].std, thirds[2].std)[INDEX["log_focal"]]
    is_monotonic = min(first, last) < middle < max(first, last)
    # A zoom also scales the image. Without that confirmation, the errors must allow for the bias of parallax.
    is_confirmed = _image_expansion(obs) * (last - first) > 0
    inflation = 1.0 if is_confirmed else STD_INFLATION[fit.kind]
    is_significant = abs(last - first) > SIGMAS_MIN * inflation * std_of_change
    return float(np.exp(last - first)) if is_monotonic and is_significant else 1.0


def _image_expansion(obs: Observations) -> float:
    """Return the median growth per pair of the features' variance about their centroid; negative if they contract."""
    centroid = obs.pairs.sum(obs.normalized) / obs.pairs.matches
    squared_radius = np.sum((obs.normalized - obs.pairs.spread(centroid)) ** 2, axis=0)
    variance_before, variance_after = obs.pairs.sum(squared_radius) / obs.pairs.matches
    return float(np.median(variance_after - variance_before))


def _linear_focal_change(fit: Fit, edges: list[int]) -> float:
    """Estimate the logarithm of the focal ratio cheaply, by one Gauss-Newton step per third from the overall fit.

    `edges` holds the four pair indices that delimit the thirds.
    """
    numerator, denominator = np.add.reduceat(fit.focal_equations, edges[:-1], axis=1)
    return float(numerator[2] / denominator[2] - numerator[0] / denominator[0])
