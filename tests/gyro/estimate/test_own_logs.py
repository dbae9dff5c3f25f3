"""What a camera states in its own log holds, unless the background of the video clearly shows otherwise."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.gyro.estimate import match_logs
from stabilize.gyro.estimate.ois.from_video import with_lens_motion
from stabilize.gyro.lens import project, simple_lens, unproject
from stabilize.gyro.lens.model import division_lens
from stabilize.gyro.log import OIS_COUNTS_PER_FRAME, OisLog
from stabilize.gyro.readers import Candidate
from tests.gyro.estimate import simulate
from tests.gyro.estimate.simulate import Scene, changed

HANDHELD = Scene("hand", 2.5, features=60, translate=False)


def own_log(scene, **fields):
    """Return the log as a camera embeds it, with its lens and the times of its frames."""
    frame_s = scene.offset_s + np.arange(round(scene.duration_s * scene.fps)) / scene.fps
    stated = {
        "embedded": True,
        "R_cam_gyro": np.eye(3),
        "camera_lens": simple_lens(scene.width, scene.height, scene.focal_px),
        "readout_s": scene.readout_s,
        "first_frame_s": scene.offset_s,
        "frame_time_s": frame_s,
        "camera_stabilization": False,
    }
    return replace(simulate.log(scene), **stated | fields)


def matched(tracks, log):
    return match_logs([Candidate(log)], lambda: tracks)[0]


@pytest.mark.slow
@pytest.mark.parametrize(("size", "is_used"), [(0.5, True), (1.0, False)], ids=["a hand", "the whole frame"])
def test_only_the_background_overrules_the_log(size, is_used):
    tracks = simulate.tracks(HANDHELD)
    prev_px = size * tracks.prev_px
    own_motion_px = np.random.default_rng(0).normal(0, 12, (len(tracks.time_s), 2))
    next_px = prev_px + tracks.next_px - tracks.prev_px + own_motion_px[tracks.pair]
    match = matched(replace(tracks, prev_px=prev_px, next_px=next_px), own_log(HANDHELD))
    assert match.sync.accepted == is_used == match.is_assumed


@pytest.mark.slow
def test_a_video_that_was_stabilised_after_recording_is_not_blamed_on_the_camera():
    scene = changed(HANDHELD, motion="action")
    tracks, log = simulate.tracks(scene), own_log(scene, may_have_ois=False)
    removed_rad_s = simulate.log(changed(scene, seed=1)).gyro_rad_s
    sync = matched(tracks, replace(log, gyro_rad_s=log.gyro_rad_s * (2, 2, 4) + removed_rad_s)).sync
    assert not sync.accepted and "export" in sync.refusal and "record with" not in sync.refusal


@pytest.mark.slow
def test_a_near_wall_does_not_lengthen_the_stated_lens():
    scene = changed(HANDHELD, translate=True, depth_m=(1.5, 1.55))
    match = matched(simulate.tracks(scene), own_log(scene))
    assert match.sync.focal_px == pytest.approx(scene.focal_px, rel=0.01) and match.sync.drift == 0
    assert "focal_px" not in match.profile.values


@pytest.mark.slow
@pytest.mark.parametrize("translate", [False, True])
def test_a_stated_lens_that_is_wrong_is_still_corrected(translate):
    scene = changed(HANDHELD, motion="walk", translate=translate)
    cropped = own_log(scene, camera_lens=simple_lens(scene.width, scene.height, scene.focal_px / 1.15))
    assert matched(simulate.tracks(scene), cropped).sync.focal_px == pytest.approx(scene.focal_px, rel=0.06)


@pytest.mark.slow
def test_logged_ois_is_not_taken_for_uneven_frame_times():
    scene = changed(HANDHELD, ois_gain=0.9)
    tracks, log = simulate.tracks(scene), own_log(scene)
    shift_px = scene.focal_px * simulate.World(scene).lens_shift(log.time_s - scene.offset_s)
    ois = OisLog(log.time_s, shift_px * OIS_COUNTS_PER_FRAME / (scene.width, scene.height))
    flow_px = tracks.next_px - tracks.prev_px
    right, down = np.array([np.median(flow_px[tracks.pair == pair], axis=0) for pair in np.unique(tracks.pair)]).T
    roll_px = simulate.World(scene).rate(tracks.time_s[1:] - 0.5 / scene.fps)[:, 2] / scene.fps * scene.width / 4
    image_motion_px = np.column_stack([down, -right, roll_px])
    log = replace(log, ois=ois)
    match = matched(tracks, log)
    # Capture times are found by comparing the image's motion with these rates.
    shown_rad_s = with_lens_motion(log, match.sync, tracks).gyro_rad_s
    middle_s = match.sync.log_time(tracks.time_s[1:] - 0.5 / scene.fps)
    shown_px = [np.interp(middle_s, log.time_s, rate) * scene.focal_px / scene.fps for rate in shown_rad_s.T[:2]]
    lens_motion_px = np.gradient(shift_px, log.time_s, axis=0) / scene.fps
    assert np.std(shown_px - image_motion_px.T[:2]) < 0.2 * np.std(lens_motion_px)
    match = matched(replace(tracks, image_motion_px=image_motion_px), log)
    assert match.sync.accepted
    np.testing.assert_allclose(match.capture_s, tracks.time_s, atol=1e-9)


@pytest.mark.parametrize(("focal_px", "k1"), [(500, -0.1), (294, -0.3), (240, -0.58)])
def test_a_self_calibrated_lens_of_any_width_has_the_rays_of_its_fit(focal_px, k1):
    radius = np.linspace(0, 367, 30) / focal_px  # up to the corner
    rays = np.column_stack([radius, 0 * radius, 1 + k1 * radius**2])
    lens = division_lens(640, 360, focal_px, k1)
    points_px = project(lens, rays)
    np.testing.assert_allclose(points_px[:, 0] - 319.5, focal_px * radius, atol=0.5)
    np.testing.assert_allclose(np.cross(unproject(lens, points_px), rays), 0, atol=1e-6)
