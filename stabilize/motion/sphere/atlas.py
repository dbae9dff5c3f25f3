"""Two views that cover the sphere with little distortion, stacked into one image for the tracker.

They are the halves of a Yin-Yang grid (Kageyama and Sato 2004), which meet like those of a tennis ball. The upper one
is the equirectangular frame within 135 degrees of the front and 45 degrees of the horizon. The lower one has the same
shape, and runs over both poles and the back. Unlike six cube faces, they have few edges at which tracks end.
"""

from dataclasses import dataclass
from functools import lru_cache

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32, UInt8
from stabilize.geometry.sphere import angles_of, equirect_points, rays_at
from stabilize.motion.tracking.corners import CELL_PX, MARGIN_PX

R_CAMERA_LOWER = np.array([[0.0, 1, 0], [1, 0, 0], [0, 0, -1]])  # a half turn, so it is its own inverse


@dataclass(frozen=True, slots=True)
class Atlas:
    """The two views of equirectangular images."""

    source_size: tuple[int, int]
    """(width, height) of those images."""

    @property
    def view_px(self) -> int:
        """Height of a view, in whole tracking cells. It is three times as wide."""
        return CELL_PX * max(round(self.source_size[0] / 4 / CELL_PX), 2)

    @property
    def px_per_rad(self) -> float:
        """Resolution of a view."""
        return self.view_px / (np.pi / 2)

    def render(self, equirect: UInt8) -> UInt8:
        """Return the atlas of a gray or RGB image."""
        return np.asarray(cv2.remap(equirect, *_maps(self), cv2.INTER_LINEAR, borderMode=cv2.BORDER_WRAP), np.uint8)

    def rays(self, points_px: NDArray[np.floating]) -> Float:
        """Return the camera's unit vectors (..., 3) through pixels (..., 2) of the atlas."""
        is_lower = points_px[..., 1:] > self.view_px - 0.5
        rays = rays_at((points_px - self.centres_px(is_lower)) / self.px_per_rad)
        return np.where(is_lower, rays @ R_CAMERA_LOWER, rays)

    def rotate(self, points_px: Float32, rotation: Float) -> Float32:
        """Return where a rotation (3, 3) takes pixels (k, 2), each within its own view or that view's continuation."""
        is_lower, rays = points_px[:, 1:] > self.view_px - 0.5, self.rays(points_px) @ rotation.T
        angles = angles_of(np.where(is_lower, rays @ R_CAMERA_LOWER, rays))
        return np.asarray(angles * self.px_per_rad + self.centres_px(is_lower), np.float32)

    def stays_in_view(self, start_px: Float32, end_px: Float32) -> NDArray[np.bool_]:
        """Return which matches (k, 2) keep their tracking window clear of the line between the views."""
        below_px = np.array([start_px[:, 1], end_px[:, 1]]) - (self.view_px - 0.5)
        return np.asarray((below_px.min(axis=0) > MARGIN_PX) | (below_px.max(axis=0) < -MARGIN_PX))

    def centres_px(self, is_lower: NDArray[np.bool_]) -> Float:
        """Return the centres (..., 2) of the upper or, where `is_lower` (..., 1), the lower view."""
        return np.asarray(np.where(is_lower, (1.5, 1.5), (1.5, 0.5)) * self.view_px - 0.5)


@lru_cache(maxsize=1)
def _maps(atlas: Atlas) -> tuple[Float32, Float32]:
    """Return the source's x and y for each pixel of an atlas. Only x wraps around."""
    x, y = np.empty((2, 2 * atlas.view_px, 3 * atlas.view_px), np.float32)
    columns = np.arange(x.shape[1], dtype=float)
    for row in range(len(x)):
        rays = atlas.rays(np.column_stack([columns, np.full_like(columns, row)]))
        x[row], y[row] = equirect_points(rays, atlas.source_size).T
    return x, y.clip(0, atlas.source_size[1] - 1)
