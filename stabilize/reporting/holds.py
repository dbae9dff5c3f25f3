"""When the output stands still, according to the tracked motion and the final warps.

The solver's own holds are not read: a crop limit can break one, and a path can be at rest without one. The centre and
all four corners must rest, because a shift that holds the centre of a turning camera leaves the corners moving. The
limits are those of "rest" in the package `metrics`, which applies them to one similarity.
"""

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import running_sum, true_runs
from stabilize.path.measure import SolvedPath, output_half_long_side
from stabilize.path.residual import Residual
from stabilize.runtime.interpolation import interpolate_columns

type Holds = tuple[tuple[float, float], ...]
"""The start and the end of each hold, in seconds from the path's first frame."""

SPAN_S = 1 / 3  # over which a speed is measured
# Lengths are in halves of the output's long side, so the numerators are pixels at a long side of 640.
REST_SPEED_MAX = 1.5 / 320  # per second
EXCURSION_MAX, EXCURSION_SAMPLES = 1 / 320, 11  # inside a span, since a vibration can return to its start
HOLD_S_MIN = 0.5  # A swaying camera is at rest for a moment whenever it turns back.


def output_holds(path: SolvedPath, residual: Residual) -> Holds | None:
    """Return the output's holds, which contain no cut or untracked pair; None if too little was tracked to tell."""
    time_s = path.timeline.time_s
    tracked = _lasting_runs(np.asarray(np.isfinite(residual.step_after).all(axis=1)), time_s)
    if not tracked or residual.corner_steps is None:
        return None
    at_rest = np.zeros(len(time_s) - 1, bool)
    for run in tracked:
        moves = np.vstack([residual.step_after[run, 1], residual.corner_steps[run].T]) / output_half_long_side(path)
        at_rest[run] = _at_rest(time_s[run.start : run.stop + 1], np.array([running_sum(move) for move in moves]))
    return tuple((float(time_s[run.start]), float(time_s[run.stop])) for run in _lasting_runs(at_rest, time_s))


def held_fraction(holds: Holds, path: SolvedPath) -> float:
    """Return the fraction of the duration of a path's shots that lies in its holds."""
    time_s = path.timeline.time_s
    duration_s = sum(float(time_s[shot.stop - 1] - time_s[shot.start]) for shot in path.shots)
    return min(sum(end_s - start_s for start_s, end_s in holds) / duration_s, 1.0) if duration_s else 0.0


def _lasting_runs(pairs: NDArray[np.bool_], time_s: Float) -> list[slice]:
    return [run for run in true_runs(pairs) if time_s[run.stop] - time_s[run.start] >= HOLD_S_MIN]


def _at_rest(time_s: Float, position: Complex) -> NDArray[np.bool_]:
    """Return which pairs (n-1,) are at rest, given the accumulated motion (k, n) of some points."""
    middle_s = (time_s[1:] + time_s[:-1]) / 2
    start_s = np.clip(middle_s - SPAN_S / 2, time_s[0], time_s[-1] - SPAN_S)
    start = interpolate_columns(start_s, time_s, position.T)

    def distance_after(offset_s: float) -> Float:
        end = interpolate_columns(start_s + offset_s, time_s, position.T)
        return np.asarray(np.abs(end - start).max(axis=1))

    at_rest = distance_after(SPAN_S) < REST_SPEED_MAX * SPAN_S
    for offset_s in np.linspace(0, SPAN_S, EXCURSION_SAMPLES, endpoint=False):
        at_rest &= distance_after(offset_s) < EXCURSION_MAX
    return at_rest
