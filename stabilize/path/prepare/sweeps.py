"""Exclude the moves that no crop can follow: a whip pan, a blow, or a phone that is lowered.

A least-squares path would bend for seconds around such a sweep. It is therefore subtracted from the steps: it stays in
the output, and the frames around it are stabilised as if it were not there.

Within a shot only a very fast move is a sweep; a slower one is a pan, which should be eased. At either end of a shot
much less is enough, because there is no path beyond it to ease into. Such a run-out is found by comparing the end of
the shot with the camera's usual speed.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Timeline
from stabilize.geometry.similarity import Complex, to_complex, to_real
from stabilize.geometry.smoothing import (
    gaussian_mean,
    in_frames,
    running_maximum,
    smoothstep,
    stretch_maximum,
    stretches,
)

# Speeds of the frame's centre and of its roll, in units (half the long side) or radians a second.
QUICK = 1.5  # a sweep lasts for as long as the camera is quicker
LET_THROUGH = 2.8, 3.8  # peak speeds at which none and all of a sweep's smooth motion is kept
HIDDEN = 4.0, 6.0  # the same for the shake on it, which is invisible if the view changes within half a second
EDGE_S = 0.2  # before and after a sweep, in which it begins and ends: no report takes them for shake
SMOOTH_S = 0.15  # standard deviation of the Gaussian that separates a sweep's smooth motion from the shake on it
USUAL_S = 4.0  # at an end of a shot, over which the camera's usual velocity and the spread about it are measured
USUAL_MEDIANS = 2.0  # of that spread: 94 % of the speeds of Gaussian shake are lower
RUN_OUT_UNITS = 0.1, 0.2  # distance beyond the usual speed's at which none and all of a run-out is let through
RUN_OUT_S = 1.0, 1.2  # durations at which all and none of it is: a longer one is a pan
RETURN_S = 0.3  # a camera that is back within this time was only bumped
ONSET_S = 0.05  # standard deviation of the Gaussian that rounds off the start of a run-out


def without_sweeps(camera: CameraPath, intervals: Float) -> CameraPath:
    """Return the camera path without its sweeps. `intervals` (n-1,) are relative to the median."""
    step, interval_s = camera.step.copy(), camera.timeline.interval_s
    for shot in camera.shots:
        pairs = slice(shot.start, max(shot.stop - 1, shot.start))
        step[pairs] = _without_sweeps(camera.step[pairs], intervals[pairs], interval_s)
    return replace(camera, step=step)


def _without_sweeps(step: Float, intervals: Float, interval_s: float) -> Float:
    """Return the steps (m, 4) of one shot without its sweeps."""
    time_s = intervals[:, None] * interval_s
    turn = to_complex(step)[:, 0]
    speed = np.column_stack([step[:, 2:], np.angle(turn)]) / time_s
    run_outs = _run_out(speed, interval_s) + _run_out(speed[::-1], interval_s)[::-1]
    swept = (run_outs + _swept(speed - run_outs, interval_s)) * time_s
    if not swept.any():
        return step
    followed = to_real(np.column_stack([turn * np.exp(-1j * swept[:, 2]), np.zeros(len(turn))]))
    followed[:, 2:] = step[:, 2:] - swept[:, :2]
    return followed


def _swept(speed: Float, interval_s: float) -> Float:
    """Return the part of a shot's velocities (m, 3) that belongs to sweeps."""
    sigma = in_frames(SMOOTH_S, interval_s)
    smooth = gaussian_mean(speed, sigma)
    peak = _peaks(np.linalg.norm(smooth, axis=1))
    if peak.max(initial=0) <= LET_THROUGH[0]:
        return np.zeros_like(speed)
    let_through, hidden = (
        gaussian_mean(running_maximum(smoothstep(peak, *limits), 4 * round(sigma) + 1), sigma)[:, None]
        for limits in (LET_THROUGH, HIDDEN)
    )
    return np.asarray(let_through * smooth + hidden * (speed - smooth))


def _run_out(speed: Float, interval_s: float) -> Float:
    """Return the part of a shot's velocities (m, 3) with which the camera leaves its view at the end.

    It starts at the frame from which the camera gets farthest beyond where its usual speed would take it: the change
    point of a cumulative sum. A swing that comes back gets nowhere, and a steady pan is the usual velocity.
    """
    run_out = np.zeros_like(speed)
    if len(speed) * interval_s < 2 * RUN_OUT_S[0] or len(speed) < 2:
        return run_out
    last = speed[::-1][: round(in_frames(USUAL_S, interval_s)) + 1]
    unusual = last - np.median(last, axis=0)
    usual_speed = USUAL_MEDIANS * np.median(np.linalg.norm(unusual, axis=1))
    duration_s = np.arange(1, len(last) + 1) * interval_s
    distance = np.linalg.norm(np.cumsum(unusual, axis=0), axis=1) * interval_s
    lasting = -running_maximum(-distance, round(in_frames(RETURN_S, interval_s)) + 1, before=0)
    beyond = lasting - usual_speed * duration_s
    first = int(beyond.argmax())
    fraction = smoothstep(beyond[first], *RUN_OUT_UNITS) * (1 - smoothstep(duration_s[first], *RUN_OUT_S))
    run_out[::-1][: first + 1] = fraction * unusual[: first + 1]
    return gaussian_mean(run_out, in_frames(ONSET_S, interval_s))


def between_sweeps(shift: Complex, shot: slice, timeline: Timeline) -> list[slice]:
    """Return the parts of a shot between the sweeps that hide the view, from its shifts (n-1,) in units."""
    interval_s = timeline.interval_s
    intervals = timeline.intervals[shot.start : shot.stop - 1].clip(min=0.5)  # a repeated timestamp is no sweep
    speed = shift / (intervals * interval_s)
    smooth = gaussian_mean(np.column_stack([speed.real, speed.imag]), in_frames(SMOOTH_S, interval_s))
    hidden = _peaks(np.linalg.norm(smooth, axis=1)) > HIDDEN[0]
    if not hidden.any():
        return [shot]
    shown = running_maximum(hidden.astype(np.float64), 2 * max(round(in_frames(EDGE_S, interval_s)), 1) + 1) == 0
    return [slice(shot.start + part.start, shot.start + part.stop + 1) for part in stretches(shown)]


def _peaks(speed: Float) -> Float:
    """Return the peak speed (m,) of the sweep that each pair belongs to, or 0."""
    return stretch_maximum(speed, speed > QUICK)
