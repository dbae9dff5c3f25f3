"""A camera with known rotation, lens shift and translation, for the solvers that steer a virtual camera."""

from fractions import Fraction

import numpy as np

from stabilize.core import CameraPath, Float, Timeline
from stabilize.fusion.rotation_from_motion import pinhole
from stabilize.geometry.rotation import BANDS, CameraRotation
from stabilize.path.rotation.path import RotationPath
from tests.stabilize.path.shaking_camera import HD

FOCAL = 8.0  # so long that a rotation shifts the image like a translation


def shake(frames: int, seed: int = 0) -> Float:
    return np.random.default_rng(seed).normal(0, 0.01, (frames, 2))


def filmed(turned: Float, ois: Float = 0, moved: Float = 0, fps: int = 30) -> tuple[CameraPath, CameraRotation]:
    """A camera whose image is shifted (n, 2), in units, by its rotation, its lens and its translation."""
    frames = len(turned)
    orientation = np.column_stack([turned[:, 1], -turned[:, 0], np.zeros(frames)]) / FOCAL
    lens_shift, still = np.repeat((ois + 0 * turned)[:, None], BANDS, axis=1), np.zeros((frames, BANDS, 3))
    known, lens = np.ones(frames, bool), pinhole(HD, FOCAL)
    rotation = CameraRotation(orientation, still, lens_shift, False, known, False, HD.half_extent, lens)
    step = np.column_stack([np.ones(frames - 1), np.zeros(frames - 1), np.diff(turned + ois + moved, axis=0)])
    timeline = Timeline(np.arange(frames, dtype=np.int64), Fraction(1, fps))
    return CameraPath(timeline, HD, step, np.zeros((frames, 10, 17, 2), np.float16), (slice(0, frames),)), rotation


def remaining_shake(path: RotationPath, shift: Float) -> float:
    """RMS acceleration of the scene point in the middle of the output, relative to the input's."""
    fields = (path.field(index, at_s).source_px for index, at_s in enumerate(path.timeline.time_s))
    scene = np.array([field.mean(axis=(0, 1)) for field in fields]) / HD.half_long_px - shift
    return float(np.diff(scene, 2, axis=0).std() / np.diff(shift, 2, axis=0).std())
