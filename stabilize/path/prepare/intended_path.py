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
    running_sum,
)
from stabilize.path.prepare.parameters import IntentParameters
from stabilize.path.prepare.shake_size import shake_size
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
    position = _sampled_position(step, time_s, sample_s, parameters.anti_alias_sigma_s)
    subject_offset = position - _sampled_position(scene_step, time_s, sample_s, parameters.anti_alias_sigma_s)
    is_held_sample = np.interp(_midpoints(sample_s), _midpoints(time_s), is_held) > 0.5

    shake = shake_size(position, subject_offset, is_held_sample, interval_s, parameters)
    trends = (fit_trend(coordinate, shake, is_held_sample, interval_s, parameters) for coordinate in position.T)
    velocity = [np.interp(_midpoints(time_s), _midpoints(sample_s), np.diff(trend) / interval_s) for trend in trends]
    return np.asarray(np.column_stack(velocity) / DISPLACEMENT * ~is_held[:, None])


def _sampled_position(step: Float, time_s: Float, sample_s: Float, anti_alias_sigma_s: float) -> Float:
    """Return the camera's position (m, 3) at the times `sample_s` (m,)."""
    duration_s = np.diff(time_s)[:, None]
    change = _shift_and_roll(step) * DISPLACEMENT
    sigma_frames = in_frames(anti_alias_sigma_s, float(np.median(duration_s)))
    change = gaussian_mean(change, sigma_frames) / gaussian_mean(duration_s, sigma_frames) * duration_s
    return np.column_stack([np.interp(sample_s, time_s, running_sum(coordinate)) for coordinate in change.T])


def _shift_and_roll(step: Float) -> Float:
    return np.column_stack([step[:, 2:], np.arctan2(step[:, 1], step[:, 0])])


def _midpoints(time_s: Float) -> Float:
    return (time_s[1:] + time_s[:-1]) / 2
