"""Measure how much the camera has lately shaken, which tells the dynamic zoom how much room is needed.

The velocity of a deliberate move rises and falls once, while that of shake oscillates.
"""

from functools import lru_cache

import numpy as np

from stabilize.core import Float
from stabilize.geometry.smoothing import frame_count, in_frames, local_mean
from stabilize.path.online.parameters import IntentParameters, OnlineParameters, ZoomParameters
from stabilize.path.shake import SHAKE_SIGMA_S
from stabilize.runtime.interpolation import interpolate_columns


def recent_sway(velocity: Float, interval_s: float, *, parameters: ZoomParameters) -> Float:
    """Return the last of a camera's velocities (3, n) without its pans, for which no crop has room."""
    recent = velocity[:, -round(in_frames(parameters.speed_s, interval_s)) - 1 :]
    return recent - local_mean(recent.T, in_frames(SHAKE_SIGMA_S, interval_s)).T if recent.size else recent


def jolt_size(velocity: Float, interval_s: float, parameters: IntentParameters) -> Float:
    """Return the range (k,) of the latest positions around a parabola, which any eased move fits for a short time."""
    position = np.cumsum(velocity[:, -max(frame_count(parameters.jolt_s, interval_s), 3) - 1 :], axis=1) * interval_s
    size = np.ptp(position @ _without_parabola(position.shape[1]), axis=1)
    return np.asarray(size * np.interp(np.linalg.norm(size), parameters.jolt_units, (0, 1)))


@lru_cache(64)
def _without_parabola(count: int) -> Float:
    """Return the matrix (n, n) that subtracts the nearest parabola from n samples."""
    powers = np.vander(np.linspace(-1, 1, count), 3)
    return np.asarray(np.eye(count) - powers @ np.linalg.pinv(powers))


def shake_speed(velocity: Float, interval_s: float, parameters: OnlineParameters) -> Float:
    """Return the RMS speed (3,) of the sway in velocities (3, n), as far as their oscillation shows it to be shake."""
    intent = parameters.intent
    sway = np.sqrt(np.mean(recent_sway(velocity, interval_s, parameters=parameters.zoom) ** 2, axis=1))
    evidence = intent.oscillation_s * _oscillation(velocity, interval_s, intent)
    if velocity.shape[1] < frame_count(intent.window_s, interval_s):
        opening = velocity[:, : frame_count(parameters.zoom.opening_s, interval_s)]
        deviation = np.median(np.abs(opening - np.median(opening, axis=1, keepdims=True)), axis=1)
        evidence = np.maximum(evidence, intent.opening_gain * deviation)
    return np.asarray(np.minimum(sway, np.maximum(evidence - intent.noise_speed, 0)))


def _oscillation(velocity: Float, interval_s: float, parameters: IntentParameters) -> Float:
    """Return the mean absolute acceleration (k,) of velocities (k, n) that one rise and one fall do not explain."""
    position = np.cumsum(velocity, axis=1)
    frames, lag = np.arange(position.shape[1]), max(in_frames(parameters.averaging_s, interval_s), 1)
    later = frames[frames >= lag]
    if not len(later):
        return np.zeros(len(velocity))
    earlier_position = interpolate_columns(later - lag, frames, position.T, axis=0)
    averaged = (position[:, later] - earlier_position) / lag
    total_variation = np.abs(np.diff(averaged)).sum(axis=1)
    of_one_move = (np.abs(averaged - averaged[:, :1]) + np.abs(averaged - averaged[:, -1:])).max(axis=1)
    return np.asarray((total_variation - of_one_move) / (len(later) * interval_s))
