"""The test for swapped videos in the published modes, whose own scores show neither shake nor a wider view."""

from collections.abc import Sequence

import numpy as np

from stabilize.metrics.papers.framing import area_magnification
from stabilize.metrics.papers.sift import Matrix
from stabilize.metrics.swap import swap_notes
from stabilize.metrics.video import Size


def published_swap_notes(
    B_out_in: Sequence[Matrix], T_out: Sequence[Matrix], T_in: Sequence[Matrix], out_size: Size, in_size: Size
) -> tuple[str, ...]:
    """Return `swap_notes` for the homographies from input to output, and between the frames of each video."""
    if not B_out_in:
        return ()
    with np.errstate(all="ignore"):  # a failed estimate may be singular
        magnification = np.median([area_magnification(B, in_size) for B in B_out_in])
        area_ratio = float(np.prod(out_size) / np.prod(in_size) / magnification)
        return swap_notes(area_ratio, _jitter(T_out, out_size), _jitter(T_in, in_size))


def _jitter(steps: Sequence[Matrix], size: Size) -> float | None:
    """Return the median acceleration of the frame's centre, as a fraction of the long side per frame squared."""
    if len(steps) < 2:
        return None
    moved = np.array(steps) @ (size[0] / 2, size[1] / 2, 1)
    return float(np.median(np.linalg.norm(np.diff(moved[:, :2] / moved[:, 2:], axis=0), axis=1))) / max(size)
