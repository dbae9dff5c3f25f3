"""Visual motion and gyro rotations that shift the whole frame by known amounts."""

from fractions import Fraction

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import FrameGeometry, Motion, MotionModel, PairStatus, Timeline
from stabilize.geometry.rotation import BANDS, CameraRotation

FRAMES, ROWS, COLS = 90, 10, 17
GEOMETRY = FrameGeometry(640, 360)


def motion(shift: np.ndarray, status: PairStatus = PairStatus.OK, coverage: float = 0.9) -> Motion:
    """A motion of pairs that shift by (n-1, 2) units."""
    pairs = len(shift)
    model = MotionModel.HOMOGRAPHY if status in (PairStatus.OK, PairStatus.FAINT) else MotionModel.NONE
    H = np.repeat(np.eye(3)[None], pairs, axis=0)
    H[:, :2, 2] = shift
    return Motion(
        Timeline(np.arange(pairs + 1, dtype=np.int64), Fraction(1, 30)),
        GEOMETRY,
        H,
        np.zeros((pairs, ROWS, COLS, 2), np.float16),
        np.full(pairs, status, np.uint8),
        np.full(pairs, model, np.uint8),
        np.full(pairs, coverage, np.float32),
        np.zeros(pairs, np.float32),
    )


class FarLens:
    """So long a lens that a turn shifts all points alike: `FOCAL` units per radian."""

    FOCAL = 900.0
    focal = FOCAL

    def rays(self, points: np.ndarray) -> np.ndarray:
        return np.concatenate([points / self.FOCAL, np.ones_like(points[..., :1])], axis=-1)

    def points(self, rays: np.ndarray) -> np.ndarray:
        return np.asarray(rays[..., :2] / rays[..., 2:] * self.FOCAL)

    def facts(self) -> dict[str, float]:
        return {}


def turn(shift: np.ndarray) -> np.ndarray:
    """Rotation vectors (..., 3) that shift the picture by (..., 2) units."""
    return np.stack([-shift[..., 1], shift[..., 0], 0 * shift[..., 0]], axis=-1) / FarLens.FOCAL


def log(shift: np.ndarray, lag: np.ndarray | None = None) -> CameraRotation:
    """A log by which every node shifts by (n-1, 2) units, and the last line of each frame by a lag (n, 2) more."""
    frames = len(shift) + 1
    R_world_cam = [Rotation.identity()]
    for R_next_prev in Rotation.from_rotvec(turn(shift)):
        R_world_cam.append(R_world_cam[-1] * R_next_prev.inv())
    lines = np.zeros((frames, 2)) if lag is None else lag
    return CameraRotation(
        orientation=Rotation.concatenate(R_world_cam).as_rotvec(),
        line_turn=turn(lines[:, None] * np.linspace(-1, 1, BANDS)[None, :, None]),
        line_shift=np.zeros((frames, BANDS, 2)),
        by_columns=False,
        known=np.ones(frames, bool),
        gravity=False,
        half_extent=GEOMETRY.half_extent,
        lens=FarLens(),
    )


def shake(rng: np.random.Generator, size: float = 0.02) -> np.ndarray:
    return np.asarray(rng.normal(0, size, (FRAMES - 1, 2)))
