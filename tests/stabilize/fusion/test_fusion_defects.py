"""Logs and videos with the defects of real recordings, against the generator's ground truth.

The motion is projected from the true camera instead of tracked in rendered frames, which keeps the cases quick.
"""

from dataclasses import replace

import numpy as np
import pytest

import samples
from samples.spec import FrameDefects
from stabilize.fusion.sync.agreement import weigh_by_agreement
from stabilize.fusion.sync.match import compare_logs
from stabilize.fusion.sync.synchronised import rotation_from_comparison
from stabilize.gyro.readers import Candidate
from stabilize.settings import GyroConfig
from tests.stabilize.fusion.logged_clip import (
    CLIP,
    GYRO,
    acceleration_error_px,
    darkened,
    fisheye_motion,
    logged,
    true_motion,
)

DARK = slice(75, 105)


def compared(motion, log):
    return compare_logs(motion, [Candidate(log)], GyroConfig())


def assert_bridges_the_dark(truth, motion, rotation):
    with_log, without = (acceleration_error_px(truth, motion, one) for one in (rotation, None))
    assert with_log[DARK].mean() < 0.15 * without[DARK].mean()
    assert np.delete(with_log, np.r_[DARK.start - 1 : DARK.stop]).max() < 0.15


@pytest.mark.slow
@pytest.mark.parametrize(
    "defects",
    [
        FrameDefects(copies=2),
        FrameDefects(repeated=(20, 21, 50, 140), dropped=(35, 120, 121)),
        FrameDefects(dropped=(10, 22, 31, 47, 60, 125, 140, 150, 170)),
        FrameDefects(stated_fps=24),
        FrameDefects(dropped=tuple(range(3, 180, 6)), stated_fps=25),
    ],
    ids=["every image twice", "repeats and drops", "many drops", "wrong frame rate", "30 converted to 25"],
)
@pytest.mark.ci_cases("every image twice", "repeats and drops", "wrong frame rate", "30 converted to 25")
def test_frames_get_their_capture_times(defects, tmp_path):
    spec = replace(CLIP, defects=defects)
    truth = true_motion(spec)
    motion = darkened(truth, DARK)
    comparison = compared(motion, logged(spec, tmp_path))
    match = comparison.match
    assert match.sync.accepted
    error_s = match.sync.log_time(match.capture_s) - samples.truth(spec).time_s - GYRO.offset_s
    assert np.abs(error_s + match.log.origin_s).max() < 0.004
    adjusted = [note for note in comparison.notes if (note.kind, note.severity) == ("gyro_adjusted", "note")]
    assert any("at 30 frames" in note for note in adjusted) == (defects.stated_fps == 24)
    assert_bridges_the_dark(truth, motion, rotation_from_comparison(motion, comparison, 0)[0])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("defect", "used"),
    [
        ({"delay_s": 0.001, "stall_s": 0.03}, 1.0),
        ({"spikes_per_s": 0.7, "spike_samples": 4, "spike_deg_s": 600}, 0.85),
        ({"range_deg_s": 9.0}, 0.8),
        ({"dropouts_s": ((0.8, 1.3), (4.5, 4.56))}, 0.85),
    ],
    ids=["bunches", "spikes", "saturation", "dropouts"],
)
def test_a_defect_of_the_log_costs_only_its_own_frames(defect, used, tmp_path):
    spec = replace(CLIP, gyro=replace(GYRO, **defect))
    motion = true_motion(spec)
    rotation, _ = rotation_from_comparison(motion, compared(motion, logged(spec, tmp_path)), 0)
    assert rotation.in_use.mean() >= used
    assert acceleration_error_px(motion, motion, rotation).max() < 0.3
    if "range_deg_s" not in defect:  # the other defects leave this second of the log intact
        dark = darkened(motion, DARK)
        assert_bridges_the_dark(motion, dark, weigh_by_agreement(dark, rotation)[0])


@pytest.mark.slow_after_first
@pytest.mark.parametrize("stabilised", [False, None, True])
def test_a_dark_clip_is_stabilised_by_the_stated_timing_if_the_camera_did_not(stabilised, tmp_path):
    spec = replace(CLIP, duration_s=2, lens=samples.Lens(300), gyro=replace(GYRO, axes="XYZ"))
    truth, log = fisheye_motion(spec), logged(spec, tmp_path)
    stated = {"first_frame_s": GYRO.offset_s - log.origin_s + 0.01, "R_cam_gyro": np.eye(3), "embedded": True}
    log = replace(log, camera_stabilization=stabilised, camera_stabilization_name="HyperSmooth", **stated)
    motion = darkened(truth, slice(None))
    rotation, notes = rotation_from_comparison(motion, compared(motion, log), 0)
    assert (rotation is not None) == (stabilised is False)
    assert notes[0].kind == ("gyro_adjusted" if stabilised is False else "gyro_unused")
    assert {False: "the camera states", None: "0 frame pairs", True: "HyperSmooth"}[stabilised] in notes[0]
    if rotation is not None:
        with_log, without = (acceleration_error_px(truth, motion, one).mean() for one in (rotation, None))
        assert with_log < 0.3 * without


def test_a_gopros_log_stabilises_a_dark_clip_that_does_not_say_whether_the_camera_did(tmp_path):
    spec = replace(CLIP, duration_s=2, lens=samples.Lens(300), gyro=replace(GYRO, axes="XYZ"))
    truth, log = fisheye_motion(spec), logged(spec, tmp_path)
    stated = {"first_frame_s": GYRO.offset_s - log.origin_s + 0.01, "R_cam_gyro": np.eye(3), "embedded": True}
    motion = darkened(truth, slice(None))
    rotation, _ = rotation_from_comparison(motion, compared(motion, replace(log, format="gpmf", **stated)), 0)
    with_log, without = (acceleration_error_px(truth, motion, one).mean() for one in (rotation, None))
    assert with_log < 0.3 * without


@pytest.mark.parametrize(("start_s", "embedded"), [(0.0, True), (0.5, True), (0.0, False)])
def test_the_stated_timing_is_used_for_the_videos_own_log_only(start_s, embedded, tmp_path):
    """The container's clock, which is the log's too, need not start at 0."""
    spec = replace(CLIP, duration_s=1)
    log, motion = logged(spec, tmp_path), darkened(true_motion(spec), slice(None))
    log = replace(log, time_s=log.time_s - log.time_s[0] + start_s, first_frame_s=start_s, embedded=embedded)
    motion = replace(motion, timeline=replace(motion.timeline, pts=motion.timeline.pts + round(90000 * start_s)))
    match = compared(motion, replace(log, R_cam_gyro=np.eye(3), camera_stabilization=False)).match
    assert match.sync.offset_s == pytest.approx(start_s, abs=0.02) if embedded else match is None


@pytest.mark.slow_after_first
@pytest.mark.parametrize("stabilised", [False, None])
def test_a_short_clip_refines_the_stated_timing(stabilised, tmp_path):
    """The log is in the original file, of which the clip is a copy."""
    spec = replace(CLIP, duration_s=0.3, lens=samples.Lens(300), gyro=replace(GYRO, axes="XYZ"))
    log = logged(spec, tmp_path)
    stated = {"first_frame_s": GYRO.offset_s - log.origin_s - 0.005, "R_cam_gyro": np.eye(3), "video_frames": 9}
    sync = compared(true_motion(spec), replace(log, camera_stabilization=stabilised, **stated)).match.sync
    assert sync.accepted and abs(sync.offset_s + log.origin_s - GYRO.offset_s) < 0.004


@pytest.mark.slow
@pytest.mark.parametrize("duration_s", [2, 6])
@pytest.mark.ci_cases("2")
def test_no_clock_makes_the_log_of_another_clip_fit(duration_s, tmp_path):
    """Not even where the camera states that the log is this clip's."""
    log = logged(replace(CLIP, seed=6), tmp_path)
    log = replace(log, first_frame_s=1.0, R_cam_gyro=np.eye(3), camera_stabilization=False, embedded=True)
    motion = true_motion(replace(CLIP, duration_s=duration_s))
    comparison = compared(motion, log)
    rotation, (note,) = rotation_from_comparison(motion, comparison, 0)
    assert rotation is None and comparison.match.sync.refusal.startswith("contradictory: ")
    assert (note.kind, note.severity) == ("gyro_unused", "warning") and "contradictory" not in note
    # In-camera stabilisation explains why a camera's own log does not fit, and leaves nothing to do.
    (note,) = compared(motion, replace(log, embedded=True, camera_stabilization=True)).notes
    assert (note.kind, note.severity) == ("gyro_unused", "note") and "contradictory" not in note
