"""The camera paths of the input and the output in common coordinates, and the corridor that the border allows.

Arrays of shape (n, 3) hold x and y in displayed pixels of the input, and the roll in degrees. They describe the camera,
which moves opposite to the scene: x grows in a pan to the right, y in a tilt down, and the roll in a clockwise turn.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float
from stabilize.geometry.crop import border_points
from stabilize.geometry.similarity import Complex, complex_points
from stabilize.path.coverage import Coverage, InventedArea
from stabilize.path.measure import SolvedPath
from stabilize.path.residual import trace_to_source
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.displayed import scene_motion, unit_to_displayed_px
from stabilize.runtime import spool
from stabilize.runtime.progress import StageProgress

OUTLINE = border_points(np.ones(2), 9)  # of the crop window, with nine points on each edge
ROLL_ROOM_RAD_MAX = np.pi / 4  # a small window could rotate without ever touching the frame
EDGE_NORMALS = np.array([-1, 1, -1j, 1j])  # outward, of the left, right, top and bottom edge


@dataclass(frozen=True, slots=True)
class OutputPath:
    """The output's camera in n frames."""

    position: Float
    """(n, 3) its path. The distance from `input_position` is the offset of the crop window."""
    low: Float
    """(n, 3) how far each coordinate alone could fall before the window leaves the frame or, with a filled
    border, what neighbouring frames cover. NaN for other borders."""
    high: Float
    """(n, 3) how far it could rise."""
    strip_limits: tuple[Float, Float] | None = None
    """`low` and `high` with the widest strip that the crop was allowed to borrow; None unless it borrows."""


def input_position(path: SolvedPath) -> Float:
    """Return the path (n, 3) of the input's camera."""
    return -scene_motion(path, 0)


def output_path(path: SolvedPath, progress: StageProgress | None = None) -> OutputPath:
    """Return the path of the output's camera, and its corridor according to the warps that the renderer gets."""
    frames, geometry = len(path.timeline), path.geometry
    to_px = unit_to_displayed_px(geometry)
    half_size_px = complex(*geometry.half_extent) * to_px
    edge_distance_px = np.abs((half_size_px / EDGE_NORMALS).real)

    offset, room_below, room_above = np.full((3, frames, 3), np.nan)
    max_borrow = path.max_borrow if isinstance(path, SimilarityPath) and path.borrows else 0.0
    strip_room = np.empty((2, frames, 3))
    for chunk in spool.chunks(frames):
        in_output, in_input = (complex_points(points) * to_px for points in trace_to_source(path, chunk, OUTLINE))
        centre = in_input.mean(axis=1)
        roll_deg = np.degrees(np.angle(in_input @ in_output.conj()))
        offset[chunk] = np.column_stack([centre.real, centre.imag, roll_deg])
        if path.border == "crop":
            room_below[chunk], room_above[chunk] = _room(in_input, edge_distance_px)
        elif isinstance(path, SimilarityPath) and path.coverage is not None:
            fill_limit = _room(in_input, edge_distance_px * (1 + 2 * path.coverage.max_fill))
            room_below[chunk], room_above[chunk] = _covered_room(path, path.coverage, chunk, np.array(fill_limit))
        if max_borrow:
            strip_room[:, chunk] = _room(in_input, edge_distance_px * (1 + 2 * max_borrow))
        if progress:
            progress("timeline", chunk.stop, frames)

    steps = -np.diff(scene_motion(path, 1), axis=0, prepend=0)
    steps[:, :2] *= path.width_share[:, None]  # undoes the crop's magnification
    position, window = np.cumsum(steps, axis=0), input_position(path) + offset
    for shot in path.shots:
        position[shot] += np.median(window[shot] - position[shot], axis=0)
    strip_limits = (position - strip_room[0], position + strip_room[1]) if max_borrow else None
    return OutputPath(position, position - room_below, position + room_above, strip_limits)


def velocity(path: SolvedPath, position: Float) -> Float:
    """Return the change per second (n, 3) to the next frame; NaN in the last frame of a shot."""
    rate = np.zeros_like(position)
    rate[:-1] = np.diff(position, axis=0) / np.diff(path.timeline.time_s)[:, None]
    rate[[shot.stop - 1 for shot in path.shots]] = np.nan
    return rate


def _room(outline: Complex, edge_distance_px: Float) -> tuple[Float, Float]:
    """Return how far (m, 3) windows (m, k) can move in the negative and the positive direction within the frame."""
    points = outline[..., None] / EDGE_NORMALS  # (m, k, 4), with the real axis towards each edge
    left, right, top, bottom = (edge_distance_px - points.real.max(axis=1)).T

    # A point that circles the window's centre is beyond an edge while its bearing is within the contact angle.
    centre = points.mean(axis=1, keepdims=True)
    radius, bearing = np.abs(points - centre), np.angle(points - centre)
    cosine = (edge_distance_px - centre.real) / np.maximum(radius, 1e-9)
    contact_angle = np.where(cosine < 1, np.arccos(cosine.clip(-1, 1)), -np.inf)
    anticlockwise, clockwise = (
        np.degrees((angle % (2 * np.pi) - contact_angle).min(axis=(1, 2)).clip(0, ROLL_ROOM_RAD_MAX))
        for angle in (bearing, -bearing)
    )
    return np.column_stack([left, top, anticlockwise]), np.column_stack([right, bottom, clockwise])


def _covered_room(path: SimilarityPath, coverage: Coverage, frames: slice, room: Float) -> Float:
    """Reduce the result (2, m, 3) of `_room` to the moves that invent no more than the budget, or than the path."""
    invented, offset = InventedArea(coverage.radius[frames], path.geometry, path.margin), path.crop_pose[frames, 1:]
    budget = np.maximum(coverage.budget[frames], invented(offset))
    right, down = np.array([1, 1j]) / unit_to_displayed_px(path.geometry)
    unit_moves = np.array([[0, right.real, right.imag], [0, down.real, down.imag], [np.radians(1), 0, 0]])
    room = room.clip(0)
    for side, sign in enumerate((-1, 1)):
        for axis, unit_move in enumerate(unit_moves):
            room[side, :, axis] *= invented.free_fraction(offset, sign * room[side, :, axis, None] * unit_move, budget)
    spool.release(coverage.radius)
    return room
