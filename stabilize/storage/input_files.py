"""Which files a run reads. These lists feed `stabilize.files.check_files`, which keeps every output away from them."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from operator import attrgetter
from pathlib import Path

from stabilize.errors import file_errors
from stabilize.files.errors import ReadError
from stabilize.files.images import sequence_at
from stabilize.files.reading import PathLike, local_file
from stabilize.gyro.locations import mars_tables, side_files
from stabilize.settings import RenderConfig
from stabilize.settings.config import Config
from stabilize.settings.regions import SEPARATOR, is_mask, split_regions
from stabilize.settings.values import NETWORK_SUFFIXES
from stabilize.video.chapters.manifest import read_manifest

FILE_SETTINGS: dict[str, Callable[[str], bool]] = {
    "gyro.lens": bool,
    "gyro.ois": lambda value: value != "off",
    "gyro.frame_times": bool,
    "motion.flow": lambda value: value.lower().endswith(NETWORK_SUFFIXES),
    "motion.ignore": is_mask,
    "motion.track_region": is_mask,
    "render.lut": bool,
}
"""Settings that name an input file, each with a test that tells a file from their other values.

A file listed here is never overwritten, reaches the workers of a cluster by its absolute path, and invalidates finished
batch clips when it changes; in the section `motion`, also cached analyses.
"""


def setting_files(config: Config, section: str = "") -> list[Path]:
    """Return the files that the settings name, or those of one section."""
    names = (name for name in FILE_SETTINGS if name.startswith(section))
    files = [file for name in names for value in _values(config, name) for file in _files_of(name, value)]
    if "gyro.frame_times".startswith(section) and (table := config.gyro.frame_times):
        files += [file for file in mars_tables(Path(table)) if file.name != Path(table).name]
    return [*files, *_chain_files(config.render)] if section in ("", "render") else files


def filter_digests(config: RenderConfig) -> list[str]:
    """Return a hash of the LUT and of each file that the filters read. Raises InputError.

    It covers the whole content, because two grades can have the same size, the same ends and the same date.
    """
    files = [] if config.lut is None else [Path(config.lut)]
    files += [file for file in _chain_files(config) if file.stat().st_size]
    return list(map(content_digest, files))


def content_digest(file: Path) -> str:
    """Return the SHA-256 of a whole file. Raises InputError."""
    with file_errors(), local_file(file).open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def _chain_files(config: RenderConfig) -> list[Path]:
    if config.vf is None:
        return []
    from stabilize.rendering.filters.catalogue import chain_files

    return chain_files(config.vf)


def with_absolute_files(config: Config) -> Config:
    """Return the settings with absolute file paths, for a process that runs in another folder."""
    for name, is_file in FILE_SETTINGS.items():
        section, key = name.split(".")
        if values := [os.path.abspath(value) if is_file(value) else value for value in _values(config, name)]:
            config = replace(config, **{section: replace(getattr(config, section), **{key: SEPARATOR.join(values)})})
    return config


def _values(config: Config, name: str) -> list[str]:
    """The value of a setting; regions have several."""
    text = attrgetter(name)(config)
    return split_regions(text) if FILE_SETTINGS[name] is is_mask else [text] if text else []


def _files_of(name: str, value: str) -> tuple[Path, ...]:
    """Return the files that a value of a setting names: none, one, or the images of a sequence of masks."""
    if not FILE_SETTINGS[name](value):
        return ()
    with suppress(ReadError):  # the analysis reports a folder without images
        if FILE_SETTINGS[name] is is_mask and (masks := sequence_at(Path(value))):
            return masks.files
    return (Path(value),)


def clip_files(video: PathLike | None, config: Config, gyro: PathLike | None = None) -> Iterator[PathLike]:
    """Yield a video, the gyroscope log that is given, the logs beside the video, and the files of the settings."""
    if video is not None:
        yield video
        for chapter in read_manifest(video).chapters:
            yield from clip_files(chapter.file, config)
    if gyro is not None or (video is not None and any(side_files(Path(video)))):
        from stabilize.gyro.readers import logs_beside  # imported late: most videos have no log
        from stabilize.gyro.readers.companions import log_files

        for log in (*([] if gyro is None else [gyro]), *([] if video is None else logs_beside(Path(video)))):
            yield from log_files(Path(log))
    yield from setting_files(config)


def run_inputs(video: PathLike | None, config: Config, gyro: PathLike | None = None) -> list[PathLike]:
    """Return all that analysing, solving and rendering a video may read: `clip_files` and `shared_files`."""
    return [*clip_files(video, config, gyro), *shared_files([config])]


def shared_files(configs: Iterable[Config]) -> list[PathLike]:
    """Return the files that runs with these settings select from: stored weights, and folders of lens profiles."""
    from stabilize.gyro.lens.library import folder_profiles
    from stabilize.nets.weights import stored_files

    lenses = {config.gyro.lens for config in configs}
    return [*stored_files(), *(file for lens in lenses for file in folder_profiles(lens))]
