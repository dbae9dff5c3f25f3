"""Read and write Y4M, the format of pipes between video programs: a header line, then raw frames.

FFmpeg's own reader holds each frame back until the next one begins, which adds latency to live video. The header is
passed through unchanged, including its colour tags.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from fractions import Fraction
from io import BufferedIOBase, RawIOBase

import numpy as np
from av.codec.codec import find_best_pix_fmt_of_list

from stabilize.core import FrameGeometry
from stabilize.errors import InputError
from stabilize.files.videos import MAX_PIXELS, MAX_SIDE
from stabilize.terminal.streams import write_all
from stabilize.video.frame import Frame, PixelLayout, Plane
from stabilize.video.metadata.colour import FULL_RANGE, LIMITED_RANGE
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import VideoInfo

MAGIC = b"YUV4MPEG2"
FRAME = b"FRAME"
LINE_BYTES_MAX = 1024
SITINGS = {"420jpeg": "center", "420paldv": "topleft"}  # of chroma; all others: left
SITING_NAMES = {"center": "jpeg", "topleft": "paldv", "left": "mpeg2"}
RANGES = {LIMITED_RANGE: "LIMITED", FULL_RANGE: "FULL"}
FORMAT_OF = {"mono": "gray", "mono10": "gray10le", "mono12": "gray12le"}
Y4M_NAMES = {layout: name for name, layout in FORMAT_OF.items()} | {
    f"yuv{chroma}p{depth}{'le' * bool(depth)}": f"{chroma}{'p' * bool(depth)}{depth}"
    for chroma in ("420", "422", "444")
    for depth in ("", "10", "12")
}


@dataclass(frozen=True, slots=True)
class Y4mHeader:
    """The header line of a Y4M stream."""

    line: bytes
    """As it was read, without its end."""
    layout: PixelLayout
    geometry: FrameGeometry
    rate: Fraction
    """Frames per second."""
    siting: str
    """Of chroma, by FFmpeg's name."""
    range: int = 0
    """Of the levels, by FFmpeg's number; 0: not said."""


def nearest_format(layout: PixelLayout) -> str:
    """Return the Y4M pixel format closest to another one. Y4M is planar and has no alpha."""
    plain = layout.name.replace("yuvj", "yuv")
    if plain in Y4M_NAMES:
        return plain
    best, _ = find_best_pix_fmt_of_list(list(Y4M_NAMES), plain, False)
    assert best is not None  # some format is always found
    return best.name


def header_of(video: VideoInfo, size: tuple[int, int], pix_fmt: str) -> bytes:
    """Return the header for frames of a video in another size and a Y4M pixel format."""
    aspect, rate = video.sample_aspect_ratio, video.average_rate
    words = [f"YUV4MPEG2 W{size[0]} H{size[1]} F{rate.numerator}:{rate.denominator} Ip"]
    siting = SITING_NAMES.get(video.colour.chroma_location, "") if pix_fmt == "yuv420p" else ""
    words += [f"A{aspect.numerator}:{aspect.denominator} C{Y4M_NAMES[pix_fmt]}{siting}"]
    words += [f"XCOLORRANGE={name}" for code, name in RANGES.items() if code == video.colour.range]
    return " ".join(words).encode()


def resized_header(header: Y4mHeader, size: tuple[int, int]) -> bytes:
    """Return the same header with another frame size."""
    sides = {b"W": size[0], b"H": size[1]}
    return b" ".join(
        word[:1] + str(sides[word[:1]]).encode() if number and word[:1] in sides else word
        for number, word in enumerate(header.line.split(b" "))
    )


def is_interlaced(start: bytes) -> bool:
    """Return whether the header at the start of a stream names a field order."""
    return not {b"It", b"Ib"}.isdisjoint(start.partition(b"\n")[0].split())


def parse_header(line: bytes) -> Y4mHeader:
    """Parse a header line. Raises InputError if it is damaged or names an unsupported format."""
    words = {word[:1]: word[1:] for word in line.decode("latin-1").split(" ")[1:] if word}
    try:
        size = int(words["W"]), int(words["H"])
        rate = Fraction(*map(int, words["F"].split(":")))
        aspect = Fraction(*map(int, words.get("A", "1:1").split(":"))) if words.get("A") != "0:0" else Fraction(1)
        if not (min(size) > 0 and max(size) <= MAX_SIDE and size[0] * size[1] <= MAX_PIXELS and rate > 0 < aspect):
            raise ValueError
    except (KeyError, ValueError, ZeroDivisionError, TypeError) as error:
        raise InputError(f"the Y4M header is damaged: {line[:80]!r}") from error
    name = words.get("C", "420jpeg")
    layout = LAYOUTS.get(FORMAT_OF.get(name) or re.sub(r"^(4\d\d)(jpeg|mpeg2|paldv)?(p\d+)?$", _pixel_format, name))
    if layout is None:
        raise InputError(f"the Y4M pixel format {name!r} is not supported; convert it with ffmpeg -pix_fmt yuv420p")
    levels = next((code for code, word in RANGES.items() if f" XCOLORRANGE={word}".encode() in line), 0)
    return Y4mHeader(line, layout, FrameGeometry(*size, float(aspect)), rate, SITINGS.get(name, "left"), levels)


def _pixel_format(match: re.Match[str]) -> str:
    return f"yuv{match[1]}p" + (f"{match[3][1:]}le" if match[3] else "")


def read_header(stream: BufferedIOBase) -> Y4mHeader:
    """Read the header line of a stream. Raises InputError."""
    return parse_header(stream.readline(LINE_BYTES_MAX).rstrip(b"\n"))


def read_y4m(
    stream: BufferedIOBase, header: Y4mHeader, on_truncated: Callable[[], object] = lambda: None
) -> Iterator[Frame]:
    """Yield the frames after the header, each as soon as it is complete.

    A truncated last frame is dropped, and `on_truncated` is called.
    """
    layout, (width, height) = header.layout, (header.geometry.width, header.geometry.height)
    count = 0
    while line := stream.readline(LINE_BYTES_MAX):
        frame = plain_frame(layout, width, height, count)
        if not line.startswith(FRAME) or any(stream.readinto(_bytes(plane)) != plane.nbytes for plane in frame.planes):
            on_truncated()
            return
        yield frame
        count += 1


def plain_frame(layout: PixelLayout, width: int, height: int, pts: int) -> Frame:
    """Allocate an uninitialised frame whose planes have no padding."""
    return Frame(pts, layout, tuple(np.empty(shape, layout.dtype) for shape in layout.plane_shapes(width, height)))


def write_frame(stream: RawIOBase, frame: Frame) -> None:
    """Write one frame after the header."""
    write_all(stream, FRAME + b"\n")
    for plane in frame.planes:
        write_all(stream, _bytes(np.ascontiguousarray(plane)))


def _bytes(plane: Plane) -> memoryview:
    return plane.reshape(-1).view(np.uint8).data
