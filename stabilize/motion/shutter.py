"""Whether two groups of matches are one scene that a rolling shutter has bent.

No homography fits such a pair, so its top and its bottom seem to move apart. But the motion changes smoothly from line
to line, while that of an object ends at its outline.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float
from stabilize.motion.hypotheses import POINTS_MIN, THRESHOLD_PX, Found, Hypothesis

DEGREE = 3  # of the shift over the lines; a higher one begins to follow outlines
HELD_MIN = 0.94  # share of a group: from .97 in bent pictures, up to .91 in disputes of real clips and foregrounds


def is_one_scene(found: Found, one: Hypothesis, other: Hypothesis) -> bool:
    """Whether one motion that varies with the row, or with the column, holds nearly all matches of each group."""
    groups = one.support, other.support
    if min(group.sum() for group in groups) < POINTS_MIN:
        return False
    both, moved = one.support | other.support, found.next - found.prev
    x, y = ((found.prev - found.prev.mean(axis=0)) / np.ptp(found.prev)).astype(np.float64).T
    for terms in (_terms(y, x), _terms(x, y)):
        fitted = terms @ np.linalg.lstsq(terms[both], moved[both], rcond=None)[0]
        held = np.linalg.norm(moved - fitted, axis=1) < THRESHOLD_PX * found.coarseness
        if all(held[group].mean() > HELD_MIN for group in groups):
            return True
    return False


def _terms(line: Float, along: Float) -> Float:
    """(k, n): a turn of the camera moves the points of a line by a parabola, which changes from line to line."""
    return np.column_stack([along[:, None] ** power * np.vander(line, DEGREE + 1 - power) for power in range(3)])
