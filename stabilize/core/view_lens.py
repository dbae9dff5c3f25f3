"""The lens through which a crop turns the view. `geometry.turn` has its mathematics."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core.arrays import Float


@dataclass(frozen=True, slots=True)
class ViewLens:
    """The lens of each of n frames, in the unit frame.

    The point p looks along the ray (p, f (1 - distortion |p|^2)). This is the division model (Fitzgibbon 2001).
    """

    curvature: Float
    """(n,) 1 / f^2. With 0 and no distortion, a turn is a plain shift."""
    distortion: Float
    """(n,) 0 for a pinhole, and a third of the curvature for an equidistant fisheye."""
    gain: Float
    """(n, 2) how far a small turn moves the frame on average, in x and in y, for each unit that it moves the centre."""
    slide: NDArray[np.complex128]
    """(n,) the part x + iy of the crop's shift that slides the window instead, as to reframe a subject."""

    def __getitem__(self, frames: slice | NDArray[np.intp]) -> ViewLens:
        return ViewLens(self.curvature[frames], self.distortion[frames], self.gain[frames], self.slide[frames])

    def repeated(self, count: int) -> ViewLens:
        """Return the lens of the first frame for `count` frames."""
        return self[np.zeros(count, np.intp)]

    def only_in(self, is_kept: NDArray[np.bool_]) -> ViewLens | None:
        """Return the lens with which only some frames (n,) turn, and the others shift; None if none turns."""
        gain = np.where(is_kept[:, None], self.gain, 1.0)
        lens = ViewLens(is_kept * self.curvature, is_kept * self.distortion, gain, self.slide)
        return lens if lens.curvature.any() else None
