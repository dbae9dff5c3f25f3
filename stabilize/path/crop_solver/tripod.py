"""`--tripod`: one view for the whole shot if any fits the limits, and otherwise one for each hold."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import Float
from stabilize.geometry.crop import half_size, output_span
from stabilize.geometry.similarity import Complex, to_real
from stabilize.geometry.smoothing import gaussian_mean, in_frames, running_sum
from stabilize.path.crop_solver.differences import differences
from stabilize.path.crop_solver.inputs import SolverInput, steps_to_stabilise
from stabilize.path.crop_solver.interior_point import Term
from stabilize.path.shake import SHAKE_SIGMA_S, output_steps

CENTRINGS = 12  # each leaves an error of about the roll times the previous one
LOG_ZOOM_MAX = 3.0  # no crop follows more, and a long shot's product could overflow


def locked_poses(data: SolverInput, shot: slice, room: Float) -> Float | None:
    """Return the crop poses (n, 4) of a view that never moves, or None if the limits allow none.

    `room` (n, 4) is how far the output may reach from the centre of each frame.
    """
    config, level = data.config, None if data.config.horizon_deg is None else data.camera.level
    if data.framing is not None or data.target is not None or level is not None:
        return None  # these have their own say in the view, so the solver weighs them
    cropped, span = config.output_border == "crop", output_span(data.camera.geometry, data.output_margin)
    follows_zoom, follows_roll = cropped and config.zoom != "static", config.model != "translation"
    if not follows_roll:  # The camera's roll still moves the point at the view's centre, which would drift without it.
        data = replace(data, config=replace(config, strength=replace(config.strength, roll=1.0)))
    steps = steps_to_stabilise(data, shot, with_sweeps=True)
    pose = largest_still_view(steps, room, span, follows_zoom=follows_zoom, follows_roll=follows_roll)
    scale = np.hypot(pose[:, :1], pose[:, 1:2])
    if (scale[:, 0] < (1 - data.max_crop(shot) if cropped else 1)).any() or not scale.all():
        return None
    return pose if cropped else np.hstack([pose[:, :2] / scale, pose[:, 2:]])


def largest_still_view(
    steps: Complex, room: Float, span: Float, *, follows_zoom: bool = True, follows_roll: bool = True
) -> Float:
    """Return the poses (n, 4) of the largest view that all frames contain; their scale is 0 if there is none.

    `steps` (n-1, 2) are the camera's, and `span` (2,) is half the size of the output. The view's roll is the middle of
    the camera's range.
    """
    log_turn = running_sum(np.log(steps[:, 0]))
    turn = np.exp(log_turn.real.clip(-LOG_ZOOM_MAX, LOG_ZOOM_MAX) + 1j * log_turn.imag)
    origin = turn * running_sum(steps[:, 1] / turn[1:])  # where the first frame's centre is
    shape = turn / np.abs(turn) ** (not follows_zoom) * np.exp(-0.5j * (log_turn.imag.max() + log_turn.imag.min()))
    shape = shape if follows_roll else np.abs(shape)
    half = np.tile(half_size(np.column_stack([shape.real, shape.imag]), span), 2)
    centre, scale, free = origin, 0.0, room
    for _ in range(CENTRINGS):
        right, down, left, up = (free - scale * half).min(axis=0)
        centre = centre + turn * complex(right - left, down - up) / 2
        free = room - np.column_stack([centre.real, centre.imag, -centre.real, -centre.imag])
        scale = float((free / half).min())
    return to_real(np.column_stack([max(scale, 0) * shape, centre]))


def measure_stillness(data: SolverInput, shot: slice, pose: Float) -> Float | None:
    """Return how nearly still (n-1,), from 0 to 1, the output of crop poses (n, 4) is; None without `--tripod`."""
    if not data.config.tripod:
        return None
    shift = output_steps(to_real(steps_to_stabilise(data, shot)), pose)[:, 1]
    speed = gaussian_mean(np.abs(shift), in_frames(SHAKE_SIGMA_S, data.interval_s)) / data.interval_s
    return np.asarray(np.interp(speed / data.parameters.objective.tripod_creep_speed, (1, 2), (1, 0)))


def tripod_speed_term(data: SolverInput, frames: slice, held: Float | None) -> Term:
    """Return the absolute speed of the output. Where it is `held` (n-1,), no gain in view outweighs it; a pan is free.

    This is one step of reweighted L1 minimisation (Candes, Wakin and Boyd 2008), which turns a creep into a hold.
    """
    steps = steps_to_stabilise(data, frames)
    first = np.minimum(data.smoothness_s(frames)[:-1] / data.interval_s, len(steps))
    weight = data.parameters.objective.tripod_speed_weight * (first if held is None else len(steps) * held)
    speed = differences(steps, data.intervals[frames.start : frames.stop - 1], orders=1)[0]
    return Term(speed, weight[:, None])
