"""Reader of `video_meta.pb3`, which the Android app VideoIMUCapture writes beside `video_recording.mp4`.

Field numbers are those of the app's recording.proto. Times are nanoseconds since boot. The app stores its frames
upright in the phone's natural orientation, so the lines of the sensor are usually the columns of the video.
"""

import math
import re
from array import array
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from stabilize.files import read_bytes
from stabilize.gyro.arrays import is_increasing
from stabilize.gyro.errors import LensError, LogError, NoLogError, file_errors
from stabilize.gyro.lens.model import Lens, simple_lens
from stabilize.gyro.log import OIS_COUNTS_PER_FRAME, Float, GyroLog, OisLog
from stabilize.gyro.log_stamps import with_stamps
from stabilize.gyro.readers import clock
from stabilize.gyro.readers.assemble import build_log, with_note
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.protobuf import Message, Schema, fields, padded
from stabilize.gyro.readers.tables.columns import Columns
from stabilize.gyro.readers.tables.table import table_of
from stabilize.gyro.readers.units import plausible_readout
from stabilize.gyro.timing import FrameStamps, Line, Moment, mid_exposure_s, usable_durations

MAX_BYTES = 1 << 27  # four hours at the app's 100 Hz
MESSAGE_BYTES_MIN = 16  # in the mean: a sample with a time and three rates has more
SHIFT_MAX = 0.1  # of the frame's long side, a few times what a lens can do
UNSTAMPED_FRAMES_MAX = 100_000  # about an hour; a larger frame number is damage
_CAMERA, _IMU, _FRAME = 2, 4, 5
_SIZE = Schema(width=(1, "uint64"), height=(2, "uint64"))
_CAMERA_SCHEMA = Schema(
    intrinsics=(1, ["float"]),
    distortion=(2, ["float"]),
    is_stabilized=(4, "bool"),
    is_undistorted=(10, "bool"),
    video=(11, _SIZE),
    sensor=(12, _SIZE),
    rotation_deg=(14, "uint64"),  # clockwise, from the sensor's image to the video
)
_IMU_SCHEMA = Schema(
    time_ns=(1, "uint64"),
    rate=(2, ["float"]),
    rate_bias=(3, ["float"]),
    accel=(4, ["float"]),
    accel_bias=(5, ["float"]),
)
_FRAME_SCHEMA = Schema(
    time_ns=(1, "uint64"),
    index=(2, "uint64"),
    exposure_ns=(3, "uint64"),
    readout_ns=(5, "uint64"),
    focal_px=(8, "float"),
    ois=(10, [Schema(time_ns=(1, "uint64"), x_px=(2, "float"), y_px=(3, "float"))]),
)
_START = re.compile(rb'\n[\x06-\x0c]\x08.{0,1000}\{Sensor name="', re.DOTALL)  # the date, then the sensors' names
# Android's axes are x right, y up and z out of the screen; the back camera looks along -z.
_R_CAM_PHONE = np.diag([1.0, -1, -1])
_BACK_CAMERA_DEG = 90  # its sensor orientation


@dataclass(slots=True)
class _Capture:
    """The content of a file, row after row."""

    camera: Message = field(default_factory=lambda: _CAMERA_SCHEMA.parse(b""))
    imu: array[float] = field(default_factory=lambda: array("d"))
    """Time, rates, their bias, acceleration, its bias."""
    frames: array[float] = field(default_factory=lambda: array("d"))
    """Time, exposure, readout, focal length in pixels, index in the video."""
    ois: array[float] = field(default_factory=lambda: array("d"))
    """Time, x and y in pixels of the video."""
    damage: str = ""
    """Why the file was not read to its end."""


def sniff(head: bytes, path: Path) -> bool:
    return path.suffix.lower() == ".pb3" or _START.match(head) is not None


def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read the samples, frame times, readout time, lens shift and lens. Of a damaged file, the part before the damage
    is used, with a warning. Raises NoLogError where that has no samples."""
    with file_errors():
        capture = _parse(read_bytes(path, MAX_BYTES, "VideoIMUCapture log"))
    imu = _rows(capture.imu, 13)
    if len(imu) < 2:
        raise NoLogError(f"{path.name}: contains no gyroscope samples in VideoIMUCapture's format{capture.damage}")
    with np.errstate(invalid="ignore"):
        values = np.column_stack([imu[:, 0], imu[:, 1:4] - imu[:, 4:7], imu[:, 7:10] - imu[:, 10:]])
    columns = Columns(0, (1, 2, 3), (4, 5, 6), 1e-9, 1.0, 1.0, "VideoIMUCapture: the phone's bias estimates removed")
    log = build_log(path, "videoimu", table_of(values, 4, path), columns, options)
    if capture.damage:
        log = with_note(log, f"only its first {len(imu)} samples were read{capture.damage}", is_warning=True)
    frames = _rows(capture.frames, 5)
    log = _with_frames(log, frames, capture.camera)
    return _with_camera(log, capture, frames[:, 3]) if capture.camera.ByteSize() else log


def _parse(data: bytes) -> _Capture:
    capture = _Capture()
    try:
        for count, (number, value) in enumerate(fields(data)):
            if count > len(data) // MESSAGE_BYTES_MIN:
                raise LogError("it has too many empty fields")
            if number in (_CAMERA, _IMU, _FRAME) and isinstance(value, bytes):
                _collect(capture, number, value)
    except LogError as error:
        capture.damage = f" ({error})"
    return capture


def _collect(capture: _Capture, number: int, data: bytes) -> None:
    if number == _IMU:
        imu = _IMU_SCHEMA.parse(data)
        rate, accel = padded(imu.rate, 3, math.nan), padded(imu.accel, 3, math.nan)
        capture.imu.extend((imu.time_ns, *rate, *padded(imu.rate_bias, 3), *accel, *padded(imu.accel_bias, 3)))
    elif number == _FRAME:
        frame = _FRAME_SCHEMA.parse(data)
        capture.frames.extend((frame.time_ns, frame.exposure_ns, frame.readout_ns, frame.focal_px, frame.index))
        for sample in frame.ois:
            capture.ois.extend((sample.time_ns, sample.x_px, sample.y_px))
    else:
        capture.camera = _CAMERA_SCHEMA.parse(data)


def _rows(values: array[float], width: int) -> Float:
    return np.array(values).reshape(-1, width)


def _size(size: Message) -> tuple[int, int]:
    return size.width, size.height


def _with_frames(log: GyroLog, frames: Float, camera: Message) -> GyroLog:
    """Add readout and frame times. Android's readout time is that of the whole sensor, of which a wider video leaves
    out some lines."""
    if not len(frames):
        return log
    sensor_s, notes = plausible_readout(float(np.median(frames[:, 2])) * 1e-9)
    log = replace(log, notes=(*log.notes, *notes))
    if sensor_s:
        video, sensor = sorted(_size(camera.video)), sorted(_size(camera.sensor))
        used = min(video[0] * sensor[1] / (video[1] * sensor[0]), 1) if video[0] and sensor[0] else 1
        rotation_deg = camera.rotation_deg
        readout_s = sensor_s * used * (-1 if rotation_deg in (90, 180) else 1)
        log = replace(log, column_readout_s=readout_s) if rotation_deg % 180 else replace(log, readout_s=readout_s)
    stamps = _stamps(frames[clock.increasing_rows(frames[:, 0] * 1e-9 - log.origin_s)], log.origin_s)
    if stamps.time_s[0] > log.time_s[-1] or stamps.time_s[-1] < log.time_s[0]:
        return with_note(log, "the frame times are not on the gyroscope's clock: not used")
    if not is_increasing(mid_exposure_s(stamps)):
        return with_note(log, "the exposure times put the frames out of order: the frame times were not used")
    return with_stamps(log, stamps)


def _stamps(frames: Float, origin_s: float) -> FrameStamps:
    """Describe the records of the frames. The app omits a record if it cannot pair a frame with its capture."""
    time_s, numbers = frames[:, 0] * 1e-9 - origin_s, frames[:, 4]
    is_numbered = is_increasing(numbers) and numbers[-1] < len(numbers) + UNSTAMPED_FRAMES_MAX
    exposure_s, readout_s = (usable_durations(frames[:, column] * 1e-9, time_s) for column in (1, 2))
    frame = numbers.astype(np.int64) if is_numbered else None
    return FrameStamps(time_s, Line.FIRST, Moment.START, frame, exposure_s, readout_s)


def _with_camera(log: GyroLog, capture: _Capture, focal_px: Float) -> GyroLog:
    camera = capture.camera
    return replace(
        log,
        axes="Android's sensor axes",
        R_cam_gyro=_R_CAM_PHONE.copy() if camera.rotation_deg == _BACK_CAMERA_DEG else None,
        camera_stabilization=camera.is_stabilized,
        camera_stabilization_name="video stabilisation",
        camera_lens=_lens(camera, focal_px),
        # Lens positions are on the camera's clock, as the frames are.
        ois=None if log.frame_time_s is None else _ois(_rows(capture.ois, 3), _size(camera.video), log.origin_s),
    )


def _lens(camera: Message, focal_px: Float) -> Lens | None:
    """Return the lens by the app's estimate for each frame, which includes zoom and focus, else by the calibration."""
    estimates = focal_px[np.isfinite(focal_px) & (focal_px > 0)]
    k1, k2, k3 = (0.0, 0.0, 0.0) if camera.is_undistorted else padded(camera.distortion, 3)
    try:
        lens = simple_lens(
            *_size(camera.video), float(np.median(estimates)) if len(estimates) else padded(camera.intrinsics, 1)[0]
        )
        return replace(lens, model="polynomial", coefficients=(k1, k2, 0.0, 0.0, k3)) if k1 else lens
    except LensError:
        return None


def _ois(samples: Float, size: tuple[int, int], origin_s: float) -> OisLog | None:
    samples = samples[np.all(np.abs(samples[:, 1:]) < SHIFT_MAX * max(size), axis=1)]
    time_s, rows = np.unique(samples[:, 0] * 1e-9 - origin_s, return_index=True)
    if len(rows) < 2 or not min(size) or not samples[:, 1:].any():
        return None
    return OisLog(time_s, samples[rows, 1:] * OIS_COUNTS_PER_FRAME / np.array(size, float))
