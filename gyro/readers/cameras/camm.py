"""Reader of Google's Camera Motion Metadata track (developers.google.com/streetview/publish/camm-spec).

Each record has two reserved bytes, a type, and little-endian values in the camera's axes: x right, y down, z forward.
Its time is that of its packet. The y axis of the orientations' world points down.
"""

from dataclasses import replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import positions_in_blocks
from stabilize.gyro.log import Damage, Float, GyroLog
from stabilize.gyro.readers.cameras.blocks import ArraySpool
from stabilize.gyro.readers.cameras.packed import PackedBytes, packet_batches
from stabilize.gyro.readers.cameras.samples import empty_log, with_damage, with_frame_times, with_samples
from stabilize.gyro.readers.cameras.series import VALUE_MAX
from stabilize.gyro.readers.cameras.tracks import has_track, open_track
from stabilize.gyro.readers.clock import Index
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.tables.table import check_sample_count
from stabilize.gyro.timing import FrameStamps, Line, Moment

NEIGHBOURS = 5  # orientations on either side of a zero record that show how fast the camera rotates
JUMP_STEPS_MIN = 3.0  # a step to zero is a jump if it is this many times the largest step between those neighbours
_ORIENTATION, _EXPOSURE, _GYRO, _ACCEL = range(4)
_LAYOUTS = {_ORIENTATION: ("<f4", 3), _EXPOSURE: ("<i4", 2), _GYRO: ("<f4", 3), _ACCEL: ("<f4", 3)}
_WORD_BYTES = 4  # a record's header is one word
# By type. Types 4 to 7 are position, GPS and magnetic field; any later one is a maker's own, of unknown length.
_RECORD_WORDS = np.array([4, 3, 4, 4, 4, 7, 15, 4, 0])
_DOWN = np.array([0.0, 1, 0])


def sniff(head: bytes, path: Path) -> bool:
    return has_track(head, path, b"camm")


@np.errstate(all="ignore")  # damaged numbers overflow, and then fail the checks
def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read the angular rates, or else the orientations. Raises NoLogError where the track has neither."""
    records = {kind: ArraySpool() for kind in _LAYOUTS}
    damage: list[Damage] = []
    packets = 0
    with open_track(path, b"camm", every=True) as track:
        for packet_s, contents in packet_batches(track.packets):
            packets += len(contents)
            is_cut_off = _collect(records, PackedBytes(contents), packet_s)
            damage += [Damage(0, time_s, "a record is cut off") for time_s in packet_s[is_cut_off].tolist()]
            sample_count = sum(one.row_count for one in records.values())
            check_sample_count(sample_count, path.name)
            if sample_count >= options.samples_wanted:
                break
    orientation, gyro, accel = (records[kind].stream(channels=3) for kind in (_ORIENTATION, _GYRO, _ACCEL))
    is_zeroed = _zeroed_records(orientation.collect().values, has_rates=len(gyro) > len(orientation))
    zeroed_s = orientation.select(is_zeroed).collect().time_s
    damage += [Damage(0, time_s, "a record contains only zeros") for time_s in zeroed_s.tolist()]
    orientation = orientation.select(~is_zeroed)
    exposure = records[_EXPOSURE].stream(channels=2).collect()  # exposure and readout time, in ns
    log = empty_log(
        path, "camm", track.camera, float(np.median(exposure.values[:, 1])) * 1e-9 if len(exposure) else None
    )
    log = replace(log, axes="camera axes", R_cam_gyro=np.eye(3), first_frame_s=track.start_s, video_frames=track.frames)
    if len(exposure) == track.frames:
        exposure_s, readout_s = exposure.values.T * 1e-9
        log = with_frame_times(log, FrameStamps(exposure.time_s, Line.FIRST, Moment.START, None, exposure_s, readout_s))
    rotation = gyro if len(gyro) >= len(orientation) else orientation.map_vectors(_quaternions, channels=4)
    return with_samples(with_damage(log, damage, packets), rotation, accel, options, down=_DOWN)


def _collect(records: dict[int, ArraySpool], packed: PackedBytes, packet_s: Float) -> NDArray[np.bool_]:
    """Add the records of a batch of packets, and return which packets (n,) are cut off in their first record.

    Some cameras write several records into a packet, or pad it with zeros. Every word is therefore decoded as a
    possible header, and the true headers are those that the record lengths lead to from the start of a packet.
    """
    word_counts = (packed.stop - packed.start) // _WORD_BYTES
    packet, position = np.repeat(np.arange(len(word_counts)), word_counts), positions_in_blocks(word_counts)
    offsets, words_left = packed.start[packet] + _WORD_BYTES * position, word_counts[packet] - position
    kinds = packed.read(offsets, "<u2", 2)[:, 1]
    lengths = _RECORD_WORDS.take(kinds, mode="clip")
    is_record = (lengths > 0) & (lengths <= words_left)
    may_be_padding = np.flatnonzero(is_record & (kinds == 0) & (position > 0))
    is_record[may_be_padding] = packed.read(offsets[may_be_padding], "<u4", 4).any(axis=1)

    first_words = np.flatnonzero(position == 0)
    successors = np.where(is_record & (lengths < words_left), np.arange(len(kinds)) + lengths, -1)
    headers = _follow_chains(first_words, successors)
    for kind, stored in records.items():
        own = headers[is_record[headers] & (kinds[headers] == kind)]
        if len(own):
            stored.append(packet_s[packet[own]], packed.read(offsets[own] + _WORD_BYTES, *_LAYOUTS[kind]))
    is_cut_off = np.ones(len(word_counts), bool)
    is_cut_off[packet[first_words]] = ~is_record[first_words] & (kinds[first_words] < len(_LAYOUTS))
    return is_cut_off


def _follow_chains(starts: Index, successors: Index) -> Index:
    """Return the sorted nodes of disjoint linked lists that end with -1. Pointer jumping takes log(length) steps."""
    nodes, jumps = starts, np.append(successors, -1)
    while np.any((targets := jumps[nodes]) >= 0):
        nodes, jumps = np.concatenate([nodes, targets[targets >= 0]]), jumps[jumps]
    return np.sort(nodes)


def _zeroed_records(rotvecs: Float, has_rates: bool) -> NDArray[np.bool_]:
    """Return which orientations (n, 3) are records of any type that were overwritten with zeros.

    Zero bytes are also a valid record: type 0, with the identity rotation. They count as damage where the orientation
    jumps to them or away from them, or where a track of rates has no other orientations.
    """
    is_zero = np.asarray(~rotvecs.any(axis=1))
    if is_zero.all():
        return np.full(len(rotvecs), has_rates)
    intact, is_zeroed = np.flatnonzero(~is_zero), np.zeros(len(rotvecs), bool)
    runs = np.flatnonzero(np.diff(is_zero, prepend=False, append=False)).reshape(-1, 2)
    for start, stop in runs:
        after = int(np.searchsorted(intact, stop))
        jump_rad = np.linalg.norm(rotvecs[intact[max(after - 1, 0) : after + 1]], axis=1).max()
        neighbours = intact[max(after - NEIGHBOURS, 0) : after + NEIGHBOURS]
        nearby_rad = np.linalg.norm(np.diff(rotvecs[neighbours], axis=0), axis=1) / np.diff(neighbours)
        nearby_rad = nearby_rad[nearby_rad < np.pi / 2]  # a rotation vector flips at 180 degrees, which is no motion
        is_zeroed[start:stop] = jump_rad > JUMP_STEPS_MIN * nearby_rad.max(initial=0)
    return is_zeroed


def _quaternions(rotvecs: Float) -> Float:
    """Convert rotation vectors (n, 3); damaged ones become NaN."""
    from scipy.spatial.transform import Rotation

    valid = np.all(np.abs(rotvecs) < VALUE_MAX, axis=1, keepdims=True)
    return np.where(valid, Rotation.from_rotvec(np.where(valid, rotvecs, 0)).as_quat(scalar_first=True), np.nan)
