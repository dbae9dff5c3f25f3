"""Parse FFmpeg's text dump of a file, the only source of some stream properties in PyAV."""

import re
from dataclasses import dataclass, field
from typing import Any

import av

from stabilize.video.ffmpeg_log import captured_log

# PyAV (18) gives the chroma siting, the codes of data tracks and the side data of a stream only in the log.
# Metadata of the file, with any content, is indented further than the first two, and has its colon in another column.
_GROUP = re.compile(r" {2}Stream group #0:\d.*")  # whose streams are indented further, with all that belongs to them
_STREAM = re.compile(r" {0,2}Stream #0:(\d{1,6})(.*)")
_SECTION = re.compile(r" {4}(\S.*):")
_SIDE_DATA = re.compile(r" {6}(\S[^:]*): (.*)")


@dataclass(frozen=True, slots=True)
class StreamDescription:
    """The part of FFmpeg's dump that describes one stream."""

    line: str = ""
    """Codec, code, pixel format, colours and rates."""
    side_data: dict[str, str] = field(default_factory=dict)
    """What applies to the whole stream, such as "Spherical Mapping", by FFmpeg's names."""


def describe_streams(container: Any) -> dict[int, StreamDescription]:
    """Return the descriptions of the streams of an open container, by index."""
    with captured_log(av.logging.INFO):
        av.logging.set_libav_level(av.logging.VERBOSE)  # the description has the siting only at this level
        try:
            text = container.dumps_format()
        finally:
            av.logging.set_libav_level(av.logging.INFO)  # its initial value: PyAV cannot read it
    return _parsed(text)


def _parsed(text: str) -> dict[int, StreamDescription]:
    found: dict[int, StreamDescription] = {}
    stream, section, further = StreamDescription(), "", ""
    for whole_line in text.split("\n"):
        if _GROUP.fullmatch(whole_line):
            further = "  "
        elif _STREAM.fullmatch(whole_line):
            further = ""
        line = whole_line.removeprefix(further)
        if match := _STREAM.fullmatch(line):
            stream, section = found.setdefault(int(match[1]), StreamDescription(match[2])), ""
        elif match := _SECTION.fullmatch(line):
            section = match[1]
        elif section == "Side data" and (match := _SIDE_DATA.fullmatch(line)):
            stream.side_data[match[1]] = match[2].strip()
    return found
