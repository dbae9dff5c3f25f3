"""Recognise the layout of 360-degree video from an image, for files whose metadata does not state it."""

from typing import Literal

import cv2
import numpy as np

from stabilize.core import Float32, UInt8

type Layout = Literal["equirect", "top and bottom", "side by side", "fisheyes", "other"]
SIZE_PX = 256, 128  # at which an image is examined
DETAIL_PX = 15  # Only finer structure counts, because both edges of any landscape are bright above and dark below.
DETAIL_LEVELS_MIN = 1.0  # RMS of that structure below which nothing can be compared
ALIKE = 0.7  # correlation of that structure
ALIKE_EYES = 0.45  # Disparity lowers it. That suffices for top and bottom, but a corridor has similar sides.
POLE_CONTRAST = 0.5  # largest detail along a pole's row, relative to that of the rows around the horizon
HALF_ASPECT_MAX = 1.4  # A half sphere has poles too, but it is square.
BLACK_LEVEL, CIRCLE_MARGIN = 32, 1.15  # Beyond this multiple of its radius, the surround of a fisheye is that dark.


def detect_layout(image: UInt8) -> Layout | None:
    """Return what a gray or RGB image shows; None if it is too plain to tell. A cube map or a flat image is "other"."""
    small = cv2.resize(image, SIZE_PX, interpolation=cv2.INTER_AREA).astype(np.float32)
    # The edges keep their own columns, which are nearer to each other than averaged ones.
    small[:, [0, -1]] = cv2.resize(image[:, [0, -1]], (2, len(small)), interpolation=cv2.INTER_AREA)
    gray = small.mean(axis=2) if small.ndim == 3 else small
    if _shows_two_circles(gray):
        return "fisheyes"
    down, across = (gray - cv2.blur(gray, window) for window in ((1, DETAIL_PX), (DETAIL_PX, 1)))
    if all(_correlation(*np.vsplit(detail, 2)) > ALIKE_EYES for detail in (across, down)):
        return "top and bottom"
    if _correlation(*np.hsplit(across, 2)) > ALIKE:
        return "side by side"
    height, width = gray.shape
    seam = _correlation(down[:, 0], down[:, -1])
    horizon_detail = across[height // 4 : -height // 4].std()
    has_poles = max(across[0].std(), across[-1].std()) < POLE_CONTRAST * horizon_detail
    # A level horizon, a bar or a caption makes the edges alike too, but no more than other distant columns.
    distant = np.fmax.reduce([0, *(_correlation(down[:, x], down[:, -x]) for x in (width // 16, width // 8))])
    if has_poles and seam > ALIKE and 1 - seam < (1 - distant) / 3:
        return "equirect"
    may_be_half = image.shape[1] < HALF_ASPECT_MAX * len(image)
    return "other" if seam < ALIKE and (may_be_half or not has_poles) else None


def _correlation(first: Float32, second: Float32) -> float:
    """Return the correlation of two high-pass images; NaN if both are plain."""
    energy = (np.mean(first**2) + np.mean(second**2)) / 2
    return float(np.mean(first * second) / energy) if energy > DETAIL_LEVELS_MIN**2 else np.nan


def _shows_two_circles(gray: Float32) -> bool:
    """Return whether each half of the image is a disc on black, which is bright out to its top and bottom."""
    y, x = 2 * (np.indices(gray.shape) % len(gray) + 0.5) / len(gray) - 1
    radius = np.hypot(x, y)
    caps = (radius < 1 / CIRCLE_MARGIN) & (np.abs(y) > 0.6)
    return bool(np.quantile(gray[radius > CIRCLE_MARGIN], 0.9) < BLACK_LEVEL < np.quantile(gray[caps], 0.6) / 1.5)
