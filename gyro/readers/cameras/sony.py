"""Reader of Sony's real-time metadata: the `rtmd` track of an MP4, or the ancillary data of an MXF file.

Each frame has a packet with the samples of its interval. All times in a packet are offsets from its own time.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.errors import LogError
from stabilize.gyro.log import OIS_COUNTS_PER_FRAME, Damage, Float, GyroLog, OisLog
from stabilize.gyro.readers.cameras import sony_lens
from stabilize.gyro.readers.cameras.blocks import ArraySpool, SampleBlocks
from stabilize.gyro.readers.cameras.packed import packet_batches
from stabilize.gyro.readers.cameras.samples import empty_log, with_damage, with_frame_times, with_samples
from stabilize.gyro.readers.cameras.series import SampleStream, Series, derivative
from stabilize.gyro.readers.cameras.sony_tags import TagBatch, Tags, mp4_sets, mxf_sets
from stabilize.gyro.readers.cameras.tracks import DataTrack, camera_name, has_track, open_track
from stabilize.gyro.readers.clock import row_chunks
from stabilize.gyro.readers.options import G_M_S2, ReadOptions
from stabilize.gyro.readers.tables.table import check_sample_count
from stabilize.gyro.readers.text import HEAD_BYTES, open_log
from stabilize.gyro.timing import FrameStamps, Line, Moment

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
# For each table of the stabiliser: the types of its columns (time, x, y, z), and the tag with its ticks per second
_TABLES = {
    _IBIS_SHIFT: ("i4 i4 i4 i4", _IBIS_CLOCK),
    _IBIS_ANGLES: ("i4 i2 i2 i2", _IBIS_CLOCK),
    _OIS_SHIFT: ("i4 i4 i4 i4", _OIS_CLOCK),
}


@dataclass(slots=True)
class _Recording:
    """The content of the packets that have gyroscope data. Stored times are offsets from a packet's time."""

    sensors: dict[int, SampleBlocks]
    first: Tags = field(default_factory=lambda: Tags({}))
    frames: ArraySpool = field(default_factory=ArraySpool)
    """Rows of packet time, timestamp, focal length, the capture area's centre and size, exposure and readout time."""
    tables: dict[int, ArraySpool] = field(default_factory=lambda: {tag: ArraySpool() for tag in _TABLES})
    """Packet times (k,), times (k,) and raw values (k, 3)."""
    corrects_skew: bool = False
    damage: list[Damage] = field(default_factory=list)
    packets: int = 0

    @property
    def has_gyro(self) -> bool:
        return self.sensors[_GYRO].sample_count > 0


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
        recording = _parse(path, track, is_mxf, options.samples_wanted)
    # The tag has the serial number after the model.
    name = model[1] if model else recording.first.values.get(_CAMERA, b"").replace(b"\0", b" ").partition(b" ")[0]
    camera = camera_name("Sony", name.decode("utf-8", "replace")) if name or recording.has_gyro else None
    if not recording.has_gyro:
        log = with_damage(empty_log(path, "rtmd", camera), recording.damage, recording.packets)
        return with_samples(log, Series(), Series(), options)
    try:
        log, gyro, accel = _content(path, camera, recording, track)
    except LogError as error:
        raise LogError(f"{path.name}: {error}") from error
    return with_samples(with_damage(log, recording.damage, recording.packets), gyro, accel, options)


def _parse(path: Path, track: DataTrack, is_mxf: bool, samples_wanted: float) -> _Recording:
    recording = _Recording({sensor: SampleBlocks(path.name, 3) for sensor in _UNITS})
    extract_sets = mxf_sets if is_mxf else mp4_sets
    sets = ((time_s, extract_sets(packet)) for time_s, packet in track.packets)
    for packet_s, frames in packet_batches(sets, PROBED_FRAMES):
        recording.packets += len(frames)
        _collect(recording, TagBatch(frames), packet_s)
        check_sample_count(max(table.row_count for table in recording.tables.values()), path.name)
        lacks_gyro = recording.packets >= PROBED_FRAMES and not recording.has_gyro
        if lacks_gyro or recording.sensors[_GYRO].sample_count >= samples_wanted:
            break
    return recording


def _collect(recording: _Recording, tags: TagBatch, packet_s: Float) -> None:
    """Add a batch of packets. All of it is decoded first, so that a damaged packet adds nothing."""
    samples = {sensor: tags.table(sensor + _SAMPLES, "i2 i2 i2") for sensor in _UNITS}
    has_samples = {sensor: counts > 0 for sensor, (_, counts) in samples.items()}
    conversions = {sensor: _offset_and_scale(tags, sensor, has_samples[sensor]) for sensor in _UNITS}
    sensor_defects = set(tags.defects)  # the other tags matter only in packets with gyroscope data
    stamp_s, exposure_s, readout_s = (tags.number(tag) * 1e-6 for tag in (_EXPOSURE_END, _EXPOSURE, _READOUT))
    optics = sony_lens.focal_nm(tags), *sony_lens.capture_area(tags)
    frames = np.column_stack([packet_s, stamp_s, *optics, exposure_s, readout_s])
    tables = {tag: (*tags.table(tag, row), tags.number(clock, default=1e6)) for tag, (row, clock) in _TABLES.items()}
    skew, skew_counts = tags.table(_SKEW_CORRECTION, "i2 i2", start=8)

    is_used = has_samples[_GYRO].copy()
    for index, reason in sorted(tags.defects.items()):
        if is_used[index] or index in sensor_defects:
            recording.damage.append(Damage(0, float(packet_s[index]), reason))
        is_used[index] = False
    if not recording.has_gyro:
        recording.first = tags.frame(int(is_used.argmax()))
    recording.corrects_skew |= bool(skew[np.repeat(is_used, skew_counts)].any())
    recording.frames.append(frames[is_used])
    for tag, (all_rows, counts, ticks_per_s) in tables.items():
        rows = all_rows.compress(np.repeat(is_used, counts), axis=0)
        packet = np.repeat(np.flatnonzero(is_used), counts[is_used])
        if len(rows):
            recording.tables[tag].append(packet_s[packet], rows[:, 0] / ticks_per_s[packet], rows[:, 1:])
    for sensor, (all_rows, counts) in samples.items():
        rows = all_rows.compress(np.repeat(is_used, counts), axis=0)
        recording.sensors[sensor].add(rows, counts * is_used, packet_s, *conversions[sensor])


def _offset_and_scale(tags: TagBatch, sensor: int, has_samples: NDArray[np.bool_]) -> tuple[Float, Float]:
    """Return for each packet the offset of a sensor's first sample in seconds, and its SI units per count."""
    counts_per_unit = tags.number(sensor + _SCALE, "f")
    is_stated = (counts_per_unit > 0) & (tags.number(sensor + _RATE) > 0)
    tags.mark_damaged(has_samples & ~is_stated, "a sensor's scale or sample rate is missing")
    unit = np.where(tags.number(sensor + _IN_SI_UNITS, "B"), 1.0, _UNITS[sensor])
    return tags.number(sensor + _OFFSET) / tags.number(sensor + _CLOCK, default=1e6), unit / counts_per_unit


def _content(
    path: Path, camera: str | None, recording: _Recording, track: DataTrack
) -> tuple[GyroLog, SampleStream, SampleStream]:
    """Return what the file states, and the samples of both sensors in the gyroscope's axes."""
    frames, first = recording.frames.concatenate(), recording.first
    pace = _real_seconds_per_second(recording, frames[:, 0])
    gyro, accel = (_sensor_stream(recording, sensor, pace) for sensor in _UNITS)
    axes = _axes(first, _GYRO)
    R_cam_gyro = _R_CAM_SONY @ letters_to_matrix(axes)
    if _ACCEL + _AXES in first:
        R_gyro_accel = letters_to_matrix(axes).T @ letters_to_matrix(_axes(first, _ACCEL))
        # Unlike a matrix product, einsum starts no BLAS threads, whose buffers would stay in memory.
        accel = accel.map_vectors(lambda values: np.einsum("ij,nj->ni", R_gyro_accel, values, order="F"))
    is_stabilized = recording.corrects_skew or bool(
        np.ptp(frames[:, 3:5], axis=0).max() > AREA_SHIFT_MIN * frames[0, 5]
    )
    scale = frames[:, 2] / frames[:, 5]
    zooms = bool(np.ptp(scale) > ZOOM_TOLERANCE * np.median(scale))
    lens_problem = "the lens zooms" if zooms else sony_lens.focal_conflict(first)
    sensor_readout_s = first.number(_READOUT) * 1e-6
    log = empty_log(path, "rtmd", camera, sensor_readout_s * sony_lens.recorded_height_fraction(first))
    notes = [_timecode_note(track.timecode)] if track.timecode else []
    notes += [f"the lens data in the file was not used: {lens_problem}"] if lens_problem else []
    packet_s, stamp_s, exposure_s, readout_s = track.shown(frames[:, 0], frames[:, [0, 1, -2, -1]]).T
    stamps = FrameStamps(packet_s * pace + stamp_s, Line.FIRST, Moment.END, None, exposure_s, readout_s)
    log = replace(
        with_frame_times(log, stamps),
        axes=axes,
        R_cam_gyro=R_cam_gyro,
        camera_lens=None if lens_problem or not track.size else sony_lens.stated_lens(first, track.size),
        camera_stabilization=is_stabilized,
        camera_stabilization_name="Active SteadyShot",
        video_frames=track.frames,
        notes=(*log.notes, *notes),
    )
    if is_stabilized:  # the shifts are then only a part of the correction
        return log, gyro, accel
    log, gyro = _with_sensor_roll(log, gyro, _table_stream(recording, _IBIS_ANGLES, pace, slice(2, 3)), first)
    return replace(log, ois=_image_shift(recording, pace, frames[0, 5:7])), gyro, accel


def _timecode_note(timecode: str) -> str:
    """Give only the digits: the flag from which FFmpeg chooses the last separator is unreliable in `rtmd`."""
    return f"timecode {timecode.replace(';', ':')} (drop-frame flag not shown)"


def _real_seconds_per_second(recording: _Recording, packet_s: Float) -> float:
    """Return how long one second of the video took to record, from the number of samples per frame."""
    gyro = recording.sensors[_GYRO]
    step_s = float(np.median(np.diff(packet_s))) if len(packet_s) > 1 else 0.0
    samples_per_frame = gyro.sample_count / gyro.block_count
    pace = samples_per_frame / recording.first.number(_GYRO + _RATE) / step_s if step_s > 0 else 1.0
    return pace if abs(pace - 1) > SPEED_TOLERANCE else 1.0


def _sensor_stream(recording: _Recording, sensor: int, pace: float) -> SampleStream:
    rate_hz = recording.first.number(sensor + _RATE)
    if rate_hz <= 0:
        return Series().stream()
    return recording.sensors[sensor].stream(1 / rate_hz, lambda packet_s, offset_s: packet_s * pace + offset_s)


def _table_stream(recording: _Recording, tag: int, pace: float, axes: slice) -> SampleStream:
    """Return some of the axes x, y and z of a table of the stabiliser, in its raw units."""

    def chunks() -> Iterator[Series]:
        for packet_s, offset_s, raw in recording.tables[tag]:
            yield Series(packet_s * pace + offset_s, raw.astype(np.float64, order="F"))

    usable = SampleStream(recording.tables[tag].row_count, 3, chunks).usable()
    return usable.map_vectors(lambda values: values[:, axes], channels=axes.stop - axes.start)


def _axes(tags: Tags, sensor: int) -> str:
    """Return the channels along Sony's axes as letters. Each has four bits of the tag, the first the lowest."""
    code = int(tags.number(sensor + _AXES, "H", default=0x420))
    letters = "".join("XxYyZz".ljust(16)[code >> shift & 15] for shift in (0, 4, 8))
    if sorted(letters.upper()) != list("XYZ"):
        raise LogError(f"the axes of a sensor are damaged ({code:04X})")
    return letters


def _with_sensor_roll(
    log: GyroLog, gyro: SampleStream, angles: SampleStream, tags: Tags
) -> tuple[GyroLog, SampleStream]:
    """Add the roll of the stabilised sensor to the rates: in the image, it is a roll of the camera."""
    unit_rad = (1.0 if tags.number(_ROLL_IN_RADIANS, "B") else np.pi / 180) / tags.number(_ROLL_SCALE, "f", 1000.0)
    roll = angles.map_vectors(lambda values: values * unit_rad, channels=1).usable().collect()
    if len(roll) < 2 or np.ptp(roll.values) < ROLL_MIN_RAD or log.R_cam_gyro is None:
        return log, gyro
    optical_axis, roll_rates = log.R_cam_gyro[2], ArraySpool()
    for chunk in Series(roll.time_s, derivative(roll)).stream().chunks():
        roll_rates.append(chunk.time_s, chunk.values)

    def chunks() -> Iterator[Series]:
        roll_rate = roll_rates.stream(channels=1).collect()  # in memory only during this pass
        for chunk in gyro.chunks():
            yield Series(chunk.time_s, chunk.values + roll_rate.at(chunk.time_s) * optical_axis)

    note = "the roll of the stabilised sensor (IBIS) was added to the angular rates"
    return replace(log, notes=(*log.notes, note)), replace(gyro, chunks=chunks)


def _image_shift(recording: _Recording, pace: float, area_nm: Float) -> OisLog | None:
    """Return the shift of the principal point: that of the lens's image minus that of the sensor.

    It is None where a lens may stabilise without saying how (a count of -1), so that the video is asked instead.
    """
    first = recording.first
    if first.number(_OIS_SHIFT) < 0 and not first.number(_STABILIZER_OFF, "B"):
        return None
    signs = {_IBIS_SHIFT: -1, _OIS_SHIFT: 1}
    parts = [(sign, _table_stream(recording, tag, pace, slice(0, 2)).collect()) for tag, sign in signs.items()]
    parts = [(sign, series) for sign, series in parts if len(series) > 1 and series.values.any()]
    if not parts:
        return None
    time_s = max((series.time_s for _, series in parts), key=len)
    counts = np.empty((len(time_s), 2))
    for rows in row_chunks(len(time_s)):
        shift = np.sum([sign * series.at(time_s[rows]) for sign, series in parts], axis=0) / area_nm
        if not np.all(np.abs(shift) < SHIFT_MAX):
            return None
        counts[rows] = shift * OIS_COUNTS_PER_FRAME
    return OisLog(time_s, counts)
