"""Measure the invented area of each output frame: the part that shows no recorded frame, and is black in its mask."""

from threading import Lock

import cv2
import numpy as np

from stabilize.core import Float32, StablePath
from stabilize.rendering.compose import Composed, Composer
from stabilize.rendering.fill.mask import WEIGHT_MIN


class InventedArea:
    """Records the invented fraction of the output for each frame of a path, if it shows neighbouring frames."""

    def __init__(self, path: StablePath, *, borrows: bool = False) -> None:
        self.fractions: Float32 = np.full(len(path.timeline), np.nan, np.float32)
        """(n,) the largest fraction among the outputs of each source frame; NaN if none was measured."""
        self._shows_neighbours, self._lock = path.border == "fill" or borrows, Lock()

    def measure(self, composer: Composer) -> Composer:
        """Wrap the composer of one view so that its frames are measured."""

        def record(composed: Composed) -> None:
            weights, index = composed.weights, composed.window.centre.index
            fraction = 0.0 if weights is None else invented_fraction(weights[..., 1])
            with self._lock:
                self.fractions[index] = np.fmax(self.fractions[index], fraction)

        return composer.then(record) if self._shows_neighbours else composer


def invented_fraction(coverage: Float32) -> float:
    """Return the invented fraction of a frame, from its coverage by recorded frames on a node grid (rows, cols)."""
    of_cells = cv2.blur(coverage, (2, 2))[1:, 1:]
    return float(np.count_nonzero(of_cells < WEIGHT_MIN) / of_cells.size)
