"""Find the part of the frame that shows the scene, without black bars and static overlays, from sample frames."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.video import MIN_SIDE_PX, Gray, GrayFrame, Size

SAMPLES = 8  # at least this many frames are sampled, and fewer than twice as many
SAMPLED_S, SAMPLED_FRAMES = 20.0, 2400  # only the start is sampled, so a long video is not decoded twice
BLACK_MAX = 24  # grey level of a bar
BAR_PERCENTILE = 75  # of a row or column, which leaves room for subtitles in a bar
BAR_STEP_MIN = 16  # grey levels; a dark part of the scene has no straight, abrupt edge
LIT_RATIO_MAX = 2 / 3  # lit pixels just outside an edge over those inside it; a round object on black has more
RIM_PX = 2  # next to a bar, blurred by scaling and compression
CORNER_WINDOW_PX = 7
CORNER_MIN = 2.0  # smaller eigenvalue of the structure tensor, (grey levels / px)^2
STATIC_MIN, MOVING_MAX = 0.75, 0.35  # fraction of a corner's strength that survives averaging over time
MOVING_FRACTION_MIN = 0.9  # of the corners outside the overlays
OVERLAY_MAX = 1 / 3  # of the textured area
OVERLAY_MARGIN_PX = 12  # covers the tracking window, and the digits that change in a timestamp

type Mask = NDArray[np.bool_]


@dataclass(frozen=True)
class Bars:
    """Widths of the black bars, as fractions of the frame's width or height."""

    left: float = 0.0
    right: float = 0.0
    top: float = 0.0
    bottom: float = 0.0

    def inner_size(self, size: Size) -> Size:
        """Return the size of the active area in a frame of `size`."""
        rows, columns = self._slices(size)
        return columns.stop - columns.start, rows.stop - rows.start

    def remove(self, gray: Gray) -> Gray:
        """Return the active area of a frame."""
        return np.ascontiguousarray(gray[self._slices((gray.shape[1], gray.shape[0]))])

    def _slices(self, size: Size) -> tuple[slice, slice]:
        width, height = size
        return (
            slice(round(self.top * height), height - round(self.bottom * height)),
            slice(round(self.left * width), width - round(self.right * width)),
        )


def sample_frames(frames: Iterable[GrayFrame]) -> list[GrayFrame]:
    """Return evenly spaced frames from the start of a video, whose length need not be known."""
    samples: list[GrayFrame] = []
    stride = 1
    for frame in frames:
        if frame.t_s > SAMPLED_S or frame.index > SAMPLED_FRAMES:
            break
        if frame.index % stride == 0:
            samples.append(frame)
        if len(samples) == 2 * SAMPLES:
            samples, stride = samples[::2], 2 * stride
    return samples


def find_bars(samples: Sequence[Gray], *, with_rim: bool = True) -> Bars:
    """Return the bars that are black in every sample. Without its rim, a bar ends in the middle of its edge."""
    brightest = np.max(samples, axis=0)
    height, width = brightest.shape
    left, right = _bar_widths(brightest.T, with_rim)
    top, bottom = _bar_widths(brightest[:, left : width - right], with_rim)
    return Bars(left / width, right / width, top / height, bottom / height)


def _bar_widths(rows: Gray, with_rim: bool) -> tuple[int, int]:
    """Return the number of rows in the first and in the last bar."""
    level = np.percentile(rows, BAR_PERCENTILE, axis=1)
    widths = []
    for inwards, lines in ((level, rows), (level[::-1], rows[::-1])):
        black = int(np.argmax(inwards > BLACK_MAX))
        across = [max(black - RIM_PX, 0), min(black + RIM_PX, len(level) - 1)]
        outside, inside = inwards[across]
        lit_outside, lit_inside = (lines[across] > BLACK_MAX).sum(axis=1)
        is_edge = inside - outside >= BAR_STEP_MIN and lit_outside <= LIT_RATIO_MAX * lit_inside
        width = black + RIM_PX if with_rim else int(np.argmax(inwards > (outside + inside) / 2))
        widths.append(width if black and is_edge else 0)
    return (widths[0], widths[1]) if len(rows) - sum(widths) >= MIN_SIDE_PX else (0, 0)


def find_overlays(samples: Sequence[Gray], scene: Sequence[Gray] = ()) -> Mask:
    """Return the pixels (H, W) of static overlays: corners that stay sharp in the mean of a moving scene.

    `scene` are the input's frames, warped onto the samples. What is static in them too has been stabilised, and is
    not an overlay.
    """
    strength, survival = _corner_survival(samples)
    corners = strength > CORNER_MIN
    if len(samples) < SAMPLES // 2 or not corners.any():
        return np.zeros_like(corners)
    static = corners & (survival > STATIC_MIN)
    if scene:
        static &= _corner_survival(scene)[1] < MOVING_MAX
    static = cv2.morphologyEx(static.astype(np.uint8), cv2.MORPH_OPEN, np.ones((3, 3), np.uint8)) > 0
    overlays, centre = _widen(static), static[tuple(slice(side // 4, -side // 4) for side in static.shape)]
    # A still camera with a large moving foreground: its static part is large, or reaches the centre of the frame.
    if centre.any() or overlays.sum() > OVERLAY_MAX * _widen(corners).sum():
        return np.zeros_like(corners)
    # A nearly still camera leaves some corners static by chance, and many more half static.
    moving = survival[corners & ~overlays] < MOVING_MAX
    return overlays if moving.sum() > MOVING_FRACTION_MIN * moving.size else np.zeros_like(corners)


def _corner_survival(samples: Sequence[Gray]) -> tuple[NDArray[np.float32], NDArray[np.float32]]:
    """Return the corner strength (H, W) over all samples, and the fraction of it that their mean image has."""
    strength = _smaller_eigenvalue(sum(map(_gradient_products, samples)) / len(samples))
    of_mean = _smaller_eigenvalue(_gradient_products(np.asarray(np.mean(samples, axis=0), np.float32)))
    return strength, np.asarray(of_mean / np.maximum(strength, 1e-3), np.float32)


def _gradient_products(image: NDArray[Any]) -> NDArray[np.float32]:
    gx, gy = (cv2.Sobel(image, cv2.CV_32F, *order, scale=1 / 8) for order in ((1, 0), (0, 1)))
    return np.array([gx * gx, gx * gy, gy * gy], np.float32)


def _smaller_eigenvalue(products: Any) -> NDArray[np.float32]:
    xx, xy, yy = (cv2.blur(product, (CORNER_WINDOW_PX,) * 2) for product in products)
    return np.asarray((xx + yy) / 2 - np.hypot((xx - yy) / 2, xy), np.float32)


def _widen(mask: Mask) -> Mask:
    """Add the margin of an overlay to a mask."""
    return np.asarray(cv2.dilate(mask.astype(np.uint8), np.ones((2 * OVERLAY_MARGIN_PX + 1,) * 2, np.uint8)) > 0)
