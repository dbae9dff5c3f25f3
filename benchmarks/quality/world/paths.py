"""Random paths of cameras and of things in front of them.

A path is an array (n, 4) at 30 fps: the shift x and y in px, then roll and zoom as the displacement in px that they
cause at `RADIUS_PX` from the centre. Paths are small enough to be added.
"""

import numpy as np
from numpy.random import Generator
from scipy.ndimage import gaussian_filter1d

from ...judge import Float
from ..disturbances import RATE

RADIUS_PX = 300


def log_uniform(rng: Generator, low: float, high: float) -> float:
    """Draw a number whose logarithm is uniformly distributed."""
    return float(np.exp(rng.uniform(np.log(low), np.log(high))))


def wander(count: int, rng: Generator, sway_px: float, tremor_px: float) -> Float:
    """Return the path of something that is carried: a slow sway and a quicker tremor, with these RMS sizes."""

    def noise(sigma_frames: float) -> Float:
        smooth = gaussian_filter1d(rng.standard_normal((5 * count, 4)), sigma_frames, axis=0)
        return np.asarray(smooth[count : 2 * count] / smooth.std())

    path = sway_px * noise(rng.uniform(7, 30)) + tremor_px * noise(rng.uniform(0.8, 3))
    return np.asarray((path - path.mean(axis=0)) * _axis_gains(rng))


def rattle(count: int, rng: Generator, amplitude_px: float) -> Float:
    """Return a vibration around one place."""
    if rng.random() < 0.4:
        return wander(count, rng, rng.uniform(0, 0.5) * amplitude_px, amplitude_px / 2)
    rate_hz, phase, slow_fraction = rng.uniform((1, 3), (3, 11), (4, 2)), rng.random((4, 2)), rng.uniform(0, 0.8)
    waves = np.sin(2 * np.pi * (rate_hz * np.arange(count)[:, None, None] / RATE + phase))
    return np.asarray(amplitude_px * waves @ (slow_fraction, 1 - slow_fraction) * _axis_gains(rng))


def swing(count: int, rng: Generator, amplitude_px: float, rate_hz: float) -> Float:
    """Return a regular motion to and fro, mostly sideways."""
    rates_hz = rate_hz * np.array([1, *rng.uniform(0.6, 1.6, 3)])
    waves = np.sin(2 * np.pi * (rates_hz * np.arange(count)[:, None] / RATE + rng.random(4)))
    return np.asarray(amplitude_px * waves * np.maximum(rng.uniform((0.7, -0.3, -0.3, -0.2), (1, 0.6, 0.3, 0.2)), 0))


def glide(count: int, rng: Generator, speed_px: float, *, straight: bool = False) -> Float:
    """Return a uniform motion: sideways if it is `straight`, and otherwise in any direction, also forwards."""
    direction = np.array([rng.choice([-1.0, 1.0]), 0, 0, 0]) if straight else rng.normal(0, (1, 0.4, 0.03, 0.15))
    return np.outer(np.arange(count) - count / 2, speed_px * direction / np.linalg.norm(direction))


def camera_path(count: int, rng: Generator, kind: str | None = None) -> Float:  # noqa: PLR0911 - one for each kind
    """Return the path of the scene before a tripod, a vibrating stand, a gimbal or a hand-held camera."""
    kind = kind or str(rng.choice(["tripod", "stand", "gimbal", "hand"], p=[0.42, 0.08, 0.15, 0.35]))
    if kind == "tripod":
        return wander(count, rng, log_uniform(rng, 0.1, 1.5), log_uniform(rng, 0.02, 0.2)) * rng.integers(2)
    if kind == "stand":
        return rattle(count, rng, log_uniform(rng, 0.5, 4))
    if kind == "jitter":  # as in a time-lapse, or on a rough road
        return rng.normal(0, log_uniform(rng, 0.7, 7), (count, 4)) * _axis_gains(rng)
    if kind == "braced":  # held on one view by someone who stands still
        sway_px = log_uniform(rng, 2, 10)
        return wander(count, rng, sway_px, sway_px * rng.uniform(0.15, 0.8))
    if kind == "swinging":  # as on a boat, or in the steps of a walk
        path = swing(count, rng, log_uniform(rng, 5, 35), log_uniform(rng, 0.4, 2))
        tremor = wander(count, rng, 0, max(rng.uniform(-0.3, 1), 0))
        is_sideways = rng.random() < 0.3
        return np.asarray((path if is_sideways else path[:, [1, 0, 2, 3]]) + tremor)
    if kind == "gimbal":
        return glide(count, rng, log_uniform(rng, 0.1, 3)) + wander(count, rng, rng.uniform(0.5, 5), 0.05)
    sway_px = log_uniform(rng, 1.5, 35)
    pan = glide(count, rng, log_uniform(rng, 0.5, 6)) * (rng.random() < 0.3)
    return np.asarray(pan + wander(count, rng, sway_px, sway_px * log_uniform(rng, 0.06, 0.7)))


def affine_maps(path: Float, shape: tuple[int, ...]) -> Float:
    """Return the maps (n, 2, 3) that move an image of this (height, width) along a path."""
    turn = np.exp((path[:, 3] + 1j * path[:, 2]) / RADIUS_PX)
    shift = path[:, 0] + 1j * path[:, 1] + (1 - turn) * complex(shape[1], shape[0]) / 2
    return np.array([[turn.real, -turn.imag, shift.real], [turn.imag, turn.real, shift.imag]]).transpose(2, 0, 1)


def _axis_gains(rng: Generator) -> Float:
    return rng.uniform((0.4, 0.4, 0, 0), (1, 1, 0.6, 0.15))
