"""The gyro log of `LiveStabilizer`: samples and frame timestamps that a program pushes."""

from collections.abc import Callable
from dataclasses import replace

import numpy as np
from numpy.typing import ArrayLike

from stabilize.core import Float, FrameGeometry
from stabilize.errors import UsageError
from stabilize.fusion.online.live_log import LiveLog
from stabilize.gyro.estimate.known.sources import EXPOSURE_MAX_S
from stabilize.gyro.lens.library import check_lens
from stabilize.gyro.log_stamps import with_stamps
from stabilize.gyro.readers.ois_table import OIS_OFF
from stabilize.gyro.readers.options import GYRO_UNITS, unit_scale
from stabilize.gyro.stream.samples import RateSeries, Series
from stabilize.gyro.stream.tables import empty_log
from stabilize.gyro.timing import FrameStamps, Line, Moment
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.settings import GyroConfig
from stabilize.streaming.images import check_seconds
from stabilize.streaming.route import LiveGyro


class PushedLog:
    """Any thread may add samples. Raises UsageError for settings that describe a file, GyroError for a bad profile."""

    def __init__(self, config: GyroConfig) -> None:
        of_files = {
            Option("--gyro-columns"): config.columns,
            Option("--time-unit"): config.time_unit,
            Option("--frame-times"): config.frame_times,
            Option("--ois"): None if config.ois == OIS_OFF else config.ois,
        }
        for option, value in of_files.items():
            if value is not None:
                raise UsageError(
                    Message(option, " describes a file, but LiveStabilizer takes samples, timed in seconds")
                )
        if config.lens is not None:
            check_lens(config.lens, None)
        self._config, self._rates, self._ois = config, RateSeries(), Series(2)
        self._rad_s_per_count = unit_scale(config.gyro_unit or "rad/s", GYRO_UNITS)
        self._has_rates = False
        self._stamp, self._is_counted = FrameStamps(np.zeros(1)), True  # of the newest frame

    def add_rates(self, time_s: ArrayLike, rates: ArrayLike) -> None:
        """Add angular rates (3,) or (n, 3). Raises UsageError for other shapes."""
        times_s, values = _as_rows(time_s, rates, 3)
        if len(times_s) and not self._has_rates:  # Later on, such a timestamp is only damage.
            check_seconds(float(times_s[0]))
            self._has_rates = True
        self._rates.inbox.add(times_s, self._rad_s_per_count * values)

    def add_ois(self, time_s: ArrayLike, shift: ArrayLike) -> None:
        """Add lens positions (2,) or (n, 2). Raises UsageError for other shapes."""
        self._ois.inbox.add(*_as_rows(time_s, shift, 2))

    def stamp_frame(self, time_s: float, exposure_s: float | None, *, is_counted: bool) -> None:
        """Set the timestamp of the frame that is pushed. One that was only counted is not on the gyroscope's clock."""
        if exposure_s is not None and not 0 <= exposure_s <= EXPOSURE_MAX_S:
            raise UsageError(f"exposure_s must be from 0 to {EXPOSURE_MAX_S:g} seconds, not {exposure_s}")
        exposures_s = None if exposure_s is None else np.array([exposure_s], np.float64)
        line, moment = (Line.MIDDLE, Moment.MIDDLE) if is_counted else (Line.FIRST, Moment.START)
        self._stamp, self._is_counted = FrameStamps(np.array([time_s]), line, moment, None, exposures_s), is_counted

    def start(
        self, geometry: FrameGeometry, interval_s: float, *, has_image: bool, say: Callable[[Note], None]
    ) -> LiveGyro:
        """Start the log at the first frame. Raises GyroError if a value of the camera is missing."""
        log = replace(empty_log("the pushed samples"), may_have_ois=self._config.ois != OIS_OFF)
        if not self._is_counted:
            log = with_stamps(replace(log, has_given_frame_times=True), self._stamp)
        live = LiveLog(self._rates, self._ois, self._config, geometry, interval_s, has_image=has_image, say=say)
        live.describe(log)
        return LiveGyro(live, lambda _: self._stamp)


def _as_rows(time_s: ArrayLike, values: ArrayLike, width: int) -> tuple[Float, Float]:
    times_s, rows = np.asarray(time_s, np.float64), np.asarray(values, np.float64)
    if times_s.ndim > 1 or (rows.shape != (*times_s.shape, width) and (times_s.size or rows.size)):
        raise UsageError(
            f"give one timestamp and {width} values, or arrays of shape (n,) and (n, {width}), "
            f"not {times_s.shape} and {rows.shape}"
        )
    return times_s.reshape(-1), rows.reshape(-1, width)
