"""Sweeps of the camera: a phone that is lowered, a whip pan. They split a path as a cut does: another view appears
before anybody sees anything on the way, and no steadiness of the rest makes up for it.
"""

import numpy as np

from stabilize.metrics.robust.path import CUT, bridge_failures, in_frames
from stabilize.metrics.robust.series import Signal, gaussian, true_runs

# Long sides a second: a sweep lasts for as long as the camera is quicker than the first, and is one if it reaches the
# second, at which another view appears within half a second.
QUICK, PEAK = 0.75, 2.0
SMOOTH_S = 0.1  # standard deviation of the mean speed: shake goes to and fro within it
EDGE_S = 0.2  # before and after, in which a sweep begins and ends
type Times = tuple[tuple[float, float], ...]


def sweeps(t_s: Signal, step: Signal) -> Times:
    """First and last time of each sweep, from steps (N-1, K) between frames at t_s (N,) as of `path.integrate`."""
    known = np.asarray(np.isfinite(step).all(axis=1))
    if known.sum() < 2:
        return ()
    interval_s = np.diff(t_s)
    interval_s = np.maximum(interval_s, np.median(interval_s) / 2)  # a repeated timestamp is not an infinite speed
    speed = bridge_failures(t_s, step[:, :2] / interval_s[:, None], ~known)
    smooth = gaussian(speed, in_frames(SMOOTH_S, t_s))
    pace = np.hypot(*smooth.T)
    edges = true_runs(pace > QUICK)
    return tuple((float(t_s[a]) - EDGE_S, float(t_s[b]) + EDGE_S) for a, b in edges if pace[a:b].max() > PEAK)


def split_at(times: Times, t_s: Signal, step: Signal) -> Signal:
    """The steps with a cut in place of each that lies in a sweep."""
    split = step.copy()
    for first_s, last_s in times:
        split[(t_s[1:] > first_s) & (t_s[:-1] < last_s)] = CUT
    return split
