"""The room of the online solver's crop inside the frame, and the wobble correction that fits beside it.

The correction is compressed where it would expose the frame's edge. A margin for the largest wobble would be unused in
most frames, and weakening the whole correction would switch it on and off between frames.
"""

import numpy as np

from stabilize.core import Float, Float16, FrameGeometry
from stabilize.geometry.crop import border_points, half_size, half_span, place
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.warp import nodes_for
from stabilize.path.crop_solver.room import SAFETY_UNITS


def shift_room(frame: Float, output: Float, scale: Float, roll: Float) -> Float:
    """Return how far (n, 2) a crop of some scale and roll (n,) can shift. `frame` and `output` (2,) are half spans."""
    turn = (scale * np.array([np.cos(roll), np.sin(roll)])).T
    return np.asarray(np.maximum(frame - half_size(turn, output) - SAFETY_UNITS, 0))


def roll_room(upright: Float, output: Float, scale: Float) -> Float:
    """Return an angle (n,) by which a centred crop can roll, from the room (n, 2) that it has without roll."""
    return np.asarray((upright / output[::-1]).min(axis=1) / scale)


def wobble_reach(wobble: Float16) -> Float:
    """Return how far (2,) the wobble (n, rows, cols, 2) usually moves the sides and the top or bottom outwards."""
    left, right, top, bottom = wobble[:, :, 0, 0], wobble[:, :, -1, 0], wobble[:, 0, :, 1], wobble[:, -1, :, 1]
    outwards = np.array([[-left.min(1), right.max(1)], [-top.min(1), bottom.max(1)]], np.float64)
    return np.asarray(np.maximum(outwards, 0).sum(axis=(1, 2)) / (2 * len(wobble)))


def fitting_wobble(wobble: Float16, pose: Float, geometry: FrameGeometry, output: Float) -> Float16:
    """Return a frame's wobble (rows, cols, 2), changed so that the warp of a crop pose (4,) stays inside the frame.

    Where it would cross a side, that half of the field is compressed by the excess, which is less visible than a sudden
    zoom. A field too large for that is dropped.
    """
    extent, frame = geometry.half_extent, half_span(geometry)
    gap = frame - half_size(pose[None, :2], output)[0] - np.abs(pose[2:]) - SAFETY_UNITS
    if (np.abs(wobble.astype(np.float32)).reshape(-1, 2).T.max(axis=1) <= gap).all():
        return wobble
    border = place(border_points(output, max(nodes_for(wobble[None]))), pose[None])
    nodes, fitting = node_positions(*wobble.shape[:2], extent), wobble.astype(np.float64)
    moved = sample(wobble[None], border, extent)
    for side in (-1, 1):
        excess = np.where(side * moved > 0, side * (border + moved) - (frame - SAFETY_UNITS), 0).clip(min=0)
        slope = (excess / np.maximum(side * border, frame / 2)).max(axis=(0, 1))
        fitting -= side * slope * (side * nodes).clip(min=0)
    result = fitting.astype(np.float16)
    return result if (np.abs(border + sample(result[None], border, extent)) <= frame).all() else np.zeros_like(wobble)


def scaled_wobble(wobble: Float16, pose: Float, geometry: FrameGeometry, output: Float) -> Float16:
    """Like `fitting_wobble`, but scale the field down as a whole, so that straight lines stay straight."""
    border = place(border_points(output, max(nodes_for(wobble[None]))), pose[None])
    moved = sample(wobble[None], border, geometry.half_extent)
    room = (half_span(geometry) - SAFETY_UNITS - np.sign(moved) * border).clip(min=0)
    fraction = np.divide(room, np.abs(moved), out=np.ones_like(room), where=np.abs(moved) > room).min()
    return np.asarray(fraction * wobble, np.float16)
