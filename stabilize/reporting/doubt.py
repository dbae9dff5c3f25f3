"""Decide whether a tracked motion is too doubtful to predict a result from it, or even to be corrected.

A path always cancels the fitted motion, even a wrong one, so the evidence must come from the matches that the fit does
not explain. Of some twenty statistics, these predicted the failures of the robustness benchmark best. The limits leave
nineteen of twenty good results of the corpus unflagged. Lengths are pixels at a long side of at most 640.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from math import hypot
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.core import MATCH_PARTS, Float, Motion
from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S, rate_factor
from stabilize.geometry.grid import cell_centres, sample
from stabilize.geometry.similarity import Complex, complex_points
from stabilize.geometry.smoothing import high_pass, in_frames, mirrored_mean, running_sum, smoothstep
from stabilize.geometry.visual_motion import apply_homographies
from stabilize.path.residual import PROBES_MIN
from stabilize.path.shake import SHAKE_SIGMA_S
from stabilize.runtime import spool

LONG_SIDE_MAX_PX = 640  # the default size of the analysis, in whose pixels the tracker's noise is constant
SPREAD_MAX_PX = 0.66  # Falling snow has 0.7 to 1.9, and a rigid scene seldom over 0.5.
SPREAD_RATIO_MAX = 0.05  # of the acceleration, if that is more: violent shake blurs and bends a rigid scene
VISIBLE_PX = 0.25  # A smaller acceleration does no visible harm, even if it is wrong.
NOISE_PX, NOISE_RATIO_MAX = 0.2, 0.6  # the noise that is tolerated: a constant plus a fraction of the acceleration
STRETCH_S = 8.0  # A clip is judged in stretches as long as those on which the limits were chosen.
STRETCH_PAIRS_RANGE = 60, 2000  # enough for a mean, and few enough to copy
DOUBTFUL_FRACTION = 0.2  # of the stretches; good footage has a doubtful one now and then
# The limits of `FitQuality.confidence`. Each pair gives the ends of a smooth ramp.
NOISE_EXCESS = 1.0, 1.15  # noise over that which is tolerated
HARMFUL_PX = VISIBLE_PX, 0.33  # acceleration from which a wrong correction shows
STANDARD_ERRORS = 2.0  # The acceleration beyond so many of them is significant.
SIGNIFICANT_FRACTIONS, SIGNIFICANT_PX = (0.4, 0.6), (0.18, 0.3)  # Either much of it or a visible amount must be.
# Parallax gives real clips a `FitQuality.deformation_ratio` of up to 0.35, and rippling light or a crowd up to 1.2.
DEFORMATION_RATIOS = 0.35, 0.5
SHAKE_PER_ACCELERATION, SHAKE_PER_TRAVEL = 2.0, 4.0  # what a vibration and a travel count as in that ratio
VISIBLE_SHAKE_PX = 0.5  # the least shake that it assumes
ALONG_LINES_FRACTION = 1 / 3  # At least so much of a deformation varies along the rows, unless it is a vibration.
JUDGED_PAIRS_MIN = 30  # A shot with fewer measured pairs is corrected without the check.
FADE_SIGMA_S = 0.5  # of the confidence between two stretches


@dataclass(frozen=True, slots=True)
class FitQuality:
    """How well the fitted motion of some pairs explains its matches."""

    acceleration_px: float
    """Mean acceleration of the fitted motion across 1/30 s, which is what a path removes."""
    unexplained_px: float
    """Mean acceleration of the matches against the fitted motion."""
    error_px: float
    """Mean standard error of the fit."""
    spread_px: float
    """Median residual of the matches that support the fit."""
    shake_px: float = 0.0
    """RMS shake of the fitted homographies, as the median over the frame."""
    deformation_px: float = 0.0
    """The same for the fitted meshes, unless they show a rolling shutter."""
    travel_px: float = 0.0
    """RMS of the steady flow in 1/30 s apart from its shift. It shows that the camera travels through the scene."""
    typical_acceleration_px: float = 0.0
    """Like `acceleration_px`, but the median."""
    typical_error_px: float = 0.0
    """Median over the same accelerations of the RMS standard error of the pairs that each one spans."""

    @property
    def deformation_ratio(self) -> float:
        """How much the tracked layer deforms, relative to the camera's motion, which causes parallax and wobble.

        If its parts sway against each other nearly as far as the whole does, the sway of the whole may be their own.
        """
        vibration_px, travel_px = SHAKE_PER_ACCELERATION * self.acceleration_px, SHAKE_PER_TRAVEL * self.travel_px
        return self.deformation_px / hypot(self.shake_px, vibration_px, travel_px, VISIBLE_SHAKE_PX)

    @property
    def noise_ratio(self) -> float:
        """The noise of the matches and the fit, over that which is tolerated."""
        return (self.unexplained_px + self.error_px) / (NOISE_PX + NOISE_RATIO_MAX * self.acceleration_px)

    @property
    def is_doubtful(self) -> bool:
        """Whether the tracked layer is not rigid, or its visible shake hardly exceeds the noise."""
        is_rigid = self.spread_px <= max(SPREAD_MAX_PX, SPREAD_RATIO_MAX * self.acceleration_px)
        return self.acceleration_px > VISIBLE_PX and (self.noise_ratio > 1 or not is_rigid)

    @property
    def confidence(self) -> float:
        """From 1 down to 0, where neither the matches nor the standard errors confirm that a correction would help.

        Noisy matches alone do not lower it: many of them still give a precise fit, as under parallax. A layer that
        deforms does, because the errors of its matches do not average out.
        """
        acceleration_px = np.array(self.acceleration_px)
        significant_px = acceleration_px - STANDARD_ERRORS * self.error_px
        # The large errors of a rough stretch must not hide the shake that is measured well in all other pairs.
        typical_px = self.typical_acceleration_px - STANDARD_ERRORS * self.typical_error_px
        by_matches = 1 - smoothstep(np.array(self.noise_ratio), *NOISE_EXCESS)
        by_fraction = smoothstep(significant_px / max(self.acceleration_px, VISIBLE_PX), *SIGNIFICANT_FRACTIONS)
        by_amount = smoothstep(np.maximum(significant_px, typical_px), *SIGNIFICANT_PX)
        is_harmless = 1 - smoothstep(acceleration_px, *HARMFUL_PX)
        keeps_shape = 1 - smoothstep(np.array(self.deformation_ratio), *DEFORMATION_RATIOS)
        return float(keeps_shape * np.max([by_matches, by_fraction, by_amount, is_harmless]))


def confidence_of_frames(motion: Motion, shots: Sequence[slice]) -> Float:
    """Return the `FitQuality.confidence` (n,) around each frame. It changes smoothly within a shot."""
    confidence, is_measured = np.ones(len(motion.timeline)), motion.measured
    for shot in shots:
        pairs = shot.start + np.flatnonzero(is_measured[shot.start : shot.stop - 1])
        if len(pairs) < JUDGED_PAIRS_MIN:
            continue
        judged = list(_judge_stretches(motion, pairs))
        starts = [shot.start, *(int(stretch[0]) for stretch, _ in judged[1:]), shot.stop]
        doubt = np.repeat([1 - quality.confidence for _, quality in judged], np.diff(starts))
        smoothed = mirrored_mean(doubt, in_frames(FADE_SIGMA_S, motion.timeline.interval_s))
        confidence[shot] = 1 - smoothed.round(6)  # so that a constant 0 stays exact
    return confidence


def is_doubtful(motion: Motion, chosen: NDArray[np.bool_]) -> bool:
    """Return whether the `chosen` pairs (n-1,) are doubtful in a considerable part of the clip."""
    stretches = _judge_stretches(motion, np.flatnonzero(chosen & motion.measured))
    doubtful = [quality.is_doubtful for _, quality in stretches]
    return sum(doubtful) >= DOUBTFUL_FRACTION * len(doubtful)


def _judge_stretches(motion: Motion, pairs: NDArray[np.intp]) -> Iterator[tuple[NDArray[np.intp], FitQuality]]:
    """Split some measured pairs into at least one stretch, and yield the pairs and the quality of each."""
    stretch_pairs = np.clip(STRETCH_S / motion.timeline.interval_s, *STRETCH_PAIRS_RANGE)
    for stretch in np.array_split(pairs, max(round(len(pairs) / stretch_pairs), 1)):
        yield stretch, fit_quality(motion, stretch)
        spool.release(motion.mesh)
        spool.release(motion.match_residual)


def fit_quality(motion: Motion, pairs: NDArray[np.intp]) -> FitQuality:
    """Assess some measured pairs, given by their ascending indices. Duplicate frames do not count."""
    moving = pairs if motion.duplicate is None else pairs[motion.duplicate[pairs] == 0]
    if not len(moving):
        return FitQuality(0.0, 0.0, 0.0, 0.0)
    interval_s = motion.timeline.interval_s * len(pairs) / len(moving)
    lag = round(rate_factor(interval_s))

    # `Motion.match_residual` is the matches' deviation from the homography in each of a few parts of the frame.
    extent = motion.geometry.half_extent
    start = np.tile(cell_centres(MATCH_PARTS, extent), (len(moving), 1, 1))
    mesh_flow = sample(motion.mesh[moving].astype(np.float64), start, extent)
    fitted_flow = apply_homographies(motion.H_next_prev[moving], start) + mesh_flow - start
    accelerations, unexplained = _accelerations(fitted_flow, lag), np.zeros(0)
    errors = np.zeros(len(moving)) if motion.error is None else motion.error[moving]
    # One rough pair spoils two accelerations, so most of those can be noise although most pairs are precise.
    step_variances = _in_steps(errors**2, lag).mean(axis=1)
    spanned_errors = np.sqrt((step_variances[:-1] + step_variances[1:]) / 2)
    if motion.match_residual is not None:
        unexplained = _accelerations(motion.match_residual[moving].reshape(start.shape) - mesh_flow, lag)

    px_per_unit = min(motion.geometry.half_long_px, LONG_SIDE_MAX_PX / 2)
    return FitQuality(
        acceleration_px=px_per_unit * _summarise(accelerations, np.mean),
        unexplained_px=px_per_unit * _summarise(unexplained, np.mean),
        error_px=px_per_unit * float(errors.mean()),
        spread_px=px_per_unit * float(np.median(motion.residual[moving])),
        shake_px=px_per_unit * _shake(fitted_flow - mesh_flow, interval_s),
        deformation_px=px_per_unit * _deformation(mesh_flow, interval_s),
        travel_px=px_per_unit * _travel(fitted_flow, interval_s),
        typical_acceleration_px=px_per_unit * _summarise(accelerations, np.median),
        typical_error_px=px_per_unit * _summarise(spanned_errors, np.median),
    )


def _travel(flow: Float, interval_s: float) -> float:
    """Return how far the k places of a flow (m, k, 2) move steadily against their mean in 1/30 s, as their median."""
    steady = complex_points(mirrored_mean(flow, in_frames(SHAKE_SIGMA_S, interval_s)))
    return _median_rms(steady - steady.mean(axis=1, keepdims=True)) * REFERENCE_INTERVAL_S / interval_s


def _deformation(mesh_flow: Float, interval_s: float) -> float:
    """Return the shake of a flow (m, k, 2) in the parts of the frame, or less if it is that of a rolling shutter.

    A vibration shifts whole rows of the sensor, which are columns in a rotated video, and leaves little else.
    """
    grid = mesh_flow.reshape(-1, *MATCH_PARTS, 2)
    without_lines = (grid - grid.mean(axis, keepdims=True) for axis in (1, 2))
    along_lines = min(_shake(flow.reshape(mesh_flow.shape), interval_s) for flow in without_lines)
    return min(_shake(mesh_flow, interval_s), along_lines / ALONG_LINES_FRACTION)


def _shake(flow: Float, interval_s: float) -> float:
    """Return the RMS shake to which a flow (m, k, 2) adds up, as the median over its k places."""
    shake = high_pass(complex_points(running_sum(flow)), in_frames(SHAKE_SIGMA_S, interval_s))
    return _median_rms(shake)


def _median_rms(values: Complex) -> float:
    """Return the median over k places of the RMS of their values (m, k)."""
    return float(np.median(np.sqrt(np.mean(np.abs(values) ** 2, axis=0))))


def _accelerations(flow: Float, lag: int) -> Float:
    """Return each change of a flow (m, k, 2) from `lag` pairs to the next, as its median over k places, or NaN."""
    lengths = np.linalg.norm(np.diff(_in_steps(flow, lag).sum(axis=1), axis=0), axis=-1)
    is_known = np.isfinite(lengths).sum(axis=1) >= PROBES_MIN
    accelerations = np.full(len(lengths), np.nan)
    accelerations[is_known] = np.nanmedian(lengths[is_known], axis=1)
    return accelerations


def _in_steps(values: NDArray[Any], lag: int) -> NDArray[Any]:
    """Group the values (m, ...) of pairs into whole steps (m // lag, lag, ...)."""
    step_count = len(values) // lag
    return values[: step_count * lag].reshape(step_count, lag, *values.shape[1:])


def _summarise(values: Float, statistic: Callable[[Float], Any]) -> float:
    """Return a statistic of the known values, or 0 if there are none."""
    known = values[~np.isnan(values)]
    return float(statistic(known)) if len(known) else 0.0
