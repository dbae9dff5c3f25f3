"""The uncertainty of the visual motion of each frame pair, for weighing it against a gyro log.

The standard error of the camera fit is not enough for that. In motion blur, a tracker reports too little motion with a
small residual, and far from any match the fit only extrapolates.

A pair's *blur ratio* is the sharpness of the sharpest frame nearby, divided by that of the pair's more blurred frame.
A mesh node's *support* is 1 among matches and near 0 far from them. Its error is the pair's error divided by that.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import MATCH_PARTS, Float, Float16, Float32, Motion, MotionModel, PairStatus
from stabilize.geometry.grid import cell_centres
from stabilize.geometry.parameters import PX
from stabilize.geometry.smoothing import in_frames, running_maximum
from stabilize.geometry.visual_motion import mesh_nodes


@dataclass(frozen=True)
class UncertaintyParameters:
    """The error model of the visual motion. The values were chosen on real recordings, intact and blurred."""

    error_min: float = 0.03 * PX
    """Standard error of the best pairs, in units."""
    local_error_ratio: float = 0.5
    """The error along one axis near the matches, divided by `Motion.error`, which applies to the whole frame."""
    full_coverage: float = 0.5
    """Where the fit recorded no error: the coverage from which a pair is given the smallest error."""
    coverage_exponent: float = 1.2
    """Below that coverage, the error grows with this power of its inverse."""
    faint_factor: float = 12.0
    """Where the fit recorded no error: the factor by which the status `FAINT` raises the error."""
    sharpness_reach_s: float = 2.0
    """Blur is measured against the sharpest frame within this time before and after."""
    blur_exponent: float = 1.3
    """That smallest error grows with this power of the blur ratio."""
    misleading_blur: float = 2.2
    """The blur ratio above which a pair that seems still is not believed."""
    support_sigma: float = 0.2
    """The distance over which a match determines the motion: the standard deviation of a Gaussian, in units."""
    support_min: float = 0.03
    """The support of a node that is far from every match."""


DEFAULT_UNCERTAINTY = UncertaintyParameters()


def image_error(motion: Motion, parameters: UncertaintyParameters = DEFAULT_UNCERTAINTY) -> Float:
    """Return the standard error (n-1,) of each pair's motion near its matches, in units; infinite if unmeasured."""
    is_faint = motion.status == PairStatus.FAINT
    error = error_of_pairs(_blur_ratio(motion, parameters), motion.coverage, is_faint, motion.error, parameters)
    return np.where(motion.measured, error, np.inf)


def error_of_pairs(
    blur_ratio: Float,
    coverage: Float | Float32,
    is_faint: NDArray[np.bool_],
    fit_error: Float | Float32 | None,
    parameters: UncertaintyParameters,
) -> Float:
    """Return the `image_error` (m,) of measured pairs, from arrays (m,) of their properties."""
    blur_factor = blur_ratio**parameters.blur_exponent
    # The coverage stands in for the error of a fit that has recorded none, as in old files and imported motion.
    shortfall = np.maximum(parameters.full_coverage / np.maximum(coverage, 1e-3), 1.0)
    by_coverage = parameters.error_min * shortfall**parameters.coverage_exponent
    error = np.where(is_faint, parameters.faint_factor, 1.0) * by_coverage * blur_factor
    if fit_error is None:
        return np.asarray(error)
    # The fit's error already grows with the noise of blurred matches. Blur adds a bias that the fit cannot see.
    by_fit = np.hypot(parameters.error_min * blur_factor, parameters.local_error_ratio * fit_error)
    return np.where(fit_error > 0, by_fit, error)


def misleading_pairs(motion: Motion, parameters: UncertaintyParameters = DEFAULT_UNCERTAINTY) -> NDArray[np.bool_]:
    """Return which pairs (n-1,) seem to stand still only because the tracker followed noise or blur."""
    shows_no_motion = motion.model <= MotionModel.STILL  # NONE or STILL
    is_blurred = shows_no_motion & (_blur_ratio(motion, parameters) > parameters.misleading_blur)
    is_still_within_large_error = (motion.model == MotionModel.STILL) & (motion.status == PairStatus.FAINT)
    return np.asarray(is_blurred | is_still_within_large_error | (motion.status == PairStatus.DARK))


def _blur_ratio(motion: Motion, parameters: UncertaintyParameters) -> Float:
    """Return for each pair (n-1,) the sharpness of the sharpest frame nearby, divided by that of its softer frame."""
    if not len(motion.sharpness):
        return np.ones(len(motion.status))
    sharpness = np.maximum(motion.sharpness.astype(np.float64), 1e-3)
    window_frames = 2 * round(in_frames(parameters.sharpness_reach_s, motion.timeline.interval_s)) + 1
    frame_ratio = running_maximum(sharpness, window_frames) / sharpness
    return np.asarray(np.maximum(frame_ratio[1:], frame_ratio[:-1]))


def node_support(motion: Motion, pairs: slice, parameters: UncertaintyParameters = DEFAULT_UNCERTAINTY) -> Float:
    """Return how closely matches surround each of the k mesh nodes in m pairs: (m, k), from `support_min` to 1.

    The error of a node's motion is the pair's error divided by its support.
    """
    nodes = mesh_nodes(motion)
    if motion.match_residual is None:
        return np.ones((pairs.stop - pairs.start, len(nodes)))
    return support_of_matches(motion.match_residual[pairs], nodes, motion.geometry.half_extent, parameters)


def support_of_matches(
    match_residual: Float16, nodes: Float, half_extent: tuple[float, float], parameters: UncertaintyParameters
) -> Float:
    """Return the `node_support` (m, k) of the nodes (k, 2), from the `Motion.match_residual` of m pairs."""
    # The analysis divides the frame into coarse regions, and stores a residual of NaN for those without a match.
    region_centres = cell_centres(MATCH_PARTS, half_extent)[:, None]
    squared_distance = np.sum((region_centres - nodes) ** 2, axis=-1)
    proximity = np.exp(-0.5 * squared_distance / parameters.support_sigma**2)
    has_matches = np.isfinite(match_residual[..., 0]).reshape(-1, len(region_centres))
    return np.asarray((has_matches @ proximity).clip(parameters.support_min, 1))
