"""Draw text, lines, dots and tints on RGB images, in place."""

from functools import lru_cache

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, UInt8

type Rgb = tuple[int, int, int]
BACKGROUND: Rgb = (24, 26, 30)
WHITE: Rgb = (245, 245, 245)
YELLOW: Rgb = (255, 225, 50)
RED: Rgb = (255, 70, 70)
FONT_PX, LINE_PX, BASELINE_PX = 14, 20, 15
STROKE_FONT_SCALE = 0.4  # at which text is about as wide as at FONT_PX
SUBPIXEL_BITS = 4
COORDINATE_PX_MAX = 1 << 14  # OpenCV's fixed-point arithmetic overflows far outside an image
TINT_OPACITY = 0.35


def blank(width: int, height: int, colour: Rgb = BACKGROUND) -> UInt8:
    """Return an image of one colour."""
    return np.tile(np.full((1, width, 3), colour, np.uint8), (height, 1, 1))


def paste(image: UInt8, part: UInt8, x: int, y: int) -> None:
    """Copy `part` to a position that is not negative; what does not fit is cut off."""
    area = image[y : y + part.shape[0], x : x + part.shape[1]]
    area[:] = part[: area.shape[0], : area.shape[1]]


@lru_cache(maxsize=1024)
def _word(word: str, bold: bool) -> UInt8:
    """Return the image of a word and the following space. Most words recur in every frame."""
    image = blank(FONT_PX * (len(word) + 1), LINE_PX)
    if not hasattr(cv2, "FontFace"):  # OpenCV 4 has only stroke fonts
        font, scale = cv2.FONT_HERSHEY_DUPLEX if bold else cv2.FONT_HERSHEY_SIMPLEX, STROKE_FONT_SCALE
        cv2.putText(image, word, (0, BASELINE_PX), font, scale, WHITE, 1, cv2.LINE_AA)
        return image[:, : cv2.getTextSize(f"{word} ", font, scale, 1)[0][0]]
    (end, _), _ = cv2.putText(
        image, f"{word} ", (0, BASELINE_PX), WHITE, cv2.FontFace("sans"), FONT_PX, 700 if bold else 400
    )
    return image[:, :end]


def words(text: str, bold: bool = False) -> list[UInt8]:
    """Return an image of each word, for `draw_wrapped`."""
    return [_word(word, bold) for word in text.split()]


def draw_wrapped(image: UInt8, pieces: list[UInt8]) -> int:
    """Place images of one line's height from left to right, in as many lines as they need. Returns their height."""
    x = y = 0
    for piece in pieces:
        if x and x + piece.shape[1] > image.shape[1]:
            x, y = 0, y + LINE_PX
        paste(image, piece, x, y)
        x += piece.shape[1]
    return y + LINE_PX if pieces else 0


def draw_lines(image: UInt8, lines_px: Float, colour: Rgb, thickness: int = 1) -> None:
    """Draw k polylines (k, points, 2) with sub-pixel precision."""
    fixed_point = np.rint(lines_px.clip(-COORDINATE_PX_MAX, COORDINATE_PX_MAX) * (1 << SUBPIXEL_BITS))
    cv2.polylines(
        image, list(fixed_point.astype(np.int32, order="C")), False, colour, thickness, cv2.LINE_AA, SUBPIXEL_BITS
    )


def _offsets(radius_min: float, radius_max: float) -> NDArray[np.intp]:
    """Return the offsets (p, 2) of the pixels between two radii."""
    grid = np.mgrid[-4:5, -4:5].reshape(2, -1).T
    radius = np.hypot(*grid.T)
    return np.asarray(grid[(radius >= radius_min) & (radius <= radius_max)])


DOT, RING, DISC = _offsets(0, 2.5), _offsets(2.1, 3.7), _offsets(0, 4.3)


def draw_markers(image: UInt8, points_px: Float, colours: UInt8, marker: NDArray[np.intp]) -> None:
    """Stamp a marker, such as DOT, on a contiguous image at points (k, 2) in their colours (k, 3)."""
    height, width, _ = image.shape
    x, y = np.rint(points_px).astype(np.intp).T[..., None] + marker.T[:, None]
    pixels = image.view("V3").reshape(-1)  # a whole pixel per element is several times faster to index
    pixels[y.clip(0, height - 1) * width + x.clip(0, width - 1)] = np.ascontiguousarray(colours).view("V3")


def tint(image: UInt8, mask: NDArray[np.bool_], colour: Rgb, opacity: float = TINT_OPACITY) -> None:
    """Blend a colour into the pixels of a mask (height, width)."""
    if mask.any():
        tinted = cv2.addWeighted(image, 1 - opacity, blank(image.shape[1], image.shape[0], colour), opacity, 0)
        cv2.copyTo(tinted, mask.view(np.uint8), image)
