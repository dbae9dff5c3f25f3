"""vid.stab's .trf files, in pixels of the picture as a player shows it: FFmpeg turns it before any filter.

Local motions, as text or binary, are what `vidstabdetect` measures: fields of a frame, and the whole pixels from there
to where they were in the frame before. The third kind has a transform for each frame, which reads the pixel at p from
the centre at (1 - zoom / 100) e^(i alpha) p - (x + iy).
"""

from __future__ import annotations

import re
import struct
from collections.abc import Iterable, Iterator
from pathlib import Path

import numpy as np
from numpy.lib.recfunctions import structured_to_unstructured

from localfiles.reading import decoded, read_bytes
from stabilize.core import Float, Int
from stabilize.errors import MotionError, file_errors
from stabilize.fields.similarity import Complex
from stabilize.handover.maps import Size

BYTES_MAX = 1 << 30
FILTER_OPTIONS = "relative=0:smoothing=0:optzoom=0"  # with which vidstabtransform applies transforms as they are
CORRECTIONS = "# corrections by stabilize"
TEXT_MAGIC, BINARY_MAGIC = "VID.STAB 1", b"TRF1"
HEADER = BINARY_MAGIC + struct.pack("<3id", 15, 5, 6, 0.25)  # the default settings of vidstabdetect; nothing uses them
FRAME = struct.Struct("<2i")  # its number from 1, and how many fields follow
FIELD = np.dtype([*((name, "<i2") for name in ("dx", "dy", "x", "y", "size")), ("contrast", "<f8"), ("match", "<f8")])
FIELD_FACTS = (32, 0.5, 1.0)  # size, contrast and error of the match: the same for all, so that all count alike
TEXT_FRAME = re.compile(r"Frame (\d{1,9}) \(List (\d{1,9}) \[(.*)\]\)", re.ASCII)
TEXT_FIELD = re.compile(r"\(LM" + r" (-?\d{1,5})" * 4 + " ", re.ASCII)
AGAIN = "run vidstabdetect again"
LocalMotions = dict[int, Int]
"""By the number of the frame: (k, 4) dx, dy, x, y."""


def corrections_text(crop_pose: Complex, size: Size) -> str:
    """Transforms of similarities (n, 2) from the output to the input, px about the centre."""
    z, w = crop_pose.T
    shift = (1 - z) * _centre(size) - w
    rows = np.column_stack([shift.real, shift.imag, np.angle(z), 100 * (1 - np.abs(z))])
    lines = (f"{frame} {x:.5f} {y:.5f} {alpha:.8f} {zoom:.6f} 0" for frame, (x, y, alpha, zoom) in enumerate(rows))
    return "\n".join([f"{CORRECTIONS}, for vidstabtransform={FILTER_OPTIONS}", *lines]) + "\n"


def similarities(transforms: Float, size: Size) -> Complex:
    """Of transforms (n, 4) x, y, alpha, zoom: (n, 2), px about the centre."""
    x, y, alpha, zoom = transforms.T
    z = (1 - zoom / 100) * np.exp(1j * alpha)
    return np.column_stack([z, (1 - z) * _centre(size) - (x + 1j * y)])


def _centre(size: Size) -> complex:
    """vid.stab turns about a whole pixel: from the centre to there."""
    return complex(*(side // 2 - (side - 1) / 2 for side in size))


def motions_text(frames: Iterable[Int]) -> bytes:
    """The local motions (k, 4) of all frames."""
    lines = [TEXT_MAGIC]
    for number, fields in enumerate(frames, start=1):
        listed = ",".join(f"(LM {' '.join(map(str, (*field, *FIELD_FACTS)))})" for field in fields.tolist())
        lines.append(f"Frame {number} (List {len(fields)} [{listed}])")
    return "\n".join([*lines, ""]).encode()


def motions_binary(frames: Iterable[Int]) -> bytes:
    """The same for vid.stab 1.1.1 and later."""
    parts = [HEADER]
    for number, fields in enumerate(frames, start=1):
        records = np.array([(*field, *FIELD_FACTS) for field in fields.tolist()], FIELD)
        parts += [FRAME.pack(number, len(fields)), records.tobytes()]
    return b"".join(parts)


def read_trf(file: Path) -> LocalMotions | Float:
    """Local motions, or transforms (n, 4) from frame to frame. Raises InputError, and MotionError for its content."""
    with file_errors():
        data = read_bytes(file, BYTES_MAX, "file of vid.stab")
        if data.startswith(BINARY_MAGIC):
            return dict(_binary_frames(data, file))
        text = decoded(data, file, "file of vid.stab")
    if CORRECTIONS in text:
        raise MotionError(f"{file}: has finished corrections, and no motion: hand over with --trf text")
    stripped = enumerate(map(str.strip, text.split("\n")), start=1)
    lines = [(f"{file}, line {number}", line) for number, line in stripped if line and not line.startswith("#")]
    if lines and lines[0][1] == TEXT_MAGIC:
        return dict(_text_frame(*line) for line in lines[1:])
    return np.array([_transform(*line) for line in lines]).reshape(-1, 4)


def _binary_frames(data: bytes, file: Path) -> Iterator[tuple[int, Int]]:
    at, last = len(HEADER), 0
    while at < len(data):
        number, count = FRAME.unpack_from(data, at) if at + FRAME.size <= len(data) else (0, 0)
        start, at = at + FRAME.size, at + FRAME.size + count * FIELD.itemsize
        if number <= last or not start <= at <= len(data):
            raise MotionError(f"{file}: is damaged or cut off after frame {last}; {AGAIN}")
        records, last = np.frombuffer(data, FIELD, count, start), number
        yield number, structured_to_unstructured(records[["dx", "dy", "x", "y"]]).astype(np.int64)


def _text_frame(where: str, line: str) -> tuple[int, Int]:
    frame = TEXT_FRAME.fullmatch(line)
    if frame is None or len(fields := TEXT_FIELD.findall(frame[3])) != int(frame[2]):
        raise MotionError(f"{where}: is damaged or cut off; {AGAIN}")
    return int(frame[1]), np.array(fields, np.int64).reshape(-1, 4)


def _transform(where: str, line: str) -> list[float]:
    try:
        values = [float(word) for word in line.split(maxsplit=6)]
    except ValueError:
        values = []
    if len(values) not in (5, 6) or not all(abs(value) < 1e9 for value in values):
        raise MotionError(f"{where}: is neither `{TEXT_MAGIC}` nor `frame x y alpha zoom 0`; {AGAIN}")
    return [*values[1:-1], 0.0][:4]
