"""The features of the layer classifier, and the choice between two layers that it leaves open."""

import numpy as np
import pytest

from stabilize.motion.layers.cell_flow import CELL
from stabilize.motion.layers.classifier import bundled_weights
from stabilize.motion.layers.features import FEATURE_NAMES, NOISE_PX, describe_cells
from stabilize.motion.layers.parameters import DoubtParameters
from stabilize.motion.layers.rules import prefer_calm_layer
from stabilize.motion.tracking.corners import CELL_PX


def test_every_input_of_the_classifier_has_its_own_name():
    weights_without_bias = bundled_weights()[0][:-1]
    assert len(FEATURE_NAMES) == len(set(FEATURE_NAMES)) == len(weights_without_bias)


def test_the_named_columns_describe_a_logo_in_a_pan():
    steps = np.zeros((10, 6, 8), CELL)
    steps["weight"] = 1
    steps["flow"] = 3
    steps["flow"][:, 0, 0] = 0
    features = describe_cells(steps, np.zeros((2, 6, 8), np.float32)).features
    logo = dict(zip(FEATURE_NAMES, features[0], strict=True))
    scene = dict(zip(FEATURE_NAMES, features[20], strict=True))

    still = pytest.approx(np.log(NOISE_PX), abs=0.01)
    moving = pytest.approx(np.log(3 + NOISE_PX), abs=0.01)
    assert (logo["own_speed"], logo["residual_speed"], logo["resting_fraction"]) == (still, moving, 1)
    assert (scene["own_speed"], scene["residual_speed"], scene["resting_fraction"]) == (moving, still, 0)
    assert (scene["own_lateral_speed"], scene["own_acceleration"]) == (still, still)
    assert logo["velocity_group_size"] < 0.2 and scene["velocity_group_size"] > 0.9


INNER, OUTER = 5 * 16 + 8, 0  # the indices of a cell of each layer


def inner_layer(carries_outline, outer_weight=1.0):
    """Describe a rectangle whose content swings by two cells, within a still surround."""
    position_px = 2 * CELL_PX * np.sin(np.arange(49) / 4)
    row, col = np.indices((10, 16))
    centre = 7.5 + carries_outline * position_px[:-1, None, None] / CELL_PX
    is_inside = (np.abs(col - centre) < 4) & (np.abs(row - 4.5) < 3)
    steps = np.zeros(is_inside.shape, CELL)
    steps["weight"] = np.where(is_inside, 1, outer_weight)
    steps["flow"] = is_inside * np.diff(position_px)[:, None, None]
    return describe_cells(steps, np.zeros((2, 10, 16), np.float32))


@pytest.mark.parametrize(("carries_outline", "sign"), [(True, 1), (False, -1)], ids=["object", "screen"])
def test_the_outline_is_found_to_move_with_the_layer_in_front(carries_outline, sign):
    graph = inner_layer(carries_outline)
    outline, enclosure = graph.feature("outline_by_matches"), graph.feature("min_enclosure")
    assert sign * outline[INNER] > 0.5 and sign * outline[OUTER] < -0.5
    assert enclosure[INNER] > 0.5 and enclosure[OUTER] == 0


@pytest.mark.parametrize(
    ("inner", "outer", "outer_weight", "amount"),
    [(0.55, 0.45, 1, 1), (0.95, 0.05, 1, 0), (0.95, 0.95, 1, 0), (0.55, 0.45, 0.15, 0)],
    ids=["open", "mount", "parallax", "faint"],
)
def test_the_calmer_layer_is_preferred_only_in_doubt(inner, outer, outer_weight, amount):
    graph = inner_layer(carries_outline=False, outer_weight=outer_weight)
    background = np.where(graph.feature("resting_fraction") > 0.5, outer, inner)
    log_odds, doubt = prefer_calm_layer(graph, background, max(inner, outer), DoubtParameters())
    assert doubt == pytest.approx(amount, abs=0.01)
    assert (np.sign(log_odds[[OUTER, INNER]]) == (amount, -amount)).all()
