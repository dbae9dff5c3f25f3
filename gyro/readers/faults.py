"""Faults of sensors and recorders: values without a sign, swapped sensors, rates that are no motion."""

import numpy as np

from stabilize.gyro.errors import NoMotionError
from stabilize.gyro.log import Float

SAMPLES_MIN = 100  # fewer do not show that a sensor is stuck
# A broken sensor has few values, far apart; the coarsest sound logs have whole degrees per second.
LEVELS_MAX, STEP_MAX_RAD_S = 8, 0.5
CLIPPED_MIN_RAD_S = 2.0  # the smallest full scale of a gyroscope is 125 deg/s
CLIPPED_MAX_SHARE = 0.2  # of the samples at the end of the scale
GRAVITY_G = (0.6, 1.6)  # median length of an acceleration with gravity
STEADY_MIN = (
    0.6  # mean vector over the median length: gravity turns little where a camera is held, rates swing around 0
)
EVEN_MAX = 0.3  # variation of its length: gravity turns, but does not change, where a camera flies


def with_sign(counts: Float) -> Float | None:
    """Return counts (n, k) whose negative values were written without their sign, of 32 or 16 bits, with it; None where
    all values have theirs.

    Of 16 bits only where no value is negative.
    """
    highest = float(np.nanmax(counts))
    bits = 16 if highest < 2**16 else 32
    half = 2.0 ** (bits - 1)
    if not half <= highest < 2 * half or (bits == 16 and np.any(counts < 0)):
        return None
    middle = (counts > half / 2) & (counts < half * 3 / 2)
    if middle.any() or np.any(counts[np.isfinite(counts)] % 1):
        return None
    return np.where(counts >= half, counts - 2 * half, counts)


def are_swapped(gyro: Float, accel: Float, counts_per_g: float) -> bool:
    """Whether the columns (n, 3) of the rates hold gravity, and those of the acceleration do not."""
    if not _can_be_gravity(gyro / counts_per_g):
        return False
    return not _can_be_gravity(accel / counts_per_g) or (_steadiness(gyro) > STEADY_MIN > 2 * _steadiness(accel))


def _can_be_gravity(accel_g: Float) -> bool:
    lengths = np.linalg.norm(accel_g, axis=1)
    length, variation = float(np.nanmedian(lengths)), float(np.nanstd(lengths))
    even = _steadiness(accel_g) > STEADY_MIN or variation < EVEN_MAX * length
    return GRAVITY_G[0] < length < GRAVITY_G[1] and even


def _steadiness(vectors: Float) -> float:
    """Return the length of the mean vector over the median length."""
    length = float(np.nanmedian(np.linalg.norm(vectors, axis=1)))
    return float(np.linalg.norm(np.nanmean(vectors, axis=0))) / max(length, 1e-300)


def check_motion(rate_rad_s: Float, name: str) -> None:
    """Raise NoMotionError where rates (n, 3) cannot be those of a camera: zero, stuck, or at the end of their scale."""
    reason = _fault(rate_rad_s)
    if reason:
        raise NoMotionError(f"{name}: the angular rates cannot be camera motion: {reason}")


def _fault(rate: Float) -> str | None:
    if not np.any(rate):
        return "all of them are zero"
    if len(rate) < SAMPLES_MIN:
        return None
    if not np.any(np.ptp(rate, axis=0)):
        return "they never change, so the sensor is stuck"
    levels = np.unique(rate)
    if len(levels) <= LEVELS_MAX and np.diff(levels).min() > STEP_MAX_RAD_S:
        return f"they jump between {len(levels)} values, so the sensor is broken"
    moving = np.abs(rate[:, np.ptp(rate, axis=0) > 0])  # a constant rate about one axis is no clipped one
    highest = float(moving.max())
    clipped = float(np.mean(np.any(moving > 0.999 * highest, axis=1)))
    if highest > CLIPPED_MIN_RAD_S and clipped > CLIPPED_MAX_SHARE and np.any(rate < 0) and np.any(rate > 0):
        return f"{clipped:.0%} of them are clipped at the limit of the sensor's range ({np.degrees(highest):.0f} deg/s)"
    return None
