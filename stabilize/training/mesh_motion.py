"""Synthetic optical flow of shaky cameras at the vertices of a mesh, and losses on the motion that a warp leaves.

The flow is the sum of rotation (shake, footsteps and pans, with perspective), rolling shutter, parallax and tracking
noise. Lengths are in units of half the long side, and the frame rate is 30 Hz.
"""

from functools import cache

import numpy as np
import torch
from torch import Tensor

from stabilize.core import Float
from stabilize.geometry.smoothing import gaussian_mean
from stabilize.training.cameras import log_uniform

FRAME_RATE_HZ = 30.0
PERIOD_FRAMES = 256  # of the noise, which is drawn as a spectrum
# The ranges span phones and action cameras; values are drawn log-uniformly.
SWAY, SWAY_KNEE_HZ, SWAY_SLOPE = (0.004, 0.1), (0.15, 1.5), (1.5, 3.5)  # RMS, and the shape of its spectrum
TREMOR, TREMOR_KNEE_HZ = (0.0001, 0.004), (3.0, 10.0)
STEP, STEP_HZ = (0.003, 0.04), (1.4, 3.0)
PAN_PER_FRAME, PAN_FRAMES, PAN_EASE_FRAMES = (0.002, 0.04), (30, 120), 7.0
FOCAL = (1.0, 3.0)
READOUT_FRAMES_MAX = 0.9
BOB, FORWARD_PER_FRAME = (0.0005, 0.015), (0.0005, 0.012)  # parallax at the mean depth
TRACKING_NOISE = (0.00005, 0.0005)
SHORT_SIDES = (9 / 16, 9 / 16, 2 / 3, 3 / 4)
SHAKE_SIGMA_FRAMES, VIBRATION_SIGMA_FRAMES = 15.0, 4.0  # high-pass filters at about 0.4 and 1.4 Hz


def mesh_flows(rng: np.random.Generator, count: int, pairs: int, nodes: int) -> tuple[Float, Float]:
    """Draw the flow (count, 2, pairs, nodes, nodes) of cameras, and the half extents (count, 2) of their frames."""
    half_extent = rng.permuted(np.column_stack([np.ones(count), rng.choice(SHORT_SIDES, count)]), axis=1)
    along = np.linspace(-1, 1, nodes)
    grid = np.stack(np.meshgrid(along, along))[None, :, None] * half_extent[..., None, None, None]

    def draw(limits: tuple[float, float]) -> Float:
        return log_uniform(rng, limits, count, 1, 1, 1, 1)

    gait = _gait(rng, count, pairs + 2)
    turn = _rotation_rates(rng, gait)[..., None, None]
    shift, roll = turn[:, :2], turn[:, 2:]
    flow = shift + roll * np.stack([-grid[:, 1], grid[:, 0]], axis=1)
    flow += grid * (grid * shift).sum(axis=1, keepdims=True) / draw(FOCAL) ** 2
    line = np.where(half_extent[:, :1, None, None, None] < 1, along, along[:, None])  # sensors read the long side
    flow = flow[:, :, 1:] + rng.uniform(0, READOUT_FRAMES_MAX, (count, 1, 1, 1, 1)) * line / 2 * np.diff(flow, axis=2)
    moves = rng.uniform(size=(count, 1, 1, 1, 1)) < 0.5
    travel = draw(BOB) * np.diff(gait[:, :2, 1:, None, None], axis=2) + draw(FORWARD_PER_FRAME) * grid
    flow += moves * travel * np.exp(0.5 * _smooth_fields(rng, (count, 1, 1), nodes))
    return flow + draw(TRACKING_NOISE) * _smooth_fields(rng, (count, 2, pairs), nodes), half_extent


def _rotation_rates(rng: np.random.Generator, gait: Float) -> Float:
    """Draw x, y and roll per frame (count, 3, frames - 1) of cameras with footsteps (count, 3, frames)."""
    count, _, frames = gait.shape

    def draw(limits: tuple[float, float]) -> Float:
        return log_uniform(rng, limits, count, 1, 1)

    path = draw(SWAY) * _noise(rng, draw(SWAY_KNEE_HZ), draw(SWAY_SLOPE), frames)
    path += draw(TREMOR) * _noise(rng, draw(TREMOR_KNEE_HZ), draw(SWAY_SLOPE), frames)
    path += draw(STEP) * gait * (rng.uniform(size=(count, 1, 1)) < 0.5)
    rates = np.diff(path) * np.exp(rng.normal(0, 0.3, (count, 3, 1))) * [[1], [0.8], [0.4]]
    duration = rng.integers(*PAN_FRAMES, (count, 1, 1))
    interval = (np.arange(frames - 1) + rng.integers(duration)) // duration
    shape = count, 3, interval.max() + 1
    pans = draw(PAN_PER_FRAME) * rng.uniform(-1, 1, shape) * (rng.uniform(size=shape) < [[0.4], [0.25], [0]])
    return rates + gaussian_mean(np.take_along_axis(pans, interval, axis=2).T, PAN_EASE_FRAMES).T


def _noise(rng: np.random.Generator, knee_hz: Float, slope: Float, frames: int) -> Float:
    """Draw low-pass noise (count, 3, frames) with an RMS of 1."""
    period = max(PERIOD_FRAMES, frames)
    gain = (1 + (np.fft.rfftfreq(period, 1 / FRAME_RATE_HZ) / knee_hz) ** 2) ** (-slope / 2)
    values = np.fft.irfft(np.fft.rfft(rng.standard_normal((len(gain), 3, period))) * gain, period)
    return np.asarray(values / values.std(axis=(1, 2), keepdims=True))[..., :frames]


def _gait(rng: np.random.Generator, count: int, frames: int) -> Float:
    """Draw footsteps (count, 3, frames): y follows each step, x and roll every second one."""
    cycles = log_uniform(rng, STEP_HZ, count, 1, 1) / FRAME_RATE_HZ * rng.normal(1, 0.1, (count, 1, frames))
    return np.asarray(np.sin(2 * np.pi * (cycles.cumsum(axis=2) * [[0.5], [1], [0.5]] + rng.random((count, 3, 1)))))


def _smooth_fields(rng: np.random.Generator, shape: tuple[int, ...], nodes: int) -> Float:
    """Draw random fields (*shape, nodes, nodes) of the three lowest cosines per axis, with an RMS of about 1."""
    cosines = np.cos(np.pi * np.arange(3)[:, None] * np.linspace(0, 1, nodes))
    fields = rng.standard_normal((*shape, 9)) @ np.kron(cosines, cosines) / 2
    return np.asarray(fields).reshape(*shape, nodes, nodes)


def residual_shake(before: Tensor, after: Tensor) -> Tensor:
    """Return the mean ratio of output to input motion, for paths (b, k, frames) of k coordinates.

    It averages three bands: shake, vibration and acceleration. A steady pan counts in none of them. The mean is
    that of the square roots, or the band with the smallest ratio would hardly count.
    """
    with torch.autocast(before.device.type, enabled=False):
        bands = _band_filters(before.shape[-1]).to(before)
        rms_before, rms_after = (
            ((path[:, None] @ bands).square().mean(dim=(2, 3)) + 1e-12).sqrt() for path in (before, after)
        )
    return (rms_after / rms_before).sqrt().mean().square()


@cache
def _band_filters(frames: int) -> Tensor:
    """Return the matrices (3, frames, frames) of the bands. Local linear regression has no bias at the ends."""
    offset = np.arange(frames)[:, None] - np.arange(frames)
    filters = []
    for sigma in (SHAKE_SIGMA_FRAMES, VIBRATION_SIGMA_FRAMES):
        weight = np.exp(-0.5 * (offset / sigma) ** 2)
        weight *= (weight * offset**2).sum(axis=0) - offset * (weight * offset).sum(axis=0)
        filters.append(np.eye(frames) - weight / weight.sum(axis=0))
    return torch.tensor(np.array([*filters, np.pad(np.diff(np.eye(frames), 2), ((0, 0), (1, 1)))]))
