"""The study of borrowed strips finds faults that are planted in a strip, and none in a true one."""

import math

import cv2
import numpy as np
import pytest

from benchmarks.features.strip_truth import Sample, score_strips

WIDTH, HEIGHT, MARGIN_PX, STRIP_PX, FRAMES = 160, 96, 16, 12, 6


def samples(offsets: list[int], strip_px: int = STRIP_PX):
    """Yield frames of a noisy still scene with a strip on the left, whose luma is off by one offset per frame."""
    rng = np.random.default_rng(0)
    scene = cv2.GaussianBlur(rng.uniform(40, 160, (HEIGHT, WIDTH + 2 * MARGIN_PX)), (0, 0), 1)
    y, x = np.indices((HEIGHT, WIDTH), np.float32)
    strip = x < strip_px
    for offset in offsets:
        whole = scene + rng.normal(0, 3, scene.shape)
        output = whole[:, MARGIN_PX:-MARGIN_PX] + offset * strip
        planar = (np.vstack([luma, np.full_like(luma[::2], 128)]).astype(np.uint8) for luma in (output, whole))
        yield Sample(*planar, np.s_[:, :], (x + MARGIN_PX, y), strip, y < HEIGHT / 4)


def test_a_true_strip_is_neither_wrong_nor_flickers():
    scores = score_strips(samples([0] * FRAMES))
    assert (scores.frames_percent, scores.worst_percent, scores.flicker) == (100, 0, pytest.approx(1))
    assert scores.borrowed_percent == pytest.approx(100 * STRIP_PX / WIDTH)
    assert scores.stretched_percent == pytest.approx(scores.borrowed_percent / 4)


def test_a_wrong_strip_is_found_in_its_frame():
    scores = score_strips(samples([0, 0, 0, 60, 0, 0]))
    assert (scores.worst_frame, scores.worst_percent) == (3, pytest.approx(100 * STRIP_PX / WIDTH))
    assert scores.wrong_percent == pytest.approx(scores.worst_percent / FRAMES)


def test_a_faint_alternation_flickers_without_being_wrong():
    scores = score_strips(samples([0, 5] * (FRAMES // 2)))
    assert scores.worst_percent == 0 and scores.flicker > 2


def test_a_clip_without_strips_has_no_flicker_score():
    scores = score_strips(samples([0] * FRAMES, strip_px=0))
    assert scores.frames_percent == 0 and math.isnan(scores.flicker)
