"""Which foreground counts as swaying: what goes to and fro by itself, but neither parallax nor what passes."""

import numpy as np
import pytest

from stabilize.motion.layers.cell_flow import CELL
from stabilize.motion.layers.rules import discount_sway, find_sway
from stabilize.motion.layers.window import describe_window
from stabilize.motion.parameters import PARAMETERS

STEPS, ROWS, COLS = 72, 12, 20
TIME = np.arange(STEPS)[:, None, None]
CAMERA_FLOW = 4 * np.exp(0.35j * TIME)
IS_NEAR = np.indices((ROWS, COLS))[0] >= 8


def sway_and_inertia(relative_flow):
    steps = np.zeros((STEPS, ROWS, COLS), CELL)
    steps["flow"], steps["weight"] = CAMERA_FLOW + IS_NEAR * relative_flow, 1
    background = np.where(IS_NEAR, 0.1, 0.95).astype(np.float32).ravel()
    window = describe_window(steps, np.zeros((2, ROWS, COLS), np.float32))
    return np.array(find_sway(window, background, PARAMETERS.classifier))[:, IS_NEAR.ravel()]


@pytest.mark.parametrize(
    ("relative_flow", "expected"),
    [(2 * np.sin(0.8 * TIME), 1), (0.5 * CAMERA_FLOW, 0), (2 + 0 * TIME, 0)],
    ids=["flutter", "parallax", "train"],
)
def test_only_what_reverses_out_of_step_with_the_camera_sways(relative_flow, expected):
    assert sway_and_inertia(relative_flow)[0] == pytest.approx(expected, abs=0.05)


@pytest.mark.parametrize(
    ("relative_flow", "expected"),
    [
        (2 * np.sin(0.2 * TIME + 1), 1),
        (2 * np.sin(1.2 * TIME + np.arange(ROWS)[:, None]), 0),
        (np.random.default_rng(0).normal(0, 0.3, (STEPS, ROWS, COLS)), 0),
    ],
    ids=["plants", "jello", "noise"],
)
def test_jello_and_noise_have_no_inertia(relative_flow, expected):
    assert sway_and_inertia(relative_flow)[1] == pytest.approx(expected, abs=0.05)


@pytest.mark.parametrize(("background_weight", "expected"), [(1, 0), (0, 1)], ids=["visible", "hidden"])
def test_what_sways_counts_only_while_the_background_is_hidden(background_weight, expected):
    weight = background_weight * ~IS_NEAR.ravel()
    factor = discount_sway(IS_NEAR.astype(np.float32), weight, PARAMETERS.classifier).reshape(ROWS, COLS)
    assert (factor[IS_NEAR] == expected).all() and (factor[:7] == 1).all()
