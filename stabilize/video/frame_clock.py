"""Convert frame numbers and SMPTE timecodes to the seconds in which the settings count."""

import math
from collections.abc import Callable
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import partial

import numpy as np

from stabilize.core import Float
from stabilize.errors import UsageError
from stabilize.video.decode.packet_times import read_timestamps
from stabilize.video.metadata.recording_time import shift_timecode, timecode_frames
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span

MIDNIGHT = "00:00:00:00"
NEARBY_S = 1.0  # within which the frame of a timecode is looked for
ROUNDING_S = 1e-7  # by which a time in the settings may lie after the frame that it names


@dataclass(frozen=True, slots=True)
class FrameClock:
    """The frames of a clip in time. It implements `settings.options.times.Clock`."""

    rate: Fraction
    """Frames per second."""
    times_s: Callable[[float, float], Float]
    """Returns the times of the frames from one time up to another, which may be infinite."""
    timecode: str = ""
    """Timecode of the first frame; "" counts from zero."""
    first_s: float = 0.0
    """Time of the first frame. It is above 0 if the audio begins earlier."""
    duration_s: float = math.inf
    """Time at which the clip ends."""
    analysed_from_s: float | None = None
    """Time of the first frame of a saved motion, from which the times of its path count; None without one."""

    def time_s(self, text: str, origin_s: float = 0.0) -> float:
        """Return the time of a timecode, or of a frame number that counts from `origin_s`. Raises UsageError."""
        if text.endswith("f"):
            return self.end_s(text, origin_s)
        frames = self.frames_before(text)
        if self.first_s + (frames - 0.5) / self.rate > self.duration_s:
            first = self.timecode or self._label(MIDNIGHT, text)
            end = shift_timecode(first, round((self.duration_s - self.first_s) * self.rate), round(self.rate))
            reason = "the clip's timecode runs" if self.timecode else "the clip has no timecode, so it counts"
            raise UsageError(f"{reason} from {first} to {end}")
        return self.frame_time_s(frames)

    def end_s(self, length: str, start_s: float) -> float:
        """Return the time of the frame that follows a length, given in frames or as a timecode. Raises UsageError."""
        frames = self._frames_in(length)
        window_s = float(frames / self.rate) + NEARBY_S
        times_s = self.times_s(start_s - ROUNDING_S, start_s + window_s)
        if len(times_s) <= frames:  # the frame rate varies, or the clip ends
            times_s = self.times_s(start_s - ROUNDING_S, math.inf)
        if frames < len(times_s):
            return float(times_s[frames])
        last_s = times_s[-1] if len(times_s) else start_s
        return float(last_s + (frames - len(times_s) + 1) / self.rate)

    def frames_before(self, timecode: str) -> int:
        """Return the number of frames from the clip's first to a timecode, also past midnight. Raises UsageError."""
        frames_per_day = self._count(self._label(f"23:59:59:{round(self.rate) - 1:02}", timecode)) + 1
        return (self._frames_in(timecode) - self._count(self.timecode or MIDNIGHT)) % frames_per_day

    def _frames_in(self, length: str) -> int:
        """Return the number of frames in a length such as 60f or 00:00:02:00. Raises UsageError."""
        return int(length[:-1]) if length.endswith("f") else self._count(self._label(length, length))

    def frame_time_s(self, frames: int) -> float:
        """Return the time that lies so many intervals after the first frame, exactly that of a frame if one is near.

        Containers round timestamps, so the product alone could miss the frame that it means.
        """
        interval_s = float(1 / self.rate)
        time_s = self.first_s + frames * interval_s
        nearby_s = self.times_s(time_s - NEARBY_S, time_s + NEARBY_S)
        nearest_s = float(min(nearby_s, key=lambda one: abs(one - time_s), default=time_s))
        return nearest_s if abs(nearest_s - time_s) < interval_s / 2 else time_s

    def _label(self, timecode: str, typed: str) -> str:
        """Return a timecode with the separator of the clip's own, or else with that of the one that was typed."""
        *clock, frame = timecode.replace(";", ":").split(":")
        is_drop_frame = self.timecode[8] != ":" if len(self.timecode) > 8 else ";" in typed
        return ":".join(part.zfill(2) for part in clock) + (";" if is_drop_frame else ":") + frame

    def _count(self, label: str) -> int:
        """Return the frames from midnight to a timecode. Raises UsageError if no frame has it."""
        rate = round(self.rate)
        frames = timecode_frames(label, rate)
        counted = shift_timecode(f"00:00:00{label[8:9]}{'0' * len(label[9:])}", frames, rate)
        if label not in (counted, self.timecode):
            dropped = ", and drop-frame skips the first ones in nine of ten minutes" if label[8] == ";" else ""
            raise UsageError(f"no frame has this timecode: it is HH:MM:SS:FF, with frames below {rate}{dropped}")
        return frames


def video_clock(info: MediaInfo) -> FrameClock:
    """Return the clock of a whole file, as `probe` describes it."""
    first_s = max(info.video.start_s - float(info.origin_s), 0.0)
    rate = info.timecode_rate or info.video.average_rate
    return FrameClock(rate, partial(_read_times_s, info), info.timecode, first_s, info.duration_s or math.inf)


def clock_of_times(time_s: Float, rate: Fraction) -> FrameClock:
    """Return the clock of frames with known times (n,), which have no timecode."""
    duration_s = float(time_s[-1] + 1 / rate)
    return FrameClock(rate, lambda start_s, end_s: time_s[(start_s <= time_s) & (time_s < end_s)], "", 0.0, duration_s)


def _read_times_s(info: MediaInfo, start_s: float, end_s: float) -> Float:
    tick_s = float(info.video.time_base)
    stop = None if math.isinf(end_s) else info.origin + math.ceil(end_s / tick_s)
    pts = read_timestamps(replace(info, span=Span(info.origin + math.ceil(start_s / tick_s), stop)))
    return (np.array(pts, np.float64) - info.origin) * tick_s
