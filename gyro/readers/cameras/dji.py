"""Reader of DJI's `djmd` track, or of its bare content: Protocol Buffers with a header and a message per frame.

Each product has its own schema, built from common messages. Numbers such as 3.2.9 are paths of field numbers.
Air units, the Avatas and the Osmo Actions without stabilisation record orientations at 1 or 2 kHz (3.3). The Osmo
Actions also record one orientation (3.2.9) and one acceleration (3.2.10) per frame. Cameras on a gimbal record neither.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from stabilize.files import read_bytes
from stabilize.gyro.errors import LogError, LogTooLongError, file_errors
from stabilize.gyro.lens.model import Lens
from stabilize.gyro.log import Damage, Float, GyroLog
from stabilize.gyro.readers.cameras.blocks import ArraySpool, SampleBlocks
from stabilize.gyro.readers.cameras.lenses import fisheye_lens
from stabilize.gyro.readers.cameras.packed import PackedBytes, packet_batches
from stabilize.gyro.readers.cameras.protobuf_batch import MessageBatch
from stabilize.gyro.readers.cameras.samples import empty_log, with_damage, with_frame_times, with_samples
from stabilize.gyro.readers.cameras.series import SampleStream, Series
from stabilize.gyro.readers.cameras.tracks import MAX_FRAMES, DataTrack, camera_name, has_track, open_track
from stabilize.gyro.readers.clock import Index
from stabilize.gyro.readers.options import G_M_S2, ReadOptions
from stabilize.gyro.readers.protobuf import Message, fields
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
_FULL_QUATERNION = np.dtype([("key", "u1"), ("value", "<f4")])  # four of these, unless a zero is left out
_QUATERNION_KEYS = (0x0D, 0x15, 0x1D, 0x25)  # fields 1 to 4, as 32-bit floats


@dataclass(frozen=True, slots=True)
class _Schema:
    """What differs between products: three fields of the header, and how a block of orientations is timed."""

    focal: int = 8
    eis: int = 9
    rate: int = 10
    is_stamped: bool = False
    """Whether a block's timestamp gives its start, rather than its offset from the frame."""


# By a part of the schema's name. These are 360-degree cameras; all others that record orientations have the default.
_SCHEMAS = {"wa530": _Schema(6, 7, 8, is_stamped=True), "oq101": _Schema(is_stamped=True)}


@dataclass(slots=True)
class _Recording:
    """The content of a track."""

    blocks: SampleBlocks
    """Orientations at a high rate. The offset of a block is the number of samples by which it precedes its frame."""
    frames: ArraySpool = field(default_factory=ArraySpool)
    """Rows of packet time, frame time, orientation, acceleration and digital zoom."""
    clip: Message = field(default_factory=Message)
    stream: Message = field(default_factory=Message)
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
    header = recording.clip.message(1)
    log = empty_log(path, "djmd", camera_name("DJI", header.text(10)))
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
        _collect_frames(recording, PackedBytes(messages), packet_s)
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
    if number == _CLIP and not recording.clip.parts:
        recording.clip = Message.parse(data)
        name = recording.clip.message(1).text(1).lower()
        recording.schema = next((schema for part, schema in _SCHEMAS.items() if part in name), _Schema())
    elif number == _STREAM:
        recording.stream = Message.parse(data)


def _collect_frames(recording: _Recording, packed: PackedBytes, packet_s: Float) -> None:
    """Add the messages of a batch of frames."""
    frame, is_stamped = MessageBatch(packed, packed.start, packed.stop), recording.schema.is_stamped
    stamp_us, camera, imu = frame.message(1).integer(2), frame.message(2), frame.message(3)
    block = _orientation_blocks(imu, is_stamped)
    quaternions, counts, has_damaged_block = _quaternions(block)
    damaged_s = packet_s[frame.is_damaged | has_damaged_block].tolist()
    recording.damage += [Damage(0, time_s, "a field is damaged or cut off") for time_s in damaged_s]
    if frame.is_damaged.all():
        return
    if recording.origin_us is None:
        recording.origin_us = int(stamp_us[~frame.is_damaged][0])
    time_s = (stamp_us - recording.origin_us) * 1e-6
    orientation, accel = _floats(camera.message(9), (1, 2, 3, 4)), _floats(camera.message(10), (2, 3, 4))
    zoom = camera.message(5).float32(1, default=1.0)
    recording.frames.append(np.column_stack([packet_s, time_s, orientation, accel, zoom])[~frame.is_damaged])
    recording.has_raw_imu |= is_stamped and bool(imu.has(5).any())
    if not recording.has_motion:
        both = np.vstack([orientation, quaternions])
        recording.has_motion = bool(np.any(both[:, 1:].any(axis=1) & (np.abs(np.linalg.norm(both, axis=1) - 1) < 0.01)))
    if is_stamped:
        lead_us = (stamp_us - block.integer(1) + 2**31) % 2**32 - 2**31  # the block's timestamp has 32 bits
        start_s, lead_samples = time_s - lead_us * 1e-6, np.zeros(len(frame))
    else:
        start_s, lead_samples = time_s, block.float32(4).astype(np.float64)
    recording.blocks.add(quaternions, counts, start_s, lead_samples, scale=np.ones(len(frame)))


def _orientation_blocks(imu: MessageBatch, is_stamped: bool) -> MessageBatch:
    """Return each frame's block: field 4 or 2, which may instead hold those of this, the last and the next frame."""
    span = np.where(imu.has(4) & is_stamped, imu.span(4), imu.span(2))
    outer = MessageBatch(imu.packed, *span)
    is_nested = outer.has(1)
    return MessageBatch(imu.packed, *np.where(is_nested, outer.span(1), span)) if is_nested.any() else outer


def _floats(messages: MessageBatch, numbers: tuple[int, ...]) -> NDArray[np.float32]:
    return np.column_stack([messages.float32(number) for number in numbers])


def _quaternions(blocks: MessageBatch) -> tuple[NDArray[np.float32], Index, NDArray[np.bool_]]:
    """Return w, x, y, z (k, 4) of all intact blocks, their number in each block (n,), and which blocks are damaged."""
    block, (start, stop) = blocks.repeated(3)
    # Nearly all messages have four fields in order, and need no parsing.
    records = blocks.packed.read(start, _FULL_QUATERNION, 4)
    is_irregular = stop - start != 4 * _FULL_QUATERNION.itemsize
    for column, key in enumerate(_QUATERNION_KEYS):
        is_irregular |= records["key"][:, column] != key
    irregular = MessageBatch(blocks.packed, start[is_irregular], stop[is_irregular])
    values = records["value"].copy()
    values[is_irregular] = _floats(irregular, (1, 2, 3, 4))
    is_damaged = np.zeros(len(blocks), bool)
    is_damaged[block[is_irregular][irregular.is_damaged]] = True
    is_kept = ~is_damaged[block]
    return values.compress(is_kept, axis=0), np.bincount(block[is_kept], minlength=len(blocks)), is_damaged


def _fast_orientations(recording: _Recording, frame_s: Float) -> SampleStream:
    """Return the orientations of the blocks, without repetitions; none if there are no blocks."""
    blocks = recording.blocks
    rate_hz = float(recording.clip.message(recording.schema.rate).integer(1))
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
    clip, schema = recording.clip, recording.schema
    status = clip.message(schema.eis).integer(1) if schema.eis in clip.parts else None
    is_stabilized = None if status is None else status not in _EIS_OFF
    is_as_calibrated = not is_stabilized and np.all(np.abs(zoom - 1) < 0.01)
    return replace(
        empty_log(Path(log.source), log.format, log.camera, clip.message(4).integer(1) * 1e-9),
        axes="forward, right, down",
        R_cam_gyro=_R_CAM_BODY.copy(),
        origin_s=(recording.origin_us or 0) * 1e-6,
        camera_stabilization=is_stabilized,
        camera_stabilization_name=None if status is None else _EIS_NAMES.get(status, "RockSteady"),
        camera_lens=_lens(recording, track) if is_as_calibrated else None,
        video_frames=track.frames,
    )


def _lens(recording: _Recording, track: DataTrack) -> Lens | None:
    video, distortion = recording.stream.message(3), recording.clip.message(3)
    size = (video.integer(1), video.integer(2)) if video.integer(1) else track.size
    focal_px = recording.clip.message(recording.schema.focal).floats(1, 1)[0]
    return fisheye_lens(size, focal_px, distortion.floats(1, 4), "stated by DJI") if size and distortion.parts else None
