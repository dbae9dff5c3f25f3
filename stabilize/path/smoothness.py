"""Choose the smoothing time for each stretch of a shot, from its own trade-off between shake and field of view.

The shot is solved once for each of a few smoothing times. A longer one is taken where it removes enough of the
remaining shake for the area that it crops. Around a deliberate pan the shortest one stays, so that the pan keeps its
timing and the framing at both ends.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float
from stabilize.errors import SolveError
from stabilize.fields.smoothing import gaussian_mean, in_frames, local_mean, running_maximum, running_median
from stabilize.path.balance import first_balance
from stabilize.path.compare import output_shake
from stabilize.path.crop import half_span
from stabilize.path.interior_point import solve
from stabilize.path.measure import SHAKE_SIGMA_S, from_smooth, running_sum
from stabilize.path.problem import SAFETY_UNITS, crop_problem
from stabilize.path.terms import SolverInput, drift_terms
from stabilize.settings import PathConfig


@dataclass(frozen=True, slots=True)
class SmoothnessParameters:
    """Lengths are units, half the long side of the frame. Chosen on real clips and generated pans."""

    doublings: int = 2
    """Of the smoothing time, at most."""
    crop_budget: float = 0.115
    """Loss of cropping ratio beyond which the price rises steeply. Half of it must remove a sixth of the shake."""
    unseen: float = 0.0015
    """Shake that is not worth removing: 0.5 px at a long side of 640."""
    enough: float = 0.05
    """The same as a fraction of what the shortest time leaves, which bounds the crop that any gain can justify."""
    clear_gain: float = 0.2
    """Net gain, in halvings of the shake, from which a doubling is taken in full."""
    stretch_s: float = 3.0
    """Standard deviation of the window in which shake and area are compared."""
    sway_s: float = 2.5
    """A move that comes back within this time is sway."""
    hold_fraction: float = 0.1
    """A pan has a hold if the camera is slow for this fraction of the time."""
    hold_speed: float = 0.15
    """That slow speed, as a fraction of the pan's."""
    rounding_s: float = 2.5
    """Standard deviation of a Gaussian that rounds a pan like the longest smoothing time."""
    pan_ratios: tuple[float, float] = (2.0, 2.8)
    """Of that rounding to the sway, from which a move is a pan in part, and wholly."""
    guard_s: float = 1.0
    """Time before and after the start or end of a pan that is treated like it."""


PARAMETERS = SmoothnessParameters()


def chooses_smoothness(data: SolverInput) -> bool:
    """Return whether the smoothing time is free. A tripod, a horizon and a subject's framing are weighed against it."""
    config = data.config
    return config.auto_smoothness and not config.tripod and config.horizon_deg is None and data.framing is None


def choose_smoothness(data: SolverInput, frames: slice, parameters: SmoothnessParameters = PARAMETERS) -> Float:
    """Return the smoothing time (n,), in seconds, for at least two frames of one shot."""
    certain = 1 / first_balance(data, frames).view  # uncertain steps wander, which would pass for sway
    shortest_s, free = data.smoothness_s(frames), certain * (1 - _panning(data, frames, parameters))
    counts = range(parameters.doublings + 1)
    try:
        trials = [_trial(data, frames, shortest_s * 2 ** (count * free), parameters) for count in counts]
    except SolveError:
        return shortest_s
    shake, area = np.swapaxes(trials, 0, 1)
    floor = parameters.unseen + parameters.enough * shake[0]
    loss = np.maximum(area[0] - area, 0) / parameters.crop_budget
    costs = np.log2(shake + floor) + loss**2 + loss**8
    gains = np.array([costs[count] - costs[count + 1 :].min(axis=0) for count in counts[:-1]])
    doublings = np.cumprod((gains / parameters.clear_gain).clip(0, 1), axis=0).sum(axis=0)
    doublings = gaussian_mean(doublings, in_frames(parameters.guard_s, data.interval_s))
    return np.asarray(shortest_s * 2 ** (doublings * free))


def _trial(data: SolverInput, frames: slice, smoothness_s: Float, parameters: SmoothnessParameters) -> Float:
    """Solve without the wobble's margins, and return the RMS shake and the cropping ratio (2, n) around each frame."""
    trial = replace(data, chosen_s=np.pad(smoothness_s, (frames.start, 0)))
    if data.config.output_border != "crop":  # the crop then stands for the filled area, and its settings do not apply
        trial = replace(trial, config=replace(data.config, max_crop=PathConfig().max_crop, zoom="dynamic"))
    room = np.tile(half_span(data.camera.geometry) - SAFETY_UNITS, (len(smoothness_s), 2))
    pose = solve(crop_problem(trial, frames, room, first_balance(data, frames), None, drift_terms(data, frames)))[:, 0]
    # The camera path may be a blend with a subject, and a steadier blend may show in neither layer.
    cameras = [data.camera] if data.background is None else [data.camera, data.background]
    intervals = data.intervals[frames.start : frames.stop - 1]
    shake = np.max([output_shake(camera, frames, pose, intervals, data.interval_s) for camera in cameras], axis=0)
    area = np.sum(pose[:, :2] ** 2, axis=1)
    if trial.config.zoom == "static":
        area[:] = area.min()
    shake2, area = local_mean(np.column_stack([shake**2, area]), in_frames(parameters.stretch_s, data.interval_s)).T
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
    sway2 = local_mean(np.abs(path - pans)[:, None] ** 2, in_frames(parameters.stretch_s, interval_s))[:, 0]
    rounding = np.abs(from_smooth(pans, in_frames(parameters.rounding_s, interval_s)))
    is_pan = np.interp(rounding / (np.sqrt(sway2) + parameters.unseen), parameters.pan_ratios, (0, 1))
    if data.swept is not None:  # what is left of a sweep needs room, and a slow zoom would make it for seconds
        is_pan[1:][data.swept[pairs]] = 1
    guard = in_frames(parameters.guard_s, interval_s)
    return gaussian_mean(running_maximum(is_pan, 2 * round(guard) + 1), guard / 3).clip(0, 1)
