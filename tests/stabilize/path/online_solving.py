"""Run the online path solver on known camera positions."""

from fractions import Fraction

import numpy as np

from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.path.online.solver import solve_outlooks
from stabilize.path.shake import output_steps
from stabilize.settings import PathConfig
from tests.stabilize.path.outlooks import window_outlooks
from tests.stabilize.path.shaking_camera import overshoot

FPS, PX = 30, 320


def solved(position, look_ahead, fps=FPS, wobble=None, *, level=None, pts=None, **settings):
    """Solve for a scene that moves to positions (n, 3): x, y and roll. Return the path and the output's positions."""
    frames, move = len(position), np.diff(position, axis=0)
    step = np.column_stack([np.cos(move[:, 2]), np.sin(move[:, 2]), move[:, :2]])
    wobble = np.zeros((frames, 10, 17, 2), np.float16) if wobble is None else wobble
    pts = np.arange(frames) if pts is None else pts

    def camera_of(part):
        timeline, shots = Timeline(pts[part], Fraction(1, fps)), (slice(0, part.stop - part.start),)
        steps, tilt = step[part.start : part.stop - 1], None if level is None else level[part]
        return CameraPath(timeline, FrameGeometry(640, 360), steps, wobble[part], shots, tilt)

    config = PathConfig(solver="online", look_ahead=look_ahead, **settings)
    camera = camera_of(slice(0, frames))
    path = solve_outlooks(camera, window_outlooks(camera, camera_of, look_ahead), config)
    assert overshoot(path.camera, path.crop_pose, slice(0, frames), path.margin).max() <= 1e-12
    turn, shift = output_steps(step, path.crop_pose).T
    shift = shift * path.width_share[1:]  # without the magnification by the crop
    moves = np.column_stack([shift.real, shift.imag, np.angle(turn)])
    return path, np.vstack([np.zeros(3), np.cumsum(moves, axis=0)])


def sway(frames, hz, amplitude, fps=FPS):
    return np.outer(np.sin(2 * np.pi * hz * np.arange(frames) / fps), amplitude)


def along_x(x):
    return np.outer(x, (1, 0, 0))
