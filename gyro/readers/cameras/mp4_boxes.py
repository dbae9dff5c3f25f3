"""Boxes of an MP4 or MOV file (ISO/IEC 14496-12) that FFmpeg does not show."""

from itertools import islice
from pathlib import Path
from typing import BinaryIO

from stabilize.files.boxes import Box, child_boxes, find_box, header_number, movie_box, read_start, whole_file
from stabilize.gyro.readers.text import open_log

MAX_TRACKS = 32
SAMPLE_TABLE = (b"mdia", b"minf", b"stbl")  # the route from a track to its sample table


def read_box(path: Path, route: tuple[bytes, ...], limit: int) -> bytes:
    """The content of the first box on a route of types from the file's top; empty where there is none, or it is larger
    than `limit` bytes. Raises InputError where the file cannot be read.
    """
    with open_log(path) as file:
        box = find_box(file, whole_file(file), route)
        return read_start(file, box, limit) if box.stop - box.start <= limit else b""


def track_ids(path: Path, code: bytes) -> list[int]:
    """The IDs of the tracks whose first sample description has this format. Raises as `read_box`."""
    with open_log(path) as file:
        return [header_number(file, find_box(file, track, (b"tkhd",))) for track in track_boxes(file, code)]


def track_boxes(file: BinaryIO, code: bytes) -> list[Box]:
    """Return the tracks whose first sample description has this format."""
    tracks = islice(child_boxes(file, movie_box(file), b"trak"), MAX_TRACKS)
    description = (*SAMPLE_TABLE, b"stsd")
    return [track for track in tracks if read_start(file, find_box(file, track, description), 16)[12:] == code]
