"""Find initial time offsets and clock drifts ("seeds") by cross-correlating visual and logged angular rates.

The sensor's axes are not known yet, so each offset gets the full 3x3 cross-covariance of both rates. Its nuclear norm
(the sum of its singular values) is the covariance under the best rotation or reflection between them.

The video is cut into short windows, within which drift is negligible. Each is correlated with the log by FFT, on an
even time grid; a lag is an offset in steps of that grid. To try a drift, the windows' results are shifted against each
other and summed. The energy of a signal is its sum of squares after its mean is removed. In this module, a cell is
one step of the time grid, and `log` in a name is the gyro log.
"""

from dataclasses import dataclass, replace

import numpy as np
from numpy.fft import irfft, rfft
from scipy.spatial.transform import Rotation

from stabilize.gyro.arrays import cross
from stabilize.gyro.errors import SyncError
from stabilize.gyro.log import Float, GyroLog

from .axes import align, handedness
from .integrate import integrals
from .slow_logs import SPLINE_ORDER, with_more_samples
from .tracks import Int

# Duration of a window. A drift of 1 % shifts its ends by 30 ms, which is less than the correlation time of the motion.
WINDOW_S = 3.0
WINDOWS_MAX = 40  # largest number of windows that are correlated
WINDOW_PAIRS_MIN = 8  # windows with fewer measured frame pairs are not used
SEARCH_SPAN_S = 120.0  # duration of video that is used; more would need too fine a grid of drifts
SEED_DISTANCE_MIN_S = 0.3  # offsets that are closer than this belong to the same correlation peak
CANDIDATES_MAX = 400  # approximate number of combinations of lag and drift that are scored exactly
CORRELATION_CELLS_MAX = 50_000_000  # limit on lags times windows: two or three hours of log for a long video
BLOCK_LAGS = 1 << 14  # number of lags that are searched at once, so that memory does not grow with the log
_EXTRA_CANDIDATES_PER_DRIFT = 20  # lags that are scored for each drift in addition to its part of CANDIDATES_MAX
_LAGS_PER_FRAME = 4  # steps of the time grid in one frame interval
_LAG_RANGE_S = 0.004, 0.02  # bounds on the step of that grid
OVERLAP_FRACTION_MIN = 0.4  # by default, offsets are tried at which about this fraction of the video overlaps the log
_ENERGY_FLOOR_FRACTION = 0.05  # lower bound of the log's energy, as a fraction of its median over the lags


@dataclass(frozen=True, slots=True)
class Seed:
    """A starting point for the synchronisation, with the clock t_log = t_video + offset_s + drift (t_video - mid_s)."""

    offset_s: float
    drift: float
    mid_s: float
    """The video time at which `offset_s` holds."""
    R_cam_gyro: Rotation
    """The rotation from the sensor's axes to the camera's that best aligns both rates."""
    improper: bool
    """Whether the log's axes are mirrored, so that its rates must be negated before that rotation."""
    covariance: Float
    """(3, 3) sum over time of the outer product of the visual and the logged rate."""
    score: float
    """Correlation, 0 to 1."""


@dataclass(frozen=True, slots=True)
class _Window:
    """The visual angular rates of one window, placed on the time grid of the search."""

    start: int
    """Grid index of its first rate at lag 0."""
    rate: Float
    """(cells, 3) rates minus their mean, which removes bias and slow parallax; zero in the cells between frames."""
    frames: int
    energy: float
    centre_s: float


@dataclass(frozen=True, slots=True)
class _Search:
    """The windows of a video and the log that they are compared with, on one grid."""

    windows: list[_Window]
    log_rate: Float
    """(n, 3) rates of the log."""
    sums: Float
    """(n + 1, 4) running sums of these rates and of their squared length."""
    lags: range
    """The offsets to try, in steps of the grid."""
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
    mount: Float | None = None,
) -> list[Seed]:
    """Return the highest distinct correlation peaks, best first.

    A peak appears twice, with mirrored and unmirrored axes, if the motion cannot tell them apart.

    Args:
        rate_cam: (k, 3) visual angular rates in rad/s, in camera axes.
        time_s: (k,) their video times.
        log: The gyro log.
        step_s: The frame interval, over which each visual rate is a mean.
        max_drift: Largest relative clock drift to try.
        offset_range_s: Bounds of the offset; None tries all at which about 40 % of the video or more overlaps the log.
        count: The search ends when it has this many seeds.
        mount: (3, 3) matrix from the log's axes to the camera's, if it is known.

    Raises:
        SyncError: Log and video cannot overlap, or the log is too long to search.
    """
    search = _prepare_search(rate_cam, time_s, log, step_s, offset_range_s)
    centre_s = np.array([window.centre_s for window in search.windows])
    mid_s, drifts = float(centre_s.mean()), _drift_grid(centre_s, search.lag_s, max_drift)
    shifts = np.round(np.outer(drifts, centre_s - mid_s) / search.lag_s).astype(int)
    lags, covariances, norms = _best_lags(search, shifts, CANDIDATES_MAX // len(drifts) + _EXTRA_CANDIDATES_PER_DRIFT)
    if mount is None:
        scores = np.linalg.svd(covariances, compute_uv=False).sum(axis=-1) / norms
    else:
        scores = np.maximum(np.sum(covariances * mount, axis=(-2, -1)) / norms, 1e-6)
    # The log's energy is taken over all cells, not only at the measured frames, so a quotient can exceed 1. Scaling,
    # unlike clipping, keeps the ratio between the best offset and its rivals.
    scores /= max(1.0, float(scores.max()))
    seeds: list[Seed] = []
    for index in zip(*np.unravel_index(np.argsort(-scores, axis=None, kind="stable"), scores.shape), strict=True):
        offset, drift = float(lags[index] * search.lag_s), float(drifts[index[0]])
        covariance, score = covariances[index], float(scores[index])
        if all(abs(offset - seed.offset_s) > SEED_DISTANCE_MIN_S for seed in seeds):
            seeds += [
                Seed(offset, drift, mid_s, align(covariance, improper), improper, covariance, score)
                for improper in (handedness(covariance) if mount is None else [bool(np.linalg.det(mount) < 0)])
            ]
        if len(seeds) >= count:
            break
    return seeds


def _prepare_search(
    rate_cam: Float, time_s: Float, log: GyroLog, step_s: float, offset_range_s: tuple[float, float] | None
) -> _Search:
    """Choose the time grid and the range of lags, and resample the log and the video's windows to that grid."""
    middle = time_s[len(time_s) // 2]  # the mean could fall into a jump of the timestamps
    inside = np.abs(time_s - middle) <= SEARCH_SPAN_S / 2
    rate_cam, time_s = rate_cam[inside], time_s[inside]
    lag_s = float(np.clip(step_s / _LAGS_PER_FRAME, *_LAG_RANGE_S))
    window_indices = _select_windows(rate_cam, time_s)
    _check_span(log, lag_s, len(window_indices))
    log_rate, start_s = _resampled_rates(log, lag_s, step_s)
    overlap_min_s = OVERLAP_FRACTION_MIN * (time_s[-1] - time_s[0])
    end_s = start_s + len(log_rate) * lag_s
    low, high = offset_range_s or (start_s - time_s[-1] + overlap_min_s, end_s - time_s[0] - overlap_min_s)
    lags = range(int(np.floor(low / lag_s)), int(np.ceil(high / lag_s)) + 1)
    if len(lags) < 2 or not window_indices:
        raise SyncError(f"{log.source}: log and video cannot overlap in time, or the video has no motion to compare")
    sums = np.zeros((len(log_rate) + 1, 4))
    sums[1:, :3], sums[1:, 3] = log_rate, np.einsum("ij,ij->i", log_rate, log_rate)
    windows = [_make_window(rate_cam[indices], time_s[indices], start_s, lag_s) for indices in window_indices]
    return _Search(windows, log_rate, np.cumsum(sums, axis=0, out=sums), lags, lag_s)


def _make_window(rate_cam: Float, time_s: Float, start_s: float, lag_s: float) -> _Window:
    """Put visual rates into the nearest cells of the grid that starts at `start_s` and has the step `lag_s`."""
    cell, centred = np.round((time_s - start_s) / lag_s).astype(int), rate_cam - rate_cam.mean(axis=0)
    rate = np.zeros((cell[-1] - cell[0] + 1, 3))
    np.add.at(rate, cell - cell[0], centred)
    return _Window(int(cell[0]), rate, len(time_s), float(np.sum(centred**2)), float(time_s.mean()))


def _check_span(log: GyroLog, lag_s: float, windows: int) -> None:
    """Raise SyncError where a search through the whole log would take too long."""
    span_s, span_max_s = float(log.time_s[-1] - log.time_s[0]), CORRELATION_CELLS_MAX * lag_s / max(windows, 1)
    if span_s > span_max_s:
        raise SyncError(
            f"{log.source}: the log lasts {span_s / 3600:.3g} h, but at most {span_max_s / 3600:.3g} h can be "
            "searched for this video; cut the log to the time of the recording"
        )


def _resampled_rates(log: GyroLog, lag_s: float, step_s: float) -> tuple[Float, float]:
    """Resample the log's rates every `lag_s` seconds, and return them (n, 3) with the time of the first.

    Each is averaged over the frame interval `step_s`, like a rate that is measured between two frames. A slow log
    is upsampled as for the fit. Otherwise fast shake is flattened most at the true offset, and a side lobe of the
    correlation, half a period away and with negated axes, can be the highest peak.
    """
    t = np.arange(log.time_s[0], log.time_s[-1], lag_s)
    log_rate = np.empty((len(t), 3))
    for first in range(0, len(t), BLOCK_LAGS):
        start_s, end_s = (t[first : first + BLOCK_LAGS] + side * step_s / 2 for side in (-1, 1))
        low, high = np.searchsorted(log.time_s, (start_s[0], end_s[-1]))
        near = slice(max(low - SPLINE_ORDER, 0), high + SPLINE_ORDER)
        part = replace(log, time_s=log.time_s[near], gyro_rad_s=log.gyro_rad_s[near], accel_m_s2=None)
        part = with_more_samples(part)
        log_rate[first : first + BLOCK_LAGS] = integrals(part.time_s, part.gyro_rad_s, start_s, end_s) / step_s
    return log_rate, float(t[0])


def _select_windows(rate_cam: Float, time_s: Float) -> list[Int]:
    """Cut the video into windows, and return the indices of the rates in each of those with the most motion."""
    window_number = ((time_s - time_s[0]) / WINDOW_S).astype(int)
    window_indices = [np.flatnonzero(window_number == k) for k in range(window_number[-1] + 1)]
    window_indices = [indices for indices in window_indices if len(indices) >= WINDOW_PAIRS_MIN] or (
        [np.arange(len(time_s))] if len(time_s) >= WINDOW_PAIRS_MIN else []
    )
    window_indices.sort(key=lambda indices: -float(rate_cam[indices].var(axis=0).sum()))
    return window_indices[:WINDOWS_MAX]


def _drift_grid(centre_s: Float, lag_s: float, max_drift: float) -> Float:
    """Return the drifts to try, spaced so that no window moves by more than two lags from one to the next."""
    largest_shift_s = max_drift * float(np.ptp(centre_s)) / 2
    drifts_per_sign = int(np.ceil(largest_shift_s / (2 * lag_s)))
    return np.linspace(-max_drift, max_drift, 2 * drifts_per_sign + 1) if drifts_per_sign else np.zeros(1)


def _best_lags(search: _Search, shifts: Int, count: int) -> tuple[Int, Float, Float]:
    """Preselect the k <= `count` most promising lags for each drift.

    `shifts` (drifts, windows) holds the number of lags by which each drift moves each window.

    Returns:
        The lags (drifts, k), their cross-covariances (drifts, k, 3, 3), and the normalisers (drifts, k) that turn these
            into correlations: the square root of the product of both energies.
    """
    visual_energy, margin = sum(window.energy for window in search.windows), int(np.abs(shifts).max())
    sampled_lags = np.array(search.lags[:: len(search.lags) // BLOCK_LAGS + 1])
    # Without a floor, a part of the log in which the sensor rests could correlate by chance.
    median_energy = float(np.median(sum(_log_energies(search, window, sampled_lags) for window in search.windows)))
    energy_floor = _ENERGY_FLOOR_FRACTION * median_energy + 1e-12
    best = [(np.zeros(0, np.int64), np.zeros((0, 9)), np.zeros(0))] * len(shifts)
    for first in range(search.lags.start, search.lags.stop, BLOCK_LAGS):
        lags = np.arange(first, min(first + BLOCK_LAGS, search.lags.stop))
        padded_lags = np.arange(first - margin, lags[-1] + margin + 1)
        covariances = [
            _cross_covariances(search.log_rate, window, int(padded_lags[0]), len(padded_lags))
            for window in search.windows
        ]
        energies = [_log_energies(search, window, padded_lags) for window in search.windows]
        for drift, starts in enumerate(shifts + margin):
            covariance = _shifted_sum(covariances, starts, len(lags)).T
            norm = np.sqrt(visual_energy * np.maximum(_shifted_sum(energies, starts, len(lags)), energy_floor))
            found = _keep_strongest(lags, covariance, norm, count)
            lag, covariance, norm = (np.concatenate(both) for both in zip(best[drift], found, strict=True))
            best[drift] = _keep_strongest(lag, covariance, norm, count)
    lag, covariance, norm = (np.stack(parts) for parts in zip(*best, strict=True))
    return lag, covariance.reshape(len(shifts), -1, 3, 3), norm


def _keep_strongest(lags: Int, covariance: Float, norm: Float, count: int) -> tuple[Int, Float, Float]:
    """Keep the `count` lags with the highest correlation, given their flattened cross-covariances (k, 9)."""
    score = _nuclear_norms(covariance.T.reshape(3, 3, -1)) / norm
    kept = np.argpartition(-score, min(count, len(lags)) - 1)[:count]
    return lags[kept], covariance[kept], norm[kept]


def _nuclear_norms(matrices: Float) -> Float:
    """Return the sums of the singular values of matrices (3, 3, k) within 1 %, many times faster than an SVD.

    With that sum s and the sum p of their pairwise products, s² = |M|² + 2 p and p² = |cof M|² + 2 s |det M|. The
    Frobenius norm |M| alone would favour a chance match about one axis over a true match about all three.
    """
    cofactors = cross(matrices[:, [1, 2, 0]], matrices[:, [2, 0, 1]])
    squared_norm, squared_cofactor_norm = (np.einsum("ijk,ijk->k", one, one) for one in (matrices, cofactors))
    determinant = np.abs(np.einsum("ik,ik->k", matrices[:, 0], cofactors[:, 0]))
    total = np.sqrt(squared_norm)
    for _ in range(2):
        total = np.sqrt(squared_norm + 2 * np.sqrt(squared_cofactor_norm + 2 * total * determinant))
    return np.asarray(total)


def _shifted_sum(parts: list[Float], starts: Int, length: int) -> Float:
    """Sum slices of `length` along the last axis of several arrays, each from its own start index."""
    total = np.zeros((*parts[0].shape[:-1], length))
    for part, start in zip(parts, starts, strict=True):
        total += part[..., start : start + length]
    return total


def _cross_covariances(log_rate: Float, window: _Window, first_lag: int, lags: int) -> Float:
    """Return the flattened cross-covariance (9, lags) of a window with the log, which is zero beyond its ends."""
    start, length = window.start + first_lag, lags + len(window.rate) - 1
    size = min(odd << ((length - 1) // odd).bit_length() for odd in (1, 3, 5, 9))  # a length with small prime factors
    low, high = np.clip((start, start + length), 0, len(log_rate))
    segment = np.zeros((3, size))
    segment[:, low - start : high - start] = log_rate[low:high].T
    kernel = np.conj(rfft(window.rate.T, size))
    return np.asarray(irfft(kernel[:, None] * rfft(segment), size)).reshape(9, size)[:, :lags]


def _log_energies(search: _Search, window: _Window, lags: Int) -> Float:
    """Return the energy of the log under the window at each lag, scaled to the window's number of frames."""
    first, cells = window.start + lags, len(window.rate)
    totals = search.sums.take(first + cells, axis=0, mode="clip") - search.sums.take(first, axis=0, mode="clip")
    rate_sum, square_sum = totals[:, :3], totals[:, 3]
    energy = square_sum - np.einsum("ij,ij->i", rate_sum, rate_sum) / cells
    return np.asarray(energy * window.frames / cells)
