"""Pass on a log that was read whole, in parts that fit the buffers of a stream."""

from dataclasses import replace

import numpy as np

from stabilize.gyro.log import GyroLog
from stabilize.gyro.log_stamps import frame_stamps
from stabilize.gyro.timing import FrameStamps

from .samples import Inbox

PART_SAMPLES = 2048


class WholeLog:
    """Adds the rates of a log, and its OIS samples, to inboxes."""

    def __init__(self, log: GyroLog, rates: Inbox, ois: Inbox | None) -> None:
        self.log, self.stamps = log, frame_stamps(log)
        self._rates, self._ois = rates, ois
        self._rates_passed = self._ois_passed = 0
        self._lens = None if log.raw_ois is None else (log.raw_ois.time_s, log.raw_ois.position)
        self._lens = self._lens if log.ois is None else (log.ois.time_s, log.ois.shift)

    def pass_on(self) -> bool:
        """Add the next part. Return whether there was one."""
        log, rows = self.log, slice(self._rates_passed, self._rates_passed + PART_SAMPLES)
        if not len(time_s := log.time_s[rows]):
            return False
        self._rates.add(time_s, log.gyro_rad_s[rows])
        self._rates_passed = rows.stop
        if self._lens is not None and self._ois is not None:
            lens_s, position = self._lens
            rows = slice(self._ois_passed, int(np.searchsorted(lens_s, time_s[-1])) + 1)
            self._ois.add(lens_s[rows], position[rows])
            self._ois_passed = rows.stop
        return True

    def stamp(self, number: int) -> FrameStamps | None:
        """Return the timestamp that the log has for a frame, if it has one."""
        if (stamps := self.stamps) is None:
            return None
        row = number if stamps.frame is None else int(np.searchsorted(stamps.frame, number))
        if row >= len(stamps.time_s) or (stamps.frame is not None and stamps.frame[row] != number):
            return None
        rows = slice(row, row + 1)
        exposure_s, readout_s = (None if one is None else one[rows] for one in (stamps.exposure_s, stamps.readout_s))
        return replace(stamps, time_s=stamps.time_s[rows], frame=None, exposure_s=exposure_s, readout_s=readout_s)
