"""Generated cameras, each with a gyroscope that has no error."""

from fractions import Fraction
from types import SimpleNamespace
from typing import Any

import numpy as np

import samples
from stabilize.core import FrameGeometry, Motion, MotionModel, PairStatus, Timeline
from stabilize.fusion.sync.match import SyncedGyro
from stabilize.gyro.estimate import LensShift, OrientationTrack
from stabilize.gyro.lens import Lens

FRAMES, FINE_HZ = 12, 1000
ROWS, COLS = 10, 17
JELLO = samples.MOTIONS["jello"]
CAMERAS = {
    "global": samples.ClipSpec("c", motion=samples.MOTIONS["strong"]),
    "down": samples.ClipSpec("c", motion=JELLO, shutter=samples.Shutter(0.033)),
    "up": samples.ClipSpec("c", motion=JELLO, shutter=samples.Shutter(-0.033)),
    "columns": samples.ClipSpec("c", motion=JELLO, shutter=samples.Shutter(0.02, "columns")),
    "barrel": samples.ClipSpec("c", motion=JELLO, shutter=samples.Shutter(0.02), lens=samples.Lens(480, (-0.12,))),
    "fisheye": samples.ClipSpec("c", motion=JELLO, lens=samples.Lens(330, (0.05, -0.01), "fisheye")),
    "ois": samples.ClipSpec("c", motion=JELLO, shutter=samples.Shutter(0.02), ois=samples.Ois(wander_px=4.0)),
}


def motion_of(spec: samples.ClipSpec) -> Motion:
    """Only the times and the size matter here."""
    pts = np.round(samples.truth(spec).time_s[:FRAMES] * 90000).astype(np.int64)
    pairs = len(pts) - 1
    H, mesh = np.repeat(np.eye(3)[None], pairs, axis=0), np.zeros((pairs, ROWS, COLS, 2), np.float16)
    status, model = np.full(pairs, PairStatus.OK, np.uint8), np.full(pairs, MotionModel.HOMOGRAPHY, np.uint8)
    geometry, one = FrameGeometry(spec.width, spec.height), np.ones(pairs, np.float32)
    return Motion(Timeline(pts, Fraction(1, 90000)), geometry, H, mesh, status, model, one, 0 * one)


def known_gyro(spec: samples.ClipSpec) -> SyncedGyro:
    """A gyroscope without error."""
    true, t = samples.truth(spec), np.arange(-0.2, 1.0, 1 / FINE_HZ)
    track = OrientationTrack(
        t, true.rotation_world_cam(t), true.track.rate_cam_rad_s(t), np.zeros((0, 2)), np.zeros(3), gravity=False
    )
    K = np.array([[spec.lens.f_px, 0, (spec.width - 1) / 2], [0, spec.lens.f_px, (spec.height - 1) / 2], [0, 0, 1]])
    k = (*spec.lens.k, *[0.0] * (4 - len(spec.lens.k)))
    model = {"pinhole": "polynomial", "fisheye": "opencv_fisheye"}[spec.lens.model]
    sync: Any = SimpleNamespace(readout_s=spec.shutter.readout_s, readout_axis=spec.shutter.lines)
    shift = LensShift(t, true.lens_shift_px(t), True, 1.0, 1.0, 0.0) if spec.ois else None
    return SyncedGyro(track, sync, Lens(spec.width, spec.height, K, model, k), shift)
