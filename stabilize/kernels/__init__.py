"""Compiled inner loops: what OpenCV, numpy and scipy compute, in a fraction of their time.

They need a C compiler at installation and a processor with AVX2 or NEON. Whoever calls one asks `USED` first, or
`takes` for planes, and the library otherwise; the two differ by rounding.

The kernels wrap the few SIMD operations that they need themselves, because Highway and xsimd need C++.
"""

import os
from typing import Any

import numpy as np
from numpy.typing import NDArray

INTERFACE = 20  # raised with that of module.c when a signature changes: a checkout may hold an older build

WANTED = os.environ.get("STABILIZE_KERNELS", "").lower() not in {"off", "0", "no", "false"}
LOAD_ERROR: ImportError | None = None  # status.py explains it

try:
    import stabilize.kernels._compiled as compiled
except ImportError as error:
    USED, LOAD_ERROR = False, error
else:
    USED = WANTED and getattr(compiled, "INTERFACE", None) == INTERFACE

__all__ = ["USED", "compiled", "takes"]


def takes(*planes: NDArray[Any], deep: bool = False) -> bool:
    """Whether the kernels are there, and are made for such planes: of 8 bits, or in 16 if `deep`."""
    return USED and all(
        plane.dtype == (np.uint16 if deep else np.uint8)
        and plane.flags.aligned
        and plane.strides[1:] == (plane.itemsize,)
        and plane.shape[1] >= compiled.LANES
        and max(plane.shape) + 2 * compiled.BORDER <= compiled.SIDE_MAX
        for plane in planes
    )
