"""Read an image sequence as a video: a pattern such as img%03d.png, a folder, or a list of files.

The images are copied into one temporary file with a frame rate, which all stages then read like any other video.
Each image has its position in the sequence as its timestamp, so a damaged one does not move the others.
"""

import io
import os
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import replace
from fractions import Fraction
from functools import partial
from pathlib import Path

import av

from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files.image_decoding import DECODE_OPTIONS, UndecodableImageError, decode_image
from stabilize.files.image_names import ImageSequence, numbered
from stabilize.files.images import (
    folder_entries,
    is_image,
    is_pattern,
    output_images,
    sequences_among,
    sequences_of_pattern,
    several_sequences,
)
from stabilize.files.orientation import orientation_in_sequence
from stabilize.files.writing import stamp_with_checksum
from stabilize.notes import images as image_notes
from stabilize.notes.input import damaged_images, incomplete_sequence, sequence_gaps, unused_images
from stabilize.notes.note import Note
from stabilize.runtime.parallel import cores, map_in_order
from stabilize.runtime.progress import StageProgress
from stabilize.settings import RenderConfig
from stabilize.video.encode.containers import CONTAINERS
from stabilize.video.encode.mux import output_errors
from stabilize.video.image_formats import (
    METADATA_SUFFIXES,
    UNDECODABLE_PACKET,
    ImageFormat,
    conversion_for,
    convert_image,
    image_format,
    read_packet,
)
from stabilize.video.metadata.colour import UNSPECIFIED

DEFAULT_FPS = 25.0
WORKERS_MAX = 8  # limits memory: each thread holds a decoded image
# Rates that are written as decimals, and are fractions.
TELEVISION_RATES = [Fraction(rate * 1000, 1001) for rate in (24, 30, 48, 60, 120)]


def find_images(sources: Sequence[Path]) -> ImageSequence | None:
    """Return the image sequence that a pattern, a folder or a list of files names; None for any other input.

    Raises InputError if a pattern matches no image, UsageError if there are several sequences.
    """
    first = sources[0]
    if len(sources) == 1 and is_pattern(first):
        found = sequences_of_pattern(first)
        if not found:
            raise InputError(f"{first}: no images match this pattern")
        return _only_sequence(found)
    files = folder_entries(first) if len(sources) == 1 and os.path.isdir(first) else sources
    pictures = list(filter(is_image, files))
    if not pictures or len(pictures) < len(sources) or not os.path.exists(pictures[0]):
        return None
    found_all = sequences_among(pictures)
    if not found_all and os.path.isdir(first):
        return None
    if not found_all:
        raise InputError(f"{first}: not an image sequence; give two or more numbered images: img001.png, img002.png")
    return _only_sequence(found_all)


def _only_sequence(found: list[ImageSequence]) -> ImageSequence:
    if len(found) > 1:
        raise UsageError(several_sequences(found))
    return found[0]


def sequence_warnings(images: ImageSequence, output: Path | None = None) -> tuple[Note, ...]:
    """Return the warnings about what the temporary video of an image sequence no longer shows.

    An `output` that is a video file gets a note on the metadata that it lacks, judged by the first image.
    """
    notes = []
    if images.incomplete_marker:
        notes.append(incomplete_sequence(images.incomplete_marker.name))
    if images.missing:
        notes.append(sequence_gaps(images.missing))
    if images.others:
        notes.append(unused_images(len(images.others), images.others[0].name))
    if output is not None and output.suffix.lower() in CONTAINERS:
        from stabilize.video.image_encoding import lost_metadata  # imported late: most runs do not need Pillow
        from stabilize.video.image_metadata import read_metadata

        if kinds := lost_metadata(read_metadata(images.files[0]), output.suffix):
            notes.append(image_notes.metadata_not_in_video(kinds))
    return tuple(notes)


def sequence_outputs(pattern: Path, first: int = 1) -> list[Path]:
    """Return the first file of an output sequence, and all existing files that later frames could replace."""
    return [numbered(pattern, first), *(file for file, number in output_images(pattern).items() if number > first)]


def exact_rate(fps: float) -> Fraction:
    """Return a frame rate as a fraction: 29.97 becomes 30000/1001."""
    near = (rate for rate in TELEVISION_RATES if abs(fps - float(rate)) < 0.006)
    return next(near, Fraction(fps).limit_denominator(1000))


def converts_to_srgb(output: Path | None, config: RenderConfig) -> bool:
    """Return whether images with an ICC profile are converted for this output.

    They are not if the output images carry the profile, or if the user states what the colours are.
    """
    carries_profile = output is not None and is_pattern(output) and output.suffix.lower() in METADATA_SUFFIXES
    return keeps_colour_space(config) and not carries_profile


def keeps_colour_space(config: RenderConfig) -> bool:
    """Return whether the settings leave the output with the primaries and the transfer function of the input."""
    return config.color in (None, "input") and config.color_primaries is None and config.color_trc is None


def write_sequence_video(
    pictures: ImageSequence,
    fps: float | None,
    target: Path,
    progress: StageProgress | None = None,
    *,
    converts_colour: bool = True,
) -> tuple[Note, ...]:
    """Put the images into a video file as a viewer shows them, and return notes on the damaged and converted ones.

    With `converts_colour`, those with an ICC profile become sRGB. Raises InputError and OutputError.
    """
    files, read_format = pictures.files, partial(image_format, converts_colour=converts_colour)
    with file_errors():
        decoded = zip(files, _map_images(read_format, files, "check", progress), strict=True)
        stated = {file: found for file, found in decoded if found}
        if not stated:
            raise UndecodableImageError.of(files[0])
        first_file, first = next(iter(stated.items()))
        following = partial(orientation_in_sequence, first=first.orientation, first_size=first.size)
        formats = {file: replace(one, orientation=following(one.orientation, one.size)) for file, one in stated.items()}
        conversion = conversion_for(list(formats.values()))

        def packet_of(file: Path) -> bytes:
            if conversion is None:
                return read_packet(file)
            return convert_image(file, formats[file], conversion) if file in formats else UNDECODABLE_PACKET

        with closing(_map_images(packet_of, files, "copy", progress)) as packets:
            code_points = (conversion or first).code_points
            _mux(packets, packet_of(first_file), exact_rate(fps or DEFAULT_FPS), code_points, target)
    stamp_with_checksum(target)
    return tuple(_format_notes(files, stated, formats))


def _format_notes(
    files: Sequence[Path], stated: dict[Path, ImageFormat], used: dict[Path, ImageFormat]
) -> Iterator[Note]:
    if damaged := [file.name for file in files if file not in used or not used[file].is_intact]:
        yield damaged_images(damaged)
    if overruled := [file.name for file, one in used.items() if one.orientation != stated[file].orientation]:
        yield image_notes.orientation_ignored(overruled)
    if unconverted := [file.name for file, one in used.items() if one.has_unusable_profile]:
        yield image_notes.profile_not_converted(unconverted)
    if any(one.profile for one in used.values()):
        yield image_notes.converted_to_srgb()


def _map_images[T](
    function: Callable[[Path], T], files: Sequence[Path], stage: str, progress: StageProgress | None
) -> Generator[T]:
    """Yield `function(file)` for each image in order, computed in threads, and report the progress."""
    with closing(map_in_order(function, files, min(cores(), WORKERS_MAX))) as results:
        for done, result in enumerate(results, 1):
            if progress:
                progress(stage, done, len(files))
            yield result


def _mux(images: Iterable[bytes], template: bytes, rate: Fraction, code_points: tuple[int, int], target: Path) -> None:
    """Write encoded images as the frames of a video with the format of the image `template` and these colour tags."""
    options = {"video_track_timescale": str(rate.numerator)}
    if set(code_points) != {UNSPECIFIED}:
        options["movflags"] = "write_colr"  # by default the tags are written only together with a matrix
    with output_errors(target), av.open(str(target), "w", format="mov", container_options=options) as output:
        with av.open(io.BytesIO(template), options=DECODE_OPTIONS) as container:
            stream = output.add_stream_from_template(container.streams.video[0])
        stream.codec_context.color_primaries, stream.codec_context.color_trc = code_points
        for number, data in enumerate(images):
            packet = av.Packet(data)
            packet.stream, packet.time_base = stream, 1 / rate
            packet.pts = packet.dts = number
            packet.duration, packet.is_keyframe = 1, True
            output.mux(packet)


def image_size(files: Sequence[Path]) -> tuple[int, int]:
    """Return the width and the height of the first image that can be decoded. Raises InputError."""
    with file_errors():
        for file in files:
            with suppress(UndecodableImageError):
                frame = decode_image(read_packet(file), file)
                return frame.width, frame.height
        raise UndecodableImageError.of(files[0])
