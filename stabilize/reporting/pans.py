"""The shake apart from pans.

Shake is the distance from a smoothed path, so it includes the curve with which a pan starts and stops. In an output
that keeps the pan, that curve can be all that is left. Here only vibration counts during a pan, and all shake counts
elsewhere. Pans are found in the input's tracked motion, and input and output pass through the same linear filter, so
the solver has no say in what is left out.
"""

from __future__ import annotations

import numpy as np

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import Signal, high_pass, in_frames, running_maximum, running_sum, smoothstep
from stabilize.path.measure import Shake, SolvedPath, in_output, path_intervals, rms_shake
from stabilize.path.shake import SHAKE_SIGMA_S, FrameShake, frame_shake

PAN_RADIUS_S = 1.0  # Travel is measured from this long before a frame to this long after it.
PAN_TRAVEL_UNITS = 0.1, 0.2  # over which sway becomes a pan: 5 to 10 % of the long side
# Repeating a Gaussian high-pass steepens it. It passes half at 1 Hz, where the vibration of `metrics` starts.
VIBRATION_SIGMA_S, VIBRATION_PASSES = 0.355, 8


def shake_without_pans(runs: list[slice], path: SolvedPath, steps: Complex) -> tuple[Shake, Shake]:
    """Return the shake of the input and the output over some ranges of pairs, given their steps (2, n-1, 2)."""
    interval_s, intervals = path.timeline.interval_s, path_intervals(path)
    shakes: tuple[list[FrameShake], list[FrameShake]] = [], []
    for run in runs:
        weight = _pan_weight(steps[0, run, 1], interval_s)
        for parts, run_steps in zip(shakes, steps[:, run], strict=True):
            whole = frame_shake(run_steps, interval_s, intervals[run])
            shift = whole.shift - weight * _slow_part(whole.shift, intervals[run], interval_s)
            roll = whole.roll - weight * _slow_part(whole.roll, intervals[run], interval_s)
            parts.append(FrameShake(shift, roll))
    return rms_shake(shakes[0]), in_output(rms_shake(shakes[1]), path)


def _pan_weight(shift: Complex, interval_s: float) -> Float:
    """Return weights (m+1,) that are 1 in and next to a pan and 0 far from one, given the camera's shifts (m,)."""
    position = running_sum(shift)
    radius = max(round(in_frames(PAN_RADIUS_S, interval_s)), 1)
    smoothed = np.pad(position - high_pass(position, in_frames(SHAKE_SIGMA_S, interval_s)), radius, mode="edge")
    travel = np.abs(smoothed[2 * radius :] - smoothed[: -2 * radius])
    return smoothstep(running_maximum(travel, 2 * radius + 1), *PAN_TRAVEL_UNITS)


def _slow_part(shake: Signal, intervals: Float, interval_s: float) -> Signal:
    """Return a shake (m+1,) without its vibration. `intervals` (m,) are relative to `interval_s`."""
    time = running_sum(intervals)
    even = np.linspace(0, time[-1], max(round(time[-1]), 1) + 1)
    resampled = vibration = np.interp(even, time, shake).astype(shake.dtype)
    for _ in range(VIBRATION_PASSES):
        vibration = high_pass(vibration, in_frames(VIBRATION_SIGMA_S, interval_s))
    return np.interp(time, even, resampled - vibration).astype(shake.dtype)
