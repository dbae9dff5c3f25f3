"""Which files a run reads. These lists feed `stabilize.files.check_files`, which keeps every output away from them."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterable, Iterator
from dataclasses import replace
from operator import attrgetter
from pathlib import Path

from stabilize.errors import file_errors
from stabilize.files.reading import PathLike, local_file
from stabilize.gyro.locations import mars_tables, side_files
from stabilize.settings import RenderConfig
from stabilize.settings.config import Config
from stabilize.settings.regions import IMAGE_SUFFIXES, SEPARATOR, split_regions
from stabilize.settings.values import NETWORK_SUFFIXES
from stabilize.video.chapters.manifest import read_manifest

FILE_SETTINGS: dict[str, str | tuple[str, ...]] = {
    "gyro.lens": "",
    "gyro.ois": "",
    "gyro.frame_times": "",
    "motion.flow": NETWORK_SUFFIXES,
    "motion.ignore": IMAGE_SUFFIXES,
    "motion.track_region": IMAGE_SUFFIXES,
    "render.lut": "",
}
"""Settings that name an input file, each with the suffix that tells a file from their other values ("": any value).

A file listed here is never overwritten, reaches the workers of a cluster by its absolute path, and invalidates finished
batch clips when it changes; in the section `motion`, also cached analyses.
"""


def setting_files(config: Config, section: str = "") -> list[Path]:
    """Return the files that the settings name, or those of one section."""
    names = (name for name in FILE_SETTINGS if name.startswith(section))
    files = [Path(value) for name in names for value in _values(config, name) if _is_file(name, value)]
    if "gyro.frame_times".startswith(section) and (table := config.gyro.frame_times):
        files += [file for file in mars_tables(Path(table)) if file.name != Path(table).name]
    return [*files, *_chain_files(config.render)] if section in ("", "render") else files


def filter_digests(config: RenderConfig) -> list[str]:
    """Return a hash of the LUT and of each file that the filters read. Raises InputError.

    It covers the whole content, because two grades can have the same size, the same ends and the same date.
    """
    files = [] if config.lut is None else [Path(config.lut)]
    files += [file for file in _chain_files(config) if file.stat().st_size]
    digests = []
    for file in files:
        with file_errors(), local_file(file).open("rb") as stream:
            digests.append(hashlib.file_digest(stream, "sha256").hexdigest())
    return digests


def _chain_files(config: RenderConfig) -> list[Path]:
    if config.vf is None:
        return []
    from stabilize.rendering.filters.catalogue import chain_files

    return chain_files(config.vf)


def with_absolute_files(config: Config) -> Config:
    """Return the settings with absolute file paths, for a process that runs in another folder."""
    for name in FILE_SETTINGS:
        section, key = name.split(".")
        if values := [os.path.abspath(value) if _is_file(name, value) else value for value in _values(config, name)]:
            config = replace(config, **{section: replace(getattr(config, section), **{key: SEPARATOR.join(values)})})
    return config


def _values(config: Config, name: str) -> list[str]:
    """The value of a setting; regions have several."""
    text = attrgetter(name)(config)
    return split_regions(text) if FILE_SETTINGS[name] is IMAGE_SUFFIXES else [text] if text else []


def _is_file(name: str, value: str) -> bool:
    if (name, value) == ("gyro.ois", "off"):
        return False
    return value.lower().endswith(FILE_SETTINGS[name])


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
