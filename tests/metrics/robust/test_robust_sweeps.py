"""What the judge says of a clip does not hang on how the phone was lowered at its end."""

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d

from stabilize.metrics.robust.departure import departure
from stabilize.metrics.robust.path import integrate
from stabilize.metrics.robust.sweeps import split_at, sweeps

FRAMES, FPS, MOMENT = 180, 30, 15
T_S = np.arange(FRAMES) / FPS
HAND = gaussian_filter1d(np.random.default_rng(2).normal(0, 0.03, (FRAMES, 4)), 3, axis=0) * (1, 1, 0, 0)
ALONG = np.linspace(0, 1, MOMENT)


def steps(first: int, way: np.ndarray) -> np.ndarray:
    """Of the hand, and of a sweep (k,) in shares of the long side that begins at a frame."""
    down = np.concatenate([np.zeros(first), way, np.full(FRAMES - first - len(way), way[-1])])
    return np.diff(HAND + np.outer(down, [0, 1, 0, 0]), axis=0)


def shake(step: np.ndarray) -> float:
    away = departure(integrate(T_S, split_at(sweeps(T_S, step), T_S, step)))
    assert away is not None
    return away.shift


@pytest.mark.parametrize(
    ("first", "way"), [(FRAMES - MOMENT, 0.9 * ALONG**2), (90, 1 - np.cos(np.pi * ALONG))], ids=["lowered", "whip pan"]
)
def test_a_sweep_is_no_shake(first, way):
    alone = shake(steps(0, np.zeros(1)))
    assert shake(steps(first, way)) == pytest.approx(alone, rel=0.25)
    whole = departure(integrate(T_S, steps(first, way)))
    assert whole is not None and whole.shift > 3 * alone


def test_a_pan_and_a_shaking_hand_are_no_sweeps():
    pan = np.diff(np.outer(np.arange(FRAMES) / FPS, [1.2, 0, 0, 0]), axis=0)
    trembling = np.diff(0.1 * np.sin(2 * np.pi * 5 * T_S)[:, None] * [1, 0, 0, 0], axis=0)
    assert sweeps(T_S, pan) == () and sweeps(T_S, trembling) == ()


def test_a_repeated_timestamp_is_no_sweep():
    t_s = T_S.copy()
    t_s[50] = t_s[49] + 1e-4
    assert sweeps(t_s, np.tile([0.01, 0, 0, 0], (FRAMES - 1, 1))) == ()
