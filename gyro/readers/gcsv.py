"""Reader of Gyroflow's .gcsv, version 1.3 (docs.gyroflow.xyz, technical details, GCSV format)."""

from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.errors import LogError
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers.assemble import read_columns
from stabilize.gyro.readers.options import G_M_S2, ReadOptions
from stabilize.gyro.readers.tables.cells import number
from stabilize.gyro.readers.tables.columns import Columns, columns_by_name
from stabilize.gyro.readers.tables.layout import Head, read_head
from stabilize.gyro.readers.tables.programs import Program
from stabilize.gyro.readers.units import plausible_readout

MAGIC = (b"GYROFLOW IMU LOG", b"CAMERA IMU LOG")
MAGIC_BYTES = 500  # spreadsheets and people put lines above the first
_CAMERA = Program("gcsv", "", names={f"r{axis}": f"gyro {axis}" for axis in "xyz"})
# The orientation string maps to x up, y left, z backward; this maps on to the camera (x right, y down, z forward).
R_CAM_BODY = np.array([[0.0, -1, 0], [-1, 0, 0], [0, 0, -1]])
_DOWN, _UP = ("0", "TopToBottom"), ("1", "180", "BottomToTop")


def sniff(head: bytes, path: Path) -> bool:
    lines = head[:MAGIC_BYTES].upper().split(b"\n")
    return any(line.strip(b' \t"').startswith(MAGIC) for line in lines)


def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read a .gcsv. Values stay in the axes of the file; `R_cam_gyro` is that of its orientation string.

    t * tscale is in seconds, g * gscale in rad/s, a * ascale in g. Raises LogError for a bad header or no rows.
    """
    head = read_head(path)
    return with_header(read_columns(path, "gcsv", head.form, find_columns(head, path), options), head, path)


def find_columns(head: Head, path: Path) -> Columns:
    """Return the columns with the scales of the header. Raises LogError."""
    columns = columns_by_name(head.header, head.sample, _CAMERA) if head.header else None
    if columns is None:
        raise LogError(f"{path.name}: the gcsv header line 't,gx,gy,gz' is missing")
    keys = _keys(head)
    origin = [f"gcsv {keys.get('version', '')}", keys.get("vendor"), keys.get("id"), keys.get("note")]
    return replace(
        columns,
        time_scale=_number(path, keys, "tscale", 0.001),
        gyro_scale=_number(path, keys, "gscale", 1.0),
        accel_scale=_number(path, keys, "ascale", 1.0) * G_M_S2,
        note=" ".join(filter(None, origin)),
    )


def with_header(log: GyroLog, head: Head, path: Path) -> GyroLog:
    """Add the axes, readout time and lens that the header states. Raises LogError."""
    keys = _keys(head)
    orientation = keys.get("orientation", "xzY")
    try:
        R_cam_gyro = R_CAM_BODY @ letters_to_matrix(orientation)
    except ValueError as error:
        raise LogError(f"{path.name}: orientation {error}") from error
    readout_s, notes = plausible_readout(_readout(path, keys))
    return replace(
        log,
        axes=orientation,
        R_cam_gyro=R_cam_gyro,
        readout_s=readout_s,
        notes=(*log.notes, *notes),
        lens=keys.get("lensprofile") or None,
    )


def _keys(head: Head) -> dict[str, str]:
    return {key.lower(): text for key, text in head.metadata.items()}


def _number(path: Path, keys: dict[str, str], key: str, default: float) -> float:
    value = number(keys[key].replace(",", ".")) if key in keys else default
    if value is None or not 0 < abs(value) < 1e9:
        raise LogError(f"{path.name}: {key} is {keys[key]!r}, not a usable scale")
    return value


def _readout(path: Path, keys: dict[str, str]) -> float | None:
    """Return the readout time from first to last row; of column readout, None: synchronisation estimates it."""
    direction = keys.get("frame_readout_direction", "0")
    if "frame_readout_time" not in keys or direction not in _DOWN + _UP:
        return None
    if number(keys["frame_readout_time"].replace(",", ".")) == 0:  # valid here, unlike for a scale
        return 0.0
    milliseconds = _number(path, keys, "frame_readout_time", 0.0)
    return milliseconds / 1000 * (1 if direction in _DOWN else -1)
