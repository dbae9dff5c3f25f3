"""Reader of JSON: a list of records, one for each sample, as phone apps and Gyroflow export them."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import numpy as np

from gyro.errors import LogError, NoLogError, NoMotionError, file_errors
from gyro.log import Float, GyroLog
from gyro.readers.assemble import build_log
from gyro.readers.cells import value
from gyro.readers.columns import Columns, columns_by_name
from gyro.readers.layout import Head
from gyro.readers.options import ReadOptions
from gyro.readers.orientation import log_from_orientation
from gyro.readers.programs import find_program
from gyro.readers.table import Table, TextForm
from localfiles import read_text

MAX_BYTES = 1 << 27  # an hour of a phone's gyroscope; objects need about ten times as much memory
KEYS_MAX = 100
_WORDS = (b'"sensor"', b"gyro", b"quat", b"rotationrate")


def sniff(head: bytes, path: Path) -> bool:
    """Whether the head is JSON with records that name a time and a sensor's values."""
    text = head.lstrip().lower()
    return text[:1] in (b"[", b"{") and any(word in text for word in _WORDS)


def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read records with numbers, or texts of numbers, or lists of them. Raises LogError where they hold no rates."""
    with file_errors():
        text = read_text(path, MAX_BYTES, "gyroscope log as JSON; export it as CSV")
    try:
        records = _records(json.loads(text))
    except (ValueError, RecursionError) as error:
        raise LogError(f"{path.name}: not valid JSON ({error}); export the log as CSV") from error
    marked = [
        {key: item for key, item in record.items() if key != "sensor"}
        for record in records
        if str(record.get("sensor", "")).lower() == "gyroscope"
    ]
    rows = [_flat(record) for record in marked or records]
    header = list(rows[0]) if rows else []
    values = np.array([[_number(row.get(name)) for name in header] for row in rows], float)
    program = find_program(Head(TextForm(), header, values), path) if header else None
    columns = columns_by_name(header, values, program, bool(marked)) if header and len(rows) > 1 else None
    if columns is None:
        raise NoLogError(f"{path.name}: no records with a time and rates or an orientation; export the log as CSV")
    return _log(path, values, columns, options)


def _records(content: Any) -> list[dict[str, Any]]:
    """Return the longest list of objects, at the top or one level below."""
    lists = [content] if isinstance(content, list) else list(content.values()) if isinstance(content, dict) else []
    found = [[x for x in one if isinstance(x, dict)] for one in lists if isinstance(one, list)]
    return max(found, key=len, default=[])


def _flat(record: dict[str, Any]) -> dict[str, Any]:
    """Return the record with a key for each element of a list: org_quat[0] ..."""
    flat: dict[str, Any] = {}
    for key, item in list(record.items())[:KEYS_MAX]:
        if isinstance(item, dict):
            flat |= {f"{key} {axis}": part for axis, part in list(item.items())[:KEYS_MAX]}
        elif isinstance(item, list):
            flat |= {f"{key}[{i}]": part for i, part in enumerate(item[:4])}
        else:
            flat[key] = item
    return flat


def _number(item: Any) -> float:
    found = value(item) if isinstance(item, str) else item
    return float(found) if isinstance(found, int | float) and abs(found) < 1e30 else np.nan


def _log(path: Path, values: Float, columns: Columns, options: ReadOptions) -> GyroLog:
    if columns.gyro[0] >= 0:
        try:
            return build_log(path, "json", _table(values, columns.time, *columns.gyro), columns, options)
        except NoMotionError:
            if columns.orientation is None:
                raise
    assert columns.orientation is not None
    return log_from_orientation(path, "json", _table(values, columns.time, *columns.orientation), columns, options)


def _table(values: Float, *places: int) -> Table:
    chosen = values[:, places]
    whole = np.all(np.isfinite(chosen), axis=1)
    return Table(chosen[whole], np.flatnonzero(whole) + 1, ())
