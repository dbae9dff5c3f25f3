"""Minimise the objective of one shot in rounds.

Each round solves a quadratic programme. It takes from the previous solution all that is not linear: the weights of the
objective, the window's corners, what the wobble adds to them, the strips that they may borrow, and the edge of a filled
border's corridor.
"""

from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from stabilize.core import Float
from stabilize.geometry.crop import IDENTITY
from stabilize.geometry.smoothing import smoothstep
from stabilize.path.crop_solver.constraints import Corners, smallest_scale, soft_ranges, to_pose
from stabilize.path.crop_solver.corridor import leaves_corridor, tangent_planes
from stabilize.path.crop_solver.inputs import SolverInput
from stabilize.path.crop_solver.interior_point import Constraints, minimise
from stabilize.path.crop_solver.objective import ROLL, SCALE, Objective
from stabilize.path.crop_solver.room import SAFETY_UNITS
from stabilize.path.crop_solver.tripod import locked_view
from stabilize.path.crop_solver.windows import cross_fade, map_windows, shot_windows
from stabilize.path.strips import ENDS, usable_depth


@dataclass(frozen=True, slots=True)
class ShotPath:
    """The solution for a shot of n frames."""

    pose: Float
    """(n, 4) crop poses."""
    limit: Float
    """(n, 4) how far the window may reach to the right, bottom, left and top; it does so within a tolerance."""
    flare: Float
    """(n, 4, 3) what is added to that limit along each side."""


def solve_shot(data: SolverInput, shot: slice) -> ShotPath:
    """Stabilise a shot of at least two frames within the window's room.

    Raises:
        SolveError: No crop fits inside the frame, or the optimiser did not converge.
    """
    room, is_static = data.room, data.config.zoom == "static"
    if is_static:  # One scale has to keep the tightest limit of the whole shot.
        scale_min = np.broadcast_to(room.scale_min[shot].max(), room.scale_min.shape)
        data = replace(data, room=replace(room, scale_min=scale_min))
    if data.config.tripod and (pose := locked_view(data, shot)) is not None:
        return ShotPath(pose, np.tile(room.frame + room.beyond, (len(pose), 1)), np.zeros((len(pose), 4, 3)))
    solved = cross_fade(map_windows(partial(_solve_window, data), shot_windows(shot, data.interval_s)))
    placement, limit, flare = np.hsplit(solved, [4, 8])
    if is_static:  # Each window has found a scale of its own.
        placement[:, SCALE] = placement[:, SCALE].min()
    return ShotPath(to_pose(placement), limit, flare.reshape(-1, 4, 3))


def _solve_window(data: SolverInput, frames: slice) -> Float:
    """Return the placement, and the limit and flare of its `ShotPath`, in one time window, side by side (n, 20).

    The weights change for a fixed number of rounds. Further rounds follow while the exact constraints do not hold.
    """
    room, parameters = data.room, data.parameters.objective
    ranges = list(soft_ranges(data, frames))
    placement = np.tile(IDENTITY, (frames.stop - frames.start, 1))
    requested = sum((one.excess(placement) for one in ranges if one.component != ROLL), np.zeros(len(placement)))
    objective = Objective(data, frames, requested)
    # What the user has asked for gets no weaker where the crop is cheap.
    range_price = np.maximum(objective.price, parameters.crop_price)
    weights, corners = objective.weights(None), Corners.at(data, frames, placement)
    # The bounds of the corners: they pay beyond the first, and may not pass the second.
    edge = np.tile(room.frame, (len(placement), 1))
    limit = bound = edge + room.beyond
    margin, flare = np.zeros_like(edge), np.zeros((*edge.shape, 3))
    strips: Float | None = None
    planes: list[Constraints] = []
    for finished in range(1, 2 * parameters.rounds + 1):
        camera_motion, scale_min = objective.camera_motion(placement), smallest_scale(data, frames, bound)
        band, gradient = objective.quadratic(placement, objective.residuals(placement, camera_motion), weights)
        constraints = [
            *corners.within(bound, flare, scale_min),
            *(soft_range.linearised(placement, range_price) for soft_range in ranges),
            *(plane.relative_to(placement) for plane in planes),
        ]
        if (bound > edge).any() or flare.any():
            # The price is linearised at the present excess, or at first at the largest, so that it need not grow.
            is_first = finished in (1, parameters.plain_rounds + 1)
            price = np.outer(objective.price * room.price, 1 / room.frame)
            constraints.append(corners.priced(edge, price, ((bound - edge)[..., None] + flare[..., ENDS]) * is_first))
        placement = placement + minimise(band, gradient, constraints)
        # The optimiser keeps the scale's bounds only to a tolerance.
        placement[:, SCALE] = 1 if room.is_scale_fixed else np.maximum(placement[:, SCALE], scale_min)

        pose, corners = to_pose(placement), Corners.at(data, frames, placement)
        if finished == parameters.plain_rounds:
            strips = _worthwhile_strips(data, frames, placement[:, SCALE])
        if strips is not None and finished < parameters.rounds:
            ends = corners.outward + margin[..., None]
            if finished == parameters.rounds - 1:  # A side that is close to the frame's edge now stays inside it.
                strips = strips * (np.abs(ends.max(axis=2) - room.frame) > parameters.thinnest_strip)[..., None]
            depth, flare = usable_depth(strips, ends, data.camera.geometry)
            limit = room.frame + depth
        reached = room.reached(data.camera, pose, frames, flare)
        margin = reached - corners.reached(flare)
        is_outside = bool((reached > limit).any())
        added = margin + SAFETY_UNITS
        # In the additional rounds the bound only shrinks, so that it cannot oscillate.
        edge, bound = room.frame - added, np.minimum(limit - added, bound if finished >= parameters.rounds else np.inf)
        if leaves_corridor(data, frames, pose):
            is_outside = True
            planes.append(tangent_planes(data, frames, pose))
        if finished < parameters.rounds:
            weights = objective.weights(objective.residuals(placement, camera_motion))
        elif not is_outside:
            break
    return np.hstack([placement, limit, flare.reshape(len(flare), -1)])


def _worthwhile_strips(data: SolverInput, frames: slice, scale: Float) -> Float | None:
    """Return the `strip_depths` that a crop may use, given its scale (n,) without them; None if there are none.

    They fade out where a plain crop is cheap, since calm footage has little to gain and renders faster without them.
    """
    if data.strips is None:
        return None
    calm, shaky = data.parameters.objective.borrowing_crops
    # Under a tight limit, a crop is needed as soon as it comes close to that.
    costly = np.minimum(shaky, np.maximum(1 - data.room.scale_min[frames], SAFETY_UNITS))
    need = smoothstep((1 - scale) / costly, calm / shaky, 1)
    if not need.any():
        return None
    widest = 2 * data.config.borrow_limit * np.outer(need, data.room.frame)
    return np.minimum(data.strips(frames), widest[..., None])
