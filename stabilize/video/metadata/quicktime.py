"""Add boxes to a finished MP4 or QuickTime file that its muxer does not write, or that PyAV cannot pass to it.

They belong to `moov`, which lies at the end of what is written here, so that nothing else in the file moves.
The boxes of an audio track can also be read.
"""

import io
import math
import os
import struct
from collections.abc import Callable, Iterable
from functools import partial
from itertools import islice
from pathlib import Path
from typing import BinaryIO

from stabilize.files.boxes import FIELDS_BYTES, Box, child_boxes, find_box, movie_box, read_start, whole_file
from stabilize.video.metadata.side_data import NO_POSE, Pose
from stabilize.video.metadata.spherical_v1 import spherical_v1_xml

_HEAD = struct.Struct(">I4s")  # size, kind
_ENGLISH = 0x15C7  # packed language code of the position, as phones write it
_UTF8 = 1  # type code of a `data` box
_TAG_NAMESPACE = b"stabilize"
SAMPLE_DESCRIPTIONS = (b"mdia", b"minf", b"stbl", b"stsd")  # the route from a track
_FIRST_ENTRY = (b"moov", b"trak", *SAMPLE_DESCRIPTIONS, b"")  # that of the main video, the first track
_AUDIO_ENTRY_BYTES = {0: 28, 1: 44, 2: 64}  # by the version of the entry
_AUDIO_ENTRY = struct.Struct(">8xH6xH6xH2x")  # of version 0: version, channels, sample rate
_BIG_ENDIAN_16_BITS = b"pcmC" + bytes([0, 0, 0, 0, 0, 16])  # version and flags, the flag for little-endian, bits
_BODY_BYTES_MAX = 4096  # that are read of a box
_SPHERICAL_V1_UUID = bytes.fromhex("ffcc8263f8554a938814587a02521fdd")
_VIDEO_ENTRY_BYTES = 78  # before its boxes
_LAST_VIDEO_BOXES = (b"clap", b"pasp")  # Spherical Video V2 requires its boxes to precede these


def add_position(path: Path, position: str) -> bool:
    """Write the recording location (ISO 6709, as in +48.8577+002.2950/) to the box that phones and players read.

    Returns False if the file is not laid out as expected.
    """
    text = position.encode("utf-8", "surrogateescape")
    return _add(path, (b"moov", b"udta"), _box(b"\xa9xyz", struct.pack(">HH", len(text), _ENGLISH) + text))


def add_tag(path: Path, key: str, text: str) -> bool:
    """Write a free-form item to the user data, which FFmpeg reads as a tag. Returns False like `add_position`.

    The muxer writes a custom key only by moving all tags out of the iTunes list, where players look for them.
    """
    version_and_flags, any_locale = bytes(4), 0
    namespace = _box(b"mean", version_and_flags + _TAG_NAMESPACE)
    name = _box(b"name", version_and_flags + key.encode())
    value = _box(b"data", struct.pack(">II", _UTF8, any_locale) + text.encode("utf-8", "surrogateescape"))
    return _add(path, (b"moov", b"udta"), _box(b"----", namespace + name + value))


def add_user_data(path: Path, boxes: Iterable[tuple[bytes, bytes]]) -> bool:
    """Write boxes, each as (type, body), to the user data. Returns False like `add_position`."""
    return _add(path, (b"moov", b"udta"), b"".join(_box(kind, body) for kind, body in boxes))


def set_sample_descriptions(path: Path, track: int, body: bytes) -> bool:
    """Replace the one sample description of a track by that in the body of an `stsd`. Returns like `add_position`."""
    return _edit(path, _FIRST_ENTRY[:-1], lambda _: body[FIELDS_BYTES[b"stsd"] :], track)


def add_ambient_light(path: Path, light: tuple[int, int, int]) -> bool:
    """Write the ambient viewing environment (see `SideDataInfo`). Returns False like `add_position`."""
    return _add(path, _FIRST_ENTRY, _box(b"amve", struct.pack(">IHH", *light)))


def add_stereo(path: Path, side_by_side: bool) -> bool:
    """Write the stereo layout, left eye first (Spherical Video V2). Returns False like `add_position`."""
    return _edit(
        path, _FIRST_ENTRY, partial(_insert_spherical, _box(b"st3d", struct.pack(">IB", 0, 2 if side_by_side else 1)))
    )


def add_sphere(path: Path, pose_deg: Pose, initial_view_deg: Pose = NO_POSE) -> bool:
    """Mark the video as equirectangular (Spherical Video V2, and V1 for older players). Returns like `add_position`."""
    version_and_flags, no_bounds = bytes(4), bytes(16)
    pose = struct.pack(">3i", *(round(math.remainder(angle, 360) * (1 << 16)) for angle in pose_deg))
    header = _box(b"svhd", version_and_flags + _TAG_NAMESPACE + b"\0")
    projection = _box(b"prhd", version_and_flags + pose) + _box(b"equi", version_and_flags + no_bounds)
    add_version_2 = partial(_insert_spherical, _box(b"sv3d", header + _box(b"proj", projection)))
    version_1 = _box(b"uuid", _SPHERICAL_V1_UUID + spherical_v1_xml(initial_view_deg).encode())
    return _edit(path, _FIRST_ENTRY, add_version_2) and _add(path, (b"moov", b"trak"), version_1)


def _insert_spherical(box: bytes, entry: bytes) -> bytes:
    """Return the body of a video sample entry with a box of Spherical Video V2 in its place."""
    boxes = child_boxes(io.BytesIO(entry), Box(b"", _VIDEO_ENTRY_BYTES, len(entry)))
    position = next((one.start - _HEAD.size for one in boxes if one.type in _LAST_VIDEO_BOXES), len(entry))
    return entry[:position] + box + entry[position:]


def read_spherical_v1(path: Path) -> str:
    """Return the first Spherical Video V1 document of a track; empty if there is none, or no regular file."""
    if not os.path.isfile(path):
        return ""
    with path.open("rb") as file:
        tracks = child_boxes(file, movie_box(file), b"trak")
        boxes = (box for track in tracks for box in child_boxes(file, track, b"uuid"))
        bodies = (read_start(file, box, _BODY_BYTES_MAX) for box in boxes)
        document = next((body for body in bodies if body.startswith(_SPHERICAL_V1_UUID)), b"")
    return document.removeprefix(_SPHERICAL_V1_UUID).decode(errors="replace")


def add_audio_box(path: Path, number: int, kind: bytes, body: bytes) -> bool:
    """Add a box to the sample entry of an audio track, counted from 0. Returns False like `add_position`."""
    with path.open("rb") as file:
        track = _audio_track(file, number)
    return track is not None and _add(path, _FIRST_ENTRY, _box(kind, body), track[0])


def read_audio_box(path: Path, number: int, kind: bytes) -> bytes:
    """Return the body of a box in the sample entry of an audio track; empty if there is none, or no regular file."""
    if not os.path.isfile(path):
        return b""
    with path.open("rb") as file:
        if (track := _audio_track(file, number)) is None:
            return b""
        entry = find_box(file, track[1], _FIRST_ENTRY[2:])
        version = int.from_bytes(read_start(file, entry, 10)[8:])
        if version not in _AUDIO_ENTRY_BYTES:
            return b""
        after_fields = Box(b"", entry.start + _AUDIO_ENTRY_BYTES[version], entry.stop)
        return read_start(file, find_box(file, after_fields, (kind,)), _BODY_BYTES_MAX)


def mark_big_endian_pcm(path: Path) -> None:
    """Describe the 16-bit big-endian PCM of an MP4 file as `twos`, as Sony's and Canon's cameras do.

    The muxer writes `ipcm` (ISO/IEC 23003-5), which older editors and players, and FFmpeg before 6.1, cannot decode.
    """
    with path.open("rb") as file:
        entries = [find_box(file, track, _FIRST_ENTRY[2:]) for track in child_boxes(file, movie_box(file), b"trak")]
        bodies = {n: read_start(file, one, _BODY_BYTES_MAX) for n, one in enumerate(entries) if one.type == b"ipcm"}
    for track, body in bodies.items():
        version, channels, rate_hz = _AUDIO_ENTRY.unpack_from(body)
        fits_entry = version == 0 and channels <= 2 and rate_hz > 0  # otherwise it needs the boxes of `ipcm`
        if fits_entry and _BIG_ENDIAN_16_BITS in body and b"srat" not in body:
            entry = _box(b"twos", body[: _AUDIO_ENTRY.size])
            set_sample_descriptions(path, track, bytes(FIELDS_BYTES[b"stsd"]) + entry)


def _audio_track(file: BinaryIO, number: int) -> tuple[int, Box] | None:
    """Return the index of an audio track among all tracks, and its box."""
    tracks = enumerate(child_boxes(file, movie_box(file), b"trak"))
    audio = (one for one in tracks if read_start(file, find_box(file, one[1], (b"mdia", b"hdlr")), 12)[8:] == b"soun")
    return next(islice(audio, number, None), None)


def _add(path: Path, place: tuple[bytes, ...], new: bytes, track: int = 0) -> bool:
    return _edit(path, place, lambda body: body + new, track)


def _edit(path: Path, place: tuple[bytes, ...], edit: Callable[[bytes], bytes], track: int = 0) -> bool:
    with path.open("r+b") as file:
        *_, movie = child_boxes(file, whole_file(file))
        if movie.type != b"moov":
            return False
        start = file.seek(movie.start - _HEAD.size)
        changed = _with(file.read(), place, edit, track)
        file.seek(start)
        file.write(changed)
        file.truncate()
    return True


def _with(data: bytes, place: tuple[bytes, ...], edit: Callable[[bytes], bytes], track: int = 0) -> bytes:
    """Return boxes with an edited body in the first at `place` (b"": of any kind), which is made if missing.

    Of the tracks, the one with the index `track` is taken.
    """
    if not place:
        return edit(data)
    matching = child_boxes(io.BytesIO(data), Box(b"", 0, len(data)), place[0])
    if box := next(islice(matching, track if place[0] == b"trak" else 0, None), None):
        inside = box.start + FIELDS_BYTES.get(box.type, 0)
        changed = data[box.start : inside] + _with(data[inside : box.stop], place[1:], edit, track)
        return data[: box.start - _HEAD.size] + _box(box.type, changed) + data[box.stop :]
    return data + _box(place[0], _with(b"", place[1:], edit))


def _box(kind: bytes, body: bytes) -> bytes:
    return _HEAD.pack(len(body) + 8, kind) + body
