"""A picture that a rolling shutter bends is one scene; one with an object in it is not."""

from fractions import Fraction
from itertools import islice

import cv2
import numpy as np
import pytest

from samples import MOTIONS, ClipSpec, Shutter, generate
from stabilize.core import FrameGeometry
from stabilize.geometry.visual_motion import moved_points
from stabilize.motion.estimate import estimate_motion
from stabilize.settings import MotionConfig
from tests.stabilize.motion.blob_scene import scene


def sway_px(line_px, frame, waves):
    return 2 * np.sin(2 * np.pi * waves * line_px / 360 + 2.4 * frame)


@pytest.mark.slow
@pytest.mark.parametrize(("waves", "is_upright"), [(1, False), (3, False), (2, True)])
def test_a_vibrating_sensor_is_measured_line_by_line(waves, is_upright):
    y, x = np.indices((360, 640), np.float32)
    world = scene(0).astype(np.uint8)
    frames = [cv2.remap(world, x + 50 - sway_px(y, frame, waves), y + 50, cv2.INTER_CUBIC) for frame in range(10)]
    points = np.dstack([x, y])[15::30, 20::40].reshape(-1, 2).astype(np.float64)
    true = np.diff([sway_px(points[:, 1], frame, waves) for frame in range(10)], axis=0)[..., None] * (1, 0)
    if is_upright:
        frames, points, true = [frame.T.copy() for frame in frames], points[:, ::-1], true[..., ::-1]
    geometry = FrameGeometry(*frames[0].shape[::-1])
    motion = estimate_motion(enumerate(frames), geometry, Fraction(1, 30), MotionConfig())
    at = np.tile(geometry.to_unit(points), (9, 1, 1))
    missed = (moved_points(motion, slice(0, 9), at) - at) * 320 - true
    assert np.sqrt(np.mean(missed[3:] ** 2)) < 0.3 * np.sqrt(np.mean(true**2))
    assert motion.subject is None


@pytest.mark.slow
@pytest.mark.parametrize(("waves", "hz"), [(1, 1.5), (1.6, 2)])
def test_slow_waves_are_not_things_that_sway(waves, hz):
    y, x = np.indices((360, 640), np.float32)
    world, shake = scene(1).astype(np.uint8), np.random.default_rng(0).normal(50, 0.4, (75, 2)).tolist()
    steps = 2 * np.pi * hz / 30 * np.arange(75) / 2.4  # `sway_px` advances by 2.4 rad in each
    maps = [(x + dx - sway_px(y, float(step), waves), y + dy) for step, (dx, dy) in zip(steps, shake, strict=True)]
    frames = (cv2.remap(world, *one, cv2.INTER_CUBIC) for one in maps)
    motion = estimate_motion(enumerate(frames), FrameGeometry(640, 360), Fraction(1, 30), MotionConfig())
    points = np.dstack([x, y])[15::30, 20::40].reshape(-1, 2).astype(np.float64)
    true = np.diff([sway_px(points[:, 1], step, waves) for step in steps], axis=0)
    at = np.tile(motion.geometry.to_unit(points), (74, 1, 1))
    missed = (moved_points(motion, slice(0, 74), at) - at)[..., 0] * 320 + np.diff(shake, axis=0)[:, :1] - true
    assert np.sqrt(np.mean(missed**2)) < 0.3 * np.sqrt(np.mean(true**2))


@pytest.mark.slow
def test_a_train_that_fills_some_rows_is_no_vibration():
    world, frames = scene(0).astype(np.uint8), []
    for frame in range(20):
        frames.append(world[:360, :640].copy())
        frames[-1][120:250] = world[500:630, 3 * frame :][:, :640]
    motion = estimate_motion(enumerate(frames), FrameGeometry(640, 360), Fraction(1, 30), MotionConfig())
    assert np.abs(motion.H_next_prev[:, :2, 2]).max() * 320 < 0.1
    assert np.abs(motion.mesh[14:]).max() * 320 < 0.5


@pytest.mark.exhaustive
def test_no_part_of_a_bent_scene_becomes_foreground():
    shutter = Shutter(0.033, "columns")
    spec = ClipSpec("bent", duration_s=3, world="plaza", motion=MOTIONS["jello"], shutter=shutter, noise=1.0, seed=42)
    grays = (cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY) for _, rgb in islice(generate(spec), 42))
    motion = estimate_motion(enumerate(grays), FrameGeometry(640, 360), Fraction(1, 30), MotionConfig())
    assert motion.coverage.min() > 0.45
