"""The wobble of the due frame, by a fixed-lag filter of each node's profile. `geometry.wobble` defines both terms.

Focus breathing is not removed, because a stream cannot wait for the scale to come back. Wobble is removed only up to
`fuse.wobble_limit`.
"""

from functools import lru_cache

import numpy as np

from stabilize.core import Float
from stabilize.fusion.pumping import PumpingParameters, shot_scale_error
from stabilize.geometry.smoothing import KERNEL_SIGMAS, high_pass, in_frames


def frame_wobble(profile: Float, position: int, wobble_s: float, interval_s: float) -> Float:
    """Return the wobble (k, 2) of one frame, from the summed local motion (m, k, 2) of the frames around it.

    The newest frame has no later neighbours, so the profiles are smoothed by local linear regression. A Gaussian filter
    that repeats the last value would give that value half of the weight, and so miss half of its wobble.
    """
    sigma = _rounded_sigma(wobble_s, interval_s)
    profile = profile[: position + round(KERNEL_SIGMAS * sigma) + 2]
    if len(profile) < 2:
        return np.zeros(profile.shape[1:])
    smoothed = _regression_weights(len(profile), position, sigma) @ profile.reshape(len(profile), -1)
    return np.asarray(profile[position] - smoothed.reshape(-1, 2))


def frame_pumping(step: Float, position: int, interval_s: float, parameters: PumpingParameters) -> float:
    """Return the fraction by which pumping enlarges one frame, from the steps (m, 4) into the frames around it."""
    sigma = _rounded_sigma(parameters.jitter_sigma_s, interval_s)
    reach = round(KERNEL_SIGMAS * sigma) + 1
    first = max(position - reach, 0)
    step = step[first + 1 : position + reach + 1]
    log_error = _high_pass_weights(len(step), position - first, sigma) @ np.log(np.hypot(step[:, 0], step[:, 1]))
    if abs(log_error) <= parameters.eased_zoom_max:  # then the limit of `shot_scale_error` cannot apply
        return float(np.expm1(log_error))
    return float(shot_scale_error(step, np.zeros(len(step)), None, interval_s, parameters)[position - first])


def _rounded_sigma(sigma_s: float, interval_s: float) -> float:
    """Rounding lets slightly different frame rates share their cached weights."""
    return round(in_frames(sigma_s, interval_s), 1)


@lru_cache(256)
def _regression_weights(count: int, position: int, sigma: float) -> Float:
    """Return the weights (count,) of local linear regression at one frame, with a Gaussian of `sigma` frames."""
    distance = np.arange(count) - position
    weight = np.exp(-0.5 * (distance / max(sigma, 0.2)) ** 2)  # to fit a line, the neighbours need some weight
    weight *= weight @ distance**2 - distance * (weight @ distance)
    return np.asarray(weight / weight.sum())


@lru_cache(256)
def _high_pass_weights(count: int, position: int, sigma: float) -> Float:
    """Return the weights (count,) by which the steps of a path give its `high_pass` at one frame."""
    frames = np.arange(count + 1)
    return np.array([high_pass((frames > pair).astype(np.float64), sigma)[position] for pair in range(count)])
