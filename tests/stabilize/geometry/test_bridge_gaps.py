"""Unmeasured steps are filled with their expected values."""

import numpy as np
import pytest
from scipy.signal import lfilter

from stabilize.geometry.visual_motion import bridge_gaps


def bridged(steps, known):
    values = np.where(known[:, None], steps, np.nan)
    bridge_gaps(values, known)
    assert np.array_equal(values[known], steps[known])
    return values


@pytest.mark.parametrize("lost", [slice(0, 20), slice(30, 31), slice(10, 80), slice(1, 90)])
def test_a_steady_pan_continues(lost):
    steps, known = np.tile([1.0, 0, 0.02, -0.01], (90, 1)), np.ones(90, bool)
    known[lost] = False
    assert bridged(steps, known) == pytest.approx(steps)


def test_shake_does_not_run_on_as_a_pan_after_the_last_measurement():
    steps = np.diff(10 * np.sin(np.arange(121)))[:, None]
    assert abs(steps[65, 0]) > 8
    assert np.abs(bridged(steps, np.arange(120) <= 65)[66:].sum()) < 60  # the last step would add up to 480


def test_it_is_nearer_the_truth_than_linear_interpolation():
    rng = np.random.default_rng(0)
    steps = 3 + lfilter([1], [1, -0.7], rng.normal(size=(3000, 2)), axis=0)
    index = np.arange(len(steps))
    known = index % 60 < 45
    linear = np.column_stack([np.interp(index, index[known], column[known]) for column in steps.T])
    assert np.std(bridged(steps, known) - steps) < 0.95 * np.std(linear - steps)


@pytest.mark.parametrize("count", [90, 900])
def test_a_whip_pan_continues_through_its_blurred_frames(count):
    index = np.arange(count) - count // 2
    shake = np.diff(np.random.default_rng(0).normal(0, 1.4, count + 1))
    steps, lost = (40 * np.exp(-0.5 * (index / 4) ** 2) + shake)[:, None], np.abs(index) <= 4
    edge = steps[np.abs(index) == 5].mean()
    assert bridged(steps, ~lost)[lost].min() > 0.7 * edge
