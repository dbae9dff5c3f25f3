"""The range of smoothing times that the online policy was trained for."""

from stabilize.notes.note import Note
from stabilize.notes.path import smoothness_limited
from stabilize.settings import PathConfig

LOG_SMOOTHNESS_MAX = 3.0  # the binary logarithm of the longest time in seconds; the shortest is its reciprocal


def smoothness_notes(config: PathConfig) -> tuple[Note, ...]:
    """Return a warning for each end of the range that the smoothing time, or one of its keyframes, exceeds."""
    given = config.smoothness_s
    times_s = [time_s for _, time_s in given] if isinstance(given, tuple) else [given]
    shortest_s, longest_s = 2**-LOG_SMOOTHNESS_MAX, 2**LOG_SMOOTHNESS_MAX
    notes = []
    if min(times_s) < shortest_s:
        notes.append(smoothness_limited(min(times_s), shortest_s))
    if max(times_s) > longest_s:
        notes.append(smoothness_limited(max(times_s), longest_s))
    return () if config.tripod else tuple(notes)
