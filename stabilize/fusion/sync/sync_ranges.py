"""Select the time ranges of a video whose feature matches are kept for synchronisation with a gyro log.

Keeping all matches of a long video would take too much memory. An excerpt from the middle determines the time offset,
and one from each end determines the clock drift. The durations are constants because saved analyses depend on them.
"""

from collections.abc import Callable

MIDDLE_S = 120.0  # duration of the excerpt in the middle
END_S = 20.0  # duration of the excerpt at each end
WHOLE_MAX_S = MIDDLE_S + 4 * END_S  # shorter videos are compared throughout: each gap would be shorter than END_S


def sync_time_filter(duration_s: float) -> Callable[[float], bool]:
    """Return a predicate that tells, for a time in seconds since the first frame, whether its matches are kept.

    `duration_s` is the video's approximate duration. If it is 0 (unknown), the first `WHOLE_MAX_S` seconds are kept.
    """

    def is_compared(time_s: float) -> bool:
        if duration_s <= WHOLE_MAX_S:
            return duration_s > 0 or time_s <= WHOLE_MAX_S
        is_near_an_end = min(time_s, abs(duration_s - time_s)) < END_S
        is_in_the_middle = abs(time_s - duration_s / 2) < MIDDLE_S / 2
        return is_near_an_end or is_in_the_middle

    return is_compared
