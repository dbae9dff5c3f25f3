"""Motions of earlier runs, so that another try with other settings of the path begins at once.

A motion belongs to a file as it was last changed, the part of it, the settings of the analysis, and the code that made
it: this package's and that of the libraries that decode and measure.
"""

from __future__ import annotations

import hashlib
import os
import re
from contextlib import suppress
from pathlib import Path

import av
import cv2
import numpy as np
import scipy

from stabilize import __version__, kernels
from stabilize.config import Config
from stabilize.core import Motion
from stabilize.errors import InputError, MotionError, OutputError
from stabilize.motion.records import Heard
from stabilize.nets.person_segmentation import people_net
from stabilize.pipeline.analysis import measure, motion_look_ahead
from stabilize.runtime.caches import cache_folder
from stabilize.runtime.progress import StageProgress
from stabilize.storage.input_files import setting_files
from stabilize.storage.motion_file import fingerprint, load_motion, save_motion
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.probe import MediaInfo

FOLDER_VARIABLE = "STABILIZE_MOTIONS"
BYTES_MAX = 1 << 30  # of all files; those that were not used for longest go first
OWN_NAME = re.compile(r"[0-9a-f]{32}\.npz")  # the folder may also hold files of the user
KNOWN = ("klt", "dis")  # flows that depend on nothing but this program
CODE = Path(__file__).parents[1]
LIBRARIES = (av, cv2, np, scipy)


def measure_once(
    source: MediaInfo | OpenInput,
    config: Config,
    progress: StageProgress | None = None,
    matches: bool = True,
    heard: Heard | None = None,
) -> tuple[Motion, tuple[str, ...]]:
    """Like `pipeline.measure`, which is only called where no earlier run has done the same."""
    info = source.info if isinstance(source, OpenInput) else source
    known = kept_motion(info, config, matches)
    if known is not None:
        return known, ()
    motion, notes = measure(source, config, progress, matches, heard)
    file = _file(info, config, matches)
    if file is not None and not notes:  # they are to be said in every run
        with suppress(OutputError, OSError):  # a full disk, a folder that is read-only: then not
            _keep(motion, file)
    return motion, notes


def kept_motion(info: MediaInfo, config: Config, matches: bool = True) -> Motion | None:
    """The motion of an earlier run; None where there is none."""
    file = _file(info, config, matches)
    if file is None or not os.path.isfile(file):  # False also where the folder cannot be read
        return None
    with suppress(OSError):  # of another user, say
        file.touch()
    try:
        return load_motion(file)[0]
    except (MotionError, InputError):
        return None


def _file(info: MediaInfo, config: Config, matches: bool) -> Path | None:
    """Where the motion of this analysis would be; None where nothing is to be kept, or can be known again."""
    if os.environ.get(FOLDER_VARIABLE) == "":
        return None
    if config.motion.flow not in KNOWN:  # nothing says whether a plug-in, or weights, are still the same
        return None
    try:
        source, status = fingerprint(info.path), info.path.stat()
        named = [fingerprint(file) for file in setting_files(config, "motion")]
    except (InputError, OSError):  # a device, a pipe
        return None
    files = [file for file in CODE.rglob("*") if file.suffix in {".py", ".so", ".pyd"}]
    code = sorted((file.relative_to(CODE).as_posix(), file.stat().st_mtime_ns) for file in files)
    code += [(library.__name__, library.__version__) for library in LIBRARIES]
    # The fingerprint knows only both ends of a file: another one may have the same.
    pictures = info.span, info.video.interlacing, info.video.stereo, info.video.geometry
    content = (source, os.path.realpath(info.path), status.st_mtime_ns, pictures)
    means = __version__, code, kernels.USED, people_net() is not None
    facts = (*content, config.motion, named, motion_look_ahead(config), matches, means)
    return cache_folder("motions", FOLDER_VARIABLE) / f"{hashlib.sha256(repr(facts).encode()).hexdigest()[:32]}.npz"


def _keep(motion: Motion, file: Path) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    save_motion(motion, file)
    total = 0
    own = (other for other in file.parent.iterdir() if OWN_NAME.fullmatch(other.name))
    for other in sorted(own, key=lambda one: one.stat().st_mtime, reverse=True):
        total += other.stat().st_size
        if total > BYTES_MAX and other != file:
            other.unlink()
