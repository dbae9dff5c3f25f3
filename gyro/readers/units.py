"""Units of columns without a stated unit, detected from the values."""

import math
from dataclasses import dataclass

import numpy as np

from stabilize.gyro.errors import LogError
from stabilize.gyro.log import Float
from stabilize.gyro.readers.clock import median_period, row_chunks
from stabilize.gyro.readers.options import ACCEL_UNITS, COUNT_UNITS, G_M_S2, GUESSED_GYRO_UNITS, GYRO_UNITS, TIME_UNITS
from stabilize.notes.messages import Message, Option

SAMPLES_MAX = 200_000
READOUT_MAX_S = 0.2  # longer than the rolling-shutter readout of any camera
RATE_MAX_RAD_S = 1e4  # thirty times the full scale of the fastest gyroscopes
EPOCH_S = (1.0e9, 2.2e9)  # 2001 to 2039
EPOCH_STEP_MAX_S = 1.1  # a Unix time at 1 Hz is more likely a slow sensor than a smaller unit since boot
BUNCH_SAMPLES = 64  # over which a step is measured: timestamps taken on arrival come in bunches


@dataclass(frozen=True, slots=True)
class UnitFinding:
    """A detected unit."""

    scale: float
    """SI units per count."""
    note: str
    """How it was detected."""
    possible: tuple[tuple[str, float], ...] = ()
    """Names and scales of all units that the values allow, where it is a guess."""


def plausible_readout(readout_s: float | None) -> tuple[float | None, tuple[str, ...]]:
    """Return the readout time that a file states, or None and a note where it is implausible."""
    if readout_s is None or abs(readout_s) <= READOUT_MAX_S:
        return readout_s, ()
    return None, (f"a rolling-shutter readout time of {readout_s * 1e3:.4g} ms is implausible: not used",)


def time_unit(time: Float) -> UnitFinding:
    """Detect the unit of times (n,): the one that gives a sample rate between 8 Hz and 8 kHz, unless they are a Unix
    time at a rate that is at least possible. Nanoseconds since boot, for example, can look like Unix milliseconds.

    Sample rates span a factor of 1000, as do the units, so exactly one unit fits each step.
    """
    span = int(np.clip(len(time) // 8, 1, BUNCH_SAMPLES))
    step = median_period(time, span) if len(time) > 1 else 0.0
    for name, scale in TIME_UNITS.items():
        if EPOCH_S[0] <= time[0] * scale <= EPOCH_S[1] and step * scale <= EPOCH_STEP_MAX_S:
            return UnitFinding(scale, f"time in {name} since 1970")
    if step <= 0:
        raise LogError(Message("the timestamps do not increase; name the time column with ", Option("--gyro-columns")))
    for name, scale in TIME_UNITS.items():
        if step * scale * 8000 >= 1 and step * scale <= 0.125:
            return UnitFinding(scale, f"time in {name}: {1 / (step * scale):.4g} Hz (guess)")
    raise LogError(
        Message(
            f"a time step of {step:.3g} gives no sample rate between 8 Hz and 8 kHz in any unit; set it with ",
            Option("--time-unit"),
        )
    )


def accel_unit(accel: Float) -> UnitFinding:
    """Detect the unit of accelerations (n, 3), in which their median length is gravity; raw counts are scaled to it."""
    length = float(np.nanmedian(_lengths(accel[:SAMPLES_MAX])))
    if not length > 0:
        raise LogError(
            Message("the accelerometer is always zero; ignore it with ", Option("--gyro-columns", "t,gx,gy,gz"))
        )
    for name, scale in ACCEL_UNITS.items():
        if 0.6 < length * scale / G_M_S2 < 1.6:
            return UnitFinding(scale, f"acceleration in {name} (median length {length:.4g})")
    return UnitFinding(G_M_S2 / length, f"acceleration in counts: median length {length:.4g} assumed to be gravity")


def gyro_unit(time_s: Float, gyro: Float, accel: Float | None) -> UnitFinding:
    """Detect the unit of rates (n, 3) by the rotation of gravity where it is significant, else by their size."""
    gyro = gyro[:SAMPLES_MAX]
    counts = bool(np.all(gyro == np.round(gyro))) and float(np.max(np.abs(gyro))) > 20
    if accel is not None:
        slope, correlation = gravity_slope(time_s[:SAMPLES_MAX], gyro, accel[:SAMPLES_MAX])
        scales = (
            {**COUNT_UNITS, "deg/s": GYRO_UNITS["deg/s"]} if counts else {k: GYRO_UNITS[k] for k in ("rad/s", "deg/s")}
        )
        name = min(scales, key=lambda k: abs(math.log(scales[k] / slope))) if slope > 0 else ""
        # rad/s and deg/s differ by 57, so a slope within a factor of 3 of either decides; scales of counts differ by 2.
        if name and abs(math.log(scales[name] / slope)) < math.log(1.3 if counts else 3):
            return UnitFinding(
                scales[name], f"gyro in {name}: gravity rotates with it (slope {slope:.3g}, r {correlation:.2f})"
            )
    return _gyro_unit_by_size(gyro, counts)


def gravity_slope(time_s: Float, gyro: Float, accel: Float) -> tuple[float, float]:
    """Return slope and correlation between the change of gravity and its prediction by the gyroscope; (0, 0) where
    insignificant.

    In a rotating body gravity obeys da/dt = -w x a, integrated here over spans of 0.1 to 1.6 s. The most significant
    span counts, with at least five standard errors and a correlation of 0.4. The slope is rad/s per count where both
    sensors share their axes. Steps and hand shake mask it, a rotation at rest shows it.
    """
    valid = np.all(np.isfinite(accel), axis=1)
    if not valid.all():
        time_s, gyro, accel = time_s[valid], gyro[valid], accel[valid]
    if len(time_s) < 8:
        return 0.0, 0.0
    step_s = float(np.median(np.diff(time_s)))
    predicted = np.zeros((len(time_s), 3))
    for rows in row_chunks(len(time_s), overlap=1):
        rate = -np.cross(gyro[rows], accel[rows])
        steps = 0.5 * (rate[1:] + rate[:-1]) * np.diff(time_s[rows])[:, None]
        predicted[rows][1:] = predicted[rows.start] + np.cumsum(steps, axis=0)
    best = (0.0, 0.0, 0.0)
    for span_s in (0.1, 0.2, 0.4, 0.8, 1.6):
        lag = max(round(span_s / step_s), 1)
        independent = 3 * len(time_s) / lag
        if independent >= 24:
            slope, correlation = _regress_changes(predicted, accel, lag)
            best = max(best, (correlation * math.sqrt(independent), slope, correlation))
    significance, slope, correlation = best
    return (slope, correlation) if significance > 5 and correlation > 0.4 else (0.0, 0.0)


def _lengths(vectors: Float) -> Float:
    """Return the lengths (n,) of vectors (n, 3), without temporary arrays of their size."""
    return np.asarray(np.sqrt(np.einsum("ij,ij->i", vectors, vectors)))


def _regress_changes(predicted: Float, measured: Float, lag: int) -> tuple[float, float]:
    """Return the slope through the origin and the correlation of the changes of two (n, 3) over `lag` rows."""
    cross = power = measured_power = 0.0
    for rows in row_chunks(len(predicted) - lag):
        predicted_change, measured_change = (values[lag:][rows] - values[rows] for values in (predicted, measured))
        cross += float(np.sum(predicted_change * measured_change))
        power += float(np.sum(predicted_change**2))
        measured_power += float(np.sum(measured_change**2))
    norm = math.sqrt(power) * math.sqrt(measured_power)
    return (cross / power, cross / norm) if norm > 0 else (0.0, 0.0)


def _gyro_unit_by_size(gyro: Float, counts: bool) -> UnitFinding:
    """Guess from the fastest motion: a handheld camera rotates at about 1 rad/s, which is 60 deg/s."""
    fast = float(np.percentile(_lengths(gyro), 95))
    possible = tuple((GUESSED_GYRO_UNITS if counts else GYRO_UNITS).items())
    if counts and float(np.max(np.abs(gyro))) > 4000:
        scale, guess = math.radians(2000 / 32768), "raw counts, assumed to be 16 bits for +-2000 deg/s (guess"
    else:
        name = "deg/s" if fast > 2.5 else "rad/s"
        scale, guess = GYRO_UNITS[name], f"{name} (guess from the values, 95 % below {fast:.3g}"
    return UnitFinding(scale, Message(f"gyro in {guess}; override with ", Option("--gyro-units"), ")"), possible)
