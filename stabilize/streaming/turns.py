"""How a camera turned between live pictures, by its own gyroscope."""

from collections import deque
from itertools import islice

import numpy as np

from stabilize.core import Float, FrameGeometry
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.geometry.rotation import BANDS, CameraRotation, UnitLens
from stabilize.geometry.visual_rotation import chain_rotations
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.settings import GyroConfig


def known_lens(config: GyroConfig, geometry: FrameGeometry) -> UnitLens | None:
    """Return the lens that a profile and a focal length describe; None without both. Raises GyroError."""
    # These are loaded on demand: most cameras have no gyroscope.
    from stabilize.fusion.gyro.lens import UnitFrameLens
    from stabilize.gyro.lens import refocus_lens, resize_lens, simple_lens
    from stabilize.gyro.lens.library import choose_lens, video_mode

    size = round(geometry.width * geometry.pixel_aspect), geometry.height
    choice = choose_lens(config.lens, video_mode(size, None, None))
    lens = (choice.camera.lens if choice.camera else None) or choice.lens
    lens = None if lens is None else resize_lens(lens, *size)
    if config.focal_px is not None:
        lens = simple_lens(*size, config.focal_px) if lens is None else refocus_lens(lens, config.focal_px)
    return None if lens is None else UnitFrameLens(lens, geometry.half_long_px)


class Turns:
    """What a gyroscope says of the frames so far. Without it for a frame, the picture alone tells.

    The lens is that of `focal_px`, unless `lens` is given.
    """

    def __init__(self, geometry: FrameGeometry, focal_px: float | None = None, *, lens: UnitLens | None = None) -> None:
        lens = lens or known_lens(GyroConfig(focal_px=focal_px), geometry)
        assert lens is not None
        self._half_extent, self._lens = geometry.half_extent, lens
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
