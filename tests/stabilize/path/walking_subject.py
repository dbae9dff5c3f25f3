"""The camera path of a hand-held shot with a walking subject."""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Subject
from tests.stabilize.path.shaking_camera import camera_of

FRAMES = 150
TIME_S = np.arange(FRAMES) / 30


def sway(amplitude: float, hz: float, phase: float = 0.0) -> np.ndarray:
    """A path (n, 2) that swings, units."""
    angle = 2 * np.pi * hz * TIME_S + phase
    return amplitude * np.stack([np.sin(angle), 0.6 * np.cos(1.3 * angle)], axis=1)


def steps_of(path: np.ndarray) -> np.ndarray:
    """Steps (n-1, 4) that shift along a path (n, 2)."""
    return np.column_stack([np.ones(len(path) - 1), np.zeros(len(path) - 1), np.diff(path, axis=0)])


def filmed(background: np.ndarray, person: np.ndarray, share: float) -> CameraPath:
    """A camera path with somebody in it, by the paths (n, 2) of both in the picture."""
    weight = np.ones(FRAMES - 1)
    subject = Subject(steps_of(person), person + np.array([0.1, 0.05]), np.full(FRAMES, share), weight)
    return replace(camera_of(steps_of(background)), subject=subject)


HAND, WALK = sway(0.05, 1.1), sway(0.04, 1.7, 1.0)


def background_jerk_px(camera: CameraPath, pose: np.ndarray | None = None) -> float:
    """The largest acceleration of the background in the input, or behind crop poses, in source pixels of 640."""
    shift = camera.step[:, 2:] - (0 if pose is None else np.diff(pose[:, 2:], axis=0))
    return 320 * float(np.linalg.norm(np.diff(shift, axis=0), axis=1).max())
