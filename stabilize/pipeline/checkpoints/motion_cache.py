"""The cache of motion analyses, so that a run with other path or render settings starts at once."""

import logging
import os
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from stabilize.core import Motion
from stabilize.errors import InputError, MotionError, OutputError
from stabilize.motion.sources import CLASSICAL_SOURCES, NETWORKS, is_network_file
from stabilize.pipeline.analysis import analysis_key
from stabilize.runtime.caches import cache_folder
from stabilize.settings.config import Config
from stabilize.storage.motion_file import load_motion, save_motion
from stabilize.video.probe import MediaInfo

logger = logging.getLogger(__name__)

FOLDER_VARIABLE = "STABILIZE_MOTIONS"
DISABLING_VALUES = ("", "off")  # the shells of Windows cannot set an empty value
BYTES_MAX = 1 << 30  # of all files; the least recently used ones are deleted first
OWN_NAME = re.compile(r"[0-9a-f]{32}\.npz")  # the folder may also hold files of the user
CACHED_FLOWS = (*CLASSICAL_SOURCES, *NETWORKS, "auto")  # the code of a plug-in may change unnoticed


def through_cache(
    info: MediaInfo, config: Config, matches: bool, analyse: Callable[[], tuple[Motion, tuple[str, ...]]]
) -> tuple[Motion, tuple[str, ...]]:
    """Return the cached motion, or else call `analyse`, which returns what `analysis.measure` would, and cache that."""
    file = _cache_file(info, config, matches)
    cached = _load(file, config)
    if cached is not None:
        return cached, ()
    motion, warnings = analyse()
    if file != _cache_file(info, config, matches):  # for example, a running training saved its checkpoint again
        logger.info("the analysis is not cached, because an input changed meanwhile")
    elif file is not None and not warnings:  # every run must report them
        with suppress(OutputError, OSError):  # a full disk or a read-only folder does not fail the run
            _store(motion, file)
            logger.debug("the analysis is cached as %s", file)
    elif file is not None:
        logger.info("the analysis is not cached, because it gave warnings")
    return motion, warnings


def load_cached_motion(info: MediaInfo, config: Config, matches: bool = True) -> Motion | None:
    """Return the motion that an earlier run cached, or None."""
    return _load(_cache_file(info, config, matches), config)


def _load(file: Path | None, config: Config) -> Motion | None:
    if file is None:
        logger.info("the motion cache is not used: %s", _why_uncached(config) or "an input is not a readable file")
        return None
    if not os.path.isfile(file):  # False also if the folder cannot be read
        logger.info("motion cache miss: %s has no analysis of this video with these settings", file.parent)
        return None
    with suppress(OSError):  # it may belong to another user
        file.touch()
    try:
        motion = load_motion(file)[0]
    except (MotionError, InputError) as error:
        logger.info("motion cache miss: %s", error)
        return None
    logger.info("motion cache hit: the analysis is read from %s", file)
    return motion


def _why_uncached(config: Config) -> str:
    """Return why the environment or the settings rule out the cache, or "" if they do not."""
    folder = os.environ.get(FOLDER_VARIABLE)
    if folder is not None and folder.strip().lower() in DISABLING_VALUES:
        return f"{FOLDER_VARIABLE} turns it off"
    flow = config.motion.flow
    if flow not in CACHED_FLOWS and not is_network_file(flow):
        return f"the flow method {flow} is a plug-in"
    return ""


def _cache_file(info: MediaInfo, config: Config, matches: bool) -> Path | None:
    """Return the path of this analysis in the cache; None if it is not cached."""
    if _why_uncached(config):
        return None
    try:
        # All videos share the cache, and two of them may have the same fingerprint and modification time.
        key = analysis_key(info, config, matches, os.path.realpath(info.path))
    except (InputError, OSError):  # a device or a pipe
        return None
    return cache_folder("motions", FOLDER_VARIABLE) / f"{key}.npz"


def _store(motion: Motion, file: Path) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    save_motion(motion, file)
    total = 0
    own = (other for other in file.parent.iterdir() if OWN_NAME.fullmatch(other.name))
    for other in sorted(own, key=lambda one: one.stat().st_mtime, reverse=True):
        total += other.stat().st_size
        if total > BYTES_MAX and other != file:
            other.unlink()
