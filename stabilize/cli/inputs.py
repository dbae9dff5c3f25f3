"""Provide an input as a video file: an image sequence becomes a temporary video."""

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.errors import file_errors
from stabilize.files import local_file
from stabilize.files.collisions import STDIN, File
from stabilize.files.leftovers import temporary_folder
from stabilize.files.reading import PathLike
from stabilize.terminal.printing import complain, print_note

if TYPE_CHECKING:
    from stabilize.files.image_names import ImageSequence
    from stabilize.settings.config import Config
    from stabilize.video.frame_clock import FrameClock

PIPE = "-"  # standard input or output


@dataclass(frozen=True, slots=True)
class Input:
    """A video file to read, and what its results are named after."""

    file: Path
    """A temporary file for an image sequence or joined chapters."""
    name: Path
    """The file itself, the first chapter, or a name beside the images or their folder."""
    pictures: ImageSequence | None = None
    argument: Path | None = None
    """The input as the user named it, for reports, if `file` is a copy of images or of standard input."""
    warnings: tuple[str, ...] = ()
    """The defects that `file` no longer shows, for the report."""


@contextmanager
def video_file(
    source: Path,
    pictures: ImageSequence | None,
    output: Path | None,
    config: Config,
    *,
    quiet: bool = True,
    is_for_showing: bool = False,
) -> Iterator[Input]:
    """Yield the source itself, or a temporary video of its images near the output.

    An output that `is_for_showing` is not meant to keep their metadata, so no note names it.
    """
    if pictures is None:
        yield Input(source, source)
        return
    from stabilize.terminal.progress import progress
    from stabilize.video.image_sequence import converts_to_srgb, sequence_warnings, write_sequence_video

    name = base_name(source, pictures)
    with file_errors(), temporary_folder(scratch_parent(output or name)) as folder:
        file = folder / f"{pictures.stem} {pictures.numbers[0]} to {pictures.numbers[-1]}.mov"
        with progress(not quiet) as step:
            converts_colour = converts_to_srgb(output, config.render)
            warnings = write_sequence_video(pictures, config.decode.fps, file, step, converts_colour=converts_colour)
        warnings += sequence_warnings(pictures, None if is_for_showing else output)
        yield Input(file, name, pictures, source, warnings)


def clock_of(sources: Sequence[Path], motion_file: Path | None, config: Config) -> FrameClock | None:
    """Return the clock of a command's input: of its images, its first video or its saved motion; None for a pipe."""
    from stabilize.pipeline.clocks import even_clock, open_clock
    from stabilize.storage.archive import is_of_kind
    from stabilize.storage.motion_file import MOTION, load_motion

    if sources and str(sources[0]) == PIPE:
        return None
    if sources and (pictures := find_sequence(sources)) is not None:
        return even_clock(len(pictures.files), config.decode.fps)
    analysed = load_motion(motion_file)[0].timeline if motion_file and is_of_kind(motion_file, MOTION) else None
    return open_clock(sources[0] if sources else None, analysed)


def scratch_parent(output: Path) -> Path | None:
    """Return the output's folder for a large temporary video; None, the system's, if that is not writable."""
    folder = output.absolute().parent
    return folder if os.access(folder, os.W_OK) else None


def base_name(source: Path, pictures: ImageSequence | None) -> Path:
    """Return the path that default outputs are named after (`Input.name`). Raises InputError for a missing video."""
    if pictures is None:
        with file_errors():
            local_file(source)
        return source
    place = pictures.pattern.absolute().parent
    return place.with_suffix(".mp4") if os.path.isdir(source) else place / f"{pictures.stem}.mp4"


def source_files(
    source: Path, pictures: ImageSequence | None, config: Config, gyro: PathLike | None = None
) -> list[File]:
    """Return all files that are read for a video, an image sequence or standard input."""
    from stabilize.storage.input_files import run_inputs

    if pictures is not None:
        return [*pictures.files, *run_inputs(None, config, gyro)]
    return [STDIN if str(source) == PIPE else None, *run_inputs(source, config, gyro)]


def find_sequence(sources: Sequence[Path]) -> ImageSequence | None:
    """Return the image sequence that the sources name; None for videos, and for a folder that holds any."""
    from stabilize.video.image_sequence import find_images

    return None if _is_folder_of_videos(sources) else find_images(sources)


def _is_folder_of_videos(sources: Sequence[Path]) -> bool:
    if not os.path.isdir(sources[0]):
        return False
    from stabilize.batches.jobs import videos_in

    for place, folders, _ in os.walk(sources[0]):
        if videos_in(Path(place)):
            return True
        folders[:] = [name for name in folders if not name.startswith(".")]  # a killed run leaves its video in one
    return len(sources) > 1


def describe(pictures: ImageSequence, config: Config) -> None:
    """Describe an image sequence on stderr, before a run."""
    from stabilize.video.image_sequence import DEFAULT_FPS, sequence_warnings

    fps = config.decode.fps
    other = "; --fps sets another rate" if fps is None else ""
    complain(f"{pictures.pattern}: {len(pictures.files)} images at {fps or DEFAULT_FPS:g} fps{other}")
    for note in sequence_warnings(pictures):
        print_note(note.message, note.severity)
