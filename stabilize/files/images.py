"""Find the numbered images of a sequence: by a pattern such as img%03d.png, or in a folder."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import pairwise
from pathlib import Path

from stabilize.files.errors import ReadError
from stabilize.files.reading import PathLike
from stabilize.files.videos import MAX_PIXELS

SUFFIXES = frozenset({".png", ".jpg", ".jpeg", ".tif", ".tiff", ".dpx", ".jp2"})
DEMUXERS = "png_pipe,jpeg_pipe,tiff_pipe,dpx_pipe,j2k_pipe"
DECODE_OPTIONS = {"format_whitelist": DEMUXERS, "max_pixels": str(MAX_PIXELS)}
PICTURE_BYTES_MAX = 1 << 30
PLACEHOLDER = re.compile(r"%(0\d)?d")
NUMBERED = re.compile(r"(.*?)(\d{1,18})(\D*)", re.ASCII | re.DOTALL)  # the last number of a name counts
# A name with a date and usually a time, as cameras give it: IMG_20240501_183005, or 2024-05-01 at 6.30.05.250 PM
DATED = re.compile(
    r"(?P<before>.*?)(?<!\d)(?P<date>(?:19|20)\d\d(?:\D?\d\d){2})"
    r"(?:\D{0,4}(?P<hour>\d\d?)(?P<rest>(?:\D?\d\d){1,2}))?"
    r"(?:[-_.,( ]{0,2}(?P<fraction>\d{1,9})\)?)?(?:\W?(?P<half>[AP])M\b)?(?P<after>\D*)",
    re.ASCII | re.DOTALL,
)
SEQUENCES_LISTED = 4


@dataclass(frozen=True, slots=True)
class ImageSequence:
    """Numbered images, sorted by number."""

    pattern: Path
    """Their common name, with a placeholder such as %04d."""
    numbers: tuple[int, ...]
    """Of each, increasing. Images that are named by their time are counted from 1."""
    files: tuple[Path, ...]
    others: tuple[Path, ...] = ()
    """The images that were given with them, but are named differently."""

    @property
    def stem(self) -> str:
        """The common name, without the number and the suffix."""
        return PLACEHOLDER.sub("", self.pattern.stem).strip(" _-.") or self.pattern.absolute().parent.name

    @property
    def missing(self) -> int:
        """How many numbers are missing, given the most common step between them."""
        steps = [b - a for a, b in pairwise(self.numbers)]
        usual = max(set(steps), key=steps.count, default=1)
        return sum(max(step // usual - 1, 0) for step in steps)


def is_pattern(path: PathLike) -> bool:
    """Return whether a path is the pattern of an image sequence, and not an existing file."""
    name = os.path.basename(path)
    return len(PLACEHOLDER.findall(name)) == 1 and Path(name).suffix.lower() in SUFFIXES and not os.path.exists(path)


def sequence_at(path: Path) -> ImageSequence | None:
    """Return the images of a pattern or a folder, or None for another path. Raises ReadError for none or several."""
    if is_pattern(path):
        found = list(filter(None, [images_of_pattern(path)]))
    elif os.path.isdir(path):
        found = sequences_among(folder_entries(path))
    else:
        return None
    if len(found) != 1:
        raise ReadError(f"{path}: {several_sequences(found) if found else 'has no numbered images'}")
    return found[0] if is_pattern(path) else with_others(found[0], folder_entries(path))


def with_others(sequence: ImageSequence, files: Iterable[Path]) -> ImageSequence:
    """Return the sequence with the other images among some files, which are not used."""
    used = set(sequence.files)
    return replace(sequence, others=tuple(file for file in files if file not in used and is_image(file)))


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
    dated = _dated_sequences(images)
    taken = {file for sequence in dated for file in sequence.files}
    numbered = _numbered_sequences(file for file in images if file not in taken)
    return [sequence for sequence in (*dated, *numbered) if len(sequence.files) > 1]


def several_sequences(found: list[ImageSequence]) -> str:
    """Ask the user to choose among sequences."""
    names = ", ".join(f"{one.pattern} ({len(one.files)} images)" for one in found[:SEQUENCES_LISTED])
    return f"found {len(found)} image sequences; give one of them: {names}"


def expand_pattern(pattern: Path) -> ImageSequence | None:
    """Return the existing images that match a pattern; None if there are none, or the folder cannot be listed."""
    before, after = (re.escape(part) for part in PLACEHOLDER.sub("\0", pattern.name).split("\0"))
    name = re.compile(f"{before}(\\d{{1,18}}){after}", re.ASCII | re.DOTALL)
    found = [(int(match[1]), file) for file in folder_entries(pattern.parent) if (match := name.fullmatch(file.name))]
    return _in_order(pattern, found) if found else None


def images_of_pattern(pattern: Path) -> ImageSequence | None:
    """Return the images that an input pattern names. Its placeholder stands for a number, or for a date and time."""
    dated = (one for one in _dated_sequences(folder_entries(pattern.parent)) if one.pattern == pattern)
    return expand_pattern(pattern) or next(dated, None)


def _dated_sequences(files: list[Path]) -> list[ImageSequence]:
    """Group the images that are named by date and time, unless a counter tells them apart."""
    groups: dict[Path, dict[Path, re.Match[str]]] = {}
    for file in files:
        if parts := DATED.fullmatch(file.stem):
            groups.setdefault(file.with_name(f"{parts['before']}%d{parts['after']}{file.suffix}"), {})[file] = parts
    return [
        _in_order(pattern, list(enumerate(sorted(group, key=lambda file: _time_of(group[file])), 1)))
        for pattern, group in groups.items()
        if not _has_counter(group)
    ]


def _time_of(name: re.Match[str]) -> tuple[str, int, str, int]:
    """Return a key that sorts matches of DATED by their time."""
    hour = int(name["hour"] or 0)
    hour = hour % 12 + 12 * (name["half"] == "P") if name["half"] else hour
    return name["date"], hour, name["rest"] or "", int(name["fraction"] or 0)


def _has_counter(names: dict[Path, re.Match[str]]) -> bool:
    """Return whether dated images differ only in their last number, or form several takes that each count from 1."""
    takes = _numbered_sequences(names)
    # Days, minutes and seconds also count up and restart, but they have two digits.
    may_be_counter = all(name["fraction"] for name in names.values()) or not any(
        "%02d" in take.pattern.name for take in takes
    )
    counts_up = all(take.numbers[0] <= 1 and take.numbers[-1] - take.numbers[0] < len(take.files) for take in takes)
    if len(takes) == 1:  # As numbers, times have a gap at the end of each minute, hour or month.
        is_time = not any(
            name["fraction"] or re.search(r"^(\D?\d\d)?\D?[6-9]", name["rest"] or "") for name in names.values()
        )
        return not (is_time and takes[0].missing)
    return may_be_counter and counts_up and len(takes) < len(names)


def _numbered_sequences(files: Iterable[Path]) -> list[ImageSequence]:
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
