"""Downscale an image plane by area averaging."""

from __future__ import annotations

import cv2
import numpy as np

from stabilize import kernels
from stabilize.video.frame import Plane


def downscale_plane(plane: Plane, size: tuple[int, int]) -> Plane:
    """Return a copy of a plane, resized to `size` (width, height) in px."""
    side = plane.shape[1] // size[0]
    in_blocks = plane.shape == (side * size[1], side * size[0])
    if in_blocks and kernels.takes(plane) and 2 < side <= kernels.compiled.MEAN_SIDE_MAX:
        small = np.empty(size[::-1], np.uint8)
        kernels.compiled.block_means(plane, small)
        return small
    return np.asarray(cv2.resize(plane, size, interpolation=cv2.INTER_AREA))
