"""Tell shake from the intended move, using only the camera's motion so far.

The velocity of a deliberate move rises and falls once, while that of shake oscillates. A move is taken to be intended
if the camera has travelled much further than it has strayed from an even motion.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float
from stabilize.geometry.smoothing import in_frames
from stabilize.path.online.parameters import IntentParameters, OnlineParameters
from stabilize.path.online.window import SCALE
from stabilize.path.online.zoom import recent_sway


@dataclass(frozen=True, slots=True)
class Intent:
    """An estimate of what the camera's operator is doing. Speeds are per second, in x, y and roll."""

    shake: Float
    """(3,) RMS speed of the shake; 0 for a steady camera, even while a pan starts or stops."""
    velocity: Float
    """(3,) the part of the intended velocity that is certain enough for the output to adopt."""
    moving: float
    """From 0 in a hold to 1 in a pan, a zoom or a walk."""
    is_knocked: bool = False
    """Whether the latest change of velocity is too abrupt to be intended."""


def estimate_intent(velocity: Float, interval_s: float, *, parameters: OnlineParameters) -> Intent:
    """Estimate the intent from a shot's latest velocities (4, n) in x, y, roll and log scale, per second."""
    if velocity.shape[1] < 2:
        return Intent(np.zeros(3), np.zeros(3), 0.0)
    intent = parameters.intent
    velocity = velocity[:, -max(_frames(intent.window_s, interval_s), 4) :]
    shake = _shake_speed(velocity[:SCALE], interval_s, parameters)
    trend, straightness = _trend(velocity, interval_s, intent)
    trend *= np.interp(straightness, intent.straightness, (0, 1))

    # The window still contains a pan long after its end, so the latest frames bound the trend.
    latest = velocity[:SCALE, -_frames(intent.stop_s, interval_s) :].mean(axis=1)
    tolerance = intent.stop_tolerance
    trend[:SCALE] = trend[:SCALE].clip(np.minimum(latest - tolerance, 0), np.maximum(latest + tolerance, 0))

    speed = np.linalg.norm(trend * (1, 1, intent.radius, intent.radius))
    adopted = trend * straightness / (straightness + intent.half_adopted_straightness)
    moving = min(float(speed) / intent.moving_speed, 1.0) ** 2
    lag = _frames(intent.averaging_s, interval_s)
    acceleration = np.ptp(velocity[:SCALE, -lag - 1 :], axis=1).max() / (lag * interval_s)
    return Intent(shake, adopted[:SCALE], moving, bool(acceleration > intent.knock_acceleration))


def _shake_speed(velocity: Float, interval_s: float, parameters: OnlineParameters) -> Float:
    """Return the RMS speed (3,) of the sway in velocities (3, n), as far as their oscillation shows it to be shake."""
    intent = parameters.intent
    sway = np.sqrt(np.mean(recent_sway(velocity, interval_s, parameters=parameters.zoom) ** 2, axis=1))
    evidence = intent.oscillation_s * _oscillation(velocity, interval_s, intent)
    if velocity.shape[1] < _frames(intent.window_s, interval_s):
        opening = velocity[:, : _frames(parameters.zoom.opening_s, interval_s)]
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
    averaged = np.array([axis[later] - np.interp(later - lag, frames, axis) for axis in position]) / lag
    total_variation = np.abs(np.diff(averaged)).sum(axis=1)
    of_one_move = (np.abs(averaged - averaged[:, :1]) + np.abs(averaged - averaged[:, -1:])).max(axis=1)
    return np.asarray((total_variation - of_one_move) / (len(later) * interval_s))


def _trend(velocity: Float, interval_s: float, parameters: IntentParameters) -> tuple[Float, Float]:
    """Fit an even motion to the path of velocities (k, n). Return its velocity (k,) and the path's straightness (k,).

    Straightness is the fitted distance over the RMS residual. It is discounted until the window is full, because a
    short part of any sway is straight.
    """
    position = np.cumsum(velocity, axis=1) * interval_s
    count = position.shape[1]
    time_s, duration_s = (np.arange(count) - (count - 1) / 2) * interval_s, count * interval_s
    slope = position @ time_s / (time_s @ time_s)
    residual = (position - np.outer(slope, time_s)).std(axis=1) + parameters.noise_units
    return slope, np.abs(slope) * duration_s / residual * min(duration_s / parameters.window_s, 1)


def _frames(seconds: float, interval_s: float) -> int:
    return max(round(in_frames(seconds, interval_s)), 1)
