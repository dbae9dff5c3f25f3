"""The predicted vibration and its bounds, for motion whose true vibration is known."""

from fractions import Fraction
from types import SimpleNamespace

import numpy as np
import pytest

from stabilize.core import FrameGeometry, PairStatus, Timeline
from stabilize.path.residual import residual_motion
from stabilize.reporting.analysis import unstabilised_solution
from stabilize.reporting.vibration import vibration_px
from tests.stabilize.path.jittering_camera import FRAMES, PX, motion_of
from tests.stabilize.reporting.solved_evidence import evidence_of, fractions

CIRCLE = np.diff(PX * np.exp(1j * np.arange(FRAMES)))[:, None].view(np.float64)  # a radius of 3 px at 1920, at 4.8 Hz


@pytest.mark.parametrize("fps, hz, gain", [(24, 2, 1), (30, 10, 1), (120, 5, 1), (30, 0.4, 0), (60, 20, 0)])
@pytest.mark.parametrize("kind", ["shift", "roll", "scale"])
def test_vibration_is_the_displacement_inside_the_band_whatever_the_pan(kind, fps, hz, gain):
    frames = 6 * fps
    wave = np.diff(0.01 * np.sqrt(2) * np.sin(2 * np.pi * hz * np.arange(frames) / fps))
    factor = np.exp(wave * {"shift": 0j, "roll": 1j, "scale": 1}[kind])
    steps = np.column_stack([factor, 0.2j / fps + wave * (kind == "shift")])
    path = SimpleNamespace(
        timeline=Timeline(np.arange(frames), Fraction(1, fps)),
        geometry=FrameGeometry(640, 360),
        shots=(slice(0, frames),),
        poses=lambda: np.tile([1, 0j], (2, frames, 1)),
    )
    true_px = 0.01 * (960 if kind == "shift" else np.hypot(1920, 1080) / np.sqrt(12))
    assert vibration_px([slice(0, frames - 1)], path, steps) / true_px == pytest.approx(gain, abs=0.03)


@pytest.mark.slow
def test_the_bounds_cover_what_the_tracking_errors_leave_in_the_output():
    noise = np.random.default_rng(0).normal(0, 0.3 * PX / np.sqrt(2), CIRCLE.shape)
    noisy = evidence_of(motion_of(6 * CIRCLE + noise, error=fractions(0.3 * PX)))
    left = unstabilised_solution(motion_of(noise)).evidence
    assert noisy.vibration_before_px == pytest.approx(18, rel=0.03)
    assert 1 < noisy.vibration_bound_px / left.vibration_before_px < 4
    assert 1 < noisy.shake_bound_percent / left.shake_before.shift_percent < 4


@pytest.mark.slow
@pytest.mark.parametrize("error_px, cause", [(0.3, None), (5, "texture")])
def test_little_texture_is_enough_if_the_errors_are_smaller_than_the_shake(error_px, cause):
    quality = {"coverage": fractions(0.13), "texture": fractions(0.2), "error": fractions(error_px * PX)}
    evidence = evidence_of(motion_of(6 * CIRCLE, status=np.full(FRAMES - 1, PairStatus.FAINT, np.uint8), **quality))
    assert evidence.shake_unknown == cause
    assert evidence.vibration_bound_px is None if cause else 3 * error_px < evidence.vibration_bound_px < 18


def test_the_bound_covers_layers_that_sway_against_each_other():
    sway = 6 * PX * np.sin(2 * np.pi * np.arange(FRAMES) / 30)
    mesh = np.zeros((FRAMES - 1, 10, 17, 2), np.float16)
    mesh[..., 0] = np.diff(sway)[:, None, None] * np.cos(np.linspace(0, 2 * np.pi, 10))[:, None]
    unwarped = unstabilised_solution(motion_of(0 * CIRCLE)).path
    local_shake = residual_motion(motion_of(0 * CIRCLE, mesh=mesh), unwarped).local_shake
    assert np.sqrt(np.mean(local_shake**2)) == pytest.approx(sway.std() / np.sqrt(2), rel=0.15)
