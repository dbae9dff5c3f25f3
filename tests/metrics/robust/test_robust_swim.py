"""Swim against the true motion of a rotating camera: from exact tracks, and from encoded video."""

import numpy as np
import pytest

from stabilize.metrics import judge
from stabilize.metrics.robust import swim
from stabilize.metrics.robust.tracking import Step, Track
from tests.metrics import scenes
from tests.metrics.turning_camera import EVEN_PAN, FPS, LENSES, SHORT_PAN, SIZE, STILL, SWAY, T_S, Shot, grid

POINTS = grid(20, 11).ravel()
MOVES = {"hold": STILL, "even pan": EVEN_PAN, "short pan": SHORT_PAN}
SWIMMING = Shot(LENSES["ultra-wide"], STILL, SWAY)


def swim_of_tracks(moved, confidence=1.0, t_s=T_S, cut=None):
    moved = moved + np.random.default_rng(0).normal(0, 0.05, (*moved.shape, 2)) @ [1, 1j]
    columns = POINTS.real + 319.5, POINTS.imag + 179.5, moved.real, moved.imag, confidence
    track = Track([t_s[0]])
    for pair, cells in enumerate(np.stack(np.broadcast_arrays(*columns), axis=-1).astype(np.float16)):
        track.add(t_s[pair + 1], Step(SIZE, cells, None, is_cut=pair == cut))
    return swim.rms_swim(track.fitted().swim_square)


@pytest.mark.parametrize("lens", LENSES)
@pytest.mark.parametrize("move", MOVES)
def test_the_swim_that_a_shift_leaves_is_measured_and_a_pan_has_none(lens, move):
    shot = Shot(LENSES[lens], MOVES[move], SWAY)
    assert swim_of_tracks(shot.flow(POINTS)) == pytest.approx(shot.true_swim_px(), rel=0.15)
    assert swim_of_tracks(Shot(LENSES[lens], MOVES[move], STILL).flow(POINTS)) < 0.05


@pytest.mark.parametrize("move", [0.1 * SHORT_PAN, 2 * SHORT_PAN, np.outer(np.maximum(T_S - 3, 0), (0, 20))])
def test_gentle_fast_and_abrupt_pans_have_no_swim(move):
    assert swim_of_tracks(Shot(LENSES["ultra-wide"], move, STILL).flow(POINTS)) < 0.1


def test_it_does_not_matter_whether_the_centre_or_the_mean_of_the_frame_is_steadied():
    shot = Shot(LENSES["ultra-wide"], SHORT_PAN, SWAY)
    mean_sway = (shot.flow(POINTS) - Shot(shot.lens, SHORT_PAN, STILL).flow(POINTS)).mean(axis=1, keepdims=True)
    assert swim_of_tracks(shot.flow(POINTS) - mean_sway) == pytest.approx(shot.true_swim_px(), rel=0.1)


@pytest.mark.parametrize("move", ["hold", "even pan"])
@pytest.mark.parametrize("left", [0.1, 1])
def test_sway_that_is_left_in_the_centre_does_not_pass_for_a_pan(move, left):
    shifted, unstabilised = (Shot(LENSES["phone"], MOVES[move], SWAY, is_shifted) for is_shifted in (True, False))
    moved = left * unstabilised.flow(POINTS) + (1 - left) * shifted.flow(POINTS)
    assert swim_of_tracks(moved) == pytest.approx(shifted.true_swim_px(), rel=0.15)


def test_shift_roll_and_zoom_are_no_swim():
    steps = np.diff(SWAY @ [1, 1j])[:, None]
    assert swim_of_tracks(steps * (1 + POINTS / 300)) < 0.03


@pytest.mark.parametrize("disturbance", ["passer-by", "logo", "lost tracks under parallax"])
def test_other_layers_neither_add_swim_nor_hide_it(disturbance):
    moved, confidence = {
        "passer-by": (((abs(POINTS.real) < 90) & (POINTS.imag > -90)) * np.diff(60 * np.sin(2.5 * T_S))[:, None], 1),
        "logo": (((POINTS.real > 190) & (POINTS.imag < -100)) * np.diff(SWAY @ [1, 1j])[:, None], 1),
        "lost tracks under parallax": (
            np.tile(np.sin(POINTS.real / 40), (len(T_S) - 1, 1)),
            np.random.default_rng(1).random((len(T_S) - 1, len(POINTS))) < 0.7,
        ),
    }[disturbance]
    assert swim_of_tracks(moved, confidence) < 0.1
    found = swim_of_tracks(moved + SWIMMING.flow(POINTS), confidence)
    assert found == pytest.approx(SWIMMING.true_swim_px(), rel=0.25)


def test_frame_rate_and_chunks_do_not_matter(monkeypatch):
    moved = SWIMMING.flow(POINTS)
    whole = swim_of_tracks(moved)
    faster = swim_of_tracks(np.repeat(moved / 4, 4, axis=0), t_s=np.arange(4 * len(moved) + 1) / (4 * FPS))
    monkeypatch.setattr(swim, "CHUNK_S", 1.0)
    assert [faster, swim_of_tracks(moved)] == pytest.approx([whole, whole], rel=0.05)


def test_a_cut_between_a_pan_and_a_hold_is_no_swim():
    moved = Shot(LENSES["ultra-wide"], EVEN_PAN, STILL).flow(POINTS)
    moved[40:] = 0
    assert swim_of_tracks(moved, cut=40) < 0.03


@pytest.mark.parametrize(
    "is_tracked",
    [abs(POINTS) < 120, np.arange(len(POINTS)) % 13 == 0, np.arange(len(POINTS)) == 0, POINTS == 0],
    ids=["a small region", "few tracks", "one track", "none"],
)
def test_too_little_of_the_frame_gives_no_value(is_tracked):
    assert swim_of_tracks(SWIMMING.flow(POINTS), is_tracked) is None


@pytest.mark.slow
@pytest.mark.parametrize(("lens", "move"), [("phone", "even pan"), ("ultra-wide", "hold"), ("fisheye", "short pan")])
def test_videos_get_their_true_swim_in_any_encoding(lens, move, tmp_path):
    def measure(frames, crf):
        options = {"crf": str(crf), "preset": "veryfast"}
        return scenes.figure(judge(scenes.write(tmp_path / f"{crf}.mp4", frames, FPS, "libx264", options)), "swim")

    shot = Shot(LENSES[lens], MOVES[move], SWAY)
    frames = list(shot.frames())
    fine, coarse = measure(frames, 14), measure(frames, 23)
    assert [fine, coarse] == pytest.approx([shot.true_swim_px()] * 2, rel=0.25)
    assert coarse == pytest.approx(fine, rel=0.1)
    assert measure(Shot(LENSES[lens], MOVES[move], STILL).frames(), 18) < 0.06


def test_a_short_video_has_a_reason_instead_of_a_value():
    found = judge(np.array([scenes.small_view(scenes.similarity(index)) for index in range(5)]))["swim"]
    assert found.value is None and found.note and found.failures == 0
