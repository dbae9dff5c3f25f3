"""Frames that are hard to track, with known motion, and the fallback methods of a source."""

import sys
from fractions import Fraction
from functools import cache
from itertools import count, pairwise
from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.core import FrameGeometry, Motion, PairStatus
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.sources import SOURCES, MotionSource, PointMatches, further_sources
from stabilize.motion.sources.dis import DIS
from stabilize.motion.sources.klt import KLT
from stabilize.settings import MotionConfig
from tests.stabilize.motion.blob_scene import scene

WIDTH, HEIGHT = 640, 360
GEOMETRY, TIME_BASE = FrameGeometry(WIDTH, HEIGHT), Fraction(1, 30)
BLUR_PX = 22.0


@cache
def shaken(seed: int, frames: int = 14) -> tuple[list[np.ndarray], list[np.ndarray]]:
    """Pictures, and where each is in the scene (x, y): shaken by 25 px a frame, and blurred, each along its own way."""
    rng = np.random.default_rng(seed)
    at = np.array([180.0, 180.0]) + rng.uniform(-25, 25, (frames, 2))
    pictures, world = [], scene(seed).astype(np.float32)
    for i, (x, y) in enumerate(at):
        angle, length = rng.uniform(0, np.pi), BLUR_PX * rng.uniform(0.6, 1)
        ways = np.linspace(-0.5, 0.5, 23)[:, None] * length * np.array([np.cos(angle), np.sin(angle)])
        crops = [cv2.getRectSubPix(world, (WIDTH, HEIGHT), centre_of(x, y, way)) for way in ways]
        noise = np.random.default_rng(1000 * seed + i).normal(0, 1.5, (HEIGHT, WIDTH))
        pictures.append(np.clip(np.mean(crops, axis=0) + noise, 0, 255).astype(np.uint8))
    return pictures, [b - a for a, b in pairwise(at)]


def centre_of(x: float, y: float, way: np.ndarray) -> tuple[float, float]:
    return float(x + way[0] + (WIDTH - 1) / 2), float(y + way[1] + (HEIGHT - 1) / 2)


def measure(pictures: list[np.ndarray]) -> Motion:
    return estimate_motion(enumerate(pictures), GEOMETRY, TIME_BASE, MotionConfig())


def corner_errors_px(motion: Motion, moved: list[np.ndarray]) -> np.ndarray:
    """Mean over the four corners, of each pair: the scene moves against the camera."""
    T = GEOMETRY.T_px_unit
    corners = np.array([[0, 0, 1], [WIDTH - 1, 0, 1], [0, HEIGHT - 1, 1], [WIDTH - 1, HEIGHT - 1, 1.0]]).T
    errors = []
    for H, way in zip(motion.H_next_prev, moved, strict=True):
        image = T @ H @ np.linalg.inv(T) @ corners
        errors.append(np.linalg.norm(image[:2] / image[2] - corners[:2] + way[:, None], axis=0).mean())
    return np.array(errors)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 1, 2, 5])
@pytest.mark.ci_cases("5")
def test_shaken_and_blurred_frames_are_measured(seed: int) -> None:
    pictures, moved = shaken(seed)
    motion = measure(pictures)
    errors = corner_errors_px(motion, moved)[motion.measured]
    assert motion.measured.mean() > 0.9
    assert np.median(errors) < 0.3 and errors.max() < 3


@pytest.mark.slow
def test_unlike_pictures_share_no_motion() -> None:
    """Two scenes alternate, so any consensus is by chance."""
    pictures = [part for both in zip(shaken(0, 4)[0], shaken(1, 4)[0], strict=True) for part in both]
    assert not measure(pictures).measured.any()


@pytest.mark.slow
def test_a_fallback_is_asked_once_and_only_where_tracking_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = []

    def lost(pair):
        return PointMatches(pair.points, np.zeros(len(pair.points), np.float32))

    def blind_in_the_second_pair(_):
        follow, calls = KLT.open("cpu"), count()
        return lambda pairs: [lost(pairs[0])] if next(calls) == 1 else follow(pairs)

    def fallback(_):
        return lambda pairs: asked.append(pairs) or KLT.open("cpu")(pairs)

    monkeypatch.setitem(SOURCES, "auto", MotionSource(blind_in_the_second_pair, further=(MotionSource(fallback),)))
    pictures = [np.ascontiguousarray(scene(3)[2 * i :, 3 * i :][:HEIGHT, :WIDTH].astype(np.uint8)) for i in range(4)]
    motion = estimate_motion(enumerate(pictures), GEOMETRY, TIME_BASE, MotionConfig(flow="auto"))
    assert len(asked) == 1 and (motion.status == PairStatus.OK).all()
    assert corner_errors_px(motion, [np.array([3, 2])] * 3).max() < 0.05


def test_what_a_network_lacks_is_said_with_the_command_that_helps(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path))
    monkeypatch.setitem(sys.modules, "torch", None)
    here, absent = further_sources("auto", "auto")
    assert here == [DIS]
    assert len(absent) == 1 and "pip install torch" in absent[0]
    assert further_sources("klt", "auto") == ([], [])
