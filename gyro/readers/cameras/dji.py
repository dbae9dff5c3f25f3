"""Reader of DJI's `djmd` track, or of its bare content: Protocol Buffers with a header and a message per frame.

Each product has its own schema, built from common messages. Numbers such as 3.2.9 are paths of field numbers.
Air units, the Avatas and the Osmo Actions without stabilisation record orientations at 1 or 2 kHz (3.3). The Osmo
Actions also record one orientation (3.2.9) and one acceleration (3.2.10) per frame. Cameras on a gimbal record neither.
"""

from __future__ import annotations

import re
from array import array
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from gyro.errors import LogError, file_errors
from gyro.lens.model import Lens
from gyro.log import Damage, Float, GyroLog
from gyro.readers.cameras.lenses import fisheye_lens
from gyro.readers.cameras.samples import Blocks, Series, empty_log, with_damage, with_frame_times, with_samples
from gyro.readers.cameras.tracks import MAX_FRAMES, DataTrack, camera_name, has_track, open_track
from gyro.readers.options import G_M_S2, ReadOptions
from gyro.readers.protobuf import Message, fields
from gyro.readers.text import open_log
from localfiles import read_bytes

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

    blocks: Blocks
    """Orientations at a high rate. They start at the time of their frame, until `offsets` is applied."""
    offsets: list[float] = field(default_factory=list)
    """Of each block: by how many samples it starts before that time."""
    frames: array[float] = field(default_factory=lambda: array("d"))
    """Rows of packet time, frame time, orientation, acceleration and digital zoom."""
    clip: Message = field(default_factory=lambda: Message({}, {}))
    stream: Message = field(default_factory=lambda: Message({}, {}))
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
            recording = _parse(path, track.packets)
    else:
        with file_errors():
            track = DataTrack(iter([(0.0, read_bytes(path, MAX_BARE_BYTES, "DJI metadata file"))]))
        recording = _parse(path, track.packets)
    header = recording.clip.message(1)
    log = empty_log(path, "djmd", camera_name("DJI", header.text(10)))
    if not recording.has_motion:  # the other fields of such a product's header have other meanings
        if recording.has_raw_imu:
            raise LogError(f"{path.name}: has raw IMU readings without orientations, which are not supported")
        return with_samples(log, Series(), Series(), options)
    frames = np.array(recording.frames).reshape(-1, 10)
    log = with_damage(_with_header(log, recording, track, frames[:, 9]), recording.damage, recording.packets)
    log = with_frame_times(log, track.shown(frames[:, 0], frames[:, 1]) if is_video else frames[:, 1])
    accel = Series(frames[:, 1], frames[:, 6:9] * G_M_S2).select(np.flatnonzero(frames[:, 6:9].any(axis=1)))
    orientation = _fast_orientations(recording, frames[:, 1]) or Series(frames[:, 1], frames[:, 2:6])
    return with_samples(log, orientation, accel, options, down=_DOWN)


def _parse(path: Path, packets: Iterable[tuple[float, bytes]]) -> _Recording:
    recording = _Recording(Blocks(path.name))
    for time_s, data in packets:
        try:
            for count, (number, value) in enumerate(fields(data)):
                if max(count, recording.packets) > MAX_FRAMES:
                    raise LogError(f"more than {MAX_FRAMES} frames or fields")
                if isinstance(value, bytes):
                    _collect(recording, number, value, time_s)
                if recording.packets > PROBED_FRAMES and not recording.has_motion:
                    return recording
        except LogError as error:
            recording.packets += 1
            recording.damage.append(Damage(0, time_s, str(error)))
    return recording


def _collect(recording: _Recording, number: int, data: bytes, time_s: float) -> None:
    if number == _CLIP and not recording.clip.parts:
        recording.clip = Message.parse(data)
        name = recording.clip.message(1).text(1).lower()
        recording.schema = next((schema for part, schema in _SCHEMAS.items() if part in name), _Schema())
    elif number == _STREAM:
        recording.stream = Message.parse(data)
    elif number == _FRAME:
        if len(data) < FRAME_BYTES_MIN:
            raise LogError("the message of a frame is empty")
        _collect_frame(recording, Message.parse(data), time_s)
        recording.packets += 1


def _collect_frame(recording: _Recording, frame: Message, packet_s: float) -> None:
    stamp_us, camera, imu = frame.message(1).integer(2), frame.message(2), frame.message(3)
    if recording.origin_us is None:
        recording.origin_us = stamp_us
    time_s = (stamp_us - recording.origin_us) * 1e-6
    orientation, accel = _floats(camera.message(9), (1, 2, 3, 4)), _floats(camera.message(10), (2, 3, 4))
    recording.frames.extend((packet_s, time_s, *orientation, *accel, *camera.message(5).floats(1, 1, 1.0)))
    # A single block is field 4 or 2. Field 2 may instead hold the blocks of this, the previous and the next frame.
    block = imu.message(4) if recording.schema.is_stamped and 4 in imu.parts else imu.message(2)
    block = block.message(1) if 1 in block.parts else block
    quaternions = _quaternions(block.parts.get(3, []))
    recording.has_raw_imu |= recording.schema.is_stamped and 5 in imu.parts
    if not recording.has_motion:
        both = np.vstack([orientation, quaternions])
        recording.has_motion = bool(np.any(both[:, 1:].any(axis=1) & (np.abs(np.linalg.norm(both, axis=1) - 1) < 0.01)))
    if len(quaternions):
        lead_us = (stamp_us - block.integer(1) + 2**31) % 2**32 - 2**31  # the block's timestamp has 32 bits
        recording.blocks.add(time_s - lead_us * 1e-6 * recording.schema.is_stamped, quaternions)
        recording.offsets.append(0.0 if recording.schema.is_stamped else block.floats(4, 1)[0])


def _floats(message: Message, numbers: tuple[int, ...]) -> list[float]:
    return [message.floats(number, 1)[0] for number in numbers]


def _quaternions(messages: list[bytes]) -> Float:
    """Return w, x, y, z (n, 4). Nearly all blocks have only complete messages, which are decoded at once."""
    data = b"".join(messages)
    if set(map(len, messages)) <= {20} and data[::5] == b"\x0d\x15\x1d\x25" * len(messages):
        return np.frombuffer(data, _FULL_QUATERNION)["value"].reshape(-1, 4).astype(np.float64)
    return np.array([_floats(Message.parse(one), (1, 2, 3, 4)) for one in messages])


def _fast_orientations(recording: _Recording, frame_s: Float) -> Series:
    """Return the orientations of the blocks, without repetitions; none if there are no blocks."""
    blocks = recording.blocks
    rate_hz = float(recording.clip.message(recording.schema.rate).integer(1))
    if not rate_hz and blocks.count and len(frame_s) > 1:
        rate_hz = float(blocks.count / len(blocks.values) / np.median(np.diff(frame_s)))
    if not 0 < rate_hz < np.inf:
        return Series()
    series = blocks.series(1 / rate_hz, np.array(blocks.start_s) - np.array(recording.offsets) / rate_hz)
    is_held = np.all(series.values[1:] == series.values[:-1], axis=1)
    return series.select(np.append(True, ~is_held)) if is_held.sum() > HELD_FRACTION_MIN * len(series) else series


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
