"""Point matches between adjacent frames, which a `Motion` keeps for gyro synchronisation and depth estimation."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core.checks import check_array, require, require_all

COORDINATE_UNITS_MAX = 16.0  # largest valid coordinate; a generous limit, as those inside the frame are at most 1


@dataclass(frozen=True, slots=True)
class Matches:
    """The m points that were tracked into the next frame, to which the motion was fitted."""

    pair: NDArray[np.int64]
    """(m,) ascending: match i lies between frames pair[i] and pair[i] + 1."""
    prev_unit: NDArray[np.float32]
    """(m, 2) in the earlier frame, unit frame."""
    next_unit: NDArray[np.float32]
    """(m, 2) in the later frame, unit frame."""
    weight: NDArray[np.float32]
    """(m,) confidence of the tracker or optical flow, above 0 and up to 1. Coarse or poor matches have less than 1."""

    def __post_init__(self) -> None:
        m = len(self.pair)
        check_array(self.pair, "pair", np.int64, (m,))
        ascends = bool(np.all(self.pair[1:] >= self.pair[:-1])) and not (m and self.pair[0] < 0)
        require(ascends, "pair must ascend from 0")
        for name, most in (("prev_unit", COORDINATE_UNITS_MAX), ("next_unit", COORDINATE_UNITS_MAX), ("weight", 1.0)):
            values = getattr(self, name)
            check_array(values, name, np.float32, (m,) if name == "weight" else (m, 2))
            require_all(np.abs(values) <= most, f"{name} must be finite, and at most {most:g}")
        require_all(self.weight > 0, "weight must be above 0")

    def __len__(self) -> int:
        return len(self.pair)


def no_matches() -> Matches:
    """Return an empty set of matches."""
    none = np.zeros((0, 2), np.float32)
    return Matches(np.zeros(0, np.int64), none, none, none[:, 0])
