"""The gyro log of live video: its samples, its synchronisation, and what the user is told about it."""

from collections.abc import Callable

import numpy as np

from stabilize.core import FrameGeometry
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.fusion.sync.match import stated_values
from stabilize.geometry.grid import node_points
from stabilize.geometry.visual_motion import apply_homographies
from stabilize.gyro.estimate.tracks import Tracks
from stabilize.gyro.log import GyroLog
from stabilize.gyro.stream.camera import StreamCamera, stream_camera
from stabilize.gyro.stream.samples import RESTART_GAP_S, RateSeries, Series
from stabilize.gyro.stream.synchroniser import ImageMotion, Synchroniser
from stabilize.gyro.timing import FrameStamps
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.observation import FrameMotion
from stabilize.notes import live as live_notes
from stabilize.notes.note import Note
from stabilize.settings import GyroConfig

from .pairs import ImageErrors

# Seconds of video without the log after which the user is told: once it has been in use, and before that.
LOST_S, NEVER_USED_S = 0.5, 6.0


class LiveLog:
    """Weighs the log in each frame of one video, whose frames have a `geometry` and a nominal interval.

    The samples are added to the inboxes of `rates` and `ois`. `say` is called once with each note.
    """

    def __init__(
        self,
        rates: RateSeries,
        ois: Series,
        config: GyroConfig,
        geometry: FrameGeometry,
        interval_s: float,
        *,
        has_image: bool,
        say: Callable[[Note], None],
    ) -> None:
        self.rates, self.ois, self.geometry, self.has_image = rates, ois, geometry, has_image
        self.camera: StreamCamera | None = None
        self.sync: Synchroniser | None = None
        """Both are None until the log has been described."""
        self.frames = self.used_frames = 0
        self.unused_s = 0.0
        """Seconds of video since the log was last used."""
        self._config, self._interval_s, self._say = config, interval_s, say
        self._nodes = node_points(mesh_shape(geometry.half_extent), geometry.half_extent)
        self._errors = ImageErrors()
        self._first_stamp: FrameStamps | None = None
        self._said: set[str] = set()
        self._is_given_up = False
        self._lead_s = 0.0  # from the log's first row to its first usable sample

    def describe(self, log: GyroLog) -> None:
        """Combine what the log says of itself with the profile and the settings. Raises GyroError if one is missing."""
        geometry, config, self._lead_s = self.geometry, self._config, log.lead_s
        width, no_points = round(geometry.width * geometry.pixel_aspect), np.zeros((0, 2))
        times_s = self._interval_s * np.arange(2.0)
        frames = Tracks(times_s, width, geometry.height, np.zeros(0, np.int64), no_points, no_points)
        camera = stream_camera(
            log, frames, config.focal_px, config.lens, stated_values(config), has_image=self.has_image
        )
        self.lens = UnitFrameLens(camera.lens, geometry.half_long_px)
        points_px = self._nodes * geometry.half_long_px + frames.centre_px if self.has_image else None
        self.camera, self.sync = camera, Synchroniser(camera, self.rates, self.ois, points_px)
        if camera.unit_factors and not self.has_image:
            self.say_once(live_notes.unit_guessed())

    def give_up(self, reason: Note) -> None:
        """Note that the log cannot be used at all."""
        self._is_given_up = True
        self.say_once(reason)

    @property
    def may_be_timed(self) -> bool:
        """Whether the log's time of a frame is known, or may become known without the image."""
        return not self._is_given_up and (self.sync is None or self.sync.is_timed)

    def update(self) -> None:
        """Take in the samples that have arrived."""
        self.rates.update()
        self.ois.update()

    def log_time_s(self, stamp: FrameStamps | None) -> float:
        """Return the time of the log at which the middle of a frame is sampled; NaN if it is unknown."""
        if stamp is None or self.camera is None or self.sync is None:
            return np.nan
        return self.camera.middle_s(stamp) + self.sync.offset_s + self._config.nudge_ms / 1000

    @property
    def start_s(self) -> float | None:
        """The `gyro.start_s` that fits the latest frame; None while the log is not in use, and after a restart."""
        first_row_s = self.rates.first_s - self._lead_s
        start_s = self.log_time_s(self._first_stamp) - first_row_s - self._config.nudge_ms / 1000
        return start_s if self.used_frames and self.unused_s < LOST_S and abs(start_s) < RESTART_GAP_S / 2 else None

    def weigh(self, stamp: FrameStamps | None, frame: FrameMotion) -> float:
        """Return the weight of the log in the next frame, from 0 to 1."""
        weight, self._first_stamp = 0.0, self._first_stamp or stamp
        if stamp is not None and self.camera is not None and self.sync is not None and not self._is_given_up:
            weight = self.sync.add(self.camera.middle_s(stamp), self._image_motion(frame))
        self.frames, self.used_frames = self.frames + 1, self.used_frames + (weight > 0)
        self.unused_s = 0.0 if weight > 0 else self.unused_s + self._interval_s
        if self.unused_s > (LOST_S if self.used_frames else NEVER_USED_S):
            self._say_why_unused()
        return weight

    def finish(self) -> None:
        """Say so if the video has ended before the log could be used."""
        if self.frames and not self.used_frames:
            self._say_why_unused()

    def _image_motion(self, frame: FrameMotion) -> ImageMotion | None:
        pair = frame.motion
        if pair is None or not self.has_image:
            return None
        error = float(self._errors.add(frame, pair, self._interval_s)[0])
        if not pair.measured:
            return None
        moved = apply_homographies(pair.H_next_prev[None], self._nodes)[0] + pair.mesh.reshape(-1, 2)
        px_per_unit = self.geometry.half_long_px
        return ImageMotion(px_per_unit * (moved - self._nodes), px_per_unit * error)

    def _say_why_unused(self) -> None:
        if self._is_given_up:
            return
        if self.sync is None or not len(self.rates.time_s):
            self.say_once(live_notes.log_absent(has_image=self.has_image))
        elif self.rates.has_restarted and not self.has_image:
            self.say_once(live_notes.log_restarted())
        elif self.sync.state == "late":
            self.say_once(live_notes.log_late(has_image=self.has_image))
        elif self.sync.state == "unsynchronised":
            self.say_once(live_notes.log_unsynchronised())

    def say_once(self, note: Note) -> None:
        """Pass a note on, unless it has been said."""
        if note not in self._said:
            self._said.add(note)
            self._say(note)
