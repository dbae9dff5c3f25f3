"""The luma of a frame: downscaled images for measurements such as optical flow, and corrections in place."""

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.video.frame import Frame, PixelLayout, Plane

LONG_SIDE_PX = 960  # the default limit of the long side of these images


def downscaled_luma(frame: Frame, long_side_px: int = LONG_SIDE_PX) -> Float32:
    """Return the luma (rows, cols) in 8-bit levels, downscaled by an integer factor to at most `long_side_px`."""
    small = cv2.resize(frame.planes[0], downscaled_size(frame.size, long_side_px), interpolation=cv2.INTER_AREA)
    return np.asarray(small * np.float32(255 / frame.layout.max_value), np.float32)


def downscaled_size(size: tuple[int, int], long_side_px: int) -> tuple[int, int]:
    """Return the (width, height) of the `downscaled_luma` of a frame of this size."""
    factor = -(-max(size) // long_side_px)
    return max(size[0] // factor, 1), max(size[1] // factor, 1)


def add_to_plane(samples: Plane, change: Float32, layout: PixelLayout) -> None:
    """Add code values to a part of a plane in place, rounded and clipped to those that the layout has."""
    if layout.lsb_shift:
        change = np.rint(change / (1 << layout.lsb_shift)) * (1 << layout.lsb_shift)
    total = cv2.addWeighted(samples, 1, change, 1, 0, dtype=cv2.CV_8U if samples.itemsize == 1 else cv2.CV_16U)
    samples[:] = cv2.threshold(total, layout.max_value, 0, cv2.THRESH_TRUNC)[1]
