"""The nearest motion with a bounded acceleration."""

import numpy as np
import pytest

from stabilize.path.parameters import PathParameters
from stabilize.path.prepare.acceleration_limit import limit_acceleration

LIMIT = 0.002


@pytest.mark.parametrize("pairs", [0, 1, 50])
def test_a_motion_within_the_limit_stays_as_it_is(pairs: int) -> None:
    shift = 0.005 * np.exp(0.3j * np.arange(pairs))
    np.testing.assert_array_equal(
        limit_acceleration(
            shift, np.full(max(pairs - 1, 0), LIMIT), parameters=PathParameters().subject.acceleration_limit
        ),
        shift,
    )


def test_a_jump_becomes_the_quickest_move_that_the_limit_allows() -> None:
    """It speeds up and brakes at the limit: a jump of k^2 times the limit takes k frames for each."""
    shift = np.zeros(101, complex)
    shift[50] = 100j * LIMIT
    limited = limit_acceleration(shift, np.full(100, LIMIT), parameters=PathParameters().subject.acceleration_limit)
    triangle = 1j * LIMIT * np.maximum(10 - np.abs(np.arange(101) - 50), 0)
    np.testing.assert_allclose(limited, triangle, atol=0.5 * LIMIT)
    assert limited.sum() == pytest.approx(shift.sum(), rel=0.03)


def test_noise_keeps_to_a_limit_that_varies_and_does_not_drift() -> None:
    shift = np.random.default_rng(0).normal(0, 0.02, (3000, 2)) @ np.array([1, 1j])
    limit = LIMIT * (3 + 2 * np.sin(np.arange(2999) / 20))
    limited = limit_acceleration(shift, limit, parameters=PathParameters().subject.acceleration_limit)
    assert (np.abs(np.diff(limited)) <= limit * (1 + 1e-9)).all()
    assert abs(limited.sum() - shift.sum()) < LIMIT
