"""Sample a live gyro log for the frames that online fusion holds. This is `gyro.rotation` for a stream."""

from collections import deque
from itertools import islice

import numpy as np

from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.geometry.rotation import BANDS, IN_USE_WEIGHT, LENS_SHIFT_UNITS_MAX, MIDDLE_BAND, CameraRotation
from stabilize.gyro.timing import FrameStamps
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.observation import FrameMotion

from .live_log import LiveLog

LINE_POSITIONS = np.linspace(-0.5, 0.5, BANDS)  # along the readout, from the middle line
ANGLE_MAX_RAD = 1.0  # between the frames that are sampled together; a larger one comes from damaged samples


class LiveRotation:
    """The logged rotation of consecutive frames, which are counted from 0.

    `announce` each frame when it arrives, and `add` it when its motion is final and its samples are no longer awaited.
    """

    def __init__(self, log: LiveLog) -> None:
        self._log = log
        self._stamps: deque[FrameStamps | None] = deque()  # of the announced frames from `_first` on
        self._weights: deque[float] = deque()  # of those that have been added
        self._first = 0

    def announce(self, stamp: FrameStamps | None) -> None:
        """Append a frame, with its timestamp if that is known."""
        self._stamps.append(stamp)

    def is_awaited(self, due: int) -> bool:
        """Whether the next frame to be added lacks samples that may still come before it is shown.

        They may if the log has reached the frame that is `due`. At the start of a video, the log may have yet to begin.
        """
        log = self._log
        log.update()
        if not log.may_be_timed:
            return False
        if log.sync is None or log.camera is None:
            return due == 0
        newest_s = log.sync.sensors.newest_s
        if newest_s >= log.log_time_s(self._stamps[len(self._weights)]) + abs(log.camera.readout_s) / 2:
            return False
        return due == 0 or newest_s >= log.log_time_s(self._stamps[max(due - 1 - self._first, 0)])

    def add(self, frame: FrameMotion) -> None:
        """Compare the next frame with the log, which decides the log's weight in it."""
        self._weights.append(self._log.weigh(self._stamps[len(self._weights)], frame))

    def is_in_use(self, index: int) -> bool:
        """Whether the log has most of the weight in a frame that has been added, as in `CameraRotation.in_use`."""
        return self._weights[index - self._first] > IN_USE_WEIGHT

    def forget_before(self, index: int) -> None:
        """Drop earlier frames, which must have been added."""
        for _ in range(index - self._first):
            self._stamps.popleft()
            self._weights.popleft()
        self._first = max(index, self._first)

    def part(self, first: int, frames: int) -> RotationFields | None:
        """Return the rotation of some announced frames; None if the log has no weight in them.

        Those that have not been added get the weight of the last one that has.
        """
        log, start = self._log, first - self._first
        weight = np.array([self._weights[min(index, len(self._weights) - 1)] for index in range(start, start + frames)])
        if not weight.any() or log.sync is None or log.camera is None:
            return None
        time_s = np.array([log.log_time_s(stamp) for stamp in islice(self._stamps, start, start + frames)])
        is_covered = log.sync.sensors.covers(time_s)
        time_s = np.where(is_covered, time_s, time_s[is_covered][0] if is_covered.any() else log.rates.first_s)
        poses = log.sync.sensors.expected_poses(time_s[:, None] + log.camera.readout_s * LINE_POSITIONS)
        # The angles are small, so differences of the integral stand for rotation vectors.
        angle, shift_px = poses[..., :3], poses[..., 3:] - poses[0, MIDDLE_BAND, 3:]
        camera = CameraRotation(
            orientation=(angle[:, MIDDLE_BAND] - angle[0, MIDDLE_BAND]).clip(-ANGLE_MAX_RAD, ANGLE_MAX_RAD),
            line_turn=(angle[:, MIDDLE_BAND, None] - angle).clip(-ANGLE_MAX_RAD, ANGLE_MAX_RAD),
            line_shift=(shift_px / log.geometry.half_long_px).clip(-LENS_SHIFT_UNITS_MAX, LENS_SHIFT_UNITS_MAX),
            by_columns=log.camera.by_columns,
            known=is_covered,
            gravity=False,
            half_extent=log.geometry.half_extent,
            lens=log.lens,
            agreement=weight,
        )
        known_pairs = is_covered[1:] & is_covered[:-1] & (np.diff(time_s) > 0)
        return RotationFields(camera, known_pairs, mesh_shape(camera.half_extent), None, camera.weight)
