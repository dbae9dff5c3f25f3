"""The options that take one time, which may also be a frame number or a timecode.

Settings hold only seconds. The other two forms depend on the video, so they are converted when options are applied.
"""

import re
from collections.abc import Callable
from typing import Protocol

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings.config import Config
from stabilize.settings.parsing import parse_clock
from stabilize.settings.schema import SettingError, brief

TIME_KEYWORDS = ("start", "end", "lock_at", "subject")  # in the order of conversion: the last two count from the first
_FRAME_TIME = re.compile(r"\d{1,9}f|\d\d?[:;]\d\d[:;]\d\d[:;]\d{2,3}", re.ASCII)
_FORMS = "seconds, MM:SS, a frame number such as 60f, or a timecode such as 01:00:02:00"


class Clock(Protocol):
    """The frames of a clip in time. The texts are frame numbers or timecodes, and wrong ones raise UsageError."""

    @property
    def analysed_from_s(self) -> float | None:
        """Time of the first frame of a saved motion; None without one."""

    def time_s(self, text: str, origin_s: float = 0.0) -> float:
        """Return the time of a timecode, or of a frame number that counts from `origin_s`."""

    def end_s(self, length: str, start_s: float) -> float:
        """Return the time of the frame that follows a length."""


type OpenClock = Callable[[Config], Clock | None]
"""Returns the clock of the input, or None if it has none, as a pipe. It is called only if a time needs it."""


def is_frame_time(value: object) -> bool:
    """Return whether the value of an option is a frame number or a timecode, or ends with one after an @."""
    return isinstance(value, str) and _FRAME_TIME.fullmatch(value.rpartition("@")[2]) is not None


def seconds_of(option: str, text: str, open_clock: Callable[[], Clock | None], after_s: float | None = None) -> float:
    """Return the seconds of a time in any form. With `after_s`, it is a length that begins there.

    Raises SettingError, with the name of the option.
    """
    if not _FRAME_TIME.fullmatch(text):
        if isinstance(seconds := parse_clock(text), str):
            raise SettingError(Message(Option(option), f" must be {_FORMS}, not {brief(text)}"))
        return float(seconds)
    if after_s is None:
        return _converted(option, text, open_clock, lambda clock: clock.time_s(text))
    return _converted(option, text, open_clock, lambda clock: clock.end_s(text, after_s) - after_s)


def seconds_from_start(option: str, text: str, open_clock: Callable[[], Clock | None], start_s: float) -> float:
    """Return the seconds from the first analysed frame to a frame number or a timecode. Raises SettingError."""

    def convert(clock: Clock) -> float:
        origin_s = start_s if clock.analysed_from_s is None else clock.analysed_from_s
        if (seconds := clock.time_s(text, origin_s) - origin_s) < 0:
            raise UsageError(f"this frame lies {-seconds:.2f} s before the part that is stabilised")
        return seconds

    return _converted(option, text, open_clock, convert)


def _converted(
    option: str, text: str, open_clock: Callable[[], Clock | None], convert: Callable[[Clock], float]
) -> float:
    if (clock := open_clock()) is None:
        reason = ": a frame number or a timecode needs the input's frames, which are not known here; give seconds"
        raise SettingError(Message(Option(option, text), reason))
    try:
        return convert(clock)
    except UsageError as error:
        raise SettingError(Message(Option(option, text), ": ", error)) from error
