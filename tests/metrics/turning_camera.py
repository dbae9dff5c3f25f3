"""A camera that only rotates, behind a pinhole or a fisheye lens, and the swim that its video truly has."""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache

import cv2
import numpy as np
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation

FPS = 15
T_S = np.arange(6 * FPS) / FPS
SIZE = (640, 360)
# Yaw and pitch in px at the frame's centre: sway of 0.4 to 0.9 Hz, and three intended moves.
SWAY = np.sin(2 * np.pi * T_S[:, None, None] * [[0.43, 0.71], [0.52, 0.9]] + [[0, 1], [2, 4]]) @ [9, 5]
STILL = np.zeros_like(SWAY)
EVEN_PAN = np.outer(T_S - 3, (50, 0))
SHORT_PAN = np.outer(np.cos(np.pi * np.clip((T_S - 2) / 2, 0, 1)), (70, 15))


@dataclass(frozen=True)
class Lens:
    """Points are x + iy in px from the frame's centre."""

    focal_px: float
    is_fisheye: bool = False

    def rays(self, points):
        radius = np.abs(points) / self.focal_px
        angle = radius if self.is_fisheye else np.arctan(radius)
        across = np.sin(angle) * np.exp(1j * np.angle(points))
        return np.stack([across.real, across.imag, np.cos(angle)], axis=-1)

    def points(self, rays):
        across = rays[..., 0] + 1j * rays[..., 1]
        angle = np.arctan2(np.abs(across), rays[..., 2])
        return self.focal_px * (angle if self.is_fisheye else np.tan(angle)) * np.exp(1j * np.angle(across))


LENSES = {"phone": Lens(480), "ultra-wide": Lens(270), "fisheye": Lens(310, is_fisheye=True)}


def grid(columns: int, rows: int):
    """Return the centres (rows, columns) of equal cells that cover the frame."""
    x, y = (((np.arange(count) + 0.5) / count - 0.5) * side for count, side in zip((columns, rows), SIZE, strict=True))
    return x + 1j * y[:, None]


@dataclass(frozen=True)
class Shot:
    """A camera that makes a `move` and sways. If `is_shifted`, a crop window keeps the sway out of the centre."""

    lens: Lens
    move: np.ndarray
    sway: np.ndarray
    is_shifted: bool = True

    def poses(self):
        """Return the orientations, and the centres of the crop window."""
        intended, real = (
            Rotation.from_euler("YX", px / self.lens.focal_px) for px in (self.move, self.move + self.sway)
        )
        return real.as_matrix(), self.is_shifted * self.lens.points((real.inv() * intended).apply([0, 0, 1]))

    def flow(self, points):
        """Return the true displacements (pairs, k) of some points (k,) of the output."""
        R_world_camera, window = self.poses()
        rays = self.lens.rays(points + window[:-1, None]) @ R_world_camera[:-1].mT @ R_world_camera[1:]
        return self.lens.points(rays) - window[1:, None] - points

    def true_swim_px(self) -> float:
        """Return the RMS over the whole frame of the high-passed motion that the sway adds, without its similarity."""
        points = grid(32, 18).ravel()
        path = (self.flow(points) - Shot(self.lens, self.move, STILL).flow(points)).cumsum(axis=0)
        similarities = np.stack([np.ones_like(points), points])
        path -= path @ np.linalg.pinv(similarities) @ similarities
        return float(np.sqrt(np.mean(np.abs(path - gaussian_filter1d(path, 0.5 * FPS, axis=0)) ** 2)))

    def frames(self) -> Iterator[np.ndarray]:
        """Film a random texture on a sphere, at half of `SIZE`."""
        points, texture = grid(SIZE[0] // 2, SIZE[1] // 2), _texture()
        for R_world_camera, window in zip(*self.poses(), strict=True):
            rays = self.lens.rays((points + window).astype(np.complex64)) @ R_world_camera.T.astype(np.float32)
            angles = np.arctan2(rays[..., 0], rays[..., 2]), np.arcsin(rays[..., 1])
            yield cv2.remap(texture, *((angle / 4 + 0.5) * len(texture) for angle in angles), cv2.INTER_LINEAR)


@cache
def _texture():
    noise = np.random.default_rng(0).integers(30, 226, (160, 160), np.uint8)
    return cv2.resize(noise, None, fx=8, fy=8, interpolation=cv2.INTER_CUBIC)
