"""Spectral vibration of a camera path: uniform resampling, fixed windows, detrending, Hann taper, bands in Hz."""

from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.robust.series import Signal, resample_linearly, resampled, true_runs, usual_interval_s

type Mask = NDArray[np.bool_]

CUT = np.inf  # in place of a step between two scenes
RESAMPLE_HZ = 60.0  # common rate, so that scores do not depend on the frame rate
WINDOW_S, HOP_S = 3.9, 1.0  # 120 frames at 30 fps fill one window; bins of 0.26 Hz
MIN_WINDOW_S = 1.0
TREND_ORDER = 2  # a pan that starts or stops within a window is no vibration
WALK_HZ, TREMOR_HZ, TOP_HZ = 1.0, 4.0, 12.0  # TOP: Nyquist of 24 fps, so that 24, 30 and 60 fps see the same band
CLOSE_SHARE = 0.25  # of the usual interval: frames closer than that were not taken so
MAX_BRIDGED_GAP_S = 0.15  # longer gaps of failed pairs split the path
REFERENCE_VIBRATION = (
    0.0025  # share of the long side (4.8 px RMS at 1920) at which stability is 1/sqrt(2); a convention
)


@dataclass(frozen=True)
class Path:
    """A camera path, split at every long gap."""

    pieces: tuple[tuple[Signal, Signal], ...]
    """Times (N,) in s and positions (N, K) in shares of the long side, per piece."""


@dataclass(frozen=True)
class Windows:
    """Spectra of all windows."""

    hz: Signal
    """Bin frequencies, (F,)."""
    power: Signal
    """One-sided power per bin, (W, F, K): a sum over bins is a mean square."""
    short: bool
    """True if no piece is as long as a full window."""

    def mean_square(self, low_hz: float, high_hz: float, derivative: int = 0) -> Signal:
        """Return the mean square (W, K) of the path's derivative of that order, between `low_hz` and `high_hz`.

        The bin at a band edge belongs to the band below: the Hann window leaks motion of 0.75 Hz into it, but not into
        the next bin.
        """
        half = self.hz[1] / 2
        band = (self.hz > low_hz + half) & (self.hz <= high_hz + half)
        weight = (2 * np.pi * self.hz[band]) ** (2 * derivative)
        return np.asarray(np.einsum("wfk,f->wk", self.power[:, band], weight))


def integrate(t_s: Signal, step: Signal) -> Path:
    """Sum steps (N-1, K) between frames at t_s (N,) to a path.

    A row with NaN is a pair without measured motion, one with `CUT` splits the path.
    """
    t_s = _evened(t_s)
    failed: Mask = np.logical_not(np.isfinite(step).all(axis=1))
    split = _long_gaps(t_s, failed) | np.isinf(step).any(axis=1)
    speed = step / np.diff(t_s)[:, None]
    pieces = []
    for first, last in true_runs(~split):  # pairs first..last-1 are continuous
        inside = failed[first:last]
        if inside.all():
            continue
        times = t_s[first : last + 1]
        bridged_speed = bridge_failures(times, speed[first:last], inside)
        position = np.vstack([np.zeros(step.shape[1]), np.cumsum(bridged_speed * np.diff(times)[:, None], axis=0)])
        pieces.append((times, position))
    return Path(tuple(pieces))


def in_frames(seconds: float, t_s: Signal) -> float:
    """How many intervals between frames at t_s a time takes; no more than there are, whatever a damaged clock says."""
    return min(seconds / usual_interval_s(t_s), float(len(t_s)))


def _evened(t_s: Signal) -> Signal:
    """Return the times (N,), with each burst of frames spread evenly until the frame after it.

    A spline through frames that have nearly the same timestamp would overshoot by many times their motion.
    """
    usual_s = usual_interval_s(t_s)
    kept = np.flatnonzero(np.diff(t_s, prepend=-np.inf) >= CLOSE_SHARE * usual_s)
    end_s = t_s[kept[-1]] + usual_s * (len(t_s) - kept[-1])
    return np.asarray(np.interp(np.arange(len(t_s)), np.append(kept, len(t_s)), np.append(t_s[kept], end_s)))


def _long_gaps(t_s: Signal, failed: Mask) -> Mask:
    """Return the pairs that split the path: long failures, failures at an end of the video, and jumps in time."""
    split: Mask = np.diff(t_s) > 2 * MAX_BRIDGED_GAP_S
    for first, last in true_runs(failed):
        at_end = first == 0 or last == len(failed)
        if at_end or t_s[last] - t_s[first] > MAX_BRIDGED_GAP_S:
            split[first:last] = True
    return split


def bridge_failures(t_s: Signal, speed: Signal, failed: Mask) -> Signal:
    """Return the speeds (N-1, K) between frames at t_s (N,), with those of the `failed` pairs interpolated."""
    if not failed.any():
        return speed
    middle = (t_s[1:] + t_s[:-1]) / 2
    return resample_linearly(middle[~failed], speed[~failed], middle)


def windows(path: Path) -> Windows | None:
    """Return spectra of overlapping 3.9 s windows of every piece, or of shorter windows if no piece is that long.

    None if no piece lasts 1 s.
    """
    longest = max((t[-1] - t[0] for t, _ in path.pieces), default=0.0)
    if longest < MIN_WINDOW_S - 1e-6:
        return None
    length_s = min(WINDOW_S, np.floor(longest * RESAMPLE_HZ + 1e-6) / RESAMPLE_HZ)
    count = round(length_s * RESAMPLE_HZ)
    power = []
    hz = np.asarray(np.fft.rfftfreq(count, 1 / RESAMPLE_HZ), np.float64)
    for t, x in path.pieces:
        passed = _passed_by_spline(hz, 1 / usual_interval_s(t))
        starts = _starts(t[0], t[-1], length_s)
        even = resampled(t, x, starts[:, None] + np.arange(count) / RESAMPLE_HZ)
        power += [_spectrum(window) / passed[:, None] ** 2 for window in even]
    return Windows(hz, np.array(power), length_s < WINDOW_S)


def _starts(first_s: float, last_s: float, length_s: float) -> Signal:
    room = last_s - first_s - length_s
    count = int(np.floor(room / HOP_S + 1e-6)) + 1 if room > -1e-6 else 0
    return np.asarray(first_s + HOP_S * np.arange(count), np.float64)


def _passed_by_spline(hz: Signal, fps: float) -> Signal:
    """Return the share of an oscillation's amplitude that a cubic spline through `fps` samples a second keeps, (F,).

    Infinite from the Nyquist frequency on, where samples say nothing. Source: Unser 1999, response of the cardinal
    cubic spline.
    """
    cycles = hz / fps
    images = np.sinc(cycles[:, None] - np.arange(-5, 6)) ** 4
    return np.where(cycles < 0.5, images[:, 5] / images.sum(axis=1), np.inf)


@lru_cache(maxsize=8)
def _trends_and_taper(length: int) -> tuple[Signal, Signal]:
    """Return an orthonormal basis (N, 3) of the trends of a window, and its Hann taper (N,)."""
    return np.linalg.qr(np.vander(np.linspace(-1, 1, length), TREND_ORDER + 1))[0], np.hanning(length + 1)[:-1]


def _spectrum(x: Signal) -> Signal:
    """Return the one-sided power (F, K) of a window (N, K): quadratic detrending, Hann taper, scaled to mean square."""
    n = len(x)
    trends, taper = _trends_and_taper(n)
    residual = x - trends @ (trends.T @ x)
    power = np.abs(np.fft.rfft(residual * taper[:, None], axis=0)) ** 2 / (n * (taper**2).sum())
    power[1:-1] *= 2
    return np.asarray(power)


def stability(vibration_square: Signal) -> Signal:
    """Return r / sqrt(r^2 + vibration^2) per window, r = 0.25 % of the long side: 1 is a still camera."""
    return np.asarray(REFERENCE_VIBRATION / np.sqrt(REFERENCE_VIBRATION**2 + vibration_square))


def combined(mean_square: Signal, radius: float) -> Signal:
    """Return the mean square displacement (W,) of the frame's points, given that of (dx, dy, roll, log scale) (W, 4).

    A point at radius rho moves by rho times the roll or the log scale; `radius` is the RMS of rho over the frame.
    """
    return np.asarray(mean_square[:, :2].sum(axis=1) + radius**2 * mean_square[:, 2:].sum(axis=1))


def frame_radius(size: tuple[int, int]) -> float:
    """Return the RMS distance of a frame's points from its centre, as a share of its long side."""
    return float(np.hypot(*size) / np.sqrt(12) / max(size))
