"""The online solver as a control system: its gain, its limits, and what it may know."""

from dataclasses import replace
from fractions import Fraction

import av
import numpy as np
import pytest

import stabilize
from benchmarks.quality.intent.cases import Shot
from benchmarks.quality.intent.paths import exact_motion
from stabilize.config import Config, with_settings
from stabilize.core import FrameGeometry, Timeline
from stabilize.geometry.crop import half_span
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.stream import MotionStream
from stabilize.path.online.budget import split_look_ahead
from stabilize.path.online.room import fitting_wobble
from stabilize.settings import AxisStrength
from tests.recordings import TEST_DATA
from tests.short_clips import small_pictures
from tests.stabilize.path.online_solving import FPS, PX, along_x, solved, sway

SELFIE = TEST_DATA / "clips" / "selfie.mp4"
slow = pytest.mark.slow


def tremor(frames, size=0.004):
    return np.random.default_rng(0).normal(0, size, (frames, 3)) * (1, 1, 0.3)


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, pytest.param(10, marks=slow), pytest.param(30, marks=slow)])
@pytest.mark.parametrize("hz", [*(pytest.param(hz, marks=slow) for hz in (0.03, 0.06, 0.12, 0.25, 1, 4)), 0.5])
@pytest.mark.ci_cases("4-30")
def test_no_frequency_is_amplified_while_the_crop_is_free(hz, look_ahead):
    fps, period = 10 if hz < 0.2 else FPS, 1 / hz
    position = sway(round((6 + 2 * period) * fps), hz, (0.01, 0.01, 0.004), fps)
    output = solved(position, round(look_ahead * fps / FPS), fps, zoom="static")[1]
    settled = slice(-round((period + 1.5) * fps), -round(1.5 * fps))
    gain = output[settled].std(axis=0) / position[settled].std(axis=0)
    assert gain.max() <= (1 if hz < 0.5 else 0.3)


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, 10])
@pytest.mark.ci_cases("10")
def test_a_pan_is_followed_without_a_jolt_and_without_swinging_back(look_ahead):
    pan = 0.8 * (1 - np.cos(np.pi * ((np.arange(180) - 45) / 75).clip(0, 1))) / 2
    position = along_x(pan) + tremor(180)
    output = solved(position, look_ahead, zoom="static")[1][:, 0]
    assert output[-1] == pytest.approx(0.8, abs=0.2), "the output is within the room of the camera"
    assert output.max() < 0.81 and np.diff(output).min() > -0.3 / PX
    assert np.abs(np.diff(output, 2)).max() < 0.25 * np.abs(np.diff(position[:, 0], 2)).max()


@pytest.mark.slow_after_first
@pytest.mark.parametrize("fps", [1, 30, 240])
@pytest.mark.parametrize("max_crop", [0, 0.05, 0.4])
@pytest.mark.ci_cases("0.05-30", "0.4-1")
def test_the_crop_limit_and_the_frame_bound_any_motion(max_crop, fps):
    rng = np.random.default_rng(fps)
    position = np.cumsum(rng.standard_cauchy((40, 3)).clip(-50, 50) * 0.01, axis=0)
    wobble = rng.normal(0, 0.01, (40, 10, 17, 2)).astype(np.float16)
    path = solved(position, 4, fps, wobble, max_crop=max_crop)[0]
    assert path.crop.max() <= max_crop + 1e-12


@pytest.mark.slow
def test_the_zoom_follows_the_need_slowly():
    position = np.vstack([np.zeros((60, 3)), sway(180, 1, (0.1, 0.05, 0)), np.zeros((60, 3))])
    crop = solved(position, 30)[0].crop
    assert crop[:30].max() < 0.07 and 0.1 < crop[-1] < 0.2, "it has room for the sway, and no more than needed"
    zoom_speed = -np.diff(np.log(1 - crop)) * FPS
    assert zoom_speed.min() >= 0 and zoom_speed[60:].max() < 0.036
    assert zoom_speed.max() < 0.2, "it is faster only before the jolt with which the sway begins"


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, pytest.param(30, marks=slow)])
@pytest.mark.ci_cases("30")
def test_after_a_pan_the_hold_is_steady_and_a_tripod_stands_still(look_ahead):
    pan = 1.25 * (1 - np.cos(np.pi * ((np.arange(210) - 30) / 60).clip(0, 1))) / 2
    position, hold = along_x(pan) + tremor(210, 0.001) + sway(210, 1.1, (0.01, 0.01, 0)), slice(105, 180)
    (path, free), (_, locked) = (solved(position, look_ahead, tripod=tripod) for tripod in (False, True))
    assert np.diff(free[hold, 0], 2).std() < 0.25 * np.diff(position[hold, 0], 2).std()
    assert PX * np.ptp(locked[hold, 0]) < 5
    assert np.ptp(path.crop[150:]) < 0.002, "the zoom does not go on once the pan is over"


@pytest.mark.slow
def test_a_narrow_window_without_a_subject_stays_near_the_centre_in_a_fast_pan():
    position = along_x(np.cumsum(np.linspace(0, 0.2, 60))) + tremor(60)
    assert np.abs(solved(position, 0, aspect="9:16")[0].crop_pose[:, 2]).max() < 0.35


@pytest.mark.slow
def test_without_look_ahead_the_whole_budget_is_there_from_the_start():
    np.testing.assert_allclose(solved(tremor(30), 0, max_crop=0.1)[0].crop, 0.1)


@pytest.mark.slow
def test_an_axis_without_strength_keeps_its_motion():
    position = sway(60, 2, (0.02, 0.02, 0))
    output = solved(position, 3, strength=AxisStrength(x=0))[1]
    np.testing.assert_allclose(output[:, 0], position[:, 0], atol=1e-4)
    settled = output[FPS // 2 :]  # the first swing of a shot cannot be told from a pan
    assert settled[:, 1].std() < 0.05 * position[:, 1].std()


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, 10])
@pytest.mark.ci_cases("10")
def test_the_horizon_is_levelled(look_ahead):
    position = sway(90, 0.7, (0, 0, 0.01))
    level = position[:, 2] + 0.04
    pose = solved(position, look_ahead, level=level, horizon_deg=0)[0].crop_pose
    assert np.degrees(np.abs(np.arctan2(pose[:, 1], pose[:, 0]) - level)).max() < 0.2


@pytest.mark.parametrize("look_ahead", [0, 1, 2, 5, 10, 30, 300])
def test_motion_and_path_together_wait_for_less_than_the_look_ahead(look_ahead):
    budget = split_look_ahead(look_ahead)
    stream = MotionStream(FrameGeometry(640, 360), Fraction(1, FPS), Config().motion, look_ahead_max=budget.motion)
    assert stream.look_ahead + budget.path < max(look_ahead, 1)


@slow
@pytest.mark.skipif(not SELFIE.exists(), reason=f"{SELFIE} is absent")
def test_a_subject_is_not_known_before_it_has_been_seen():
    frames = [np.ascontiguousarray(frame[..., 1]) for frame in small_pictures(SELFIE, 70, (427, 240))]
    config, geometry = with_settings(Config(), ["path.solver=online", "path.look_ahead=0"]), FrameGeometry(427, 240)
    motions = [
        estimate_motion(enumerate(frames[:count]), geometry, Fraction(1, FPS), config.motion, look_ahead_max=0)
        for count in (70, 20)
    ]
    assert motions[0].subject is not None
    longer, shorter = (stabilize.solve(motion, config) for motion in motions)
    np.testing.assert_array_equal(longer.crop_pose[:20], shorter.crop_pose)
    np.testing.assert_array_equal(longer.camera.wobble[:20], shorter.camera.wobble)


@pytest.mark.slow
def test_a_pan_keeps_its_speed_when_the_frame_rate_changes():
    pts = np.concatenate([2 * np.arange(90), 180 + np.arange(60)])
    poses = np.column_stack([np.ones(len(pts)), PX * pts / 120]).astype(complex)
    motion = exact_motion(Shot(60, poses, poses, np.zeros(len(pts), bool)))
    config = with_settings(Config(), ["path.solver=online", "path.look_ahead=0", "path.zoom=static"])
    path = stabilize.solve(replace(motion, timeline=Timeline(pts, Fraction(1, 60))), config)
    output = pts / 120 + path.crop_pose[:, 2]
    np.testing.assert_allclose((np.diff(output) / np.diff(pts / 120))[60:], 1, atol=0.1)


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, 10])
def test_the_horizon_is_levelled_gradually_where_a_log_starts(look_ahead):
    level = np.where(np.arange(120) < 30, np.nan, np.radians(5))
    pose = solved(tremor(120, 0.001), look_ahead, level=level, horizon_deg=0, zoom="static")[0].crop_pose
    roll_deg = np.degrees(np.arctan2(pose[:, 1], pose[:, 0]))
    assert np.abs(np.diff(roll_deg)).max() < 0.5 and roll_deg[-1] == pytest.approx(5, abs=0.1)


@pytest.mark.slow
def test_a_lower_crop_limit_is_approached_slowly():
    crop = solved(tremor(240), 0, max_crop=((0, 0.2), (7, 0.2), (7.2, 0.02)))[0].crop
    assert crop[0] == pytest.approx(0.2) and crop[-1] <= 0.02 + 1e-12 and np.abs(np.diff(crop)).max() * FPS < 0.03


def test_wobble_beside_the_edge_changes_only_by_its_excess():
    geometry, wobble = FrameGeometry(640, 360), np.full((10, 17, 2), 0.01, np.float16)
    span = half_span(geometry)
    for gap in (0.02, 0.009, 0.005):
        fitting = fitting_wobble(wobble, np.array([0.8, 0, 0.2 * span[0] - gap, 0]), geometry, span)
        assert np.abs(fitting - wobble).max() == pytest.approx(max(0.01 - gap, 0), abs=0.001)


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [pytest.param(0, marks=slow), 10, pytest.param(30, marks=slow)])
@pytest.mark.ci_cases("10")
def test_frames_beyond_the_look_ahead_cannot_change_an_output_frame(look_ahead, tmp_path):
    """Both videos have the same first frames. One of them goes on with another scene."""
    same, size = look_ahead + 15, (160, 96)
    walk, other = list(small_pictures("walk", same + 8, size)), small_pictures("handheld", 8, size)
    videos = walk, [*walk[:same], *other]

    def as_a_file(frames):
        config = with_settings(Config(), ["path.solver=online", f"path.look_ahead={look_ahead}"])
        with av.open(str(tmp_path / "in.mkv"), "w") as container:
            stream = container.add_stream("ffv1", FPS, width=size[0], height=size[1], pix_fmt="yuv420p")
            for frame in [*map(av.VideoFrame.from_ndarray, frames), None]:
                container.mux(stream.encode(frame))
        return (image for _, image in stabilize.stabilize_frames(tmp_path / "in.mkv", config))

    for run in (as_a_file, lambda frames: stabilize.live(frames, look_ahead=look_ahead)):
        first, second = (np.array(list(run(frames))) for frames in videos)
        np.testing.assert_array_equal(first[:15], second[:15])
        assert look_ahead == 0 or not np.array_equal(first[:same], second[:same]), "the look-ahead is not used"


@pytest.mark.slow
def test_a_gyroscope_is_used_up_to_the_newest_frame():
    """Only the last rotation differs, of a frame whose image motion is not final when the first frame is due."""
    frames = list(small_pictures("walk", 10, (160, 96)))
    config = replace(Config(), gyro=replace(Config().gyro, focal_px=150))
    rests, turns = [np.zeros(3)] * 10, [*[np.zeros(3)] * 9, np.array([0, 0.3, 0])]
    first, second = (next(stabilize.live(frames, config, look_ahead=10, rotations=one)) for one in (rests, turns))
    assert not np.array_equal(first, second)
