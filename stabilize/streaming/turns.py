"""How a camera turned between live pictures, by its own gyroscope."""

from __future__ import annotations

from collections import deque
from itertools import islice

import numpy as np

from stabilize.core import Float, FrameGeometry
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.geometry.rotation import BANDS, CameraRotation
from stabilize.geometry.visual_rotation import chain_rotations
from stabilize.motion.fitting.mesh import mesh_shape


class Turns:
    """What a gyroscope says of the frames so far. Without it for a frame, the picture alone tells."""

    def __init__(self, geometry: FrameGeometry, focal_px: float) -> None:
        from stabilize.fusion.rotation_from_motion import pinhole  # loaded on demand: most cameras have no gyroscope

        self._half_extent, self._lens = geometry.half_extent, pinhole(geometry, focal_px / geometry.half_long_px)
        self._turns: deque[Float | None] = deque()  # of the frames from `_first` on
        self._first = 0

    def add(self, turn: Float | None) -> None:
        """One more frame: the rotation vector (3,) of the camera since the one before, radians, in its own axes."""
        self._turns.append(None if turn is None else np.asarray(turn, np.float64))

    def part(self, first: int, frames: int) -> RotationFields:
        """Of some frames, by the index of the first. Those before it are forgotten."""
        for _ in range(first - self._first):
            self._turns.popleft()
        self._first = first
        turns = [*islice(self._turns, 1, frames)]
        turn = np.array([np.zeros(3) if turn is None else turn for turn in turns]).reshape(-1, 3)
        camera = CameraRotation(
            orientation=chain_rotations(-turn),
            line_turn=np.zeros((frames, BANDS, 3)),
            line_shift=np.zeros((frames, BANDS, 2)),
            by_columns=False,
            known=np.ones(frames, bool),
            gravity=False,
            half_extent=self._half_extent,
            lens=self._lens,
        )
        known = np.array([turn is not None for turn in turns], bool)
        return RotationFields(camera, known, mesh_shape(self._half_extent))
