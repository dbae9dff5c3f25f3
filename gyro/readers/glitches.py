"""Single samples of a rate that jump out of their neighbours: a bit lost on the way, not a turn of the camera."""

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.log import Float
from stabilize.gyro.readers.clock import row_chunks

JUMP_MIN_RAD_S = 1.0
JUMP_MIN_RATIO = 12.0  # over the bend that nine in ten samples stay below
NEIGHBOURS_APART_MAX = 0.25  # of the jump


def repaired(rate_rad_s: Float) -> tuple[Float, NDArray[np.intp]]:
    """Return the rates (n, 3) with each glitch replaced by the mean of its neighbours, and which samples those were."""
    if len(rate_rad_s) < 3:
        return rate_rad_s, np.zeros(0, np.intp)
    before, after = rate_rad_s[:-2], rate_rad_s[2:]
    jump = np.empty(len(before))
    for rows in row_chunks(len(jump)):
        jump[rows] = np.linalg.norm(rate_rad_s[1:-1][rows] - (before[rows] + after[rows]) / 2, axis=1)
    least = max(JUMP_MIN_RAD_S, JUMP_MIN_RATIO * float(np.quantile(jump, 0.9)))
    large = np.flatnonzero(jump > least)
    found = large[np.linalg.norm(after[large] - before[large], axis=1) < NEIGHBOURS_APART_MAX * jump[large]]
    if not len(found):
        return rate_rad_s, found
    out = rate_rad_s.copy()
    out[found + 1] = (before[found] + after[found]) / 2
    return out, found + 1
