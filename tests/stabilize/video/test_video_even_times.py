"""Frames of uneven times at even ones: each is shown when it is due, and the whole lasts as long."""

from fractions import Fraction

import numpy as np
import pytest

from stabilize.core import Timeline
from stabilize.video.encode.constant_rate import ConstantRateFrames, constant_frame_rate
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS

MS = Fraction(1, 1000)


def shown(times_ms: list[int], rate: int) -> tuple[list[int], ConstantRateFrames]:
    plane = (np.zeros((2, 2), np.uint8),)
    even = ConstantRateFrames((Frame(ms, LAYOUTS["gray"], plane) for ms in times_ms), MS, Fraction(rate))
    return [frame.pts for frame in even], even


def test_frames_of_constant_rate_pass_through():
    times = [round(1000 * i / 30) for i in range(300)]
    frames, even = shown(times, 30)
    assert frames == times and even.warnings == ()


@pytest.mark.parametrize("seed", range(5))
def test_each_frame_is_shown_when_it_is_due(seed):
    rng = np.random.default_rng(seed)
    times = np.cumsum(rng.choice([33, 34, 40, 66, 100, 500], 200)).tolist()
    frames, even = shown(times, 30)
    assert even.left_out == 0 and len(frames) == len(times) + even.repeated
    for slot, pts in enumerate(frames):
        now = times[0] + 1000 * slot / 30
        assert pts <= now + 28 and all(not pts < other < now - 28 for other in times)
    assert abs(len(frames) / 30 - (times[-1] - times[0]) / 1000) < 0.06


def test_jitter_changes_nothing_and_bursts_are_thinned():
    rng = np.random.default_rng(0)
    jittery = (np.arange(200) * 40 + rng.integers(-12, 12, 200)).tolist()
    assert shown(jittery, 25)[0] == jittery
    frames, even = shown(list(range(0, 1000, 10)), 25)
    assert 24 <= len(frames) <= 26 and even.left_out == 100 - len(frames) and even.warnings


def test_pauses_do_not_lower_the_rate():
    pts = np.concatenate([np.arange(100) * 40, 20000 + np.arange(100) * 40])
    assert constant_frame_rate(Timeline(pts, MS), Fraction(200, 24)) == 25
    assert constant_frame_rate(
        Timeline(np.round(np.arange(200) * 1001 / 60).astype(int), MS), Fraction(60000, 1001)
    ) == Fraction(60000, 1001)
