"""Optical image stabilisation: the shift of the stabilising lens, from its log or estimated from the video."""

from __future__ import annotations

from dataclasses import dataclass, fields, replace

import numpy as np
from numpy.typing import NDArray

from stabilize_gyro.log import OIS_COUNTS_PER_FRAME, Float, GyroLog, OisLog

from .model import Camera, Observations, normals
from .problem import SyncSettings, normalize_points, observe_during, turning_during
from .residuals import residual_px
from .result import SyncResult
from .slow_logs import with_more_samples
from .smoothing import running_mean
from .sync import synchronize
from .tracks import Int, Tracks
from .translation import loss_weight
from .turning import BLUR_S

REPEAT_STEP_MAX = 0.4  # of the usual step: a sample that follows sooner is the same one
PASSES_MAX, SETTLED_S = 4, 2e-4  # of removal and synchronisation; the change of the offset at which they end
DELAY_SPREAD_MAX_S = 1e-3  # above it, the stated frame times are not those of the video
# Thresholds of an estimated shift, set on generated clips with a known lens shift.
SHIFT_MAX_SHARE = 0.03  # of the frame's long side; phones reach about as much
HIGH_PASS_WINDOW_S = 3.0  # the lens returns to its centre; slower residuals are parallax
GAIN_MIN = 0.3  # share of the residual removed from held-out matches
SPREAD_MAX = 1.5  # residual along the shift over residual across it; parallax, unlike a shift, depends on depth
IRLS_ITERATIONS = 8
READOUT_PASSES = 2
SPLINE_MARGIN_KNOTS = 8  # knots beyond the requested times on which a cubic spline still depends noticeably


@dataclass(frozen=True, slots=True)
class LensShift:
    """The shift of the principal point by optical stabilisation, over video time."""

    time_s: Float
    """(n,) video times, in seconds."""
    shift_px: Float
    """(n, 2) shift (x, y) from the centre of the frame, in pixels."""
    helps: bool
    """Whether the shift is reliable enough to use."""
    gain: float
    """Fraction of the residual that the shift removes from held-out matches; 1 for a logged shift."""
    spread: float
    """Residual along the shift divided by the residual across it; 1 for a logged shift."""
    rms_px: float
    """RMS of the shift, in pixels."""

    def at(self, t_video_s: Float) -> Float:
        """Return the shift (m, 2) in pixels at video times: constant beyond the ends, zero unless it helps."""
        if not self.helps:
            return np.zeros((len(t_video_s), 2))
        from scipy.interpolate import CubicSpline  # loaded on demand: it takes time

        t = np.clip(t_video_s, self.time_s[0], self.time_s[-1])
        first, last = np.searchsorted(self.time_s, (t.min(), t.max())) if len(t) else (0, 0)
        span = slice(
            max(int(first) - SPLINE_MARGIN_KNOTS, 0), int(last) + SPLINE_MARGIN_KNOTS
        )  # a log can last an hour
        return np.asarray(CubicSpline(self.time_s[span], self.shift_px[span])(t))


@dataclass(frozen=True, slots=True)
class SyncWithOis(SyncResult):
    """The synchronisation of a log that has an OIS log and frame times."""

    gyro_delay_s: float = 0.0
    """By which the rates lag behind the frame times and the OIS log: the gyroscope filters its signal."""


def logged_shift(ois: OisLog, sync: SyncResult, width: int, height: int) -> LensShift:
    """Convert logged lens positions to pixels and video time, as in DVS (Shi et al. 2022).

    Args:
        ois: The lens positions, from `GyroLog.ois`.
        sync: The synchronisation of the gyroscope log.
        width: Frame width in pixels.
        height: Frame height in pixels.

    Returns:
        The shift of the principal point.
    """
    delay_s = sync.gyro_delay_s if isinstance(sync, SyncWithOis) else 0.0
    return _scaled_shift(sync.video_time(ois.time_s + delay_s), ois.shift, width, height)


def _scaled_shift(time_s: Float, counts: Float, width: int, height: int) -> LensShift:
    """Return the shift of samples (n, 2) at video times (n,).

    Android reports the samples frame by frame, and repeats one from the frame before with a slightly different
    timestamp. A spline through both would come to a halt there, so samples that nearly coincide are averaged.
    """
    step_s = np.diff(time_s)
    first = np.flatnonzero(np.append(True, step_s > REPEAT_STEP_MAX * np.quantile(step_s, 0.75)))
    merged = np.add.reduceat(np.column_stack([time_s, counts]), first) / np.diff(first, append=len(time_s))[:, None]
    shift = merged[:, 1:] * (np.array([width, height]) / OIS_COUNTS_PER_FRAME)
    return LensShift(merged[:, 0], shift, True, 1.0, 1.0, float(np.sqrt(np.mean(np.sum(shift**2, axis=1)))))


def remove_lens_shift(tracks: Tracks, lens: LensShift, sync: SyncResult) -> Tracks:
    """Subtract a lens shift from feature matches, so that synchronisation does not mistake it for parallax.

    Args:
        tracks: Feature matches of the video.
        lens: The shift, from `logged_shift` or `estimate_shift`.
        sync: The synchronisation, which supplies the readout time and direction.

    Returns:
        The matches as a camera without optical stabilisation would have seen them.
    """
    return _without_shift(tracks, lens, sync.readout_s, sync.readout_axis)


def _without_shift(tracks: Tracks, lens: LensShift, readout_s: float, readout_axis: str) -> Tracks:
    axis, length = (0, tracks.width) if readout_axis == "columns" else (1, tracks.height)

    def compensate(px: Float, frame: Int) -> Float:
        line = px[:, axis] / max(length - 1, 1) - 0.5
        return px - lens.at(tracks.time_s[frame] + readout_s * line)

    return replace(
        tracks, prev_px=compensate(tracks.prev_px, tracks.pair), next_px=compensate(tracks.next_px, tracks.pair + 1)
    )


def synchronize_with_ois(tracks: Tracks, log: GyroLog, settings: SyncSettings | None = None) -> SyncResult:
    """Synchronise a log after removing its logged lens shift from the matches.

    Optical stabilisation biases the offset and the readout time by milliseconds, and removing a shift with that timing
    error leaves most of the bias. The shift is therefore aligned by the log's frame times. If there are none, or the
    video starts later, removal and synchronisation alternate until they agree.

    Args:
        tracks: Feature matches of the video.
        log: The gyroscope log. If it has no lens positions, this function is the same as `synchronize`.
        settings: Prior knowledge of the parameters; None for the defaults.

    Returns:
        The estimates and their standard errors.

    Raises:
        SyncError: There are too few matches, or the log and the video cannot overlap in time.
    """
    if log.ois is None:
        return synchronize(tracks, log, settings)
    size = tracks.width, tracks.height
    if log.frame_time_s is not None:
        shift = _scaled_shift(log.ois.time_s - log.frame_time_s[0], log.ois.shift, *size)
        readout = (log.column_readout_s, "columns") if log.column_readout_s else (log.readout_s or 0.0, "rows")
        sync = synchronize(_without_shift(tracks, shift, *readout), log, settings)
        if sync.accepted and abs(sync.offset_s - log.frame_time_s[0]) < tracks.interval_s / 2:
            return _with_gyro_delay(sync, tracks, log)
    sync = synchronize(tracks, log, settings)
    for done in range(PASSES_MAX if sync.accepted else 0):
        # The first offset may be nearer to another frame's time than to the right one.
        shift = logged_shift(log.ois, _with_gyro_delay(sync, tracks, log) if done else sync, *size)
        readout_s = (log.column_readout_s if sync.readout_axis == "columns" else log.readout_s) or sync.readout_s
        before, sync = sync, synchronize(_without_shift(tracks, shift, readout_s, sync.readout_axis), log, settings)
        if not sync.accepted or abs(sync.offset_s - before.offset_s) < SETTLED_S:
            break
    return _with_gyro_delay(sync, tracks, log)


def _with_gyro_delay(sync: SyncResult, tracks: Tracks, log: GyroLog) -> SyncResult:
    """Add how much later than their stated times the frames fit the rates, if that is the same for all of them."""
    stated_s = log.frame_time_s
    if stated_s is None:
        return sync
    found_s = sync.log_time(tracks.time_s)
    delay_s = found_s - stated_s[np.searchsorted((stated_s[1:] + stated_s[:-1]) / 2, found_s)]
    usual_s = float(np.median(delay_s))
    if np.median(np.abs(delay_s - usual_s)) > DELAY_SPREAD_MAX_S:
        return sync
    values = {field.name: getattr(sync, field.name) for field in fields(SyncResult)}
    return SyncWithOis(**values, gyro_delay_s=usual_s)


def estimate_shift(tracks: Tracks, log: GyroLog, sync: SyncResult, settings: SyncSettings | None = None) -> LensShift:
    """Estimate an unlogged lens shift from the image motion that the log's rotation does not explain.

    A robust shift and a scale, which absorbs forward motion, are fitted to each frame pair. The shifts are accumulated
    and high-pass filtered.

    Args:
        tracks: Feature matches of the video.
        log: The gyroscope log.
        sync: Its synchronisation.
        settings: The priors of that synchronisation; None for the defaults.

    Returns:
        The shift. `helps` is false if it does not generalise to held-out matches, exceeds the range of a lens, or looks
            like parallax.
    """
    obs, residual_2d = _rotation_residuals(tracks, log, sync, settings or SyncSettings())
    subset = np.asarray(np.random.default_rng(0).random(residual_2d.shape[1]) < 0.5)
    step = _shift_steps(obs, residual_2d, np.ones(residual_2d.shape[1]))
    gain = _held_out_gain(obs, residual_2d, subset)
    spread = _spread(residual_2d - obs.pairs.spread(step), obs.pairs.spread(step))
    time_s, shift = _accumulate_steps(obs, step.T, tracks.interval_s)
    line_time_s = obs.time_s + sync.readout_s * obs.line[int(sync.readout_axis == "columns")]
    for _ in range(READOUT_PASSES if gain > GAIN_MIN else 0):
        # The lens moves on during the readout. Refer each match to the middle line by the shift found so far.
        lens = LensShift(time_s, shift, True, gain, spread, 0.0)
        prev, next_ = (lens.at(line) - lens.at(middle) for line, middle in zip(line_time_s, obs.time_s, strict=True))
        step = _shift_steps(obs, residual_2d - (next_ - prev).T, np.ones(residual_2d.shape[1]))
        time_s, shift = _accumulate_steps(obs, step.T, tracks.interval_s)
    largest = float(np.abs(shift).max()) if len(shift) else 0.0
    helps = gain > GAIN_MIN and spread < SPREAD_MAX and largest < SHIFT_MAX_SHARE * max(tracks.width, tracks.height)
    return LensShift(time_s, shift, helps, gain, spread, float(np.sqrt(np.mean(np.sum(shift**2, axis=1)))))


def _rotation_residuals(
    tracks: Tracks, log: GyroLog, sync: SyncResult, settings: SyncSettings
) -> tuple[Observations, Float]:
    """Return the matches and the displacement (2, k) in pixels that rotation leaves."""
    points = normalize_points(tracks, settings)
    columns = sync.readout_axis == "columns"
    sign = -1 if sync.improper else 1
    camera = Camera(
        sync.offset_s + sync.drift * sync.mid_s,
        sync.drift,
        sync.R_cam_gyro,
        sign * sync.bias_rad_s,
        float(np.log(sync.focal_px / points.focal_px)),
        np.array([0.0, sync.readout_s] if columns else [sync.readout_s, 0.0]),
        sync.k1,
        sync.mid_s,
        sync.blur_s2 / BLUR_S**2,
    )
    log = with_more_samples(log)  # as `synchronize` does
    obs = observe_during(points, log, camera)
    turned = turning_during(log, sync.improper, camera.log_time(obs.time_s[[0, 1], [0, -1]]))
    return obs, residual_px(normals(obs, turned, camera), None)


def _shift_steps(obs: Observations, residual_2d: Float, weight: Float) -> Float:
    """Return the change of the shift (2, pairs) from frame to frame: a robust fit of shift + scale * position per
    pair."""
    design = np.zeros((3, *residual_2d.shape))
    design[0, 0] = design[1, 1] = 1
    design[2] = obs.flat[:, 0]
    squares = np.einsum("prk,qrk->pqk", design, design)
    products = np.einsum("prk,rk->pk", design, residual_2d)
    solution: Float = np.zeros((3, len(obs.pairs)))
    weights = weight
    for _ in range(IRLS_ITERATIONS):
        A = np.moveaxis(obs.pairs.sum(squares * weights), -1, 0)
        b = obs.pairs.sum(products * weights).T
        solution = np.asarray(np.linalg.solve(A + 1e-6 * np.eye(3), b[..., None])[..., 0].T, float)
        left = residual_2d - np.einsum("prk,pk->rk", design, obs.pairs.spread(solution))
        square = np.sum(left**2, axis=0)
        sigma = 0.85 * float(np.sqrt(np.median(square[weight > 0])))
        weights = weight * loss_weight(square, max(sigma, 1e-6))
    return solution[:2]


def _held_out_gain(obs: Observations, residual_2d: Float, subset: NDArray[np.bool_]) -> float:
    """Return the share of the median residual of one half of the matches that a shift from the other half removes."""
    step = _shift_steps(obs, residual_2d, np.where(subset, 1.0, 1e-12))
    before = np.median(np.hypot(*residual_2d[:, ~subset]))
    after = np.median(np.hypot(*(residual_2d - obs.pairs.spread(step))[:, ~subset]))
    return float(1 - after / max(before, 1e-12))


def _spread(residual: Float, step: Float) -> float:
    """Return the median residual along the step over that across it, both (2, k), for the larger steps."""
    size = np.hypot(*step)
    large = size > np.median(size)
    x, y = step[:, large] / np.maximum(size[large], 1e-12)
    along = np.abs(residual[0, large] * x + residual[1, large] * y)
    across = np.abs(residual[0, large] * y - residual[1, large] * x)
    return float(np.median(along) / max(np.median(across), 1e-12)) if large.any() else 1.0


def _accumulate_steps(obs: Observations, step: Float, interval_s: float) -> tuple[Float, Float]:
    """Return frame times (n,) and high-pass filtered shifts (n, 2) from the steps of the pairs."""
    first = np.cumsum(obs.pairs.matches) - obs.pairs.matches
    time_s = np.append(obs.time_s[0][first], obs.time_s[1][-1])
    shift = np.vstack([np.zeros(2), np.cumsum(step, axis=0)])
    window = int(np.clip(round(HIGH_PASS_WINDOW_S / interval_s), 3, max(len(shift), 3)))
    return time_s, shift - running_mean(shift, window)
