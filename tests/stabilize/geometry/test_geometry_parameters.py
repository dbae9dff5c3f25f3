"""The estimators of `geometry` use the parameters that they are given."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from stabilize.core import Subject, Timeline
from stabilize.core.capture_time import CaptureTimeParameters
from stabilize.geometry.capture_time import capture_intervals
from stabilize.geometry.parameters import (
    GapParameters,
    StrainParameters,
    SubjectProtectionParameters,
)
from stabilize.geometry.subject import protect_subject, subject_weight
from stabilize.geometry.visual_motion import bridge_gaps
from stabilize.geometry.wobble import limit_strain
from tests.stabilize.fusion.depth.parallax_scene import camera


@pytest.mark.parametrize("log_odds, interval", [(-100, 1), (100, 2)])
def test_a_strong_prior_decides_whether_a_long_interval_is_real(log_odds, interval):
    path = replace(camera(20), timeline=Timeline(np.delete(np.arange(21), 10), Fraction(1, 30)))
    path = replace(path, capture_time=CaptureTimeParameters(prior_log_odds=log_odds))
    assert capture_intervals(path)[9] == pytest.approx(interval)


def test_with_endless_memory_a_gap_is_interpolated_linearly():
    steps = np.random.default_rng(0).normal(size=(20, 1))
    bridge_gaps(steps, np.arange(20) != 10, parameters=GapParameters(memory_s=np.inf))
    assert steps[10] == pytest.approx((steps[9] + steps[11]) / 2)


def test_the_strain_has_the_given_limit():
    field = np.array([[[0, 1], [0, 1]]], np.complex64)
    np.testing.assert_allclose(np.diff(limit_strain(field, (0.5, 0.5), StrainParameters(strain_max=0.1))), 0.1, 1e-5)


@pytest.mark.parametrize("area_range, protected", [((0.1, 0.2), True), ((0.6, 0.7), False)])
def test_a_subject_is_protected_from_the_given_size(area_range, protected):
    path, parameters = camera(5), SubjectProtectionParameters(area_range=area_range)
    subject = Subject(path.step, np.zeros((5, 2)), np.full(5, 0.5), np.ones(4), np.full((5, 4, 7), 255, np.uint8))
    path.wobble[:, 2, 3] = 0.01
    protect_subject(path.wobble, path.step, subject, slice(0, 5), 1 / 30, parameters=parameters)
    assert (path.wobble.max() < 0.005) == protected
    assert (subject_weight(subject, slice(0, 5), 1 / 30, parameters) is not None) == protected
