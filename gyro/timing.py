"""What the timestamp of a frame means, and its conversion to the time that the synchronisation needs.

A rolling shutter exposes the lines of a frame one after another, each for the exposure time. A frame is therefore an
interval, and every program stamps another point of it:

                 |<-- exposure -->|
    first line   A================B
    middle line       ========X=========
    last line              ==================
                 |<readout>|

Android stamps A, and a Raspberry Pi stamps B. A frame shows the camera's pose at X. A reader only describes its stamps,
as `FrameStamps`, and `mid_exposure_s` is the one place that converts them. "Frame timestamps" in
docs/reference/gyro-logs.md lists the convention of each source.
"""

from dataclasses import dataclass
from enum import Enum

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float

# The frame rate of a table is measured over this many rows, so that timestamps in whole milliseconds do not bias it.
RATE_ROWS = 6


class Line(Enum):
    """The line of the sensor that a stamp refers to. Its value is the readout times from there to the middle line."""

    FIRST = 0.5
    MIDDLE = 0.0


class Moment(Enum):
    """The moment of that line's exposure. Its value is the exposure times from there to the middle of the exposure."""

    START = 0.5
    MIDDLE = 0.0
    END = -0.5


@dataclass(frozen=True, slots=True)
class FrameStamps:
    """The m timestamps that a camera or an app has recorded for the frames of a video, with their meaning."""

    time_s: Float
    """(m,) increasing timestamps as they were recorded, in seconds from the origin of the gyro log."""
    line: Line = Line.MIDDLE
    moment: Moment = Moment.MIDDLE
    frame: NDArray[np.int64] | None = None
    """(m,) increasing index of each stamp's frame in the whole video; None if stamp i belongs to frame i."""
    exposure_s: Float | None = None
    """(m,) exposure time of each frame in seconds, if the source states it."""
    readout_s: Float | None = None
    """(m,) seconds from the sensor's first line to its last, if the source states them."""
    is_on_log_clock: bool = True
    """Whether the stamps are on the gyroscope's clock. Otherwise only their intervals have a meaning."""

    @property
    def frame_count(self) -> int:
        """The number of frames up to the last one that has a stamp."""
        return len(self.time_s) if self.frame is None else int(self.frame[-1]) + 1


def mid_exposure_s(stamps: FrameStamps, exposure_s: float = 0.0, readout_s: float = 0.0) -> Float:
    """Return the time (m,) at which the middle line of each stamped frame was halfway through its exposure.

    Args:
        stamps: The recorded timestamps.
        exposure_s: The exposure time to assume if the stamps have none.
        readout_s: The readout time to assume if the stamps have none. Its sign, the direction, does not matter.
    """
    exposures_s = exposure_s if stamps.exposure_s is None else stamps.exposure_s
    readouts_s = abs(readout_s) if stamps.readout_s is None else stamps.readout_s
    return np.asarray(stamps.time_s + stamps.moment.value * exposures_s + stamps.line.value * readouts_s)


def frame_times_s(stamps: FrameStamps, time_s: Float, video_s: Float | None = None) -> Float:
    """Return a time for every frame of the video, from the times (m,) of the frames that have a stamp.

    The others are interpolated and extrapolated along `video_s`, the video's own timestamps (n,), which show where the
    camera has dropped frames. Without those, the frames are evenly spaced and end with the last stamp.
    """
    if video_s is None:
        video_s = np.arange(stamps.frame_count, dtype=np.float64)
    frame = np.arange(len(time_s)) if stamps.frame is None else stamps.frame
    time_s, stamped_s = time_s[frame < len(video_s)], video_s[frame[frame < len(video_s)]]
    if len(time_s) == len(video_s):
        return time_s
    if not len(time_s):  # The video ends before the first stamp.
        return frame_times_s(stamps, mid_exposure_s(stamps))[: len(video_s)]
    rows = min(RATE_ROWS, len(time_s) - 1)
    rate = np.median((time_s[rows:] - time_s[:-rows]) / (stamped_s[rows:] - stamped_s[:-rows])) if rows else 1.0
    beyond_s = video_s - video_s.clip(stamped_s[0], stamped_s[-1])
    return np.asarray(np.interp(video_s, stamped_s, time_s) + rate * beyond_s)


def usable_durations(duration_s: Float, time_s: Float) -> Float | None:
    """Return the exposure or readout times (m,) of the frames at increasing times (m,); None if most are unusable.

    Apps write 0 or nothing where a phone reports no value. Neither duration can exceed the interval between frames.
    """
    intervals_s = np.diff(time_s)
    if not len(intervals_s):
        return None
    longest_s = 1.1 * np.maximum(np.append(intervals_s[0], intervals_s), np.append(intervals_s, intervals_s[-1]))
    is_usable = (duration_s > 0) & (duration_s <= longest_s)
    if is_usable.mean() < 0.5:
        return None
    return np.asarray(np.interp(time_s, time_s[is_usable], duration_s[is_usable]))
