"""Treat the uint8 images of the Python interface as the frames of live video."""

from fractions import Fraction
from typing import Any

import cv2
import numpy as np

from stabilize.core import FrameGeometry, UInt8
from stabilize.errors import UsageError
from stabilize.files.frame_arrays import describe_array
from stabilize.settings.config import Config
from stabilize.streaming.sources import raw_info
from stabilize.video.decode.active_area import given_bars, within
from stabilize.video.frame import Frame, PixelLayout, PlaneLayout
from stabilize.video.probe import MediaInfo
from stabilize.video.y4m import Y4mHeader

TIME_MAX_S = 1e10  # beyond Unix time
LAYOUTS = {channels: PixelLayout(f"array{channels}", 8, (PlaneLayout(0, 0, channels),)) for channels in (1, 3)}


def is_live_image(image: Any) -> bool:
    """Return whether live video accepts an array as a frame."""
    is_uint8 = isinstance(image, np.ndarray) and image.dtype == np.uint8
    return bool(is_uint8 and image.ndim >= 2 and image.shape[2:] in ((), (1,), (3,)))


def image_frame(image: Any, number: int, *, copy: bool) -> Frame:
    """Return an image as the frame with a number as its pts. Raises UsageError for another kind of array."""
    if not is_live_image(image):
        raise UsageError(
            f"frames must be uint8 arrays of shape (h, w) or (h, w, 3), but frame {number} is "
            f"{describe_array(image)}; stabilize_array takes floats, tensors and other layouts"
        )
    channels = image.shape[2] if image.ndim == 3 else 1
    return Frame(number, LAYOUTS[channels], (image.copy() if copy else image,))


def nominal_rate(fps: float) -> Fraction:
    """Return a frame rate as a fraction. Raises UsageError if it is not one."""
    if not 0 < fps < np.inf:
        raise UsageError(f"fps must be above 0, not {fps}: give the nominal rate if the camera reports none")
    return 1 / Fraction(1 / fps).limit_denominator(1_000_000)


def check_seconds(time_s: float) -> None:
    """Raise UsageError for a timestamp that is too large to be in seconds."""
    if TIME_MAX_S < abs(time_s) < np.inf:
        raise UsageError(f"timestamps must be in seconds, but got {time_s:.0f}: divide nanoseconds by 1e9")


def image_info(first: Frame, rate: Fraction, config: Config) -> MediaInfo:
    """Describe a video of such frames, with the active area of the settings."""
    info = raw_info(Y4mHeader(b"", first.layout, FrameGeometry(*first.size), rate, "left"))
    return within(info, given_bars(config.decode, info.video.geometry, first.layout))


def gray_of_image(frame: Frame, size: tuple[int, int]) -> UInt8:
    """Return the gray levels of such a frame, resized to (width, height)."""
    small = cv2.resize(frame.planes[0], size, interpolation=cv2.INTER_AREA)
    return np.asarray(small if small.ndim == 2 else cv2.cvtColor(small, cv2.COLOR_RGB2GRAY), np.uint8)
