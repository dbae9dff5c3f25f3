"""Which files a run reads. These lists feed `localfiles.check_files`, which keeps every output away from them."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import replace
from operator import attrgetter
from pathlib import Path

from localfiles.reading import PathLike
from stabilize.config import Config

FILE_SETTINGS = {
    "gyro.lens": "",
    "motion.flow": ".onnx",
}
"""Settings that name an input file, each with the suffix that tells a file from their other values ("": any value).

A file listed here is never overwritten, reaches the workers of a cluster by its absolute path, and invalidates finished
batch clips when it changes; in the section `motion`, also cached analyses.
"""


def setting_files(config: Config) -> dict[str, Path]:
    """Return the files that the settings name, by the full name of the setting."""
    values = {name: attrgetter(name)(config) for name in FILE_SETTINGS}
    return {name: Path(text) for name, text in values.items() if text and text.lower().endswith(FILE_SETTINGS[name])}


def with_absolute_files(config: Config) -> Config:
    """Return the settings for a process that runs in another folder."""
    for name, file in setting_files(config).items():
        section, key = name.split(".")
        config = replace(config, **{section: replace(getattr(config, section), **{key: os.path.abspath(file)})})
    return config


def clip_files(video: PathLike | None, config: Config, gyro: PathLike | None = None) -> Iterator[PathLike]:
    """Yield a video, the gyroscope log that is given, the logs beside the video, and the files of the settings."""
    from gyro.readers import logs_beside
    from gyro.readers.companions import log_files

    if video is not None:
        yield video
    for log in (*([] if gyro is None else [gyro]), *([] if video is None else logs_beside(Path(video)))):
        yield from log_files(Path(log))
    yield from setting_files(config).values()


def run_inputs(video: PathLike | None, config: Config, gyro: PathLike | None = None) -> list[PathLike]:
    """Return all that analysing, solving and rendering a video may read: `clip_files`, and the stored weights."""
    from stabilize.nets.weights import stored_files

    return [*clip_files(video, config, gyro), *stored_files()]
