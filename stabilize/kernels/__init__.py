"""Compiled inner loops for warping, corners and Lucas-Kanade: what OpenCV computes, in a fraction of its time.

They need a C compiler at installation and a processor with AVX2. Whoever calls one asks `takes` first, and OpenCV
otherwise; the two differ by rounding.
"""

from __future__ import annotations

import os
from typing import Any

import numpy as np
from numpy.typing import NDArray

try:
    from stabilize.kernels import _compiled as compiled
except ImportError:
    USED = False
else:
    USED = os.environ.get("STABILIZE_KERNELS") != "off"

__all__ = ["USED", "compiled", "takes"]


def takes(*planes: NDArray[Any]) -> bool:
    """Whether the kernels are there, and are made for such planes."""
    return USED and all(
        plane.dtype == np.uint8
        and plane.strides[1:] == (1,)
        and plane.shape[1] >= compiled.LANES
        and max(plane.shape) + 2 * compiled.BORDER <= compiled.SIDE_MAX
        for plane in planes
    )
