"""Reduce the motion of the image, and a log's prediction of it, to three numbers that can be compared.

Small rotations move a fixed grid of points linearly. The three numbers are the coordinates of a motion in an
orthonormal basis of those movements, scaled so that their length is the RMS motion of the points in pixels at a long
side of 640. A rolling shutter exposes each point at another time, so the prediction sums over a few bands of lines.
"""

import numpy as np

from stabilize.gyro.arrays import Float
from stabilize.gyro.lens import Lens, project, unproject

REFERENCE_LONG_SIDE_PX = 640
BAND_POSITIONS = np.linspace(-0.5, 0.5, 4)  # along the readout, from the middle line
DIFFERENCE_STEP_RAD = 1e-4


class RotationBasis:
    """The movements of some points (k, 2) of a frame, in pixels, when the camera rotates."""

    def __init__(self, lens: Lens, points_px: Float, *, by_columns: bool) -> None:
        rays = unproject(lens, points_px)
        rotated = rays - DIFFERENCE_STEP_RAD * np.cross(np.eye(3)[:, None], rays)
        per_rotation = (project(lens, rotated) - project(lens, rays)) / DIFFERENCE_STEP_RAD  # (3, k, 2)
        self._is_valid = np.isfinite(per_rotation).all(axis=(0, 2))  # a lens may have no rays for its corners
        per_rotation, points_px = per_rotation[:, self._is_valid], points_px[self._is_valid]
        self.per_px = REFERENCE_LONG_SIDE_PX / max(lens.width, lens.height)
        """The size of a pixel of the frame."""
        self._scale = self.per_px / np.sqrt(len(points_px))
        self._basis = np.linalg.qr(per_rotation.reshape(3, -1).T)[0]  # (2k, 3)

        line = points_px[:, 0] / (lens.width - 1) if by_columns else points_px[:, 1] / (lens.height - 1)
        band_weights = [np.interp(line - 0.5, BAND_POSITIONS, one) for one in np.eye(len(BAND_POSITIONS))]
        per_shift = np.broadcast_to(np.eye(2)[:, None], (2, *points_px.shape))
        movements = np.concatenate([per_rotation, per_shift]) * np.array(band_weights)[:, None, :, None]
        self.per_band = self._scale * movements.reshape(len(BAND_POSITIONS), 5, -1) @ self._basis
        """(bands, 5, 3) the motion per radian about x, y and z, and per pixel of lens shift, in each band."""
        self.per_rad = self.per_band[:, :3].sum(axis=0)
        """(3, 3) the motion per radian in all bands."""

    def split(self, displacement_px: Float) -> tuple[Float, Float]:
        """Return the three numbers of a displacement (k, 2) of the points, and the part that no rotation explains."""
        scaled = self._scale * displacement_px[self._is_valid].ravel()
        motion = scaled @ self._basis
        return motion, scaled - self._basis @ motion
