"""Matches are divided between a rider and the scene where both share their cells. Flows are px per step."""

import numpy as np
import pytest

from stabilize.motion.layers.cell_flow import CELL
from stabilize.motion.layers.parameters import RiderParameters
from stabilize.motion.layers.riders import separate_rider
from stabilize.motion.layers.window import describe_window

SHAPE = (48, 18, 32)
TIME = np.arange(SHAPE[0])[:, None, None]
RATTLE = np.sin(1.9 * TIME) + 1j * np.cos(1.3 * TIME)
WALK = 7 + 3 * np.exp(0.8j * TIME)
DIRT = np.random.default_rng(0).uniform(0.4, 0.95, SHAPE[1:])  # how often each cell shows the front layer


def separate(front, back, cover):
    rng, steps = np.random.default_rng(1), np.zeros(SHAPE, CELL)
    is_front = rng.random(SHAPE) < cover
    steps["flow"] = np.where(is_front, front, back) + rng.normal(0, 0.05, (*SHAPE, 2)) @ (1, 1j)
    steps["weight"] = 1
    rider = 0.1 + 0.5 * cover.ravel()
    prior = np.array([0.95 - rider, rider, np.full_like(rider, 0.05)], np.float32)
    window = describe_window(steps, np.zeros((2, *SHAPE[1:]), np.float32))
    return separate_rider(window, prior, RiderParameters()), is_front.reshape(SHAPE[0], -1)


def test_the_scene_is_found_behind_dirt_that_has_most_of_the_matches():
    separation, is_front = separate(RATTLE, WALK, DIRT)
    assert separation.confidence.min() == 1
    assert np.abs(separation.scene_flow - WALK[:, 0]).max() < 0.1
    np.testing.assert_array_equal(separation.rider > 0.5, is_front)


def test_the_scene_keeps_its_matches_while_a_vehicle_passes():
    is_vehicle = (np.abs(TIME - 24) < 6) & (np.indices(SHAPE)[2] < 24)
    separation, is_front = separate(RATTLE, WALK + 5 - 45 * is_vehicle, DIRT)
    assert separation.rider[20:28][~is_front[20:28]].max() < 0.6


@pytest.mark.parametrize(
    ("front", "back", "cover"),
    [
        (RATTLE, RATTLE + 8j, DIRT),
        (0, 3 * RATTLE, DIRT),
        (0, WALK, 1.0 * (np.indices(SHAPE[1:])[1] < 20)),
        (WALK, 2 * WALK, DIRT),
    ],
    ids=["snow shares the shake", "leaves sway before a tripod", "an opaque subject", "parallax"],
)
def test_a_layer_that_may_be_the_scene_is_not_taken_for_a_rider(front, back, cover):
    assert separate(front, back, cover)[0] is None
