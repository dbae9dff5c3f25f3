"""A hand-held camera with any lens and shutter: its exact motion, and the true motion that a path leaves of it."""

from dataclasses import dataclass, replace

import cv2
import numpy as np
from scipy.interpolate import RegularGridInterpolator
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation

from tests.stabilize.fusion.shifting_camera import COLS, ROWS, motion

FRAMES, FPS = 120, 30
HALF = np.array([320.0, 180.0])  # of the frame; all positions are px from its centre
CORNERS = 0.8 * HALF * np.array([[-1, -1], [1, -1], [-1, 1], [1, 1]])


@dataclass(frozen=True)
class SwayingCamera:
    degrees: float = 67
    """The field of view across the frame."""
    is_fisheye: bool = False
    readout_s: float = 0
    pan_px_s: float = 0
    zoom: float = 1
    """The last focal length over the first."""

    def focal(self, time_s):
        half = np.radians(self.degrees / 2)
        return HALF[0] / (half if self.is_fisheye else np.tan(half)) * self.zoom ** (time_s * FPS / FRAMES)

    def orientation(self, time_s):
        """Sway of 0.2 to 1 Hz and tremor, which move the centre by about 8 px with every lens."""
        rng, angles = np.random.default_rng(1), 0
        for low_hz, high_hz, size_px in (0.2, 1, 4.0), (2, 8, 0.5):
            hz, phase = rng.uniform(low_hz, high_hz, (6, 3)), rng.uniform(0, 7, (6, 3))
            angles = angles + size_px * np.sin(2 * np.pi * hz * time_s[:, None, None] + phase).sum(axis=1)
        pan = Rotation.from_rotvec(np.outer(self.pan_px_s * time_s / self.focal(0), (0, 1, 0)))
        return pan * Rotation.from_rotvec(angles * (0.7 / self.focal(0), 1 / self.focal(0), 1e-3))

    def follow(self, frame, points):
        """Return where points (k, 2) of a frame are in the next one."""
        world = self._at_rows(frame, points).apply(self._rays(frame, points))
        for _ in range(3 if self.readout_s else 1):
            ray = self._at_rows(frame + 1, points).inv().apply(world)
            radius = np.hypot(*ray[:, :2].T)[:, None] + 1e-12
            angle = np.arctan2(radius, ray[:, 2:])
            points = self.focal((frame + 1) / FPS) * ray[:, :2] / radius * (angle if self.is_fisheye else np.tan(angle))
        return points

    def film(self):
        """Return the grey frames of a random texture on a sphere, for a global shutter and a fixed focal length."""
        noise = np.random.default_rng(0).uniform(0, 255, (200, 300)).astype(np.uint8)
        texture = cv2.resize(noise, None, fx=8, fy=8, interpolation=cv2.INTER_CUBIC)
        pixels = np.mgrid[:360, :640][::-1].reshape(2, -1).T + 0.5 - HALF
        rays = self._rays(0, pixels).reshape(360, 640, 3).astype(np.float32)
        frames = []
        for matrix in self.orientation(np.arange(FRAMES) / FPS).as_matrix():
            x, y, z = cv2.split(cv2.transform(rays, matrix))
            frames.append(cv2.remap(texture, 1200 + 600 * np.arctan2(x, z), 800 + 600 * np.arcsin(y), cv2.INTER_LINEAR))
        return np.array(frames)

    def _rays(self, frame, points):
        radius = np.hypot(*points.T)[:, None] + 1e-9
        angle = radius / self.focal(frame / FPS)
        angle = angle if self.is_fisheye else np.arctan(angle)
        return np.hstack([points / radius * np.sin(angle), np.cos(angle)])

    def _at_rows(self, frame, points):
        return self.orientation(frame / FPS + self.readout_s * points[:, 1] / (2 * HALF[1]))


def exact_motion(follow):
    """Return the `Motion` in which `follow(frame, points)` moves the nodes."""
    nodes = np.dstack(np.meshgrid(np.linspace(-1, 1, COLS), np.linspace(-1, 1, ROWS))).reshape(-1, 2) * HALF
    flow = np.array([follow(frame, nodes) - nodes for frame in range(FRAMES - 1)]) / HALF[0]
    shift = flow.mean(axis=1)
    return replace(motion(shift), mesh=(flow - shift[:, None]).reshape(-1, ROWS, COLS, 2).astype(np.float16))


def corner_motion_px(follow, path):
    """Return the RMS distance of the true points at the output's corners from their smoothed tracks."""
    warps = []
    for frame, time_s in enumerate(path.timeline.time_s):
        source = path.field(frame, time_s).source_px + 0.5 - HALF
        axes = [np.linspace(-half, half, count) for half, count in zip(HALF, source.shape[1::-1], strict=True)]
        warps.append(RegularGridInterpolator(axes, source.swapaxes(0, 1), bounds_error=False, fill_value=None))
    velocity = []
    for frame in range(FRAMES - 1):
        target, points = follow(frame, warps[frame](CORNERS)), CORNERS.copy()
        for _ in range(6):
            points += target - warps[frame + 1](points)
        velocity.append(points - CORNERS)
    track = np.cumsum(velocity - np.mean(velocity, axis=0), axis=0)
    distance = np.linalg.norm(track - gaussian_filter1d(track, FPS, axis=0), axis=-1)
    return float(np.sqrt(np.mean(distance[15:-15] ** 2)))
