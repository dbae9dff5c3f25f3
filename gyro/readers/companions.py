"""The files that a log consists of, known from their names before it is read."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

from gyro.readers import archive, dvs, programs
from gyro.readers.assemble import file_beside

# (end of the log's name, end of the name of a file that is read with it)
_ENDINGS = (
    (dvs.GYRO_END, dvs.OIS_END),
    (dvs.GYRO_END, dvs.FRAME_END),
    *dict.fromkeys(pair for program in (*programs.PROGRAMS, programs.OPEN_CAMERA) for pair in program.accel_files),
)


def log_files(log: Path | str) -> Iterator[Path]:
    """Yield the file of a log, and those beside it that may be read with it: accelerometer, lens shift, calibration."""
    path = Path(log, archive.GYROSCOPE) if os.path.isdir(log) else Path(log)
    names = [path.name.removesuffix(end) + other for end, other in _ENDINGS if path.name.endswith(end)]
    yield path
    yield from filter(None, (file_beside(path, name) for name in (*names, "sensor.yaml")))
