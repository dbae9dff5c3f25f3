"""Tell a mask of labels from one of levels.

Labels are the numbers, palette indices or colours of objects, with 0 for none, so their brightness means nothing. The
levels of a soft or a compressed mask differ from them in that most occur only in thin bands or single pixels.
"""

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.video.buffers import to_packed

SELECTED_LEVEL = 128  # of 255, from which a pixel is fully selected by its brightness
LOSSY_SUFFIXES = (".jpg", ".jpeg")  # such images cannot hold labels
LABELS_MAX = 128  # in one mask; a very wide soft edge has an area for each of its levels
NEIGHBOURHOOD = np.ones((3, 3), np.uint8)  # a value has an area if it fills this somewhere


def may_hold_labels(frame: Any) -> bool:
    """Return whether the PyAV frame of a lossless mask is too dark for levels, has a colour palette, or flat areas."""
    colour = to_packed(frame, "rgb24")
    has_colour_palette = frame.format.has_palette and not _is_grey(colour)
    return bool(colour.max() < SELECTED_LEVEL or has_colour_palette or _has_flat_areas(read_labels(frame)))


def read_labels(frame: Any) -> NDArray[Any]:
    """Return one number per pixel (h, w) of a PyAV frame, which is 0 for the background."""
    if frame.format.name.startswith("gray16"):  # a conversion to RGB would round small labels to 0
        return np.asarray(frame.to_ndarray(format="gray16le"))
    colour = to_packed(frame, "rgb24")
    codes = colour.astype(np.uint32) @ np.array([1 << 16, 1 << 8, 1], np.uint32)
    if not frame.format.has_palette:
        return np.asarray(codes)
    indices, _ = frame.to_ndarray()
    # An editor may reorder a palette, which must not swap black and white.
    is_reordered = codes[indices == 0].any() and (_is_grey(colour) or not codes.all())
    return np.asarray(codes if is_reordered else indices)


def _is_grey(colour: NDArray[np.uint8]) -> bool:
    return bool((colour[..., 1:] == colour[..., :1]).all())


def _has_flat_areas(labels: NDArray[Any]) -> bool:
    """Return whether a mask has few values, and most of them cover an area."""
    values = labels.astype(np.float32)  # exact up to 24 bits
    count = len(np.unique(values))
    is_flat = cv2.erode(values, NEIGHBOURHOOD) == cv2.dilate(values, NEIGHBOURHOOD)
    return count <= LABELS_MAX and len(np.unique(values[is_flat])) > count / 2
