"""The jerk of an input's tracks, and of the same tracks mapped through a path's warp fields without rendering.

The output's jerk is divided by the zoom, so both are source pixels at a long side of 640.
"""

from collections.abc import Sequence
from functools import lru_cache

import cv2
import numpy as np
from numpy.typing import NDArray
from scipy.ndimage import map_coordinates

from stabilize.core import StablePath
from stabilize.handover.maps import input_size, invert_map, output_size, warp_map

from ..judge import LONG_SIDE, MIN_INLIERS, Float

ALLOWED_PX = 1.0  # above the input's worst jerk


def jerks(tracks: Sequence[Float], intervals: Float | None = None) -> Float:
    """The median second difference (n,) of the tracks around each frame; NaN at both ends and where they are few.

    `intervals` (n-1,) are the times between the frames relative to the usual one, if they are uneven.
    """
    intervals = np.ones(len(tracks) + 1) if intervals is None else intervals
    velocities = (np.diff(one, axis=0) / intervals[first : first + 2, None, None] for first, one in enumerate(tracks))
    lengths = (np.linalg.norm(after - before, axis=1) for before, after in velocities)
    return np.array([np.nan, *(np.median(one) if len(one) >= MIN_INLIERS else np.nan for one in lengths), np.nan])


def output_jerks(
    tracks: Sequence[Float], path: StablePath, path_frames: NDArray[np.intp] | None = None
) -> tuple[Float, Float]:
    """The jerk (n,) of the input's tracks that stay in view, in source pixels, and the zoom (n,) of each frame.

    `path_frames` (n,) gives the path's frame for each tracked one, if the path has others between them.
    """
    path_frames = np.arange(len(path.timeline)) if path_frames is None else path_frames
    if len(tracks) + 2 != len(path_frames):
        raise ValueError(f"{len(tracks) + 2} frames were tracked, but the path has {len(path_frames)}")
    source_px, output_px = (
        np.array(size) * LONG_SIDE / max(input_size(path)) for size in (input_size(path), output_size(path))
    )
    zoom = np.ones(len(path_frames))

    @lru_cache(3)
    def inverse(frame: int) -> Float:
        forward = warp_map(path, int(path_frames[frame]))
        corners = (forward[[0, 0, -1, -1], [0, -1, -1, 0]] * source_px).astype(np.float32)
        zoom[frame] = np.sqrt(output_px.prod() / cv2.contourArea(corners))
        return invert_map(forward)

    def in_output(points_px: Float, frame: int) -> Float:
        nodes = inverse(frame)
        at = ((points_px + 0.5) / source_px)[:, ::-1] * (np.array(nodes.shape[:2]) - 1)
        return np.column_stack([map_coordinates(nodes[..., axis], at.T, order=1, mode="nearest") for axis in (0, 1)])

    mapped = []
    for first, three in enumerate(tracks):
        places = np.array([in_output(points, first + offset) for offset, points in enumerate(three)])
        mapped.append(places[:, ((places >= 0) & (places <= 1)).all(axis=(0, 2))] * output_px)
    intervals = np.diff(path_frames)  # An even pan moves twice as far across a duplicate frame.
    return jerks(mapped, intervals / np.median(intervals)) / zoom, zoom
