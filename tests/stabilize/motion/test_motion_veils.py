"""The features that tell a veil, through which the scene's shading is seen, from an opaque layer."""

import numpy as np
import pytest

from stabilize.motion.layers.cell_flow import CELL
from stabilize.motion.layers.enclosure import describe_enclosure
from stabilize.motion.tracking.corners import CELL_PX

STEPS, ROWS, COLS = 40, 12, 20
TIME = np.arange(STEPS)[:, None, None]
SCENE_FLOW, FRONT_FLOW = np.exp(0.3j * TIME), -1.5 * np.exp(0.5j * TIME)
Y, X = CELL_PX * np.indices((ROWS, COLS))
IS_FRONT = 0.6 * X.max() > X  # where the matches follow the front layer


def describe(shading_flow):
    """Return the features of cells whose gray levels move with a flow (m, rows, cols)."""

    def level(offset):
        return 100 + 40 * np.sin((X - offset.real) / (2 * CELL_PX)) + 40 * np.cos((Y - offset.imag) / (2 * CELL_PX))

    steps = np.zeros((STEPS, ROWS, COLS), CELL)
    steps["flow"], steps["weight"] = np.where(IS_FRONT, FRONT_FLOW, SCENE_FLOW), 1
    steps["level"] = level(0 * shading_flow)
    steps["change"] = level(shading_flow) - steps["level"]
    first = np.broadcast_to(FRONT_FLOW, steps.shape).reshape(STEPS, -1).astype(np.complex64)
    return {name: values.reshape(ROWS, COLS) for name, values in describe_enclosure(steps, first).items()}


@pytest.mark.parametrize("is_veil", [False, True])
def test_the_shading_of_a_veil_moves_with_the_scene_and_that_of_an_opaque_layer_with_itself(is_veil):
    features = describe(np.where(IS_FRONT & (not is_veil), FRONT_FLOW, SCENE_FLOW))
    own_sign, front, scene = -1 if is_veil else 1, (6, 4), (6, 16)
    for name in ("nearby_shading_agreement", "layer_shading_agreement"):
        assert own_sign * features[name][front] > 0.5
        assert features[name][scene] > 0.5
    assert features["other_shading_agreement"][front] < -0.5
    assert own_sign * features["other_shading_agreement"][scene] < -0.5
