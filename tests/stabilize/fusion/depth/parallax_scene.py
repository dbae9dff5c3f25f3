"""A walking camera, a board in front of the background, and an exact stand-in for their optical flow."""

from dataclasses import dataclass
from fractions import Fraction

import numpy as np

from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.fusion.depth.refinement.flow import NodeFlow
from stabilize.fusion.depth.structure.trajectory import Trajectory

PX = 1 / 320
GEOMETRY, SHAPE, FRAMES, FOCAL = FrameGeometry(640, 360), (17, 29), 60, 1.6
X, Y = np.meshgrid(np.linspace(-1, 1, SHAPE[1]), np.linspace(-9 / 16, 9 / 16, SHAPE[0]))
BOARD = (np.abs(X - 0.3) < 0.3) & (np.abs(Y) < 0.3)


def wave(hz, frames=FRAMES, phase=0.0):
    return np.sin(2 * np.pi * hz * np.arange(frames) / 30 + phase)[:, None, None]


def camera(frames=FRAMES, shake_px=0.5, shots=None):
    """A camera that shakes by much less than a cell, so that tracks stay at their nodes."""
    step = np.tile([1.0, 0, 0, 0], (frames - 1, 1))
    step[:, 2] = shake_px * PX * (-1) ** np.arange(frames - 1)
    timeline, wobble = Timeline(np.arange(frames), Fraction(1, 30)), np.zeros((frames, 5, 8, 2), np.float16)
    return CameraPath(timeline, GEOMETRY, step, wobble, shots or (slice(0, frames),))


@dataclass
class ExactMeter:
    """Stands for the optical flow of frames in which the scene is displaced by (n, rows, cols), x + iy."""

    camera: CameraPath
    displacement: np.ndarray
    shape: tuple[int, int] = SHAPE
    threads: int = 1

    def measure(self, index, images):
        moved = self.displacement + np.zeros(self.shape)
        backward, forward = (
            0 * moved[0] if images[1 + side] is None else moved[index + side] - moved[index] for side in (-1, 1)
        )
        weight = np.full(self.shape, 0.5 * all(image is not None for image in images), np.float32)
        return NodeFlow(forward.astype(np.complex64), backward.astype(np.complex64), weight)


def walk(bob, forward=0.01):
    position = np.column_stack([0 * bob.ravel(), bob.ravel(), forward * np.arange(len(bob))])
    ones, R_world_cam = np.ones(len(bob)), np.tile(np.eye(3), (len(bob), 1, 1))
    return Trajectory(R_world_cam, position, FOCAL, (slice(0, len(bob)),), ones, ones)
