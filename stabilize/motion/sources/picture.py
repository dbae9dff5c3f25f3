"""A frame prepared for following: what is computed once for the pair before it and the pair after it."""

from dataclasses import dataclass

import cv2

from stabilize.core import Float32, UInt8
from stabilize.motion.tracking.lucas_kanade import Pyramid, contrast_pyramid
from stabilize.video.decode.downscale import downscale_plane

COARSE = 4  # factor of the picture on which a large common shift is looked for
COARSE_MIN_PX = 8  # side of that picture
FLAT_LEVELS = 1.0  # standard deviation below which a frame is black or white


@dataclass(frozen=True, slots=True)
class Picture:
    """A frame at the analysis resolution."""

    gray: UInt8
    """(h, w) greyscale image."""
    coarse: Float32
    """`gray` at a quarter of the width and height."""
    mean: float
    """Mean gray level."""
    deviation: float
    """Standard deviation of the gray levels of `coarse`."""
    faint: bool = False
    """Whether the frame is mostly noise. The analysis no longer sets it, because its tracker adapts by itself."""
    rgb: UInt8 | None = None
    """(h, w, 3) RGB image, if `Needs.pixels` is "rgb"."""
    pyramid: Pyramid = ()
    """For the built-in tracker, which computes it if it is empty."""


def prepare(gray: UInt8, faint: bool = False, rgb: UInt8 | None = None) -> Picture:
    """The picture with everything that following needs of it."""
    size = (max(gray.shape[1] // COARSE, COARSE_MIN_PX), max(gray.shape[0] // COARSE, COARSE_MIN_PX))
    coarse = downscale_plane(gray, size).astype("float32")
    mean, deviation = cv2.meanStdDev(coarse)
    return Picture(gray, coarse, float(mean.item()), float(deviation.item()), faint, rgb, contrast_pyramid(gray))
