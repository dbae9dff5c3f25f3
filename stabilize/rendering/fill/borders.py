"""What the output shows beyond the frame's own edge, made of the frame alone.

The frame is made larger on all sides and read from there. So the borders work with every backend, kernel and pixel
format, and the edge of the frame is interpolated like any other edge in the picture: it is not jagged.
"""

from __future__ import annotations

from collections.abc import Callable

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import WarpField
from stabilize.video.frame import Frame, Plane
from stabilize.video.metadata.colour import FULL_RANGE

KERNEL_PX = 4  # that interpolation reads around a place
ALIGNED_PX = 4  # the added width is a multiple, so that chroma keeps its siting
BLUR_SHARE = 0.02  # standard deviation of the blur, of the plane's long side
BLUR_FADE_SHARE = 0.05  # from the edge outwards, of the same, until all is blurred

Size = tuple[int, int]
# Makes a plane larger by (columns, rows) on each side; the last argument is its level of black.
Surround = Callable[[Plane, Size, int], Plane]


def black(plane: Plane, added: Size, level: int) -> Plane:
    """Black; where the frame has transparency, that too."""
    return _larger(plane, added, cv2.BORDER_CONSTANT, level)


def mirror(plane: Plane, added: Size, level: int) -> Plane:
    """The frame, mirrored at its edges."""
    return _larger(plane, added, cv2.BORDER_REFLECT)


def blur(plane: Plane, added: Size, level: int) -> Plane:
    """The mirrored frame, the more blurred the further from the edge."""
    wide = mirror(plane, added, level)
    soft = _blurred(wide, BLUR_SHARE * max(plane.shape[:2]))
    fade = BLUR_FADE_SHARE * max(plane.shape[:2])
    across, down = (_outside(plane.shape[1 - axis], added[axis]) / fade for axis in (0, 1))
    for rows, columns in _around(plane, added):
        share = np.hypot(down[rows, None], across[columns]).clip(0, 1)
        sharp, part = wide[rows, columns], soft[rows, columns].astype(np.float32)
        sharp[:] = np.rint(sharp + (share[..., None] if plane.ndim == 3 else share) * (part - sharp))
    return wide


def with_border(source: Frame, field: WarpField, surround: Surround) -> tuple[Frame, WarpField]:
    """The frame, made as much larger as the field needs it, and the field of the same places in there."""
    added = _added(field, source.size)
    if added == (0, 0):
        return source, field
    planes = tuple(
        surround(plane, (added[0] >> layout.width_shift, added[1] >> layout.height_shift), level)
        for plane, layout, level in zip(source.planes, source.layout.planes, black_levels(source), strict=True)
    )
    return Frame(source.pts, source.layout, planes), WarpField(field.source_px + np.array(added, np.float32))


def black_levels(frame: Frame) -> tuple[int, ...]:
    """The sample value of black in each plane: neutral in chroma, transparent in alpha.

    The range of luma is that of the decoded frame, and limited where that is not known.
    """
    layout = frame.layout
    full_range = layout.name.startswith("yuvj") or (frame.buffer is not None and frame.buffer.color_range == FULL_RANGE)
    luma, chroma = 0 if full_range else 16 << (layout.bits - 8), 1 << (layout.bits - 1)
    levels = (0 if plane.is_alpha else chroma if index else luma for index, plane in enumerate(layout.planes))
    return tuple(level << layout.lsb_shift for level in levels)


def _added(field: WarpField, size: Size) -> Size:
    """Columns and rows that are missing on a side; no more than the frame has, whatever the field says."""
    centre = (np.array(size) - 1) / 2
    beyond = np.abs(field.source_px - centre).max(axis=(0, 1)) - np.array(size) / 2
    needed = np.where(beyond > 0, -(-(np.minimum(beyond, size) + KERNEL_PX) // ALIGNED_PX) * ALIGNED_PX, 0)
    return int(needed[0]), int(needed[1])


def _around(plane: Plane, added: Size) -> list[tuple[slice, slice]]:
    """Rows and columns of the four parts of the larger plane that are not the plane itself."""
    columns, rows = added
    inner, right = slice(rows, rows + plane.shape[0]), columns + plane.shape[1]
    whole = slice(None)
    return [
        (slice(rows), whole),
        (slice(inner.stop, None), whole),
        (inner, slice(columns)),
        (inner, slice(right, None)),
    ]


def _larger(plane: Plane, added: Size, kind: int, level: int = 0) -> Plane:
    columns, rows = added
    value = (level,) * 4
    return np.asarray(cv2.copyMakeBorder(plane, rows, rows, columns, columns, kind, value=value))


def _blurred(plane: Plane, sigma: float) -> Plane:
    """By a Gaussian, at a size at which that is quick."""
    smaller = max(1, int(sigma / 2))
    size = max(1, plane.shape[1] // smaller), max(1, plane.shape[0] // smaller)
    small = cv2.GaussianBlur(cv2.resize(plane, size, interpolation=cv2.INTER_AREA), (0, 0), max(sigma / smaller, 0.1))
    return np.asarray(cv2.resize(small, plane.shape[1::-1], interpolation=cv2.INTER_LINEAR))


def _outside(length: int, added: int) -> NDArray[np.float32]:
    """How far each sample of a line that was made longer is from the former ends; 0 in between."""
    place = np.arange(-added, length + added, dtype=np.float32)
    return np.asarray(np.maximum(np.maximum(-place, place - (length - 1)), 0))
