"""Six overlapping views of a sphere, towards the faces of a cube, stacked into one image.

The views are stereographic. That projection keeps local shapes, so a feature looks alike wherever a rotation takes it.
Directions have x to the right, y down and z towards the centre of the equirectangular frame.
"""

from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.model import Series
from stabilize.metrics.opencv import cv2
from stabilize.metrics.video import Gray

HALF_SIDE = float(np.tan(np.radians(52) / 2))  # a view reaches 7 degrees beyond its face, for the tracking window
SIDE_MIN_PX = 64
X, Y, Z = np.eye(3)
# The right, down and forward directions of each view.
AXES = np.array([(X, Y, Z), (-Z, Y, X), (-X, Y, -Z), (Z, Y, -X), (X, Z, -Y), (X, -Z, Y)])


@dataclass(frozen=True)
class Faces:
    """The layout of the six square views."""

    side_px: int

    @classmethod
    def for_width(cls, width_px: int) -> Faces:
        """Return views with about the resolution of an equirectangular frame of this width."""
        return cls(max(width_px // 4, SIDE_MIN_PX))

    @property
    def pixel_rad(self) -> float:
        """Size of a pixel at the centre of a view."""
        return 4 * HALF_SIDE / self.side_px

    def rays(self, points_px: NDArray[np.floating]) -> Series:
        """Return the unit vectors (N, 3) through points (N, 2) of the stacked views."""
        x, y = (points_px.T.astype(float) + 0.5) / self.side_px
        face = y.astype(np.intp).clip(0, len(AXES) - 1)
        u, v = HALF_SIDE * (2 * x - 1), HALF_SIDE * (2 * (y - face) - 1)
        radius_squared = u**2 + v**2
        in_view = np.array([2 * u, 2 * v, 1 - radius_squared]) / (1 + radius_squared)
        return np.asarray(np.einsum("an,nab->nb", in_view, AXES[face]))

    @property
    def own_pixels(self) -> NDArray[np.bool_]:
        """The pixels that lie on their view's face. They cover the sphere once."""
        return _pixels(self)[1]

    def render(self, equirect: Gray, R_frame_views: Series | None = None) -> Gray:
        """Return the views of a frame, optionally rotated by a matrix (3, 3)."""
        rays, (height, width) = _pixels(self)[0], equirect.shape
        x, y, z = cv2.split(rays if R_frame_views is None else cv2.transform(rays, R_frame_views))
        column = np.arctan2(x, z) * (width / (2 * np.pi)) + (width - 1) / 2
        row = np.arcsin(y.clip(-1, 1)) * (height / np.pi) + (height - 1) / 2
        views = cv2.remap(equirect, column, row.clip(0, height - 1), cv2.INTER_LINEAR, borderMode=cv2.BORDER_WRAP)
        return np.asarray(views, np.uint8)


@lru_cache(maxsize=4)
def _pixels(faces: Faces) -> tuple[NDArray[np.float32], NDArray[np.bool_]]:
    """Return the direction of each pixel, and whether its own view is the nearest one."""
    row, column = np.indices((len(AXES) * faces.side_px, faces.side_px), float)
    rays = faces.rays(np.column_stack([column.ravel(), row.ravel()])).reshape(*row.shape, 3)
    return rays.astype(np.float32), (rays @ AXES[:, 2].T).argmax(axis=-1) == row // faces.side_px
