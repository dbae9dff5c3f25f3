"""Reader of EuRoC / ASL data: imu0/data.csv with its sensor.yaml (Burri et al. 2016)."""

from pathlib import Path

from stabilize.files import read_text
from stabilize.gyro.errors import LogError, file_errors
from stabilize.gyro.locations import file_beside
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers.assemble import add_from_file, read_columns, with_note
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.tables.columns import Columns
from stabilize.gyro.readers.tables.table import TextForm

MAX_SENSOR_BYTES = 1 << 20
COLUMNS = Columns(0, (1, 2, 3), (4, 5, 6), 1e-9, 1.0, 1.0, note="EuRoC IMU: ns, rad/s, m/s2")
_HEADER = b"#timestamp [ns],w_RS_S_x"


def sniff(head: bytes, path: Path) -> bool:
    return head.startswith(_HEADER)


def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read data.csv: ns, rad/s, m/s2. A sensor.yaml beside it goes into the notes."""
    log = read_columns(path, "euroc", TextForm(",", 1), COLUMNS, options)
    sensor = file_beside(path, "sensor.yaml")
    return log if sensor is None else add_from_file(log, sensor, _with_notes)


def _with_notes(log: GyroLog, sensor: Path) -> GyroLog:
    from stabilize.gyro.keyed_files import parse_keys  # loaded on demand: every run looks for logs, few find such

    with file_errors():
        text = read_text(sensor, MAX_SENSOR_BYTES, "calibration file")
    try:
        keys = parse_keys(text)
    except LogError as error:
        raise LogError(f"{sensor.name}: {error}") from error
    density = keys.get("gyroscope_noise_density")
    noise = f", gyro noise {density:.3g} rad/s/sqrt(Hz)" if isinstance(density, float) else ""
    note = f"sensor.yaml: {keys.get('comment', 'IMU')}, {keys.get('rate_hz', '?')} Hz{noise}"
    return with_note(log, note)
