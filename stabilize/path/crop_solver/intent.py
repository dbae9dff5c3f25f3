"""Tell the solver what the operator intended: where the camera stands, and how it moves from one hold to the next."""

from __future__ import annotations

import logging
from dataclasses import replace
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float
from stabilize.geometry.crop import IDENTITY, half_span
from stabilize.geometry.smoothing import (
    gaussian_mean,
    in_frames,
    running_maximum,
    running_median,
    running_sum,
    true_runs,
)
from stabilize.path.crop_solver.full_frame import fill_room
from stabilize.path.crop_solver.inputs import SolverInput, steps_to_stabilise
from stabilize.path.prepare.eased_move import fit_eased_move
from stabilize.path.prepare.holds import find_holds
from stabilize.path.shake import SHAKE_SIGMA_S
from stabilize.path.shot_names import describe_shot
from stabilize.settings import PathConfig

logger = logging.getLogger(__name__)


def with_intent(data: SolverInput, scene: CameraPath) -> SolverInput:
    """Mark the holds, and subtract the eased moves between them, which then stay in the output as sweeps do.

    `scene` is the camera path before a subject was blended into it.
    """
    parameters, is_held = data.parameters.holds, np.zeros(len(data.intervals), bool)
    intended_step = np.zeros_like(data.camera.step)
    for shot in scene.shots:
        if shot.stop - shot.start < 2:
            continue
        pairs = slice(shot.start, shot.stop - 1)
        time_s = running_sum(data.intervals[pairs]) * data.interval_s
        crop_limit = _crop_limit(data, shot) * _may_hold(data, scene, shot)
        steps, half_size = steps_to_stabilise(data, shot), half_span(scene.geometry)
        # Smoothing the remainder of a run-out would crop the whole hold beside it, so there it passes unchanged.
        in_run_out = _run_out_pairs(data, pairs)
        steps = np.where(in_run_out[:, None], np.array([1, 0j]), steps)
        is_held[pairs] = find_holds(steps, time_s, crop_limit, half_size, parameters)
        for hold in true_runs(is_held[pairs]):
            if in_run_out[hold].mean() > parameters.run_out_fraction_max:
                is_held[pairs][hold] = False
        intended_step[pairs] = (data.camera.step[pairs] - IDENTITY) * (in_run_out & is_held[pairs])[:, None]
        holds = true_runs(is_held[pairs])
        for before, after in pairwise(holds):
            move = slice(shot.start + before.stop, shot.start + after.start)
            if not crop_limit[before.stop : after.start].all():
                continue
            duration_s = data.intervals[move] * data.interval_s
            intended_step[move, 2:] = fit_eased_move(data.camera.step[move, 2:], duration_s, parameters)
        if holds:
            frames = [slice(shot.start + hold.start, shot.start + hold.stop + 1) for hold in holds]
            logger.info("%s: the view is held %s", describe_shot(shot), scene.timeline.describe(frames))
    background = None if data.background is None else _subtract_steps(data.background, intended_step)
    return replace(data, is_held=is_held, camera=_subtract_steps(data.camera, intended_step), background=background)


def _subtract_steps(camera: CameraPath, step: Float) -> CameraPath:
    return replace(camera, step=camera.step - step)


def _run_out_pairs(data: SolverInput, pairs: slice) -> NDArray[np.bool_]:
    """Return which of a shot's pairs (m,) belong to a brief sweep that reaches its start or its end."""
    step, parameters = data.camera.step[pairs], data.parameters.holds
    if data.step_with_sweeps is None:
        return np.zeros(len(step), bool)
    sweep_speed = np.linalg.norm(data.step_with_sweeps[pairs] - step, axis=1) / data.interval_s
    onset_frames = round(in_frames(2 * data.parameters.sweeps.onset_sigma_s, data.interval_s))
    in_sweep = running_maximum(sweep_speed, 2 * onset_frames + 1) > parameters.run_out_speed_min
    for sweep in true_runs(in_sweep):
        is_brief = (sweep.stop - sweep.start) * data.interval_s < data.parameters.sweeps.run_out_durations_s[1]
        in_sweep[sweep] = is_brief and (sweep.start == 0 or sweep.stop == len(step))
    return in_sweep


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
