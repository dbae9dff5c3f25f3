"""Initial offset and drift: cross-correlation of the camera's rates with the log's, independent of the axes."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.fft import irfft, rfft
from scipy.spatial.transform import Rotation

from stabilize_gyro.errors import SyncError
from stabilize_gyro.log import Float, GyroLog

from .axes import align, handedness
from .integrate import integrals
from .tracks import Int

WINDOW_S = 3.0  # 1 % of drift shifts the ends of a window by 30 ms, less than the correlation time of the motion
WINDOWS_MAX = 40
SEARCH_SPAN_S = 120.0  # of the video: beyond it drift would need too fine a grid
SEED_DISTANCE_MIN_S = 0.3  # between offsets that count as different
CANDIDATES_MAX = 400
CORRELATION_CELLS_MAX = 50_000_000  # offsets times windows: two or three hours of log for a long video
BLOCK_LAGS = 1 << 14  # that are searched at once, so that memory does not grow with the log


@dataclass(frozen=True, slots=True)
class Seed:
    """An initial clock and mount: t_log = t_video + offset_s + drift (t_video - mid_s)."""

    offset_s: float
    drift: float
    mid_s: float
    R_cam_gyro: Rotation
    improper: bool
    covariance: Float
    """(3, 3) sum of camera rate times body rate transposed."""
    score: float
    """Correlation, 0 to 1."""


@dataclass(frozen=True, slots=True)
class _Window:
    """A part of the video on the grid of the log."""

    start: int
    """Place of its first frame at lag 0."""
    rate: Float
    """(cells, 3) the camera's rates less their mean; zero between frames."""
    frames: int
    energy: float
    centre_s: float


@dataclass(frozen=True, slots=True)
class _Search:
    """The windows of a video and the log that they are compared with, on one grid."""

    windows: list[_Window]
    body: Float
    """(n, 3) rates of the log."""
    sums: Float
    """(n + 1, 4) running sums of these rates and of their squared length."""
    lags: range
    """In steps of the grid."""
    lag_s: float
    """Step of the grid."""


def find_seeds(
    rate_cam: Float,
    time_s: Float,
    log: GyroLog,
    step_s: float,
    *,
    max_drift: float,
    offset_range_s: tuple[float, float] | None,
    count: int = 4,
) -> list[Seed]:
    """Return the best distinct seeds, best first, each twice where the motion does not tell handedness. `rate_cam` (k,
    3) at `time_s` (k,) are the camera's mean rates over `step_s`.

    Score: nuclear norm, which does not depend on the axes, of the summed cross-covariance over the product of both
    energies. The mean of each window is removed, against bias and slow parallax. Windows are shifted along every drift
    before they are summed. Raises SyncError where log and video cannot overlap.
    """
    search = _prepare(rate_cam, time_s, log, step_s, offset_range_s)
    centre_s = np.array([window.centre_s for window in search.windows])
    mid_s, drifts = float(centre_s.mean()), _drift_grid(centre_s, search.lag_s, max_drift)
    shifts = np.round(np.outer(drifts, centre_s - mid_s) / search.lag_s).astype(int)
    lags, crosses, norms = _best_lags(search, shifts, CANDIDATES_MAX // len(drifts) + 20)
    scores = np.linalg.svd(crosses, compute_uv=False).sum(axis=-1) / norms
    seeds: list[Seed] = []
    for at in zip(*np.unravel_index(np.argsort(-scores, axis=None, kind="stable"), scores.shape), strict=True):
        offset, drift = float(lags[at] * search.lag_s), float(drifts[at[0]])
        cross, score = crosses[at], float(scores[at])
        if all(abs(offset - seed.offset_s) > SEED_DISTANCE_MIN_S for seed in seeds):
            seeds += [Seed(offset, drift, mid_s, align(cross, m), m, cross, score) for m in handedness(cross)]
        if len(seeds) >= count:
            break
    return seeds


def _prepare(
    rate_cam: Float, time_s: Float, log: GyroLog, step_s: float, offset_range_s: tuple[float, float] | None
) -> _Search:
    middle = time_s[len(time_s) // 2]  # not the mean: where the clock jumps there is no frame
    inside = np.abs(time_s - middle) <= SEARCH_SPAN_S / 2
    rate_cam, time_s = rate_cam[inside], time_s[inside]
    h = float(np.clip(step_s / 4, 0.004, 0.02))
    members = _select_windows(rate_cam, time_s)
    _check_span(log, h, len(members))
    body, start_s = _resampled_rates(log, h, step_s)
    low, high = offset_range_s or (
        start_s - time_s[-1] * 0.6,
        start_s + len(body) * h - time_s[0] - 0.4 * (time_s[-1] - time_s[0]),
    )
    lags = range(int(np.floor(low / h)), int(np.ceil(high / h)) + 1)
    if len(lags) < 2 or not members:
        raise SyncError(f"{log.source}: log and video cannot overlap in time, or the video has no motion to compare")
    sums = np.zeros((len(body) + 1, 4))
    sums[1:, :3], sums[1:, 3] = body, np.einsum("ij,ij->i", body, body)
    windows = [_window(rate_cam[w], time_s[w], start_s, h) for w in members]
    return _Search(windows, body, np.cumsum(sums, axis=0, out=sums), lags, h)


def _window(rate_cam: Float, time_s: Float, start_s: float, h: float) -> _Window:
    place, centred = np.round((time_s - start_s) / h).astype(int), rate_cam - rate_cam.mean(axis=0)
    rate = np.zeros((place[-1] - place[0] + 1, 3))
    np.add.at(rate, place - place[0], centred)
    return _Window(int(place[0]), rate, len(time_s), float(np.sum(centred**2)), float(time_s.mean()))


def _check_span(log: GyroLog, h: float, windows: int) -> None:
    """Raise SyncError where a search through the whole log would take too long."""
    span_s, most_s = float(log.time_s[-1] - log.time_s[0]), CORRELATION_CELLS_MAX * h / max(windows, 1)
    if span_s > most_s:
        raise SyncError(
            f"{log.source}: the log lasts {span_s / 3600:.3g} h, but at most {most_s / 3600:.3g} h can be searched "
            "for this video; cut the log to the time of the recording"
        )


def _resampled_rates(log: GyroLog, h: float, step_s: float) -> tuple[Float, float]:
    """Return the log's rates (n, 3) every `h` seconds, each the mean over `step_s`, as between two frames; and the
    time of the first."""
    t = np.arange(log.time_s[0], log.time_s[-1], h)
    body = np.empty((len(t), 3))
    for first in range(0, len(t), BLOCK_LAGS):
        start_s, end_s = (t[first : first + BLOCK_LAGS] + side * step_s / 2 for side in (-1, 1))
        low, high = np.searchsorted(log.time_s, (start_s[0], end_s[-1]))
        near = slice(max(low - 1, 0), high + 1)
        body[first : first + BLOCK_LAGS] = integrals(log.time_s[near], log.gyro_rad_s[near], start_s, end_s) / step_s
    return body, float(t[0])


def _select_windows(rate_cam: Float, time_s: Float) -> list[Int]:
    """Return the indices of at most WINDOWS_MAX windows, those with the most motion."""
    number = ((time_s - time_s[0]) / WINDOW_S).astype(int)
    members = [np.flatnonzero(number == k) for k in range(number[-1] + 1)]
    members = [w for w in members if len(w) >= 8] or ([np.arange(len(time_s))] if len(time_s) >= 8 else [])
    members.sort(key=lambda w: -float(rate_cam[w].var(axis=0).sum()))
    return members[:WINDOWS_MAX]


def _drift_grid(centre_s: Float, lag_s: float, max_drift: float) -> Float:
    """Return drifts at which each window moves by at most two lags from one to the next."""
    side = int(np.ceil(max_drift * float(np.ptp(centre_s)) / 2 / (2 * lag_s)))
    return np.linspace(-max_drift, max_drift, 2 * side + 1) if side else np.zeros(1)


def _best_lags(search: _Search, shifts: Int, count: int) -> tuple[Int, Float, Float]:
    """Return for each drift the k <= `count` lags (drifts, k) with the largest Frobenius norm of the correlation, their
    cross-covariances (drifts, k, 3, 3) and the products of both norms (drifts, k).

    `shifts` (drifts, windows) are the lags by which each drift moves each window.
    """
    visual, margin = sum(window.energy for window in search.windows), int(np.abs(shifts).max())
    spaced = np.array(search.lags[:: len(search.lags) // BLOCK_LAGS + 1])
    floor = 0.05 * float(np.median(sum(_log_energies(search, window, spaced) for window in search.windows))) + 1e-12
    best = [(np.zeros(0, np.int64), np.zeros((0, 9)), np.zeros(0))] * len(shifts)
    for first in range(search.lags.start, search.lags.stop, BLOCK_LAGS):
        lags = np.arange(first, min(first + BLOCK_LAGS, search.lags.stop))
        wide = np.arange(first - margin, lags[-1] + margin + 1)
        crosses = [_cross_covariances(search.body, window, int(wide[0]), len(wide)) for window in search.windows]
        energies = [_log_energies(search, window, wide) for window in search.windows]
        for drift, starts in enumerate(shifts + margin):
            cross = _shifted_sum(crosses, starts, len(lags)).T
            norm = np.sqrt(visual * np.maximum(_shifted_sum(energies, starts, len(lags)), floor))
            found = _largest(lags, cross, norm, count)
            lag, cross, norm = (np.concatenate(both) for both in zip(best[drift], found, strict=True))
            best[drift] = _largest(lag, cross, norm, count)
    lag, cross, norm = (np.stack(parts) for parts in zip(*best, strict=True))
    return lag, cross.reshape(len(shifts), -1, 3, 3), norm


def _largest(lags: Int, cross: Float, norm: Float, count: int) -> tuple[Int, Float, Float]:
    rough = np.einsum("ij,ij->i", cross, cross) / norm**2
    kept = np.argpartition(-rough, min(count, len(lags)) - 1)[:count]
    return lags[kept], cross[kept], norm[kept]


def _shifted_sum(parts: list[Float], starts: Int, length: int) -> Float:
    total = np.zeros((*parts[0].shape[:-1], length))
    for part, start in zip(parts, starts, strict=True):
        total += part[..., start : start + length]
    return total


def _cross_covariances(body: Float, window: _Window, first_lag: int, lags: int) -> Float:
    """Return the sum over t of rate_cam(t) body(t + lag)', (9, lags), by FFT; the log is zero beyond its ends."""
    start, length = window.start + first_lag, lags + len(window.rate) - 1
    size = min(odd << ((length - 1) // odd).bit_length() for odd in (1, 3, 5, 9))  # quick for an FFT
    low, high = np.clip((start, start + length), 0, len(body))
    segment = np.zeros((3, size))
    if high > low:
        segment[:, low - start : high - start] = body[low:high].T
    kernel = np.conj(rfft(window.rate.T, size))
    return np.asarray(irfft(kernel[:, None] * rfft(segment), size)).reshape(9, size)[:, :lags]


def _log_energies(search: _Search, window: _Window, lags: Int) -> Float:
    """Return the variance of the log over the window times the number of frames, per lag; zero beyond the log."""
    first, cells = window.start + lags, len(window.rate)
    span = search.sums.take(first + cells, axis=0, mode="clip") - search.sums.take(first, axis=0, mode="clip")
    return np.asarray((span[:, 3] - np.einsum("ij,ij->i", span[:, :3], span[:, :3]) / cells) * window.frames / cells)
