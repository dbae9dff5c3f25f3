"""A camera with known rotations, lens distortion and readout time."""

from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction
from itertools import pairwise

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.geometry.rotation import BANDS, CameraRotation
from stabilize.gyro.lens import Lens

WIDTH, HEIGHT, F_PX = 640, 360, 520.0
GEOMETRY = FrameGeometry(WIDTH, HEIGHT)
MIDDLE = np.array([(WIDTH - 1) / 2, (HEIGHT - 1) / 2])
FRAMES, FPS = 60, 30
R_WORLD_REST = Rotation.from_euler("xyz", [0.4, -2.0, 0.7])  # the world's axes differ from the camera's


@dataclass(frozen=True)
class Camera:
    """A camera with angles about x, y, z (rad) over time, radial distortion k1, and a readout time."""

    angles: Callable[[np.ndarray], np.ndarray]
    k1: float = 0.0
    readout_s: float = 0.0
    columns: bool = False

    def R_world_cam(self, t: np.ndarray) -> Rotation:
        return R_WORLD_REST * Rotation.from_euler("YXZ", self.angles(np.asarray(t, float))[:, [1, 0, 2]])

    def directions(self, pixels: np.ndarray, frame: int) -> np.ndarray:
        """World directions (k, 3) of the pixels (k, 2) of a frame."""
        side, length = (0, WIDTH) if self.columns else (1, HEIGHT)
        t = frame / FPS + self.readout_s * ((pixels[:, side] + 0.5) / length - 0.5)
        distorted = (pixels - MIDDLE) / F_PX
        undistorted = distorted.copy()
        for _ in range(60):
            undistorted = distorted / (1 + self.k1 * np.sum(undistorted * undistorted, axis=1, keepdims=True))
        rays = np.column_stack([undistorted, np.ones(len(undistorted))])
        return self.R_world_cam(t).apply(rays / np.linalg.norm(rays, axis=1, keepdims=True))

    def rotation(self) -> CameraRotation:
        """The rotation that a log without errors gives."""
        t = np.arange(FRAMES) / FPS
        lines = (t[:, None] + self.readout_s * (np.linspace(0, 1, BANDS) - 0.5)).ravel()
        turn = self.R_world_cam(lines).inv() * self.R_world_cam(np.repeat(t, BANDS))
        K = np.array([[F_PX, 0, MIDDLE[0]], [0, F_PX, MIDDLE[1]], [0, 0, 1]])
        return CameraRotation(
            orientation=self.R_world_cam(t).as_rotvec(),
            line_turn=turn.as_rotvec().reshape(FRAMES, BANDS, 3),
            line_shift=np.zeros((FRAMES, BANDS, 2)),
            by_columns=self.columns,
            known=np.ones(FRAMES, bool),
            gravity=False,
            half_extent=GEOMETRY.half_extent,
            lens=UnitFrameLens(Lens(WIDTH, HEIGHT, K, "polynomial", (self.k1, 0, 0, 0)), GEOMETRY.half_long_px),
        )


def angular_sway(*amplitudes_deg: float, hz: float = 1.7) -> Callable[[np.ndarray], np.ndarray]:
    """Sines about x, y and z, at three different rates."""
    rates = hz * np.array([1.0, 1.3, 0.7])
    return lambda t: np.radians(amplitudes_deg) * np.sin(2 * np.pi * rates * t[:, None] + [0.3, 1.1, 2.0])


def path_with_shots(*cuts: int) -> CameraPath:
    """A camera path of which only times and cuts matter."""
    edges = [0, *cuts, FRAMES]
    timeline = Timeline(np.arange(FRAMES, dtype=np.int64), Fraction(1, FPS))
    step = np.tile([1.0, 0, 0, 0], (FRAMES - 1, 1))
    shots = tuple(slice(a, b) for a, b in pairwise(edges))
    return CameraPath(timeline, GEOMETRY, step, np.zeros((FRAMES, 10, 17, 2), np.float16), shots)
