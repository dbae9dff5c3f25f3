"""Reader of JSON: one record for each sample or sensor event, as phone apps and Gyroflow write them."""

import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from stabilize.files import read_text
from stabilize.gyro.errors import NoLogError, NoMotionError, file_errors
from stabilize.gyro.log import Float, GyroLog
from stabilize.gyro.readers.assemble import build_log, with_note
from stabilize.gyro.readers.json_events import ACCELEROMETERS, GYROSCOPES, Events, Record, read_events
from stabilize.gyro.readers.options import G_M_S2, ReadOptions
from stabilize.gyro.readers.orientation import log_from_orientation
from stabilize.gyro.readers.tables.cells import value
from stabilize.gyro.readers.tables.columns import Columns, columns_by_name, requested_columns
from stabilize.gyro.readers.tables.layout import Head
from stabilize.gyro.readers.tables.programs import Program, find_program
from stabilize.gyro.readers.tables.table import TextForm, table_of
from stabilize.runtime.interpolation import interpolate_columns

MAX_BYTES = 1 << 27  # an hour of a phone's gyroscope; objects need about ten times as much memory
HEADER_RECORDS = 100  # from which the keys are taken
GRAVITY_G = (0.8, 1.25)  # median length of an acceleration that includes gravity
_START = re.compile(rb"(?:(?:#|//|```).*\n\s*)?(?:\[\s*)?\{")  # a comment may come first
_WORDS = re.compile(rb'"sensor|gyro|quat|rotationrate|"values"|"g_?x"')
_ANDROID = Program("Android's sensor events", "")


def sniff(head: bytes, path: Path) -> bool:
    """Whether the head is JSON with records that name a time and a sensor's values."""
    text = head.lstrip().lower()
    return _START.match(text) is not None and _WORDS.search(text) is not None


def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read records with numbers, or texts of numbers, or lists of them. Raises LogError where they hold no rates."""
    with file_errors():
        events = read_events(read_text(path, MAX_BYTES, "gyroscope log as JSON; export it as CSV"), path.name)
    kind = next((kind for kind in GYROSCOPES if kind in events.by_sensor), None)
    # Without a gyroscope among them, the records may hold all sensors at once, under whatever type.
    header, values = _table(events.by_sensor[kind] if kind else max(events.by_sensor.values(), key=len, default=[]))
    program = _ANDROID if events.android else find_program(Head(TextForm(), header, values), path) if header else None
    bare_is_gyro = kind is not None or ("gyro" in path.stem.lower() and set(events.by_sensor) == {""})
    if options.columns is not None and header:
        columns: Columns | None = requested_columns(options.columns, header, program)
    else:
        columns = columns_by_name(header, values, program, bare_is_gyro) if len(values) > 1 else None
    if columns is None or max(columns.time, *columns.gyro, *(columns.accel or ())) >= len(header):
        raise NoLogError(
            f"{path.name}: no records with a timestamp and angular rates or an orientation; export the log as CSV"
        )
    if (
        columns.accel is None
        and (accel := _accel(events, header[columns.time], values[:, columns.time], program)) is not None
    ):
        values = np.column_stack([values, accel])
        columns = replace(columns, accel=(len(header), len(header) + 1, len(header) + 2), accel_scale=1.0)
    log = _log(path, values, columns, options)
    if events.errors:
        log = with_note(log, "the file is damaged or cut off: only complete records were read")
    return log


def _table(records: list[Record]) -> tuple[list[str], Float]:
    """Return the keys of the fullest of the first records, and the values (n, keys) of all; NaN for what is missing."""
    header: list[str] = max(map(list, records[:HEADER_RECORDS]), key=len, default=[])
    values = np.array([[_number(record.get(name)) for name in header] for record in records], float)
    return header, values.reshape(len(records), len(header))


def _number(item: Any) -> float:
    found = value(item) if isinstance(item, str) else item
    return float(found) if isinstance(found, int | float) and abs(found) < 1e30 else np.nan


def _accel(events: Events, clock: str, time: Float, program: Program | None) -> Float | None:
    """Return, in m/s2 at the gyroscope's times, the first accelerometer that includes gravity; some apps remove it."""
    for kind in ACCELEROMETERS:
        header, values = _table(events.by_sensor.get(kind, []))
        names = [name.lower() for name in header]
        if not {clock.lower(), *"xyz"} <= set(names):
            continue
        values = values[:, [names.index(name) for name in (clock.lower(), *"xyz")]]
        values = values[np.isfinite(values).all(axis=1)]
        values = values[np.argsort(values[:, 0], kind="stable")]
        length = float(np.median(np.linalg.norm(values[:, 1:], axis=1))) if len(values) > 1 else 0.0
        for scale in (1.0,) if program else (1.0, G_M_S2):
            if GRAVITY_G[0] < length * scale / G_M_S2 < GRAVITY_G[1]:
                return np.asarray(interpolate_columns(time, values[:, 0], values[:, 1:]) * scale)
    return None


def _log(path: Path, values: Float, columns: Columns, options: ReadOptions) -> GyroLog:
    if columns.gyro[0] >= 0:
        table = table_of(values[:, (columns.time, *columns.gyro, *(columns.accel or ()))], 4, path)
        try:
            return build_log(path, "json", table, columns, options)
        except NoMotionError:
            if columns.orientation is None:
                raise
    assert columns.orientation is not None
    table = table_of(values[:, (columns.time, *columns.orientation)], 5, path)
    return log_from_orientation(path, "json", table, columns, options)
