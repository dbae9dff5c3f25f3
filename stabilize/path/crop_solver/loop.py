"""Minimise the objective of one shot in rounds.

Each round solves a quadratic programme. It takes from the previous solution all that is not linear: the weights of the
objective, the crop's corners, the margins that the wobble correction needs, and the edge of a filled border's corridor.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

import numpy as np

from stabilize.core import Float
from stabilize.geometry.crop import IDENTITY, half_span, margins
from stabilize.path.crop_solver.constraints import SAFETY_UNITS, frame_constraints, smallest_scale, soft_ranges, to_pose
from stabilize.path.crop_solver.corridor import leaves_corridor, tangent_planes
from stabilize.path.crop_solver.full_frame import at_full_scale
from stabilize.path.crop_solver.inputs import SolverInput
from stabilize.path.crop_solver.interior_point import Constraints, minimise
from stabilize.path.crop_solver.objective import ROLL, SCALE, Objective
from stabilize.path.crop_solver.shrink import shrink_into_frame
from stabilize.path.crop_solver.tripod import locked_view
from stabilize.path.crop_solver.windows import cross_fade, map_windows, shot_windows


def solve_shot(data: SolverInput, shot: slice) -> Float:
    """Return the crop poses (n, 4) that stabilise a shot of at least two frames within the crop or fill limit.

    Raises:
        SolveError: No crop fits inside the frame, or the optimiser did not converge.
    """
    is_static = data.config.zoom == "static"
    if is_static:  # One scale has to keep the tightest limit of the whole shot.
        data = replace(data, config=replace(data.config, max_crop=float(data.max_crop(shot).min())))
    pose = locked_view(data, shot) if data.config.tripod else None
    is_locked = pose is not None
    if pose is None:
        placement = cross_fade(map_windows(partial(_solve_window, data), shot_windows(shot, data.interval_s)))
        if is_static:  # Each window has found a scale of its own.
            placement[:, SCALE] = placement[:, SCALE].min()
        pose = to_pose(placement, data.is_cropped)
    if not data.is_cropped:
        return at_full_scale(data, pose)
    return shrink_into_frame(data.camera, shot, pose, uniform=is_static or is_locked, window=data.output_margin)


def _solve_window(data: SolverInput, frames: slice) -> Float:
    *_, placement = solve_rounds(data, frames)
    return placement


def solve_rounds(data: SolverInput, frames: slice) -> Iterator[Float]:
    """Yield the placement (n, 4) of one time window after each round.

    The weights change for a fixed number of rounds. Further rounds follow while the exact constraints do not hold.
    """
    ranges = list(soft_ranges(data, frames))
    placement = np.tile(IDENTITY, (frames.stop - frames.start, 1))
    requested = sum((one.excess(placement) for one in ranges if one.component != ROLL), np.zeros(len(placement)))
    objective, rounds = Objective(data, frames, requested), data.parameters.objective.rounds
    room = frame_edges = np.tile(half_span(data.camera.geometry), (len(placement), 2))
    # What the user has asked for gets no weaker where the crop is cheap.
    range_price = np.maximum(objective.price, data.parameters.objective.crop_price)
    weights = objective.weights(None)
    planes: list[Constraints] = []
    for finished in range(1, 2 * rounds + 1):
        camera_motion, scale_min = objective.camera_motion(placement), smallest_scale(data, frames, room)
        band, gradient = objective.quadratic(placement, objective.residuals(placement, camera_motion), weights)
        constraints = [
            frame_constraints(data, frames, placement, room, scale_min),
            *(soft_range.linearised(placement, range_price) for soft_range in ranges),
            *(plane.relative_to(placement) for plane in planes),
        ]
        placement = placement + minimise(band, gradient, constraints)
        placement[:, SCALE] = np.maximum(placement[:, SCALE], scale_min)  # which the optimiser keeps to a tolerance
        yield placement

        pose = to_pose(placement, data.is_cropped)
        if data.is_cropped:
            margin, overshoot = margins(data.camera, pose, frames, data.output_margin)
            is_outside = bool(overshoot.max() > 0)
            # In the additional rounds the room only shrinks, so that it cannot oscillate.
            room = np.minimum(frame_edges - margin - SAFETY_UNITS, room if finished >= rounds else np.inf)
        elif is_outside := leaves_corridor(data, frames, pose):
            planes.append(tangent_planes(data, frames, pose))
        if finished < rounds:
            weights = objective.weights(objective.residuals(placement, camera_motion))
        elif not is_outside:
            return
