"""Which frames and pixels are compared: mismatched and trimmed videos, bars and overlays; and jerks."""

from contextlib import closing
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.metrics.errors import MismatchError
from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.matching import find_timing
from stabilize.metrics.inputs.scene import Bars, find_bars, find_overlays
from stabilize.metrics.inputs.takes import Change, are_unrelated
from stabilize.metrics.judging import judge
from stabilize.metrics.model import Timing
from stabilize.metrics.robust.jerk import added_jerks, jerks
from stabilize.metrics.verdict import verdict
from stabilize.metrics.video import probe, read_gray
from tests.metrics import scenes
from tests.metrics.shifted_frames import FPS, SCENE, H, W, filmed, texture

pytestmark = pytest.mark.usefixtures("cached_sift")


PAN = [(4 * i, 0) for i in range(20)]
SHAKY = [(x + (-1) ** i, (0, 2, -2)[i % 3]) for i, (x, _) in enumerate(PAN)]
BEFORE, AFTER = filmed(SCENE, SHAKY), filmed(SCENE, PAN)


@pytest.fixture(scope="module")
def before(clips: Path) -> Path:
    return scenes.write(clips / "shaky_pan.mkv", BEFORE, FPS)


def timing(out: Path, ref: Path) -> Timing:
    with closing(Footage(probe(out))) as output, closing(Footage(probe(ref))) as source:
        return find_timing(output, source)


@pytest.mark.slow
@pytest.mark.parametrize(
    "frames, reason",
    [(filmed(texture(2), PAN), "different footage"), (AFTER[::-1], "not the same moments")],
    ids=["scene", "take"],
)
@pytest.mark.ci_cases("scene")
def test_other_footage_is_refused(frames, reason, before, tmp_path):
    with pytest.raises(MismatchError, match=rf"other\.mkv does not match .*shaky_pan\.mkv: .*{reason}"):
        judge(scenes.write(tmp_path / "other.mkv", frames, FPS), before)


def take(seed):
    """A shaky and a steady view of a static scene. Each take has its own faint details, some of which flicker."""
    views = [(0.7 * SCENE + 0.15 * texture(seed) + 0.05 * texture(seed + i)).astype(np.uint8) for i in range(1, 6)]
    shaky = [filmed(view, [((-2) ** (i % 3), i % 2)])[0] for i, view in enumerate(views)]
    return shaky, [filmed(view, [(0, 0)])[0] for view in views]


@pytest.mark.slow
def test_another_take_of_a_static_view_is_refused(tmp_path):
    shaky, steady = take(10)
    ref = scenes.write(tmp_path / "in.mkv", shaky, FPS)
    assert timing(scenes.write(tmp_path / "own.mkv", steady, FPS), ref) == Timing()
    with pytest.raises(MismatchError, match="another take"):
        timing(scenes.write(tmp_path / "other.mkv", take(20)[1], FPS), ref)


def test_unrelated_changes_prove_nothing_in_a_degraded_or_noise_free_video():
    other_take = Change(correlation=0.03, smaller=0.036, larger=0.04, apart=0.08, texture_ratio=1.1)
    assert are_unrelated([other_take] * 3) and not are_unrelated([other_take] * 2)
    for undecided in ({"texture_ratio": 1.5}, {"smaller": 0.01}, {"larger": 0.08}, {"correlation": 0.2}):
        assert not are_unrelated([replace(other_take, **undecided)] * 3)


@pytest.mark.slow
def test_a_dark_blurred_and_reframed_output_matches(before, tmp_path):
    frames = (cv2.resize(cv2.GaussianBlur(frame[:, 40:120], (0, 0), 1.5), (120, 180)) // 8 for frame in AFTER)
    assert timing(scenes.write(tmp_path / "hard.mkv", frames, FPS), before) == Timing()


@pytest.mark.exhaustive
def test_the_matching_part_of_a_trimmed_output_is_compared(before, tmp_path):
    part = scenes.write(tmp_path / "part.mkv", BEFORE[7:14], FPS)
    found = judge(part, before)
    assert found.timing.offset_s == pytest.approx(0.7)
    assert found["visible"].value == pytest.approx(1, abs=0.002)
    assert found.notes[0].label == "part.mkv"
    assert "0.70 to 1.40 s of shaky_pan.mkv" in found.notes[0]
    assert timing(before, part).offset_s == pytest.approx(-0.7)


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["robust", "difrint"])
@pytest.mark.parametrize("is_truncated", [True, False], ids=["header too long", "short"])
@pytest.mark.ci_cases("header too long-difrint")
def test_an_output_is_measured_only_as_far_as_its_input_goes(is_truncated, mode, before, tmp_path):
    ref = tmp_path / "in.mkv"
    ref.write_bytes(before.read_bytes()[: before.stat().st_size * 2 // 3])
    count = sum(1 for _ in read_gray(ref))
    if not is_truncated:
        scenes.write(ref, BEFORE[:count], FPS)
    frames = AFTER[:count] + BEFORE[count:]  # it shakes only where the input has ended
    found = judge(scenes.write(tmp_path / "out.mkv", frames, FPS), ref, mode)
    expected = judge(scenes.write(tmp_path / "part.mkv", frames[:count], FPS), ref, mode)
    assert 10 < count < 18 and found.scores == expected.scores
    assert any(f"0.00 s to {(count - 1) / FPS:.2f} s" in note for note in found.notes)


@pytest.mark.slow
def test_the_same_frames_at_another_rate_are_a_change_of_speed(before, tmp_path):
    assert timing(scenes.write(tmp_path / "fast.mkv", AFTER, 2 * FPS), before).speed == pytest.approx(2)


@pytest.mark.slow
def test_a_speed_ramp_is_refused(tmp_path):
    rng = np.random.default_rng(0)
    noisy = [(frame + rng.normal(0, 25, frame.shape)).clip(0, 255).astype(np.uint8) for frame in BEFORE]
    before = scenes.write(tmp_path / "in.mkv", noisy, FPS)
    frames = [noisy[i] for i in (*range(10), *np.repeat(range(10, 20), 2))]
    with pytest.raises(MismatchError, match="speed ramp"):
        timing(scenes.write(tmp_path / "ramp.mkv", frames, FPS), before)


@pytest.mark.slow
def test_bars_of_both_videos_are_no_border(tmp_path):
    out, ref = (
        scenes.write(tmp_path / f"{name}.mkv", (np.pad(frame, ((0, 0), (40, 40))) for frame in frames[:12]), FPS)
        for name, frames in (("out", BEFORE), ("ref", BEFORE))
    )
    found, bare = judge(out, ref), judge(scenes.write(tmp_path / "bare.mkv", BEFORE[:12], FPS))
    assert found["shake"].value == pytest.approx(bare["shake"].value, rel=0.04)
    assert found["empty"].value < 0.001 and found.out.size == (W + 80, H)


def test_a_dark_scene_has_no_bars():
    assert find_bars([(frame * np.linspace(0, 1, W)).astype(np.uint8) for frame in BEFORE]) == Bars()


def test_a_logo_is_an_overlay_but_a_still_background_is_not():
    with_logo = [frame.copy() for frame in BEFORE]
    for frame in with_logo:
        frame[:16, :40] = texture(3, (16, 40))
    overlays = find_overlays(with_logo)
    assert overlays[:16, :40].all() and not overlays[40:].any()
    assert not find_overlays(with_logo, scene=with_logo).any()
    assert not find_overlays(BEFORE).any()
    assert not find_overlays([np.hstack([frame[:, :100], BEFORE[0][:, 100:]]) for frame in BEFORE]).any()


@pytest.mark.slow
@pytest.mark.parametrize("jump_px", [0, 20])
def test_a_jump_that_the_input_lacks_leads_the_summary(jump_px, before, tmp_path):
    frames = filmed(SCENE, [(x, jump_px * (i == 12)) for i, (x, _) in enumerate(PAN)])
    found = judge(scenes.write(tmp_path / "out.mkv", frames, FPS), before)
    assert found["worst_jerk"].value == pytest.approx(100 * 2 * jump_px / W, abs=0.3)
    assert found["added_jerk"].value == pytest.approx(100 * 2 * jump_px / W, abs=0.3)
    headline = f"a jerk of {found['added_jerk'].value:.2f} % of the long side at 1.20 s that the input"
    assert verdict(found).startswith(headline) == bool(jump_px)
    assert ("jerk" in verdict(found)) == bool(jump_px)


def test_a_dropped_frame_in_a_pan_is_no_jerk():
    t_s = np.delete(np.arange(12) / 30, 5)
    assert np.nanmax(jerks(t_s, np.outer(np.diff(t_s), [0.5, 0, 0, 0]), 0.3, ())) < 1e-9


def test_an_added_jerk_needs_both_measurements_and_a_calm_input():
    t_s, calm, spike = np.arange(9) / 30, np.zeros(9), np.where(np.arange(9) == 4, 0.05, 0.0)
    assert np.nanmax(added_jerks(t_s, spike, spike, calm)) == 0.05
    assert np.nanmax(added_jerks(t_s, np.where(spike, np.nan, 0), spike, calm)) == 0.05  # too large to track
    assert np.isnan(added_jerks(t_s, spike, calm, calm)).all()
    assert np.isnan(added_jerks(t_s, spike, spike, spike)).all()
    assert np.isnan(added_jerks(t_s, calm + 0.05, calm + 0.05, calm)).all()  # constant judder is not one jerk


@pytest.mark.slow
def test_a_chessboard_matches_its_own_input_and_no_other_scene(before, tmp_path):
    board = ((np.indices(SCENE.shape) // 9).sum(axis=0) % 2 * 180 + 40).astype(np.uint8)
    zoomed = [cv2.resize(frame[6:-6, 8:-8], (W, H)) for frame in filmed(board, PAN)]
    out = scenes.write(tmp_path / "out.mkv", zoomed, FPS)
    assert timing(out, scenes.write(tmp_path / "in.mkv", filmed(board, SHAKY), FPS)) == Timing()
    dots = np.where(np.hypot(*(np.indices(SCENE.shape) % 20 - 10)) < 4, 40, 220).astype(np.uint8)
    for other in (before, scenes.write(tmp_path / "dots.mkv", filmed(dots, SHAKY), FPS)):
        with pytest.raises(MismatchError):
            timing(out, other)
