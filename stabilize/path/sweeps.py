"""Sweeps of the camera that no crop can follow: a phone that is lowered, a whip pan, a blow.

The squares that the solver minimises would bend the path for seconds around such a moment. So a sweep is taken out of
what is solved for: it is shown as filmed, and what is around it is steadied as if it were not there.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, Timeline
from stabilize.fields.similarity import Complex, to_complex, to_real
from stabilize.fields.smoothing import gaussian_mean, in_frames, running_maximum, stretch_maximum

# Speeds of the picture's centre and of its roll, in units (half the long side) or radians a second.
QUICK = 1.5  # a sweep lasts for as long as the camera is quicker
LET_THROUGH = 2.8, 3.8  # peaks from which on a sweep's smooth motion is let through, from none of it to all
HIDDEN = 4.0, 6.0  # the same of the shake on it: another view appears within half a second, and nothing is seen before
EDGE_S = 0.2  # before and after a sweep, in which it begins and ends: no report takes them for shake
SMOOTH_S = 0.15  # standard deviation of the Gaussian that tells a sweep's smooth motion from the shake on it


def without_sweeps(camera: CameraPath, intervals: Float) -> CameraPath:
    """The camera path without its sweeps, over `intervals` (n-1,) in units of the median."""
    step, interval_s = camera.step.copy(), camera.timeline.interval_s
    for shot in camera.shots:
        pairs = slice(shot.start, max(shot.stop - 1, shot.start))
        step[pairs] = _without_sweeps(camera.step[pairs], intervals[pairs], interval_s)
    return replace(camera, step=step)


def _without_sweeps(step: Float, intervals: Float, interval_s: float) -> Float:
    """The steps (m, 4) of one shot."""
    time_s, sigma = intervals[:, None] * interval_s, in_frames(SMOOTH_S, interval_s)
    turn = to_complex(step)[:, 0]
    speed = np.column_stack([step[:, 2:], np.angle(turn)]) / time_s
    smooth = gaussian_mean(speed, sigma)
    peak = _peaks(np.linalg.norm(smooth, axis=1))
    if peak.max(initial=0) <= LET_THROUGH[0]:
        return step
    let_through, hidden = (
        gaussian_mean(running_maximum(_rise(peak, *limits), 4 * round(sigma) + 1), sigma)[:, None]
        for limits in (LET_THROUGH, HIDDEN)
    )
    swept = (let_through * smooth + hidden * (speed - smooth)) * time_s
    followed = to_real(np.column_stack([turn * np.exp(-1j * swept[:, 2]), np.zeros(len(turn))]))
    followed[:, 2:] = step[:, 2:] - swept[:, :2]
    return followed


def between_sweeps(shift: Complex, shot: slice, timeline: Timeline) -> list[slice]:
    """The parts of a shot between sweeps that hide the view, by the steps (n-1,) of its centre, in units."""
    interval_s = timeline.interval_s
    speed = shift / (timeline.intervals[shot.start : shot.stop - 1] * interval_s)
    smooth = gaussian_mean(np.column_stack([speed.real, speed.imag]), in_frames(SMOOTH_S, interval_s))
    hidden = _peaks(np.linalg.norm(smooth, axis=1)) > HIDDEN[0]
    if not hidden.any():
        return [shot]
    shown = running_maximum(hidden.astype(np.float64), 2 * max(round(in_frames(EDGE_S, interval_s)), 1) + 1) == 0
    return [slice(shot.start + part.start, shot.start + part.stop + 1) for part in stretches(shown)]


def stretches(values: NDArray[np.bool_]) -> list[slice]:
    """Where values (n,) are true without a break."""
    edges = np.flatnonzero(np.diff(np.concatenate([[False], values, [False]])))
    return [slice(int(start), int(stop)) for start, stop in edges.reshape(-1, 2)]


def _peaks(speed: Float) -> Float:
    """For each pair (m,) the highest speed of the sweep that it belongs to, 0 outside of sweeps."""
    return stretch_maximum(speed, speed > QUICK)


def _rise(value: Float, start: float, stop: float) -> Float:
    """Smoothly from 0 at `start` to 1 at `stop`."""
    t = ((value - start) / (stop - start)).clip(0, 1)
    return np.asarray(t * t * (3 - 2 * t))
