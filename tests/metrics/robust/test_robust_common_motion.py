"""The common motion of cells whose true motions are known, and the scores that rest on it."""

import weakref
from contextlib import closing

import numpy as np
import pytest

from stabilize.metrics import judge
from stabilize.metrics.judging import Session
from stabilize.metrics.model import Score
from stabilize.metrics.robust import common_motion, tracking
from stabilize.metrics.robust.uncertainty import with_uncertainty
from tests.metrics import scenes

SIZE, PAIRS = (640, 360), 90
T_S = np.arange(PAIRS + 1) / 30
X, Y = np.mgrid[16:640:32, 20:360:32].reshape(2, -1)
CAMERA = np.diff(4 * np.sin(13 * T_S) + 3j * np.sin(29 * T_S) + 10 * np.sin(2 * T_S))[:, None]  # px per pair
SWING = np.diff(90 * np.sin(2.5 * T_S))[:, None]


def fitted_px(moved, confidence=1.0, cut=-1):
    moved = moved + np.random.default_rng(0).normal(0, 0.05, (PAIRS, len(X), 2)) @ [1, 1j]
    tracks = np.stack(np.broadcast_arrays(X, Y, moved.real, moved.imag, confidence), axis=-1).astype(np.float16)
    step = common_motion.fit_common_motion(T_S, tracks, np.arange(PAIRS) == cut, SIZE).step
    return (640 * step[:, :2]).view(complex)


@pytest.mark.parametrize("shake", [1, 0.05], ids=["input", "output"])
@pytest.mark.parametrize("layer", ["logo", "visor", "dashboard", "passer-by", "selfie", "train"])
def test_another_layer_does_not_change_the_motion_of_the_camera(layer, shake):
    camera = shake * CAMERA
    is_covered, own = {
        "logo": ((X > 500) & (Y < 80), -CAMERA),  # still in the input, and shaken by the stabiliser
        "visor": (Y < 70, -CAMERA),
        "dashboard": (Y > 250, -CAMERA),
        "passer-by": ((abs(X - 320) < 200) & (Y > 60), SWING),
        "selfie": ((abs(X - 320) < 220) & (Y > 40), 1j * CAMERA),
        "train": (abs(Y - 200) < 100, 12),
    }[layer]
    assert np.abs(fitted_px(camera + is_covered * own) - camera).max() < 0.05


def test_tracks_that_come_and_go_under_parallax_add_no_jerk():
    is_found = np.random.default_rng(1).random((PAIRS, len(X))) < 0.6
    assert np.abs(np.diff(fitted_px(Y / 60, is_found), axis=0)).max() < 0.05


def test_nothing_crosses_a_cut_and_unrelated_tracks_are_no_measurement():
    moved = np.where(np.arange(PAIRS)[:, None] < 40, Y / 60, 0j)
    moved[80] = np.random.default_rng(2).normal(0, 30, (len(X), 2)) @ [1, 1j]
    found = fitted_px(moved, cut=40)
    assert np.isinf(found[40]) and np.isnan(found[80]) and np.abs(found[41:60]).max() < 0.02


def test_chunks_of_a_long_shot_leave_no_seam(monkeypatch):
    whole = fitted_px(CAMERA + Y / 360 * SWING)
    monkeypatch.setattr(common_motion, "CHUNK_PAIRS", 40)
    monkeypatch.setattr(common_motion, "CHUNK_MARGIN_S", 1.0)
    np.testing.assert_allclose(fitted_px(CAMERA + Y / 360 * SWING), whole, atol=0.01)


@pytest.mark.parametrize(
    ("name", "value", "of_half", "is_measurable"),
    [("stability", 0.9, 0.88, True), ("stability", 1, 0.6, False), ("shake", 0, 0.01, True), ("shake", 1, 2, False)],
)
def test_a_score_that_its_uncertainty_swamps_has_a_reason_instead(name, value, of_half, is_measurable):
    (score,) = with_uncertainty([Score(name, value, "", "lower", 0.5)], [[Score(name, of_half, "", "lower", 0.5)]])
    assert (score.value, bool(score.note), score.input) == (value if is_measurable else None, not is_measurable, 0.5)


@pytest.mark.slow
def test_the_moving_borders_of_an_uncropped_output_are_no_shake_and_a_gap_is_no_path():
    frames = np.array([scenes.small_view(scenes.similarity(index)) for index in range(40)])
    for frame, (left, top) in zip(frames, np.random.default_rng(0).integers(6, 14, (40, 2)), strict=True):
        frame[:top] = frame[top - 20 :] = frame[:, :left] = frame[:, left - 20 :] = 0
    frames[35:] = 0
    found = judge(frames)
    assert found["stability"].value > 0.99
    assert np.flatnonzero(np.isnan(found.frames["x_out_px"])).tolist() == [35, 36, 37, 38, 39]


@pytest.mark.slow
def test_the_noise_of_a_plain_area_does_not_hide_the_shake_of_a_small_textured_one():
    frames = np.random.default_rng(0).normal(128, 3, (8, 192, 320))
    for index, frame in enumerate(frames):
        frame[70:126, 130 + index % 2 :][:, :56] += scenes.view(scenes.similarity(), (56, 56)) - 128.0
    steps_px = np.diff(judge(frames.clip(0, 255).astype(np.uint8)).frames["x_out_px"]) / 6
    assert np.abs(steps_px) == pytest.approx(1, abs=0.1)


@pytest.mark.slow
@pytest.mark.usefixtures("cached_sift")
def test_leaving_out_the_other_scores_changes_no_main_score(walk_before, tmp_path):
    out = scenes.write(tmp_path / "out.mkv", (scenes.view(scenes.similarity(i / 2, zoom=0.9)) for i in range(20)))
    with closing(Session(walk_before, "robust", main_only=True)) as session:
        main = session.judge(out)
    assert set(main.scores) < set(judge(out, walk_before).scores) and main["worst_jerk"].value is not None


@pytest.mark.slow
def test_a_long_video_is_fitted_in_blocks_as_if_whole_and_its_tracks_are_dropped(monkeypatch):
    rng, pairs = np.random.default_rng(0), 1000
    cells = np.ones((pairs, 40, 5), np.float16)
    cells[..., :2] = rng.uniform(0, 300, (40, 2))
    cells[..., 2:4] = rng.normal(0, 3, (pairs, 1, 2)) + rng.normal(0, 0.1, (pairs, 40, 2))

    def fit(block_pairs):
        monkeypatch.setattr(tracking, "BLOCK_PAIRS", block_pairs)
        track, references = tracking.Track([0.0]), []
        for number, tracks in enumerate(map(np.copy, cells), 1):
            references.append(weakref.ref(tracks))
            track.add(number / 30, tracking.Step((320, 320), tracks, None, is_cut=number == 610))
        return track.fitted().arrays[1], sum(reference() is not None for reference in references)

    (whole, _), (in_blocks, held) = fit(pairs), fit(200)
    np.testing.assert_allclose(in_blocks, whole, atol=1e-5)
    assert held < 500
