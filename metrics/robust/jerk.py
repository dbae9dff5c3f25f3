"""Jerks: changes of the image motion from one frame to the next, and those that the stabiliser has added."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from stabilize.metrics.robust.path import combined
from stabilize.metrics.robust.series import Signal
from stabilize.metrics.robust.sweeps import Times, split_at

ADDED_MIN = 0.005  # of the long side, by which a jerk must exceed both limits below: 3.2 px of 640
INPUT_FACTOR = 1.5  # a jerk of the input that merely passes through is measured differently in a cropped frame
USUAL_FRAMES, USUAL_FACTOR = 31, 3.0  # an added jerk also stands out from the output's median jerk around it


@dataclass(frozen=True)
class Jerk:
    """One jerk."""

    size: float
    """RMS change of displacement over the frame, as a fraction of the long side."""
    t_s: float


def jerks(t_s: Signal, step: Signal, radius: float, sweeps: Times) -> Signal:
    """Return the jerk (N,) at each frame, from the steps (N-1, 4) between them; NaN where it is unknown or in a sweep.

    Uneven timestamps may be real (dropped frames) or not (a jittery clock), so the smoother reading counts.
    """
    if len(t_s) < 3:
        return np.full(len(t_s), np.nan)
    step = split_at(sweeps, t_s, step)
    step[~np.isfinite(step)] = np.nan
    interval_s = np.diff(t_s)[:, None]
    readings = (step, step * np.median(interval_s) / interval_s)
    square = np.minimum(*(combined(np.diff(reading, axis=0) ** 2, radius) for reading in readings))
    return np.pad(np.sqrt(square), 1, constant_values=np.nan)


def added_jerks(tracked: Signal, implied: Signal, of_input: Signal) -> Signal:
    """Return the output's jerks (N,) that its input lacks; NaN elsewhere. All three are in the output's scale.

    `tracked` is measured in the output, `implied` by the input's motion and the alignment of the two videos. A tracker
    that switches between foreground and background shows a jerk in only one of them, so the smaller counts.
    """
    confirmed = np.fmin(tracked, implied)
    padded = np.pad(np.nan_to_num(confirmed), USUAL_FRAMES // 2, mode="reflect")
    usual = np.median(np.lib.stride_tricks.sliding_window_view(padded, USUAL_FRAMES), axis=1)
    limit = np.maximum(INPUT_FACTOR * of_input, USUAL_FACTOR * usual) + ADDED_MIN
    return np.where(confirmed > limit, confirmed, np.nan)


def worst(t_s: Signal, sizes: Signal) -> Jerk | None:
    """Return the largest of the jerks (N,); None if none is known."""
    if np.isnan(sizes).all():
        return None
    index = np.nanargmax(sizes)
    return Jerk(float(sizes[index]), float(t_s[index]))
