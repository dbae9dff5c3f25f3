"""From the samples that a camera recorded to a log: rates or orientations, and acceleration on its own clock."""

from dataclasses import replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.errors import LogError
from stabilize.gyro.log import Damage, Float, GyroLog, TooFewSamplesError
from stabilize.gyro.log_stamps import with_stamps
from stabilize.gyro.readers import clock
from stabilize.gyro.readers.assemble import build_log, convert_accel
from stabilize.gyro.readers.cameras.quaternions import rotate_into_body, write_rates
from stabilize.gyro.readers.cameras.series import VALUE_MAX, SampleStream, Series
from stabilize.gyro.readers.options import G_M_S2, ReadOptions
from stabilize.gyro.readers.orientation import LENGTH_TOLERANCE
from stabilize.gyro.readers.tables.columns import Columns
from stabilize.gyro.readers.tables.table import table_of
from stabilize.gyro.readers.units import plausible_readout
from stabilize.gyro.timing import FrameStamps, mid_exposure_s
from stabilize.notes.note import kind_of
from stabilize.runtime.memory import trim_heap

LARGE_LOG_BYTES = 1 << 26  # size above which freed memory is released before the log is completed


def empty_log(path: Path, name: str, camera: str | None, readout_s: float | None = None) -> GyroLog:
    """Return a log without samples, to which a reader adds what the file states. A readout time of 0 is not stated."""
    readout_s, notes = plausible_readout(readout_s or None)
    log = GyroLog(str(path), name, np.zeros(0), np.zeros((0, 3)), camera=camera, needs_confirmation=True)
    return replace(log, readout_s=readout_s, notes=notes)


def with_frame_times(log: GyroLog, time_s: Float | FrameStamps) -> GyroLog:
    """Add the frames' timestamps, unless they are damaged. Plain times (m,) are those of the frames' middles."""
    stamps = time_s if isinstance(time_s, FrameStamps) else FrameStamps(time_s)
    middle_s = mid_exposure_s(stamps)
    if not len(middle_s) or not np.all(np.abs(middle_s) < VALUE_MAX) or not np.all(np.diff(middle_s) > 0):
        return log
    return with_stamps(log, stamps)


def with_damage(log: GyroLog, damage: list[Damage], packets: int) -> GyroLog:
    """Add the damaged packets. Raises LogError where they are more than half of all."""
    if len(damage) > packets / 2:
        name = Path(log.source).name
        raise LogError(f"{name}: {len(damage)} of {packets} packets of its motion data are damaged: {damage[0].reason}")
    return replace(log, damage=tuple(dict.fromkeys(damage[: clock.MAX_DAMAGE])))


def with_samples(
    stated: GyroLog,
    rotation: Series | SampleStream,
    accel: Series | SampleStream,
    options: ReadOptions,
    *,
    down: Float | None = None,
) -> GyroLog:
    """Complete a log with angular rates or orientations, and with the acceleration at their times.

    `down` is the direction of gravity in the world of the orientations, if it is known. It replaces a missing
    accelerometer. Raises TooFewSamplesError for fewer than two samples, and otherwise as `build_log`.
    """
    rotation = rotation.stream() if isinstance(rotation, Series) else rotation
    accel = accel.stream() if isinstance(accel, Series) else accel
    path, is_orientation = Path(stated.source), rotation.channels == 4
    kind = "orientation" if is_orientation else "angular rate"
    counts = f"the file has {_counted(len(rotation), kind)} and {_counted(len(accel), 'acceleration')}"
    stated = replace(stated, from_orientations=is_orientation, notes=(counts, *stated.notes))
    accel = accel.usable()
    if is_orientation:
        rotation = rotation.usable().where(_has_unit_length)
    if len(rotation) < 2:
        reason = "only one sample of motion data" if len(rotation) else "no gyroscope data or orientations"
        few = replace(stated, time_s=np.zeros(len(rotation)), gyro_rad_s=np.zeros((len(rotation), 3)))
        raise TooFewSamplesError(f"{path.name}: has {reason}", few)
    note = ""
    if is_orientation and not len(accel) and down is not None:
        force_at_rest = -G_M_S2 * down
        accel = rotation.map_vectors(lambda quaternions: rotate_into_body(quaternions, force_at_rest))
        note = "the direction of gravity is taken from the orientations"
    built = _build_from_streams(stated, rotation, accel, options, note)
    return replace(
        stated,
        time_s=built.time_s,
        gyro_rad_s=built.gyro_rad_s,
        accel_m_s2=built.accel_m_s2,
        clock_std_s=built.clock_std_s,
        gaps_s=built.gaps_s,
        damage=(*stated.damage, *(replace(one, line=0) for one in built.damage)),
        notes=(*stated.notes, *(note for note in built.notes if kind_of(note) != "stated_unit")),
        warnings=built.warnings,
    )


def _build_from_streams(
    stated: GyroLog, rotation: SampleStream, accel: SampleStream, options: ReadOptions, note: str
) -> GyroLog:
    """Decode both sensors directly into the arrays of the log, and check them.

    The acceleration is decoded last. Its columns take no memory until they are written, which leaves room for the
    temporary arrays of the checks.
    """
    path = Path(stated.source)
    table = np.empty((len(rotation), 7 if len(accel) else 4), order="F")
    if stated.from_orientations:
        write_rates(rotation, table[:, 0], table[:, 1:4])
    else:
        rotation.collect(out=Series(table[:, 0], table[:, 1:4]))
    if len(accel):
        # build_log may drop rows and correct their times. This column keeps the original time of each row.
        table[:, 4] = table[:, 0]
    columns = Columns(0, (1, 2, 3), None, 1.0, 1.0, 1.0, note)
    log = build_log(path, stated.format, table_of(table[:, :5], 4, path), columns, options, is_embedded=True)
    if not len(accel):
        return log
    accel_columns, notes = table[: len(log.time_s), 4:], list(log.notes)
    if table.nbytes > LARGE_LOG_BYTES:
        trim_heap()  # glibc would keep about 50 MB after decoding an hour of packets
    accel.interpolate(accel_columns[:, 0], out=accel_columns)
    accel_m_s2 = convert_accel(accel_columns, options, 1.0, notes)
    return replace(log, accel_m_s2=accel_m_s2, notes=tuple(notes))


def _has_unit_length(quaternions: Series) -> NDArray[np.bool_]:
    return np.asarray(np.abs(np.linalg.norm(quaternions.values, axis=1) - 1) < LENGTH_TOLERANCE)


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'s' * (count != 1)}"
