"""Black, mirrored and blurred borders, which need no frame but the source itself.

The frame is padded on all sides before it is warped. The borders therefore work with every backend, kernel and pixel
format, and the frame's edge is interpolated like any other edge in the image, so it is not jagged.
"""

from collections.abc import Callable

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, WarpField
from stabilize.video.frame import Frame, Plane
from stabilize.video.metadata.colour import FULL_RANGE

KERNEL_PX = 4  # the reach of the interpolation kernel
ALIGNED_PX = 4  # a padding, and the start of a strip's tile, are multiples of this, so that chroma keeps its siting
BLUR_FRACTION = 0.02  # the standard deviation of the blur, as a fraction of the plane's long side
BLUR_FADE_FRACTION = 0.05  # the distance from the edge at which the blur is complete, in the same unit

type Size = tuple[int, int]
# Pads a plane by (columns, rows) on each side; the last argument is its black level.
type Surround = Callable[[Plane, Size, int], Plane]


def pad_black(plane: Plane, added: Size, level: int) -> Plane:
    """Pad a plane with black, which is transparent if the frame has an alpha plane."""
    return _pad(plane, added, cv2.BORDER_CONSTANT, level)


def pad_mirror(plane: Plane, added: Size, level: int) -> Plane:
    """Pad a plane by reflecting it at its edges."""
    return _pad(plane, added, cv2.BORDER_REFLECT)


def pad_blur(plane: Plane, added: Size, level: int) -> Plane:
    """Pad a plane with its reflection, blurred more with the distance from the edge."""
    padded = pad_mirror(plane, added, level)
    blurred = _gaussian_blur(padded, BLUR_FRACTION * max(plane.shape[:2]))
    fade = BLUR_FADE_FRACTION * max(plane.shape[:2])
    across, down = (_distance_outside(plane.shape[1 - axis], added[axis]) / fade for axis in (0, 1))
    for rows, columns in _padding_strips(plane, added):
        opacity = np.hypot(down[rows, None], across[columns]).clip(0, 1)
        sharp, part = padded[rows, columns], blurred[rows, columns].astype(np.float32)
        sharp[:] = np.rint(sharp + (opacity[..., None] if plane.ndim == 3 else opacity) * (part - sharp))
    return padded


def pad_for_field(source: Frame, field: WarpField, surround: Surround) -> tuple[Frame, WarpField]:
    """Pad a frame as far as the field reaches. Return it and the field in the padded frame's coordinates."""
    added = _padding(field, source.size)
    if added == (0, 0):
        return source, field
    planes = tuple(
        surround(plane, (added[0] >> layout.width_shift, added[1] >> layout.height_shift), level)
        for plane, layout, level in zip(source.planes, source.layout.planes, black_levels(source), strict=True)
    )
    return Frame(source.pts, source.layout, planes), WarpField(field.source_px + np.array(added, np.float32))


def black_levels(frame: Frame) -> tuple[int, ...]:
    """Return the code value of black in each plane: neutral in chroma, transparent in alpha.

    Luma has the colour range of the decoded frame, or limited range if that is unknown.
    """
    layout = frame.layout
    full_range = layout.name.startswith("yuvj") or (frame.buffer is not None and frame.buffer.color_range == FULL_RANGE)
    luma = 0 if full_range else layout.neutral // 8  # 16 in 8 bits
    return tuple(
        0 if plane.is_alpha else layout.neutral if index else luma for index, plane in enumerate(layout.planes)
    )


def overhang_px(field: WarpField, size: Size) -> Float:
    """Return how far (x, y) a field reaches beyond the pixels of a frame of this size; negative if it stays inside."""
    centre = (np.array(size) - 1) / 2
    return np.asarray(np.abs(field.source_px - centre).max(axis=(0, 1)) - np.array(size) / 2)


def _padding(field: WarpField, size: Size) -> Size:
    """Return the padding (columns, rows) per side that the field needs, limited to about the frame's own size."""
    beyond = overhang_px(field, size)
    needed = np.where(beyond > 0, -(-(np.minimum(beyond, size) + KERNEL_PX) // ALIGNED_PX) * ALIGNED_PX, 0)
    return int(needed[0]), int(needed[1])


def _padding_strips(plane: Plane, added: Size) -> list[tuple[slice, slice]]:
    """Return the rows and columns of the four strips of padding in the padded plane."""
    columns, rows = added
    inner, right = slice(rows, rows + plane.shape[0]), columns + plane.shape[1]
    whole = slice(None)
    return [
        (slice(rows), whole),
        (slice(inner.stop, None), whole),
        (inner, slice(columns)),
        (inner, slice(right, None)),
    ]


def _pad(plane: Plane, added: Size, kind: int, level: int = 0) -> Plane:
    columns, rows = added
    value = (level,) * 4
    return np.asarray(cv2.copyMakeBorder(plane, rows, rows, columns, columns, kind, value=value))


def _gaussian_blur(plane: Plane, sigma: float) -> Plane:
    """Apply a Gaussian blur, at a reduced size for speed."""
    factor = max(1, int(sigma / 2))
    size = max(1, plane.shape[1] // factor), max(1, plane.shape[0] // factor)
    small = cv2.GaussianBlur(cv2.resize(plane, size, interpolation=cv2.INTER_AREA), (0, 0), max(sigma / factor, 0.1))
    return np.asarray(cv2.resize(small, plane.shape[1::-1], interpolation=cv2.INTER_LINEAR))


def _distance_outside(length: int, added: int) -> NDArray[np.float32]:
    """Return the distance of each sample of a padded line from the original line; 0 inside it."""
    position = np.arange(-added, length + added, dtype=np.float32)
    return np.asarray(np.abs(position - position.clip(0, length - 1)))
