"""Convert between native planes and RGB images, for networks that were trained on RGB."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.rendering.fill.borders import black_levels
from stabilize.video.frame import Frame, PixelLayout

# The luma coefficients of BT.709. For a video with another matrix, the intermediate RGB colours are slightly off.
LUMA = np.array([0.2126, 0.7152, 0.0722], np.float32)
BLUE, RED = 2 * (1 - LUMA[2]), 2 * (1 - LUMA[0])  # range of the colour differences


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
        return float(1 << (self.layout.bits - 1) << self.layout.lsb_shift)


def signal_levels(frame: Frame) -> Levels:
    """Return the signal levels of a decoded frame."""
    black, unit = black_levels(frame)[0], frame.layout.max_value / 255
    return Levels(frame.layout, black, *((219 * unit, 224 * unit) if black else (255 * unit, 255 * unit)))


def frame_to_rgb(frame: Frame, levels: Levels, size: tuple[int, int]) -> Float32:
    """Convert a frame to an RGB image (h, w, 3) from 0 to 1, resized to (width, height)."""
    coloured = (plane for plane, part in zip(frame.planes, levels.layout.planes, strict=True) if not part.is_alpha)
    planes = np.dstack([cv2.resize(plane, size, interpolation=cv2.INTER_AREA) for plane in coloured])
    luma = (planes[..., :1] - np.float32(levels.black)) / np.float32(levels.luma)
    if planes.shape[2] == 1:
        return np.asarray(np.repeat(luma, 3, axis=2).clip(0, 1), np.float32)
    blue, red = np.moveaxis((planes[..., 1:] - np.float32(levels.neutral)) / np.float32(levels.chroma), 2, 0)
    r, b = luma[..., 0] + RED * red, luma[..., 0] + BLUE * blue
    g = (luma[..., 0] - LUMA[0] * r - LUMA[2] * b) / LUMA[1]
    return np.asarray(np.dstack([r, g, b]).clip(0, 1), np.float32)


def rgb_to_frame(rgb: Float32, levels: Levels, like: Frame) -> Frame:
    """Convert an RGB image (h, w, 3) to a frame of the same size. Any alpha plane is taken from `like`."""
    height, width = rgb.shape[:2]
    luma = rgb @ LUMA
    blue, red = (rgb[..., 2] - luma) / BLUE, (rgb[..., 0] - luma) / RED
    samples = [luma * levels.luma + levels.black, *(one * levels.chroma + levels.neutral for one in (blue, red))]
    planes, unit = [], 1 << levels.layout.lsb_shift
    for i, (part, old) in enumerate(zip(levels.layout.planes, like.planes, strict=True)):
        new = old if part.is_alpha else np.dstack([samples.pop(0) for _ in range(part.channels)])
        shape = levels.layout.plane_shape(i, width, height)
        small = cv2.resize(new, shape[1::-1], interpolation=cv2.INTER_AREA)
        codes = (np.rint(small / unit) * unit).clip(0, levels.layout.max_value)
        planes.append(codes.astype(old.dtype).reshape(shape))
    return Frame(like.pts, levels.layout, tuple(planes))


def add_difference(out: Frame, before: Frame, after: Frame) -> None:
    """Add `after` - `before` to `out`, in place.

    Pixels that a network leaves unchanged thus keep levels and colours that RGB cannot represent.
    """
    for plane, old, new in zip(out.planes, before.planes, after.planes, strict=True):
        plane[:] = (plane.astype(np.int32) + new - old).clip(0, out.layout.max_value)
