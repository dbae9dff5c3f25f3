"""Keys of stored intermediate results: hashes of the input, the settings and the code that a result depends on."""

import hashlib
import os
from collections.abc import Iterator
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

import av
import cv2
import numpy as np

from stabilize import __version__, kernels
from stabilize.files.reading import PathLike
from stabilize.storage.motion_file import fingerprint
from stabilize.video.probe import MediaInfo

CODE = Path(__file__).parents[1]
LIBRARIES = (av, cv2, np)


def result_key(info: MediaInfo, *facts: object) -> str:
    """Return 32 hexadecimal digits that identify a result computed from a video by this code.

    The video counts by its content, not by its path: joined chapters and image sequences are temporary files. `facts`
    are whatever else the result depends on, above all `input_files.fingerprint_inputs`; their `repr` must be the same
    in every process.

    Raises InputError or OSError unless the video is a regular file.
    """
    code = sorted(_code_times(CODE))
    scipy_version = version("scipy")  # most runs do not import SciPy
    versions = __version__, [library.__version__ for library in LIBRARIES], scipy_version, kernels.USED
    frames = file_state(info.path), info.span, info.video
    return hashlib.sha256(repr((frames, facts, code, versions)).encode()).hexdigest()[:32]


def _code_times(folder: PathLike, prefix: str = "") -> Iterator[tuple[str, int]]:
    """Yield the relative name and the modification time of each module. `Path.rglob` takes several times as long."""
    with suppress(PermissionError), os.scandir(folder) as entries:
        for entry in entries:
            if entry.name.endswith((".py", ".so", ".pyd", ".json", "classifier.npz", "policy.npz")):
                yield prefix + entry.name, entry.stat().st_mtime_ns
            elif entry.name != "__pycache__" and entry.is_dir(follow_symlinks=False):
                yield from _code_times(entry.path, f"{prefix}{entry.name}/")


def file_state(file: PathLike) -> object:
    """Return a video's fingerprint and, since that covers only both ends, its modification time."""
    return fingerprint(file), os.stat(file).st_mtime_ns


def network_libraries() -> list[str]:
    """Return the versions of the installed libraries that run networks."""
    versions = []
    for package in ("torch", "onnxruntime"):
        with suppress(PackageNotFoundError):
            versions.append(version(package))
    return versions
