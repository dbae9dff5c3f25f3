"""Tell the solver what the operator intended: where the camera stands, and how it moves elsewhere."""

from __future__ import annotations

import logging
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float
from stabilize.geometry.crop import half_span
from stabilize.geometry.smoothing import (
    gaussian_mean,
    in_frames,
    local_mean,
    running_median,
    running_sum,
    true_runs,
)
from stabilize.path.crop_solver.full_frame import fill_room
from stabilize.path.crop_solver.inputs import Intent, SolverInput, steps_to_stabilise
from stabilize.path.prepare.holds import find_holds
from stabilize.path.prepare.intended_path import intended_velocity
from stabilize.path.prepare.sweeps import subtract_motion
from stabilize.path.shake import SHAKE_SIGMA_S
from stabilize.path.shot_names import describe_shot
from stabilize.settings import PathConfig

logger = logging.getLogger(__name__)


def with_intent(data: SolverInput, scene: CameraPath) -> SolverInput:
    """Find the holds, and subtract the intended motion, which then stays in the output while the rest is smoothed.

    `scene` is the camera path before a subject was blended into it.
    """
    filmed = data.camera if data.step_with_sweeps is None else replace(data.camera, step=data.step_with_sweeps)
    duration_s = data.intervals * data.interval_s
    is_held, velocity = np.zeros(len(duration_s), bool), np.zeros((len(duration_s), 3))
    zoom_speed = np.log(np.hypot(filmed.step[:, 0], filmed.step[:, 1])) / duration_s
    for shot in scene.shots:
        if shot.stop - shot.start < 2:
            continue
        pairs = slice(shot.start, shot.stop - 1)
        time_s = running_sum(duration_s[pairs])
        is_held[pairs] = _held_pairs(data, scene, shot, time_s)
        velocity[pairs] = intended_velocity(
            filmed.step[pairs], scene.step[pairs], time_s, is_held[pairs], data.parameters.intent
        )
        zoom_speed[pairs] = _smooth_zoom_speed(data, zoom_speed[pairs], is_held[pairs])

    def unintended(camera: CameraPath) -> CameraPath:
        return replace(camera, step=subtract_motion(camera.step, velocity * duration_s[:, None]))

    return replace(
        data,
        intent=Intent(is_held, np.column_stack([zoom_speed, velocity[:, 2], velocity[:, :2]])),
        camera=unintended(filmed),
        background=None if data.background is None else unintended(scene),
    )


def _smooth_zoom_speed(data: SolverInput, zoom_speed: Float, is_held: NDArray[np.bool_]) -> Float:
    """Smooth the speed (m,) of a shot's scale. The crop cancels it in holds, so there it excludes deliberate zooms."""
    parameters, smoothed = data.parameters.intent, np.zeros_like(zoom_speed)
    for run in true_runs(is_held) + true_runs(~is_held):
        smoothed[run] = local_mean(zoom_speed[run, None], in_frames(parameters.zoom_sigma_s, data.interval_s))[:, 0]
    for hold in true_runs(is_held):
        log_scale_range = np.ptp(running_sum(zoom_speed[hold])) * data.interval_s  # also large if the scale is noisy
        smoothed[hold] *= np.interp(log_scale_range, parameters.leaning_range, (1, 0))
    return smoothed


def _held_pairs(data: SolverInput, scene: CameraPath, shot: slice, time_s: Float) -> NDArray[np.bool_]:
    """Return and log in which pairs (n-1,) of a shot the output should stand still."""
    crop_limit = _crop_limit(data, shot) * _may_hold(data, scene, shot)
    steps = steps_to_stabilise(data, shot, with_sweeps=True)
    is_held = find_holds(steps, time_s, crop_limit, half_span(scene.geometry), data.parameters.holds)
    if is_held.any():
        frames = [slice(shot.start + hold.start, shot.start + hold.stop + 1) for hold in true_runs(is_held)]
        logger.info("%s: the view is held %s", describe_shot(shot), scene.timeline.describe(frames))
    return is_held


def _crop_limit(data: SolverInput, shot: slice) -> Float:
    """Return the crop limit (n,). An uncropped output may shift as far as the default crop and its fill limit allow."""
    if data.is_cropped:
        return data.max_crop(shot)
    fill_limit = (fill_room(data) / half_span(data.camera.geometry)).min() - 1
    return np.asarray(np.minimum(replace(data, config=PathConfig()).max_crop(shot), fill_limit))


def _may_hold(data: SolverInput, scene: CameraPath, shot: slice) -> NDArray[np.bool_]:
    """Return in which frames (n,) a hold would look still: the motion is well known, and is that of the scene."""
    parameters, pairs = data.parameters.holds, slice(shot.start, shot.stop - 1)
    may_hold = np.ones(shot.stop - shot.start, bool)
    if data.error is not None:
        length = 2 * round(in_frames(SHAKE_SIGMA_S, data.interval_s)) + 1
        may_hold[1:] = running_median(data.error[pairs], length, "symmetric") < parameters.step_error_max
    if data.step_with_sweeps is not None:
        subject_speed = np.linalg.norm(data.step_with_sweeps[pairs] - scene.step[pairs], axis=1) / data.interval_s
        mean_speed = gaussian_mean(subject_speed, in_frames(SHAKE_SIGMA_S, data.interval_s))
        may_hold[1:] &= mean_speed < parameters.subject_speed_max
    return may_hold
