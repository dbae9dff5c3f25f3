"""Estimate the focal length from the homographies between frames, without a gyro log or a lens profile.

A camera that only rotates moves the image by H = K R K^-1 (Hartley, Self-calibration of stationary cameras, IJCV 1997),
where K = diag(f, f, 1). Scale H so that its bottom right element is 1. Call the rest of its third column the shift, and
the rest of its third row, negated and rotated by the roll, the perspective. Then

    perspective = shift / f^2.

So 1 / f^2 is the slope of a line through the origin, which is fitted over all frame pairs.
"""

from __future__ import annotations

import logging
from dataclasses import dataclass
from typing import Literal

import numpy as np

from stabilize.core import Float
from stabilize.fusion.gyro.parameters import (
    DEFAULT_LOG_PARAMETERS,
    LogParameters,
    SelfCalibrationParameters,
)
from stabilize.geometry.similarity import Complex, complex_points

logger = logging.getLogger(__name__)

# The prior focal length of the depth-aware refinement (`depth/structure/calibration.py`).
FOCAL_TYPICAL_UNITS = DEFAULT_LOG_PARAMETERS.self_calibration.focal_typical_units
IRLS_ITERATIONS = 20  # iterations of the reweighted least-squares fit
JACKKNIFE_BLOCKS = 20  # the jackknife leaves out blocks of consecutive pairs, because their errors are correlated


@dataclass(frozen=True, slots=True)
class FocalEstimate:
    """A focal length, and whether it was measured or assumed."""

    focal: float
    """Focal length in units of half the frame's long side."""
    error: float
    """Standard error of `focal`; 0 where it is assumed."""
    basis: Literal["measured", "no perspective", "unknown"]
    """The source of the value. With "no perspective" a telephoto lens is assumed, with "unknown" a typical one."""


def estimate_focal(
    H_next_prev: Float, weight: Float, *, parameters: LogParameters = DEFAULT_LOG_PARAMETERS
) -> FocalEstimate:
    """Estimate the focal length of a rotating camera, or fall back to an assumed one.

    The model has no distortion, square pixels and a central principal point. The rotation may be about any axis, and
    the zoom may change a little. Random translation increases the standard error. A steady translation oblique to a
    wall biases the result without increasing it.

    Args:
        H_next_prev: (m, 3, 3) homographies from the previous to the next frame, in the unit frame.
        weight: (m,) weight of each homography, from 0 to 1.
        parameters: The thresholds.
    """
    limits = parameters.self_calibration
    fallback = FocalEstimate(limits.focal_typical_units, 0.0, "unknown")
    shift, perspective = _shift_and_perspective(H_next_prev)
    is_used = (np.abs(shift) > limits.shift_min_units) & (weight > 0)
    pair_count = np.count_nonzero(is_used)
    if pair_count < limits.pairs_min:
        logger.debug("self-calibration: %d pairs move enough, but %d are needed", pair_count, limits.pairs_min)
        return fallback
    slope, slope_error, correlation = _fit_slope(shift[is_used], perspective[is_used], weight[is_used], limits)
    logger.debug(
        "self-calibration on %d pairs: 1/f^2 = %.4f +- %.4f in the unit frame, correlation %.2f",
        pair_count,
        slope,
        slope_error,
        correlation,
    )
    slope_upper_bound = slope + 2 * slope_error  # of the 95 % confidence interval
    if slope_upper_bound < 1 / limits.telephoto_min_units**2:
        return FocalEstimate(limits.focal_max_units, 0.0, "no perspective")
    focal = 1 / np.sqrt(max(slope, 1e-9))
    focal_error = focal**3 * slope_error / 2  # first-order error propagation
    is_precise = focal_error < limits.relative_error_max * focal and correlation > limits.correlation_min
    is_plausible = limits.focal_min_units < focal < limits.focal_max_units
    if not (is_precise and is_plausible):
        return fallback
    return FocalEstimate(float(focal), float(focal_error), "measured")


def _shift_and_perspective(H: Float) -> tuple[Complex, Complex]:
    """Return the shift and the perspective of homographies (m, 3, 3), each as complex numbers x + iy of shape (m,)."""
    H = H / H[:, 2:, 2:]
    roll = np.arctan2(H[:, 1, 0] - H[:, 0, 1], H[:, 0, 0] + H[:, 1, 1])
    shift = complex_points(H[:, :2, 2])
    perspective = -complex_points(H[:, 2, :2]) * np.exp(1j * roll)
    return shift, perspective


def _fit_slope(
    shift: Complex, perspective: Complex, weight: Float, parameters: SelfCalibrationParameters
) -> tuple[float, float, float]:
    """Fit perspective = slope * shift with a Cauchy loss; return the slope, its standard error and the correlation."""
    slope = 0.0
    for _ in range(IRLS_ITERATIONS):
        residual = np.abs(perspective - slope * shift)
        loss_scale = parameters.outlier_medians * max(float(np.median(residual)), parameters.perspective_noise)
        robust_weight = weight / (1 + (residual / loss_scale) ** 2)
        numerator = robust_weight * (perspective * shift.conj()).real
        denominator = robust_weight * np.abs(shift) ** 2
        slope = float(numerator.sum() / denominator.sum())
    error_floor = parameters.perspective_noise * np.sqrt(weight.max() / denominator.sum())
    error = np.hypot(_jackknife_error(numerator, denominator), error_floor)
    norm_product = np.sqrt(denominator.sum() * np.sum(robust_weight * np.abs(perspective) ** 2))
    correlation = numerator.sum() / max(norm_product, 1e-30)
    return slope, float(error), float(correlation)


def _jackknife_error(numerator: Float, denominator: Float) -> float:
    """Return the standard error of sum(numerator) / sum(denominator), by leaving out one block of pairs at a time."""
    block = np.arange(len(numerator)) * JACKKNIFE_BLOCKS // len(numerator)
    numerators = np.bincount(block, numerator, JACKKNIFE_BLOCKS)
    denominators = np.bincount(block, denominator, JACKKNIFE_BLOCKS)
    ratios = (numerators.sum() - numerators) / (denominators.sum() - denominators)
    return float(np.sqrt(JACKKNIFE_BLOCKS - 1) * ratios.std())
