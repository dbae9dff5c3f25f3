"""The optical flow between two images, by any method of the analysis."""

from typing import Any, Literal

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.errors import MotionError, UsageError
from stabilize.files.reading import PathLike
from stabilize.motion.sources import SOURCES, DenseField, MotionSource, Picture, PicturePair, PointMatches, prepare
from stabilize.pipeline.array_input import array_errors, frame_arrays
from stabilize.settings import Device, FlowName
from stabilize.settings.options.calls import with_options

CELL_PX = 8  # A method that tracks points gets one in the middle of each cell.
SIDE_PX_MIN = 32


def optical_flow(
    first: Any,
    second: Any,
    flow: FlowName | PathLike = "dis",
    *,
    device: Device = "auto",
    pixels: Literal["rgb", "bgr"] = "rgb",
) -> Float32:
    """Return the optical flow from one image to another, at their full size.

    Args:
        first: An image as in `stabilize_array`: an array or a tensor (h, w), (h, w, c) or (c, h, w) of uint8, uint16,
            or floats from 0 to 1. Each side has at least 32 pixels.
        second: An image with the same shape and type.
        flow: Any method of `--flow`. "klt" and "auto" track a point every 8 pixels, and interpolate between those that
            they find. A network is loaded anew in each call.
        device: Where a network runs.
        pixels: The channel order of the images.

    Returns:
        (h, w, 2) float32 displacements in pixels: the pixel (x, y) of `first` lies at (x, y) + result[y, x] in
        `second`.

    Raises:
        UsageError: The images differ in shape or are too small, or the method is unknown or not installed.
        MotionError: A method that tracks points found none.

    Example:
        ```python
        import cv2

        video = cv2.VideoCapture("walk.mp4")
        flow = stabilize.optical_flow(video.read()[1], video.read()[1], "dis", pixels="bgr")
        print(flow.shape, flow.mean(axis=(0, 1)))
        ```
    """
    config = with_options(flow=flow, device=device).motion
    if config.is_log_only:
        raise UsageError('flow="none" computes no flow: choose a method such as "dis"')
    source = SOURCES[config.flow]
    arrays = frame_arrays([first, second], "the images", pixels)
    if min(arrays.size) < SIDE_PX_MIN:
        raise UsageError(f"the images must be at least {SIDE_PX_MIN} pixels wide and high, not {arrays.size}")
    with array_errors():
        prev, following = (_picture(rgb, source) for rgb in arrays.rgb_frames())
    height, width = prev.gray.shape
    x, y = ((np.arange(side // CELL_PX) + 0.5) * side / (side // CELL_PX) - 0.5 for side in (width, height))
    grid = np.stack(np.meshgrid(x, y), axis=-1).astype(np.float32)
    (answer,) = source.open(config.device)([PicturePair(prev, following, grid.reshape(-1, 2))])
    field = answer.flow if isinstance(answer, DenseField) else _flow_at_grid(answer, grid)
    resized = cv2.resize(np.asarray(field, np.float32), arrays.size, interpolation=cv2.INTER_LINEAR)
    return np.asarray(resized * np.divide(arrays.size, (width, height)), np.float32)


def _picture(rgb: Float32, source: MotionSource) -> Picture:
    """Prepare an image (h, w, 3) with values from 0 to 1, at the size that a method needs."""
    image = cv2.convertScaleAbs(np.ascontiguousarray(rgb), alpha=255)
    if source.needs.long_side_px is not None:
        scale = source.needs.long_side_px / max(image.shape[:2])
        image = cv2.resize(image, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
    gray = np.asarray(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), np.uint8)
    return prepare(gray, rgb=np.asarray(image, np.uint8) if source.needs.pixels == "rgb" else None)


def _flow_at_grid(matches: PointMatches, grid: Float32) -> Float32:
    """Return the flow at a grid (rows, cols, 2) of tracked points. A lost one gets that of the nearest found one."""
    from scipy.ndimage import distance_transform_edt

    is_lost = (matches.weight <= 0).reshape(grid.shape[:2])
    if is_lost.all():
        raise MotionError("no point of the first image was found in the second; they may have no texture in common")
    rows, cols = distance_transform_edt(is_lost, return_distances=False, return_indices=True)
    return np.asarray((matches.points.reshape(grid.shape) - grid)[rows, cols])
