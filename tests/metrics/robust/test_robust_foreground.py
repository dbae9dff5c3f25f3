"""Somebody in front of the camera: told from the background by motion alone, and judged apart from it."""

from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
from numpy.typing import NDArray
from scipy.ndimage import gaussian_filter1d

from samples import CLIPS, truth
from stabilize.metrics.robust.front import in_view
from stabilize.metrics.robust.groups import Groups, cell_moves, grouped
from stabilize.metrics.robust.judge import judge_robust
from stabilize.metrics.video import GrayFrame, VideoInfo
from tests.generated import generated_frames

type Float = NDArray[np.float64]
SIZE, FPS, PAIRS = (640, 360), 30, 150
T_S = np.arange(PAIRS + 1) / FPS
CAMERA = 12 * np.stack([np.sin(5 * T_S), np.sin(8 * T_S + 1)], axis=1)  # px
PERSON = 20 * np.stack([np.sin(3 * T_S), np.sin(11 * T_S)], axis=1)


def groups_of(person: Float, left: int = 240, right: int = 400, top: int = 120) -> Groups:
    """Two hundred tracks a pair with .1 px of noise, those in a box that reaches the lower edge like `person`."""
    rng = np.random.default_rng(3)
    moves = []
    for pair in range(PAIRS):
        points = rng.uniform((0, 0), SIZE, (200, 2))
        inside = (points[:, 0] > left) & (points[:, 0] < right) & (points[:, 1] > top)
        step = np.where(inside[:, None], np.diff(person, axis=0)[pair], np.diff(CAMERA, axis=0)[pair])
        following = points + step + rng.normal(0, 0.1, step.shape)
        moves.append(cell_moves(points.astype(np.float32), following.astype(np.float32), SIZE))
    return grouped(T_S, np.array(moves), SIZE)


@pytest.mark.slow
def test_a_person_and_the_background_have_paths_of_their_own() -> None:
    found = groups_of(PERSON)
    np.testing.assert_allclose(640 * found.background[:, :2], np.diff(CAMERA, axis=0), atol=0.15)
    np.testing.assert_allclose(640 * found.subject[:, :2], np.diff(PERSON, axis=0), atol=0.15)
    assert np.median(found.share) == pytest.approx(160 * 240 / (640 * 360), abs=0.03)
    assert in_view(found) == ((0.0, T_S[-1]),)


@pytest.mark.slow
def test_where_all_moves_alike_nobody_is_in_front() -> None:
    assert in_view(groups_of(CAMERA)) == ()


def test_ground_that_streams_by_is_no_subject() -> None:
    assert in_view(groups_of(CAMERA + np.outer(T_S, [0, 60]), left=0, right=640, top=220)) == ()


def away(step_px: Float) -> float:
    """RMS distance of a path from its Gaussian mean of half a second, % of the long side."""
    path = np.concatenate([[[0, 0]], np.cumsum(step_px, axis=0)])
    longer = np.pad(path, ((60, 60), (0, 0)), mode="reflect", reflect_type="odd")
    rest = path - gaussian_filter1d(longer, FPS / 2, axis=0)[60:-60]
    return 100 * float(np.sqrt((rest**2).sum(axis=1).mean())) / 320


def moved(H: Float, x: float, y: float) -> Float:
    there = H @ [x, y, 1]
    return np.asarray(there[:, :2] / there[:, 2:] - [x, y])


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.20, 0.70])
@pytest.mark.ci_cases("0.2")
def test_both_shakes_are_the_known_ones(share: float) -> None:
    spec = CLIPS[f"person-{100 * share:.0f}"]
    spec = replace(spec, width=320, height=180, lens=replace(spec.lens, f_px=260), duration_s=5)
    grays = [(t, cv2.cvtColor(np.ascontiguousarray(p), cv2.COLOR_RGB2GRAY)) for t, p in generated_frames(spec)]
    frames = ((GrayFrame(i, t_s, np.asarray(gray, np.uint8)), None) for i, (t_s, gray) in enumerate(grays))
    found = judge_robust(frames, VideoInfo(Path(spec.name), (320, 180), FPS, len(grays), 5.0, 0), None)
    true = truth(spec)
    assert found["subject"].value == pytest.approx(share, abs=0.05)
    assert found["shake"].value == pytest.approx(away(moved(true.H_next_prev, 159.5, 89.5)), rel=0.15)
    person = away(moved(true.H_next_prev_objects[:, 0], 160, 125))
    assert found["subject_shake"].value == pytest.approx(person, rel=0.15)
