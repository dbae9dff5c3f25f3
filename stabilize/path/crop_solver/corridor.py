"""Keep an output with a filled border within what was recorded.

The invented area of a frame (`path.coverage`) is close to a convex function of the output's offset, so the offsets
within its budget form a nearly convex corridor. The solver learns it by cutting planes: wherever a solution is close to
the corridor's edge or beyond it, the next round gets the tangent plane there as a linear constraint.

The optimiser needs the same constraint rows in all frames, so each plane takes the nearest of the fixed `NORMALS`.
*Limits* (n, len(NORMALS)) bound their products with each frame's offset, and are infinite where there is no plane.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from dataclasses import replace
from itertools import product

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, Float32, Timeline
from stabilize.geometry.fill_reach import MOSAIC_SECTION_S
from stabilize.geometry.frame_selection import originals, select_frames, take_rows
from stabilize.geometry.similarity import to_real
from stabilize.geometry.smoothing import (
    gaussian_mean,
    high_pass,
    in_frames,
    running_maximum,
    running_sum,
    stretch_maximum,
    true_runs,
)
from stabilize.path.coverage import CHUNK_FRAMES, Coverage, InventedArea, covered_radii, mosaic_radii
from stabilize.path.crop_solver.inputs import SolverInput, steps_to_stabilise
from stabilize.path.crop_solver.interior_point import Problem
from stabilize.path.shake import ROLL_RADIUS_UNITS, output_steps
from stabilize.path.shot_names import describe_shot
from stabilize.runtime import spool
from stabilize.settings.keyframes import values_at

logger = logging.getLogger(__name__)

DISPLACEMENT = np.array([ROLL_RADIUS_UNITS, 1, 1])  # of the frame's points, by one unit of each component of an offset
_LATTICE = np.array([point for point in product((-1, 0, 1), repeat=3) if any(point)])
DIRECTIONS = _LATTICE / np.linalg.norm(_LATTICE, axis=1, keepdims=True)
NORMALS = DIRECTIONS * DISPLACEMENT
GRADIENT_STEP_UNITS = 2e-3  # of the finite differences of the invented area
CONTACT_UNITS = 1e-3  # An offset that is this close to a plane touches it.
LIMIT_RANGE_UNITS = 1e-3, 4.0  # The optimiser starts strictly inside at an offset of 0, and needs finite limits.
LOOK_BEYOND = 1.5  # A frame gets a plane if this multiple of its offset is outside, which saves rounds.


def with_coverage(data: SolverInput, camera: CameraPath, rendered: Timeline | None = None) -> SolverInput:
    """Add the corridor to the solver's input, if the settings limit the invented area.

    Args:
        data: The input of the solver.
        camera: The motion by which the renderer places neighbours, with all intended moves and the final wobble.
        rendered: All frames that the renderer sees, if `camera` leaves out duplicates.
    """
    limit, parameters = data.config.invented_limit, data.parameters.coverage
    if limit is None:
        return data
    if rendered is None:
        radius = covered_radii(camera, parameters)
    else:
        distinct = np.searchsorted(rendered.pts, camera.timeline.pts)
        with_duplicates = select_frames(camera, originals(distinct, len(rendered)), rendered)
        radius = take_rows(covered_radii(with_duplicates, parameters), distinct)

    budget, essential = np.empty(len(radius)), _essential_offsets(data)
    for chunk in spool.chunks(len(radius), radius, size=CHUNK_FRAMES):
        invented = InventedArea(radius[chunk], camera.geometry, data.output_margin)
        unavoidable = np.maximum(invented(essential[chunk]), invented(np.zeros_like(essential[chunk])))
        budget[chunk] = np.maximum(parameters.planned_fraction * limit, unavoidable + parameters.spare_area)
    # In a hold, mismatch comes from passing objects. An invented strip beside them is less visible than a view that
    # starts to move, so it ends the hold only under a limit that the user has set.
    held_camera = replace(camera, mismatch=None) if data.config.max_invented is None else camera
    for hold in _hold_sections(data):
        mosaic, still_view = mosaic_radii(held_camera, hold, parameters)
        extended = np.maximum(radius[hold], mosaic)
        # The renderer has a mosaic only if the output stands still, so it counts only if it makes that possible.
        needed = InventedArea(extended, camera.geometry, data.output_margin)(still_view)
        if (needed <= np.maximum(budget[hold], limit)).all():
            radius[hold], budget[hold] = extended, np.maximum(budget[hold], needed + parameters.spare_area)
        spool.release(radius)
    return replace(data, coverage=Coverage(radius, budget, data.config.max_fill))


def _hold_sections(data: SolverInput) -> Iterator[slice]:
    """Yield the frames of each hold, divided where the renderer begins a new mosaic."""
    if data.intent is None:
        return
    for shot in data.camera.shots:
        section = (data.time_s[shot] - data.time_s[shot.start]) // MOSAIC_SECTION_S
        for pairs in true_runs(data.intent.is_held[shot.start : shot.stop - 1] & (np.diff(section) == 0)):
            yield slice(shot.start + pairs.start, shot.start + pairs.stop + 1)


def _essential_offsets(data: SolverInput) -> Float:
    """Return the offsets (n, 3) that the corridor always admits: they remove jitter, and level the horizon if asked."""
    offset = np.zeros((len(data.time_s), 3))
    sigma_frames = in_frames(data.parameters.coverage.jitter_sigma_s, data.interval_s)
    for shot in data.camera.shots:
        if shot.stop - shot.start > 2:
            rotation_scale, shift = steps_to_stabilise(data, shot).T
            for axis, change in enumerate((np.angle(rotation_scale), shift.real, shift.imag)):
                offset[shot, axis] = high_pass(running_sum(change), sigma_frames)
    if data.config.horizon_deg is not None and data.camera.level is not None:
        tilt_limit = np.radians(values_at(data.config.horizon_deg, data.time_s))
        tilt = np.nan_to_num(data.camera.level - offset[:, 0])
        offset[:, 0] = np.sin(offset[:, 0] + tilt - tilt.clip(-tilt_limit, tilt_limit))
    return offset


def tighten_limits(
    data: SolverInput, shot: slice, limits: Float32 | None, pose: Float
) -> tuple[Float32, NDArray[np.bool_]]:
    """Add planes for a shot's crop poses (n, 4). Return the new limits, and which poses (n,) are clearly outside."""
    assert data.coverage is not None
    radius, budget, offset = data.coverage.radius[shot], data.coverage.budget[shot], pose[:, 1:]
    limits = np.full((len(pose), len(NORMALS)), np.inf, np.float32) if limits is None else limits.copy()
    is_outside = np.zeros(len(pose), bool)
    for chunk in spool.chunks(len(pose), radius, size=CHUNK_FRAMES):
        invented = InventedArea(radius[chunk], data.camera.geometry, data.output_margin)
        is_outside[chunk] = invented(offset[chunk]) > budget[chunk] * (1 + data.parameters.coverage.tolerance)
        is_near = is_outside[chunk] | (invented(LOOK_BEYOND * offset[chunk]) > budget[chunk])
        near = chunk.start + np.flatnonzero(is_near)
        invented = InventedArea(radius[near], data.camera.geometry, data.output_margin)
        normal, limit = _tangent_planes(invented, LOOK_BEYOND * offset[near], budget[near])
        limits[near, normal] = np.minimum(limits[near, normal], limit)
    return limits, is_outside


def _tangent_planes(invented: InventedArea, outside: Float, budget: Float) -> tuple[NDArray[np.intp], Float]:
    """Return the index in `NORMALS` and the limit (m,) where the lines from 0 to offsets (m, 3) leave the corridor."""
    edge = outside * invented.free_fraction(np.zeros(3), outside, budget)[:, None]
    nudged = [invented(edge + step) for step in np.diag(GRADIENT_STEP_UNITS / DISPLACEMENT)]
    gradient = np.transpose(nudged - invented(edge))
    limits = edge @ NORMALS.T
    normal = np.where(limits > 0, gradient @ DIRECTIONS.T, -np.inf).argmax(axis=1)
    return normal, limits[np.arange(len(edge)), normal]


def within_limits(problem: Problem, limits: Float32) -> Problem:
    """Add the planes of the problem's frames to its constraints."""
    is_used = np.isfinite(limits).any(axis=0)
    rows = np.pad(NORMALS[is_used], ((0, 0), (1, 0)))
    bounds = limits[:, is_used].clip(*LIMIT_RANGE_UNITS)
    return replace(problem, g=np.vstack([problem.g, rows]), limit=np.hstack([problem.limit, bounds]))


def release_broken_holds(
    data: SolverInput, shot: slice, limits: Float32, pose: Float
) -> tuple[SolverInput, NDArray[np.bool_]]:
    """End the holds where the corridor makes crop poses (n, 4) move. Also return the frames (n,) that this affects.

    A hold penalises speed so strongly that a forced move would follow the corridor's edge, with a kink at each contact.
    """
    pairs, parameters = slice(shot.start, shot.stop - 1), data.parameters.coverage
    if data.intent is None or data.chosen_smoothness_s is None:
        return data, np.zeros(len(pose), bool)
    is_held = data.intent.is_held.copy()
    touches_edge = (pose[:, 1:] @ NORMALS.T > limits - CONTACT_UNITS).any(axis=1)
    is_confined = stretch_maximum((touches_edge[1:] | touches_edge[:-1]).astype(float), is_held[pairs]) > 0
    output = to_real(output_steps(to_real(steps_to_stabilise(data, shot)), pose))
    speed = np.linalg.norm(output[:, 1:] * DISPLACEMENT, axis=1) / (data.intervals[pairs] * data.interval_s)
    length = 2 * round(in_frames(parameters.ease_s, data.interval_s)) + 1
    is_released = is_confined & (running_maximum(speed * is_confined, length) > parameters.creep_speed)
    is_held[pairs] &= ~is_released
    if is_released.any():
        moves = [slice(shot.start + run.start, shot.start + run.stop + 1) for run in true_runs(is_released)]
        when = data.camera.timeline.describe(moves)
        logger.info("%s: the view is not held %s, where it would exceed path.max_invented", describe_shot(shot), when)

    # The smoothing time was chosen for a view that stood still anyway, so it is too short for the move.
    released, smoothness_s = np.append(is_released, is_released[-1]), data.chosen_smoothness_s.copy()
    fade = gaussian_mean(running_maximum(released.astype(float), length), length / 4)
    smoothness_s[shot] = np.maximum(smoothness_s[shot], fade * parameters.forced_move_smoothness_s)
    return replace(data, intent=replace(data.intent, is_held=is_held), chosen_smoothness_s=smoothness_s), released


def admits_locked_view(data: SolverInput, shot: slice, pose: Float) -> bool:
    """Return whether a tripod may use its still poses (n, 4). Only a limit that the user has set overrules a lock."""
    if data.coverage is None or data.config.max_invented is None:
        return True
    return not tighten_limits(data, shot, None, pose)[1].any()
