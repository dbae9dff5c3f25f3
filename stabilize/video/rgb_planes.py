"""Convert between RGB arrays and the 12-bit YUV planes in which the stages process them.

Every 8-bit RGB colour survives the round trip, which it would not with 8-bit YUV. The planes are BT.601 of limited
range, as FFmpeg assumes for video without colour tags.
"""

from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.video.frame import Plane
from stabilize.video.metadata.colour import LIMITED_RANGE, MATRIX_CODES, Colour
from stabilize.video.ycbcr import samples_from_rgb

PIX_FMT = "yuv444p12le"
COLOUR = Colour(matrix=MATRIX_CODES["smpte170m"], range=LIMITED_RANGE)
_SAMPLES_FROM_RGB = samples_from_rgb(COLOUR, 12)
_RGB_FROM_SAMPLES = np.linalg.inv(_SAMPLES_FROM_RGB)


def rgb_to_planes(rgb: NDArray[np.float32]) -> NDArray[Any]:
    """Convert (h, w, 3) RGB from 0 to 1 to (3, h, w) samples of `PIX_FMT`."""
    samples = cv2.transform(rgb, np.add(_SAMPLES_FROM_RGB[:3], (0, 0, 0, 0.5)))  # so that the cast rounds
    return np.ascontiguousarray(np.moveaxis(samples, 2, 0), "<u2")


def planes_to_rgb(planes: Sequence[Plane]) -> NDArray[np.float32]:
    """Convert the planes of a frame in `PIX_FMT` to (h, w, 3) RGB from 0 to 1."""
    samples = np.asarray(cv2.merge(planes), np.float32)
    rgb = cv2.transform(samples, _RGB_FROM_SAMPLES[:3])
    return np.asarray(np.clip(rgb, 0, 1), np.float32)
