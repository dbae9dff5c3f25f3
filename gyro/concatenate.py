"""Concatenate the logs of the chapters of one recording."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import numpy as np

from stabilize.gyro.errors import LogError
from stabilize.gyro.log import Float, GyroLog, OisLog, RawOis
from stabilize.gyro.readers.clock import gap_limit_s
from stabilize.gyro.readers.tables.table import MAX_ROWS

CLOCK_GAP_S_MAX = 5.0  # of a clock that continues, beyond the time between the chapters


def concatenate_logs(logs: Sequence[GyroLog], starts_s: Sequence[float]) -> GyroLog:
    """Return one log for a joined video. Where two logs overlap, the later one is used.

    Args:
        logs: The logs of the chapters, in order. Chapters without one become gaps.
        starts_s: Time of each of these chapters' first frame in the joined video.

    Raises:
        LogError: The logs differ in format or axes, or have too many samples together.
    """
    first = logs[0]
    for log in logs[1:]:
        if (log.format, log.axes) != (first.format, first.axes):
            raise LogError(
                f"{Path(log.source).name} has a different format or different axes from {Path(first.source).name}"
            )
    if sum(len(log.time_s) for log in logs) > MAX_ROWS:
        raise LogError(f"the logs of the chapters have more than {MAX_ROWS} samples in total")
    shifts_s = _shifts_s(logs, starts_s)
    time_s, used = _merge([log.time_s for log in logs], shifts_s)
    steps_s, joins = np.diff(time_s), np.cumsum([mask.sum() for mask in used[:-1]], dtype=int) - 1
    joins = joins[joins >= 0]
    joins = joins[steps_s[joins] > gap_limit_s(steps_s)]
    gaps_s = [log.gaps_s + shift_s for log, shift_s in zip(logs, shifts_s, strict=True)]
    all_gaps_s = np.concatenate([*gaps_s, np.stack([time_s[joins], time_s[joins + 1]], axis=1)])
    accel = [log.accel_m_s2 for log in logs if log.accel_m_s2 is not None]
    frames_s = [log.frame_time_s for log in logs if log.frame_time_s is not None]
    has_frames = len(frames_s) == len(logs) and starts_s[0] == 0
    images = [(log.image, start_s) for log, start_s in zip(logs, starts_s, strict=True) if log.image is not None]
    return replace(
        first,
        time_s=time_s,
        gyro_rad_s=_select([log.gyro_rad_s * _unit_factor(log, first) for log in logs], used),
        accel_m_s2=_select(accel, used) if len(accel) == len(logs) else None,
        gaps_s=all_gaps_s[np.argsort(all_gaps_s[:, 0])],
        damage=tuple(
            replace(d, time_s=d.time_s + s) for log, s in zip(logs, shifts_s, strict=True) for d in log.damage
        ),
        origin_s=first.origin_s - shifts_s[0],
        ois=_concatenate_ois(logs, shifts_s),
        raw_ois=_concatenate_raw_ois(logs, shifts_s),
        beside=tuple(file for log in logs for file in log.files)[1:],
        frame_time_s=_merge(frames_s, shifts_s)[0] if has_frames else None,
        recorded_stamps=None,
        warnings=tuple(dict.fromkeys(warning for log in logs for warning in log.warnings)),
        video_frames=None,
        image=concatenate_logs([log for log, _ in images], [start_s for _, start_s in images]) if images else None,
    )


def _shifts_s(logs: Sequence[GyroLog], starts_s: Sequence[float]) -> list[float]:
    """Return what is added to the times of each log."""
    shifts_s = [starts_s[0]]
    for (before, log), (before_s, start_s) in zip(pairwise(logs), pairwise(starts_s), strict=True):
        length_s, origins_s = start_s - before_s, log.origin_s - before.origin_s
        advance_s = origins_s + float(log.time_s[0] - before.time_s[0])
        latest_s = max(float(np.ptp(before.time_s)), length_s) + CLOCK_GAP_S_MAX
        if log.first_frame_s is not None and before.first_frame_s is not None:
            step_s = length_s + before.first_frame_s - log.first_frame_s
        elif length_s / 2 < advance_s < latest_s:  # one clock runs through both logs
            step_s = origins_s
        elif abs(advance_s) <= length_s / 2:  # the clock restarts with each chapter
            step_s = length_s + origins_s
        else:  # unrelated clocks: assume that each log starts equally long before its chapter
            step_s = length_s + origins_s - advance_s
        shifts_s.append(shifts_s[-1] + step_s)
    return shifts_s


def _merge(times_s: Sequence[Float], shifts_s: Sequence[float]) -> tuple[Float, list[np.ndarray]]:
    """Return the shifted times in one increasing array, and for each part a mask of the samples that it has."""
    shifted = [one + shift_s for one, shift_s in zip(times_s, shifts_s, strict=True)]
    # Half a step of margin drops a sample that both logs have, whatever the rounding.
    firsts_s = [one[0] - (one[1] - one[0]) / 2 if len(one) > 1 else one.min(initial=np.inf) for one in shifted]
    stops_s = np.minimum.accumulate([np.inf, *firsts_s[:0:-1]])[::-1]
    used = [one < stop_s for one, stop_s in zip(shifted, stops_s, strict=True)]
    return _select(shifted, used), used


def _select(parts: Sequence[Float], used: Sequence[np.ndarray]) -> Float:
    return np.concatenate([part[mask] for part, mask in zip(parts, used, strict=True)])


def _unit_factor(log: GyroLog, first: GyroLog) -> float:
    """Return the factor from the unit that was guessed for a log to the one guessed for the first."""
    factors = dict(first.possible_units)
    return next((factor / factors[name] for name, factor in log.possible_units if name in factors), 1.0)


def _concatenate_raw_ois(logs: Sequence[GyroLog], shifts_s: Sequence[float]) -> RawOis | None:
    parts = [log.raw_ois for log in logs if log.raw_ois is not None]
    if len(parts) < len(logs):
        return None
    time_s, used = _merge([part.time_s for part in parts], shifts_s)
    return RawOis(time_s, _select([part.position for part in parts], used), all(part.is_in_pixels for part in parts))


def _concatenate_ois(logs: Sequence[GyroLog], shifts_s: Sequence[float]) -> OisLog | None:
    parts = [log.ois for log in logs if log.ois is not None]
    if len(parts) < len(logs):
        return None
    time_s, used = _merge([part.time_s for part in parts], shifts_s)
    return OisLog(time_s, _select([part.shift for part in parts], used))
