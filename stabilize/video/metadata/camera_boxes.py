"""Copy the boxes of a camera's MP4 or QuickTime file that FFmpeg does not pass on, without interpreting them.

They are the maker's user data, such as GoPro's settings and HiLights, and the sample descriptions of timed metadata.
"""

import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

from stabilize.files.boxes import Box, child_boxes, find_box, movie_box, read_start, whole_file
from stabilize.files.videos import is_mp4_truncated
from stabilize.video.metadata.quicktime import SAMPLE_DESCRIPTIONS, add_user_data, set_sample_descriptions

GOPRO_CODE = "gpmd"  # under which FFmpeg muxes every data track
_COPIED_BYTES_MAX = 16 << 20  # of the user data, or of a sample description; GoPro's has 26 kB
_METADATA_HANDLERS = (b"meta", b"camm")  # other data tracks, such as hints, refer to the input's packets
_PADDING = {b"free", b"skip", b"wide"}
_FILE_STRUCTURE = _PADDING | {b"ftyp", b"moov", b"mdat", b"moof", b"mfra", b"sidx", b"styp"}
# User data that FFmpeg turns into tags and chapters, and writes anew, or that belongs to hint tracks.
_WRITTEN_BY_MUXER = _PADDING | {
    *(b"meta", b"----", b"chpl", b"loci", b"name", b"hnti", b"hinf"),
    *(b"titl", b"auth", b"perf", b"gnre", b"dscp", b"albm", b"cprt", b"yrrc", b"kywd"),
}
_TEXT_TAG = b"\xa9"  # the first byte of the type of QuickTime's text tags
_TEXT_HEAD_BYTES = 4  # length and language
_IMAGE_START = re.compile(rb"\xff\xd8\xff[\xc0-\xfe]|\x89PNG|/9j/")  # JPEG, PNG, and JPEG in XMP's Base64
_XMP_POSITION = re.compile(rb"Gps(?:Latitude|Longitude)", re.IGNORECASE)  # of Exif's namespace, and of DJI's
TRAILER = "trailer"


@dataclass(frozen=True, slots=True)
class CameraData:
    """The names of what a file has outside of its tracks and tags."""

    boxes: tuple[str, ...] = ()
    """The boxes of user data."""
    timed_boxes: tuple[str, ...] = ()
    """Those of them that hold times of the video: GoPro's HiLights."""
    outside: tuple[str, ...] = ()
    """Further boxes at the top of the file, and `TRAILER` for bytes after the last box. They are never copied."""
    image_boxes: tuple[str, ...] = ()
    """The boxes of user data that hold a thumbnail, as those of Canon, Nikon and Panasonic do."""
    position_boxes: tuple[str, ...] = ()
    """The boxes of user data whose XMP holds a GPS position."""


NO_CAMERA_DATA = CameraData()


def find_camera_data(path: Path, tags: Mapping[str, str]) -> CameraData:
    """List the camera's data in a file from which FFmpeg has read these `tags`; none if it is no regular file."""
    if not os.path.isfile(path):
        return NO_CAMERA_DATA
    with path.open("rb") as file:
        boxes = [(kind, body) for kind, body in _user_data(file) if not _is_tag(kind, body, tags.values())]
        outside = tuple(dict.fromkeys(_outside_of_movie(file)))
    timed = (_name(kind) for kind, body in boxes if _has_hilights(kind, body))
    images = (_name(kind) for kind, body in boxes if _IMAGE_START.search(body))
    positions = (_name(kind) for kind, body in boxes if _XMP_POSITION.search(body))
    return CameraData(tuple(_name(kind) for kind, _ in boxes), tuple(timed), outside, tuple(images), tuple(positions))


def copy_user_data(source: Path, target: Path, data: CameraData, *, keeps_times: bool, keeps_images: bool) -> bool:
    """Copy the boxes of `data`, those with times or images only if allowed. Returns False if there is no room."""
    names = set(data.boxes) - set(() if keeps_times else data.timed_boxes)
    names -= set(() if keeps_images else data.image_boxes)
    if not names:
        return True
    with source.open("rb") as file:
        return add_user_data(target, [(kind, body) for kind, body in _user_data(file) if _name(kind) in names])


def _user_data(file: BinaryIO) -> Iterator[tuple[bytes, bytes]]:
    user_data = find_box(file, movie_box(file), (b"udta",))
    if user_data.stop - user_data.start <= _COPIED_BYTES_MAX:
        boxes = (box for box in child_boxes(file, user_data) if box.type not in _WRITTEN_BY_MUXER and any(box.type))
        yield from ((box.type, read_start(file, box, _COPIED_BYTES_MAX)) for box in boxes)


def _is_tag(kind: bytes, body: bytes, texts: Collection[str]) -> bool:
    """Return whether FFmpeg has read a box as a text tag. It skips those of a maker, such as DJI's flight data."""
    text = body[_TEXT_HEAD_BYTES:].partition(b"\0")[0]
    return kind.startswith(_TEXT_TAG) and any(
        text.decode(codec, "replace") in texts for codec in ("utf-8", "mac_roman")
    )


def _has_hilights(kind: bytes, body: bytes) -> bool:
    """`HMMT` begins with their number. Newer cameras list them in `GPMF` too, under the key `MANL`."""
    return any(body[:4]) if kind == b"HMMT" else kind == b"GPMF" and b"MANL" in body


def _outside_of_movie(file: BinaryIO) -> Iterator[str]:
    whole, end = whole_file(file), 0
    for box in child_boxes(file, whole):
        if not _name(box.type).isprintable():  # a trailer whose first bytes happen to be a valid size
            break
        end = box.stop
        if box.type not in _FILE_STRUCTURE:
            yield _name(box.type)
    file.seek(0)
    if end < whole.stop and not is_mp4_truncated(file, whole.stop):
        yield TRAILER


def _name(kind: bytes) -> str:
    return kind.decode("latin-1")


def is_timed_metadata(path: Path, code: str) -> bool:
    """Return whether a regular file has tracks with this four-character code, and they can be copied."""
    if not os.path.isfile(path):
        return False
    with path.open("rb") as file:
        tracks = [track for _, track in _tracks_with_code(file, code)]
        return bool(tracks) and all(_can_copy(file, track) for track in tracks)


def _can_copy(file: BinaryIO, track: Box) -> bool:
    """FFmpeg assigns all samples to the first description, so there must be only one."""
    handler = read_start(file, find_box(file, track, (b"mdia", b"hdlr")), 12)[8:]
    descriptions = find_box(file, track, SAMPLE_DESCRIPTIONS)
    count = int.from_bytes(read_start(file, descriptions, 8)[4:])
    return handler in _METADATA_HANDLERS and count == 1 and descriptions.stop - descriptions.start <= _COPIED_BYTES_MAX


def copy_descriptions(source: Path, target: Path, codes: Sequence[str]) -> bool:
    """Give the data tracks of a finished file the descriptions of the source's. Returns False if there is no room.

    `codes` are those of the copied tracks, in order. The tracks of the source with one code are copied all or none.
    """
    if set(codes) <= {GOPRO_CODE}:
        return True
    with source.open("rb") as file:
        originals = {code: iter(_tracks_with_code(file, code)) for code in codes}
        boxes = [find_box(file, next(originals[code])[1], SAMPLE_DESCRIPTIONS) for code in codes]
        bodies = [read_start(file, box, _COPIED_BYTES_MAX) for box in boxes]
    with target.open("rb") as file:
        numbers = [number for number, _ in _tracks_with_code(file, GOPRO_CODE)]
    if len(numbers) != len(bodies):
        return False
    return all(set_sample_descriptions(target, number, body) for number, body in zip(numbers, bodies, strict=True))


def _tracks_with_code(file: BinaryIO, code: str) -> list[tuple[int, Box]]:
    """Return the tracks whose first sample description has this format, each with its index among all tracks."""
    tracks = enumerate(child_boxes(file, movie_box(file), b"trak"))
    return [one for one in tracks if _name(find_box(file, one[1], (*SAMPLE_DESCRIPTIONS, b"")).type) == code]
