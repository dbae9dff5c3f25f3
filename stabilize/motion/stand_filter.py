"""Make the pairs of a still camera exactly still, as the frames arrive.

A stand counts only once it has lasted, and a covered view only if the same stand is seen again behind it. Every other
pair keeps its measurement.
"""

from __future__ import annotations

from collections import deque
from dataclasses import replace

import numpy as np

from stabilize.core import MotionModel
from stabilize.motion.mesh import flat_mesh
from stabilize.motion.observation import FrameMotion, Observation
from stabilize.motion.stand import COVERED_MAX_FRAMES, STAND_MIN_FRAMES

STAND_LOOK_AHEAD_FRAMES = max(COVERED_MAX_FRAMES, STAND_MIN_FRAMES)


class StandFilter:
    """Decides each pair at most `look_ahead` frames after it was pushed; one that is still open keeps its motion."""

    def __init__(self, *, look_ahead: int = STAND_LOOK_AHEAD_FRAMES) -> None:
        self.look_ahead = look_ahead
        self._waiting: deque[FrameMotion] = deque()
        self._stand: int | None = None
        self._seen = 0  # pairs that have shown that stand

    def push(self, observation: Observation) -> list[FrameMotion]:
        """Add a frame, and return those that are decided now."""
        frame, decided = observation.frame, []
        if observation.stand != self._stand:
            decided, self._stand, self._seen = self.finish(), observation.stand, 0
        self._waiting.append(frame)
        if self._stand is None:
            return decided + self.finish()
        if not observation.covered:
            self._seen += 1
            if self._seen >= STAND_MIN_FRAMES:
                return decided + [_still(one) for one in self.finish()]
        return [*decided, self._waiting.popleft()] if len(self._waiting) > self.look_ahead else decided

    def finish(self) -> list[FrameMotion]:
        """Return the frames that are waiting, as they were measured."""
        frames = list(self._waiting)
        self._waiting.clear()
        return frames


def _still(frame: FrameMotion) -> FrameMotion:
    """Return the frame without camera motion. An unmeasured pair stays unmeasured."""
    motion = frame.motion
    if motion is None or not motion.measured:
        return frame
    still = replace(motion, model=MotionModel.STILL, H_next_prev=np.eye(3), mesh=flat_mesh(motion.mesh.shape[:2]))
    return replace(frame, motion=still)
