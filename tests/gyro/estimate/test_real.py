"""Real recordings: matching logs are accepted, others are refused with the reason."""

from dataclasses import replace

import av
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize import analyse
from stabilize.config import Config, with_settings
from stabilize.fusion.sync.match import motion_tracks
from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.estimate import Tracks, camera_orientation, match_logs
from stabilize.gyro.estimate.known.assumed import FOCAL_LONG_SIDES
from stabilize.gyro.estimate.problem import SyncSettings
from stabilize.gyro.estimate.sync import synchronize
from stabilize.gyro.readers import Candidate, read_log
from stabilize.gyro.readers.cameras import gopro
from stabilize.gyro.readers.cameras.gopro_image import image_log
from tests.gyro.estimate.real_tracks import matched, tracks_of
from tests.recordings import NO_TEST_DATA, TEST_DATA

HERO8, HERO10 = "real_gyro/gopro/hero8.mp4", "telemetry/gopro_hero10_boost.LRV"
pytestmark = [pytest.mark.slow, pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)]


@pytest.mark.exhaustive
def test_euroc_is_calibrated_from_scratch() -> None:
    found = matched("gyro/euroc.mp4", "gyro/euroc_imu.csv")[0].sync
    truth = Rotation.from_matrix(
        np.array(
            [
                [0.0148655429818, -0.999880929698, 0.00414029679422],
                [0.999557249008, 0.0149672133247, 0.025715529948],
                [-0.0257744366974, 0.00375618835797, 0.999660727178],
            ]
        )
    ).inv()
    assert found.accepted
    assert abs(found.offset_s) < 1e-3
    assert abs(found.readout_s) < 1.5e-3 and abs(found.readout_s) < 2 * found.std["readout_s"]
    assert np.rad2deg((found.R_cam_gyro * truth.inv()).magnitude()) < 5
    assert found.evidence.turn_error_deg < 0.1


@pytest.mark.exhaustive
def test_the_focal_length_of_euroc_is_right_within_its_standard_error() -> None:
    """The image moves by only 0.14 px per frame, so the fit's random sample of matches changes the result by 3 %.

    The mean over many samples shows the bias. A fit that ignores the exposure's blur is 40 px too short, and fails.
    """
    true_focal_px = 458
    tracks, log = tracks_of("gyro/euroc.mp4", 5), read_log(TEST_DATA / "gyro/euroc_imu.csv")
    results = [synchronize(tracks, log, SyncSettings(seed=seed)) for seed in range(48)]
    bias_px = np.mean([result.focal_px for result in results]) - true_focal_px
    standard_error_px = np.mean([result.std["focal_px"] for result in results])
    assert all(result.accepted for result in results)
    assert abs(bias_px) < standard_error_px < 0.07 * true_focal_px


def test_the_refusal_of_a_stabilised_video_names_the_cause() -> None:
    assert "HyperSmooth was on" in matched("real_gyro/gopro/hero7_hypersmooth.LRV", end_s=2)[0].sync.refusal


# The focal lengths, over the width, are those of Gyroflow's profiles for these modes.
@pytest.mark.parametrize(("video", "focal"), [(HERO8, 1921 / 3840), (HERO10, 3928 / 5312)])
@pytest.mark.ci_cases("real_gyro/gopro/hero8.mp4-0.5002604166666667")
def test_hypersmooth_is_synchronised_by_the_orientation_of_the_image(video, focal) -> None:
    match, notes = matched(video)
    assert match.sync.accepted and match.of_image and not notes
    assert (match.sync.offset_s, match.sync.readout_s, match.sync.axes) == (0, 0, "XYZ")
    assert match.sync.focal_px / match.tracks.width == pytest.approx(focal, rel=0.03)


@pytest.mark.parametrize("video", [HERO8, HERO10])
@pytest.mark.ci_cases("real_gyro/gopro/hero8.mp4")
def test_an_orientation_without_the_cameras_correction_is_refused(video) -> None:
    log, motion = read_log(TEST_DATA / video), gopro.camera_motion(TEST_DATA / video)
    wrong = image_log(log, replace(motion, iori=Rotation.identity(len(motion.time_s))))
    match, _ = match_logs([Candidate(replace(log, image=wrong))], lambda: tracks_of(video, 5))
    assert not match.sync.accepted and "orientations that HyperSmooth recorded" in match.sync.refusal


@pytest.mark.parametrize("frames", [-4, -3, -1, 1])
@pytest.mark.ci_cases("-4", "1")
def test_orientations_that_slipped_by_whole_frames_are_aligned(frames) -> None:
    log, slip_s = read_log(TEST_DATA / HERO8), frames * 1.001 / 30
    log = replace(log, image=replace(log.image, time_s=log.image.time_s + slip_s))
    assert match_logs([Candidate(log)], lambda: tracks_of(HERO8, 5))[0].sync.offset_s == pytest.approx(slip_s, abs=1e-4)


@pytest.mark.parametrize(("video", "axes"), [(HERO8, "xyZ"), (HERO8, "yXZ"), (HERO8, "xYz"), (HERO10, "xyZ")])
@pytest.mark.ci_cases("real_gyro/gopro/hero8.mp4-yXZ", "telemetry/gopro_hero10_boost.LRV-xyZ")
def test_the_axes_of_a_video_that_was_stored_rotated_are_found(video, axes) -> None:
    """Parallax hides the HERO10's rotation from a search by correlation."""
    log = read_log(TEST_DATA / video)
    log = replace(log, image=replace(log.image, gyro_rad_s=log.image.gyro_rad_s @ letters_to_matrix(axes)))
    match, _ = match_logs([Candidate(log)], lambda: tracks_of(video, 5))
    assert match.of_image and match.sync.axes == axes


def copied(target, shift_s=0.0, time_scale=1.0):
    """Copy the HERO8's tracks with other timestamps; `time_scale` applies to the frames alone."""
    with av.open(str(TEST_DATA / HERO8)) as source, av.open(str(target), "w") as output:
        tracks = [s for s in source.streams if s.type == "video" or "MET" in s.metadata["handler_name"]]
        copies = {s.index: output.add_stream_from_template(s) for s in tracks}
        for packet in (packet for packet in source.demux(tracks) if packet.size):
            scale, shift = time_scale if packet.stream.type == "video" else 1, round(shift_s / packet.time_base)
            packet.pts, packet.dts = (round(scale * time) + shift for time in (packet.pts, packet.dts))
            packet.duration, packet.stream = round(scale * packet.duration), copies[packet.stream.index]
            output.mux(packet)
    return target


def test_a_part_of_a_video_that_was_trimmed_between_two_frames_keeps_its_orientations(tmp_path) -> None:
    """The edit list hides 14 frames, and the part 9 more."""
    video = copied(tmp_path / "trimmed.mp4", shift_s=-0.45)
    tracks = motion_tracks(analyse(video, with_settings(Config(), ["motion.mesh=false", "part.start_s=0.29"])))
    match, _ = match_logs([Candidate(replace(read_log(video), embedded=True))], lambda: tracks)
    assert len(tracks.time_s) == 60 - 23
    assert match.sync.offset_s == pytest.approx(gopro.camera_motion(video).time_s[23], abs=1e-3)


def test_the_orientations_keep_their_rate_in_a_video_of_an_unrelated_rate(tmp_path) -> None:
    motion = gopro.camera_motion(copied(tmp_path / "24.mp4", time_scale=1.25))
    np.testing.assert_allclose(motion.time_s, np.arange(59) * 1.001 / 30, atol=1e-3)


def test_the_orientations_of_another_file_are_searched() -> None:
    log = read_log(TEST_DATA / HERO8)
    log = replace(log, image=replace(log.image, video_frames=None))
    match, _ = match_logs([Candidate(log)], lambda: tracks_of(HERO8, 5))
    assert match.of_image and abs(match.sync.offset_s) < 0.01 and match.sync.readout_s == 0
    assert not match_logs([Candidate(log)], lambda: tracks_of(HERO10, 5))[0].sync.accepted


@pytest.mark.parametrize(("video", "readout_ms"), [(HERO8, (-2, 2)), ("real_gyro/gopro/hero5.mp4", (5, 30))])
def test_hypersmooth_has_removed_rolling_shutter(video, readout_ms) -> None:
    """Rolling shutter stretches a frame vertically by the body's rate of pitch. The HERO5 did not stabilise."""
    tracks, log = tracks_of(video, 5), read_log(TEST_DATA / video)
    stretch = np.full(len(tracks.time_s) - 1, np.nan)
    for pair in np.unique(tracks.pair):
        at, to = tracks.prev_px[tracks.pair == pair], tracks.next_px[tracks.pair == pair]
        affine = np.linalg.lstsq(np.column_stack([at, np.ones(len(at))]), to, rcond=None)[0]
        stretch[pair] = affine[1, 1] - affine[0, 0]
    pitch = (log.gyro_rad_s @ log.R_cam_gyro.T)[:, 0]
    pitch = np.mean([np.interp(tracks.time_s + s, log.time_s, pitch) for s in np.linspace(-0.012, 0.012, 7)], axis=0)
    per_ms, seen = np.diff(pitch, 2) * 0.5 * tracks.width / tracks.height / 1000, np.diff(stretch)
    per_ms, seen = per_ms[np.isfinite(seen)], seen[np.isfinite(seen)]
    assert readout_ms[0] < per_ms @ seen / (per_ms @ per_ms) < readout_ms[1]


def test_a_stabilised_video_is_refused_without_the_cameras_flag() -> None:
    video = "gyro/hero7_eis.mp4"
    log = replace(read_log(TEST_DATA / video), camera_stabilization=None, first_frame_s=None)
    found = match_logs([Candidate(log)], lambda: tracks_of(video, 5))[0].sync
    assert "contradictory" in found.refusal and found.evidence.correlation < 0.4


@pytest.mark.exhaustive  # CI synchronises other GoPro recordings
def test_karma_is_accepted() -> None:
    found = matched("gyro/karma.mp4", end_s=13)[0].sync
    assert found.accepted
    assert found.evidence.correlation > 0.9
    assert found.evidence.axis_correlation[1] > 0.99
    assert abs(found.offset_s) < 0.05  # one container


@pytest.mark.parametrize("seed", range(1, 4))
@pytest.mark.ci_cases("1")
def test_the_travel_of_karma_is_not_taken_for_ois_with_any_sample_of_matches(seed) -> None:
    match = matched("gyro/karma.mp4", end_s=13)[0]
    found = synchronize(match.tracks, match.log, SyncSettings(seed=seed))
    assert found.accepted and found.ois_model is None


def test_the_calm_start_of_karma_does_not_measure_its_focal_length() -> None:
    """A free fit gives 248 +- 167 px, and the whole clip 552 px."""
    video = "gyro/karma.mp4"
    log = replace(read_log(TEST_DATA / video), embedded=True)
    match, _ = match_logs([Candidate(log)], lambda: tracks_of(video, 6))
    assert match.sync.accepted and match.profile is None and "focal_px" in match.sync.unobservable
    assert match.sync.focal_px == pytest.approx(FOCAL_LONG_SIDES * match.tracks.width)


def test_an_untrackable_gopro_clip_gets_the_rotation_of_the_clear_one() -> None:
    """A copy that FFmpeg has written no longer says whether the camera stabilised it."""
    video = "real_gyro/gopro/hero5.mp4"
    log, clear = replace(read_log(TEST_DATA / video), embedded=True, camera_stabilization=None), tracks_of(video, 5)
    black = Tracks(clear.time_s, clear.width, clear.height, clear.pair[:0], clear.prev_px[:0], clear.next_px[:0])
    assumed, measured = (match_logs([Candidate(log)], lambda tracks=one: tracks)[0] for one in (black, clear))
    assert assumed.sync.accepted and assumed.is_assumed and not measured.is_assumed
    poses = (camera_orientation(one.log, one.sync).evaluate(clear.time_s[1:-1]) for one in (assumed, measured))
    found, true = ((pose[:-1].inv() * pose[1:]).as_rotvec() for pose in poses)
    assert np.linalg.norm(found - true) < 0.2 * np.linalg.norm(true)


@pytest.mark.exhaustive  # test_frames_get_their_capture_times has a wrong frame rate
def test_pantilt_is_accepted_at_its_true_frame_rate() -> None:
    match, notes = matched("gyro/pantilt.mp4", "gyro/pantilt.csv", 8)
    assert match.sync.accepted and "captured at 10 frames per second, not at the stated 30" in notes[0]


def test_a_gopro_in_low_light_stores_every_image_twice() -> None:
    match, _ = matched("real_gyro/gopro/hero7_dark.LRV")
    assert match.sync.accepted and match.sync.evidence.explained_shake > 0.95
    assert match.log.video_frames == 205
    np.testing.assert_array_equal(match.image, np.arange(205) // 2)


def test_a_frozen_image_gets_the_time_of_its_capture() -> None:
    """Frames 8 to 10 are one image, that of frame 10."""
    match, _ = matched("real_gyro/glasses/neon.mp4", "real_gyro/glasses/imu.csv", 2.5)
    assert match.sync.accepted
    np.testing.assert_allclose(np.diff(match.capture_s[6:13]) * 30, [1, 3, 0, 0, 1, 1], atol=0.15)
