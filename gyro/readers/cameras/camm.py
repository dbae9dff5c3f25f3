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

from gyro.log import Damage, Float, GyroLog
from gyro.readers.cameras.samples import empty_log, with_damage, with_frame_times, with_samples
from gyro.readers.cameras.series import VALUE_MAX, Series
from gyro.readers.cameras.tracks import has_track, open_track
from gyro.readers.options import ReadOptions
from gyro.readers.table import check_sample_count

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


def _series(rows: array[float], width: int) -> Series:
    table = np.asarray(rows).reshape(-1, 1 + width)
    return Series(table[:, 0], table[:, 1:])


def _quaternions(rotvecs: Float) -> Float:
    """Convert rotation vectors (n, 3); damaged ones become NaN."""
    from scipy.spatial.transform import Rotation

    valid = np.all(np.abs(rotvecs) < VALUE_MAX, axis=1, keepdims=True)
    return np.where(valid, Rotation.from_rotvec(np.where(valid, rotvecs, 0)).as_quat(scalar_first=True), np.nan)
