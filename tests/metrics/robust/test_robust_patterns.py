"""The shake of a repetitive pattern or a lone object is measured correctly, or not at all."""

from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.metrics.inputs.scene import Bars, find_bars
from stabilize.metrics.robust.departure import SMOOTH_S, departure, reliable_path, smoothed
from stabilize.metrics.robust.judge import judge_robust
from stabilize.metrics.video import GrayFrame, VideoInfo

SIZE, FPS = (320, 240), 15
T_S = np.arange(20) / FPS
Y, X = np.indices((300, 380))
DOTS = np.where(np.hypot(X % 12 - 6, Y % 12 - 6) < 3, 230, 50)
JITTER = np.random.default_rng(0).uniform(-1, 1, (len(T_S), 2))


def film(image, offsets):
    return [cv2.getRectSubPix(image.astype(np.uint8), SIZE, (190 + x, 150 + y)) for x, y in offsets]


def shake_of(frames):
    pairs = ((GrayFrame(index, index / FPS, gray), None) for index, gray in enumerate(frames))
    info = VideoInfo(Path("pattern.mp4"), SIZE, FPS, len(T_S), len(T_S) / FPS, 0)
    return judge_robust(pairs, info, None, main_only=True)["shake"]


@pytest.mark.slow
def test_the_shake_of_fine_dots_is_measured():
    offsets = 2 * JITTER
    true_px = np.sqrt(np.square(offsets - smoothed(T_S, offsets, SMOOTH_S)).sum(axis=1).mean())
    assert shake_of(film(DOTS, offsets)).value == pytest.approx(100 * true_px / SIZE[0], rel=0.05)


@pytest.mark.slow
def test_shake_beyond_half_a_period_is_not_measurable():
    shake = shake_of(film(DOTS, 6 * JITTER))
    assert shake.value is None and "could not be tracked" in shake.note


def test_the_black_around_a_disc_is_not_a_bar():
    assert find_bars(film(240 * (np.hypot(X - 190, Y - 150) < 45), 7 * JITTER)) == Bars()


@pytest.mark.parametrize(("position", "is_bridged"), [(JITTER, False), (np.sin(np.outer(T_S, (4, 5))), True)])
def test_failed_pairs_are_bridged_only_in_predictable_motion(position, is_bridged):
    step = np.pad(np.diff(0.02 * position, axis=0), ((0, 0), (0, 2)))
    step[3::4] = np.nan
    assert (departure(reliable_path(T_S, step)) is not None) == is_bridged
