"""Store the timestamps of a video's frames in its log, and get them back with their meaning."""

from dataclasses import replace

import numpy as np

from stabilize.gyro.log import Float, GyroLog
from stabilize.gyro.timing import FrameStamps, Line, Moment, frame_times_s, mid_exposure_s


def with_stamps(log: GyroLog, stamps: FrameStamps) -> GyroLog:
    """Return a log with the timestamps of its video's frames, in place of any that it has."""
    time_s = _published_times_s(log, stamps)
    first_frame_s = float(time_s[0]) if stamps.is_on_log_clock else None
    return replace(log, frame_time_s=time_s, first_frame_s=first_frame_s, recorded_stamps=stamps)


def frame_stamps(log: GyroLog) -> FrameStamps | None:
    """Return the timestamps of the video's frames with their meaning; None if the log has none."""
    if log.frame_time_s is None:
        return None
    recorded = log.recorded_stamps
    if recorded is not None and np.array_equal(log.frame_time_s, _published_times_s(log, recorded)):
        return recorded
    # The times were set directly, so they mean what the fields say.
    line, moment = (Line.FIRST, Moment.START) if log.has_given_frame_times else (Line.MIDDLE, Moment.MIDDLE)
    return FrameStamps(log.frame_time_s, line, moment)


def _published_times_s(log: GyroLog, stamps: FrameStamps) -> Float:
    return frame_times_s(stamps, stamps.time_s if log.has_given_frame_times else mid_exposure_s(stamps))
