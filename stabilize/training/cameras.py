"""Synthetic motion of hand-held, walking, running and vehicle-mounted cameras: rotation and residual image shift.

Each angle is a sum of tremor, drift, footsteps and pans, with magnitudes that span phones and action cameras.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import Float
from stabilize.geometry.smoothing import gaussian_mean

type Range = tuple[float, float]
STEP_S = 0.04  # interval at which the network rotates the virtual camera
FOCAL = 1.575  # a phone's focal length in units of half the long side, as DVS assumes
DRIFT_HZ: Range = (0.05, 0.5)
TREMOR_HZ: Range = (0.8, 12.0)
DRIFT_DEG: Range = (0.2, 4.0)  # RMS
PAN_S: Range = (1.0, 4.0)  # how long a camera keeps its pan rate
PAN_SHARE = 0.4  # fraction of those intervals in which it pans
PAN_EASE_S = 0.3  # sigma of the Gaussian that eases a pan in and out
ROLL_SHARE = 0.5  # roll amplitude relative to pitch and yaw
SWAY_FRACTION, SWAY_HZ, SWAY_DEG = 0.6, (0.15, 2.0), (0.2, 4.0)  # of the cameras; band; RMS
JOLT_FRACTION, JOLT_HZ, JOLT_DEG = 0.3, (2.0, 10.0), (0.1, 1.2)  # the same of bursts of fast shake
SWING_FRACTION, SWING_INTERVAL_S = 0.25, 2.0  # chance of a swing in each such interval
SWING_DEG, SWING_S, SWING_AXES = (3.0, 50.0), (0.15, 1.0), (0.5, 1.0, 0.3)  # angle; time constant; weight of each axis
CALM_FRACTION, CALM_GAIN = 0.2, (0.02, 1.0)
DEPTH_M: Range = (3.0, 30.0)  # scene depth, which converts translation to image shift


@dataclass(frozen=True, slots=True)
class Handling:
    """Motion magnitudes for one way of carrying a camera. Each is drawn log-uniformly from its range."""

    tremor_deg: Range
    """RMS of pitch and yaw."""
    step_hz: Range
    """Frequency of the footsteps or of an engine."""
    step_deg: Range
    """Pitch amplitude of each footstep."""
    step_m: Range
    """Amplitude of the vertical translation."""
    pan_deg_s: Range
    """Pan rate."""


HANDLINGS = (
    Handling((0.05, 0.8), (1.0, 2.0), (0.01, 0.05), (0.001, 0.004), (3.0, 40.0)),  # held while standing
    Handling((0.1, 0.8), (1.5, 2.2), (0.2, 1.2), (0.01, 0.05), (3.0, 40.0)),  # walking
    Handling((0.3, 2.0), (2.3, 3.2), (0.8, 3.0), (0.03, 0.1), (5.0, 90.0)),  # running
    Handling((0.05, 1.0), (4.0, 12.0), (0.02, 0.5), (0.001, 0.02), (2.0, 30.0)),  # driving, flying
)


@dataclass(frozen=True, slots=True)
class Cameras:
    """The motion of several cameras, sampled at regular intervals."""

    orientation: Float
    """(cameras, steps, 4) quaternions (x, y, z, w) of R_cam_world."""
    shift: Float
    """(cameras, steps, 2) image shift that is not caused by rotation, as tangents of the view angle."""


type CameraMaker = Callable[[np.random.Generator, int, int], Cameras]
"""make(rng, count, steps) draws new cameras."""


def camera_maker(recordings: Sequence[Float]) -> CameraMaker:
    """Return a source of synthetic cameras, half of which follow `recordings` ((n, 4) quaternions), if any."""

    def make(rng: np.random.Generator, count: int, steps: int) -> Cameras:
        cameras = make_cameras(rng, count, steps, STEP_S)
        for index in range(count // 2 if recordings else 0):
            recording = recordings[int(rng.integers(len(recordings)))]
            start = rng.integers(len(recording) - steps + 1)
            cameras.orientation[index] = recording[start : start + steps]
        return cameras

    return make


def make_cameras(rng: np.random.Generator, count: int, steps: int, step_s: float) -> Cameras:
    """Draw `count` synthetic cameras, each with a random entry of `HANDLINGS`."""
    kinds = rng.integers(len(HANDLINGS), size=count)

    def drawn(name: str) -> Float:
        limits = np.array([getattr(HANDLINGS[kind], name) for kind in kinds])
        return log_uniform(rng, limits.T, count)[:, None]

    tremor = drawn("tremor_deg")[..., None] * noise(rng, (count, steps, 3), step_s, TREMOR_HZ)
    drift = log_uniform(rng, DRIFT_DEG, count)[:, None, None] * noise(rng, (count, steps, 3), step_s, DRIFT_HZ)
    angles = (tremor + drift) * [1, 1, ROLL_SHARE]
    gait = _gait(rng, drawn("step_hz"), steps, step_s)
    step_deg = drawn("step_deg")
    angles[..., 0] += step_deg * np.sin(gait)
    angles[..., 1] += step_deg / 2 * np.sin(gait / 2)
    angles[..., 2] += step_deg * ROLL_SHARE * np.sin(gait / 2 + 1)
    angles[..., 1] += _pans(rng, drawn("pan_deg_s"), steps, step_s)
    orientation = Rotation.from_euler("YXZ", angles.reshape(-1, 3)[:, [1, 0, 2]], degrees=True).inv()
    way = (
        drawn("step_m") * np.stack([np.sin(gait / 2 + 2), np.sin(gait + 1)]) / log_uniform(rng, DEPTH_M, count)[:, None]
    )
    return Cameras(orientation.as_quat().reshape(count, steps, 4), np.moveaxis(way, 0, -1))


def varied_angles(rng: np.random.Generator, cameras: Cameras) -> Float:
    """Return accumulated pitch, yaw and roll (cameras, steps, 3) in radians, over a wider range than `HANDLINGS`.

    Some cameras also sway, jolt or swing to a new direction, and some are scaled down to nearly a tripod.
    """
    count, steps = cameras.orientation.shape[:2]
    pairs = (Rotation.from_quat(cameras.orientation[:, part].reshape(-1, 4)) for part in (np.s_[:-1], np.s_[1:]))
    rate = np.pad((next(pairs) * next(pairs).inv()).as_rotvec().reshape(count, -1, 3), ((0, 0), (1, 0), (0, 0)))

    def sometimes(fraction: float, limits: Range, otherwise: float = 0.0) -> Float:
        return np.where(rng.uniform(size=count) < fraction, log_uniform(rng, limits, count), otherwise)[:, None, None]

    sway = noise(rng, (count, 2 * steps, 3), STEP_S, SWAY_HZ)[:, :steps]  # cut, so that it is not periodic
    added = sometimes(SWAY_FRACTION, SWAY_DEG) * sway * rng.uniform(0.3, 1, (count, 1, 3))
    added += sometimes(JOLT_FRACTION, JOLT_DEG) * noise(rng, (count, steps, 3), STEP_S, JOLT_HZ) * sway[..., :1] ** 2
    for _ in range(round(steps * STEP_S / SWING_INTERVAL_S)):
        time_s = STEP_S * (np.arange(steps)[:, None] - rng.uniform(0, steps, (count, 1, 1)))
        direction = rng.standard_normal((count, 1, 3)) * SWING_AXES
        added += sometimes(SWING_FRACTION, SWING_DEG) * direction * np.tanh(time_s / sometimes(1, SWING_S)) / 2
    added[..., 2] *= ROLL_SHARE
    return np.asarray(sometimes(CALM_FRACTION, CALM_GAIN, 1.0) * (rate.cumsum(axis=1) + np.radians(added)))


def log_uniform(rng: np.random.Generator, limits: Range | Float, *shape: int) -> Float:
    """Draw values whose logarithm is uniform between that of the limits."""
    low, high = np.log(limits)
    return np.asarray(np.exp(rng.uniform(low, high, shape)))


def noise(rng: np.random.Generator, shape: tuple[int, int, int], step_s: float, band_hz: Range) -> Float:
    """Draw 1/f noise along axis 1, limited to `band_hz` and scaled to an RMS of 1."""
    freq_hz = np.fft.rfftfreq(shape[1], step_s)
    inside = (freq_hz >= band_hz[0]) & (freq_hz <= band_hz[1])
    gain = np.divide(1.0, freq_hz, out=np.zeros_like(freq_hz), where=inside)
    values = np.fft.irfft(np.fft.rfft(rng.standard_normal(shape), axis=1) * gain[:, None], shape[1], axis=1)
    return np.asarray(values / np.maximum(np.sqrt((values**2).mean(axis=1, keepdims=True)), 1e-12))


def _gait(rng: np.random.Generator, step_hz: Float, steps: int, step_s: float) -> Float:
    """Draw the phases (cameras, steps) of slightly irregular footsteps."""
    uneven = 1 + 0.1 * rng.standard_normal((len(step_hz), steps))
    return np.asarray(2 * np.pi * (np.cumsum(step_hz * uneven * step_s, axis=1) + rng.uniform(size=(len(step_hz), 1))))


def _pans(rng: np.random.Generator, rate_deg_s: Float, steps: int, step_s: float) -> Float:
    """Draw the yaw (cameras, steps), in degrees, of cameras that pan intermittently at varying rates."""
    count = len(rate_deg_s)
    stretches = int(steps * step_s / PAN_S[0]) + 2
    ends_s = np.cumsum(rng.uniform(*PAN_S, (count, stretches)), axis=1)
    rates = rate_deg_s * rng.uniform(-1, 1, (count, stretches)) * (rng.uniform(size=(count, stretches)) < PAN_SHARE)
    at = (step_s * np.arange(steps)[None, :, None] > ends_s[:, None]).sum(axis=2)
    rate = np.take_along_axis(rates, at.clip(max=stretches - 1), axis=1)
    eased = gaussian_mean(rate.T, PAN_EASE_S / step_s).T
    return np.asarray(np.cumsum(eased * step_s, axis=1))
