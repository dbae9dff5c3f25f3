"""Convert between native planes and RGB images, for networks that were trained on RGB."""

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.rendering.fill.borders import black_levels
from stabilize.video.frame import Frame, PixelLayout
from stabilize.video.ycbcr import ycbcr_from_rgb

# For a video with another matrix, the intermediate RGB colours are slightly off.
YCBCR_FROM_RGB = ycbcr_from_rgb("bt709")


@dataclass(frozen=True, slots=True)
class Levels:
    """The code values that define a video's signal range."""

    layout: PixelLayout
    black: float
    """The luma value of black."""
    luma: float
    """The luma range from black to white."""
    chroma: float
    """The chroma range from minimum to maximum."""

    @property
    def neutral(self) -> float:
        """The chroma value of gray."""
        return float(self.layout.neutral)


def signal_levels(frame: Frame) -> Levels:
    """Return the signal levels of a decoded frame."""
    black, unit = black_levels(frame)[0], frame.layout.max_value / 255
    return Levels(frame.layout, black, *((219 * unit, 224 * unit) if black else (255 * unit, 255 * unit)))


def frame_to_rgb(frame: Frame, levels: Levels, size: tuple[int, int]) -> Float32:
    """Convert a frame to an RGB image (h, w, 3) from 0 to 1, resized to (width, height)."""
    samples = np.dstack([cv2.resize(plane, size, interpolation=cv2.INTER_AREA) for plane in frame.planes[:3]])
    (matrix, black), channels = _encoding(levels), samples.shape[2]  # a gray frame has only the first
    rgb = (samples - black[:channels]) @ np.linalg.inv(matrix).T[:channels]
    return np.asarray(rgb.clip(0, 1), np.float32)


def rgb_to_frame(rgb: Float32, levels: Levels, like: Frame) -> Frame:
    """Convert an RGB image (h, w, 3) to a frame of the same size. Any alpha plane is taken from `like`."""
    shapes = levels.layout.plane_shapes(rgb.shape[1], rgb.shape[0])
    matrix, black = _encoding(levels)
    samples = [rgb @ weights + level for weights, level in zip(matrix, black, strict=True)]
    planes, unit = [], 1 << levels.layout.lsb_shift
    for part, old, shape in zip(levels.layout.planes, like.planes, shapes, strict=True):
        new = old if part.is_alpha else np.dstack([samples.pop(0) for _ in range(part.channels)])
        small = cv2.resize(new, shape[1::-1], interpolation=cv2.INTER_AREA)
        codes = (np.rint(small / unit) * unit).clip(0, levels.layout.max_value)
        planes.append(codes.astype(old.dtype).reshape(shape))
    return Frame(like.pts, levels.layout, tuple(planes))


def _encoding(levels: Levels) -> tuple[Float32, Float32]:
    """Return the matrix (3, 3) from RGB to samples in stored order, and the samples (3,) of black that are added."""
    matrix = np.diag([levels.luma, levels.chroma, levels.chroma]) @ YCBCR_FROM_RGB[levels.layout.component_order]
    return matrix.astype(np.float32), np.array([levels.black, levels.neutral, levels.neutral], np.float32)


def add_rgb_difference(out: Frame, before: Float32, after: Float32, levels: Levels) -> None:
    """Add the change from one RGB image (h, w, 3) of its size to another to `out`, in place. Alpha is unchanged."""
    add_difference(out, rgb_to_frame(before, levels, out), rgb_to_frame(after, levels, out))


def add_difference(out: Frame, before: Frame, after: Frame) -> None:
    """Add `after` - `before` to `out`, in place.

    Pixels that a network leaves unchanged thus keep levels and colours that RGB cannot represent.
    """
    for plane, old, new in zip(out.planes, before.planes, after.planes, strict=True):
        plane[:] = (plane.astype(np.int32) + new - old).clip(0, out.layout.max_value)
