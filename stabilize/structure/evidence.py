"""Whether the translation of a fit is real.

Rotation through a wrong lens, zoom, rolling shutter and motion in front of a plane all move the image by a smooth
field, which some translation imitates. Only parallax proves translation: motion that depends on each point's depth.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float, Float32
from stabilize.structure.bundle import Fit
from stabilize.structure.model import Window, pose_jacobian

PARALLAX_SIGMAS = 1.4, 2.4  # of the median track, at which the confidence leaves 0 and reaches 1
INLIERS = 10.0, 30.0  # the same for the summed weight of a pair's matches
REWEIGHTINGS = 3


def translation_confidence(window: Window, fit: Fit) -> Float:
    """Return the confidence (m,), from 0 to 1, that each pair's translation is real and measured."""
    support = np.interp(fit.weight.sum(axis=1), INLIERS, (0, 1))
    return np.asarray(support * np.interp(parallax_sigmas(window, fit), PARALLAX_SIGMAS, (0, 1)))


def parallax_sigmas(window: Window, fit: Fit) -> float:
    """Return how far the fitted motion of the median track is from a quadratic field, in units of the noise.

    Fitting a depth to noise gives about 1. The median is taken over the background, because one rigid object that moves
    in front of a rotating camera cannot be told from parallax.
    """
    flow = pose_jacobian(window, fit.state, fit.inverse_depth)[1] * fit.inverse_depth[:, None]
    x, y = window.points[:, 0], window.points[:, 1]
    terms = np.stack([np.ones_like(x), x, y, x * x, x * y, y * y], axis=1).astype(np.float64)
    trust = fit.weight * window.background
    weight, square = trust, np.zeros_like(trust)
    for _ in range(REWEIGHTINGS):
        weighted = terms * weight[:, None]
        normal = weighted @ terms.transpose(0, 2, 1) + 1e-9 * np.eye(6)
        field = np.linalg.solve(normal, weighted @ flow.transpose(0, 2, 1)).transpose(0, 2, 1) @ terms
        square = (((flow - field) / fit.noise) ** 2).sum(axis=1).astype(np.float32)
        weight = trust / np.sqrt(1 + square)
    return float(np.sqrt(weighted_median(window.sums(square * fit.weight), window.sums(trust))))


def weighted_median(values: Float | Float32, weight: Float | Float32) -> float:
    """Return the median of values of any shape, with weights of the same shape."""
    order = np.argsort(values, axis=None)
    total = np.cumsum(weight.ravel()[order], dtype=np.float64)
    return float(values.ravel()[order[np.searchsorted(total, total[-1] / 2)]])
