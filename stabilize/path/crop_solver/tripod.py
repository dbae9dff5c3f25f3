"""`--tripod`: one view for the whole shot, if any fits the limits. It has a closed form, so it is exactly still.

A penalty on the speed, however high, would let the view creep wherever that gains field of view.
"""

import logging
from dataclasses import replace

import numpy as np

from stabilize.core import Float
from stabilize.geometry.crop import half_size, output_span
from stabilize.geometry.similarity import Complex, poses_from_frame, real_points, to_real
from stabilize.geometry.smoothing import running_sum
from stabilize.path.crop_solver.chosen_view import largest_upright_view
from stabilize.path.crop_solver.corridor import leaves_corridor
from stabilize.path.crop_solver.inputs import SolverInput, steps_to_stabilise
from stabilize.path.crop_solver.room import SAFETY_UNITS
from stabilize.path.shot_names import describe_shot

logger = logging.getLogger(__name__)

MARGIN_ROUNDS = 3  # The wobble's margins depend on the view, and the view on them.
CENTRINGS = 12  # each leaves an error of about the roll times the previous one


def locked_view(data: SolverInput, shot: slice) -> Float | None:
    """Return the crop poses (n, 4) of a still view with room for the wobble, or None if the limits allow none."""
    room = data.room
    edges = np.tile(room.frame + room.beyond - SAFETY_UNITS, (shot.stop - shot.start, 1))
    pose = locked_poses(data, shot, edges)
    for _ in range(MARGIN_ROUNDS):
        if pose is not None:
            pose = locked_poses(data, shot, edges - room.margin(data.camera, pose, shot))
    # Only a limit on the invented area that the user has set overrules a lock.
    if pose is None or (data.config.max_invented is not None and leaves_corridor(data, shot, pose)):
        logger.info("%s: no single locked view meets the constraints", describe_shot(shot))
        return None
    return pose


def locked_poses(data: SolverInput, shot: slice, room: Float) -> Float | None:
    """Return the crop poses (n, 4) of a view that never moves, or None if the limits allow none.

    `room` (n, 4) is how far the output may reach from the centre of each frame.
    """
    config = data.config
    chosen = data.chosen_frame if data.chosen_frame in range(shot.start, shot.stop) else None
    if chosen is None and (data.framing is not None or data.target is not None or data.levels_horizon):
        return None  # these have their own say in the view, so the solver weighs them
    cropped, span = not data.room.is_scale_fixed, output_span(data.camera.geometry, data.output_margin)
    follows_zoom, follows_roll = cropped and config.zoom != "static", config.model != "translation"
    if not follows_roll:  # The camera's roll still moves the point at the view's centre, which would drift without it.
        data = replace(data, config=replace(config, strength=replace(config.strength, roll=1.0)))
    steps = steps_to_stabilise(data, shot)
    if chosen is None:
        pose = largest_still_view(steps, room, span, follows_zoom=follows_zoom, follows_roll=follows_roll)
    else:
        view = poses_from_frame(steps, chosen - shot.start)
        if not cropped:
            view[:, 0] = view[:, 0] if follows_roll else 1
            pose = to_real(view)
            fits = (np.abs(pose[:, 2:]) + half_size(pose[:, :2], span) <= room[:, :2] + SAFETY_UNITS).all()
            return pose if fits else None
        geometry = data.camera.geometry
        pixel = np.array([geometry.pixel_aspect, 1]) / geometry.half_long_px
        pose = largest_upright_view(view, room, span, follows_roll=follows_roll, pixel=pixel)
    scale = np.hypot(pose[:, :1], pose[:, 1:2])
    if (scale[:, 0] < data.room.scale_min[shot]).any() or not scale.all():
        return None
    return pose if cropped else np.hstack([pose[:, :2] / scale, pose[:, 2:]])


def largest_still_view(
    steps: Complex, room: Float, span: Float, *, follows_zoom: bool = True, follows_roll: bool = True
) -> Float:
    """Return the poses (n, 4) of the largest view that all frames contain; their scale is 0 if there is none.

    `steps` (n-1, 2) are the camera's, and `span` (2,) is half the size of the output. The view's roll is the middle of
    the camera's range.
    """
    turn, origin = poses_from_frame(steps, 0).T  # the origin is where the first frame's centre is
    roll = running_sum(np.log(steps[:, 0])).imag
    shape = turn / np.abs(turn) ** (not follows_zoom) * np.exp(-0.5j * (roll.max() + roll.min()))
    shape = shape if follows_roll else np.abs(shape)
    half = np.tile(half_size(real_points(shape), span), 2)
    centre, scale, free = origin, 0.0, room
    for _ in range(CENTRINGS):
        right, down, left, up = (free - scale * half).min(axis=0)
        centre = centre + turn * complex(right - left, down - up) / 2
        free = room - np.column_stack([centre.real, centre.imag, -centre.real, -centre.imag])
        scale = float((free / half).min())
    return to_real(np.column_stack([max(scale, 0) * shape, centre]))
