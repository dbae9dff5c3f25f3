"""The files that a log consists of, known from their names before it is read."""

import os
from collections.abc import Iterator
from pathlib import Path

from stabilize.gyro.locations import file_beside
from stabilize.gyro.readers import dvs
from stabilize.gyro.readers.accel_file import accel_names
from stabilize.gyro.readers.folders import folder_logs


def log_files(log: Path | str) -> Iterator[Path]:
    """Yield the file of a log, and those beside it that may be read with it: accelerometer, lens shift, calibration.
    For a folder, those of all logs that may be selected in it."""
    for path in folder_logs(Path(log)) if os.path.isdir(log) else [Path(log)]:
        names = accel_names(path.name)
        yield path
        yield from filter(None, (*dvs.companions(path), *(file_beside(path, name) for name in (*names, "sensor.yaml"))))
