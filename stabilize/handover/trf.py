"""Read and write vid.stab's .trf files. Pixels are in display orientation, as FFmpeg rotates frames before filtering.

A file has one of two kinds of content:

- Local motions, as text or binary, are the output of `vidstabdetect`. For each measurement field (a square block of the
  frame), they give its position and the displacement in whole pixels to its position in the previous frame.
- Transforms have one line (x, y, alpha, zoom) per frame. With positions as complex numbers relative to the centre, the
  output pixel p is sampled at (1 - zoom / 100) e^(i alpha) p - (x + iy).
"""

import io
import os
import re
import struct
from collections.abc import Iterable, Iterator
from itertools import chain
from pathlib import Path
from typing import BinaryIO, TextIO

import numpy as np
from numpy.lib.recfunctions import structured_to_unstructured

from stabilize.core import Float, Int
from stabilize.errors import InputError, MotionError, file_errors
from stabilize.files import local_file, text_encoding
from stabilize.files.errors import reason
from stabilize.files.reading import open_regular
from stabilize.geometry.similarity import Complex
from stabilize.handover.maps import Size
from stabilize.notes.messages import Message, Option

BYTES_MAX = 1 << 30
LINE_CHARACTERS_MAX = 1 << 22  # a line holds all fields of a frame, some 45 characters each
HEAD_BYTES = 1 << 12  # enough to tell the encoding
FILTER_OPTIONS = "relative=0:smoothing=0:optzoom=0"  # make vidstabtransform apply the transforms unchanged
CORRECTIONS = "# corrections by stabilize"
TEXT_MAGIC, BINARY_MAGIC = "VID.STAB 1", b"TRF1"
HEADER = BINARY_MAGIC + struct.pack("<3id", 15, 5, 6, 0.25)  # the default settings of vidstabdetect; nothing uses them
FRAME = struct.Struct("<2i")  # frame header: the frame number from 1, and the number of fields
FIELD = np.dtype([*((name, "<i2") for name in ("dx", "dy", "x", "y", "size")), ("contrast", "<f8"), ("match", "<f8")])
FIELD_ATTRIBUTES = (32, 0.5, 1.0)  # size, contrast and match error; constant, so that all fields have equal weight
TEXT_FRAME = re.compile(r"Frame (\d{1,9}) \(List (\d{1,9}) \[(.*)\]\)", re.ASCII)
TEXT_FIELD = re.compile(r"\(LM" + r" (-?\d{1,5})" * 4 + " ", re.ASCII)
RERUN_ADVICE = "run vidstabdetect again"
type LocalMotions = dict[int, Int]
"""Maps a frame number, from 1, to an array (k, 4) with dx, dy, x and y of each field."""


def corrections_text(crop_pose: Complex, size: Size) -> str:
    """Return a transform file for similarities (n, 2) from the output to the input, in pixels about the centre."""
    scale_rotation, translation = crop_pose.T
    shift = (1 - scale_rotation) * _pivot_offset(size) - translation
    rows = np.column_stack([shift.real, shift.imag, np.angle(scale_rotation), 100 * (1 - np.abs(scale_rotation))])
    lines = (f"{frame} {x:.5f} {y:.5f} {alpha:.8f} {zoom:.6f} 0" for frame, (x, y, alpha, zoom) in enumerate(rows))
    return "\n".join([f"{CORRECTIONS}, for vidstabtransform={FILTER_OPTIONS}", *lines]) + "\n"


def similarities(transforms: Float, size: Size) -> Complex:
    """Convert transforms (n, 4) of x, y, alpha and zoom to similarities (n, 2), in pixels about the centre."""
    x, y, alpha, zoom = transforms.T
    scale_rotation = (1 - zoom / 100) * np.exp(1j * alpha)
    return np.column_stack([scale_rotation, (1 - scale_rotation) * _pivot_offset(size) - (x + 1j * y)])


def _pivot_offset(size: Size) -> complex:
    """Return the offset from the frame's centre to the whole pixel about which vid.stab rotates."""
    return complex(*(side // 2 - (side - 1) / 2 for side in size))


def motions_text(frames: Iterable[Int]) -> bytes:
    """Encode each frame's local motions, an array (k, 4) of dx, dy, x and y, in the text format."""
    lines = [TEXT_MAGIC]
    for number, fields in enumerate(frames, start=1):
        field_list = ",".join(f"(LM {' '.join(map(str, (*field, *FIELD_ATTRIBUTES)))})" for field in fields.tolist())
        lines.append(f"Frame {number} (List {len(fields)} [{field_list}])")
    return "\n".join([*lines, ""]).encode()


def motions_binary(frames: Iterable[Int]) -> bytes:
    """Encode each frame's local motions (k, 4) in the binary format of vid.stab 1.1.1 and later."""
    parts = [HEADER]
    for number, fields in enumerate(frames, start=1):
        records = np.array([(*field, *FIELD_ATTRIBUTES) for field in fields.tolist()], FIELD)
        parts += [FRAME.pack(number, len(fields)), records.tobytes()]
    return b"".join(parts)


def read_trf(file: Path) -> LocalMotions | Float:
    """Read a .trf file. It is parsed as it is read, so an invalid one is refused at its first bad record.

    Returns:
        Local motions, or frame-to-frame transforms (n, 4) of x, y, alpha and zoom.

    Raises:
        InputError: The file cannot be read or is too large.
        MotionError: It is damaged, or contains corrections instead of motion.
    """
    try:
        with file_errors(), open_regular(local_file(file), str(file)) as stream:
            size = os.fstat(stream.fileno()).st_size
            if size > BYTES_MAX:
                raise InputError(f"{file}: larger than {BYTES_MAX >> 20} MiB, the limit for a vid.stab file")
            head = stream.read(HEAD_BYTES)
            if head.startswith(BINARY_MAGIC):
                return dict(_binary_frames(stream, size, file))
            stream.seek(0)
            with io.TextIOWrapper(stream, text_encoding(head, is_head=True), errors="replace") as text:
                return _parse_lines(_lines(text, file))
    except OSError as error:
        raise InputError(f"{file}: cannot be read ({reason(error)})") from error


def _lines(text: TextIO, file: Path) -> Iterator[tuple[str, str]]:
    """Yield (location for messages, line) of each line that is neither blank nor a comment."""
    for number, raw_line in enumerate(iter(lambda: text.readline(LINE_CHARACTERS_MAX + 1), ""), start=1):
        if len(raw_line) > LINE_CHARACTERS_MAX and not raw_line.endswith("\n"):
            raise MotionError(f"{file}, line {number}: has more than {LINE_CHARACTERS_MAX} characters; {RERUN_ADVICE}")
        if CORRECTIONS in raw_line:
            raise MotionError(
                Message(f"{file}: contains corrections and no motion; export it again with ", Option("--trf", "text"))
            )
        if (line := raw_line.strip()) and not line.startswith("#"):
            yield f"{file}, line {number}", line


def _parse_lines(lines: Iterator[tuple[str, str]]) -> LocalMotions | Float:
    first = next(lines, None)
    if first is None:
        return np.zeros((0, 4))
    if first[1] == TEXT_MAGIC:
        return dict(_parse_text_frame(*line) for line in lines)
    return np.fromiter((_parse_transform(*line) for line in chain([first], lines)), np.dtype((np.float64, 4)))


def _binary_frames(stream: BinaryIO, size: int, file: Path) -> Iterator[tuple[int, Int]]:
    """Yield (frame number, local motions) from a binary file of `size` bytes."""
    stream.seek(len(HEADER))
    last = 0
    while header := stream.read(FRAME.size):
        number, count = FRAME.unpack(header) if len(header) == FRAME.size else (0, 0)
        if number <= last or not 0 <= count * FIELD.itemsize <= size - stream.tell():
            raise MotionError(f"{file}: is damaged or truncated after frame {last}; {RERUN_ADVICE}")
        records, last = np.frombuffer(stream.read(count * FIELD.itemsize), FIELD), number
        yield number, structured_to_unstructured(records[["dx", "dy", "x", "y"]]).astype(np.int64)


def _parse_text_frame(location: str, line: str) -> tuple[int, Int]:
    frame = TEXT_FRAME.fullmatch(line)
    if frame is None or len(fields := TEXT_FIELD.findall(frame[3])) != int(frame[2]):
        raise MotionError(f"{location}: is damaged or truncated; {RERUN_ADVICE}")
    return int(frame[1]), np.array(fields, np.int64).reshape(-1, 4)


def _parse_transform(location: str, line: str) -> list[float]:
    """Return x, y, alpha and zoom of a line. The zoom column is optional."""
    try:
        values = [float(word) for word in line.split(maxsplit=6)]
    except ValueError:
        values = []
    if len(values) not in (5, 6) or not all(abs(value) < 1e9 for value in values):
        raise MotionError(f"{location}: is neither `{TEXT_MAGIC}` nor `frame x y alpha zoom 0`; {RERUN_ADVICE}")
    return [*values[1:-1], 0.0][:4]
