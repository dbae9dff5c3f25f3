"""Sub-pixel sampling of one plane; each interpolation method is a function in `SAMPLERS`.

OpenCV 5's remap uses exact coordinates for LINEAR and CUBIC, but rounds those of LANCZOS4 to 1/32 px. The lanczos
sampler therefore doubles the plane with the Lanczos kernel, at whose fixed half-pixel phase nothing is rounded, and
reads the result with the exact cubic one.
"""

from collections.abc import Callable, Iterable
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32
from stabilize.video.frame import Plane

HAS_EXACT_REMAP = int(cv2.getVersionMajor()) >= 5  # OpenCV 4 rounds all coordinates to 1/32 of a sample
BAND_SAMPLES = 1 << 15  # a map of this size stays in a core's cache until it is read, and BLAS starts no threads
_LANCZOS_4 = np.sinc(np.arange(-3.5, 4)) * np.sinc(np.arange(-3.5, 4) / 4)
HALF_PIXEL_TAPS = (_LANCZOS_4 / _LANCZOS_4.sum()).astype(np.float32)[:, None]
"""(8, 1) weights of the samples from -3 to 4 for the position 0.5."""
NO_TAPS = np.ones((1, 1), np.float32)  # leaves an axis unfiltered


class Band(NamedTuple):
    """A band of rows of an output plane, with the source coordinates (rows, width) of its samples."""

    rows: slice
    x: Float32
    y: Float32


type Sampler = Callable[[Plane, Iterable[Band], Plane], None]


def _remap(source: Plane, x: Float32, y: Float32, out: Plane, interpolation: int) -> None:
    result = cv2.remap(source, x, y, interpolation, dst=out, borderMode=cv2.BORDER_REPLICATE)
    if result is not out and not np.shares_memory(result, out):  # OpenCV may allocate its own buffer
        np.copyto(out, result.reshape(out.shape))


def bilinear(source: Plane, bands: Iterable[Band], out: Plane) -> None:
    """Sample bilinearly, which is fast and soft.

    OpenCV is exact for one channel but not for the two of NV12, so those are sampled separately.
    """
    channels = [np.ascontiguousarray(c) for c in np.moveaxis(source, 2, 0)] if source.ndim == 3 else []
    for rows, x, y in bands:
        if channels:
            out[rows] = np.dstack([_remap_bilinear(channel, x, y) for channel in channels])
        else:
            _remap(source, x, y, out[rows], cv2.INTER_LINEAR)


def _remap_bilinear(source: Plane, x: Float32, y: Float32) -> Plane:
    return np.asarray(cv2.remap(source, x, y, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE))


def sample_nodes(values: Float32, x: Float32, y: Float32) -> Float32:
    """Sample a grid (rows, cols) bilinearly, clamped at its edges, without rounding the coordinates.

    The nodes of a coarse grid lie many pixels apart, so that 1/32 of their distance would be visible.
    """
    if HAS_EXACT_REMAP:
        return np.asarray(_remap_bilinear(values, x, y), np.float32)
    from scipy.ndimage import map_coordinates

    return np.asarray(map_coordinates(values, np.array([y, x]), order=1, mode="nearest"), np.float32)


def rescale_px(points_px: Float32, size: tuple[int, ...], new_size: tuple[int, ...]) -> Float32:
    """Convert positions (..., 2) in an image of (width, height) to those in the same image at another size."""
    return np.asarray((points_px + 0.5) * np.divide(new_size, size, dtype=np.float32) - 0.5)


def remap_image(image: Float32, source_px: Float32, interpolation: int) -> Float32:
    """Sample an image at positions (rows, cols, 2) with one of OpenCV's kernels, clamped at its edges."""
    x, y = np.moveaxis(source_px, 2, 0)
    return np.asarray(cv2.remap(image, x, y, interpolation, borderMode=cv2.BORDER_REPLICATE), np.float32)


def inside_image(points_px: Float32, size: tuple[int, ...], margin_px: float = 0.0) -> NDArray[np.bool_]:
    """Return whether positions (..., 2) lie at least `margin_px` inside the outermost pixel centres of an image.

    `size` is its (width, height). A margin of -0.5 includes the whole area of those pixels.
    """
    x, y = points_px[..., 0], points_px[..., 1]
    last_x, last_y = (side - 1 - margin_px for side in size)
    return np.asarray((x >= margin_px) & (x <= last_x) & (y >= margin_px) & (y <= last_y))


def bicubic(source: Plane, bands: Iterable[Band], out: Plane) -> None:
    """Sample with Keys' cubic kernel, a = -0.75."""
    for rows, x, y in bands:
        _remap(source, x, y, out[rows], cv2.INTER_CUBIC)


def lanczos(source: Plane, bands: Iterable[Band], out: Plane) -> None:
    """Sample with the Lanczos kernel, the sharpest. It takes 1.5 times as long as bicubic, and 3 times above 8 bits."""
    doubled = _double(source)
    for rows, x, y in bands:
        _remap(doubled, 2 * x, 2 * y, out[rows], cv2.INTER_CUBIC)


def _double(source: Plane) -> Plane:
    """Return the plane with a Lanczos sample after each row and column. `cv2.resize` is slower at 8 bits."""
    height, width, *channels = source.shape
    doubled = np.empty((2 * height, 2 * width, *channels), source.dtype)
    between_columns = _filter(source, HALF_PIXEL_TAPS, NO_TAPS)
    wide = doubled[::2] = cv2.merge([source, between_columns]).reshape(height, 2 * width, *channels)
    doubled[1::2] = _filter(wide, NO_TAPS, HALF_PIXEL_TAPS)
    return doubled


def _filter(source: Plane, taps_x: Float32, taps_y: Float32) -> Plane:
    """Apply a separable filter, by the function that is faster at the plane's bit depth."""
    anchor, border = ((len(taps_x) - 1) // 2, (len(taps_y) - 1) // 2), cv2.BORDER_REPLICATE
    if source.itemsize == 1:
        return np.asarray(cv2.filter2D(source, -1, taps_y @ taps_x.T, anchor=anchor, borderType=border))
    return np.asarray(cv2.sepFilter2D(source, -1, taps_x, taps_y, anchor=anchor, borderType=border))


SAMPLERS: dict[str, Sampler] = {"bilinear": bilinear, "bicubic": bicubic, "lanczos": lanczos}
