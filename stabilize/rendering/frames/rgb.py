"""Pictures in RGB from native planes, and back: for networks that were taught on them."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.rendering.fill.borders import black_levels
from stabilize.video.frame import Frame, PixelLayout

# Shares of red, green and blue in luma (BT.709). Where a video has other ones, its colours are a little off in between.
LUMA = np.array([0.2126, 0.7152, 0.0722], np.float32)
BLUE, RED = 2 * (1 - LUMA[2]), 2 * (1 - LUMA[0])  # range of the colour differences


@dataclass(frozen=True, slots=True)
class Levels:
    """Sample values of a video."""

    layout: PixelLayout
    black: float
    """Of luma."""
    luma: float
    """From black to white."""
    chroma: float
    """From the least to the most of a colour."""

    @property
    def neutral(self) -> float:
        """Of chroma: no colour."""
        return float(1 << (self.layout.bits - 1) << self.layout.lsb_shift)


def levels_of(frame: Frame) -> Levels:
    """The levels of a decoded frame."""
    black, unit = black_levels(frame)[0], frame.layout.max_value / 255
    return Levels(frame.layout, black, *((219 * unit, 224 * unit) if black else (255 * unit, 255 * unit)))


def as_rgb(frame: Frame, levels: Levels, size: tuple[int, int]) -> Float32:
    """(h, w, 3) from 0 to 1, of a (width, height)."""
    coloured = (plane for plane, part in zip(frame.planes, levels.layout.planes, strict=True) if not part.is_alpha)
    planes = np.dstack([cv2.resize(plane, size, interpolation=cv2.INTER_AREA) for plane in coloured])
    luma = (planes[..., :1] - np.float32(levels.black)) / np.float32(levels.luma)
    if planes.shape[2] == 1:
        return np.asarray(np.repeat(luma, 3, axis=2).clip(0, 1), np.float32)
    blue, red = np.moveaxis((planes[..., 1:] - np.float32(levels.neutral)) / np.float32(levels.chroma), 2, 0)
    r, b = luma[..., 0] + RED * red, luma[..., 0] + BLUE * blue
    g = (luma[..., 0] - LUMA[0] * r - LUMA[2] * b) / LUMA[1]
    return np.asarray(np.dstack([r, g, b]).clip(0, 1), np.float32)


def as_frame(rgb: Float32, levels: Levels, like: Frame) -> Frame:
    """The same (h, w, 3) as a frame of that size; its transparency, if there is any, is that of another frame."""
    height, width = rgb.shape[:2]
    luma = rgb @ LUMA
    blue, red = (rgb[..., 2] - luma) / BLUE, (rgb[..., 0] - luma) / RED
    samples = [luma * levels.luma + levels.black, *(one * levels.chroma + levels.neutral for one in (blue, red))]
    planes, unit = [], 1 << levels.layout.lsb_shift
    for i, (part, old) in enumerate(zip(levels.layout.planes, like.planes, strict=True)):
        new = old if part.is_alpha else np.dstack([samples.pop(0) for _ in range(part.channels)])
        shape = levels.layout.plane_shape(i, width, height)
        small = cv2.resize(new, shape[1::-1], interpolation=cv2.INTER_AREA)
        samples_of = (np.rint(small / unit) * unit).clip(0, levels.layout.max_value)
        planes.append(samples_of.astype(old.dtype).reshape(shape))
    return Frame(like.pts, levels.layout, tuple(planes))


def change(out: Frame, before: Frame, after: Frame) -> None:
    """Change a frame as another was changed: what a network leaves keeps levels and colours that RGB does not have."""
    for plane, old, new in zip(out.planes, before.planes, after.planes, strict=True):
        plane[:] = (plane.astype(np.int32) + new - old).clip(0, out.layout.max_value)
