"""How wide a strip a crop may borrow beyond each side of its frame: what neighbouring frames were seen to agree on."""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, FrameGeometry
from stabilize.core.motion import shot_containing
from stabilize.geometry.crop import half_span
from stabilize.geometry.fill_reach import strip_reach
from stabilize.geometry.frame_selection import Index
from stabilize.path.coverage import CHUNK_FRAMES, RAYS, neighbour_outlines, ray_points
from stabilize.path.crop_solver.parameters import CoverageParameters
from stabilize.runtime import spool

# The rays of the right, bottom, left and top side. Those of the outline begin at the top.
SIDE_RAYS = np.roll(np.arange(RAYS).reshape(4, -1), -1, axis=0)


def strip_depths(camera: CameraPath, frames: Index, parameters: CoverageParameters) -> Float:
    """Return how far (m, 4, k) reliable neighbours extend m frames of a shot at the k rays of each side, in units."""
    reach, shot = strip_reach(camera.timeline.interval_s), shot_containing(camera.shots, int(frames[0]))
    beyond, parameters = np.empty((len(frames), RAYS)), replace(parameters, faded_edge=parameters.strip_faded_edge)
    for chunk in spool.chunks(len(frames), camera.wobble, camera.mismatch, size=CHUNK_FRAMES):
        outline, mismatch = neighbour_outlines(camera, frames[chunk], shot, reach, parameters)
        beyond[chunk] = (outline * (mismatch <= 1)).max(axis=1) - outline[:, 0]
    return np.asarray(beyond[:, SIDE_RAYS] * np.tile(half_span(camera.geometry), 2)[:, None])


def usable_depth(depths: Float, reached: Float, geometry: FrameGeometry) -> Float:
    """Return the least of the `depths` (m, 4, k) along the part of each side that a window spans.

    `reached` (m, 4) is how far the window extends to the right, bottom, left and top.
    """
    points = ray_points(geometry)[SIDE_RAYS]
    usable = np.empty_like(reached)
    for side in range(4):
        along = 1 - side % 2
        # Where the rays cross that side of the window.
        position = np.outer(reached[:, side], points[side, :, along] / np.abs(points[side, :, 1 - along]))
        is_spanned = (position <= reached[:, [along]]) & (position >= -reached[:, [along + 2]])
        usable[:, side] = np.where(is_spanned, depths[:, side], depths[:, side].max(axis=1, keepdims=True)).min(axis=1)
    return usable
