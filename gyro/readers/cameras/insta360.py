"""Reader of the trailer of Insta360 cameras: settings as Protocol Buffers, IMU samples, and exposures."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np

from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.errors import LogError
from stabilize.gyro.lens.model import Lens
from stabilize.gyro.log import Float, GyroLog
from stabilize.gyro.readers.cameras.insta360_trailer import has_trailer, locate_records, read_records
from stabilize.gyro.readers.cameras.lenses import fitted_lens
from stabilize.gyro.readers.cameras.samples import empty_log, with_frame_times, with_samples
from stabilize.gyro.readers.cameras.series import SampleStream, Series
from stabilize.gyro.readers.cameras.tracks import MAX_FRAMES, camera_name
from stabilize.gyro.readers.clock import row_chunks
from stabilize.gyro.readers.gcsv import R_CAM_BODY
from stabilize.gyro.readers.options import G_M_S2, ReadOptions
from stabilize.gyro.readers.protobuf import Message, Schema
from stabilize.gyro.readers.tables.table import check_sample_count
from stabilize.gyro.readers.text import open_log
from stabilize.gyro.timing import FrameStamps, Line, Moment

ANGLE_MAX_RAD, ANGLES = np.radians(100), 200  # the widest lenses see 200 degrees
_SETTINGS, _IMU, _EXPOSURES = 1, 3, 4
# An IMU sample is a time, an acceleration and a rate: in microseconds and counts, or in milliseconds, g and rad/s.
_COUNTS, _DOUBLES = np.dtype([("t", "<u8"), ("v", "<u2", 6)]), np.dtype([("t", "<u8"), ("v", "<f8", 6)])
_EXPOSURE = np.dtype([("t", "<u8"), ("v", "<f8")])  # its end and its length in seconds
_LIMITS = {_SETTINGS: 1 << 20, _EXPOSURES: MAX_FRAMES * _EXPOSURE.itemsize}
_SETTINGS_SCHEMA = Schema(
    model=(2, "bytes"),
    size=(19, Schema(width=(1, "uint64"), height=(2, "uint64"))),
    first_frame=(24, "uint64"),
    readout_ms=(25, "double"),
    crop=(27, Schema(width=(3, "uint64"), height=(4, "uint64"))),
    gyro_delay_ms=(28, "double"),
    has_gyro_delay=(29, "bool"),
    flowstate=(42, "bool"),
    calibration=(54, "bytes"),
    in_counts=(62, "bool"),
    ranges=(65, Schema(accel_g=(1, "uint64"), rate_deg_s=(2, "uint64"))),
)
_LENS_NUMBERS = 19  # of each lens in the calibration
# The channels along up, left and backward, by model. With a calibration, they are first turned by the lens's roll.
_AXES = {"Go": "xyZ", "OneRS": "yxz", "ONE X2": "xZy"}, "yXZ"
_CALIBRATED_AXES = {"GO 2": "XYZ", "GO 3": "XYZ", "GO 3S": "yXZ", "GO Ultra": "YxZ", "X4": "yzX", "X5": "yzX"}, "Xyz"


def sniff(head: bytes, path: Path) -> bool:
    return has_trailer(path)


@np.errstate(all="ignore")  # damaged numbers overflow, and then fail the checks
def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read the IMU, with time 0 at the first frame's timestamp. Raises NoLogError where there are no samples."""
    records = read_records(path, _LIMITS)
    try:
        settings = _SETTINGS_SCHEMA.parse(records[_SETTINGS])
    except (KeyError, LogError):
        raise LogError(f"{path.name}: the settings in its Insta360 trailer are missing or damaged") from None
    in_counts, first = settings.in_counts, float(settings.first_frame)
    tick_s = 1e-6 if in_counts else 1e-3
    data = records.get(_EXPOSURES, b"")  # a camera may leave a stray byte after its rows
    exposures = np.frombuffer(data, _EXPOSURE, len(data) // _EXPOSURE.itemsize)
    log = replace(_stated(path, settings), origin_s=first * tick_s)
    if first:  # a photo has none
        exposures = exposures[exposures["t"] >= first]
        stamps = FrameStamps((exposures["t"] - first) * tick_s, Line.MIDDLE, Moment.END, exposure_s=exposures["v"])
        log = with_frame_times(replace(log, first_frame_s=0.0), stamps)
    imu = _imu_stream(path, settings, tick_s, options.samples_wanted)
    gyro, accel = imu.map_vectors(lambda values: values[:, 3:]), imu.map_vectors(lambda values: values[:, :3] * G_M_S2)
    return with_samples(log, gyro, accel, options)


def _imu_stream(path: Path, settings: Message, tick_s: float, samples_wanted: float) -> SampleStream:
    """Return the acceleration in g and the angular rate in rad/s, as six channels that are read on demand."""
    in_counts, first_tick = settings.in_counts, float(settings.first_frame)
    dtype = _COUNTS if in_counts else _DOUBLES
    offset, length = locate_records(path).get(_IMU, (0, 0))
    check_sample_count(length // dtype.itemsize, path.name)
    count = int(min(length // dtype.itemsize, samples_wanted))
    delay_s = settings.gyro_delay_ms / 1000 if settings.has_gyro_delay else 0.0
    ranges = settings.ranges
    full_scale = np.repeat([float(ranges.accel_g or 16), np.radians(float(ranges.rate_deg_s or 2000))], 3)

    def chunks() -> Iterator[Series]:
        with open_log(path) as file:
            file.seek(offset)
            for rows in row_chunks(count):
                size = (rows.stop - rows.start) * dtype.itemsize
                if len(data := file.read(size)) < size:
                    raise LogError(f"{path.name}: the file was truncated while it was being read")
                samples = np.frombuffer(data, dtype)
                values = samples["v"].astype(np.float64, order="F")
                if in_counts:
                    values -= 32768
                    values *= full_scale / 32768
                yield Series((samples["t"] - first_tick) * tick_s - delay_s, values)

    return SampleStream(count, 6, chunks)


def _stated(path: Path, settings: Message) -> GyroLog:
    model = settings.model.decode(errors="replace")
    calibration = _calibration(settings.calibration.decode(errors="replace"))
    by_model, usual = _AXES if calibration is None else _CALIBRATED_AXES
    axes = by_model.get(model.removeprefix("Insta360 "), usual)
    quarters = 0 if calibration is None else round(calibration[1][7] / 90) % 4
    R_lens_gyro = np.linalg.matrix_power(letters_to_matrix("yXZ"), quarters)
    is_stabilized = settings.flowstate
    return replace(
        empty_log(path, "insta360", camera_name("Insta360", model), settings.readout_ms / 1000),
        axes=axes if not quarters else f"{axes}, after a roll of {90 * quarters} degrees",
        R_cam_gyro=R_CAM_BODY @ letters_to_matrix(axes) @ R_lens_gyro,
        camera_stabilization=is_stabilized,
        camera_stabilization_name="FlowState",
        camera_lens=None if is_stabilized or calibration is None else _lens(settings, *calibration),
    )


def _calibration(text: str) -> tuple[float, Float] | None:
    """Return the number of lenses and the numbers of the first: xi, fx, fy, cx, cy, yaw, pitch, roll, a translation,
    k1, k2, k3, p1, p2, the width of all sensors and their height, and a type."""
    try:
        numbers = np.array([float(word) for word in text.split("_")[: 1 + _LENS_NUMBERS]])
    except ValueError:
        return None
    is_sound = len(numbers) > _LENS_NUMBERS and np.all(np.abs(numbers) < 1e6) and numbers[0] >= 1
    return (float(numbers[0]), numbers[1:]) if is_sound else None


def _lens(settings: Message, lenses: float, numbers: Float) -> Lens | None:
    """Convert the unified camera model (Mei and Rives 2007), without its small tangential terms."""
    size, crop = settings.size, settings.crop
    frame, window = np.array([[size.width, size.height], [crop.width, crop.height]], np.float64)
    xi, focal, centre, k, sensor = numbers[0], numbers[1:3], numbers[3:5], numbers[11:14], numbers[16:18] / (lenses, 1)
    if not (np.all(frame > 0) and np.all(window > 0) and np.all(np.abs(centre / sensor - 0.5) < 0.25)):
        return None
    scale, angle = frame / window, np.linspace(0, ANGLE_MAX_RAD, ANGLES)
    r = np.sin(angle) / (np.cos(angle) + xi)
    radius_px = focal[0] * scale[0] * r * np.polynomial.polynomial.polyval(r**2, [1, *k])
    seen = np.logical_and.accumulate((np.diff(radius_px, prepend=-1) > 0) & (radius_px <= np.hypot(*frame) / 2))
    lens = fitted_lens((int(frame[0]), int(frame[1])), angle[seen], radius_px[seen], "stated by Insta360")
    aspect = focal[1] * scale[1] / (focal[0] * scale[0])
    if lens is None or not 0.5 < aspect < 2:
        return None
    K = lens.K.copy()
    K[1, 1] *= aspect
    K[:2, 2] += np.clip((centre - sensor / 2) * scale, -frame / 4, frame / 4)
    return replace(lens, K=K)
