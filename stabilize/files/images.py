"""Find the images of a sequence on disk: by a pattern such as img%03d.png, or in a folder.

All commands get their `ImageSequence` here, so they agree on its files, their order and their numbers.
"""

import os
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

from stabilize.files.errors import ReadError
from stabilize.files.image_names import (
    PLACEHOLDER,
    ImageSequence,
    group_images,
    is_numbered_at_end,
    matching_digits,
    numbered,
    order_by_number,
    split_by_padding,
)
from stabilize.files.reading import PathLike
from stabilize.files.writing import write_text

# Beside a sequence in one of the main formats, images in the others are taken for thumbnails, masks or depth maps.
MAIN_SUFFIXES = frozenset({".png", ".jpg", ".jpeg", ".tif", ".tiff", ".dpx", ".jp2"})
SUFFIXES = MAIN_SUFFIXES | {".bmp", ".pgm", ".ppm", ".webp"}
INCOMPLETE_SUFFIX = ".incomplete"  # follows the pattern in the name of a marker file
INCOMPLETE_TEXT = "stabilize has not finished writing this image sequence. It removes this file when it has.\n"
SEQUENCES_LISTED = 4


def is_pattern(path: PathLike) -> bool:
    """Return whether a path is the pattern of an image sequence, and not an existing file."""
    name = os.path.basename(path)
    return len(PLACEHOLDER.findall(name)) == 1 and Path(name).suffix.lower() in SUFFIXES and not os.path.exists(path)


def sequence_at(path: Path) -> ImageSequence | None:
    """Return the images of a pattern or a folder, or None for another path. Raises ReadError for none or several."""
    if not (is_pattern(path) or os.path.isdir(path)):
        return None
    found = sequences_of_pattern(path) if is_pattern(path) else sequences_among(folder_entries(path))
    if len(found) != 1:
        raise ReadError(f"{path}: {several_sequences(found) if found else 'has no numbered images'}")
    return found[0]


def is_sequence_folder(path: Path) -> bool:
    """Return whether a path is a folder of numbered images, which may stand for a video."""
    return os.path.isdir(path) and bool(sequences_among(folder_entries(path)))


def folder_entries(folder: Path) -> list[Path]:
    """Return the sorted entries of a folder; none if it cannot be listed."""
    try:
        return sorted(folder.iterdir()) if os.access(folder, os.X_OK) else []
    except OSError:
        return []


def is_image(file: Path) -> bool:
    """Return whether a file is named like an image, and is not hidden."""
    return file.suffix.lower() in SUFFIXES and not file.name.startswith(".")


def sequences_among(files: Iterable[Path]) -> list[ImageSequence]:
    """Return the sequences of two or more images among some files."""
    images = list(filter(is_image, files))
    found = [sequence for sequence in group_images(images) if len(sequence.files) > 1]
    found = [sequence for sequence in found if sequence.pattern.suffix.lower() in MAIN_SUFFIXES] or found
    if len(found) > 1:  # Beside a longer sequence, names such as thumb1_640 and thumb2_640 are taken for stills.
        longest = max((len(sequence.files) for sequence in found if is_numbered_at_end(sequence)), default=0)
        found = [sequence for sequence in found if len(sequence.files) >= longest or is_numbered_at_end(sequence)]
    return [_with_surroundings(found[0], images)] if len(found) == 1 else found


def sequences_of_pattern(pattern: Path) -> list[ImageSequence]:
    """Return the sequences that an input pattern may name. Its placeholder stands for a number or a time.

    Its padding matters only if a number occurs twice, as in 001 and 0001.
    """
    files = folder_entries(pattern.parent)
    digits = matching_digits(pattern, files)
    if not digits:
        return [sequence for sequence in group_images(files) if sequence.pattern == pattern]
    found = split_by_padding(pattern, digits)
    selects_padding = len(found) > 1 and ("%d" not in pattern.name or found[0].pattern == pattern)
    if selects_padding and (exact := output_images(pattern)):
        found = [order_by_number(pattern, {file: digits[file] for file in exact})]
    return [_with_surroundings(sequence, ()) for sequence in found]


def _with_surroundings(sequence: ImageSequence, candidates: Sequence[Path]) -> ImageSequence:
    """Return the sequence with the candidates that it leaves out, and with the marker of an unfinished run."""
    used = set(sequence.files)
    markers = (file for file in folder_entries(sequence.pattern.parent) if file.suffix == INCOMPLETE_SUFFIX)
    own = (
        file for file in markers if is_pattern(written := file.with_suffix("")) and used & output_images(written).keys()
    )
    others = tuple(file for file in candidates if file not in used)
    return replace(sequence, others=others, incomplete_marker=next(own, None))


def several_sequences(found: list[ImageSequence]) -> str:
    """Ask the user to choose among sequences."""
    names = ", ".join(f"{one.pattern} ({len(one.files)} images)" for one in found[:SEQUENCES_LISTED])
    return f"found {len(found)} image sequences; give one of them: {names}"


def expand_pattern(pattern: Path) -> ImageSequence | None:
    """Return all images that match a pattern with any padding; None if the folder has none or cannot be listed."""
    digits = matching_digits(pattern, folder_entries(pattern.parent))
    return order_by_number(pattern, digits) if digits else None


def output_images(pattern: Path) -> dict[Path, int]:
    """Return the existing files that have exactly the names which a pattern writes, in order, with their numbers."""
    found = expand_pattern(pattern)
    existing = zip(found.files, found.numbers, strict=True) if found else ()
    return {file: number for file, number in existing if file == numbered(pattern, number)}


@contextmanager
def mark_incomplete(pattern: Path, written: Collection[Path]) -> Iterator[None]:
    """Keep a marker file beside an output sequence for as long as it holds images of an unfinished run.

    The body adds each image that it writes to `written`. Raises WriteError.
    """
    marker, is_finished = pattern.with_name(pattern.name + INCOMPLETE_SUFFIX), False
    is_inherited = os.path.isfile(marker)
    if not is_inherited:
        write_text(marker, INCOMPLETE_TEXT, overwrite=True)
    try:
        yield
        is_finished = True
    finally:
        with suppress(OSError):  # must not hide the error of the body
            unfinished = _images_since(marker, pattern) if is_inherited else set()
            if not (unfinished.difference(written) if is_finished else unfinished.union(written)):
                marker.unlink()


def _images_since(marker: Path, pattern: Path) -> set[Path]:
    """Return the images of an output pattern that are no older than a marker. Raises OSError."""
    start_ns = marker.stat().st_mtime_ns
    return {file for file in output_images(pattern) if file.stat().st_mtime_ns >= start_ns}
