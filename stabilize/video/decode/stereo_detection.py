"""Recognise the two views of a 3-D video in an image, for files whose metadata does not state a stereo layout.

Each of a few patches must have exactly one twin: half a frame away, in the same rows of the other view. Tiles, stripes
and horizons also match there, but they match elsewhere just as well.
"""

from itertools import product
from typing import Literal

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.video.frame import Plane

type Views = Literal["side by side", "top and bottom", "single"]
SIZE_PX = 192, 96  # at which an image is examined
PATCH_PX = 16
PATCH_XS, PATCH_YS = (8, 30, 52, 72), (4, 28)  # within a quarter
QUARTERS = (0, 0), (0, SIZE_PX[1] // 2), (SIZE_PX[0] // 2, 0)  # They cover the first view of both layouts.
DETAIL_SIGMA_PX = 2.0  # Only finer structure counts, because any two parts of a smooth gradient are alike.
DETAIL_LEVELS_MIN = 1.5  # RMS of that structure below which a patch is plain
DISPARITY_MAX_PX, MISALIGNMENT_MAX_PX = 8, 1  # horizontal and vertical
TWIN_CORRELATION_MIN = 0.7
TWIN_MARGIN = 0.08  # by which the twin's correlation exceeds that of every other place
PATCHES_MIN = 3  # with detail in a quarter; more than half of them need a twin


def detect_views(luma: Plane, extra_bits: int = 0) -> Views | None:
    """Return the views that a gray image with 8 + `extra_bits` bits shows, or None if it is too plain to tell."""
    small = cv2.resize(luma, SIZE_PX, interpolation=cv2.INTER_AREA).astype(np.float32) / (1 << extra_bits)
    detail = np.asarray(small - cv2.GaussianBlur(small, (0, 0), DETAIL_SIGMA_PX), np.float32)
    # Every quarter with detail must agree, because two feeds can share a caption, and a mosaic can repeat one feed.
    found: Views | None = None
    for left, top in QUARTERS:
        views = _views_of_quarter(detail, left, top)
        if views == "single" or (views and found and views != found):
            return "single"
        found = views or found
    return found


def _views_of_quarter(detail: Float32, left: int, top: int) -> Views | None:
    """Return the views that most patches of the quarter with this top left corner show, or None if it is too plain."""
    corners = ((left + x, top + y) for x, y in product(PATCH_XS, PATCH_YS))
    detailed = [(x, y) for x, y in corners if _patch(detail, x, y).std() >= DETAIL_LEVELS_MIN]
    if len(detailed) < PATCHES_MIN:
        return None
    twins = [_find_twin(detail, x, y) for x, y in detailed]
    commonest = max(twins, key=twins.count)
    return commonest if 2 * twins.count(commonest) > len(twins) else "single"


def _patch(detail: Float32, x: int, y: int) -> Float32:
    return detail[y : y + PATCH_PX, x : x + PATCH_PX]


def _find_twin(detail: Float32, x: int, y: int) -> Views:
    """Return the layout that explains the only good match of the patch with this top left corner."""
    correlation = np.asarray(cv2.matchTemplate(detail, _patch(detail, x, y), cv2.TM_CCOEFF_NORMED), np.float32)
    _erase_peak(correlation, x, y)
    _, best, _, (twin_x, twin_y) = cv2.minMaxLoc(correlation)
    _erase_peak(correlation, twin_x, twin_y)
    if best < max(TWIN_CORRELATION_MIN, float(correlation.max()) + TWIN_MARGIN):
        return "single"
    width, height = SIZE_PX
    offsets: dict[Views, tuple[int, int]] = {"side by side": (width // 2, 0), "top and bottom": (0, height // 2)}
    for views, (across, down) in offsets.items():
        if abs(abs(twin_x - x) - across) <= DISPARITY_MAX_PX and abs(abs(twin_y - y) - down) <= MISALIGNMENT_MAX_PX:
            return views
    return "single"


def _erase_peak(correlation: Float32, x: int, y: int) -> None:
    radius = PATCH_PX // 4
    correlation[max(y - radius, 0) : y + radius + 1, max(x - radius, 0) : x + radius + 1] = 0
