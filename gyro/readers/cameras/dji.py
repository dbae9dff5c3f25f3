"""Reader of DJI's `djmd` track, or of its bare content: Protocol Buffers with a header and a message per frame.

Each product has its own schema, built from common messages. Numbers such as 3.2.9 are paths of field numbers.
Air units, the Avatas and the Osmo Actions without stabilisation record orientations at 1 or 2 kHz (3.3). The Osmo
Actions also record one orientation (3.2.9) and one acceleration (3.2.10) per frame. Cameras on a gimbal record neither.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from stabilize.files import read_bytes
from stabilize.gyro.errors import LogError, LogTooLongError, file_errors
from stabilize.gyro.lens.model import Lens
from stabilize.gyro.log import Damage, Float, GyroLog
from stabilize.gyro.readers.cameras.blocks import ArraySpool, SampleBlocks
from stabilize.gyro.readers.cameras.lenses import fisheye_lens
from stabilize.gyro.readers.cameras.packed import packet_batches
from stabilize.gyro.readers.cameras.samples import empty_log, with_damage, with_frame_times, with_samples
from stabilize.gyro.readers.cameras.series import SampleStream, Series
from stabilize.gyro.readers.cameras.tracks import MAX_FRAMES, DataTrack, camera_name, has_track, open_track
from stabilize.gyro.readers.options import G_M_S2, ReadOptions
from stabilize.gyro.readers.protobuf import Message, Schema, fields, padded
from stabilize.gyro.readers.text import open_log

MAX_BARE_BYTES = 1 << 28
FRAME_BYTES_MIN = 8  # a timestamp and any value have more
PROBED_FRAMES = 120  # without motion data, after which the rest of the track is not read
HELD_FRACTION_MIN = 0.4  # of repeated samples: the O4 Pro writes each one twice
_CLIP, _STREAM, _FRAME = 1, 2, 3
_BARE_START = re.compile(rb"\n.{1,2}\n.{1,2}\n.dvtm_", re.DOTALL)
_R_CAM_BODY = np.array([[0.0, 1, 0], [0, 0, 1], [1, 0, 0]])  # the body's axes are forward, right, down
_DOWN = np.array([0.0, 0, 1])
_EIS_OFF = (0, 7)  # the second one with a crop
_EIS_NAMES = {2: "HorizonSteady", 5: "HorizonBalancing"}
_QUATERNION = Schema(w=(1, "float"), x=(2, "float"), y=(3, "float"), z=(4, "float"))
_IMU = Schema(block=(2, "bytes"), stamped_block=(4, "bytes"), raw=(5, "bytes"))
_FRAME_SCHEMA = Schema(header=(1, Schema(stamp_us=(2, "int64"))), camera=(2, "bytes"), imu=(3, "bytes"))
_CAMERA = Schema(
    zoom=(5, Schema(value=(1, "float"))),
    orientation=(9, _QUATERNION),
    accel=(10, Schema(x=(2, "float"), y=(3, "float"), z=(4, "float"))),
)
_BLOCK = Schema(stamp_us=(1, "uint32"), samples=(3, [_QUATERNION]), lead_samples=(4, "float"))
_NESTED_BLOCKS = Schema(current=(1, "bytes"))  # those of the last and the next frame follow
_PRODUCT = Schema(header=(1, Schema(schema_name=(1, "bytes"), model=(10, "bytes"))))
_STREAM_SCHEMA = Schema(video=(3, Schema(width=(1, "uint64"), height=(2, "uint64"))))
_INTEGER, _FLOATS = Schema(value=(1, "uint64")), Schema(values=(1, ["float"]))


@dataclass(frozen=True, slots=True)
class _Schema:
    """What differs between products: three fields of the header, and how a block of orientations is timed."""

    focal: int = 8
    eis: int = 9
    rate: int = 10
    is_stamped: bool = False
    """Whether a block's timestamp gives its start, rather than its offset from the frame."""

    def parse_clip(self, data: bytes) -> Message:
        """Parse the header of a recording."""
        own = {"focal": (self.focal, _FLOATS), "eis": (self.eis, _INTEGER), "rate_hz": (self.rate, _INTEGER)}
        return Schema(distortion=(3, _FLOATS), readout_ns=(4, _INTEGER), **own).parse_or_empty(data)


# By a part of the schema's name. These are 360-degree cameras; all others that record orientations have the default.
_SCHEMAS = {"wa530": _Schema(6, 7, 8, is_stamped=True), "oq101": _Schema(is_stamped=True)}


@dataclass(slots=True)
class _Recording:
    """The content of a track."""

    blocks: SampleBlocks
    """Orientations at a high rate. The offset of a block is the number of samples by which it precedes its frame."""
    frames: ArraySpool = field(default_factory=ArraySpool)
    """Rows of packet time, frame time, orientation, acceleration and digital zoom."""
    clip: bytes = b""
    stream: bytes = b""
    schema: _Schema = field(default_factory=_Schema)
    origin_us: int | None = None
    has_motion: bool = False
    has_raw_imu: bool = False
    damage: list[Damage] = field(default_factory=list)
    packets: int = 0


def sniff(head: bytes, path: Path) -> bool:
    return _BARE_START.match(head) is not None or has_track(head, path, b"djmd")


@np.errstate(all="ignore")  # damaged numbers overflow, and then fail the checks
def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read the orientations at the highest rate. Raises NoLogError where the product records none."""
    with open_log(path) as file:
        is_video = file.read(8)[4:] == b"ftyp"
    if is_video:
        with open_track(path, b"djmd") as track:
            recording = _parse(path, track.packets, options.samples_wanted)
    else:
        with file_errors():
            track = DataTrack(iter([(0.0, read_bytes(path, MAX_BARE_BYTES, "DJI metadata file"))]))
        recording = _parse(path, track.packets, options.samples_wanted)
    header = _PRODUCT.parse_or_empty(recording.clip).header
    log = empty_log(path, "djmd", camera_name("DJI", header.model.decode(errors="replace")))
    if not recording.has_motion:  # the other fields of such a product's header have other meanings
        if recording.has_raw_imu:
            raise LogError(f"{path.name}: has raw IMU readings without orientations, which are not supported")
        return with_samples(log, Series(), Series(), options)
    return with_samples(*_content(log, recording, track, is_video), options, down=_DOWN)


def _content(
    log: GyroLog, recording: _Recording, track: DataTrack, is_video: bool
) -> tuple[GyroLog, Series | SampleStream, Series]:
    """Return the log with what the file states, the orientations and the accelerations."""
    frames = recording.frames.concatenate()
    log = with_damage(_with_header(log, recording, track, frames[:, 9]), recording.damage, recording.packets)
    log = with_frame_times(log, track.shown(frames[:, 0], frames[:, 1]) if is_video else frames[:, 1].copy())
    accel = Series(frames[:, 1], frames[:, 6:9] * G_M_S2).select(np.flatnonzero(frames[:, 6:9].any(axis=1)))
    orientation = _fast_orientations(recording, frames[:, 1]) or Series(frames[:, 1], frames[:, 2:6])
    return log, orientation, accel


def _parse(path: Path, packets: Iterable[tuple[float, bytes]], samples_wanted: float) -> _Recording:
    recording = _Recording(SampleBlocks(path.name, 4))
    for packet_s, messages in packet_batches(_frame_messages(path, recording, packets), PROBED_FRAMES + 1):
        _collect_frames(recording, messages, packet_s)
        lacks_motion = recording.packets > PROBED_FRAMES and not recording.has_motion
        if lacks_motion or max(recording.blocks.sample_count, recording.packets) >= samples_wanted:
            break
    recording.damage.sort(key=lambda damage: damage.time_s)
    return recording


def _frame_messages(
    path: Path, recording: _Recording, packets: Iterable[tuple[float, bytes]]
) -> Iterator[tuple[float, bytes]]:
    """Yield the packet time and the message of each frame. Headers and damaged packets are added to the recording."""
    for time_s, data in packets:
        try:
            for count, (number, value) in enumerate(fields(data)):
                if max(count, recording.packets) > MAX_FRAMES:
                    raise LogTooLongError(
                        f"{path.name}: more than {MAX_FRAMES} frames or fields; split the recording into shorter parts"
                    )
                if isinstance(value, int):
                    continue
                if number != _FRAME:
                    _collect_header(recording, number, value)
                    continue
                if len(value) < FRAME_BYTES_MIN:
                    raise LogError("the message of a frame is empty")
                recording.packets += 1
                yield time_s, value
        except LogTooLongError:
            raise
        except LogError as error:
            recording.packets += 1
            recording.damage.append(Damage(0, time_s, str(error)))


def _collect_header(recording: _Recording, number: int, data: bytes) -> None:
    if number == _CLIP and not recording.clip:
        recording.clip = data
        name = _PRODUCT.parse_or_empty(data).header.schema_name.decode(errors="replace").lower()
        recording.schema = next((schema for part, schema in _SCHEMAS.items() if part in name), _Schema())
    elif number == _STREAM:
        recording.stream = data


def _collect_frames(recording: _Recording, messages: list[bytes], packet_s: Float) -> None:
    """Add the messages of a batch of frames."""
    rows, blocks, stamps_us = [], [], []
    for time_s, data in zip(packet_s.tolist(), messages, strict=True):
        try:
            frame = _FRAME_SCHEMA.parse(data)
        except LogError as error:
            recording.damage.append(Damage(0, time_s, str(error)))
            continue
        if recording.origin_us is None:
            recording.origin_us = frame.header.stamp_us
        camera = _CAMERA.parse_or_empty(frame.camera)
        pose, accel = camera.orientation, camera.accel
        zoom = camera.zoom.value if camera.zoom.HasField("value") else 1.0
        frame_s = (frame.header.stamp_us - recording.origin_us) * 1e-6
        rows.append((time_s, frame_s, pose.w, pose.x, pose.y, pose.z, accel.x, accel.y, accel.z, zoom))
        stamps_us.append(frame.header.stamp_us)
        blocks.append(_orientation_block(recording, _IMU.parse_or_empty(frame.imu), time_s))
    if not rows:
        return
    frames = np.array(rows)
    recording.frames.append(frames)
    values = (value for block in blocks for one in block.samples for value in (one.w, one.x, one.y, one.z))
    quaternions = np.fromiter(values, np.float32).reshape(-1, 4)
    if not recording.has_motion:
        both = np.vstack([frames[:, 2:6], quaternions])
        recording.has_motion = bool(np.any(both[:, 1:].any(axis=1) & (np.abs(np.linalg.norm(both, axis=1) - 1) < 0.01)))
    if recording.schema.is_stamped:
        lead_us = (np.array(stamps_us) - [block.stamp_us for block in blocks] + 2**31) % 2**32 - 2**31  # of 32 bits
        start_s, lead_samples = frames[:, 1] - lead_us * 1e-6, np.zeros(len(frames))
    else:
        start_s, lead_samples = frames[:, 1], np.array([block.lead_samples for block in blocks])
    counts = np.array([len(block.samples) for block in blocks])
    recording.blocks.add(quaternions, counts, start_s, lead_samples, scale=np.ones(len(frames)))


def _orientation_block(recording: _Recording, imu: Message, packet_s: float) -> Message:
    """Return a frame's block of orientations. A damaged one is added to the recording's damage, and is empty."""
    is_stamped = recording.schema.is_stamped
    recording.has_raw_imu |= is_stamped and imu.HasField("raw")
    data = imu.stamped_block if is_stamped and imu.HasField("stamped_block") else imu.block
    try:
        return _BLOCK.parse(_NESTED_BLOCKS.parse(data).current or data)
    except LogError as error:
        recording.damage.append(Damage(0, packet_s, str(error)))
        return _BLOCK.parse(b"")


def _fast_orientations(recording: _Recording, frame_s: Float) -> SampleStream:
    """Return the orientations of the blocks, without repetitions; none if there are no blocks."""
    blocks = recording.blocks
    rate_hz = float(recording.schema.parse_clip(recording.clip).rate_hz.value)
    if not rate_hz and blocks.sample_count and len(frame_s) > 1:
        rate_hz = float(blocks.sample_count / blocks.block_count / np.median(np.diff(frame_s)))
    if not 0 < rate_hz < np.inf:
        return Series().stream()
    stream = blocks.stream(1 / rate_hz, lambda time_s, lead_samples: time_s - lead_samples / rate_hz)
    is_held, previous = np.empty(len(stream), bool), np.full(4, np.nan)
    for rows, chunk in stream.indexed_chunks():
        is_held[rows.start] = np.all(chunk.values[0] == previous)
        is_held[rows][1:] = np.all(chunk.values[1:] == chunk.values[:-1], axis=1)
        previous = chunk.values[-1]
    return stream.select(~is_held) if is_held.sum() > HELD_FRACTION_MIN * len(stream) else stream


def _with_header(log: GyroLog, recording: _Recording, track: DataTrack, zoom: Float) -> GyroLog:
    clip = recording.schema.parse_clip(recording.clip)
    status = clip.eis.value if clip.HasField("eis") else None
    is_stabilized = None if status is None else status not in _EIS_OFF
    is_as_calibrated = not is_stabilized and np.all(np.abs(zoom - 1) < 0.01)
    return replace(
        empty_log(Path(log.source), log.format, log.camera, clip.readout_ns.value * 1e-9),
        axes="forward, right, down",
        R_cam_gyro=_R_CAM_BODY.copy(),
        origin_s=(recording.origin_us or 0) * 1e-6,
        camera_stabilization=is_stabilized,
        camera_stabilization_name=None if status is None else _EIS_NAMES.get(status, "RockSteady"),
        camera_lens=_lens(clip, recording.stream, track) if is_as_calibrated else None,
        video_frames=track.frames,
    )


def _lens(clip: Message, stream: bytes, track: DataTrack) -> Lens | None:
    video = _STREAM_SCHEMA.parse_or_empty(stream).video
    size = (video.width, video.height) if video.width else track.size
    if not size or not clip.distortion.values:
        return None
    return fisheye_lens(
        size, padded(clip.focal.values, 1)[0], tuple(padded(clip.distortion.values, 4)), "stated by DJI"
    )
