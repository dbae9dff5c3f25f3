"""Measure how much a camera shakes, without counting its deliberate moves.

Shake is motion that comes back. A linear filter would also respond to the start of a pan, but a running median leaves
whatever only rises or only falls unchanged. Positions (m, 3) are those of `intended_path`, sampled `interval_s` apart.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.smoothing import (
    Padding,
    local_mean,
    running_maximum,
    running_median,
    running_quantile,
    smoothstep,
    true_runs,
)
from stabilize.path.prepare.parameters import IntentParameters


def shake_size(
    position: Float, subject_offset: Float, is_held: NDArray[np.bool_], interval_s: float, parameters: IntentParameters
) -> Float:
    """Return the RMS size (m,) of the shake around each position: the largest of its sway, unevenness and jolts.

    `subject_offset` (m, 3) is the part of the position that comes from a followed subject. It is not the operator's
    move, so it counts too. `is_held` (m-1,) marks the holds, in which all motion is shake.
    """
    velocity = np.gradient(position, interval_s, axis=0)
    # The longer median repeats the end values, so a spike there must go first. Sampling has widened it.
    without_spikes = column_medians(velocity, 3 * parameters.spike_s / interval_s, "reflect")
    lasting_velocity = column_medians(without_spikes, parameters.jolt_s / interval_s)
    speed_change = _length(_extent(lasting_velocity, parameters.jolt_s / interval_s))
    sigma_samples = parameters.shake_sigma_s / interval_s
    sway = _sway(position, is_held, interval_s, parameters)
    distances = [
        sway,
        _sway_in_pan(velocity, interval_s, parameters),
        _unevenness(velocity, sway, is_held, interval_s, parameters),
        _jolts(velocity - lasting_velocity, speed_change, interval_s, parameters),
        _length(subject_offset - local_mean(subject_offset, sigma_samples)),
    ]
    smallest, largest = parameters.shake_range
    size = np.sqrt(local_mean(np.hstack(distances) ** 2, sigma_samples).max(axis=1)).clip(smallest, largest)
    # A violent change of speed, as in a whip pan, hides the shake, and rounding it off would only cost crop.
    visible_fraction = 1 / (1 + (speed_change[:, 0] * parameters.masking_s / size) ** 2)
    return np.asarray(np.maximum(size * visible_fraction, smallest))


def _sway(position: Float, is_held: NDArray[np.bool_], interval_s: float, parameters: IntentParameters) -> Float:
    """Return the distance (m, 1) from a position to which the camera comes back."""
    sway = position - column_medians(position, parameters.sway_s / interval_s)
    sway *= _removable_fraction(position, interval_s, parameters)
    for hold in true_runs(is_held):
        sway[hold] = position[hold] - position[hold].mean(axis=0)
    return _length(sway)


def _sway_in_pan(velocity: Float, interval_s: float, parameters: IntentParameters) -> Float:
    """Return the sway (m, 1) about a pan that never nearly stops. It comes back only after the pan is subtracted."""
    radius = parameters.sway_s / interval_s
    smooth_velocity = local_mean(velocity, parameters.jolt_s / interval_s)
    pan_velocity = column_medians(smooth_velocity, radius)
    largest_error = running_maximum(_length(smooth_velocity - pan_velocity), _window(radius))
    keeps_moving = largest_error < parameters.pan_variation_max * _length(pan_velocity)
    offset = np.cumsum(smooth_velocity - pan_velocity, axis=0) * interval_s
    return np.asarray(_length(offset - column_medians(offset, radius)) * keeps_moving)


def _unevenness(
    velocity: Float, sway: Float, is_held: NDArray[np.bool_], interval_s: float, parameters: IntentParameters
) -> Float:
    """Return the size (m, 1) of the sway in a pan, where only the velocity comes back.

    It must do so most of the time, because every deliberate move has one peak of velocity.
    """
    size = np.zeros((len(velocity), 1))
    for sigma_s, conversion_s in parameters.unevenness_bands_s:
        smooth_velocity = local_mean(velocity, sigma_s / interval_s)
        speed_error = _length(smooth_velocity - column_medians(smooth_velocity, parameters.unevenness_s / interval_s))
        size = np.maximum(size, conversion_s * speed_error)
    for hold in true_runs(is_held):  # A hold shows the size directly, which then also applies to a brief move.
        size[hold] = sway[hold].mean()
    window = _window(parameters.sway_s / interval_s)
    return running_quantile(size[:, 0], window, "symmetric", parameters.unevenness_quantile)[:, None]


def _jolts(peak: Float, speed_change: Float, interval_s: float, parameters: IntentParameters) -> Float:
    """Return the size (m, 1) of the largest jolt nearby.

    A jolt is a brief `peak` (m, 3) of the velocity, too high for the lasting `speed_change` (m, 1) around it.
    """
    excess_speed = _length(peak) - parameters.jolt_speed_fraction * speed_change
    jolt_fraction = np.divide(excess_speed, _length(peak), out=np.zeros_like(excess_speed), where=excess_speed > 0)
    offset = np.cumsum(peak * jolt_fraction, axis=0) * interval_s
    # Only a lasting shift can be a whip pan, so a knock counts at any size.
    lasting_offset = column_medians(offset, 2 * parameters.jolt_s / interval_s)
    offset -= local_mean(offset, parameters.shake_sigma_s / interval_s)
    distance = _length(offset * _removable_fraction(lasting_offset, interval_s, parameters))
    return running_maximum(distance, _window(parameters.sway_s / interval_s)) / parameters.crest_factor


def _removable_fraction(position: Float, interval_s: float, parameters: IntentParameters) -> Float:
    """Return fractions (m, 3) that fall from 1 to 0 where the positions nearby lie too far apart for any crop."""
    return 1 - smoothstep(_extent(position, parameters.sway_s / interval_s), *parameters.deliberate_extents)


def _extent(signal: Float, radius_samples: float) -> Float:
    window = _window(radius_samples)
    return running_maximum(signal, window) + running_maximum(-signal, window)


def column_medians(signal: Float, radius_samples: float, ends: Padding = "edge") -> Float:
    """Return the running median of each column of a signal (m, k), over at least three samples."""
    return np.column_stack([running_median(column, _window(radius_samples), ends) for column in signal.T])


def _window(radius_samples: float) -> int:
    return 2 * max(round(radius_samples), 1) + 1


def _length(vectors: Float) -> Float:
    return np.asarray(np.linalg.norm(vectors, axis=1, keepdims=True))
