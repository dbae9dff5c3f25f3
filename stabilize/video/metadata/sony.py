"""Read whether the timecode of a Sony XAVC file is drop-frame, from the XML document that the camera embeds.

FFmpeg takes the timecode from the `rtmd` track, and the byte that it reads as the drop-frame flag is reported to be 0
in drop-frame recordings too. The `NonRealTimeMeta` document, in the file's top-level `meta` box, has the real flag.
"""

import re
from contextlib import suppress
from fractions import Fraction
from pathlib import Path

from stabilize.files.boxes import find_box, read_start, whole_file

_META_BYTES_MAX = 1 << 22  # the document has a few kB, but the box may also hold a thumbnail
# The value is an SMPTE ST 12 timecode: four BCD bytes for frames, seconds, minutes and hours, with flags in the
# unused high bits.
_LTC_CHANGE = re.compile(rb'<LtcChange\s[^<>]{0,200}?value="([0-9A-Fa-f]{8})"')
_DROP_FRAME_BIT = 0x40  # in the frames byte


def with_drop_frame_flag(timecode: str, rate: Fraction, path: Path) -> str:
    """Mark the timecode of an `rtmd` track as drop-frame if the file's XML document says so.

    The frame number is never taken from the document, which counts at most 30 frames per second.

    Args:
        timecode: The start timecode as FFmpeg reads it, HH:MM:SS:FF.
        rate: The video's frame rate. Drop-frame timecode exists only at multiples of 29.97 fps.
        path: The MP4 file.

    Returns:
        HH:MM:SS;FF if the document starts at the same second and has the flag; otherwise `timecode` unchanged.
    """
    if rate.denominator == 1 or round(rate) % 30:
        return timecode
    first_change = _LTC_CHANGE.search(_read_meta_box(path))
    if first_change is None:
        return timecode
    frames, seconds, minutes, hours = bytes.fromhex(first_change[1].decode())
    xml_clock = f"{hours & 0x3F:02x}:{minutes & 0x7F:02x}:{seconds & 0x7F:02x}"
    clock, _, frame_number = timecode.rpartition(":")
    return f"{clock};{frame_number}" if frames & _DROP_FRAME_BIT and clock == xml_clock else timecode


def _read_meta_box(path: Path) -> bytes:
    """Return the start of an MP4 file's top-level `meta` box; empty if there is none or the file is damaged."""
    with suppress(OSError):
        if path.is_file():  # a pipe cannot be read twice
            with path.open("rb") as file:
                return read_start(file, find_box(file, whole_file(file), (b"meta",)), _META_BYTES_MAX)
    return b""
