"""The part of the frame that `--ignore` and `--track-region` exclude from tracking."""

from __future__ import annotations

from pathlib import Path

import cv2
import numpy as np

from stabilize.core import Float, FrameGeometry, UInt8
from stabilize.errors import UsageError
from stabilize.geometry.coherence import BLOCK_PX, block_grid
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.tracking.view import Mask
from stabilize.settings import MotionConfig
from stabilize.settings.regions import parse_regions
from stabilize.text.messages import Message, Option
from stabilize.text.rectangles import Rectangle
from stabilize.video.decode.mask_image import read_mask_image

VISIBLE_MIN = 0.02  # fraction of the frame that must be left to track
ASPECT_TOLERANCE = 0.02  # of a mask image: it may have been scaled


def excluded_blocks(
    geometry: FrameGeometry, size: tuple[int, int], config: MotionConfig, parameters: MotionParameters = PARAMETERS
) -> Mask | None:
    """The excluded blocks (rows, cols) of frames that are analysed at `size` (width, height); None if there are none.

    Raises UsageError for a region that does not fit the frame or leaves nothing, InputError for an unreadable image.
    """
    if config.ignore is None and config.track_region is None:
        return None
    shown, scale = geometry.displayed_size, max(size) / (2 * geometry.half_long_px)
    excluded = _drawn(config.ignore, Option("--ignore"), shown, scale)
    if config.track_region is not None:
        excluded |= 1 - _drawn(config.track_region, Option("--track-region"), shown, scale)
    grown = cv2.dilate(excluded, np.ones((2 * parameters.overlays.excluded_margin_px + 1,) * 2, np.uint8))
    at = ((_block_centres(geometry, size) + 0.5) * scale).astype(np.intp).clip(0, np.array(grown.shape[::-1]) - 1)
    blocks = np.asarray(grown[at[..., 1], at[..., 0]] > 0)
    if blocks.mean() > 1 - VISIBLE_MIN:
        problem = f"less than {100 * VISIBLE_MIN:g} % of the frame is left to track"
        if config.ignore is None:
            raise UsageError(Message(f"{problem}: give a larger ", Option("--track-region")))
        raise UsageError(f"{problem}: ignore less (white in a mask is ignored)")
    return blocks


def _drawn(text: str | None, option: Option, shown: tuple[float, float], scale: float) -> UInt8:
    """1 inside the regions, in the displayed frame of `shown` (width, height) px, scaled by `scale`."""
    canvas = np.zeros((max(round(shown[1] * scale), 1), max(round(shown[0] * scale), 1)), np.uint8)
    for region in parse_regions(text, option):
        if isinstance(region, Rectangle):
            left, top, width, height = region.in_pixels(shown)
            if left >= shown[0] or top >= shown[1]:
                frame = f"{shown[0]:.0f}x{shown[1]:.0f}"
                raise UsageError(Message(option, f" {region} lies outside the frame, which is {frame}"))
            right, bottom = np.ceil(np.array([left + width, top + height]) * scale).astype(int)
            canvas[int(top * scale) : bottom, int(left * scale) : right] = 1
        else:
            canvas |= _image(region, option, shown, canvas.shape[::-1])
    return canvas


def _image(file: Path, option: Option, shown: tuple[float, float], size: tuple[int, ...]) -> UInt8:
    selected = read_mask_image(file)
    height, width = selected.shape
    if abs(width / height * shown[1] / shown[0] - 1) > ASPECT_TOLERANCE:
        raise UsageError(
            Message(
                option,
                f" {file}: the mask is {width}x{height} and the frame {shown[0]:.0f}x{shown[1]:.0f}; "
                "draw it on a frame of this video, in its display orientation",
            )
        )
    if not selected.any():
        raise UsageError(Message(option, f" {file}: the mask selects nothing; paint the region white"))
    return (cv2.resize(selected.astype(np.uint8) * 255, size, interpolation=cv2.INTER_AREA) > 0).astype(np.uint8)


def _block_centres(geometry: FrameGeometry, size: tuple[int, int]) -> Float:
    """(rows, cols, 2) in pixels of the displayed frame."""
    centres_px = (np.moveaxis(np.indices(block_grid(size[::-1]))[::-1], 0, -1) + 0.5) * BLOCK_PX
    return displayed_px(geometry, centres_px / size)


def displayed_px(geometry: FrameGeometry, fractions: Float) -> Float:
    """Points (..., 2), as fractions of the analysed frame's width and height, in pixels of the displayed frame."""
    points_unit = (2 * fractions - 1) * geometry.half_extent
    origin, *axes = geometry.displayed_to_unit(np.array([[0.0, 0], [1, 0], [0, 1]]))
    return np.asarray((points_unit - origin) @ np.linalg.inv(np.array(axes) - origin))
