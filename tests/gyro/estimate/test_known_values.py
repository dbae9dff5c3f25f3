"""Profiles and stated values, against the ground truth of simulated recordings."""

from dataclasses import replace

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.cli.gyro_logs import profile_notes
from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate import StatedValues, Tracks, assume_log, camera_orientation, match_logs
from stabilize.gyro.estimate.diagnostics import lens_shift, video_start_s
from stabilize.gyro.lens import CameraProfile, save_camera_profile
from stabilize.gyro.lens.camera_profile import without_values
from stabilize.gyro.lens.profiles import load_profile
from stabilize.gyro.log import RawOis
from stabilize.gyro.readers import Candidate
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import kind_of
from tests.gyro.estimate import simulate

MOUNT = Rotation.from_euler("z", 93, degrees=True)
FIRST = simulate.Scene("hand", duration_s=3, R_cam_gyro=MOUNT, translate=False, features=60)
START_S = 2.0  # of every simulated log
TIME_S = np.arange(90) / 30
BLACK = Tracks(TIME_S, 640, 360, np.zeros(0, int), np.zeros((0, 2)), np.zeros((0, 2)))
TRUE = StatedValues(START_S, "yXZ", FIRST.readout_s)


def synchronised(scene, frames=None, log=None, **known):
    frames = frames or simulate.tracks(scene)
    return match_logs([Candidate(log or simulate.log(scene))], lambda: frames, **known)


def calibrated(scene, folder, log=None):
    save_camera_profile(synchronised(scene, log=log)[0].profile, folder / "camera.toml")
    return folder / "camera.toml"


def options_in(message):
    return {part.flag for part in Message(message).parts if isinstance(part, Option)} - {"--lens", "--frame-times"}


@pytest.mark.parametrize("changes", [{}, {"improper": True, "columns": True, "drift": 0.004}])
def test_a_profile_and_the_start_give_the_true_rotation_of_a_black_clip(tmp_path, changes):
    profile, second = calibrated(replace(FIRST, **changes), tmp_path), replace(FIRST, seed=1, **changes)
    known = {"lens": profile, "stated": StatedValues(START_S * (1 + second.drift))}
    for match in (synchronised(second, BLACK, **known)[0], assume_log(simulate.log(second), BLACK, **known)):
        poses = camera_orientation(match.log, match.sync).evaluate(TIME_S), simulate.World(second).rotation(TIME_S)
        found, true = ((pose[:-1].inv() * pose[1:]).as_rotvec() for pose in poses)
        assert np.linalg.norm(found - true) < 0.03 * np.linalg.norm(true)
        assert match.sync.focal_px == pytest.approx(second.focal_px, rel=0.03)
        assert match.sync.readout_s == pytest.approx(second.readout_s, abs=0.002)
        assert match.sync.readout_axis == ("columns" if second.columns else "rows")
        assert match.is_assumed and match.profile is None


@pytest.mark.slow
@pytest.mark.parametrize(("is_logged", "error_max"), [(True, 0.1), (False, 0.35)])
def test_a_profile_gives_the_lens_shift_of_a_black_clip(tmp_path, is_logged, error_max):
    def log_of(scene):
        time_s = np.arange(-1, 5, 0.004)
        samples = RawOis(time_s + scene.offset_s, simulate.World(scene).lens_shift(time_s)[:, ::-1] * (-900, 700))
        log, first_row_s = simulate.log(scene), TIME_S + scene.offset_s - scene.readout_s / 2
        log = replace(log, frame_time_s=first_row_s, first_frame_s=first_row_s[0], has_given_frame_times=True)
        return replace(log, raw_ois=samples if is_logged else None)

    first, second = (replace(FIRST, ois_gain=0.7, seed=seed) for seed in (2, 1))
    match = assume_log(log_of(second), BLACK, lens=calibrated(first, tmp_path, log_of(first)))
    true_px = second.focal_px * simulate.World(second).lens_shift(TIME_S)
    error, true = (np.diff(shift, axis=0) for shift in (lens_shift(match).at(TIME_S) - true_px, true_px))
    assert np.linalg.norm(error) < error_max * np.linalg.norm(true)


def test_a_stated_start_counts_from_a_first_row_that_was_dropped():
    whole = simulate.log(FIRST)
    lead_s = whole.time_s[4] - whole.time_s[0]
    log = replace(whole, time_s=whole.time_s[4:], gyro_rad_s=whole.gyro_rad_s[4:], accel_m_s2=None, lead_s=lead_s)
    match = assume_log(log, BLACK, FIRST.focal_px, stated=TRUE)
    assert (match.sync.offset_s, video_start_s(match)) == pytest.approx((FIRST.offset_s, START_S), abs=1e-4)


def test_a_further_clip_refines_a_profile(tmp_path):
    before = synchronised(FIRST)[0].profile
    save_camera_profile(before, tmp_path / "camera.toml")
    match, notes = synchronised(replace(FIRST, seed=1), lens=tmp_path / "camera.toml")
    assert not notes
    for name, true in (("focal_px", FIRST.focal_px), ("readout_ms", 1000 * FIRST.readout_s)):
        value, std = match.profile.values[name]
        assert abs(value - true) / 3 < std < 0.9 * before.values[name].std


@pytest.mark.parametrize("version", [1, 2])
def test_a_clip_that_a_profile_contains_does_not_refine_it(tmp_path, version):
    profile = synchronised(FIRST)[0].profile
    save_camera_profile(profile if version == 2 else replace(profile, clips=()), tmp_path / "camera.toml")
    again, other = (synchronised(replace(FIRST, seed=seed), lens=tmp_path / "camera.toml")[0] for seed in (0, 1))
    assert again.repeats_clip and again.profile == load_profile(tmp_path / "camera.toml")[1]
    assert kind_of(profile_notes(again)[0]) == "gyro_contradicted"
    assert not other.repeats_clip and len(other.profile.clips) == version


def test_a_clip_that_a_profile_contains_adds_what_the_profile_lacks(tmp_path):
    whole = synchronised(FIRST)[0].profile
    save_camera_profile(without_values(whole, ["readout_ms"]), tmp_path / "camera.toml")
    before = load_profile(tmp_path / "camera.toml")[1]
    after = synchronised(FIRST, lens=tmp_path / "camera.toml")[0].profile
    assert without_values(after, ["readout_ms"]) == before
    assert after.value("readout_ms") == pytest.approx(1000 * FIRST.readout_s, abs=2)


@pytest.mark.parametrize("unit", ["deg/s", str(np.pi / 180)])
def test_a_profile_states_its_unit_like_the_option(tmp_path, unit):
    true = simulate.log(FIRST)
    log = replace(true, gyro_rad_s=np.degrees(true.gyro_rad_s), possible_units=(("rad/s", 1.0), ("deg/s", np.pi / 180)))
    save_camera_profile(CameraProfile(640, 360, gyro_unit=unit), tmp_path / "camera.toml")
    match = assume_log(log, BLACK, 520, tmp_path / "camera.toml", TRUE)
    assert match.log.gyro_rad_s == pytest.approx(true.gyro_rad_s)


def test_a_readout_time_that_the_clip_cannot_show_is_not_saved():
    tracks = simulate.tracks(replace(FIRST, height=4, readout_s=0.0))
    down = np.array([0, 178])  # All matches lie on the middle rows.
    strip = replace(tracks, height=360, prev_px=tracks.prev_px + down, next_px=tracks.next_px + down)
    assert (
        "readout_ms" not in synchronised(FIRST, strip, replace(simulate.log(FIRST), readout_s=0.025))[0].profile.values
    )


@pytest.mark.parametrize(
    ("wrong", "options"),
    [
        ({}, set()),
        ({"start_s": 2.05}, {"--gyro-start"}),
        ({"start_s": 0.5, "axes": "YXZ", "readout_s": 0.03}, {"--gyro-start", "--gyro-axes", "--readout"}),
    ],
)
def test_the_video_overrules_wrong_values_with_a_warning(wrong, options):
    match, notes = synchronised(FIRST, stated=replace(TRUE, **wrong), focal_px=FIRST.focal_px)
    assert all(kind_of(note) == "gyro_contradicted" for note in notes) and options_in(Message(*notes)) == options
    assert match.sync.accepted and match.sync.axes == TRUE.axes
    assert (match.sync.offset_s, match.sync.readout_s) == pytest.approx((FIRST.offset_s, FIRST.readout_s), abs=0.002)


@pytest.mark.slow
def test_stated_values_do_not_make_a_wrong_log_acceptable():
    match, _ = synchronised(
        replace(FIRST, features=25), log=simulate.log(replace(FIRST, seed=3)), stated=TRUE, focal_px=FIRST.focal_px
    )
    assert not match.sync.accepted


@pytest.mark.parametrize(
    ("field", "option"),
    [("start_s", "--gyro-start"), ("axes", "--gyro-axes"), ("readout_s", "--readout"), ("", "--focal")],
)
def test_exactly_the_missing_value_is_named(field, option):
    known = {"stated": replace(TRUE, **{field: None}), "focal_px": 520} if field else {"stated": TRUE}
    with pytest.raises(SyncError) as refusal:
        assume_log(simulate.log(FIRST), BLACK, **known)
    match, [note] = synchronised(FIRST, BLACK, **known)
    assert match is None and options_in(refusal.value) == options_in(note) == {option}


def test_the_remedy_of_a_refusal_keeps_its_options():
    scene = replace(FIRST, duration_s=1, features=25)
    wrong = Candidate(simulate.log(replace(scene, seed=3)))
    match, notes = match_logs([wrong, wrong], lambda: simulate.tracks(scene), 520, stated=replace(TRUE, start_s=None))
    assert options_in(match.sync.refusal_text) == options_in(notes[-1]) == {"--gyro-start"}
    assert match.sync.refusal_text == match.sync.refusal.split(": ", 1)[1]


def test_a_profile_learns_the_shift_of_logged_frame_times(tmp_path):
    early_s = TIME_S + FIRST.offset_s - 0.03
    log = replace(simulate.log(FIRST), frame_time_s=early_s, first_frame_s=early_s[0], has_given_frame_times=True)
    profile = calibrated(FIRST, tmp_path, log)
    for labelled_fps in (30, 25):
        from_frame_30 = replace(BLACK, time_s=np.arange(30) / labelled_fps, start_s=30 / labelled_fps)
        match = assume_log(replace(log, frame_timestamp_s=np.arange(90) / labelled_fps), from_frame_30, lens=profile)
        assert match.sync.log_time(match.capture_s) == pytest.approx(FIRST.offset_s + TIME_S[30:60], abs=0.001)


def test_the_log_of_a_stabilised_video_is_not_assumed():
    log = replace(simulate.log(FIRST), camera_stabilization=True, camera_stabilization_name="HyperSmooth")
    with pytest.raises(SyncError, match="HyperSmooth"):
        assume_log(log, BLACK, 520, stated=TRUE)
    assert synchronised(FIRST, BLACK, log, focal_px=520, stated=TRUE)[0] is None


@pytest.mark.slow
def test_a_profile_remembers_slow_motion_and_the_unit_of_the_rates(tmp_path):
    true = simulate.log(FIRST)
    log = replace(true, gyro_rad_s=1000 * true.gyro_rad_s, possible_units=(("rad/s", 1.0), ("mrad/s", 0.001)))
    clear, black = (replace(frames, time_s=2 * TIME_S) for frames in (simulate.tracks(FIRST), BLACK))
    save_camera_profile(synchronised(FIRST, clear, log)[0].profile, tmp_path / "camera.toml")
    match, _ = synchronised(FIRST, black, log, lens=tmp_path / "camera.toml", stated=StatedValues(START_S))
    assert match.sync.log_time(match.capture_s) == pytest.approx(FIRST.offset_s + TIME_S, abs=0.002)
    assert match.log.gyro_rad_s == pytest.approx(true.gyro_rad_s)


def test_a_start_beyond_the_log_is_refused():
    match, [note] = synchronised(FIRST, BLACK, focal_px=520, stated=replace(TRUE, start_s=350))
    assert match is None and options_in(note) == {"--gyro-start"}


def test_wrong_frame_times_and_a_wrong_focal_length_give_warnings():
    late_s = TIME_S + FIRST.offset_s + 0.1
    log = replace(simulate.log(FIRST), frame_time_s=late_s, first_frame_s=late_s[0], has_given_frame_times=True)
    _, [table, focal] = synchronised(FIRST, log=log, focal_px=800)
    assert "--frame-times" in table and "-0.100" in table and options_in(focal) == {"--focal"}


@pytest.mark.slow
def test_a_profile_keeps_ois_that_a_clip_hides_but_not_ois_that_is_off(tmp_path):
    profile = calibrated(replace(FIRST, ois_gain=0.7, seed=2), tmp_path)
    match, notes = synchronised(replace(FIRST, ois_gain=0.7), lens=profile)
    assert not notes and match.sync.focal_px == pytest.approx(FIRST.focal_px, rel=0.15)
    match, [note] = synchronised(FIRST, lens=profile)
    assert kind_of(note) == "gyro_contradicted" and match.sync.ois_model is None
