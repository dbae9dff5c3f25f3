"""The measured rotations of a 360-degree camera, against those with which its frames were made."""

from fractions import Fraction

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

import stabilize
from stabilize.core import FrameGeometry
from stabilize.motion.estimate import estimate_motion
from stabilize.settings import MotionConfig
from tests.stabilize.sphere import room
from tests.stabilize.sphere.room import HEIGHT, RATE, WIDTH, angles_deg, film, shaky

pytestmark = pytest.mark.slow
TIME_S = np.arange(30) / RATE


def measure(frames, **settings):
    geometry = FrameGeometry(WIDTH, HEIGHT, projection="equirect")
    return estimate_motion(enumerate(frames), geometry, Fraction(1, RATE), MotionConfig(**settings))


def errors_deg(motion, true):
    return angles_deg(Rotation.from_matrix(motion.H_next_prev), true[1:].inv() * true[:-1])


@pytest.mark.parametrize("turn_deg_s", [(0, 0, 0), (0, 240, 0), (180, 0, 0), (0, 0, 180)])
@pytest.mark.ci_cases("turn_deg_s0", "turn_deg_s3")
def test_a_turn_about_any_axis_is_measured(turn_deg_s):
    true = shaky(TIME_S, turn_deg_s)
    assert errors_deg(measure(film(true)), true).max() < 0.05


def test_dense_flow_can_replace_the_tracker():
    true = shaky(TIME_S[:6])
    assert errors_deg(measure(film(true), flow="dis"), true).max() < 0.1


def test_the_ground_that_passes_below_is_no_pitch():
    true = shaky(TIME_S)
    frames = np.array(film(true, step=(0, 0, 0.08)))  # The floor moves by up to 2.3 degrees in each frame.
    frames[:, : HEIGHT // 3] = 200  # a clear sky
    assert errors_deg(measure(frames), true).mean() < 0.05


@pytest.mark.parametrize("covered", [np.s_[HEIGHT // 2 :], np.s_[:, : WIDTH * 3 // 5]], ids=["deck", "operator"])
def test_what_rides_with_the_camera_is_left_out(covered):
    true = shaky(TIME_S)
    frames, [rider] = film(true), film(true[:1], seed=1)
    for frame in frames:
        frame[covered] = rider[covered]
    assert errors_deg(measure(frames), true).max() < 0.1


def test_a_region_selects_the_scene():
    true = shaky(TIME_S[:8])
    frames = np.array(film(true.inv(), seed=1))
    frames[..., : WIDTH // 3] = np.array(film(true))[..., : WIDTH // 3]
    assert np.median(errors_deg(measure(frames), true)) > 1
    assert errors_deg(measure(frames, track_region="0,0,30%,100%"), true).max() < 0.1


def test_a_cut_starts_a_shot_and_darkness_is_bridged():
    true = room.steady(TIME_S, (0, 30, 0))
    frames = np.array(film(true[:20]) + film(true[20:], seed=1))
    frames[8:11] = 0
    motion = measure(frames)
    assert motion.shots == [slice(0, 20), slice(20, 30)]
    assert motion.unmeasured == 4
    assert angles_deg(room.output_orientations(true, stabilize.solve(motion)), true).max() < 0.05


def test_key_frames_reduce_the_drift_of_a_tripod():
    true = shaky(np.arange(150) / RATE)
    frames = np.array(film(true))
    frames = np.uint8((frames + np.random.default_rng(0).normal(0, 4, frames.shape)).clip(0, 255))
    paths = (stabilize.solve(measure(frames, reference=reference), tripod=True) for reference in (True, False))
    keyed, chained = (angles_deg(one[0], one).max() for one in (room.output_orientations(true, path) for path in paths))
    assert keyed < min(chained, 0.1)
