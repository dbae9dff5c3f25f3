"""Convert between RGB arrays and the 12-bit YUV planes in which the stages process them.

Every 8-bit RGB colour survives the round trip, which it would not with 8-bit YUV. The planes are BT.601 of limited
range, as FFmpeg assumes for video without colour tags.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.video.frame import Plane
from stabilize.video.metadata.colour import LIMITED_RANGE, MATRIX_CODES, Colour

PIX_FMT = "yuv444p12le"
COLOUR = Colour(matrix=MATRIX_CODES["smpte170m"], range=LIMITED_RANGE)
# ITU-R BT.601, for R, G, B and Y from 0 to 1, and Cb and Cr from -0.5 to 0.5.
_YCBCR_FROM_RGB = np.array([[0.299, 0.587, 0.114], [-0.168736, -0.331264, 0.5], [0.5, -0.418688, -0.081312]])
# The sample values of zero and of the full span of Y, Cb and Cr, scaled from 8 to 12 bits.
_ZERO, _SPAN = 16 * np.array([16, 128, 128]), 16 * np.array([219, 224, 224])
_SAMPLES_FROM_RGB = _SPAN[:, None] * _YCBCR_FROM_RGB
_RGB_FROM_SAMPLES = np.linalg.inv(_SAMPLES_FROM_RGB)


def rgb_to_planes(rgb: NDArray[np.float32]) -> NDArray[Any]:
    """Convert (h, w, 3) RGB from 0 to 1 to (3, h, w) samples of `PIX_FMT`."""
    samples = cv2.transform(rgb, np.column_stack([_SAMPLES_FROM_RGB, _ZERO + 0.5]))  # so that the cast rounds
    return np.ascontiguousarray(np.moveaxis(samples, 2, 0), "<u2")


def planes_to_rgb(planes: Sequence[Plane]) -> NDArray[np.float32]:
    """Convert the planes of a frame in `PIX_FMT` to (h, w, 3) RGB from 0 to 1."""
    samples = np.asarray(cv2.merge(planes), np.float32)
    rgb = cv2.transform(samples, np.column_stack([_RGB_FROM_SAMPLES, -_RGB_FROM_SAMPLES @ _ZERO]))
    return np.asarray(np.clip(rgb, 0, 1), np.float32)
