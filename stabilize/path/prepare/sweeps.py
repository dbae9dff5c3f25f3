"""Find *sweeps*, the moves that are too fast for any crop to follow, and hide them from the solver.

A least-squares path would bend for seconds around such a move. It is therefore subtracted from the camera's steps: it
stays in the output, and the frames around it are stabilised as if it had not happened. There are two kinds:

- A *whip pan* is a very fast move anywhere in a shot. A slower pan is not a sweep, and the solver eases it in and out.
- A *run-out* is a move at the start or end of a shot, as when a phone is raised or lowered. It can be much slower,
  because there is no path beyond it to ease into. It is found by comparison with the camera's usual velocity.

Only a fixed smoothing time needs sweeps. With automatic smoothing, `intended_path` keeps them like any other move.

A velocity has the components (x, y, roll), in units (half the long side) and radians per second. Arrays have one row
for each of a shot's m frame pairs, and `interval_s` is the median time between frames.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Timeline
from stabilize.geometry.similarity import Complex, to_complex
from stabilize.geometry.smoothing import (
    gaussian_mean,
    in_frames,
    running_maximum,
    smoothstep,
    stretch_maximum,
    true_runs,
)
from stabilize.path.prepare.parameters import SweepParameters

# Time before and after a whip pan in which the camera speeds up and slows down. Reports do not count it as shake.
WHIP_PAN_PADDING_S = 0.2


def without_sweeps(camera: CameraPath, intervals: Float, *, parameters: SweepParameters) -> CameraPath:
    """Subtract the sweeps from a camera path. `intervals` (n-1,) are the frame intervals relative to their median."""
    step = camera.step.copy()
    for shot in camera.shots:
        pairs = slice(shot.start, max(shot.stop - 1, shot.start))
        step[pairs] = _subtract_sweeps(camera.step[pairs], intervals[pairs], camera.timeline.interval_s, parameters)
    return replace(camera, step=step)


def _subtract_sweeps(step: Float, intervals: Float, interval_s: float, parameters: SweepParameters) -> Float:
    """Return the steps (m, 4) of one shot without the shift and roll of its run-outs and whip pans."""
    duration_s = intervals[:, None] * interval_s
    rotation_scale = to_complex(step)[:, 0]
    velocity = np.column_stack([step[:, 2:], np.angle(rotation_scale)]) / duration_s
    at_end = _run_out_velocity(velocity, interval_s, parameters)
    at_start = _run_out_velocity(velocity[::-1], interval_s, parameters)[::-1]
    run_outs = at_end + at_start
    whip_pans = _whip_pan_velocity(velocity - run_outs, interval_s, parameters)
    sweep = (run_outs + whip_pans) * duration_s
    return subtract_motion(step, sweep)


def subtract_motion(step: Float, motion: Float) -> Float:
    """Return the steps (m, 4) without a motion (m, 3) in x, y and roll, which then stays in the output."""
    remaining_rotation = to_complex(step)[:, 0] * np.exp(-1j * motion[:, 2])
    return np.column_stack([remaining_rotation.real, remaining_rotation.imag, step[:, 2:] - motion[:, :2]])


def _whip_pan_velocity(velocity: Float, interval_s: float, parameters: SweepParameters) -> Float:
    """Return the part of the velocities (m, 3) that passes into the output as whip pans.

    A pan's peak speed decides how much of its smooth motion passes. At still higher speeds, its shake passes too.
    """
    sigma_frames = in_frames(parameters.pan_sigma_s, interval_s)
    smooth_velocity = gaussian_mean(velocity, sigma_frames)
    peak_speed = _peak_speeds(smooth_velocity, parameters)
    if peak_speed.max(initial=0) <= parameters.pan_pass_speeds[0]:
        return np.zeros_like(velocity)

    def passed_fraction(speed_range: tuple[float, float]) -> Float:
        """Return a fraction (m, 1) that rises from 0 to 1 over a range of peak speeds, and fades around each pan."""
        dilated = running_maximum(smoothstep(peak_speed, *speed_range), 4 * round(sigma_frames) + 1)
        return gaussian_mean(dilated, sigma_frames)[:, None]

    passed_pan = passed_fraction(parameters.pan_pass_speeds) * smooth_velocity
    passed_shake = passed_fraction(parameters.shake_pass_speeds) * (velocity - smooth_velocity)
    return np.asarray(passed_pan + passed_shake)


def _run_out_velocity(velocity: Float, interval_s: float, parameters: SweepParameters) -> Float:
    """Return the part of the velocities (m, 3) that belongs to a run-out at the end of the shot.

    The run-out starts at the frame from which the camera's travel most exceeds what its usual shake could cover. This
    is change-point detection by a cumulative sum. Sway adds up to no travel, and a steady pan is the usual velocity.
    """
    run_out = np.zeros_like(velocity)
    if len(velocity) * interval_s < 2 * parameters.run_out_durations_s[0] or len(velocity) < 2:
        return run_out
    # The following arrays run backwards in time: index 0 is the last pair of the shot.
    tail = velocity[::-1][: round(in_frames(parameters.baseline_s, interval_s)) + 1]
    deviation = tail - np.median(tail, axis=0)
    usual_deviation = parameters.baseline_spread_factor * np.median(np.linalg.norm(deviation, axis=1))
    duration_s = np.arange(1, len(tail) + 1) * interval_s
    travel = np.linalg.norm(np.cumsum(deviation, axis=0), axis=1) * interval_s
    # A running minimum over slightly earlier starts discards travel that is only the return from a bump.
    bump_frames = round(in_frames(parameters.bump_return_s, interval_s)) + 1
    lasting_travel = -running_maximum(-travel, bump_frames, before=0)
    excess_travel = lasting_travel - usual_deviation * duration_s

    onset = int(excess_travel.argmax())
    is_far = smoothstep(excess_travel[onset], *parameters.run_out_distances)
    is_brief = 1 - smoothstep(duration_s[onset], *parameters.run_out_durations_s)
    run_out[::-1][: onset + 1] = is_far * is_brief * deviation[: onset + 1]
    return gaussian_mean(run_out, in_frames(parameters.onset_sigma_s, interval_s))


def between_sweeps(shift: Complex, shot: slice, timeline: Timeline, *, parameters: SweepParameters) -> list[slice]:
    """Return the frame ranges of a shot that lie outside whip pans so fast that their shake is invisible.

    Reports measure shake only in these ranges. `shift` (m,) is the motion x + iy of each pair of the shot, in units.
    """
    interval_s = timeline.interval_s
    # Without a lower bound, a repeated timestamp would look like a very high speed.
    intervals = timeline.intervals[shot.start : shot.stop - 1].clip(min=0.5)
    velocity = shift / (intervals * interval_s)
    sigma_frames = in_frames(parameters.pan_sigma_s, interval_s)
    smooth_velocity = gaussian_mean(np.column_stack([velocity.real, velocity.imag]), sigma_frames)
    hides_shake = _peak_speeds(smooth_velocity, parameters) > parameters.shake_pass_speeds[0]
    if not hides_shake.any():
        return [shot]
    padding_frames = max(round(in_frames(WHIP_PAN_PADDING_S, interval_s)), 1)
    is_outside = running_maximum(hides_shake.astype(np.float64), 2 * padding_frames + 1) == 0
    return [slice(shot.start + pairs.start, shot.start + pairs.stop + 1) for pairs in true_runs(is_outside)]


def _peak_speeds(velocity: Float, parameters: SweepParameters) -> Float:
    """Return for each pair (m,) the peak speed of the unbroken run of fast pairs that it is in, or 0 if it is slow."""
    speed = np.linalg.norm(velocity, axis=1)
    return stretch_maximum(speed, speed > parameters.whip_pan_speed_min)
