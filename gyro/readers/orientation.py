"""Rates from an orientation over time, for logs that have nothing else."""

from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.gyro.errors import LogError
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import arrival, clock
from stabilize.gyro.readers.assemble import build_log, time_finding
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.tables.columns import Columns
from stabilize.gyro.readers.tables.table import Table, TextForm, read_table
from stabilize.notes.messages import Message

LENGTH_TOLERANCE = 0.05  # of a quaternion whose length is 1


def read_orientation(path: Path, name: str, form: TextForm, columns: Columns, options: ReadOptions) -> GyroLog:
    """Read times and quaternions of a text file into a log. Raises LogError where they are no orientations."""
    assert columns.orientation is not None
    table = read_table(path, form, (columns.time, *columns.orientation), 5, options.samples_wanted)
    return log_from_orientation(path, name, table, columns, options)


def log_from_orientation(path: Path, name: str, table: Table, columns: Columns, options: ReadOptions) -> GyroLog:
    """Return the log of a table of t, w, x, y, z, the orientation of the sensor in the world: the mean rates between
    two rows, at the time between them."""
    from scipy.spatial.transform import Rotation  # loaded on demand: every run looks for logs, few find such

    count, quaternion = table.values[:, 0], table.values[:, 1:]
    usable = np.abs(np.linalg.norm(quaternion, axis=1) - 1) < LENGTH_TOLERANCE
    if usable.sum() < 3 or usable.mean() < 0.5:
        raise LogError(f"{path.name}: the orientation columns do not hold unit quaternions")
    rows = clock.rows_among(np.flatnonzero(usable), clock.believed_rows(count[usable]))
    count, quaternion, line = count[rows], quaternion[rows], table.line[rows]
    recovered = arrival.sample_times(count, quaternion)
    count = clock.spread_ties(count) if recovered is None else recovered
    unit = time_finding(count, columns, options)
    R_world_body = Rotation.from_quat(quaternion, scalar_first=True)
    turn = (R_world_body[:-1].inv() * R_world_body[1:]).as_rotvec()
    step_s = np.diff(count) * unit.scale
    later = step_s > 0
    rate = turn[later] / step_s[later, None]
    between = Table(np.column_stack([(count[1:] + count[:-1])[later] / 2, rate]), line[1:][later], table.bad)
    plain = replace(
        columns, accel=None, gyro_scale=1.0, note=Message("angular rates derived from the orientation; ", columns.note)
    )
    return replace(build_log(path, name, between, plain, replace(options, gyro_unit=None)), from_orientations=True)
