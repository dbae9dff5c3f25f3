"""Estimate the path that the operator intended: the simplest one that differs from the camera's by only its shake.

A *position* is (x, y, roll). Lengths are in units of half the long side, and roll is expressed as the distance by which
it moves a typical point of the frame.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.smoothing import (
    gaussian_mean,
    in_frames,
    local_mean,
    running_sum,
)
from stabilize.path.prepare.parameters import IntentParameters
from stabilize.path.prepare.shake_size import column_medians, shake_size
from stabilize.path.prepare.trend_filter import fit_trend
from stabilize.path.shake import ROLL_RADIUS_UNITS

DISPLACEMENT = np.array([1.0, 1.0, ROLL_RADIUS_UNITS])  # of a typical point, by one unit of x, y and roll
PAIRS_MIN = 3  # A jerk needs that many.
SAMPLES_PER_PAIR_MAX = 20  # bounds the work for a time-lapse, and for damaged timestamps


def intended_velocity(
    step: Float, scene_step: Float, time_s: Float, is_held: NDArray[np.bool_], parameters: IntentParameters
) -> Float:
    """Return the intended velocity (n-1, 3) of a shot's image: x and y in units, and roll in radians, per second.

    Args:
        step: (n-1, 4) the steps to stabilise.
        scene_step: (n-1, 4) those of the background, which differ where a subject is followed.
        time_s: (n,) increasing capture times, from 0.
        is_held: (n-1,) the pairs in which the camera was meant to stand.
        parameters: How shake is measured, and how simple the path should be.
    """
    pair_count = min(round(time_s[-1] / parameters.sample_s), SAMPLES_PER_PAIR_MAX * len(step))
    if is_held.all() or pair_count < PAIRS_MIN:
        return np.outer(~is_held, _shift_and_roll(step).sum(axis=0) / time_s[-1])
    # Even samples make the result and the work independent of the frame rate.
    sample_s = np.linspace(0, time_s[-1], pair_count + 1)
    interval_s = float(sample_s[1])
    duration_s = np.diff(time_s)[:, None]
    frame_s = float(np.median(duration_s))

    def sampled_position(change: Float) -> Float:
        sigma_frames = in_frames(parameters.anti_alias_sigma_s, frame_s)
        change = gaussian_mean(change, sigma_frames) / gaussian_mean(duration_s, sigma_frames) * duration_s
        return np.column_stack([np.interp(sample_s, time_s, running_sum(axis)) for axis in (change * DISPLACEMENT).T])

    change = _shift_and_roll(step)
    subject_offset = sampled_position(change - _shift_and_roll(scene_step))
    is_held_sample = np.interp(_midpoints(sample_s), _midpoints(time_s), is_held) > 0.5

    shake = shake_size(sampled_position(change), subject_offset, is_held_sample, interval_s, parameters)
    position = sampled_position(_spread_spikes(change, duration_s, frame_s, parameters))
    trends = (fit_trend(coordinate, shake, is_held_sample, interval_s, parameters) for coordinate in position.T)
    velocity = [np.interp(_midpoints(time_s), _midpoints(sample_s), np.diff(trend) / interval_s) for trend in trends]
    return np.asarray(np.column_stack(velocity) / DISPLACEMENT * ~is_held[:, None])


def _spread_spikes(change: Float, duration_s: Float, frame_s: float, parameters: IntentParameters) -> Float:
    """Spread out the spikes among the changes (m, 3) of pairs with given durations (m, 1), such as duplicate frames.

    They are never intended, even in a move so violent that the trend follows everything else.
    """
    steady_change = duration_s * column_medians(change / duration_s, in_frames(parameters.spike_s, frame_s), "reflect")
    sigma_frames = in_frames(parameters.jolt_s, frame_s)
    spike_velocity = local_mean(change - steady_change, sigma_frames) / local_mean(duration_s, sigma_frames)
    return steady_change + spike_velocity * duration_s


def _shift_and_roll(step: Float) -> Float:
    return np.column_stack([step[:, 2:], np.arctan2(step[:, 1], step[:, 0])])


def _midpoints(time_s: Float) -> Float:
    return (time_s[1:] + time_s[:-1]) / 2
