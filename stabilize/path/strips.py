"""How wide a strip a crop may borrow beyond each side of its frame: what neighbouring frames were seen to agree on."""

from collections.abc import Callable
from contextvars import copy_context
from dataclasses import replace
from functools import cache
from threading import Lock

import numpy as np

from stabilize.core import CameraPath, Float, Float32, FrameGeometry, Timeline
from stabilize.core.motion import shot_containing
from stabilize.geometry.crop import half_span
from stabilize.geometry.fill_reach import strip_reach
from stabilize.geometry.frame_selection import Index, with_duplicates
from stabilize.path.coverage import CHUNK_FRAMES, RAYS, neighbour_outlines, ray_points
from stabilize.path.crop_solver.parameters import CoverageParameters
from stabilize.runtime import spool

# The rays of the right, bottom, left and top side. Those of the outline begin at the top.
SIDE_RAYS = np.roll(np.arange(RAYS).reshape(4, -1), -1, axis=0)
ENDS, MIDDLE = slice(0, 3, 2), 1  # along the last axis of a flare
GIVEN_UP_FRACTION = 0.5  # of the room that the middle of a tilted side does not need; the rest lets it move


def lazy_strip_depths(
    camera: CameraPath, rendered: Timeline | None, mismatch: Callable[[], Float32], parameters: CoverageParameters
) -> Callable[[slice], Float]:
    """Return a function for the `strip_depths` of some frames. Calm footage never calls it, and so pays nothing.

    `rendered` and `mismatch` are as in `solve_path`.
    """
    lock, context = Lock(), copy_context()  # The solver's threads lack the context that tells `spool` its folder.

    @cache
    def measured() -> tuple[CameraPath, Index]:
        shown, distinct = with_duplicates(camera, rendered)
        return replace(shown, mismatch=mismatch()), distinct

    def depths(frames: slice) -> Float:
        with lock:
            shown, distinct = context.run(measured)
        return strip_depths(shown, distinct[frames], parameters)

    return depths


def strip_depths(camera: CameraPath, frames: Index, parameters: CoverageParameters) -> Float:
    """Return how far (m, 4, k) reliable neighbours extend m frames of a shot at the k rays of each side, in units."""
    reach, shot = strip_reach(camera.timeline.interval_s), shot_containing(camera.shots, int(frames[0]))
    beyond, parameters = np.empty((len(frames), RAYS)), replace(parameters, faded_edge=parameters.strip_faded_edge)
    for chunk in spool.chunks(len(frames), camera.wobble, camera.mismatch, size=CHUNK_FRAMES):
        outline, mismatch = neighbour_outlines(camera, frames[chunk], shot, reach, parameters)
        beyond[chunk] = (outline * (mismatch <= 1)).max(axis=1) - outline[:, 0]
    return np.asarray(beyond[:, SIDE_RAYS] * np.tile(half_span(camera.geometry), 2)[:, None])


def usable_depth(depths: Float, ends: Float, geometry: FrameGeometry) -> tuple[Float, Float]:
    """Return how far the sides of a window may leave m frames, so that they stay within the `depths` (m, 4, k).

    Args:
        depths: The result of `strip_depths`.
        ends: (m, 4, 2) how far the two ends of each side are from the frame's centre, across that side.
        geometry: That of the frames.

    Returns:
        The depth (m, 4) for the middle of each side, which is the least of all rays that the window spans, and the
        flare (m, 4, 3) that the depths of these rays allow in addition (see `crop_solver.room`).
    """
    points, reached = ray_points(geometry)[SIDE_RAYS], ends.max(axis=2)
    usable, flare = np.empty_like(reached), np.empty((*reached.shape, 3))
    for side in range(4):
        across, along, end = side % 2, 1 - side % 2, int(side < 2)
        # Where the rays cross that side of the window.
        position = np.outer(reached[:, side], points[side, :, along] / np.abs(points[side, :, across]))
        is_spanned = (position <= reached[:, [along]]) & (position >= -reached[:, [along + 2]])
        spanned = np.where(is_spanned, depths[:, side], depths[:, side].max(axis=1, keepdims=True))
        usable[:, side] = spanned.min(axis=1)

        # The middle of a tilted side lies further inside than its end. Giving up some of that room lets it tilt more.
        tilt = np.abs(ends[:, side, 0] - ends[:, side, 1]) / 2
        unused = half_span(geometry)[across] + usable[:, side] - ends[:, side].mean(axis=1)
        given_up = GIVEN_UP_FRACTION * unused.clip(0, tilt)

        first, last = -ends[:, along + 2, [end]], ends[:, along, [end]]
        along_side = (2 * position - first - last) / (last - first)
        flare[:, side] = _largest_flare(spanned - usable[:, [side]], along_side, given_up)
    return usable, flare


def _largest_flare(spare: Float, position: Float, given_up: Float) -> Float:
    """Return the flare (m, 3) of a side that stays within the spare depths (m, k) of its rays.

    Their `position` (m, k) is -1 and 1 at its ends. The flare of its middle is at most 0: the negative of `given_up`.
    """
    # Nothing is known between two rays, so each limits the side as far as the next.
    spacing = np.abs(position[:, :1] - position[:, 1:2])
    towards_ends = np.array([-position, position]) + spacing
    rises = np.where(towards_ends > 0, (spare + given_up[:, None]) / towards_ends.clip(1e-9, 1), np.inf)
    at_first, at_last = np.minimum(rises.min(axis=2) - given_up, spare.max(axis=1))
    return np.column_stack([at_first, -given_up * (np.maximum(at_first, at_last) > 0), at_last])
