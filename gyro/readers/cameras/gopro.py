"""Reader of GoPro recordings: the GPMF track of an MP4, or bare payloads in a .raw file."""

import re
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from stabilize.gyro.arrays import is_increasing
from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.errors import LogError, LogTooLongError, NoLogError
from stabilize.gyro.log import Damage, Float, GyroLog, TooFewSamplesError
from stabilize.gyro.readers.cameras import gpmf
from stabilize.gyro.readers.cameras.gopro_clock import CONTAINER_WINDOW, TIMESTAMP_WINDOW, sample_times
from stabilize.gyro.readers.cameras.gopro_header import Header, read_header
from stabilize.gyro.readers.cameras.gopro_image import CameraMotion, image_log
from stabilize.gyro.readers.cameras.gopro_payloads import VideoTrack, raw_payloads, video_payloads
from stabilize.gyro.readers.cameras.tracks import camera_name
from stabilize.gyro.readers.clock import MAX_DAMAGE, check_clock, gap_limit_s
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.tables.table import check_sample_count
from stabilize.gyro.readers.text import open_log
from stabilize.gyro.readers.units import RATE_MAX_RAD_S, plausible_readout
from stabilize.runtime.interpolation import interpolate_columns

if TYPE_CHECKING:
    from scipy.spatial.transform import Rotation

NO_DATA = "contains no motion data; if the camera recorded any, use its original file, not an edited or cut one"
MAX_PAYLOADS = 200_000
EXACT_COUNT_MAX = 2.0**53  # up to which a double holds every integer
PAYLOAD_S = 1.001  # one second of video at 29.97 fps, for files without times
PAYLOAD_JITTER_S = 0.1  # by which the first sample of a payload may miss the payload's time
TIME_LAPSE_INTERVAL_MIN_S = 0.4  # a time lapse has one sample per frame, and its frames are at least 0.5 s apart
COMPLETE_FRACTION_MIN = 0.9  # of the frames, for which GRAV must have a sample
# GoPro's labels are X left, Y backward, Z up; this maps them to camera axes (x right, y down, z forward).
R_CAM_GOPRO = np.array([[-1.0, 0, 0], [0, 0, -1], [0, -1, 0]])
# Order of the channels of cameras that do not write ORIN; the name of a HERO5 is "Camera". A HERO6 names its stream
# "(z,x,y)", but its video shows the order of GoPro's table: Y, -X, Z.
_ORIN_OF_MODEL = {"camera": "ZXY", "hero5": "ZXY", "hero6": "YxZ", "fusion": "yXZ"}
_FRAME_KEYS = ("SHUT", "ISOE", "CORI")
_STABILISED_RAD = np.radians(0.3)
_HYPERSMOOTH_MODELS = re.compile(r"hero ?([7-9]|\d\d)(?! ?(silver|white))|max|mission", re.IGNORECASE)


@dataclass(slots=True)
class Series:
    """One sensor over the payloads read so far."""

    blocks: list[Float] = field(default_factory=list)
    """Samples of each payload."""
    first: list[int] = field(default_factory=list)
    """Number of the first sample of each payload."""
    stamp_s: list[float] = field(default_factory=list)
    """STMP or TICK of each payload, NaN where there is none."""
    video_s: list[float] = field(default_factory=list)
    """Video time of each payload."""
    total: int = 0
    """Samples that the camera counted."""
    count: int = 0
    """Samples read."""

    def add(self, values: Float, first: int, stamp_s: float, video_s: float) -> None:
        self.blocks.append(values)
        self.first.append(first)
        self.stamp_s.append(stamp_s)
        self.video_s.append(video_s)
        self.total = first + len(values)
        self.count += len(values)

    def numbers(self) -> Float:
        """Return the camera's count (n,) at each sample."""
        return np.concatenate([f + np.arange(len(b)) for f, b in zip(self.first, self.blocks, strict=True)])


@dataclass(slots=True)
class Recording:
    """Content of all payloads."""

    series: dict[str, Series] = field(default_factory=dict)
    texts: dict[str, str] = field(default_factory=dict)
    readout_ms: list[float] = field(default_factory=list)
    broken: list[Damage] = field(default_factory=list)
    anchor_s: float | None = None
    """The camera's clock at the start of the video."""
    bare: bool = False
    """Whether the file has payloads only, and no header."""
    video: VideoTrack | None = None


def sniff(head: bytes, path: Path) -> bool:
    return head.startswith(b"DEVC\0") or head[4:8] == b"ftyp"


def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read the gyroscope: rad/s, channels in the order of the file, times on the clock of the video.

    Raises NoLogError where there is no GPMF or no GYRO in it, LogError where it is damaged.
    """
    recording = _read_recording(path, options.samples_wanted)
    if "GYRO" not in recording.series:
        if recording.broken:
            raise LogError(
                f"{path.name}: no gyroscope (GYRO) stream in the GPMF metadata: {recording.broken[0].reason}"
            )
        message = f"{path.name}: no gyroscope (GYRO) stream in the GPMF metadata"
        raise TooFewSamplesError(message, _header_log(path, read_header(path, recording.video)))
    time_s, note = _times(recording.series["GYRO"], recording.anchor_s)
    gyro = np.concatenate(recording.series["GYRO"].blocks)
    valid = (
        np.all(np.abs(gyro) <= RATE_MAX_RAD_S, axis=1) & (np.diff(time_s, prepend=-np.inf) > 0) & np.isfinite(time_s)
    )
    time_s, gyro = time_s[valid], gyro[valid]
    if gyro.shape[1] != 3 or len(gyro) < 2:
        raise LogError(f"{path.name}: GYRO has {gyro.shape[1]} channels and {len(gyro)} samples")
    if (interval_s := float(np.median(np.diff(time_s)))) > TIME_LAPSE_INTERVAL_MIN_S:
        raise LogError(
            f"{path.name}: has only one gyroscope sample every {interval_s:.2g} s, as in a time lapse, which is too "
            "few to follow the camera's rotation"
        )
    check_clock(time_s, path.name, is_unit_known=True)
    header = Header() if recording.bare else read_header(path, recording.video)
    readout_s, readout_notes = _video_readout(recording.readout_ms, header)
    readout_s = header.usual_readout_s if readout_s is None else readout_s
    gaps_s, damage = _gaps(recording, time_s)
    orin, image_rad = _orin(recording), _image_rotation_rad(recording)
    stabilization = _stabilization(header, image_rad)
    model = header.model or recording.texts.get("device", "")
    name = "HyperSmooth" if _HYPERSMOOTH_MODELS.search(model) else "electronic image stabilisation"
    try:  # the letters name the axis of each channel
        R_cam_gyro = None if orin is None else R_CAM_GOPRO @ letters_to_matrix(orin).T
    except ValueError as error:
        raise LogError(f"{path.name}: GPMF ORIN {error}") from error
    log = GyroLog(
        source=str(path),
        format="gpmf",
        time_s=time_s,
        gyro_rad_s=gyro,
        accel_m_s2=_accel(recording, time_s),
        readout_s=readout_s,
        axes=orin,
        gaps_s=gaps_s,
        damage=damage,
        notes=(
            f"GPMF of {recording.texts.get('device') or 'a camera'}",
            note,
            *readout_notes,
            *header.notes,
            *_stabilization_notes(image_rad),
        ),
        R_cam_gyro=R_cam_gyro,
        camera_lens=header.lens,
        camera_stabilization=stabilization,
        camera_stabilization_name=None if stabilization is None else name,
        first_frame_s=recording.video.first_frame_s if recording.video else None,
        video_frames=recording.video.frames or None if recording.video else None,
        camera=camera_name("GoPro", "" if model.lower() == "camera" else model),
        lens_mode=header.lens_mode,
        stabilization_mode=header.stabilization_mode,
    )
    motion = None if stabilization is False else _camera_motion(recording)
    if motion is None or (image := image_log(log, motion)) is None:
        return log
    note = f"{len(motion.time_s)} orientations of the stabilised image (CORI and IORI), which replace the rates"
    return replace(log, image=image, notes=(*log.notes, note))


def _header_log(path: Path, header: Header) -> GyroLog:
    """Return a log without samples that has what the header states."""
    readout_s, readout_notes = _video_readout([], header)
    return GyroLog(
        str(path),
        "gpmf",
        np.zeros(0),
        np.zeros((0, 3)),
        readout_s=readout_s,
        notes=(*header.lens_data, *header.notes, *readout_notes),
        camera_lens=header.lens,
        camera=camera_name("GoPro", header.model) if header.model else None,
    )


def _video_readout(track_ms: list[float], header: Header) -> tuple[float | None, tuple[str, ...]]:
    """Return the readout time that remains in the video, in seconds, and notes.

    HERO5 to HERO7 state it in the track. Later models state the sensor's in the header, and according to Gyroflow they
    correct rolling shutter themselves even without HyperSmooth.
    """
    if finite_ms := [value for value in track_ms if np.isfinite(value)]:
        return plausible_readout(float(np.median(finite_ms)) / 1000)
    sensor_s, notes = plausible_readout(None if header.readout_ms is None else header.readout_ms / 1000)
    if sensor_s is None:
        return None, notes
    return 0.0, (f"the sensor's readout time is {sensor_s * 1000:.5g} ms, which this camera is assumed to correct",)


def camera_motion(path: Path) -> CameraMotion | None:
    """Read CORI, IORI and GRAV; None if the file has none of them. Raises LogError as `read` does."""
    return _camera_motion(_read_recording(path))


def _camera_motion(recording: Recording) -> CameraMotion | None:
    """Match the streams by their sample numbers, counted from the first payload that has them all: a damaged payload
    may have lost only some of them."""
    series = {key: recording.series[key] for key in ("CORI", "IORI", "GRAV") if key in recording.series}
    if not series:
        return None
    common_s = set.intersection(*(set(one.video_s) for one in series.values()))
    numbers = {
        key: one.numbers() - one.first[one.video_s.index(min(common_s)) if common_s else 0]
        for key, one in series.items()
    }
    lead = next(iter(series))
    kept = np.isin(numbers[lead], numbers.get("IORI", numbers[lead]))
    values = {
        key: np.concatenate(one.blocks)[np.searchsorted(numbers[key], numbers[lead][kept]).clip(max=one.count - 1)]
        for key, one in series.items()
        if np.isin(numbers[lead][kept], numbers[key]).mean() >= COMPLETE_FRACTION_MIN
    }
    time_s = _frame_times(recording, series[lead])[kept]
    return CameraMotion(time_s, _rotations(values.get("CORI")), _rotations(values.get("IORI")), values.get("GRAV"))


def _read_recording(path: Path, samples_wanted: float = np.inf) -> Recording:
    """Read every payload once; a damaged one is reported and skipped."""
    with open_log(path) as file:
        bare = file.read(4) == b"DEVC"
    recording = Recording(bare=bare)
    payloads = 0
    for payload in raw_payloads(path) if bare else video_payloads(path):
        start = payload.time_s if payload.time_s is not None else payloads * PAYLOAD_S
        payloads += 1
        recording.video = payload.video
        if payloads > MAX_PAYLOADS:
            raise LogTooLongError(f"{path.name}: more than {MAX_PAYLOADS} GPMF payloads")
        try:
            for stream in gpmf.streams(payload.data):
                _collect_stream(recording, stream, start)
        except LogError as error:
            recording.broken.append(Damage(0, start, str(error)))
        sample_count = max((series.count for series in recording.series.values()), default=0)
        check_sample_count(sample_count, path.name)
        if sample_count >= samples_wanted:
            break
    if not payloads:
        raise NoLogError(f"{path.name}: {NO_DATA}")
    return recording


def _collect_stream(recording: Recording, stream: gpmf.Stream, start_s: float) -> None:
    """Add the content of one stream of one payload."""
    tags = stream.elements
    for key in ("GYRO", "ACCL", "CORI", "IORI", "GRAV", "SHUT", "ISOE"):
        if key in tags and tags[key].repeat:
            values = gpmf.scaled(stream, key)
            series = recording.series.get(key, Series())
            if series.blocks and series.blocks[0].shape[1] != values.shape[1]:
                raise LogError(
                    f"GPMF {key}: the number of channels changes from {series.blocks[0].shape[1]} to {values.shape[1]}"
                )
            counted = _single_value(tags, "TSMP")
            first = int(counted) - len(values) if counted is not None and counted < EXACT_COUNT_MAX else series.total
            # Streams with one sample per frame have the stamp of the frame; TICK is coarser and that of writing.
            if key in _FRAME_KEYS and "STMP" in tags and recording.anchor_s is None:
                recording.anchor_s = _stamp(tags) - start_s
            series.add(values, max(first, series.total), _stamp(tags), start_s)
            recording.series[key] = series  # only now, so that a damaged stream leaves no empty series
    if "GYRO" in tags:
        recording.texts.setdefault("device", stream.device)
        if "ORIN" in tags:
            recording.texts.setdefault("ORIN", gpmf.text(tags["ORIN"]))
    if "SROT" in tags:
        recording.readout_ms.extend(gpmf.scaled(stream, "SROT").ravel().tolist())


def _stamp(tags: dict[str, gpmf.Element]) -> float:
    """Return the camera's clock at the first sample of the payload, in seconds."""
    micro, milli = _single_value(tags, "STMP"), _single_value(tags, "TICK")
    return micro * 1e-6 if micro is not None else milli * 1e-3 if milli is not None else float("nan")


def _single_value(tags: dict[str, gpmf.Element], key: str) -> float | None:
    if key not in tags or tags[key].repeat != 1:
        return None
    value = float(gpmf.numbers(tags[key]).ravel()[0])
    return value if np.isfinite(value) else None


def _times(series: Series, anchor_s: float | None) -> tuple[Float, str]:
    """Return the video time of every sample, and how it was derived.

    Sensors sample regularly but are read in bursts, so the number of samples per payload jitters by up to 15 %. The
    sample rate comes from the camera's timestamps if there are any, and so does the start if the frames have them too.
    """
    first, video = np.array(series.first, float), np.array(series.video_s)
    number, stamp = series.numbers(), np.array(series.stamp_s)
    if len(first) < 2 or not is_increasing(first):
        return video[0] + (number - number[0]) * (
            PAYLOAD_S / len(series.blocks[0])
        ), "one payload, assumed to last 1.001 s (guess)"
    if np.all(np.isfinite(stamp)) and is_increasing(stamp):
        camera_s = sample_times(number, first, stamp, TIMESTAMP_WINDOW)
        if anchor_s is not None:
            return camera_s - anchor_s, "timing from the camera's timestamps, relative to the first frame"
        offset_s = float(np.median(video - np.interp(first, number, camera_s)))
        return camera_s + offset_s, "sample rate from the camera's timestamps, start time from the container"
    return sample_times(number, first, video, CONTAINER_WINDOW), "timing from the container, by a fit to all payloads"


def _frame_times(recording: Recording, series: Series) -> Float:
    """Return the video times of a stream with one sample per captured frame, exactly those of the frames.

    A proxy (.LRV) can have fewer frames than were captured. The camera's stamps are in real time in a time lapse, so
    they give the rate only for a video that was converted to an unrelated one.
    """
    video = recording.video
    if video is None or video.first_frame_s is None or not video.rate_hz > 0:
        return _times(series, recording.anchor_s)[0]
    samples, span_s = series.first[-1] - series.first[0], series.video_s[-1] - series.video_s[0]
    per_frame = samples / (span_s * video.rate_hz) if samples > 0 and span_s > 0 else 1.0
    rate_hz = video.rate_hz * (round(per_frame) if per_frame >= 1 else 1 / round(1 / per_frame))
    if abs(samples / rate_hz - span_s) > PAYLOAD_JITTER_S:
        return _times(series, recording.anchor_s)[0]
    start_s = series.stamp_s[0] - recording.anchor_s if recording.anchor_s is not None else np.nan
    start_s = start_s if np.isfinite(start_s) else series.video_s[0]
    first = np.rint((start_s - video.first_frame_s) * rate_hz)
    return np.asarray(video.first_frame_s + (first + series.numbers() - series.first[0]) / rate_hz)


def _gaps(recording: Recording, time_s: Float) -> tuple[Float, tuple[Damage, ...]]:
    """Return the spans where samples are missing from the count, and the damage with unreadable payloads."""
    step = np.diff(time_s)
    gap_starts = np.flatnonzero(step > gap_limit_s(step))
    damage = [Damage(0, float(time_s[i]), f"no data for {step[i]:.3g} s") for i in gap_starts[:MAX_DAMAGE]]
    gaps_s = np.stack([time_s[gap_starts], time_s[gap_starts + 1]], axis=1)
    return gaps_s, tuple(sorted(damage + recording.broken[:MAX_DAMAGE], key=lambda d: d.time_s))


def _accel(recording: Recording, time_s: Float) -> Float | None:
    """Return the accelerometer at the gyroscope's times; both sensors have the same axes."""
    if "ACCL" not in recording.series:
        return None
    values = np.concatenate(recording.series["ACCL"].blocks)
    if values.shape[1] != 3 or not np.all(np.isfinite(values)):
        return None
    accel_time_s = _times(recording.series["ACCL"], recording.anchor_s)[0]
    if not np.all(np.isfinite(accel_time_s)):
        return None
    return interpolate_columns(time_s, accel_time_s, values)


def _orin(recording: Recording) -> str | None:
    model = recording.texts.get("device", "").lower()
    return recording.texts.get("ORIN") or next(
        (orin for name, orin in _ORIN_OF_MODEL.items() if model.startswith(name)), None
    )


def _rotations(values: Float | None) -> Rotation | None:
    """Return the quaternions w, x, y, z (n, 4) of a stream as rotations."""
    from scipy.spatial.transform import Rotation

    if values is None or values.shape[1] != 4 or not np.all(np.linalg.norm(values, axis=1) > 0.5):
        return None
    return Rotation.from_quat(values, scalar_first=True)


def _image_rotation_rad(recording: Recording) -> float | None:
    """Return the largest rotation that the camera applied to the image (IORI); None where it does not record that."""
    if "IORI" not in recording.series:
        return None
    image = _rotations(np.concatenate(recording.series["IORI"].blocks))
    return None if image is None or len(image) < 2 else float(np.max((image[0].inv() * image).magnitude()))


def _stabilization(header: Header, image_rad: float | None) -> bool | None:
    """Whether the camera stabilised the video. IORI also tells where an editor has removed the header."""
    if image_rad is not None and image_rad >= _STABILISED_RAD:
        return True
    return False if header.stabilization is None and image_rad == 0 else header.stabilization


def _stabilization_notes(image_rad: float | None) -> list[str]:
    if image_rad is None or image_rad < _STABILISED_RAD:
        return []
    degrees = np.degrees(image_rad)
    return [f"the camera rotated the image by up to {degrees:.2g} degrees (IORI): stabilised in the camera"]
