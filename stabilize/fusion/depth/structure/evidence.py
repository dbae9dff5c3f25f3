"""Whether the translation of a fit is real.

Rotation through a wrong lens, zoom, rolling shutter and motion in front of a plane all move the image by a smooth
field, which some translation imitates. Only parallax proves translation: motion that depends on each point's depth.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float
from stabilize.fusion.depth.structure.bundle import Fit, weighted_quantile
from stabilize.fusion.depth.structure.model import Window, pose_jacobian

PARALLAX_SIGMAS = 2.1, 3.0  # of the upper quartile of the tracks, at which the confidence leaves 0 and reaches 1
INLIERS = 10.0, 30.0  # the same for the summed weight of a pair's matches
NOISE_UNITS_MIN = 1.5e-4  # 0.05 px of 640: the tracker's systematic errors, which dominate in a nearly still video
ISOTROPIC_NOISE = 1.3  # by which real matches seem noisier if the direction of their uncertainty is unknown
REWEIGHTINGS = 3


def translation_confidence(window: Window, fit: Fit) -> Float:
    """Return the confidence (m,), from 0 to 1, that each pair's translation is real and measured."""
    support = np.interp(fit.weight.sum(axis=1), INLIERS, (0, 1))
    sigmas = parallax_sigmas(window, fit) * (1 if window.edge.any() else ISOTROPIC_NOISE)
    return np.asarray(support * np.interp(sigmas, PARALLAX_SIGMAS, (0, 1)))


def parallax_sigmas(window: Window, fit: Fit) -> float:
    """Return how far the fitted motion of the tracks is from a quadratic field: the upper quartile, in noise units.

    Fitting a depth to noise gives about 1. Only the background counts, because one rigid object that moves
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
        square = (window.whiten((flow - field).astype(np.float32)[:, None]) ** 2).sum(axis=(1, 2)) / max(
            fit.noise, NOISE_UNITS_MIN
        ) ** 2
        weight = trust / np.sqrt(1 + square)
    return float(np.sqrt(weighted_quantile(window.sums(square * fit.weight), window.sums(trust), 0.75)))
