"""Reader of Google's Camera Motion Metadata track (developers.google.com/streetview/publish/camm-spec).

Each record has two reserved bytes, a type, and little-endian values in the camera's axes: x right, y down, z forward.
Its time is that of its packet. The y axis of the orientations' world points down.
"""

from __future__ import annotations

import struct
from array import array
from dataclasses import replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from gyro.log import Damage, Float, GyroLog
from gyro.readers.cameras.samples import empty_log, with_damage, with_frame_times, with_samples
from gyro.readers.cameras.series import VALUE_MAX, Series
from gyro.readers.cameras.tracks import has_track, open_track
from gyro.readers.options import ReadOptions
from gyro.readers.table import check_sample_count

NEIGHBOURS = 5  # orientations on either side of a zero record that show how fast the camera rotates
JUMP_STEPS_MIN = 3.0  # a step to zero is a jump if it is this many times the largest step between those neighbours
_ORIENTATION, _EXPOSURE, _GYRO, _ACCEL = range(4)
_LAYOUTS = {_ORIENTATION: "<3f", _EXPOSURE: "<2i", _GYRO: "<3f", _ACCEL: "<3f"}
_RECORD_BYTES = (16, 12, 16, 16, 16, 28, 60, 16)  # by type; the later ones are position, GPS and magnetic field
_DOWN = np.array([0.0, 1, 0])


def sniff(head: bytes, path: Path) -> bool:
    return has_track(head, path, b"camm")


@np.errstate(all="ignore")  # damaged numbers overflow, and then fail the checks
def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read the angular rates, or else the orientations. Raises NoLogError where the track has neither."""
    records = {kind: array("d") for kind in _LAYOUTS}
    damage, packets = [], 0
    with open_track(path, b"camm", every=True) as track:
        for time_s, data in track.packets:
            packets += 1
            if not _collect(records, time_s, data):
                damage.append(Damage(0, time_s, "a record is cut off"))
            sample_count = sum(map(len, records.values())) // 4
            check_sample_count(sample_count, path.name)
            if sample_count >= options.samples_wanted:
                break
    orientation, gyro, accel = (_series(records[kind], 3) for kind in (_ORIENTATION, _GYRO, _ACCEL))
    is_zeroed = _zeroed_records(orientation.values, has_rates=len(gyro) > len(orientation))
    damage += [Damage(0, time_s, "a record contains only zeros") for time_s in orientation.time_s[is_zeroed].tolist()]
    orientation = orientation.select(~is_zeroed)
    exposure = _series(records[_EXPOSURE], 2)  # exposure and readout time in ns, stamped when the first line starts
    log = empty_log(
        path, "camm", track.camera, float(np.median(exposure.values[:, 1])) * 1e-9 if len(exposure) else None
    )
    log = replace(log, axes="camera axes", R_cam_gyro=np.eye(3), first_frame_s=track.start_s, video_frames=track.frames)
    if len(exposure) == track.frames:
        log = with_frame_times(log, exposure.time_s + exposure.values.sum(axis=1) / 2 * 1e-9)
    rotation = gyro if len(gyro) >= len(orientation) else Series(orientation.time_s, _quaternions(orientation.values))
    return with_samples(with_damage(log, damage, packets), rotation, accel, options, down=_DOWN)


def _collect(records: dict[int, array[float]], time_s: float, data: bytes) -> bool:
    """Add the records of a packet, and return whether they were complete. Some cameras write several, or pad one."""
    place = 0
    while place + 4 <= len(data) and (place == 0 or any(data[place : place + 16])):
        kind = int.from_bytes(data[place + 2 : place + 4], "little")
        if kind >= len(_RECORD_BYTES):  # a maker's own type, of unknown length
            return True
        if place + _RECORD_BYTES[kind] > len(data):
            return place > 0 or kind not in _LAYOUTS
        if kind in _LAYOUTS:
            records[kind].extend((time_s, *struct.unpack_from(_LAYOUTS[kind], data, place + 4)))
        place += _RECORD_BYTES[kind]
    return place > 0


def _zeroed_records(rotvecs: Float, has_rates: bool) -> NDArray[np.bool_]:
    """Return which orientations (n, 3) are records of any type that were overwritten with zeros.

    Zero bytes are also a valid record: type 0, with the identity rotation. They count as damage where the orientation
    jumps to them or away from them, or where a track of rates has no other orientations.
    """
    is_zero = np.asarray(~rotvecs.any(axis=1))
    if is_zero.all():
        return np.full(len(rotvecs), has_rates)
    intact, is_zeroed = np.flatnonzero(~is_zero), np.zeros(len(rotvecs), bool)
    angles_rad = np.linalg.norm(rotvecs[intact], axis=1)
    steps_rad = np.linalg.norm(np.diff(rotvecs[intact], axis=0), axis=1) / np.diff(intact)
    runs = np.flatnonzero(np.diff(is_zero, prepend=False, append=False)).reshape(-1, 2)
    for start, stop in runs:
        after = int(np.searchsorted(intact, stop))
        jump_rad = angles_rad[max(after - 1, 0) : after + 1].max()
        nearby_rad = steps_rad[max(after - NEIGHBOURS, 0) : after + NEIGHBOURS - 1]
        nearby_rad = nearby_rad[nearby_rad < np.pi / 2]  # a rotation vector flips at 180 degrees, which is no motion
        is_zeroed[start:stop] = jump_rad > JUMP_STEPS_MIN * nearby_rad.max(initial=0)
    return is_zeroed


def _series(rows: array[float], width: int) -> Series:
    table = np.asarray(rows).reshape(-1, 1 + width)
    return Series(table[:, 0], table[:, 1:])


def _quaternions(rotvecs: Float) -> Float:
    """Convert rotation vectors (n, 3); damaged ones become NaN."""
    from scipy.spatial.transform import Rotation

    valid = np.all(np.abs(rotvecs) < VALUE_MAX, axis=1, keepdims=True)
    return np.where(valid, Rotation.from_rotvec(np.where(valid, rotvecs, 0)).as_quat(scalar_first=True), np.nan)
