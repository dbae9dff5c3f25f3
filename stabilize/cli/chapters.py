"""The option `--join` of `run`: which files are the chapters, and the note that suggests it."""

import os
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from itertools import pairwise
from pathlib import Path
from typing import Annotated

import typer

from stabilize.cli.inputs import PIPE, Input, scratch_parent
from stabilize.errors import InputError, UsageError
from stabilize.notes import files as notes
from stabilize.notes.note import Note
from stabilize.terminal.printing import complain
from stabilize.terminal.progress import progress
from stabilize.terminal.shell import quote

Join = Annotated[
    bool,
    typer.Option(
        "--join",
        help="Treat the files as chapters of one recording and write one output. Give all chapters, their folder, or "
        "only the first.",
    ),
]
OUTPUT_STEMS = ("_stabilized", "_preview")  # endings of default outputs, which a folder may hold beside the chapters


def find_chapters(sources: Sequence[Path], quiet: bool) -> list[Path]:
    """Return the chapters that the arguments name, in order. Raises UsageError and InputError."""
    from stabilize.video.chapters.detection import in_recording_order, next_chapter
    from stabilize.video.chapters.joining import check_chapters

    if PIPE in map(str, sources):
        raise UsageError("--join needs video files; it cannot read standard input")
    files = check_chapters(file for source in sources for file in _expand(source))
    if len(sources) == 1 and files == list(sources):
        while following := next_chapter(files[-1]):
            files.append(following)
    files = in_recording_order(files)
    if len(files) > 1 and not quiet:
        complain(f"joining {len(files)} chapters: {', '.join(file.name for file in files)}")
    return files


def search_warnings(sources: Sequence[Path], chapters: Sequence[Path], quiet: bool) -> tuple[Note, ...]:
    """Return the warnings of `find_chapters` for the report. They are also printed now, before a long run."""
    from stabilize.cli.summary import show_warnings
    from stabilize.video.chapters.detection import left_out_after

    was_searched = list(sources) == [chapters[0]]
    if left_out := left_out_after(chapters[-1]) if was_searched else None:
        warnings: tuple[Note, ...] = (left_out,)
    else:
        warnings = (notes.single_chapter(chapters[0]),) if len(chapters) == 1 else ()
    show_warnings(() if quiet else warnings)
    return warnings


def _expand(source: Path) -> list[Path]:
    """Return a file itself, or the videos directly in a folder if they can be one recording."""
    from stabilize.batches.jobs import videos_in
    from stabilize.video.chapters.detection import continues, describe_break, is_same_series, name_order

    if not os.path.isdir(source):
        return [source]
    files = sorted((file for file in videos_in(source) if not file.stem.endswith(OUTPUT_STEMS)), key=name_order)
    if not files:
        raise InputError(f"{source}: no videos in this folder; give the folder that holds the chapters")
    for first, second in pairwise(files):
        if not is_same_series(first, second) or continues(first, second) is False:
            raise UsageError(
                f"{source}: {describe_break(first, second)}; name the chapters to join, or use "
                "`stabilize batch --join` for one output per recording"
            )
    return files


@contextmanager
def joined_video(chapters: Sequence[Path], output: Path, silent: bool) -> Iterator[Input]:
    """Provide the chapters as one temporary video near the output."""
    from stabilize.video.chapters.joining import join

    with ExitStack() as stack:
        with progress(not silent) as step:
            file = stack.enter_context(join(chapters, scratch_parent(output), progress=step))
        yield Input(file, chapters[0])


def suggest_join(source: Path) -> None:
    """Print a note if the next chapter of a video lies beside it."""
    from stabilize.cli.summary import show_warnings
    from stabilize.video.chapters.detection import next_chapter

    if following := next_chapter(source):
        show_warnings([notes.next_chapter_found(following, f"stabilize run {quote(source)} --join")])
