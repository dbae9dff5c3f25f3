"""Read an image sequence as a video: a pattern such as img%03d.png, a folder, or a list of files.

The images are copied without re-encoding into one temporary file with a frame rate, which all stages then read like
any other video.
"""

from __future__ import annotations

import io
import os
import warnings
from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path
from typing import Any

import av

from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files.images import (
    DECODE_OPTIONS,
    PICTURE_BYTES_MAX,
    PLACEHOLDER,
    ImageSequence,
    expand_pattern,
    folder_entries,
    images_of_pattern,
    is_image,
    is_pattern,
    sequences_among,
    several_sequences,
    with_others,
)
from stabilize.files.reading import read_bytes
from stabilize.files.writing import copy_newest_time
from stabilize.notes.input import sequence_gaps, unused_images
from stabilize.notes.note import Note
from stabilize.notes.output import image_metadata_lost
from stabilize.video.encode.mux import output_errors

DEFAULT_FPS = 25.0
EXIF_TAGS = {0x010F, 0x0132, 0x8769, 0x8825}  # the camera's make, the date, and the directories for Exif and GPS
# Rates that are written as decimals, and are fractions.
TELEVISION_RATES = [Fraction(rate * 1000, 1001) for rate in (24, 30, 48, 60, 120)]


def find_images(sources: Sequence[Path]) -> ImageSequence | None:
    """Return the image sequence that a pattern, a folder or a list of files names; None for any other input.

    Raises InputError if a pattern matches no image, UsageError if there are several sequences.
    """
    first = sources[0]
    if len(sources) == 1 and is_pattern(first):
        found = images_of_pattern(first)
        if found is None:
            raise InputError(f"{first}: no images match this pattern")
        return found
    files = folder_entries(first) if len(sources) == 1 and os.path.isdir(first) else sources
    pictures = list(filter(is_image, files))
    if not pictures or len(pictures) < len(sources) or not os.path.exists(pictures[0]):
        return None
    found_all = sequences_among(pictures)
    if len(found_all) > 1:
        raise UsageError(several_sequences(found_all))
    if not found_all and os.path.isdir(first):
        return None
    if not found_all:
        raise InputError(f"{first}: not an image sequence; give two or more numbered images: img001.png, img002.png")
    return with_others(found_all[0], pictures)


def sequence_warnings(images: ImageSequence, *, writes_images: bool = False) -> tuple[Note, ...]:
    """Return the warnings about what the temporary video of an image sequence no longer shows."""
    notes = []
    if images.missing:
        notes.append(sequence_gaps(images.missing))
    if images.others:
        notes.append(unused_images(len(images.others), images.others[0].name))
    if writes_images and (kinds := _metadata_kinds(images.files[0])):
        notes.append(image_metadata_lost(kinds))
    return tuple(notes)


def _metadata_kinds(file: Path) -> list[str]:
    """Return the names of the metadata in an image, none of which reaches the output."""
    from PIL import Image

    try:
        with warnings.catch_warnings(action="ignore"), Image.open(file) as image:
            has_exif = image.info.get("exif") or EXIF_TAGS & image.getexif().keys()  # TIFF has no separate block
            return [
                name
                for name, found in (("Exif data", has_exif), ("ICC profile", image.info.get("icc_profile")))
                if found
            ]
    except (OSError, ValueError, Image.DecompressionBombError):  # such as DPX, which only FFmpeg reads
        return []


def numbered(pattern: Path, number: int) -> Path:
    """Return the name of one image of a sequence."""
    return pattern.with_name(PLACEHOLDER.sub(lambda found: found[0] % number, pattern.name))


def sequence_outputs(pattern: Path, first: int = 1) -> list[Path]:
    """Return the first file of an output sequence, and all existing files that later frames could replace."""
    found = expand_pattern(pattern)
    existing = () if found is None else zip(found.numbers, found.files, strict=True)
    return [numbered(pattern, first), *(file for n, file in existing if n > first and file == numbered(pattern, n))]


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


def image_size(file: Path) -> tuple[int, int]:
    """Return the width and the height of an image. Raises InputError."""
    with file_errors():
        data = read_bytes(file, PICTURE_BYTES_MAX, "picture")
    with av.open(io.BytesIO(), "w", format="mov") as unused:
        stream = _add_stream(unused, data, file)
        return stream.codec_context.width, stream.codec_context.height


def _add_stream(output: Any, data: bytes, file: Path) -> Any:
    """Add a video stream in the format of this image."""
    try:
        with av.open(io.BytesIO(data), options=DECODE_OPTIONS) as container:
            stream = container.streams.video[0]
            if not stream.codec_context.width:
                raise InputError(
                    f"{file}: FFmpeg cannot decode this kind of image; save it with 8 or 16 bits per sample"
                )
            return output.add_stream_from_template(stream)
    except (av.FFmpegError, ValueError, IndexError) as error:
        raise InputError(f"{file}: cannot be read as an image; use PNG, JPEG, TIFF, DPX or JPEG 2000") from error
