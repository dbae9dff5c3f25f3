"""Recognise and order chapters by their names and container headers. No frame is read."""

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from fractions import Fraction
from functools import cache
from itertools import pairwise
from pathlib import Path

import av

from stabilize.errors import InputError
from stabilize.notes import files as notes
from stabilize.notes.note import Note
from stabilize.video.decode.container import open_container, pick_video
from stabilize.video.metadata.camera_date import camera_date_tags
from stabilize.video.metadata.recording_time import shift_timecode

# GOPR0123, GP010123, ... up to HERO5; GH010123, GH020123, ... later, where the second letter names the encoding.
_GOPRO = re.compile(r"(?:GOPR|G([PHXLS])(\d\d))(\d{4})", re.ASCII | re.IGNORECASE)
_DJI_PART = re.compile(r"(DJI_.*\d{4}(?:_[A-Z])?)_(\d{3})", re.ASCII | re.IGNORECASE)  # DJI_0123_001, DJI_0123_002
# 20240131_120000_NF: the type of the recording (normal, event, manual, ...), the camera, and perhaps an upload flag
_BLACKVUE = re.compile(r"\d{8}_\d{6}_[A-Z]([FRIO])[LS]?", re.ASCII)
_NUMBER = re.compile(r"(\d{1,30})", re.ASCII)
_DATE_IN_NAME = re.compile(r"(?<!\d)(20\d\d)" + r"[-_ .T]?(\d\d)" * 5, re.ASCII)
GAP_S_MAX = 1.5  # between chapters by their recording times, which are rounded to seconds
OVERLAP_S_MAX = 3.0  # dash cameras repeat the end of a file at the start of the next one
TIMESTAMP_GAP_S_MAX = 0.5  # between chapters whose timestamps continue
TIMECODE_FRAMES_MAX = 2  # by which a timecode that continues may be off
HINT_PAIRS_MAX = 16  # pairs of files that are opened for a hint


@dataclass(frozen=True, slots=True)
class _Header:
    """What a container states about its recording."""

    format: tuple[object, ...]
    """Equal in all chapters of a recording."""
    start_s: float
    """First timestamp."""
    duration_s: float
    rate: Fraction
    recorded_s: float | None
    """Recording time since the epoch, from the metadata or the file name."""
    timecode: str | None


@dataclass(frozen=True, slots=True)
class _Skipped:
    """The names of the files that are missing between two others."""

    first: str
    last: str
    count: int


def in_recording_order(files: Sequence[Path]) -> list[Path]:
    """Return the files as given, except where a shell's alphabetical order or GoPro's names contradict that order."""
    names = {file: name for file in files if (name := _gopro_name(file))}
    if len(names) == len(files):
        recordings = [recording for recording, _ in names.values()]
        return sorted(files, key=lambda file: (recordings.index(names[file][0]), names[file][1]))
    is_glob = len({_series(file) for file in files}) == 1 and list(files) == sorted(files)
    return sorted(files, key=name_order) if is_glob else list(files)


def name_order(file: Path) -> list[tuple[str, int]]:
    """Return a sort key that compares the numbers in a name by value, and GoPro's by recording, then chapter."""
    if name := _gopro_name(file):
        return [name]
    parts = _NUMBER.split(file.stem)
    return list(zip(parts[::2], [*map(int, parts[1::2]), -1], strict=True))


def group_chapters(files: Iterable[Path]) -> list[list[Path]]:
    """Return the recordings among `files` that have several chapters, each in order."""
    header, groups = cache(_read_header), list[list[Path]]()
    for first, second in _neighbours(files):
        if _continues(first, second, header(first), header(second)):
            if not groups or groups[-1][-1] != first:
                groups.append([first])
            groups[-1].append(second)
    return groups


def find_chapter_pair(files: Iterable[Path]) -> tuple[Path, Path] | None:
    """Return two consecutive chapters among `files`, or None. Only the likeliest pairs are opened."""
    # A camera splits at a size or length limit, so chapters are the largest files of a card.
    pairs = sorted(_neighbours(files), key=lambda pair: (_gopro_name(pair[0]) is None, -_size(pair[0])))
    return next((pair for pair in pairs[:HINT_PAIRS_MAX] if continues(*pair)), None)


def next_chapter(file: Path) -> Path | None:
    """Return the file beside `file` that continues its recording, or None."""
    following = _next_in_series(file)
    return following if following is not None and continues(file, following) else None


def left_out_after(last: Path) -> Note | None:
    """Return a warning if the recording seems to go on beside `last`, although `next_chapter` finds nothing."""
    following = _next_in_series(last)
    return None if following is None else _left_out(last, following)


def left_out_among(files: Iterable[Path], groups: Sequence[Sequence[Path]]) -> dict[tuple[Path, Path], Note]:
    """Return a warning for each break that splits a recording among the `groups`, by the files before and after it."""
    chapters = {file for group in groups for file in group}
    joined = {pair for group in groups for pair in pairwise(group)}
    # Between two single clips, a skipped number is a photo or a deleted clip.
    pairs = (pair for pair in _neighbours(files) if _gopro_name(pair[0]) or chapters.intersection(pair))
    return {pair: note for pair in pairs if pair not in joined and (note := _left_out(*pair))}


def _left_out(last: Path, following: Path) -> Note | None:
    """Return a warning if a file that does not continue `last` may still be a later chapter of its recording."""
    is_chapter = _gopro_name(last) is not None or _may_follow_gap(last, following)
    return notes.chapter_left_out(describe_break(last, following), following) if is_chapter else None


def _may_follow_gap(first: Path, second: Path) -> bool:
    """Return whether the names skip numbers, and the skipped files could fill the time between these two."""
    if not (skipped := _skipped_names(first, second)):
        return False
    before, after = _read_header(first), _read_header(second)
    if before is None or after is None or before.format != after.format:
        return False
    if before.recorded_s is None or after.recorded_s is None:
        return True
    # Chapters are split by size, so their lengths vary with the bit rate.
    return 0 <= after.recorded_s - before.recorded_s <= 2 * (skipped.count + 1) * before.duration_s + GAP_S_MAX


def has_gap(first: Path, second: Path) -> bool:
    """Return whether joining two files makes a jump, by their metadata or, where that does not tell, their names."""
    follows = continues(first, second)
    return _skipped_names(first, second) is not None if follows is None else not follows


def continues(first: Path, second: Path) -> bool | None:
    """Return whether `second` continues the recording of `first`; None if neither names nor metadata tell."""
    return _continues(first, second, _read_header(first), _read_header(second))


def describe_break(first: Path, second: Path) -> str:
    """Return why `second` does not continue `first`: a missing or unfit chapter, missing time, or their order."""
    between = f"between {first.name} and {second.name}"
    if skipped := _skipped_names(first, second):
        names = f"{skipped.first} is" if skipped.count == 1 else f"{skipped.first} to {skipped.last} are"
        return f"{names} missing {between}"
    out_of_order = f"{second.name} does not continue {first.name}, according to its name or recording time"
    name, next_name = _gopro_name(first), _gopro_name(second)
    if name and next_name and next_name != (name[0], name[1] + 1):
        return out_of_order
    before, after = _read_header(first), _read_header(second)
    if before is None or after is None:
        return f"{(first if before is None else second).name} cannot be read"
    if before.format != after.format:
        return f"{second.name} does not continue {first.name}, which has another format"
    if before.recorded_s is not None and after.recorded_s is not None:
        gap_s = after.recorded_s - before.recorded_s - before.duration_s
        if gap_s > GAP_S_MAX:
            return f"about {gap_s:,.0f} s are missing {between}, according to their recording times"
    return out_of_order


def _skipped_names(first: Path, second: Path) -> _Skipped | None:
    """Return the files that the counter in two names of a series skips, or None."""
    name, next_name = _gopro_name(first), _gopro_name(second)
    if name and next_name and name[0] == next_name[0]:
        head, start, stop, digits, tail = second.name[:2], name[1], next_name[1], 2, second.name[4:]
    else:
        parts, next_parts = _NUMBER.split(first.stem), _NUMBER.split(second.stem)
        if name or next_name or parts[::2] != next_parts[::2] or _DATE_IN_NAME.search(first.stem):
            return None
        changed = [index for index, part in enumerate(parts) if part != next_parts[index]]
        if len(changed) != 1:
            return None
        index = changed[0]
        head, tail = "".join(parts[:index]), "".join(parts[index + 1 :]) + first.suffix
        start, stop, digits = int(parts[index]), int(next_parts[index]), len(parts[index])
    ends = (f"{head}{number:0{digits}}{tail}" for number in (start + 1, stop - 1))
    return _Skipped(next(ends), next(ends), stop - start - 1) if stop > start + 1 else None


def _continues(first: Path, second: Path, before: _Header | None, after: _Header | None) -> bool | None:
    if before is None or after is None or before.format != after.format:
        return False
    if (name := _gopro_name(first)) and (next_name := _gopro_name(second)):
        return next_name == (name[0], name[1] + 1)
    if after.start_s > before.start_s and abs(after.start_s - before.start_s - before.duration_s) < min(
        TIMESTAMP_GAP_S_MAX, before.duration_s / 2
    ):
        return True
    # Some cameras give all chapters the same time. A differing time decides, because a record-run timecode also
    # continues across separate clips.
    if before.recorded_s is not None and after.recorded_s is not None and before.recorded_s != after.recorded_s:
        advance_s = after.recorded_s - before.recorded_s
        lengths_s = before.duration_s, after.duration_s  # the time is that of the start, or of the end
        return any(
            max(length_s - OVERLAP_S_MAX, length_s / 2) <= advance_s <= length_s + GAP_S_MAX for length_s in lengths_s
        )
    if before.timecode and after.timecode and before.timecode != after.timecode:
        frames = round(before.duration_s * before.rate)
        near = range(frames - TIMECODE_FRAMES_MAX, frames + TIMECODE_FRAMES_MAX + 1)
        return after.timecode in (shift_timecode(before.timecode, count, round(before.rate)) for count in near)
    return _continues_by_name(first, second)


def _continues_by_name(first: Path, second: Path) -> bool | None:
    """DJI's part numbers count only where the metadata does not tell: programs that copy files append numbers too."""
    if (part := _DJI_PART.fullmatch(first.stem)) and (next_part := _DJI_PART.fullmatch(second.stem)):
        return (next_part[1], int(next_part[2])) == (part[1], int(part[2]) + 1)
    return False if is_same_series(first, second) and name_order(second) < name_order(first) else None


def is_same_series(first: Path, second: Path) -> bool:
    """Return whether two files lie in one folder and their names differ only in numbers or BlackVue's type letter."""
    return _series(first) == _series(second)


def _next_in_series(file: Path) -> Path | None:
    """Return the file beside `file` whose name follows in its series, or None."""
    series = _series(file)
    try:
        siblings = [other for name in os.listdir(file.parent) if _series(other := file.with_name(name)) == series]
    except (OSError, ValueError):
        return None
    return dict(_neighbours(siblings)).get(file)


def _neighbours(files: Iterable[Path]) -> list[tuple[Path, Path]]:
    """Return the pairs of files whose names follow each other in a series."""
    series: dict[tuple[Path, str, str], set[Path]] = defaultdict(set)
    for file in files:
        series[_series(file)].add(file)
    return [pair for group in series.values() for pair in pairwise(sorted(group, key=name_order))]


def _series(file: Path) -> tuple[Path, str, str]:
    """Return what the names of all chapters of a recording have in common."""
    if blackvue := _BLACKVUE.fullmatch(file.stem):
        return file.parent, f"/BlackVue {blackvue[1]}", file.suffix.lower()
    name = _gopro_name(file)
    return file.parent, name[0] if name else _NUMBER.sub("/", file.stem), file.suffix.lower()


def _gopro_name(file: Path) -> tuple[str, int] | None:
    """Return the recording and the chapter number of a GoPro file."""
    match = _GOPRO.fullmatch(file.stem)
    return (f"G{(match[1] or 'P').upper()}{match[3]}", int(match[2] or 0)) if match else None


def _size(file: Path) -> int:
    return os.path.getsize(file) if os.path.isfile(file) else 0


def _read_header(file: Path) -> _Header | None:
    try:
        with open_container(file) as container:
            video = pick_video(container, file)
            coded, time_base = video.codec_context, Fraction(video.time_base)
            dated = camera_date_tags(container.metadata, file, container.format.name, coded.name, b"")
            tags = {key.lower(): text for key, text in (dated | video.metadata).items()}
            return _Header(
                format=(coded.name, coded.width, coded.height, coded.pix_fmt, len(container.streams.audio)),
                start_s=float((video.start_time or 0) * time_base),
                duration_s=float((video.duration or 0) * time_base) or (container.duration or 0) / av.time_base,
                rate=Fraction(video.average_rate or 0),
                recorded_s=_recorded_s(tags.get("creation_time", ""), file.stem),
                timecode=tags.get("timecode"),
            )
    except InputError:
        return None


def _recorded_s(tag: str, stem: str) -> float | None:
    """Return the recording time in a file name, which survives an editor, or else the one in the metadata."""
    if match := _DATE_IN_NAME.search(stem):
        tag = "{}-{}-{}T{}:{}:{}".format(*match.groups())
    with suppress(ValueError, OverflowError):
        return datetime.fromisoformat(tag).replace(tzinfo=UTC).timestamp()
    return None
