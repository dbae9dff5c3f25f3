"""The check of known values on excerpts, against the ground truth of simulated recordings."""

from contextlib import suppress
from dataclasses import replace

import numpy as np
import pytest

from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate import StatedValues, Tracks, camera_orientation
from stabilize.gyro.estimate.diagnostics import lens_shift
from stabilize.gyro.estimate.known.check import check_recording, choose_excerpts
from stabilize.gyro.estimate.known.fit import assume_recording
from stabilize.gyro.estimate.known.sources import describe_recording
from stabilize.gyro.log import GyroLog
from stabilize.notes.note import kind_of
from tests.gyro.estimate import simulate

SCENE = simulate.Scene("hand", duration_s=8, translate=False, features=60)
TRUE = StatedValues(2.0, "XYZ", SCENE.readout_s)


def timeline(frame_count):
    return Tracks(np.arange(frame_count) / 30, 640, 360, np.zeros(0, int), *np.zeros((2, 0, 2)))


def checked(log=None, scene=SCENE, frames=None, **wrong):
    tracks = simulate.tracks(scene)

    def track(excerpt):
        is_inside = (tracks.pair >= excerpt.start) & (tracks.pair < excerpt.stop - 1)
        matches = tracks.pair[is_inside] - excerpt.start, tracks.prev_px[is_inside], tracks.next_px[is_inside]
        pair_count = excerpt.stop - excerpt.start - 1
        motion_px = np.array([(matches[2] - matches[1])[matches[0] == pair].mean(axis=0) for pair in range(pair_count)])
        image_motion_px = np.column_stack([motion_px[:, 1], -motion_px[:, 0], np.zeros(pair_count)])
        return Tracks(tracks.time_s[: pair_count + 1], 640, 360, *matches, image_motion_px, 0.0, np.zeros(pair_count))

    frames = frames or timeline(len(tracks.time_s))
    recording = describe_recording(frames, log or simulate.log(scene), scene.focal_px, None, replace(TRUE, **wrong))
    return check_recording(recording, track)


def assert_true_rotation(match):
    time_s = np.arange(len(match.capture_s)) / 30
    poses = camera_orientation(match.log, match.sync).evaluate(match.capture_s), simulate.World(SCENE).rotation(time_s)
    found, true = ((pose[:-1].inv() * pose[1:]).as_rotvec() for pose in poses)
    assert np.linalg.norm(found - true) < 0.04 * np.linalg.norm(true)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("wrong", "warnings"),
    [({"start_s": 2.04}, 1), ({}, 0), ({"start_s": 1.99}, 0), ({"start_s": 1.2}, 1), ({"axes": "yXZ"}, 1)],
)
def test_wrong_values_are_corrected_in_the_whole_video(wrong, warnings):
    match = checked(**wrong)
    assert_true_rotation(match)
    assert match.sync.log_time(match.capture_s) == pytest.approx(SCENE.offset_s + np.arange(240) / 30, abs=0.001)
    assert sum(kind_of(note) == "gyro_contradicted" for note in match.notes) == warnings


@pytest.mark.slow
def test_a_wrong_unit_is_corrected_beyond_the_excerpts():
    log = simulate.log(SCENE, pad_s=15)
    match = checked(replace(log, gyro_rad_s=np.degrees(log.gyro_rad_s)), start_s=15)
    assert match.log.gyro_rad_s == pytest.approx(log.gyro_rad_s)


@pytest.mark.slow
def test_the_log_of_another_video_is_refused():
    with pytest.raises(SyncError, match=r"gyro\.check"):
        checked(simulate.log(replace(SCENE, seed=3)))


@pytest.mark.slow
def test_a_wrong_frame_rate_is_corrected_between_the_excerpts_and_refused_beyond_them():
    assert_true_rotation(checked(frames=replace(timeline(240), time_s=np.arange(240) / 25)))
    with pytest.raises(SyncError, match="30 per second"):
        checked(scene=replace(SCENE, duration_s=20), frames=replace(timeline(600), time_s=np.arange(600) / 28.5))


@pytest.mark.slow
def test_excerpts_of_slow_motion_are_found_by_the_logged_frame_times():
    scene = replace(SCENE, duration_s=20)
    log, true_s = simulate.log(scene), scene.offset_s + np.arange(600) / 30
    log = replace(log, frame_time_s=true_s + 0.004, first_frame_s=true_s[0] + 0.004, embedded=True)
    log = replace(log, gyro_rad_s=log.gyro_rad_s * (log.time_s > 6)[:, None])  # so that the excerpts come late
    match = checked(log, scene, replace(timeline(600), time_s=np.arange(600) / 15), start_s=None)
    assert match.sync.log_time(match.capture_s) == pytest.approx(true_s, abs=0.001)


@pytest.mark.slow
def test_ois_that_the_excerpts_show_is_predicted_for_all_frames():
    scene = replace(SCENE, ois_gain=0.7)
    match, time_s = checked(scene=scene), np.arange(240) / 30
    true_px = scene.focal_px * simulate.World(scene).lens_shift(time_s)
    error, true = (np.diff(shift, axis=0) for shift in (lens_shift(match).at(time_s) - true_px, true_px))
    assert np.linalg.norm(error) < 0.4 * np.linalg.norm(true)


@pytest.mark.slow
def test_a_long_video_on_its_own_clock_is_said_to_be_checked_in_part():
    assert [note.kind for note in checked(scene=replace(SCENE, duration_s=80, features=45)).notes] == ["gyro_unchecked"]


@pytest.mark.slow
@pytest.mark.parametrize("start_s", [2.0, 2.04])
def test_a_steady_vibration_is_never_used_out_of_phase(monkeypatch, start_s):
    """It fits once in each period, so its synchronisation may be ambiguous."""
    monkeypatch.setattr(simulate, "_tones", lambda *_: (np.array([12.0]), np.array([0.003]), np.zeros(1)))
    scene = replace(SCENE, seed=12)
    with suppress(*[SyncError] * (start_s != 2)):  # a wrong start may be refused or corrected
        periods = 12 * (checked(scene=scene, start_s=start_s).sync.offset_s - scene.offset_s)
        assert periods == pytest.approx(round(periods), abs=0.02)


def test_frames_that_cannot_be_tracked_leave_the_known_values():
    recording = describe_recording(timeline(240), simulate.log(SCENE), SCENE.focal_px, None, TRUE)
    match = check_recording(recording, lambda _: None)
    assert_true_rotation(match)
    assert [note.kind for note in match.notes] == ["gyro_unchecked"]


@pytest.mark.parametrize("duration_s", [2, 4, 60, 3600])
def test_three_seconds_with_the_most_shake_are_tracked(duration_s):
    time_s, burst_s = np.arange(-2, duration_s + 2, 0.01), 0.6 * duration_s
    rate = np.sin(30 * time_s) * np.where(np.abs(time_s - burst_s) < 2, 1, 0.1) + 2 * (
        time_s < 0.3 * duration_s
    )  # a pan
    log = GyroLog("log.csv", "delimited", time_s, np.outer(rate, [1, 0, 0]))
    excerpts = choose_excerpts(assume_recording(describe_recording(timeline(30 * duration_s), log, 500, None, TRUE)))
    tracked_s = np.concatenate([np.arange(frames.start, frames.stop) for frames in excerpts]) / 30
    assert len(tracked_s) == len(set(tracked_s)) == pytest.approx(30 * min(duration_s, 3), abs=4)
    assert np.abs(tracked_s - burst_s).max() < 2.5
