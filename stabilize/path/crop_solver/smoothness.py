"""Choose the smoothing time for each stretch of a shot, from its own trade-off between shake and field of view.

The shot is solved once for each of a few smoothing times. A longer one is taken where it removes enough of the
remaining shake for the area that it crops. Around a deliberate pan the shortest one stays, so that the pan keeps its
timing and the framing at both ends.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.geometry.crop import half_span
from stabilize.geometry.smoothing import (
    from_smooth,
    gaussian_mean,
    in_frames,
    local_mean,
    running_maximum,
    running_median,
    running_sum,
)
from stabilize.path.crop_solver.balance import certainty, first_balance
from stabilize.path.crop_solver.interior_point import solve
from stabilize.path.crop_solver.loop import cross_fade, map_windows, shot_windows
from stabilize.path.crop_solver.parameters import SmoothnessParameters
from stabilize.path.crop_solver.problem import SAFETY_UNITS, crop_problem
from stabilize.path.crop_solver.terms import SolverInput, drift_terms
from stabilize.path.shake import SHAKE_SIGMA_S, frame_shake, output_steps
from stabilize.settings import PathConfig


def chooses_smoothness(data: SolverInput) -> bool:
    """Return whether the smoothing time is free. A tripod, a horizon and a subject's framing are weighed against it."""
    config = data.config
    return config.auto_smoothness and not config.tripod and config.horizon_deg is None and data.framing is None


def choose_smoothness(
    data: SolverInput, shot: slice, parameters: SmoothnessParameters | None = None
) -> tuple[Float, Float | None]:
    """Return the smoothing time (n,) in seconds for a shot of at least two frames, and a first solution (n, 2, 4).

    That is interpolated between the trials. It is None if they fail, or if the output is not cropped like them.
    """
    parameters = parameters or data.parameters.smoothness
    try:
        chosen = cross_fade(map_windows(partial(_choose, data, parameters), shot_windows(shot)))
    except SolveError:
        return data.smoothness_s(shot), None
    return chosen[:, 0], chosen[:, 1:].reshape(-1, 2, 4) if data.config.output_border == "crop" else None


def _choose(data: SolverInput, parameters: SmoothnessParameters, frames: slice) -> Float:
    """Return the smoothing time and the flattened poses (n, 9) of one window."""
    # Uncertain steps wander, which would pass for sway.
    shortest_s, free = data.smoothness_s(frames), certainty(data, frames) * (1 - _panning(data, frames, parameters))
    counts = range(parameters.doublings + 1)
    trials = np.array([_trial(data, frames, shortest_s * 2 ** (count * free)) for count in counts])
    shake, area = np.swapaxes([_outcome(data, frames, poses[:, 0], parameters) for poses in trials], 0, 1)
    floor = parameters.invisible_shake + parameters.negligible_shake_fraction * shake[0]
    loss = np.maximum(area[0] - area, 0) / parameters.crop_budget
    costs = np.log2(shake + floor) + loss**2 + loss**8
    gains = np.array([costs[count] - costs[count + 1 :].min(axis=0) for count in counts[:-1]])
    doublings = np.cumprod((gains / parameters.clear_gain).clip(0, 1), axis=0).sum(axis=0)
    doublings = gaussian_mean(doublings, in_frames(parameters.guard_s, data.interval_s))
    nearness = np.maximum(1 - np.abs(doublings - np.array(counts)[:, None]), 0)
    poses = np.einsum("kn,knpc->npc", nearness, trials)
    return np.column_stack([shortest_s * 2 ** (doublings * free), poses.reshape(-1, 8)])


def _trial(data: SolverInput, frames: slice, smoothness_s: Float) -> Float:
    """Solve without the wobble's margins, and return the poses (n, 2, 4)."""
    trial = replace(data, chosen_s=np.pad(smoothness_s, (frames.start, 0)))
    if data.config.output_border != "crop":  # the crop then stands for the filled area, and its settings do not apply
        trial = replace(trial, config=replace(data.config, border="crop", frame="same", max_crop=PathConfig().max_crop))
    room = np.tile(half_span(data.camera.geometry) - SAFETY_UNITS, (len(smoothness_s), 2))
    return solve(crop_problem(trial, frames, room, first_balance(trial, frames), None, drift_terms(data, frames)))


def _outcome(data: SolverInput, frames: slice, pose: Float, parameters: SmoothnessParameters) -> Float:
    """Return the RMS shake and the cropping ratio (2, n) of crop poses (n, 4) around each frame."""
    # The camera path may be a blend with a subject, and a steadier blend may show in neither layer.
    cameras = [data.camera] if data.background is None else [data.camera, data.background]
    pairs = slice(frames.start, frames.stop - 1)
    shown = (output_steps(camera.step[pairs], pose) for camera in cameras)
    shake = np.max([frame_shake(steps, data.interval_s, data.intervals[pairs]).distance for steps in shown], axis=0)
    area = np.sum(pose[:, :2] ** 2, axis=1)
    if data.config.zoom == "static" and data.config.output_border == "crop":
        area[:] = area.min()
    shake2, area = local_mean(
        np.column_stack([shake**2, area]), in_frames(parameters.comparison_sigma_s, data.interval_s)
    ).T
    return np.array([np.sqrt(shake2), area])


def _panning(data: SolverInput, frames: slice, parameters: SmoothnessParameters) -> Float:
    """Return how clearly each frame (n,) lies near the start or end of a pan, 0 to 1.

    A running median of the path removes sway, which comes back, and keeps every pan as it is. A pan counts if long
    smoothing would displace it by more than the sway that it removes.
    """
    pairs, interval_s = slice(frames.start, frames.stop - 1), data.interval_s
    steps = data.camera.step[pairs, 2:] / data.intervals[pairs, None]
    velocity = local_mean(steps, in_frames(SHAKE_SIGMA_S, interval_s))
    # On a pan that never stops, sway comes back only after the pan is subtracted.
    low, usual, high = np.quantile(velocity, (parameters.hold_fraction, 0.5, 1 - parameters.hold_fraction), axis=0)
    never_stops = low * high > parameters.hold_speed * np.maximum(low**2, high**2)
    path = running_sum((velocity - usual * never_stops) @ (1, 1j))
    window = 2 * round(in_frames(parameters.sway_s, interval_s)) + 1
    pans = running_median(path.real, window, "symmetric") + 1j * running_median(path.imag, window, "symmetric")
    sway2 = local_mean(np.abs(path - pans)[:, None] ** 2, in_frames(parameters.comparison_sigma_s, interval_s))[:, 0]
    rounding = np.abs(from_smooth(pans, in_frames(parameters.rounding_s, interval_s)))
    is_pan = np.interp(rounding / (np.sqrt(sway2) + parameters.invisible_shake), parameters.pan_ratios, (0, 1))
    if data.unswept is not None:  # what is left of a sweep needs room, and a slow zoom would make it for seconds
        is_pan[1:][~np.isclose(data.camera.step[pairs], data.unswept[pairs]).all(axis=1)] = 1
    guard = in_frames(parameters.guard_s, interval_s)
    return gaussian_mean(running_maximum(is_pan, 2 * round(guard) + 1), guard / 3).clip(0, 1)
