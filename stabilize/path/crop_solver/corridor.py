"""Keep an output with a filled border within what was recorded.

The invented area of a frame (`path.coverage`) is close to a convex function of the output's offset, so the offsets
within its budget form a nearly convex corridor. The solver learns it by cutting planes: wherever a solution is close to
the corridor's edge or beyond it, the next round gets the tangent plane there as a linear constraint.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Timeline
from stabilize.geometry.fill_reach import MOSAIC_SECTION_S, REACH_S
from stabilize.geometry.frame_selection import take_rows, with_duplicates
from stabilize.geometry.smoothing import (
    high_pass,
    in_frames,
    running_sum,
    true_runs,
)
from stabilize.path.coverage import CHUNK_FRAMES, Coverage, InventedArea, covered_radii, mosaic_radii
from stabilize.path.crop_solver.inputs import SolverInput, steps_to_stabilise
from stabilize.path.crop_solver.interior_point import Constraints
from stabilize.path.shake import output_steps
from stabilize.runtime import spool
from stabilize.settings.keyframes import values_at

GRADIENT_STEP_UNITS = 2e-3  # of the finite differences of the invented area; also the least room that a plane leaves
LOOK_BEYOND = 1.5  # A frame gets a plane if this multiple of its offset is outside, which saves rounds.


def with_coverage(data: SolverInput, camera: CameraPath, rendered: Timeline | None = None) -> SolverInput:
    """Add to the solver's input the corridor of a filled border, if the invented area is limited.

    Args:
        data: The input of the solver.
        camera: The motion by which the renderer places neighbours, without a subject blended in.
        rendered: All frames that the renderer sees, if `camera` leaves out duplicates.
    """
    limit, parameters = data.config.invented_limit, data.parameters.coverage
    if limit is None:
        return data
    shown, distinct = with_duplicates(camera, rendered)
    radius = covered_radii(shown, parameters)
    radius = radius if rendered is None else take_rows(radius, distinct)

    budget, essential = np.empty(len(radius)), _essential_offsets(data)
    for chunk in spool.chunks(len(radius), radius, size=CHUNK_FRAMES):
        invented = InventedArea(radius[chunk], camera.geometry, data.output_margin)
        unavoidable = np.maximum(invented(essential[chunk]), invented(np.zeros_like(essential[chunk])))
        budget[chunk] = np.maximum(parameters.planned_fraction * limit, unavoidable + parameters.spare_area)
    return replace(data, coverage=Coverage(radius, budget, data.config.max_fill))


def add_hold_mosaics(data: SolverInput, camera: CameraPath, shot: slice, pose: Float) -> None:
    """Extend `data.coverage`, in place, by the mosaics that the renderer builds where crop poses (n, 4) stand still."""
    assert data.coverage is not None and data.config.invented_limit is not None
    radius, budget, parameters = data.coverage.radius, data.coverage.budget, data.parameters.coverage
    # In a hold, mismatch comes from passing objects. An invented strip beside them is less visible than a view that
    # starts to move, so it ends the hold only under a limit that the user has set.
    held_camera = replace(camera, mismatch=None) if data.config.max_invented is None else camera
    shift = output_steps(camera.step[shot.start : shot.stop - 1], pose)[:, 1]
    section = (data.time_s[shot] - data.time_s[shot.start]) // MOSAIC_SECTION_S
    is_held = (np.abs(shift) < parameters.creep_speed * data.interval_s) & (np.diff(section) == 0)
    for pairs in true_runs(is_held):
        hold = slice(shot.start + pairs.start, shot.start + pairs.stop + 1)
        if (hold.stop - hold.start) * data.interval_s < REACH_S:  # The usual neighbours include all of its frames.
            continue
        mosaic, still_view = mosaic_radii(held_camera, hold, parameters)
        extended = np.maximum(radius[hold], mosaic)
        # The renderer has a mosaic only if the output stands still, so it counts only if it makes that possible.
        needed = InventedArea(extended, camera.geometry, data.output_margin)(still_view)
        if (needed <= np.maximum(budget[hold], data.config.invented_limit)).all():
            radius[hold], budget[hold] = extended, np.maximum(budget[hold], needed + parameters.spare_area)
        spool.release(radius)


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


def leaves_corridor(data: SolverInput, frames: slice, pose: Float) -> bool:
    """Return whether there is a corridor, and any of the crop poses (n, 4) of some frames is clearly outside it."""
    if data.coverage is None:
        return False
    radius, allowed = (
        data.coverage.radius[frames],
        data.coverage.budget[frames] * (1 + data.parameters.coverage.tolerance),
    )
    return any(
        (InventedArea(radius[chunk], data.camera.geometry, data.output_margin)(pose[chunk, 1:]) > allowed[chunk]).any()
        for chunk in spool.chunks(len(pose), radius, size=CHUNK_FRAMES)
    )


def tangent_planes(data: SolverInput, frames: slice, pose: Float) -> Constraints:
    """Return one constraint on each frame's placement: the corridor's edge in the direction of its crop pose (n, 4).

    A frame that is far from that edge gets a constraint that always holds.
    """
    assert data.coverage is not None
    radius, budget, beyond = data.coverage.radius[frames], data.coverage.budget[frames], LOOK_BEYOND * pose[:, 1:]
    is_near = InventedArea(radius, data.camera.geometry, data.output_margin)(beyond) > budget
    invented = InventedArea(radius[is_near], data.camera.geometry, data.output_margin)
    edge = beyond[is_near] * invented.free_fraction(np.zeros(3), beyond[is_near], budget[is_near])[:, None]
    gradient = np.column_stack(
        [invented(edge + step) - invented(edge - step) for step in GRADIENT_STEP_UNITS * np.eye(3)]
    )
    normal = gradient / (np.linalg.norm(gradient, axis=1, keepdims=True) + np.finfo(float).eps)
    rows, limit = np.zeros_like(pose), np.ones(len(pose))
    rows[is_near, 1:], limit[is_near] = normal, np.maximum(np.sum(normal * edge, axis=1), GRADIENT_STEP_UNITS)
    return Constraints(rows[:, None], limit[:, None])
