"""Where network weights are stored: in a folder of the user's, or bundled with the package."""

import os
from pathlib import Path

from stabilize.errors import OutputError
from stabilize.nets.weights.checkpoints import CHECKPOINTS
from stabilize.nets.weights.entries import Bundled, Checkpoint
from stabilize.runtime.caches import cache_folder

FOLDER_VARIABLE = "STABILIZE_WEIGHTS"
DOWNLOADS_VARIABLE = "STABILIZE_DOWNLOADS"
MIRROR_VARIABLE = "STABILIZE_WEIGHTS_MIRROR"
BUNDLED_FOLDER = Path(__file__).parent / "bundled"


def folder() -> Path:
    """Return the weights folder: STABILIZE_WEIGHTS, or else one in the user's cache folder."""
    return cache_folder("weights", FOLDER_VARIABLE)


def make_folder() -> Path:
    """Create the weights folder if necessary, and return it. Raises OutputError."""
    path = folder()
    try:
        path.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        message = f"cannot be created ({error.strerror}); set {FOLDER_VARIABLE} to another folder"
        raise OutputError(f"{path}: {message}") from error
    return path


def downloads_allowed() -> bool:
    """Return False if the user has forbidden all downloads."""
    return os.environ.get(DOWNLOADS_VARIABLE, "").strip().lower() not in ("off", "0", "no", "false")


def mirror_url(entry: Checkpoint) -> str | None:
    """Return the address of a checkpoint on the user's mirror, which serves a copy of a weights folder; or None."""
    mirror = os.environ.get(MIRROR_VARIABLE, "").strip().rstrip("/")
    return f"{mirror}/{entry.name}.pth" if mirror else None


def find(entry: Checkpoint) -> Path | None:
    """Return the file of a checkpoint, or None if it is not installed."""
    file = BUNDLED_FOLDER / entry.origin.file if isinstance(entry.origin, Bundled) else folder() / f"{entry.name}.pth"
    return file if os.path.isfile(file) else None  # Path.is_file raises where the folder cannot be read


def stored_files() -> list[Path]:
    """Return the files of all checkpoints that the user has installed."""
    if not os.path.isdir(folder()):  # a shortcut: every run calls this, and most users have no such folder
        return []
    return [file for file in map(find, CHECKPOINTS) if file is not None]


def hash_file(file: Path) -> Path:
    """Return the file in which the SHA-256 hash of a checkpoint is recorded when it is installed."""
    return file.with_name(f"{file.name}.sha256")
