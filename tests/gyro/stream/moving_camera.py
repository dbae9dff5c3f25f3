"""A pinhole camera whose small rotations are known in closed form, with its gyro samples and its image motion."""

import numpy as np
from scipy.spatial.transform import Rotation

SIZE, FOCAL_PX, READOUT_S = (640, 360), 500.0, 0.02
CENTRE_PX = (np.array(SIZE) - 1) / 2
POINTS_PX = np.stack(np.meshgrid(np.linspace(0, SIZE[0] - 1, 7), np.linspace(0, SIZE[1] - 1, 5)), -1).reshape(-1, 2)


class MovingCamera:
    """Shakes by a sum of sines from 0.5 to 9 Hz, about a third of a degree in all."""

    def __init__(self, seed: int) -> None:
        rng = np.random.default_rng(seed)
        self._omega = 2 * np.pi * np.exp(rng.uniform(np.log(0.5), np.log(9), (40, 3)))
        self._phase, self._amplitude = rng.uniform(0, 2 * np.pi, (40, 3)), 0.01 / self._omega

    def angle(self, time_s):
        """Return the rotation vectors (..., 3) of R_world_cam."""
        return (self._amplitude * np.sin(self._omega * np.asarray(time_s)[..., None, None] + self._phase)).sum(-2)

    def rate(self, time_s):
        """Return the derivatives (..., 3) of those."""
        cosine = np.cos(self._omega * np.asarray(time_s)[..., None, None] + self._phase)
        return (self._amplitude * self._omega * cosine).sum(-2)

    def directions(self, points_px, middle_s):
        """Return what pixels (k, 2) of a frame show, as pixels of a camera at rest with a global shutter."""
        line_s = middle_s + READOUT_S * (points_px[:, 1] / (SIZE[1] - 1) - 0.5)
        rays = np.column_stack([(points_px - CENTRE_PX) / FOCAL_PX, np.ones(len(points_px))])
        in_world = Rotation.from_rotvec(self.angle(line_s)).apply(rays)
        return FOCAL_PX * in_world[:, :2] / in_world[:, 2:] + CENTRE_PX

    def displacement(self, before_s, after_s):
        """Return how the scene moves at `POINTS_PX` from one frame to another, to first order."""
        return self.directions(POINTS_PX, before_s) - self.directions(POINTS_PX, after_s)
