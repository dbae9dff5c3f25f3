"""The virtual camera of a sphere, from exact orientations."""

from fractions import Fraction

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.core import FrameGeometry, Timeline
from stabilize.core.sphere_camera import SphereCamera
from stabilize.path.rotation.parameters import RotationParameters
from stabilize.path.rotation.sphere import solve_sphere
from stabilize.settings import AxisStrength, PathConfig
from tests.stabilize.sphere.room import angles_deg, shaky, steady

TIME_S, UP = np.arange(300) / 30, np.array([0.0, -1, 0])


def solve(real, time_s=TIME_S, **settings):
    timeline, count = Timeline(np.rint(time_s * 1200).astype(np.int64), Fraction(1, 1200)), len(time_s)
    geometry = FrameGeometry(200, 100, projection="equirect")
    camera = SphereCamera(timeline, geometry, (slice(0, count),), real.as_rotvec(), np.tile(UP, (count, 1)))
    return Rotation.from_rotvec(solve_sphere(camera, PathConfig(**settings), None, RotationParameters()).virtual)


@pytest.mark.parametrize("turn_deg_s", [(0, 0, 0), (0, 36, 0), (36, 0, 0), (60, 90, -40)])
@pytest.mark.parametrize("rate", [24, 120])
def test_a_steady_turn_remains_and_its_shake_goes_up_to_both_ends(turn_deg_s, rate):
    time_s = np.arange(10 * rate) / rate
    assert angles_deg(solve(shaky(time_s, turn_deg_s), time_s), steady(time_s, turn_deg_s)).max() < 0.05


def test_dropped_frames_do_not_bend_a_turn():
    time_s = np.delete(TIME_S, np.s_[100:200:3])
    real = steady(time_s, (0, 50, 0))
    assert angles_deg(solve(real, time_s), real).max() < 1e-3


@pytest.mark.parametrize("turn_deg", [90, 180, 360, 1080])
def test_a_sudden_spin_becomes_a_smooth_level_turn(turn_deg):
    virtual = solve(steady((TIME_S - 4).clip(0, 1), (0, turn_deg, 0)) * shaky(TIME_S), smoothness_s=2)
    turns = (virtual[:-1].inv() * virtual[1:]).as_rotvec(degrees=True)
    assert np.abs(np.diff(turns, axis=0)).max() < 0.05 * turn_deg / 30
    assert np.degrees(np.arccos(virtual.apply(UP) @ UP)).max() < 1


def test_a_tripod_keeps_the_first_heading_through_a_full_turn():
    real = shaky(TIME_S, (0, 36, 0))
    first_heading = Rotation.from_rotvec(real[0].as_rotvec() * (0, 1, 0))
    assert angles_deg(solve(real, tripod=True), first_heading).max() < 0.1


@pytest.mark.slow
@pytest.mark.parametrize(("turn_deg", "start_s", "count"), [(180, 1.2, 100), (90, 2, 300), (360, 4, 300)])
def test_a_quick_turn_keeps_its_time_and_the_headings_around_it(turn_deg, start_s, count):
    time_s = TIME_S[:count]
    intended = steady((time_s - start_s).clip(0, 1), (0, turn_deg, 0))
    error_deg = angles_deg(solve(intended * shaky(time_s), time_s), intended)
    assert error_deg[np.abs(time_s - start_s - 0.5) > 1].max() < 0.06 * turn_deg


@pytest.mark.parametrize("mount_deg", [(25, 0, 0), (-10, 0, 20), (90, 0, 0), (0, 0, 180)])
def test_the_horizon_is_level_however_the_camera_is_mounted(mount_deg):
    virtual = solve(shaky(TIME_S, (0, 20, 0)) * Rotation.from_rotvec(mount_deg, degrees=True), horizon_deg=0)
    assert virtual.apply(UP) == pytest.approx(np.tile(UP, (300, 1)), abs=1e-6)
    assert angles_deg(virtual[:-1], virtual[1:]) == pytest.approx(20 / 30, abs=0.01)


def test_a_tilt_up_to_the_limit_remains():
    virtual = solve(shaky(TIME_S) * Rotation.from_rotvec((25, 0, 0), degrees=True), horizon_deg=10)
    assert np.degrees(np.arccos(virtual.apply(UP) @ UP)) == pytest.approx(10, abs=0.01)


def test_an_axis_without_strength_is_not_corrected():
    real = shaky(TIME_S)
    pitch, yaw, _ = (real.inv() * solve(real, strength=AxisStrength(x=0))).as_rotvec(degrees=True).std(axis=0)
    assert yaw < 1e-6
    assert pitch > 1


@pytest.mark.parametrize("count", [1, 2, 3, 300, pytest.param(6000, marks=pytest.mark.slow)])
@pytest.mark.parametrize("smoothness_s", [0.001, 60])
def test_any_length_and_smoothing_time_stays_near_the_camera(count, smoothness_s):
    time_s = np.arange(count) / 240
    assert angles_deg(solve(shaky(time_s), time_s, smoothness_s=smoothness_s), shaky(time_s)).max() < 6


@pytest.mark.parametrize("limit_deg", [0, 5])
def test_the_horizon_does_not_jump_upside_down_or_in_a_loop(limit_deg):
    hanging, looping = steady(180 + 10 * np.sin(TIME_S / 2), (0, 0, 1)), shaky(TIME_S, (90, 4, 0))
    for real, step_max_deg in (hanging, 0.3), (looping, 6):
        virtual = solve(real, horizon_deg=limit_deg)
        assert angles_deg(virtual[:-1], virtual[1:]).max() < step_max_deg
        assert np.min(virtual.apply(UP) @ UP) > np.cos(np.radians(limit_deg + 0.01))


def test_a_partial_correction_does_not_jump_at_half_a_turn():
    virtual = solve(steady(TIME_S, (0, 60, 0)), tripod=True, strength=AxisStrength(x=0.5))
    assert angles_deg(virtual[:-1], virtual[1:]).max() < 5
