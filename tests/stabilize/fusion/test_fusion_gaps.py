"""A gap between a steady and a shaky part changes the velocity on the shaky side."""

import numpy as np
import pytest

from stabilize.fusion.prior import PriorParameters, extend_calm_sides

IS_KNOWN = np.repeat([True, False, True], [10, 5, 10])


def bridged_steps(shake_before, shake_after):
    swing = (-1) ** np.arange(10)
    measured = np.concatenate([0.01 + shake_before * swing, 0.05 + shake_after * swing])
    step = np.tile([1.0, 0, 0, 0], (len(IS_KNOWN), 1))
    step[:, 2] = np.interp(np.arange(len(step)), np.flatnonzero(IS_KNOWN), measured)
    return step


@pytest.mark.parametrize("direction", [1, -1])
def test_the_steady_side_keeps_its_velocity_to_the_middle(direction):
    step = bridged_steps(0, 0.01)
    extend_calm_sides(step[::direction], IS_KNOWN, 1 / 30, PriorParameters())
    assert step[9:16, 2] == pytest.approx([0.01, 0.01, 0.01, *np.linspace(0.01, 0.06, 4)])


def test_similar_shake_leaves_the_interpolation():
    step = bridged_steps(0.007, 0.01)
    extend_calm_sides(step, IS_KNOWN, 1 / 30, PriorParameters())
    assert np.array_equal(step, bridged_steps(0.007, 0.01))
