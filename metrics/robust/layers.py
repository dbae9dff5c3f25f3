"""Tell the user where most of the frame does not share the measured motion, which may then be that of an object."""

from collections.abc import Iterable

import numpy as np

from stabilize.metrics.robust.motion import Mask
from stabilize.metrics.robust.series import Signal
from stabilize.notes.note import notes_of_kind, remark

SUPPORT_MIN = 0.4  # of the tracked cells; strong parallax leaves 0.6 or more
WINDOW_S = 1.0  # the support must be lower in most frame pairs of such a window
RANGES_SHOWN = 3


def competing_ranges(t_s: Signal, competes: Mask) -> list[tuple[float, float]]:
    """Return (start, end) in s of each lasting lack of support, from flags (N,) between frames at t_s (N + 1,)."""
    ranges: list[tuple[float, float]] = []
    for first in np.flatnonzero(competes):
        stop = int(np.searchsorted(t_s, t_s[first] + WINDOW_S))
        flagged = first + np.flatnonzero(competes[first:stop])
        if (t_s[flagged + 1] - t_s[flagged]).sum() <= WINDOW_S / 2:
            continue
        continues = bool(ranges) and t_s[first] - ranges[-1][1] < WINDOW_S
        start_s = ranges.pop()[0] if continues else float(t_s[first])
        ranges.append((start_s, float(t_s[flagged[-1] + 1])))
    return ranges


def layer_notes(ranges_by_video: dict[str, list[tuple[float, float]]]) -> tuple[str, ...]:
    """Return one note that gives the `competing_ranges` of the "output" and the "input", if either has any."""
    places = [f"in the {video} ({_ranges_text(ranges)})" for video, ranges in ranges_by_video.items() if ranges]
    consequence = "stability, shake and jerk may be those of a moving object instead of the scene"
    text = f"most of the frame does not share the measured motion {' and '.join(places)}, so {consequence}"
    return (remark("competing_layers", text),) if places else ()


def _ranges_text(ranges: list[tuple[float, float]]) -> str:
    shown = ", ".join(f"{start_s:.1f} to {end_s:.1f} s" for start_s, end_s in ranges[:RANGES_SHOWN])
    return shown if len(ranges) <= RANGES_SHOWN else f"{shown} and {len(ranges) - RANGES_SHOWN} more"


def find_layer_note(notes: Iterable[str]) -> str:
    """Return the note of `layer_notes` among those of a result; empty if there is none."""
    return next(iter(notes_of_kind(notes, "competing_layers")), "")
