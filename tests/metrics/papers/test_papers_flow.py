"""The accumulated optical flow of frames with a known shift."""

from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.metrics.papers.accumulated_flow import score_flow, track_flow
from stabilize.metrics.parallel import Work
from stabilize.metrics.video import GrayFrame, VideoInfo

SCENE = cv2.GaussianBlur(np.random.default_rng(0).integers(0, 256, (400, 400), np.uint8), (0, 0), 2)
VIDEO = VideoInfo(Path("a.mp4"), (320, 60), 30, 3, 0.1, 0)


def frames(shifts_px, width=320, height=60):
    return [GrayFrame(i, i / 30, SCENE[:height, x : x + width]) for i, x in enumerate(shifts_px)]


@pytest.mark.parametrize("size", [(320, 60), (60, 320), (320, 8)])
def test_opposite_steps_add_up_relative_to_the_long_side(size):
    pairs = zip(frames([0, 1, 0], *size), frames([0, 3, 0], *size), strict=True)
    score = score_flow(track_flow(pairs, Work()), VIDEO, VIDEO)["accumulated_flow"]
    assert (score.value, score.input) == pytest.approx((100 / 320, 300 / 320), rel=0.05)


@pytest.mark.parametrize(("count", "expected"), [(0, None), (1, None), (2, 0)])
def test_it_needs_two_frames_but_no_input(count, expected):
    pairs = ((frame, None) for frame in frames([0] * count))
    score = score_flow(track_flow(pairs, Work()), VIDEO, None)["accumulated_flow"]
    assert (score.value, score.input) == (pytest.approx(expected, abs=1e-4), None)
