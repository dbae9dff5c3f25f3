"""Downscale an image plane by area averaging."""

import cv2
import numpy as np

from stabilize import kernels
from stabilize.video.frame import Plane


def downscale_plane(plane: Plane, size: tuple[int, int]) -> Plane:
    """Return a copy of a plane, resized to `size` (width, height) in px."""
    side, deep = plane.shape[1] // size[0], plane.dtype == np.uint16
    in_blocks = plane.shape == (side * size[1], side * size[0])
    is_enlarged = side == 0 or plane.shape[0] < size[1]
    if is_enlarged or (in_blocks and side <= 2) or not kernels.takes(plane, deep=deep):  # OpenCV halves quickly
        return np.asarray(cv2.resize(plane, size, interpolation=cv2.INTER_AREA))
    small = np.empty(size[::-1], plane.dtype)
    if in_blocks and not deep and side <= kernels.compiled.MEAN_SIDE_MAX:
        kernels.compiled.block_means(plane, small)
    else:
        kernels.compiled.area_means(plane, small, deep)
    return small
