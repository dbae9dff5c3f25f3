"""Read an image sequence as a video: a pattern such as img%03d.png, a folder, or a list of files.

The images are copied without re-encoding into one temporary file with a frame rate, which all stages then read like
any other video.
"""

from __future__ import annotations

import io
import os
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import av

from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files.reading import PathLike, read_bytes
from stabilize.files.videos import MAX_PIXELS
from stabilize.files.writing import copy_newest_time
from stabilize.video.encode.mux import output_errors

SUFFIXES = frozenset({".png", ".jpg", ".jpeg", ".tif", ".tiff", ".dpx", ".jp2"})
DEMUXERS = "png_pipe,jpeg_pipe,tiff_pipe,dpx_pipe,j2k_pipe"
DECODE_OPTIONS = {"format_whitelist": DEMUXERS, "max_pixels": str(MAX_PIXELS)}
PICTURE_BYTES_MAX = 1 << 30
DEFAULT_FPS = 25.0
PLACEHOLDER = re.compile(r"%(0\d)?d")
NUMBERED = re.compile(r"(.*?)(\d{1,18})(\D*)", re.ASCII | re.DOTALL)  # the last number of a name counts
SEQUENCES_LISTED = 4
# Rates that are written as decimals, and are fractions.
TELEVISION_RATES = [Fraction(rate * 1000, 1001) for rate in (24, 30, 48, 60, 120)]


@dataclass(frozen=True, slots=True)
class ImageSequence:
    """Numbered images, sorted by number."""

    pattern: Path
    """Their common name, with a placeholder such as %04d."""
    numbers: tuple[int, ...]
    """Of each, increasing."""
    files: tuple[Path, ...]

    @property
    def stem(self) -> str:
        """The common name, without the number and the suffix."""
        return PLACEHOLDER.sub("", self.pattern.stem).strip(" _-.") or self.pattern.absolute().parent.name

    @property
    def missing(self) -> int:
        """How many numbers are missing, given the most common step between them."""
        steps = [b - a for a, b in zip(self.numbers, self.numbers[1:], strict=False)]
        usual = max(set(steps), key=steps.count, default=1)
        return sum(max(step // usual - 1, 0) for step in steps)


def is_pattern(path: PathLike) -> bool:
    """Return whether a path is the pattern of an image sequence, and not an existing file."""
    name = os.path.basename(path)
    return len(PLACEHOLDER.findall(name)) == 1 and Path(name).suffix.lower() in SUFFIXES and not os.path.exists(path)


def find_images(sources: Sequence[Path]) -> ImageSequence | None:
    """Return the image sequence that a pattern, a folder or a list of files names; None for any other input.

    Raises InputError if a pattern matches no image, UsageError if there are several sequences.
    """
    first = sources[0]
    if len(sources) == 1 and is_pattern(first):
        found = expand_pattern(first)
        if found is None:
            raise InputError(f"{first}: no images match this pattern")
        return found
    files = sorted(first.iterdir()) if len(sources) == 1 and os.path.isdir(first) else sources
    pictures = [file for file in files if file.suffix.lower() in SUFFIXES and not file.name.startswith(".")]
    if not pictures or len(pictures) < len(sources) or not os.path.exists(pictures[0]):
        return None
    found_all = [one for one in _sequences(pictures) if len(one.files) > 1]
    if len(found_all) > 1:
        names = ", ".join(f"{one.pattern} ({len(one.files)} images)" for one in found_all[:SEQUENCES_LISTED])
        raise UsageError(f"found {len(found_all)} image sequences; give one of them: {names}")
    if not found_all and os.path.isdir(first):
        return None
    if not found_all:
        raise InputError(f"{first}: not an image sequence; give two or more numbered images: img001.png, img002.png")
    return found_all[0]


def expand_pattern(pattern: Path) -> ImageSequence | None:
    """Return the existing images that match a pattern; None if there are none."""
    before, after = (re.escape(part) for part in PLACEHOLDER.sub("\0", pattern.name).split("\0"))
    name = re.compile(f"{before}(\\d{{1,18}}){after}", re.ASCII | re.DOTALL)
    folder = pattern.parent
    found = (
        {file: match for file in folder.iterdir() if (match := name.fullmatch(file.name))} if folder.is_dir() else {}
    )
    return _in_order(pattern, [(int(match[1]), file) for file, match in found.items()]) if found else None


def numbered(pattern: Path, number: int) -> Path:
    """Return the name of one image of a sequence."""
    return pattern.with_name(PLACEHOLDER.sub(lambda found: found[0] % number, pattern.name))


def sequence_outputs(pattern: Path, first: int = 1) -> list[Path]:
    """Return the first file of an output sequence, and all existing files that later frames could replace."""
    found = expand_pattern(pattern) if os.access(pattern.parent, os.R_OK) else None
    existing = () if found is None else zip(found.numbers, found.files, strict=True)
    return [numbered(pattern, first), *(file for n, file in existing if n > first and file == numbered(pattern, n))]


def _sequences(files: Iterable[Path]) -> list[ImageSequence]:
    """Group numbered images by the rest of their names."""
    groups: dict[tuple[Path, str, str], list[tuple[int, Path]]] = {}
    for file in files:
        parts = NUMBERED.fullmatch(file.stem)
        if parts is not None:
            groups.setdefault((file.parent, parts[1], parts[3] + file.suffix), []).append((int(parts[2]), file))
    return [_in_order(folder / f"{a}{_placeholder(a, b, group)}{b}", group) for (folder, a, b), group in groups.items()]


def _placeholder(before: str, after: str, group: list[tuple[int, Path]]) -> str:
    lengths = {len(file.name) - len(before) - len(after) for _, file in group}
    return f"%0{lengths.pop()}d" if len(lengths) == 1 and lengths != {1} else "%d"


def _in_order(pattern: Path, group: list[tuple[int, Path]]) -> ImageSequence:
    numbers, files = zip(*sorted(group), strict=True)
    return ImageSequence(pattern, numbers, files)


def exact_rate(fps: float) -> Fraction:
    """Return a frame rate as a fraction: 29.97 becomes 30000/1001."""
    near = (rate for rate in TELEVISION_RATES if abs(fps - float(rate)) < 0.006)
    return next(near, Fraction(fps).limit_denominator(1000))


def write_sequence_video(pictures: ImageSequence, fps: float | None, target: Path) -> None:
    """Copy the images into a video file without re-encoding them. Raises InputError and OutputError."""
    rate = exact_rate(fps or DEFAULT_FPS)
    options = {"video_track_timescale": str(rate.numerator)}
    with output_errors(target), av.open(str(target), "w", format="mov", container_options=options) as output:
        stream: Any = None
        for number, file in enumerate(pictures.files):
            with file_errors():
                data = read_bytes(file, PICTURE_BYTES_MAX, "picture")
            if stream is None:
                stream = _add_stream(output, data, file)
            packet = av.Packet(data)
            packet.stream, packet.time_base = stream, 1 / rate
            packet.pts = packet.dts = number
            packet.duration, packet.is_keyframe = 1, True
            output.mux(packet)
    copy_newest_time(pictures.files, target)


def _add_stream(output: Any, data: bytes, file: Path) -> Any:
    """Add a video stream in the format of this image."""
    try:
        with av.open(io.BytesIO(data), options=DECODE_OPTIONS) as container:
            return output.add_stream_from_template(container.streams.video[0])
    except (av.FFmpegError, ValueError, IndexError) as error:
        raise InputError(f"{file}: cannot be read as an image; use PNG, JPEG, TIFF, DPX or JPEG 2000") from error
