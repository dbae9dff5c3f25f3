"""A camera on a tripod is exactly still, except while it really moves. The frames are rendered at known offsets."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest

from stabilize.core import MotionModel, PairMotion, PairStatus
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.fitting.still import StillFilter
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.stage import push_all
from stabilize.motion.stream import MotionStream
from stabilize.settings import MotionConfig
from tests.stabilize.motion.noisy_camera import (
    GEOMETRY,
    HEIGHT,
    OTHER,
    TIME_BASE,
    WIDTH,
    WORLD,
    at_rest,
    filmed,
    measured,
    shaking,
)


@pytest.mark.slow
@pytest.mark.parametrize(("frames", "amplitude_px"), [(6, 5), (30, 5), (20, 1)])
def test_a_bump_is_measured_although_the_camera_returns_to_its_place(frames, amplitude_px):
    offsets = np.vstack([at_rest(14), shaking(frames, amplitude_px), at_rest(14)])
    steps_px = measured(filmed(offsets))[1]
    assert np.abs(steps_px - np.diff(offsets, axis=0)).max() < 0.2
    assert not steps_px[:12].any() and not steps_px[-12:].any()


@pytest.mark.slow
@pytest.mark.parametrize("amplitude_deg", [0.7, 1.5])
def test_a_bump_in_roll_is_measured(amplitude_deg):
    roll_deg = np.r_[np.zeros(14), shaking(10, amplitude_deg)[:, 0], np.zeros(14)]
    centre, size = (np.array(WORLD.shape[::-1]) - 1) / 2, WORLD.shape[::-1]
    worlds = (cv2.warpAffine(WORLD, cv2.getRotationMatrix2D(centre, -angle, 1), size) for angle in roll_deg)
    H = measured([filmed(at_rest(1), world, seed)[0] for seed, world in enumerate(worlds)])[0].H_next_prev
    assert np.degrees(np.arctan2(H[:, 1, 0], H[:, 0, 0])) == pytest.approx(np.diff(roll_deg), abs=0.07)


@pytest.mark.slow
@pytest.mark.parametrize("fps", [24, 60, 120])
def test_a_tripod_is_still_from_its_first_frame_at_any_frame_rate(fps):
    motion = estimate_motion(enumerate(filmed(at_rest(50))), GEOMETRY, Fraction(1, fps), MotionConfig())
    assert (motion.H_next_prev == np.eye(3)).all()


def test_a_tripod_shot_after_another_is_still_from_its_first_frame():
    creeping = np.random.default_rng(0).uniform(-0.05, 0.05, (14, 2))  # within the noise of a stand
    steps_px = measured(filmed(at_rest(14)) + filmed(creeping, 0.4 * OTHER + 150))[1]
    assert not steps_px.any()


@pytest.mark.slow
def test_a_shaky_insert_between_two_tripod_shots_is_measured():
    offsets, brighter = shaking(16), 0.4 * OTHER + 150
    motion, steps_px = measured(filmed(at_rest(14)) + filmed(offsets, brighter) + filmed(at_rest(14)))
    assert np.flatnonzero(motion.status == PairStatus.CUT).tolist() == [13, 29]
    assert np.abs(steps_px[14:29] - np.diff(offsets, axis=0)).max() < 0.2


@pytest.mark.slow
def test_a_vehicle_that_covers_the_view_does_not_move_a_tripod():
    frames = filmed(at_rest(60))
    for index, frame in enumerate(frames):
        right = 20 * (index - 14)
        visible = slice(max(right - OTHER.shape[1], 0), min(max(right, 0), WIDTH))
        frame[:, visible] = np.roll(OTHER, right, axis=1)[:HEIGHT, visible].clip(0, 255)
    steps_px = measured(frames)[1]
    assert not steps_px[:24].any() and not steps_px[33:].any()
    assert np.abs(steps_px).sum() < 0.5  # while the background is hidden; the vehicle moves by 20 px per frame


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead_max", [None, 0, 5])
def test_frames_come_in_order_and_within_the_declared_look_ahead(look_ahead_max):
    frames = filmed(at_rest(14)) + filmed(shaking(6), OTHER) + filmed(at_rest(14))
    stream, done = MotionStream(GEOMETRY, TIME_BASE, MotionConfig(), look_ahead_max=look_ahead_max), []
    for index, frame in enumerate(frames):
        done += stream.push((index, frame))
        assert len(done) > index - stream.look_ahead
    assert [frame.pts for frame in done + stream.finish()] == list(range(len(frames)))


def test_a_tripod_is_still_from_its_first_frame_despite_a_gap_in_the_timestamps():
    frames = zip([*range(10), *range(14, 18)], filmed(at_rest(14)), strict=True)
    assert (estimate_motion(frames, GEOMETRY, TIME_BASE, MotionConfig()).H_next_prev == np.eye(3)).all()


@pytest.mark.slow
def test_a_long_rest_outweighs_a_fraction_of_a_pixel_but_not_a_bump():
    offsets = np.vstack([at_rest(100), shaking(8, 0.25), at_rest(14), shaking(12, 1), at_rest(2)])
    steps_px = measured(filmed(offsets))[1]
    assert not steps_px[:120].any()
    assert np.abs(steps_px - np.diff(offsets, axis=0))[123:].max() < 0.2


@pytest.mark.parametrize("fps", [30, 120])
@pytest.mark.parametrize(("speed_px_s", "kept"), [(0.6, 0), (60, 1)], ids=["creeping", "panning"])
def test_only_a_camera_that_moves_has_a_mesh(speed_px_s, kept, fps):
    pixel, mesh = 2 / WIDTH, np.full((10, 17, 2), 0.001, np.float16)
    H = np.eye(3) + np.outer((speed_px_s / fps * pixel, 0, 0), (0, 0, 1))
    motion = PairMotion(PairStatus.OK, MotionModel.HOMOGRAPHY, H, mesh, coverage=1.0, residual=0.0, error=0.0)
    stage = StillFilter(GEOMETRY.half_extent, pixel, 1 / fps, replace(PARAMETERS, still_px=0), look_ahead=0)
    last = push_all(stage, [FrameMotion(pts, 1.0, motion) for pts in range(20)], True)[-1].motion
    np.testing.assert_array_equal(last.H_next_prev, H)
    assert last.mesh / mesh == pytest.approx(kept, abs=0.05)


def test_a_pause_keeps_its_mesh_but_the_still_shot_after_a_cut_has_none():
    mesh = np.full((10, 17, 2), 0.001, np.float16)
    rest = PairMotion(PairStatus.OK, MotionModel.HOMOGRAPHY, np.eye(3), mesh, coverage=1.0, residual=0.0, error=0.0)
    pan = replace(rest, H_next_prev=np.eye(3) + np.outer((0.03, 0, 0), (0, 0, 1)))
    motions = [pan] * 5 + [rest] + [pan] * 5 + [replace(rest, status=PairStatus.CUT)] + [rest] * 3
    stage = StillFilter(GEOMETRY.half_extent, 2 / WIDTH, 1 / 30, replace(PARAMETERS, still_px=0), look_ahead=2)
    frames = push_all(stage, [FrameMotion(pts, 1.0, motion) for pts, motion in enumerate(motions)], True)
    assert frames[5].motion.mesh / mesh == pytest.approx(1, abs=0.01)
    assert not frames[-1].motion.mesh.any()
