"""Read the accelerometer of apps that write one file per sensor, each with its own timestamps.

Its file is named like the gyroscope's, with the other sensor's name: `Accelerometer.csv` beside `Gyroscope.csv`, or
`walk_acc.txt` beside `walk_gyro.txt`. Some apps subtract gravity in a file of that name, so the values are checked.
"""

import re
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np

from stabilize.gyro.errors import LogError
from stabilize.gyro.locations import file_beside
from stabilize.gyro.log import Float, GyroLog
from stabilize.gyro.readers import units
from stabilize.gyro.readers.assemble import add_from_file, read_columns, with_note
from stabilize.gyro.readers.options import ACCEL_UNITS, G_M_S2, ReadOptions, unit_scale
from stabilize.gyro.readers.tables.columns import STEADY_LENGTH, accel_file_columns
from stabilize.gyro.readers.tables.layout import read_head
from stabilize.gyro.readers.tables.programs import Program
from stabilize.runtime.interpolation import interpolate_columns

_GYRO_WORD = re.compile(r"(.*)(gyroscope|gyro|gyr)(.*)", re.IGNORECASE | re.DOTALL)
_ACCEL_WORDS = ("TotalAcceleration", "Accelerometer", "Acceleration", "Accel", "Acce", "Acc", "Gravity")  # best first
GRAVITY_RATIOS = 0.6, 1.6  # limits of the median length of an acceleration that includes gravity, in g
COVERED_MIN = 0.8  # fraction of the gyro samples; the sensors start and stop at slightly different times


def accel_names(gyro_name: str) -> list[str]:
    """Return the names that the accelerometer's file may have, in order of preference and in the gyroscope's case."""
    found = _GYRO_WORD.fullmatch(gyro_name)
    if found is None:
        return []
    before, word, after = found.groups()
    words = (one.lower() if word.islower() else one.upper() if word.isupper() else one for one in _ACCEL_WORDS)
    return [before + one + after for one in words]


def with_accel_file(log: GyroLog, path: Path, program: Program | None, options: ReadOptions) -> GyroLog:
    """Add the first usable accelerometer file beside `path` to a log that has none. Unusable ones give a note."""
    for name in accel_names(path.name):
        is_linear = program is not None and program.linear_accel_file == name
        if log.accel_m_s2 is None and not is_linear and (beside := file_beside(path, name)):
            log = add_from_file(log, beside, partial(_with_accel, program=program, options=options))
    return log


def _with_accel(log: GyroLog, path: Path, *, program: Program | None, options: ReadOptions) -> GyroLog:
    """Return the log with the accelerometer of a file, interpolated at the gyroscope's times. Raises LogError."""
    head = read_head(path)
    columns = accel_file_columns(head.header or list(program.unnamed if program else ()), head.sample, program)
    if columns is None:
        raise LogError(f"{path.name}: has no columns of time, x, y and z")
    # Read in the place of angular rates, the values get the same repairs of their clock.
    sensor = read_columns(path, "phone", head.form, columns, ReadOptions(time_unit=options.time_unit))
    time_s, values = sensor.time_s + (sensor.origin_s - log.origin_s), sensor.gyro_rad_s
    first, stop = np.searchsorted(log.time_s, time_s[[0, -1]])
    if stop - first < COVERED_MIN * len(log.time_s):
        raise LogError(f"{path.name}: its timestamps do not cover those of the gyroscope")
    scale = unit_scale(options.accel_unit, ACCEL_UNITS) if options.accel_unit else columns.accel_scale
    if not _has_gravity(values, scale):
        raise LogError(f"{path.name}: its values do not include gravity; record the acceleration with gravity")
    accel_m_s2 = interpolate_columns(log.time_s, time_s, values) * (scale or units.accel_unit(values).scale)
    return with_note(replace(log, accel_m_s2=accel_m_s2), f"acceleration from {path.name}")


def _has_gravity(values: Float, scale: float | None) -> bool:
    """Return whether accelerations (n, 3) are as long as gravity or, if their unit is unknown, of a steady length."""
    length = np.linalg.norm(values[: units.SAMPLES_MAX], axis=1)
    is_one_g = GRAVITY_RATIOS[0] < np.median(length) * (scale or 1.0) / G_M_S2 < GRAVITY_RATIOS[1]
    return bool(is_one_g or (scale is None and length.std() < STEADY_LENGTH * length.mean()))
