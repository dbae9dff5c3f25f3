"""The shake apart from pans.

Shake is the distance from a smoothed path, so it includes the curve with which a pan starts and stops. In an output
that keeps the pan, that curve can be all that is left. Here only vibration counts during a pan, and all shake counts
elsewhere. A pan must be in both the input and the output: sway that the solver has added, or a move that it has
removed, is shake. `metrics` has the same definition, in code of its own.

The filter is fixed and linear, because the solver's own estimate of the intended move would make every result look
perfect.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import high_pass, in_frames, running_maximum, running_sum, smoothstep
from stabilize.notes.gain import STEADY_SHAKE_PERCENT
from stabilize.path.measure import Shake, SolvedPath, in_output, output_half_long_side, path_intervals, rms_shake
from stabilize.path.shake import PERCENT_PER_UNIT, SHAKE_SIGMA_S, FrameShake, frame_shake

PAN_RADIUS_S = 1.0  # Travel is measured along the path, from this long before a frame to this long after it.
PAN_TRAVEL_UNITS = 0.08, 0.16  # over which sway becomes a pan: 4 to 8 % of the long side
# Repeating a Gaussian high-pass steepens it. It passes half at 1 Hz, where the vibration of `metrics` starts.
VIBRATION_SIGMA_S, VIBRATION_PASSES = 0.355, 8


@dataclass(frozen=True, slots=True)
class WorstMoment:
    """The frame in which an output is furthest from its smoothed path, apart from the start and stop of pans."""

    time_s: float
    """Seconds from the first frame, before any retiming."""
    shake_percent: float
    """RMS displacement of the frame's points by shift and roll, in % of the long side."""

    def __post_init__(self) -> None:
        if not (0 <= self.time_s < np.inf and 0 <= self.shake_percent < np.inf):
            raise ValueError("the time and the shake of the worst moment must be finite, and 0 or more")


def shake_without_pans(runs: list[slice], path: SolvedPath, steps: Complex) -> tuple[Shake, Shake]:
    """Return the shake of the input and the output over some ranges of pairs, given their steps (2, n-1, 2)."""
    before, after = _frame_shakes(runs, path, steps)
    return rms_shake(before), in_output(rms_shake(after), path)


def worst_moment(runs: list[slice], path: SolvedPath, steps: Complex) -> WorstMoment | None:
    """Return where the output shakes most, given the same as `shake_without_pans`; None if it never does visibly."""
    distance = np.zeros(len(path.timeline))
    for run, shake in zip(runs, _frame_shakes(runs, path, steps)[1], strict=True):
        distance[run.start : run.stop + 1] = shake.distance
    frame = int(np.argmax(distance))
    shake_percent = PERCENT_PER_UNIT * float(distance[frame]) / output_half_long_side(path)
    return WorstMoment(path.timeline.time_at(frame), shake_percent) if shake_percent >= STEADY_SHAKE_PERCENT else None


def _frame_shakes(runs: list[slice], path: SolvedPath, steps: Complex) -> tuple[list[FrameShake], list[FrameShake]]:
    """Return the shake apart from pans in each range of pairs, for the input and for the output."""
    interval_s, intervals = path.timeline.interval_s, path_intervals(path)
    shakes: tuple[list[FrameShake], list[FrameShake]] = [], []
    for run in runs:
        weight = np.minimum(*(_pan_weight(shift, interval_s) for shift in steps[:, run, 1]))
        for parts, run_steps in zip(shakes, steps[:, run], strict=True):
            whole = frame_shake(run_steps, interval_s, intervals[run])
            shift = whole.shift - weight * _slow_part(whole.shift, intervals[run], interval_s)
            roll = whole.roll - weight * _slow_part(whole.roll, intervals[run], interval_s)
            parts.append(FrameShake(shift, roll))
    return shakes


def _pan_weight(shift: Complex, interval_s: float) -> Float:
    """Return weights (m+1,) that are 1 in and next to a pan and 0 far from one, given the camera's shifts (m,)."""
    position = running_sum(shift)
    radius = max(round(in_frames(PAN_RADIUS_S, interval_s)), 1)
    smoothed = np.pad(position - high_pass(position, in_frames(SHAKE_SIGMA_S, interval_s)), radius, mode="edge")
    distance = running_sum(np.abs(np.diff(smoothed)))
    travel = distance[2 * radius :] - distance[: -2 * radius]
    return smoothstep(running_maximum(travel, 2 * radius + 1), *PAN_TRAVEL_UNITS)


def _slow_part[Signal: (Float, NDArray[np.complex128])](shake: Signal, intervals: Float, interval_s: float) -> Signal:
    """Return a shake (m+1,) without its vibration. `intervals` (m,) are relative to `interval_s`."""
    time = running_sum(intervals)
    even = np.linspace(0, time[-1], max(round(time[-1]), 1) + 1)
    resampled = vibration = np.interp(even, time, shake).astype(shake.dtype)
    for _ in range(VIBRATION_PASSES):
        vibration = high_pass(vibration, in_frames(VIBRATION_SIGMA_S, interval_s))
    return np.asarray(np.interp(time, even, resampled - vibration), shake.dtype)
