"""Where either of two layers could be the background, prefer the calmer one if it surrounds the other.

A screen or an object in the scene has the camera's shake and its own, so the calmer layer has the shake that both
share, and removing that harms neither. Inside a rigid frame it is none, and the video stays as it was.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float32
from stabilize.motion.layers.cell_flow import TINY
from stabilize.motion.layers.features import CellGraph
from stabilize.motion.layers.parameters import DoubtParameters


@dataclass(frozen=True, slots=True)
class Doubt:
    """The choice between the two main layers of a window with c cells."""

    amount: float
    """From 0 to 1, how open the classifier has left it."""
    log_odds: Float32
    """(c,) what to add to each cell's log odds of background."""


def weigh_doubt(graph: CellGraph, background: Float32, best: float, parameters: DoubtParameters) -> Doubt:
    """Compare the layers of `layers.enclosure`, given the probability (c,) of background, and its `best` values."""
    side = graph.feature("layer_side")
    membership = np.array([side, -side]).clip(0) ** 2
    area = membership.mean(axis=1)
    weight = membership * graph.feature("tracking_weight") + TINY**2
    weight /= weight.sum(axis=1, keepdims=True)
    log_shake = weight @ (graph.feature("layer_acceleration") + graph.feature("layer_sway_speed")) / 2
    calm, shaky = np.argsort(log_shake)
    probability = weight @ background

    are_distinct = np.interp(area.min(), parameters.area_range, (0, 1))
    are_distinct *= np.interp(np.exp(log_shake[shaky] - log_shake[calm]), parameters.shake_ratio_range, (0, 1))
    is_calm_plausible = np.interp(probability[calm] / (probability.sum() + TINY), parameters.plausible_range, (0, 1))
    # Faint matches that stand still may be blocks that an encoder has left in place.
    calm_weight = weight[calm] @ graph.feature("tracking_weight") ** 2
    is_calm_plausible *= np.interp(calm_weight, parameters.match_weight_range, (0, 1))
    # A screen or an object has the scene on both sides. A calm layer along one edge is more likely a dashboard.
    is_calm_plausible *= np.interp(weight[shaky] @ graph.feature("max_enclosure"), parameters.enclosure_range, (0, 1))
    is_unsure = np.interp(best, parameters.sure_range, (1, 0))
    amount = float(are_distinct * is_calm_plausible * is_unsure)
    return Doubt(amount, amount * parameters.log_odds * (membership[calm] - membership[shaky]))
