"""Choose the smoothing time of each frame from the local trade-off between shake and field of view.

The shot is solved in a few *trials*: with the configured smoothing time, with twice that time, and so on. A longer
time is chosen where it removes enough of the remaining shake to justify the additional crop. Near the start and end of
a deliberate pan the configured time is kept, so that the pan keeps its timing and its framing.

*Sway* is slow motion that returns to where it began, whereas a pan does not return. A *solution* (n, 2, 4) holds the
pose of the crop and that of the smooth path for each of n frames.
"""

from __future__ import annotations

import logging
from dataclasses import replace
from functools import partial

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.geometry.crop import half_span
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import (
    gaussian_mean,
    high_pass,
    in_frames,
    local_mean,
    running_maximum,
    running_median,
    running_sum,
)
from stabilize.path.crop_solver.balance import initial_weights, motion_certainty
from stabilize.path.crop_solver.inputs import SolverInput, find_sweep_pairs
from stabilize.path.crop_solver.interior_point import solve
from stabilize.path.crop_solver.parameters import SmoothnessParameters
from stabilize.path.crop_solver.problem import SAFETY_UNITS, crop_problem
from stabilize.path.crop_solver.terms import drift_terms
from stabilize.path.crop_solver.windows import cross_fade, map_windows, shot_windows
from stabilize.path.shake import SHAKE_SIGMA_S, frame_shake, output_steps
from stabilize.path.shot_names import describe_shot
from stabilize.settings import PathConfig

logger = logging.getLogger(__name__)


def chooses_smoothness(data: SolverInput) -> bool:
    """Return whether the smoothing time is chosen automatically.

    It stays fixed for a tripod, a level horizon or a framed subject, because their weights are tuned relative to it.
    """
    return data.config.auto_smoothness and not data.holds_view_or_horizon and data.framing is None


def choose_smoothness(
    data: SolverInput, shot: slice, parameters: SmoothnessParameters | None = None
) -> tuple[Float, Float | None]:
    """Run the trials for one shot, and choose among them frame by frame.

    Args:
        data: The camera path and the settings of the whole video.
        shot: Its n frames; at least two.
        parameters: Replaces `data.parameters.smoothness`.

    Returns:
        smoothness_s: (n,) smoothing times in seconds; the configured ones if a trial fails.
        solution: An interpolation between the trials, which saves the solver its first round. It is None if a trial
            fails, or if the output is not cropped, since the trials always are.
    """
    choose = partial(_choose_in_window, data, parameters or data.parameters.smoothness)
    try:
        columns = cross_fade(map_windows(choose, shot_windows(shot, data.interval_s)))
    except SolveError as error:
        logger.info("%s: keeping the configured smoothing time, because a trial failed: %s", describe_shot(shot), error)
        return data.smoothness_s(shot), None
    smoothness_s, solution = columns[:, 0], columns[:, 1:].reshape(-1, 2, 4)
    return smoothness_s, solution if data.is_cropped else None


def _choose_in_window(data: SolverInput, parameters: SmoothnessParameters, frames: slice) -> Float:
    """Return the smoothing time and the flattened solution of one time window, as one array (n, 9) to cross-fade."""
    configured_s = data.smoothness_s(frames)
    certainty = motion_certainty(data, frames)
    near_pan = _detect_pan_ends(data, frames, parameters)
    # The fraction of each doubling that applies. The errors of uncertain motion would be mistaken for sway.
    allowed_fraction = certainty * (1 - near_pan)

    trial_doublings = range(parameters.doublings + 1)
    trial_times_s = (configured_s * 2 ** (count * allowed_fraction) for count in trial_doublings)
    trials = np.array([_solve_trial(data, frames, times_s) for times_s in trial_times_s])
    measurements = [_measure_trial(data, frames, solution[:, 0], parameters) for solution in trials]
    shake, cropping_ratio = np.swapaxes(measurements, 0, 1)

    doublings = _count_worthwhile_doublings(shake, cropping_ratio, parameters)
    doublings = gaussian_mean(doublings, in_frames(parameters.guard_s, data.interval_s))
    smoothness_s = configured_s * 2 ** (doublings * allowed_fraction)
    interpolation_weights = np.maximum(1 - np.abs(doublings - np.array(trial_doublings)[:, None]), 0)
    solution = np.einsum("kn,knpc->npc", interpolation_weights, trials)
    if logger.isEnabledFor(logging.INFO):
        shortest, longest = f"{smoothness_s.min():.1f}", f"{smoothness_s.max():.1f}"
        px_per_unit = data.camera.geometry.half_long_px
        outcomes = (
            f"{configured_s.max() * 2**count:g} s leaves {remaining.mean() * px_per_unit:.2f} px of shake "
            f"at a cropping ratio of {ratio.mean():.3f}"
            for count, remaining, ratio in zip(trial_doublings, shake, cropping_ratio, strict=True)
        )
        logger.info("%s: smoothing for up to %s", describe_shot(frames), "; ".join(outcomes))
        logger.info(
            "%s: chose a smoothing time of %s s; pans limit it in %.0f %% of the frames, uncertain motion in %.0f %%",
            describe_shot(frames),
            shortest if shortest == longest else f"{shortest} to {longest}",
            100 * np.mean(near_pan > 0.5),
            100 * np.mean(certainty < 0.5),
        )
    return np.column_stack([smoothness_s, solution.reshape(-1, 8)])


def _count_worthwhile_doublings(shake: Float, cropping_ratio: Float, parameters: SmoothnessParameters) -> Float:
    """Return how often (n,) to double the smoothing time, from the results (trials, n). The count may be fractional."""
    negligible_shake = parameters.invisible_shake + parameters.negligible_shake_fraction * shake[0]
    budget_used = np.maximum(cropping_ratio[0] - cropping_ratio, 0) / parameters.crop_budget
    # Halving the shake lowers the cost by 1. The eighth power makes the crop budget a soft limit.
    cost = np.log2(shake + negligible_shake) + budget_used**2 + budget_used**8
    # The gain of going beyond a trial is measured against the best of all longer ones.
    gain = np.array([cost[trial] - cost[trial + 1 :].min(axis=0) for trial in range(parameters.doublings)])
    acceptance = (gain / parameters.clear_gain).clip(0, 1)
    # A doubling counts only as far as all earlier ones were accepted.
    return np.asarray(np.cumprod(acceptance, axis=0).sum(axis=0))


def _solve_trial(data: SolverInput, frames: slice, smoothness_s: Float) -> Float:
    """Return the solution of a single round with the given smoothing times (n,), ignoring the wobble."""
    trial = replace(data, chosen_smoothness_s=np.pad(smoothness_s, (frames.start, 0)))  # indexed from the video's start
    if not data.is_cropped:
        # The area that a default crop would lose serves as an estimate of the area that has to be filled.
        cropping = replace(data.config, border="crop", frame="same", max_crop=PathConfig().max_crop)
        trial = replace(trial, config=cropping)
    room = np.tile(half_span(data.camera.geometry) - SAFETY_UNITS, (len(smoothness_s), 2))
    weights = initial_weights(trial, frames)
    return solve(crop_problem(trial, frames, room, weights, extra_terms=drift_terms(data, frames)))


def _measure_trial(data: SolverInput, frames: slice, pose: Float, parameters: SmoothnessParameters) -> Float:
    """Return the RMS shake and the mean cropping ratio (2, n) that crop poses (n, 4) give around each frame."""
    # A blend of subject and background can get steadier without either of them doing so. Check the background too.
    cameras = [data.camera] if data.background is None else [data.camera, data.background]
    pairs = slice(frames.start, frames.stop - 1)
    outputs = (output_steps(camera.step[pairs], pose) for camera in cameras)
    shake = np.max([frame_shake(steps, data.interval_s, data.intervals[pairs]).distance for steps in outputs], axis=0)
    cropping_ratio = np.sum(pose[:, :2] ** 2, axis=1)
    if data.config.zoom == "static" and data.is_cropped:
        cropping_ratio[:] = cropping_ratio.min()
    sigma_frames = in_frames(parameters.comparison_sigma_s, data.interval_s)
    shake_variance, mean_cropping_ratio = local_mean(np.column_stack([shake**2, cropping_ratio]), sigma_frames).T
    return np.array([np.sqrt(shake_variance), mean_cropping_ratio])


def _detect_pan_ends(data: SolverInput, frames: slice, parameters: SmoothnessParameters) -> Float:
    """Return how clearly each frame (n,) lies near the start or end of a pan, from 0 to 1.

    A running median of the camera's position removes sway and leaves pans unchanged. A pan is protected where long
    smoothing would displace it by more than the sway that it removes.
    """
    interval_s = data.interval_s
    position = _position_without_steady_pan(data, frames, parameters)
    length = 2 * round(in_frames(parameters.sway_s, interval_s)) + 1
    pans = running_median(position.real, length, "symmetric") + 1j * running_median(position.imag, length, "symmetric")
    squared_sway = np.abs(position - pans)[:, None] ** 2
    sway_rms = np.sqrt(local_mean(squared_sway, in_frames(parameters.comparison_sigma_s, interval_s))[:, 0])
    pan_displacement = np.abs(high_pass(pans, in_frames(parameters.rounding_s, interval_s)))
    is_pan_end = np.interp(pan_displacement / (sway_rms + parameters.invisible_shake), parameters.pan_ratios, (0, 1))
    # The remainder of a sweep needs a tight crop. With a long smoothing time, that zoom would last for seconds.
    is_pan_end[1:][find_sweep_pairs(data, frames)] = 1

    guard_frames = in_frames(parameters.guard_s, interval_s)
    dilated = running_maximum(is_pan_end, 2 * round(guard_frames) + 1)
    return gaussian_mean(dilated, guard_frames / 3).clip(0, 1)


def _position_without_steady_pan(data: SolverInput, frames: slice, parameters: SmoothnessParameters) -> Complex:
    """Return the camera's smoothed position x + iy (n,), less its median velocity along any axis that never stops.

    During a continuous pan, sway returns to its start only after the pan has been subtracted.
    """
    pairs = slice(frames.start, frames.stop - 1)
    velocity = data.camera.step[pairs, 2:] / data.intervals[pairs, None]
    velocity = local_mean(velocity, in_frames(SHAKE_SIGMA_S, data.interval_s))
    low, median, high = np.quantile(velocity, (parameters.hold_fraction, 0.5, 1 - parameters.hold_fraction), axis=0)
    # True if both quantiles have the same sign, and the slower one exceeds `hold_speed` times the faster one.
    never_stops = low * high > parameters.hold_speed * np.maximum(low**2, high**2)
    return np.asarray(running_sum((velocity - median * never_stops) @ (1, 1j)))
