"""Decide whether the camera translation that the bundle adjustment found is real.

Rotation through a wrong lens, zoom, rolling shutter and motion in front of a plane all move the image by a smooth
field, which some translation imitates. Only parallax proves translation: motion that depends on each point's depth.
"""

import logging

import numpy as np

from stabilize.core import Float
from stabilize.fusion.depth.structure.bundle import weighted_quantile
from stabilize.fusion.depth.structure.gauss_newton import Fit
from stabilize.fusion.depth.structure.model import Window, pose_jacobian

logger = logging.getLogger(__name__)


def translation_confidence(window: Window, fit: Fit) -> Float:
    """Return the confidence (m,) in the translation of each of a window's m pairs, from 0 to 1.

    It requires enough inliers in the pair, and parallax above the noise in the window.
    """
    parameters = window.parameters.evidence
    inlier_confidence = np.interp(fit.weight.sum(axis=1), parameters.inliers_range, (0, 1))
    sigmas = parallax_sigmas(window, fit)
    if not window.edge.any():  # the direction of each match's uncertainty is unknown, so the noise is overestimated
        sigmas *= parameters.isotropic_noise
    logger.debug(
        "parallax is %.1f times the noise; translation needs more than %g", sigmas, parameters.parallax_range[0]
    )
    return np.asarray(inlier_confidence * np.interp(sigmas, parameters.parallax_range, (0, 1)))


def parallax_sigmas(window: Window, fit: Fit) -> float:
    """Return the parallax of a window in standard deviations of the noise. Depths that only fit noise give about 1.

    A quadratic field is fitted robustly to the image motion that each pair's translation causes. A track's parallax is
    the norm of all its residuals from these fields, and the result is the upper quartile over the tracks. Only the
    background counts, because a rigid object that moves in front of a rotating camera looks like parallax too.
    """
    parameters = window.parameters.evidence
    noise = max(fit.noise, parameters.noise_min)
    _, J_inverse_depth = pose_jacobian(window, fit.state, fit.inverse_depth)
    flow = J_inverse_depth * fit.inverse_depth[:, None]  # the image motion that the translation causes
    x, y = window.points[:, 0], window.points[:, 1]
    basis = np.stack([np.ones_like(x), x, y, x * x, x * y, y * y], axis=1).astype(np.float64)
    background_weight = fit.weight * window.background
    weight, squared_sigmas = background_weight, np.zeros_like(background_weight)
    for _ in range(parameters.reweightings):
        weighted = basis * weight[:, None]
        normal = weighted @ basis.transpose(0, 2, 1) + 1e-9 * np.eye(6)
        quadratic_field = np.linalg.solve(normal, weighted @ flow.transpose(0, 2, 1)).transpose(0, 2, 1) @ basis
        parallax = window.whiten((flow - quadratic_field).astype(np.float32)[:, None])
        squared_sigmas = (parallax**2).sum(axis=(1, 2)) / noise**2
        weight = background_weight / np.sqrt(1 + squared_sigmas)  # the weight of the Charbonnier (smooth L1) loss
    per_track = window.sums(squared_sigmas * fit.weight)
    return float(np.sqrt(weighted_quantile(per_track, window.sums(background_weight), 0.75)))
