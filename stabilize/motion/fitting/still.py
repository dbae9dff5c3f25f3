"""Make a still camera exactly still, so that the video of a tripod is not resampled for its tracking noise."""

from __future__ import annotations

from collections import deque
from dataclasses import replace

import numpy as np

from stabilize.core import MotionModel, PairMotion
from stabilize.geometry.grid import node_positions
from stabilize.geometry.similarity import Complex
from stabilize.motion.fitting.mesh import flat_mesh
from stabilize.motion.fitting.models import as_complex, median, transfer
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parameters import MotionParameters


class StillFilter:
    """Zeroes the motion of pairs in which the camera stayed in place, within the noise, for a while."""

    def __init__(
        self,
        half_extent: tuple[float, float],
        pixel: float,
        tick_s: float,
        parameters: MotionParameters,
        look_ahead: int,
    ) -> None:
        self.look_ahead = look_ahead
        self._half_extent, self._tolerance = half_extent, parameters.still_px * pixel
        self._ticks = parameters.still_s / tick_s
        self._waiting: deque[FrameMotion] = deque()
        self._window: deque[tuple[int, Complex, float]] = deque()  # pts, step and error of each pair

    def push(self, frame: FrameMotion) -> list[FrameMotion]:
        """Add a frame, and return those that are final now."""
        self._waiting.append(frame)
        if self._is_still(frame):
            since = self._window[0][0]
            self._waiting = deque(_without_motion(one) if one.pts >= since else one for one in self._waiting)
        return [self._waiting.popleft()] if len(self._waiting) > self.look_ahead else []

    def finish(self) -> list[FrameMotion]:
        """Return the frames that are waiting."""
        return [self._waiting.popleft() for _ in range(len(self._waiting))]

    def _is_still(self, frame: FrameMotion) -> bool:
        """Return whether the camera was still in the window that ends with this frame."""
        motion = frame.motion
        if motion is None or not motion.measured or frame.row_term is not None:
            self._window.clear()
            return False
        self._window.append((frame.pts, self._step(motion), motion.error))
        while len(self._window) > 2 and frame.pts - self._window[1][0] >= self._ticks:
            self._window.popleft()
        _, steps, errors = zip(*self._window, strict=True)
        tolerance = max(self._tolerance, 3 * median(errors))
        # At high frame rates, the first frames of the window cannot wait until it is full.
        is_full = frame.pts - self._window[0][0] >= self._ticks or 0 < self.look_ahead < len(self._window)
        if not is_full or median(np.abs(steps[-1])) > 3 * tolerance:
            return False
        drift = np.mean(steps, axis=0)  # within the tolerance, it is no shake
        path = np.cumsum([0 * drift, *(steps - drift)], axis=0)
        distances = np.sort(np.abs([drift, *(path - path.mean(axis=0))]))
        return bool(distances[:, 3 * len(drift) // 4].max() < tolerance)

    def _step(self, motion: PairMotion) -> Complex:
        """Return the displacement of some points by the homography. The mesh may follow a slow object."""
        points = node_positions(4, 4, self._half_extent).reshape(-1, 2) * 0.8
        return as_complex(transfer(motion.H_next_prev, points) - points)


def _without_motion(frame: FrameMotion) -> FrameMotion:
    motion = frame.motion
    if motion is None or motion.model == MotionModel.STILL:
        return frame
    still = replace(motion, model=MotionModel.STILL, H_next_prev=np.eye(3), mesh=flat_mesh(motion.mesh.shape[:2]))
    return replace(frame, motion=still)
