"""Forecast the camera's motion from its past, with the standard error of the forecast.

Each axis of the velocity is an autoregressive process, fitted again for every frame by Burg's method (Burg 1975). One
model covers the three usual cases: the sway of a hold comes back, a pan goes on, and a walk repeats its rhythm. Burg's
method needs few samples and always gives a stable model, so a forecast cannot diverge.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import ceil

import numpy as np

from stabilize.core import Float
from stabilize.geometry.smoothing import in_frames
from stabilize.path.online.parameters import ForecastParameters

FIRST_LAG_PRIOR = 0.1  # relative to that of the second lag: a velocity almost always resembles the previous one
TINY = 1e-30


@dataclass(frozen=True, slots=True)
class Forecast:
    """The motion along k axes in the next m frames."""

    velocity: Float
    """(k, m) per frame."""
    error: Float
    """(k, m) standard error of the position that these velocities add up to."""


def in_samples(seconds: float, interval_s: float, *, parameters: ForecastParameters) -> int:
    """Return a length of the forecast's parameters in frames; at least those of 2 samples."""
    return max(round(in_frames(seconds, interval_s)), 2 * _frames_per_sample(interval_s, parameters))


def _frames_per_sample(interval_s: float, parameters: ForecastParameters) -> int:
    return max(ceil(in_frames(1 / parameters.rate_max_hz, interval_s)), 1)


def forecast_motion(velocity: Float, interval_s: float, *, parameters: ForecastParameters) -> Forecast:
    """Continue velocities (k, n), per frame, over the horizon. Without any, the camera is expected to rest."""
    stride, (axes, count) = _frames_per_sample(interval_s, parameters), velocity.shape
    if stride == 1:
        return _forecast_samples(velocity, interval_s, parameters)
    samples = velocity[:, count % stride :].reshape(axes, count // stride, stride).sum(axis=2)
    coarse = _forecast_samples(samples, max(stride * interval_s, 1 / parameters.rate_max_hz), parameters)
    error_growth = np.diff(coarse.error, prepend=0).repeat(stride, axis=1) / stride
    return Forecast(coarse.velocity.repeat(stride, axis=1) / stride, error_growth.cumsum(axis=1))


def _forecast_samples(velocity: Float, interval_s: float, parameters: ForecastParameters) -> Forecast:
    """Continue velocities (k, n) at the model's own sample rate."""
    memory = in_samples(parameters.memory_s, interval_s, parameters=parameters)
    frames = in_samples(parameters.horizon_s, interval_s, parameters=parameters)
    past = velocity[:, -memory:]
    if not past.size:
        return Forecast(*np.zeros((2, len(past), frames)))
    order = min(in_samples(parameters.order_s, interval_s, parameters=parameters), past.shape[1] - 1)
    coefficients, variance = _fit(past, np.exp(-np.arange(past.shape[1])[::-1] / memory), order, parameters)
    # The same recursion continues the past, and gives the response to one innovation.
    series = np.zeros((2, len(past), order + 1 + frames))
    series[0, :, : order + 1], series[1, :, order] = past[:, -order - 1 :], 1
    for index in range(1, frames + 1):
        series[..., order + index] = np.einsum("skj,kj->sk", series[..., index : order + index], coefficients)
    response = np.cumsum(series[1, :, order:-1], axis=1)
    return Forecast(series[0, :, order + 1 :], np.sqrt(variance[:, None] * np.cumsum(response**2, axis=1)))


def _fit(samples: Float, weight: Float, order: int, parameters: ForecastParameters) -> tuple[Float, Float]:
    """Return the coefficients (k, order), oldest lag first, and the innovation variance (k,) of weighted samples."""
    polynomial = np.zeros((len(samples), order + 1))
    polynomial[:, 0] = 1
    variance, counts = samples**2 @ weight / weight.sum(), np.cumsum(weight[::-1])[::-1]
    forward = backward = samples
    for lag in range(1, order + 1):
        forward, backward = forward[:, 1:], backward[:, :-1]
        belief = counts[lag] / (counts[lag] + parameters.prior_samples * (lag - 1 + FIRST_LAG_PRIOR))
        power = (forward**2 + backward**2) @ weight[lag:] + TINY
        reflection = (2 * belief * (forward * backward) @ weight[lag:] / power)[:, None]
        forward, backward = forward - reflection * backward, backward - reflection * forward
        polynomial[:, : lag + 1] -= reflection * polynomial[:, lag::-1]
        variance = variance * (1 - reflection[:, 0] ** 2)
    return -polynomial[:, :0:-1], variance
