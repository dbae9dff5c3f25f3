"""Which clips a batch has, and where their results go."""

import hashlib
import json
import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import Unpack

from stabilize import __version__
from stabilize.batches.clip_list import GYRO, OUTPUT, SOURCE, ignored_columns, is_code_fence, is_summary, row_config
from stabilize.batches.tuned import output_name, read_tuned, with_values
from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files.datasets import recognise_dataset
from stabilize.files.images import folder_entries, is_pattern, is_sequence_folder, sequence_at
from stabilize.files.lists import Row, read_list
from stabilize.files.videos import FOOTAGE_SUFFIXES
from stabilize.gyro.readers import logs_beside
from stabilize.notes import files as notes
from stabilize.notes.messages import Message
from stabilize.notes.note import Note, without_label
from stabilize.pipeline.clocks import clip_clock
from stabilize.pipeline.plan import with_output_rate
from stabilize.settings.config import Config
from stabilize.settings.options.calls import apply_options, check_keywords
from stabilize.settings.options.keywords import Options
from stabilize.settings.options.times import OpenClock, is_frame_time
from stabilize.settings.overrides import with_overwrite
from stabilize.storage.input_files import fingerprint_inputs
from stabilize.storage.motion_file import fingerprint
from stabilize.video.chapters.detection import group_chapters, left_out_among
from stabilize.video.encode.containers import output_suffix

LEDGER = "stabilize-batch.jsonl"  # in the folder of a batch's results
VIDEO_SUFFIXES = FOOTAGE_SUFFIXES | {".insv"}  # of files that are taken from a folder
LIST_SUFFIX = ".csv"
LIST_BYTES_MAX = 1 << 24
type NoteCallback = Callable[[Note], None]
"""Called with a warning or note."""
type ConfigOf = Callable[[Path], Config]
"""Returns the settings for a clip, before a clip list or the `tune` page overrides them."""


@dataclass(frozen=True, slots=True)
class Job:
    """One clip of a batch, with its output and settings."""

    source: Path
    """Path of the input video, of a folder of numbered images, or their pattern."""
    target: Path
    """Path of the output. Its folder is created if necessary."""
    config: Config
    """Settings for this clip."""
    gyro: Path | None = None
    """Path of a gyroscope log, or of its folder. None searches beside the video, then for a log embedded in it."""
    later_chapters: tuple[Path, ...] = ()
    """Further chapter files of the same recording, in order. They are joined to `source`."""
    notes: tuple[Note, ...] = ()
    """Warnings from the search for the clip, such as for a missing chapter. They are added to its report."""

    @property
    def videos(self) -> tuple[Path, ...]:
        """All video files of the clip."""
        return self.source, *self.later_chapters

    @property
    def files(self) -> tuple[Path, ...]:
        """The files that hold the frames: the videos, or the images of a folder or a pattern. Raises InputError."""
        with file_errors():
            return images.files if (images := sequence_at(self.source)) else self.videos

    def key(self) -> str:
        """Return a hash of the input, all other files, the settings and the version.

        A video counts by its size and its ends. A batch also compares its times and, if they differ, all its bytes.

        Raises:
            InputError: The input cannot be read.
        """
        return key_with_hashes(self, [fingerprint(file).sha256 for file in self.files])

    def logs(self) -> list[Path]:
        """Return the gyroscope log files that may be used: the given one, or those beside the video."""
        if self.gyro is not None:
            return [self.gyro]
        return [] if self.config.gyro.use == "off" else [log for video in self.videos for log in logs_beside(video)]


def key_with_hashes(job: Job, hashes: Sequence[str]) -> str:
    """Return `job.key()`, given the hashes of `job.files`. Raises InputError."""
    inputs = fingerprint_inputs(job.config, videos=job.videos, gyro=job.gyro)
    return hashlib.sha256(json.dumps([__version__, inputs, *hashes]).encode()).hexdigest()


def allow_overwrite(job: Job) -> Job:
    """Return a copy of a job that may replace the file at its target."""
    return replace(job, config=with_overwrite(job.config))


def find_jobs(
    sources: Sequence[Path],
    folder: Path,
    config: Config | None = None,
    *,
    note: NoteCallback | None = None,
    join: bool = False,
    **options: Unpack[Options],
) -> list[Job]:
    """Create the jobs of a batch from videos, folders and clip lists.

    Outputs keep the names of their inputs and mirror the structure of each source folder. If two outputs would have the
    same path, as with two memory cards, the structure below the inputs' common parent folder is mirrored instead.

    A clip list is a CSV file with the column `source`, and optionally `output`, `gyro` and any setting by its full
    name. `output` is relative to `folder`, and the other paths are relative to the list.

    Args:
        sources: Videos, folders (searched recursively) and clip lists (.csv).
        folder: Output folder.
        config: Settings for all clips. A clip list, and values chosen on the batch's `tune` page, override them.
        note: Called with each warning or note, such as for a missing chapter or an ignored column of a clip list. It
            gets a `Note` whose string is the message alone, without "note: " in front.
        join: Whether to make one job of the chapter files of each recording, named after the first chapter.
        **options: Options of `stabilize batch`, such as `preset="walk"`. They override `config`; see `with_options`.

    Returns:
        One job per clip, for `batch`.

    Raises:
        InputError: A source is missing, no video was found, or a list cannot be read.
        UsageError: A list is invalid, or two clips have the same output.
    """
    check_keywords("find_jobs", options, Options.__annotations__)
    config_of = per_clip(partial(apply_options, config, options), options.values())
    on_note = None if note is None else lambda message: note(without_label(message))
    return collect_jobs(sources, folder, config_of, note=on_note, join=join)


def per_clip(resolve: Callable[[OpenClock], Config], given: Iterable[object]) -> ConfigOf:
    """Return the settings of each clip. They are resolved for each one only if a `given` value counts its frames."""
    if any(map(is_frame_time, given)):
        return lambda source: resolve(partial(clip_clock, source))
    shared_config = resolve(lambda _: None)
    return lambda _: shared_config


def collect_jobs(
    sources: Sequence[Path], folder: Path, config_of: ConfigOf, *, note: NoteCallback | None, join: bool
) -> list[Job]:
    """Create the jobs of a batch as `find_jobs` does, with settings that may depend on the clip."""
    jobs = _all_jobs(sources, folder, config_of, None, note)
    if _same_target(jobs):
        jobs = _all_jobs(sources, folder, config_of, _shared_folder(jobs), None)
    if clash := _same_target(jobs):
        raise UsageError(
            f"{clash[0].source} and {clash[1].source} would both be written to {clash[0].target}; "
            "rename one, or name the outputs in a list of clips"
        )
    return with_tuned(_join_chapters(jobs, note) if join else jobs, folder)


def _join_chapters(jobs: Sequence[Job], note: NoteCallback | None) -> list[Job]:
    """Merge the jobs of each recording. Chapters that are listed twice, or with other settings or logs, stay apart."""
    counts = Counter(job.source for job in jobs)
    job_of = {job.source: job for job in jobs if counts[job.source] == 1}
    later: dict[Path, tuple[Path, ...]] = {}
    groups = group_chapters(job_of)
    breaks = left_out_among(job_of, groups)
    if note:
        for warning in breaks.values():
            note(warning)
    for group in groups:
        for _, alike in groupby(group, key=lambda file: (job_of[file].config, job_of[file].gyro)):
            first, *rest = alike
            later[first] = tuple(rest)
    merged = {file for rest in later.values() for file in rest}
    joined = (replace(job, later_chapters=later.get(job.source, ())) for job in jobs if job.source not in merged)
    return [
        replace(job, notes=tuple(warning for pair, warning in breaks.items() if set(pair).intersection(job.videos)))
        for job in joined
    ]


def with_tuned(jobs: Sequence[Job], folder: Path) -> list[Job]:
    """The jobs with what was chosen for them on the batch's page, which overrides all other settings."""
    tuned = read_tuned(folder)
    chosen = ((job, tuned.get(output_name(job.target, folder))) for job in jobs)
    return [replace(job, config=with_values(job.config, values)) if values else job for job, values in chosen]


def clips(
    sources: Sequence[Path], folder: Path, config: Config, home: Path | None = None, *, note: NoteCallback | None = None
) -> list[Job]:
    """Like `find_jobs`, but several may have the same output. Results lie in `folder` as the clips do in `home`."""
    return _all_jobs(sources, folder, lambda _: config, home, note)


def _all_jobs(
    sources: Sequence[Path], folder: Path, config_of: ConfigOf, home: Path | None, note: NoteCallback | None
) -> list[Job]:
    jobs = [job for source in sources for job in _jobs(source, folder, config_of, home, note)]
    if not jobs:
        raise InputError(f"no videos in {', '.join(map(str, sources))}")
    return jobs


def _same_target(jobs: Sequence[Job]) -> tuple[Job, Job] | None:
    by_target: dict[Path, Job] = {}
    return next(((other, job) for job in jobs if (other := by_target.setdefault(job.target, job)) is not job), None)


def _shared_folder(jobs: Sequence[Job]) -> Path | None:
    """The folder that all clips are below; None on Windows where they are on several drives."""
    try:
        return Path(os.path.commonpath([os.path.abspath(job.source.parent) for job in jobs]))
    except ValueError:
        return None


def _jobs(
    source: Path, folder: Path, config_of: ConfigOf, home: Path | None, note: NoteCallback | None
) -> Iterator[Job]:
    if source.suffix.lower() == LIST_SUFFIX:
        yield from _listed(source, folder, config_of, home, note)
    elif os.path.isdir(source):  # (Path's own raises OSError where a name is too long)
        folders = list(_folders(source, folder))
        videos = _without_results(source, [video for here in folders for video in videos_in(here)], note)
        image_folders = list(filter(is_sequence_folder, folders))
        if note and videos and image_folders:  # Beside videos, numbered images are usually photos.
            note(notes.image_folders_skipped(image_folders))
        for video in videos or image_folders:
            config = config_of(video)
            yield Job(video, _target(video, home or source, folder, config), config)
    elif os.path.exists(source) or is_pattern(source):
        config = config_of(source)
        yield Job(source, _target(source, home or source.parent, folder, config), config)
    else:
        raise InputError(f"{source}: no such file or folder")


def videos_in(folder: Path) -> list[Path]:
    """Return the videos directly in a folder, in order, except hidden ones."""
    named = (file for file in folder_entries(folder) if file.suffix.lower() in VIDEO_SUFFIXES)
    return [file for file in named if not file.name.startswith(".") and not os.path.isdir(file)]


def videos_below(root: Path, without: Path) -> list[Path]:
    """Return the videos in a folder and below it, except those in the folder `without` and the results of batches."""
    return [video for folder in _folders(root, without) for video in videos_in(folder)]


def _folders(root: Path, without: Path) -> Iterator[Path]:
    """Yield a folder and all below it in order, except hidden ones and the results of batches."""
    for place, folders, names in os.walk(root):
        here = Path(place)
        if LEDGER in names and here != root:
            folders.clear()
            continue
        folders[:] = sorted(f for f in folders if not f.startswith(".") and (here / f).resolve() != without.resolve())
        yield here


def _without_results(root: Path, videos: list[Path], note: NoteCallback | None) -> list[Path]:
    """Leave out the stabilised videos of a published dataset, such as NUS's `0stb.avi`."""
    dataset = recognise_dataset(root, videos)
    skipped = dataset.non_inputs(videos) if dataset else set()
    if dataset and skipped and note:
        note(notes.dataset_videos_skipped(root, dataset.name, len(skipped), min(skipped).relative_to(root)))
    return [video for video in videos if video not in skipped]


def with_rate_of(source: Path, config: Config) -> Config:
    """Return the settings for a clip: `--fps` is the frame rate of images, but that of the output for a video."""
    return with_output_rate(config) if os.path.isfile(source) else config


def _target(video: Path, home: Path, folder: Path, config: Config) -> Path:
    """Where the result of a video goes: it lies in `folder` as that does in `home`."""
    video, home = Path(os.path.abspath(video)), Path(os.path.abspath(home))
    if is_pattern(video) or os.path.isdir(video):  # Images give a video that is named after their folder.
        images = video.parent if is_pattern(video) else video
        video, home = images.with_name(f"{images.name}.mp4"), images.parent if home == images else home
    wanted = folder / os.path.relpath(video, home)
    return wanted.with_suffix(output_suffix(video, config.encode.named_codec))


def _listed(
    path: Path, folder: Path, config_of: ConfigOf, home: Path | None, note: NoteCallback | None
) -> Iterator[Job]:
    with file_errors():
        rows = read_list(path, LIST_BYTES_MAX, "list of clips", [SOURCE])
    if rows is None:
        raise UsageError(f"{path}: the list needs a header row with a column named `{SOURCE}`")
    if note:
        for fence in filter(is_code_fence, rows):
            note(notes.list_fence_skipped(path, fence.line))
    rows = [row for row in rows if not is_code_fence(row)]
    try:
        ignored = ignored_columns(rows)
    except UsageError as error:
        raise UsageError(Message(f"{path}: ", error)) from error
    if note and ignored:
        note(notes.list_columns_ignored(path, ignored, (SOURCE, OUTPUT, GYRO)))
    if len(rows) > 1 and is_summary(rows[-1]):
        last = rows.pop()
        if note:
            note(notes.list_summary_skipped(path, last.line, last.cells[SOURCE]))
    for row in rows:
        try:
            yield _listed_job(row, folder, config_of, home)
        except UsageError as error:
            raise UsageError(Message(f"{path}, line {row.line}: ", error)) from error


def _listed_job(row: Row, folder: Path, config_of: ConfigOf, home: Path | None) -> Job:
    if SOURCE not in row.cells:
        raise UsageError(f"the `{SOURCE}` cell is empty; fill it in, or remove the row")
    with file_errors():
        source, gyro = row.file(SOURCE), row.file(GYRO) if GYRO in row.cells else None
    config = row_config(row, config_of(source))
    output = row.cells.get(OUTPUT)
    target = folder / output if output else _target(source, home or source.parent, folder, config)
    return Job(source, target, config, gyro)
