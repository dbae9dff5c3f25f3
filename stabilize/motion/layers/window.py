"""What the classifier and the rules know of a few seconds of a shot.

There are m steps (`layers.cell_flow`) and c cells.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float32
from stabilize.motion.layers.cell_flow import Cells, Flow, affine_flow, flow_and_weight
from stabilize.motion.layers.features import CellGraph, describe_cells

BEST_FRACTION = 0.05  # The classifier is trained to take at least this fraction of the cells for background.


@dataclass(frozen=True, slots=True)
class Window:
    """The matches of consecutive steps, and their features."""

    grid: tuple[int, ...]
    """The rows and columns of the cells."""
    flow: Flow
    """(m, c) displacement of each match in px."""
    weight: Float32
    """(m, c) its weight, which is never quite 0."""
    graph: CellGraph

    def best(self, probability: Float32) -> float:
        """Return the probability (c,) that the most probable of the tracked cells reach."""
        return float(np.quantile(probability[self.graph.anchors], 1 - BEST_FRACTION))

    def layer_flow(self, probability: Float32) -> Flow:
        """Return the affine motion (m, c) of the layer that each cell shows with a probability (c,)."""
        return affine_flow(self.flow, self.weight * probability**3, self.grid)

    def shaking_fraction(self, noise_px: float) -> Float32:
        """Return the fraction (c,) of the time in which each cell accelerates by more than the noise."""
        accelerates = np.abs(np.diff(self.flow, axis=0)) > noise_px
        return np.asarray(np.average(accelerates, 0, self.weight[1:] * self.weight[:-1]))


def describe_window(steps: Cells, coherence: Float32) -> Window:
    """Describe steps (m, rows, cols) as `describe_cells` takes them."""
    return Window(steps.shape[1:], *flow_and_weight(steps), describe_cells(steps, coherence))
