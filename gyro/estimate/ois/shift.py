"""Optical image stabilisation (OIS): convert logged lens positions to pixels, and remove them from feature matches.

OIS moves the lens or the sensor against the shake, so the image no longer follows the gyro. It is modelled as a shift
of the principal point that varies over time, also during the readout of one frame. `ois_from_video` estimates that
shift if it was not logged. See "Optical image stabilisation" in docs/internals/method.md.
"""

import logging
from dataclasses import dataclass, fields, replace

import numpy as np

from stabilize.gyro.arrays import rms_length
from stabilize.gyro.log import OIS_COUNTS_PER_FRAME, Float, GyroLog, OisLog

from ..known.clock import stated_offset_s
from ..problem import SyncSettings
from ..result import SyncResult
from ..sync import synchronize
from ..tracks import Int, Tracks

logger = logging.getLogger("stabilize.gyro.estimate")

REPEAT_STEP_MAX = 0.4  # samples closer than this fraction of the usual interval are duplicates
PASSES_MAX = 4  # largest number of alternations between OIS removal and synchronisation
CONVERGED_S = 2e-4  # the alternation ends when the offset changes by less than this
# If the gyro delay varies by more than this between frames, the logged frame times do not belong to this video.
DELAY_SPREAD_MAX_S = 1e-3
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
    """Fraction of the median residual that the OIS model removes; 1 for a logged shift."""
    spread: float
    """Always 1."""
    rms_px: float
    """RMS of the shift, in pixels."""

    def at(self, t_video_s: Float) -> Float:
        """Interpolate the shift (m, 2) in pixels at video times (m,) with a cubic spline.

        It is constant beyond the first and last sample, and zero throughout if `helps` is false.
        """
        if not self.helps:
            return np.zeros((len(t_video_s), 2))
        from scipy.interpolate import CubicSpline  # loaded on demand: it takes time

        t = np.clip(t_video_s, self.time_s[0], self.time_s[-1])
        first, last = np.searchsorted(self.time_s, (t.min(), t.max())) if len(t) else (0, 0)
        # A log can last an hour, so the spline is built only around the requested times.
        span = slice(max(int(first) - SPLINE_MARGIN_KNOTS, 0), int(last) + SPLINE_MARGIN_KNOTS)
        return np.asarray(CubicSpline(self.time_s[span], self.shift_px[span])(t))


@dataclass(frozen=True, slots=True)
class SyncWithOis(SyncResult):
    """The synchronisation of a log that has an OIS log and frame times."""

    gyro_delay_s: float = 0.0
    """Delay of the angular rates relative to the frame times and the OIS samples, caused by the gyro's low-pass filter.
    """


def logged_shift(ois: OisLog, sync: SyncResult, width: int, height: int) -> LensShift:
    """Convert logged lens positions to pixels and video time, by the convention of Shi et al. (2022).

    Args:
        ois: The lens positions, from `GyroLog.ois`.
        sync: The synchronisation of the gyroscope log.
        width: Frame width in pixels.
        height: Frame height in pixels.

    Returns:
        The shift of the principal point.
    """
    delay_s = sync.gyro_delay_s if isinstance(sync, SyncWithOis) else 0.0
    return _shift_from_counts(sync.video_time(ois.time_s + delay_s), ois.shift, width, height)


def merge_repeated_samples(time_s: Float, counts: Float) -> tuple[Float, Float]:
    """Return the times (n,) and values (n, 2) of OIS samples without repetitions.

    Android reports the samples frame by frame, and repeats one from the frame before with a slightly different
    timestamp. A spline through both would have zero slope there, so samples that nearly coincide are averaged.
    """
    step_s = np.diff(time_s)
    usual_interval_s = np.quantile(step_s, 0.75)  # the upper quartile, because the duplicates add short intervals
    is_new_sample = np.append(True, step_s > REPEAT_STEP_MAX * usual_interval_s)
    group_start = np.flatnonzero(is_new_sample)
    group_size = np.diff(group_start, append=len(time_s))
    merged = np.add.reduceat(np.column_stack([time_s, counts]), group_start) / group_size[:, None]
    return merged[:, 0], merged[:, 1:]


def _shift_from_counts(time_s: Float, counts: Float, width: int, height: int) -> LensShift:
    """Convert OIS samples (n, 2) at video times (n,) from counts, the raw units of `OisLog.shift`, to pixels."""
    time_s, counts = merge_repeated_samples(time_s, counts)
    px_per_count = np.array([width, height]) / OIS_COUNTS_PER_FRAME
    shift_px = counts * px_per_count
    return LensShift(time_s, shift_px, helps=True, gain=1.0, spread=1.0, rms_px=rms_length(shift_px))


def remove_lens_shift(tracks: Tracks, lens: LensShift, sync: SyncResult) -> Tracks:
    """Subtract a lens shift from feature matches, so that synchronisation does not mistake it for parallax.

    Args:
        tracks: Feature matches of the video.
        lens: The shift, from `logged_shift` or `estimate_shift`.
        sync: The synchronisation, which supplies the readout time and direction.

    Returns:
        The matches as a camera without optical stabilisation would have seen them.
    """
    return _subtract_shift(tracks, lens, sync.readout_s, sync.readout_axis)


def _subtract_shift(tracks: Tracks, lens: LensShift, readout_s: float, readout_axis: str) -> Tracks:
    """Subtract from both ends of each match the OIS shift at the time when that end's line was exposed."""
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
    video does not start at the first of them, removal and synchronisation alternate until the offset converges.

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
    sync = _synchronize_by_frame_times(tracks, log, log.ois, settings)
    sync = sync or _synchronize_by_alternation(tracks, log, log.ois, settings)
    return with_gyro_delay(sync, tracks, log)


def _synchronize_by_frame_times(
    tracks: Tracks, log: GyroLog, ois: OisLog, settings: SyncSettings | None
) -> SyncResult | None:
    """Remove the OIS shift on the assumption that the logged frame times are those of the video, and synchronise.

    Returns None if the log has no frame times, or if the result does not confirm that assumption.
    """
    if log.mid_frame_time_s is None:
        return None
    stated_s = stated_offset_s(tracks, log)
    first_frame_s = log.mid_frame_time_s[0] if stated_s is None else stated_s
    shift = _shift_from_counts(ois.time_s - first_frame_s, ois.shift, tracks.width, tracks.height)
    readout = (log.column_readout_s, "columns") if log.column_readout_s else (log.readout_s or 0.0, "rows")
    sync = synchronize(_subtract_shift(tracks, shift, *readout), log, settings)
    is_confirmed = sync.accepted and abs(sync.offset_s - first_frame_s) < tracks.interval_s / 2
    logger.debug("OIS aligned by the logged frame times: %s", "confirmed" if is_confirmed else "not confirmed")
    return sync if is_confirmed else None


def _synchronize_by_alternation(tracks: Tracks, log: GyroLog, ois: OisLog, settings: SyncSettings | None) -> SyncResult:
    """Alternate between removing the OIS shift at the current offset and estimating the offset again."""
    sync = synchronize(tracks, log, settings)
    if not sync.accepted:
        return sync
    for iteration in range(PASSES_MAX):
        # The first offset is too biased to measure the gyro delay: it may be nearest to the wrong frame's time.
        timing = sync if iteration == 0 else with_gyro_delay(sync, tracks, log)
        shift = logged_shift(ois, timing, tracks.width, tracks.height)
        stated_readout_s = log.column_readout_s if sync.readout_axis == "columns" else log.readout_s
        corrected = _subtract_shift(tracks, shift, stated_readout_s or sync.readout_s, sync.readout_axis)
        previous_offset_s = sync.offset_s
        sync = synchronize(corrected, log, settings)
        change_s = sync.offset_s - previous_offset_s
        logger.debug("OIS removal, pass %d: the offset changed by %.3f ms", iteration + 1, change_s * 1e3)
        if not sync.accepted or abs(change_s) < CONVERGED_S:
            break
    return sync


def with_gyro_delay(sync: SyncResult, tracks: Tracks, log: GyroLog) -> SyncResult:
    """Measure the gyro delay, and return the synchronisation with it; unchanged if there is no consistent delay.

    The delay is the log time at which a frame fits the angular rates, minus the time that the log states for it.
    """
    stated_s = log.mid_frame_time_s
    if stated_s is None:
        return sync
    fitted_s = sync.log_time(tracks.time_s)
    nearest_frame = np.searchsorted((stated_s[1:] + stated_s[:-1]) / 2, fitted_s)
    delay_s = fitted_s - stated_s[nearest_frame]
    median_delay_s = float(np.median(delay_s))
    if np.median(np.abs(delay_s - median_delay_s)) > DELAY_SPREAD_MAX_S:
        return sync
    values = {field.name: getattr(sync, field.name) for field in fields(SyncResult)}
    return SyncWithOis(**values, gyro_delay_s=median_delay_s)
