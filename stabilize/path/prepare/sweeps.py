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
from stabilize.path.prepare.parameters import SweepParameters
from stabilize_aliases.added_parameters import released_without_parameters

EDGE_S = 0.2


@released_without_parameters(SweepParameters)
def without_sweeps(camera: CameraPath, intervals: Float, *, parameters: SweepParameters) -> CameraPath:
    """Return the camera path without its sweeps. `intervals` (n-1,) are relative to the median."""
    step, interval_s = camera.step.copy(), camera.timeline.interval_s
    for shot in camera.shots:
        pairs = slice(shot.start, max(shot.stop - 1, shot.start))
        step[pairs] = _without_sweeps(camera.step[pairs], intervals[pairs], interval_s, parameters)
    return replace(camera, step=step)


def _without_sweeps(step: Float, intervals: Float, interval_s: float, parameters: SweepParameters) -> Float:
    """Return the steps (m, 4) of one shot without its sweeps."""
    time_s = intervals[:, None] * interval_s
    turn = to_complex(step)[:, 0]
    speed = np.column_stack([step[:, 2:], np.angle(turn)]) / time_s
    run_outs = _run_out(speed, interval_s, parameters) + _run_out(speed[::-1], interval_s, parameters)[::-1]
    swept = (run_outs + _swept(speed - run_outs, interval_s, parameters)) * time_s
    if not swept.any():
        return step
    followed = to_real(np.column_stack([turn * np.exp(-1j * swept[:, 2]), np.zeros(len(turn))]))
    followed[:, 2:] = step[:, 2:] - swept[:, :2]
    return followed


def _swept(speed: Float, interval_s: float, parameters: SweepParameters) -> Float:
    """Return the part of a shot's velocities (m, 3) that belongs to sweeps."""
    sigma = in_frames(parameters.pan_sigma_s, interval_s)
    smooth = gaussian_mean(speed, sigma)
    peak = _peaks(np.linalg.norm(smooth, axis=1), parameters)
    if peak.max(initial=0) <= parameters.pan_pass_speeds[0]:
        return np.zeros_like(speed)
    let_through, hidden = (
        gaussian_mean(running_maximum(smoothstep(peak, *limits), 4 * round(sigma) + 1), sigma)[:, None]
        for limits in (parameters.pan_pass_speeds, parameters.shake_pass_speeds)
    )
    return np.asarray(let_through * smooth + hidden * (speed - smooth))


def _run_out(speed: Float, interval_s: float, parameters: SweepParameters) -> Float:
    """Return the part of a shot's velocities (m, 3) with which the camera leaves its view at the end.

    It starts at the frame from which the camera gets farthest beyond where its usual speed would take it: the change
    point of a cumulative sum. A swing that comes back gets nowhere, and a steady pan is the usual velocity.
    """
    run_out = np.zeros_like(speed)
    if len(speed) * interval_s < 2 * parameters.run_out_durations_s[0] or len(speed) < 2:
        return run_out
    last = speed[::-1][: round(in_frames(parameters.baseline_s, interval_s)) + 1]
    unusual = last - np.median(last, axis=0)
    usual_speed = parameters.baseline_spread_factor * np.median(np.linalg.norm(unusual, axis=1))
    duration_s = np.arange(1, len(last) + 1) * interval_s
    distance = np.linalg.norm(np.cumsum(unusual, axis=0), axis=1) * interval_s
    lasting = -running_maximum(-distance, round(in_frames(parameters.bump_return_s, interval_s)) + 1, before=0)
    beyond = lasting - usual_speed * duration_s
    first = int(beyond.argmax())
    fraction = smoothstep(beyond[first], *parameters.run_out_distances) * (
        1 - smoothstep(duration_s[first], *parameters.run_out_durations_s)
    )
    run_out[::-1][: first + 1] = fraction * unusual[: first + 1]
    return gaussian_mean(run_out, in_frames(parameters.onset_sigma_s, interval_s))


@released_without_parameters(SweepParameters)
def between_sweeps(shift: Complex, shot: slice, timeline: Timeline, *, parameters: SweepParameters) -> list[slice]:
    """Return the parts of a shot between the sweeps that hide the view, from its shifts (n-1,) in units."""
    interval_s = timeline.interval_s
    intervals = timeline.intervals[shot.start : shot.stop - 1].clip(min=0.5)  # a repeated timestamp is no sweep
    speed = shift / (intervals * interval_s)
    smooth = gaussian_mean(np.column_stack([speed.real, speed.imag]), in_frames(parameters.pan_sigma_s, interval_s))
    hidden = _peaks(np.linalg.norm(smooth, axis=1), parameters) > parameters.shake_pass_speeds[0]
    if not hidden.any():
        return [shot]
    shown = running_maximum(hidden.astype(np.float64), 2 * max(round(in_frames(EDGE_S, interval_s)), 1) + 1) == 0
    return [slice(shot.start + part.start, shot.start + part.stop + 1) for part in stretches(shown)]


def _peaks(speed: Float, parameters: SweepParameters) -> Float:
    """Return the peak speed (m,) of the sweep that each pair belongs to, or 0."""
    return stretch_maximum(speed, speed > parameters.whip_pan_speed_min)
