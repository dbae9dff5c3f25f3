"""What the published scripts overlook: the area that an output retains, its zoom, and its black borders."""

from collections.abc import Sequence

import numpy as np

from stabilize.metrics.inputs.scene import BAR_STEP_MIN, BLACK_MAX
from stabilize.metrics.opencv import cv2
from stabilize.metrics.papers.sift import Matrix
from stabilize.metrics.protocols import BORDERS_NOTE, UNCROPPED_MODES, ZOOMED_NOTE
from stabilize.metrics.robust.geometry import crop
from stabilize.metrics.video import Gray, Size

# Each limit is the amount that hides about 0.01 of the frame from a script.
ZOOM_MAX = 1.02
BLACK_BORDER_MAX = 0.01  # mean fraction of the output's area
OUTLIER_PERCENTILES = (5, 95)  # zooms beyond these are clipped, because a wrong match can have any scale
DETERMINANT_MIN = 1e-9  # of a homography that can be inverted


def retained_area(B_out_in: Sequence[Matrix], out_size: Size, in_size: Size) -> float | None:
    """Return the mean fraction of the input's area that lies inside the output; None without a valid homography."""
    crops = (crop(B, in_size, out_size) for B in _invertible(B_out_in))
    areas = [found.visible for found in crops if found is not None]
    return float(np.mean(areas)) if areas else None


def black_border(out: Gray, ref: Gray, B_out_in: Matrix) -> float:
    """Return the fraction of the output that is outside the input and black, where the input's edge is not dark."""
    size = out.shape[::-1]
    is_outside = cv2.warpPerspective(np.ones_like(ref), B_out_in, size, flags=cv2.INTER_NEAREST) == 0
    extended = cv2.warpPerspective(ref, B_out_in, size, flags=cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE)
    return float(np.mean(is_outside & (out <= BLACK_MAX) & (extended > BLACK_MAX + BAR_STEP_MIN)))


def protocol_notes(
    mode: str, B_out_in: Sequence[Matrix], black_borders: Sequence[float], out_size: Size, in_size: Size
) -> tuple[str, ...]:
    """Return a note if the output is not of the kind that the mode's script expects."""
    if mode in UNCROPPED_MODES:
        return (ZOOMED_NOTE,) if mean_zoom(B_out_in, out_size, in_size) > ZOOM_MAX else ()
    return (BORDERS_NOTE,) if black_borders and np.mean(black_borders) > BLACK_BORDER_MAX else ()


def mean_zoom(B_out_in: Sequence[Matrix], out_size: Size, in_size: Size) -> float:
    """Return the mean linear magnification of the output, relative to the frame sizes; 1 if it is unknown.

    A camera rotation magnifies the input's centre as much as it shrinks what arrives at the output's centre, so the
    geometric mean of both magnifications responds only to zoom.
    """
    size_ratio = (out_size[0] * out_size[1]) / (in_size[0] * in_size[1])
    zooms = []
    for B in _invertible(B_out_in):
        B_in_out = np.asarray(np.linalg.inv(B), np.float64)
        area_scale = np.sqrt(area_magnification(B, in_size) / area_magnification(B_in_out, out_size))
        zooms.append(float(np.sqrt(area_scale / size_ratio)))
    if not zooms:
        return 1.0
    low, high = np.percentile(zooms, OUTLIER_PERCENTILES)
    return float(np.clip(zooms, low, high).mean())


def area_magnification(H: Matrix, size: Size) -> float:
    """Return the factor by which a homography magnifies areas at the centre of a frame."""
    depth = float(H[2] @ np.array([size[0] / 2, size[1] / 2, 1]))
    return abs(float(np.linalg.det(H))) / max(abs(depth) ** 3, DETERMINANT_MIN)


def _invertible(homographies: Sequence[Matrix]) -> list[Matrix]:
    return [H for H in homographies if np.isfinite(H).all() and abs(np.linalg.det(H)) > DETERMINANT_MIN]
