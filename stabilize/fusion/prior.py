"""Weigh uncertain measurements of the camera's steps against how much the steps of the same shot change."""

from __future__ import annotations

import numpy as np

from stabilize.core import Float, Float16, Float32
from stabilize.geometry import banded
from stabilize.geometry.smoothing import in_frames, running_median
from stabilize.geometry.wobble import neighbourhoods

USUAL_S = 1.0  # over which the usual change is a median
SIGNAL_MIN = 0.2  # fraction of the observed changes that is taken to be real, however large the errors are
JOLT_SIGMAS = 2.0  # of the errors, beyond which a change is real
REACH_PAIRS = 30  # beyond which pairs do not affect each other noticeably


def smooth_uncertain(step: Float, local: Float16 | Float32, error: Float, interval_s: float) -> None:
    """Replace, in place, the steps (n, 4) and local motions (n, ...) of a shot by their posterior means.

    The prior is a random walk of the steps, with the variance that the shot itself shows. `error` (n,) is the standard
    error of each pair, in units; a pair that is precise compared with the shake keeps its measurement.
    """
    if len(step) < 3 or not error.any():
        return
    change2, noise2 = np.diff(step, axis=0) ** 2 @ (0.4, 0.4, 1, 1), error[1:] ** 2 + error[:-1] ** 2
    window = 2 * round(in_frames(USUAL_S, interval_s) / 2) + 1
    usual2, usual_noise2 = (running_median(values, window, "symmetric") for values in (change2 / np.log(2), noise2))
    variance = np.maximum.reduce([usual2 - usual_noise2, SIGNAL_MIN * usual2, change2 - JOLT_SIGMAS**2 * noise2])
    precision, stiffness = 1 / (error**2 + 1e-16), 1 / (variance + 1e-12)
    for values in (step, local):
        for part, inner, near in neighbourhoods(values, REACH_PAIRS):
            pairs = slice(part.start - inner.start, part.start - inner.start + len(near))
            between = stiffness[pairs.start : pairs.stop - 1]
            after = np.append(between, 0)
            factor = banded.factorise(np.array([precision[pairs] + after + np.append(0, between), -after]))
            solved = banded.solve(factor, np.ascontiguousarray(near.reshape(len(near), -1).T * precision[pairs]))
            values[part] = solved.T.reshape(near.shape)[inner]
