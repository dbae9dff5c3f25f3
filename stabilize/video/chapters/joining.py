"""Join the chapters of a recording into one temporary video, which all stages then read like any other file."""

import os
import shutil
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import count, pairwise
from pathlib import Path

import av

from stabilize.errors import InputError, OutputError, UsageError, file_errors
from stabilize.files import local_file
from stabilize.files.collisions import places_of
from stabilize.files.errors import DISK_FULL
from stabilize.files.leftovers import temporary_folder
from stabilize.files.reading import PathLike
from stabilize.files.writing import copy_newest_time
from stabilize.notes import files as notes
from stabilize.notes import output as output_notes
from stabilize.runtime.progress import StageProgress
from stabilize.video.chapters import compatibility, timeline
from stabilize.video.chapters.compatibility import ChapterFile
from stabilize.video.chapters.detection import describe_break, has_gap, in_recording_order
from stabilize.video.chapters.manifest import JoinedChapter, Manifest, write_manifest
from stabilize.video.chapters.timeline import Placement
from stabilize.video.chapters.writer import write_joined
from stabilize.video.encode.track_plan import TrackPlan
from stabilize.video.probe import probe

CHAPTERS_MAX = 10_000


@contextmanager
def join(
    files: Iterable[PathLike], folder: PathLike | None = None, *, progress: StageProgress | None = None
) -> Iterator[Path]:
    """Join the chapter files of one recording into a temporary video, as a context manager.

    The video is not re-encoded. Gyroscope logs beside or embedded in the chapters are used as one log. Warnings about
    the join appear in the report of `stabilize_video`.

    Args:
        files: The chapters, in order. GoPro file names and alphabetically sorted numbers are put into recording order.
        folder: Folder for the temporary video, which needs as much space as the chapters; None for the system's
            temporary folder.
        progress: Called as `progress(stage, done, total)`, with the stages "scan" and "join".

    Yields:
        The path of the joined video, which is deleted on exit. For a single file, the path of that file.

    Raises:
        UsageError: A file is given twice, or the formats of the chapters differ.
        InputError: A chapter cannot be read.
        OutputError: The video cannot be written.

    Example:
        ```python
        with stabilize.join(["GX010042.MP4", "GX020042.MP4"]) as source:
            stabilize.stabilize_video(source, "ride.mp4")
        ```
    """
    paths = in_recording_order(check_chapters(files))
    if len(paths) == 1:
        yield paths[0]
        return
    chapters = compatibility.with_common_tracks([compatibility.inspect_chapter(path) for path in paths])
    compatibility.check_match(chapters)
    prefixes = compatibility.key_frame_prefixes(chapters)
    with file_errors(), temporary_folder(None if folder is None else Path(folder)) as place:
        video = place / f"{paths[0].stem[:100]} (joined){compatibility.joined_container(chapters[0].info)[0]}"
        _write(chapters, prefixes, video, progress)
        yield video


def check_chapters(files: Iterable[PathLike]) -> list[Path]:
    """Return the files as paths. Raises InputError for a missing file, UsageError for none, too many or a repeat."""
    if isinstance(files, str | os.PathLike):
        raise UsageError(f"{files}: give the chapters as a list of files")
    paths = [Path(file) for file in files]
    if not 0 < len(paths) <= CHAPTERS_MAX:
        raise UsageError(f"{len(paths)} chapters cannot be joined; give 1 to {CHAPTERS_MAX:,} files")
    seen: dict[object, Path] = {}
    for path in paths:
        with file_errors():
            local_file(path)
        other = seen.setdefault(next(places_of(path), path), path)
        if other is not path:
            raise UsageError(
                f"{path}: is given twice{'' if other == path else f' (as {other})'}; name each chapter once"
            )
    return paths


def _write(chapters: list[ChapterFile], prefixes: list[bytes], video: Path, progress: StageProgress | None) -> None:
    """Write the joined video and its manifest."""
    first, folder = chapters[0].info, video.parent.parent
    needed, free = sum(one.info.size_bytes for one in chapters), shutil.disk_usage(folder).free
    no_room = f"{folder}: joining needs {needed / 1e6:,.0f} MB for a temporary copy of the chapters"
    if needed > free:
        raise OutputError(f"{no_room}, and {free / 1e6:,.0f} MB are free; free some space or write to another disk")
    tick, total = timeline.common_time_base(chapters), sum(one.info.video.frames for one in chapters)
    on_scanned = _counter(progress, "scan", total)
    placements = timeline.place_video([timeline.scan_chapter(one, tick, on_scanned) for one in chapters], tick)
    try:
        spliced = write_joined(placements, prefixes, tick, video, _counter(progress, "join", total))
    except (av.FFmpegError, OSError, ValueError) as error:
        if getattr(error, "errno", None) in DISK_FULL:
            raise OutputError(f"{no_room}, and the disk is full; free some space or write to another disk") from error
        kind = OutputError if isinstance(error, OSError) else InputError
        raise kind(f"{first.path}: its chapters cannot be joined ({getattr(error, 'strerror', error)})") from error
    expected, found = compatibility.video_format(first), compatibility.video_format(probe(video))
    if lost := [name for name in expected if found[name] != expected[name]]:
        raise InputError(f"{first.path}: its chapters cannot be joined without changing their {lost[0]}")
    zero_s = placements[0].start_s
    joined = tuple(
        JoinedChapter(str(one.scan.chapter.info.path), float(one.start_s - zero_s), float(one.end_s - zero_s))
        for one in placements
    )
    copy_newest_time([one.info.path for one in chapters], video)
    lossy = [one.index for one in first.tracks if one.index in spliced and not one.is_lossless]
    write_manifest(video, Manifest(joined, tuple(_warnings(placements, lossy))))


def _counter(progress: StageProgress | None, stage: str, total: int) -> Callable[[], None]:
    done = count(1)
    return lambda: progress(stage, next(done), total) if progress else None


def _lost_track(lost: TrackPlan) -> str:
    track = lost.track
    return (lost.is_lost and lost.note) or notes.track_not_joined(track.index, track.kind, track.tag or track.codec)


def _warnings(placements: Sequence[Placement], reencoded: Sequence[int]) -> Iterator[str]:
    chapters = [place.scan.chapter for place in placements]
    yield from dict.fromkeys(_lost_track(lost) for chapter in chapters for lost in compatibility.lost_tracks(chapter))
    data = [chapter.info.camera_data for chapter in chapters]
    if timed := sorted({name for one in data for name in one.timed_boxes}):
        yield output_notes.camera_data_lost(timed, "it lists the HiLights of one chapter")
    if data[0].outside:
        yield output_notes.camera_data_lost(data[0].outside, "FFmpeg cannot write it")
    yield from map(notes.joined_audio_reencoded, reencoded)
    for before, after in pairwise(placements):
        pair = before.scan.chapter.info.path, after.scan.chapter.info.path
        if has_gap(*pair):
            yield notes.chapter_gap(describe_break(*pair), float(after.start_s - placements[0].start_s))
    for number, place in enumerate(placements):
        file, is_hidden = place.scan.chapter.info.path, place.scan.is_hidden[place.packets.start :]
        if place.scan.is_truncated:
            yield notes.chapter_truncated(file)
        if number and is_hidden.any():
            yield notes.chapter_hidden_frames(file, int(is_hidden.sum()))
