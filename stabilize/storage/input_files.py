"""Which files a run reads, and their fingerprint.

Each file belongs to a section of the settings, so that a result depends only on the files of the sections that it uses.
The motion cache, the checkpoints and batches recognise their inputs by `fingerprint_inputs`. `run_inputs` adds the
files that a run only might read, for `stabilize.files.check_files`, which keeps every output away from them.
"""

import hashlib
import os
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict, fields, replace
from functools import lru_cache
from operator import attrgetter
from pathlib import Path

from stabilize.errors import UsageError
from stabilize.files.errors import ReadError
from stabilize.files.fingerprints import size_and_hash
from stabilize.files.images import sequence_at
from stabilize.files.reading import PathLike, local_file
from stabilize.gyro.errors import GyroError
from stabilize.gyro.locations import mars_tables, side_files
from stabilize.settings.config import Config
from stabilize.settings.regions import SEPARATOR, VIDEO_SUFFIXES, is_mask, split_regions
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

A file listed here is never overwritten, reaches the workers of a cluster by its absolute path, and is part of the
fingerprint of its section.
"""
CAMERA_SUFFIXES = (*VIDEO_SUFFIXES, ".insv", ".lrv", ".360", ".mts", ".m2ts", ".braw")  # videos that may hold a log
SETTLING_S = 2.0  # the coarsest resolution of a file's times, which is that of FAT
SECTIONS = tuple(section.name for section in fields(Config))


def fingerprint_inputs(
    config: Config, sections: Sequence[str] = SECTIONS, videos: Sequence[Path] = (), gyro: PathLike | None = None
) -> str:
    """Return a hash of some sections of the settings, and of the whole content of their `files_read`.

    The path of a file does not count. Its name counts only if the file is found by it, like the companion of a log or
    an image of a sequence. A file that cannot be read counts as missing, and is reported by the stage that needs it.

    The `videos` only lead to their logs. They are too large to be hashed whole, so the caller adds their fingerprints.
    """
    settings = {section: asdict(getattr(config, section)) for section in sections}
    settings.get("encode", {}).pop("overwrite", None)  # it does not change the result
    named: set[Path] = set()
    for name, is_file in FILE_SETTINGS.items():
        section, key = name.split(".")
        if section in settings:
            values = _values(config, name)
            named.update(map(Path, filter(is_file, values)))
            settings[section][key] = ["file" if is_file(value) else value for value in values]
    contents = [
        (section, "" if file in named else file.name, _hash_content(file, is_log=section == "gyro"))
        for section in sections
        for file in files_read(config, section, videos, gyro)
    ]
    return hashlib.sha256(repr((settings, contents)).encode()).hexdigest()


def _hash_content(file: Path, *, is_log: bool) -> str | None:
    """Return the SHA-256 of a file, or None if it is not a readable, regular file."""
    with suppress(ReadError, OSError, ValueError):
        if is_log and file.suffix.lower() in CAMERA_SUFFIXES:  # another input video, such as the original of a proxy
            return size_and_hash(file)[1]
        state = local_file(file, may_be_empty=True).stat()
        # Another edit within the resolution of the file system's clock would leave the times of a new file unchanged.
        is_settled = time.time() - max(state.st_mtime, state.st_ctime) > SETTLING_S
        hash_file = _hash_file if is_settled else _hash_file.__wrapped__
        return hash_file(file.absolute(), (state.st_ino, state.st_size, state.st_mtime_ns, state.st_ctime_ns))
    return None


@lru_cache(maxsize=1 << 15)  # The clips of a batch share weights, and folders with thousands of lens profiles.
def _hash_file(file: Path, _state: tuple[int, ...]) -> str:
    with file.open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest()


def files_read(config: Config, section: str, videos: Sequence[Path] = (), gyro: PathLike | None = None) -> list[Path]:
    """Return the files that a run reads for one section of its settings, except for the `videos` themselves."""
    files = [*setting_files(config, section), *installed_weights(networks_of(config, section))]
    if section in ("motion", "render"):  # both use the person segmentation if it is installed
        files += installed_weights(["people"])
    if section == "gyro":
        files += [*gyro_files(config, videos, gyro), *lens_profiles(config.gyro.lens)]
    return files


def setting_files(config: Config, section: str = "") -> list[Path]:
    """Return the files that the settings name, or those of one section."""
    names = (name for name in FILE_SETTINGS if name.startswith(section))
    files = [file for name in names for value in _values(config, name) for file in _files_of(name, value)]
    if section in ("", "gyro") and (table := config.gyro.frame_times):
        files += [file for file in mars_tables(Path(table)) if file.name != Path(table).name]
    if section in ("", "render") and config.render.vf is not None:
        from stabilize.rendering.filters.catalogue import chain_files

        files += chain_files(config.render.vf)
    return files


def gyro_files(config: Config, videos: Sequence[Path], gyro: PathLike | None) -> list[Path]:
    """Return the files of the given gyro log, or else those of the logs beside the videos."""
    if config.gyro.use == "off":
        return []
    if gyro is None:
        return [file for video in videos for file in _log_files_beside(video)]
    from stabilize.gyro.readers.companions import log_files
    from stabilize.gyro.readers.folders import select_log

    with suppress(GyroError):  # the run reports a folder without a log for its video
        gyro = select_log(Path(gyro), videos[0]) if os.path.isdir(gyro) else gyro
    return list(log_files(Path(gyro)))


def _log_files_beside(video: Path) -> Iterator[Path]:
    """Yield the files of the logs beside a video, or beside the chapters from which it was joined."""
    for chapter in read_manifest(video).chapters:
        yield from _log_files_beside(Path(chapter.file))
    if any(side_files(video)):
        from stabilize.gyro.readers import logs_beside  # imported late: most videos have no log
        from stabilize.gyro.readers.companions import log_files

        for log in logs_beside(video):
            yield from log_files(log)


def lens_profiles(lens: Path | str | None) -> list[Path]:
    """Return the profiles in the given or the default folder of lenses; none for a single file."""
    from stabilize.gyro.lens.library import folder_profiles

    return folder_profiles(lens)


def networks_of(config: Config, section: str) -> list[str]:
    """Return the networks that one section of the settings selects."""
    from stabilize.motion import sources  # imported late: the commands check their files before they need these
    from stabilize.path import solvers

    names: list[str | None] = []
    if section == "motion":
        flow = sources.flow_in_use(config.motion.flow)
        names = [sources.FALLBACK_NETWORK if flow == "auto" else flow if flow in sources.NETWORKS else None]
    elif section == "path":
        names = [solvers.NETWORKS.get(config.path.solver)]
    elif section == "render":
        render = config.render
        interpolator = render.between if render.between != "flow" and render.has_new_pictures else None
        names = [render.fill_net, render.restore, interpolator]
    return [name for name in names if name]


def installed_weights(networks: Iterable[str]) -> Iterator[Path]:
    """Yield the files from which these networks are loaded, as far as they are installed."""
    from stabilize.nets.weights import path_of, weights_for
    from stabilize.nets.weights.checkpoints import parts_of

    for network in networks:
        for part in parts_of(network):
            with suppress(UsageError):
                yield path_of(weights_for(part))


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
        yield from (chapter.file for chapter in read_manifest(video).chapters)
        yield from _log_files_beside(Path(video))
    if gyro is not None:
        from stabilize.gyro.readers.companions import log_files

        yield from log_files(Path(gyro))
    yield from setting_files(config)


def run_inputs(video: PathLike | None, config: Config, gyro: PathLike | None = None) -> list[PathLike]:
    """Return all that analysing, solving and rendering a video may read: `clip_files` and `shared_files`."""
    return [*clip_files(video, config, gyro), *shared_files([config])]


def shared_files(configs: Iterable[Config]) -> list[PathLike]:
    """Return the files that runs with these settings select from: stored weights, and folders of lens profiles."""
    from stabilize.nets.weights import stored_files

    lenses = {config.gyro.lens for config in configs}
    return [*stored_files(), *(file for lens in lenses for file in lens_profiles(lens))]
