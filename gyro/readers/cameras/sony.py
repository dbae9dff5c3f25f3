"""Reader of Sony's real-time metadata: the `rtmd` track of an MP4, or the ancillary data of an MXF file.

Each frame has a packet with the samples of its interval. All times in a packet are offsets from its own time.
"""

from __future__ import annotations

import os
import re
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from gyro.axis_letters import letters_to_matrix
from gyro.errors import LogError
from gyro.log import OIS_COUNTS_PER_FRAME, Damage, Float, GyroLog, OisLog
from gyro.readers.cameras import sony_lens
from gyro.readers.cameras.samples import (
    Blocks,
    Series,
    derivative,
    empty_log,
    with_damage,
    with_frame_times,
    with_samples,
)
from gyro.readers.cameras.sony_tags import Tags, mp4_tags, mxf_tags
from gyro.readers.cameras.tracks import DataTrack, camera_name, has_track, open_track
from gyro.readers.options import G_M_S2, ReadOptions
from gyro.readers.text import HEAD_BYTES, open_log

PROBED_FRAMES = 120  # without gyroscope data, after which the rest of the track is not read
SPEED_TOLERANCE = 0.03  # beyond which the video does not play in real time (Slow & Quick)
ZOOM_TOLERANCE = 0.04  # of the focal length over the clip; focusing changes it a little
AREA_SHIFT_MIN = 1e-3  # of its width: a capture area that moves further follows electronic stabilisation
ROLL_MIN_RAD = np.radians(0.01)  # a third of a pixel at the edge of 4K; a sensor at rest jitters by less
SHIFT_MAX = 0.25  # of the frame, several times what a sensor or a lens can do
_MXF_START = bytes.fromhex("060e2b34020501010d010201")
_MXF_ANCILLARY = bytes.fromhex("0d010301020e0000")  # the end of the label of its essence container
_MODEL_IN_XML = re.compile(rb'manufacturer="Sony"\s+modelName="([^"]{1,80})"')
_R_CAM_SONY = np.diag([-1.0, -1, 1])  # Sony's axes are left, up, forward
_CAMERA, _STABILIZER_OFF, _SKEW_CORRECTION = 0x8114, 0xE300, 0xE423
_EXPOSURE_END, _EXPOSURE, _READOUT = 0xE40C, 0xE40D, 0xE40E  # in microseconds; the first is of the top line
_IBIS_CLOCK, _IBIS_SHIFT, _OIS_CLOCK, _OIS_SHIFT = 0xE40B, 0xE40F, 0xE415, 0xE416
_ROLL_IN_RADIANS, _ROLL_SCALE, _IBIS_ANGLES = 0xE401, 0xE402, 0xE450
_GYRO, _ACCEL = 0xE430, 0xE440  # to which the following are added
_RATE, _CLOCK, _OFFSET, _IN_SI_UNITS, _SCALE, _AXES, _SAMPLES = range(5, 12)
_UNITS = {_GYRO: np.pi / 180, _ACCEL: G_M_S2}


@dataclass(slots=True)
class _Recording:
    """The content of the packets that have gyroscope data. Times in the lists are offsets from a packet's time."""

    sensors: dict[int, Blocks]
    sensor_packet_s: dict[int, list[float]] = field(default_factory=lambda: {_GYRO: [], _ACCEL: []})
    first: Tags = field(default_factory=lambda: Tags({}))
    frames: list[tuple[float, ...]] = field(default_factory=list)
    """Rows of packet time, frame time, focal length, and the capture area's centre and size."""
    tables: dict[int, list[Float]] = field(default_factory=lambda: {_IBIS_SHIFT: [], _OIS_SHIFT: [], _IBIS_ANGLES: []})
    """Rows of packet time, time, x, y and z."""
    corrects_skew: bool = False
    damage: list[Damage] = field(default_factory=list)
    packets: int = 0


def sniff(head: bytes, path: Path) -> bool:
    return _MXF_ANCILLARY in head if head.startswith(_MXF_START) else has_track(head, path, b"rtmd")


@np.errstate(all="ignore")  # damaged numbers overflow, and then fail the checks
def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read the sensors, frame times, lens, and the shifts of sensor and lens. Raises NoLogError without a gyroscope."""
    with open_log(path) as file:
        head = file.read(HEAD_BYTES)
        file.seek(max(os.fstat(file.fileno()).st_size - HEAD_BYTES, 0))
        model = _MODEL_IN_XML.search(head + file.read(HEAD_BYTES))
    is_mxf = head.startswith(_MXF_START)
    with open_track(path, None if is_mxf else b"rtmd") as track:
        recording = _parse(path, track, is_mxf)
    # The tag has the serial number after the model.
    name = model[1] if model else recording.first.values.get(_CAMERA, b"").replace(b"\0", b" ").partition(b" ")[0]
    camera = camera_name("Sony", name.decode("utf-8", "replace")) if name or recording.frames else None
    if not recording.frames:
        log = with_damage(empty_log(path, "rtmd", camera), recording.damage, recording.packets)
        return with_samples(log, Series(), Series(), options)
    try:
        log, gyro, accel = _content(path, camera, recording, track)
    except LogError as error:
        raise LogError(f"{path.name}: {error}") from error
    return with_samples(with_damage(log, recording.damage, recording.packets), gyro, accel, options)


def _parse(path: Path, track: DataTrack, is_mxf: bool) -> _Recording:
    recording = _Recording({sensor: Blocks(path.name) for sensor in _UNITS})
    for time_s, data in track.packets:
        recording.packets += 1
        tags = mxf_tags(data) if is_mxf else mp4_tags(data)
        if not recording.frames:
            recording.first = tags
            if recording.packets > PROBED_FRAMES:
                break
        try:
            _collect(recording, tags, time_s)
        except LogError as error:
            recording.damage.append(Damage(0, time_s, str(error)))
    return recording


def _collect(recording: _Recording, tags: Tags, time_s: float) -> None:
    """Add a packet. All of it is decoded first, so that a damaged one adds nothing."""
    samples = {sensor: _samples(tags, sensor) for sensor in _UNITS}
    if not len(samples[_GYRO][1]):
        return
    middle_s = (tags.number(_EXPOSURE_END) + (tags.number(_READOUT) - tags.number(_EXPOSURE)) / 2) * 1e-6
    frame = (time_s, middle_s, sony_lens.focal_nm(tags), *sony_lens.capture_area(tags).ravel())
    tables = {}
    for tag, values, clock in (
        (_IBIS_SHIFT, "i4", _IBIS_CLOCK),
        (_IBIS_ANGLES, "i2", _IBIS_CLOCK),
        (_OIS_SHIFT, "i4", _OIS_CLOCK),
    ):
        rows = tags.table(tag, "i4" + f" {values}" * 3)
        rows[:, 0] /= tags.number(clock, default=1e6)
        tables[tag] = np.column_stack([np.full(len(rows), time_s), rows])
    recording.corrects_skew |= bool(tags.table(_SKEW_CORRECTION, "i2 i2", start=8).any())
    recording.frames.append(frame)
    for tag, rows in tables.items():
        recording.tables[tag].append(rows)
    for sensor, (offset_s, block) in samples.items():
        recording.sensors[sensor].add(offset_s, block)
        recording.sensor_packet_s[sensor] += [time_s] * bool(len(block))


def _samples(tags: Tags, sensor: int) -> tuple[float, Float]:
    """Return the offset of a sensor's first sample, and its samples (n, 3) in SI units."""
    counts = tags.table(sensor + _SAMPLES, "i2 i2 i2")
    if not len(counts):
        return 0.0, counts
    per_unit = tags.number(sensor + _SCALE, "f")
    if not (per_unit > 0 and tags.number(sensor + _RATE) > 0):
        raise LogError("a sensor's scale or sample rate is missing")
    unit = 1.0 if tags.number(sensor + _IN_SI_UNITS, "B") else _UNITS[sensor]
    return tags.number(sensor + _OFFSET) / tags.number(sensor + _CLOCK, default=1e6), counts * (unit / per_unit)


def _content(path: Path, camera: str | None, recording: _Recording, track: DataTrack) -> tuple[GyroLog, Series, Series]:
    """Return what the file states, and the samples of both sensors in the gyroscope's axes."""
    frames, first = np.array(recording.frames), recording.first
    pace = _real_seconds_per_second(recording, frames[:, 0])
    gyro, accel = (_sensor_series(recording, sensor, pace) for sensor in _UNITS)
    axes = _axes(first, _GYRO)
    R_cam_gyro = _R_CAM_SONY @ letters_to_matrix(axes)
    if _ACCEL + _AXES in first:
        accel = Series(accel.time_s, accel.values @ letters_to_matrix(_axes(first, _ACCEL)).T @ letters_to_matrix(axes))
    is_stabilized = recording.corrects_skew or bool(
        np.ptp(frames[:, 3:5], axis=0).max() > AREA_SHIFT_MIN * frames[0, 5]
    )
    scale = frames[:, 2] / frames[:, 5]
    zooms = bool(np.ptp(scale) > ZOOM_TOLERANCE * np.median(scale))
    log = empty_log(path, "rtmd", camera, first.number(_READOUT) * 1e-6)
    notes = [f"timecode {track.timecode}"] if track.timecode else []
    notes += ["the lens data in the file was not used: the lens zooms"] * zooms
    log = replace(
        with_frame_times(log, track.shown(frames[:, 0], frames[:, 0] * pace + frames[:, 1])),
        axes=axes,
        R_cam_gyro=R_cam_gyro,
        camera_lens=None if zooms or not track.size else sony_lens.stated_lens(first, track.size),
        camera_stabilization=is_stabilized,
        camera_stabilization_name="Active SteadyShot",
        video_frames=track.frames,
        notes=(*log.notes, *notes),
    )
    if is_stabilized:  # the shifts are then only a part of the correction
        return log, gyro, accel
    log, gyro = _with_sensor_roll(log, gyro, _table_series(recording, _IBIS_ANGLES, pace), first)
    return replace(log, ois=_image_shift(recording, pace, frames[0, 5:7])), gyro, accel


def _real_seconds_per_second(recording: _Recording, packet_s: Float) -> float:
    """Return how long one second of the video took to record, from the number of samples per frame."""
    gyro = recording.sensors[_GYRO]
    step_s = float(np.median(np.diff(packet_s))) if len(packet_s) > 1 else 0.0
    pace = gyro.count / len(gyro.values) / recording.first.number(_GYRO + _RATE) / step_s if step_s > 0 else 1.0
    return pace if abs(pace - 1) > SPEED_TOLERANCE else 1.0


def _sensor_series(recording: _Recording, sensor: int, pace: float) -> Series:
    blocks, rate_hz = recording.sensors[sensor], recording.first.number(sensor + _RATE)
    start_s = np.array(recording.sensor_packet_s[sensor]) * pace + blocks.start_s
    return blocks.series(1 / rate_hz, start_s) if rate_hz > 0 else Series()


def _table_series(recording: _Recording, tag: int, pace: float) -> Series:
    rows = np.concatenate(recording.tables[tag])
    return Series(rows[:, 0] * pace + rows[:, 1], rows[:, 2:]).usable()


def _axes(tags: Tags, sensor: int) -> str:
    """Return the channels along Sony's axes as letters. Each has four bits of the tag, the first the lowest."""
    code = int(tags.number(sensor + _AXES, "H", default=0x420))
    letters = "".join("XxYyZz".ljust(16)[code >> shift & 15] for shift in (0, 4, 8))
    if sorted(letters.upper()) != list("XYZ"):
        raise LogError(f"the axes of a sensor are damaged ({code:04X})")
    return letters


def _with_sensor_roll(log: GyroLog, gyro: Series, angles: Series, tags: Tags) -> tuple[GyroLog, Series]:
    """Add the roll of the stabilised sensor to the rates: in the image, it is a roll of the camera."""
    unit_rad = (1.0 if tags.number(_ROLL_IN_RADIANS, "B") else np.pi / 180) / tags.number(_ROLL_SCALE, "f", 1000.0)
    roll = Series(angles.time_s, angles.values[:, 2:] * unit_rad).usable()
    if len(roll) < 2 or np.ptp(roll.values) < ROLL_MIN_RAD or log.R_cam_gyro is None:
        return log, gyro
    rate = Series(roll.time_s, derivative(roll)).at(gyro.time_s)
    note = "the roll of the stabilised sensor (IBIS) was added to the angular rates"
    return replace(log, notes=(*log.notes, note)), Series(gyro.time_s, gyro.values + rate * log.R_cam_gyro[2])


def _image_shift(recording: _Recording, pace: float, area_nm: Float) -> OisLog | None:
    """Return the shift of the principal point: that of the lens's image minus that of the sensor.

    It is None where a lens may stabilise without saying how (a count of -1), so that the video is asked instead.
    """
    first = recording.first
    if first.number(_OIS_SHIFT) < 0 and not first.number(_STABILIZER_OFF, "B"):
        return None
    parts = [(sign, _table_series(recording, tag, pace)) for sign, tag in ((-1, _IBIS_SHIFT), (1, _OIS_SHIFT))]
    parts = [(sign, series) for sign, series in parts if len(series) > 1 and series.values[:, :2].any()]
    if not parts:
        return None
    time_s = max((series.time_s for _, series in parts), key=len)
    shift = np.sum([sign * series.at(time_s)[:, :2] for sign, series in parts], axis=0) / area_nm
    return OisLog(time_s, shift * OIS_COUNTS_PER_FRAME) if np.all(np.abs(shift) < SHIFT_MAX) else None
