"""Choose the smoothing time of each frame from the local trade-off between shake and field of view.

The shot is solved in a few *trials*: with the configured smoothing time, with twice that time, and so on. A longer
time is chosen where it removes enough of the remaining shake to justify the additional crop. The intended moves have
been subtracted beforehand, so a long time does not change their timing.

A *solution* (n, 2, 4) holds the pose of the crop and that of the smooth path for each of n frames.
"""

from __future__ import annotations

import logging
from dataclasses import replace
from functools import partial

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.geometry.crop import half_span
from stabilize.geometry.smoothing import (
    gaussian_mean,
    in_frames,
    local_mean,
)
from stabilize.path.crop_solver.balance import initial_weights, intended_shake, motion_certainty
from stabilize.path.crop_solver.inputs import SolverInput
from stabilize.path.crop_solver.interior_point import TOLERANCE, solve
from stabilize.path.crop_solver.parameters import SmoothnessParameters
from stabilize.path.crop_solver.problem import SAFETY_UNITS, crop_problem
from stabilize.path.crop_solver.terms import drift_terms
from stabilize.path.crop_solver.windows import cross_fade, map_windows, shot_windows
from stabilize.path.shake import frame_shake, output_steps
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
    # The fraction of each doubling that applies. The errors of uncertain motion would be mistaken for sway.
    allowed_fraction = motion_certainty(data, frames)

    trial_doublings = range(parameters.doublings + 1)
    trial_times_s = (configured_s * 2 ** (count * allowed_fraction) for count in trial_doublings)
    trials = np.array([solve_trial(data, frames, times_s) for times_s in trial_times_s])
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
            "%s: chose a smoothing time of %s s; uncertain motion limits it in %.0f %% of the frames",
            describe_shot(frames),
            shortest if shortest == longest else f"{shortest} to {longest}",
            100 * np.mean(allowed_fraction < 0.5),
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


def solve_trial(data: SolverInput, frames: slice, smoothness_s: Float, tolerance: float = TOLERANCE) -> Float:
    """Return the solution of a single round with the given smoothing times (n,), ignoring the wobble."""
    trial = replace(data, chosen_smoothness_s=np.pad(smoothness_s, (frames.start, 0)))  # indexed from the video's start
    if not data.is_cropped:
        # The area that a default crop would lose serves as an estimate of the area that has to be filled.
        cropping = replace(data.config, border="crop", frame="same", max_crop=PathConfig().max_crop)
        trial = replace(trial, config=cropping)
    room = np.tile(half_span(data.camera.geometry) - SAFETY_UNITS, (len(smoothness_s), 2))
    weights = initial_weights(trial, frames)
    return solve(crop_problem(trial, frames, room, weights, extra_terms=drift_terms(data, frames)), tolerance)


def _measure_trial(data: SolverInput, frames: slice, pose: Float, parameters: SmoothnessParameters) -> Float:
    """Return the RMS shake and the mean cropping ratio (2, n) that crop poses (n, 4) give around each frame."""
    # A blend of subject and background can get steadier without either of them doing so. Check the background too.
    cameras = [data.camera] if data.background is None else [data.camera, data.background]
    pairs = slice(frames.start, frames.stop - 1)
    outputs = (output_steps(camera.step[pairs], pose) for camera in cameras)
    shake = np.max([frame_shake(steps, data.interval_s, data.intervals[pairs]).distance for steps in outputs], axis=0)
    # Where an intended move changes its speed, it hides a small remainder, which is then worth no crop.
    shake = np.hypot(shake, intended_shake(data, frames))
    cropping_ratio = np.sum(pose[:, :2] ** 2, axis=1)
    if data.config.zoom == "static" and data.is_cropped:
        cropping_ratio[:] = cropping_ratio.min()
    sigma_frames = in_frames(parameters.comparison_sigma_s, data.interval_s)
    shake_variance, mean_cropping_ratio = local_mean(np.column_stack([shake**2, cropping_ratio]), sigma_frames).T
    return np.array([np.sqrt(shake_variance), mean_cropping_ratio])
