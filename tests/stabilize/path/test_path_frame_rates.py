"""The path, the reported shake and its warning depend on the motion in time, not on which frames sample it."""

from fractions import Fraction

import numpy as np
import pytest

from benchmarks.quality.intent.cases import Case, make_shot
from benchmarks.quality.intent.paths import solve_shot
from benchmarks.quality.intent.scores import rates_agree, score
from stabilize.config import Config, with_settings
from stabilize.core import MATCH_PARTS, FrameGeometry, Motion, MotionModel, Timeline
from stabilize.pipeline.route import solve_motion

PIXEL = 1 / 320


def evidence_of(x_px, pts, ticks_per_s, *settings, noise_px=0.0):
    pairs = len(pts) - 1
    H = np.tile(np.eye(3), (pairs, 1, 1))
    H[:, 0, 2] = np.diff(x_px) * PIXEL
    noise = np.random.default_rng(0).normal(0, noise_px * PIXEL, (pairs, *MATCH_PARTS, 2))
    motion = Motion(
        Timeline(pts, Fraction(1, ticks_per_s)),
        FrameGeometry(640, 360),
        H,
        np.zeros((pairs, 10, 17, 2), np.float16),
        np.zeros(pairs, np.uint8),
        np.full(pairs, MotionModel.TRANSLATION, np.uint8),
        np.ones(pairs, np.float32),
        np.zeros(pairs, np.float32),
        match_residual=noise.astype(np.float16),
    )
    return solve_motion(motion, with_settings(Config(), list(settings))).evidence


@pytest.mark.slow
@pytest.mark.parametrize("are_dropped", [True, False], ids=["dropped frames", "wrong timestamps"])
def test_gaps_in_a_pan_are_not_reported_as_shake(are_dropped):
    pts = np.delete(np.arange(120), [40, 41, 42, 70, 90, 91, 92])
    captured = pts if are_dropped else np.arange(len(pts))
    evidence = evidence_of(6 * captured + 2 * np.sin(0.9 * captured), pts, 30)
    true_percent = 100 * np.sqrt(2) / 640
    assert evidence.shake_before.shift_percent == pytest.approx(true_percent, rel=0.15)
    assert evidence.shake_after.shift_percent < true_percent / 10


@pytest.mark.slow
@pytest.mark.parametrize("fps", [30, 50, 240])
@pytest.mark.parametrize(("amplitude_px", "expected"), [(0, []), (40, ["still_shakes"])])
@pytest.mark.ci_cases("0-expected0-30", "40-expected1-240")
def test_the_shake_warning_is_the_same_at_any_frame_rate(fps, amplitude_px, expected):
    pts = np.arange(3 * fps)
    evidence = evidence_of(amplitude_px * np.sin(12 * pts / fps), pts, fps, "path.max_crop=0.02", noise_px=0.1)
    assert [note.kind for note in evidence.notes if note.severity == "warning"] == expected


@pytest.mark.exhaustive
def test_a_steady_pan_is_as_even_in_slow_motion():
    shots = [make_shot(Case("steady", "walking", fps, seconds=6), seed=3) for fps in (30, 120, 240)]
    assert rates_agree([score(shot, solve_shot(shot, Config())[0], max_crop=0.2) for shot in shots])
