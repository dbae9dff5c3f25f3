"""Copy a checkpoint into the weights folder, with its hash and a backup of the weights that it replaces.

An `entry` is the catalogue's description of a checkpoint. The *published* file is the one that its authors released.
"""

import hashlib
import io
import itertools
import os
import zipfile
from pathlib import Path

from stabilize.errors import InputError, OutputError, UsageError, file_errors
from stabilize.files import check_files, read_bytes, write_bytes, write_text
from stabilize.nets.weights.availability import weights_name
from stabilize.nets.weights.entries import Bundled, Checkpoint
from stabilize.nets.weights.file_format import MAX_BYTES, ZIP_START
from stabilize.nets.weights.locations import find, folder, hash_file, make_folder
from stabilize.nets.weights.reader import ZIP_ERRORS
from stabilize.nets.weights.safetensors_file import is_safetensors

# The first bytes of a PyTorch checkpoint: a zip archive, or a pickle before PyTorch 1.6.
_CHECKPOINT_STARTS = (ZIP_START, b"\x80")


def store(entry: Checkpoint, file: Path, *, exact: bool) -> str | None:
    """Install a checkpoint from a file or archive, without loading it.

    Returns a description of how it differs from the published file, or None if the known size and hashes match.

    With `exact`, a difference is an InputError and nothing is stored. Raises InputError and OutputError for I/O
    failures. `importing.import_file` also checks that the weights fit their network.
    """
    data = read_source(entry, file)
    difference = entry.difference(data)
    if exact and difference is not None:
        raise InputError(f"{entry.name}: not the published file, so it was not installed: {difference}")
    install(entry, data)
    return difference


def read_source(entry: Checkpoint, file: Path) -> bytes:
    """Return the checkpoint in a file or archive that is to be installed.

    Raises InputError if the file holds no checkpoint. Raises UsageError if the entry is bundled with the package, or if
    the file is itself the destination in the weights folder.
    """
    if isinstance(entry.origin, Bundled):
        own = weights_name(entry.network)
        raise UsageError(f"{entry.name} is part of the package; to override it, import your weights as {own}")
    with file_errors():
        data = _extract_checkpoint(entry, file, read_bytes(file, MAX_BYTES, "checkpoint"))
        known_format = data.startswith(_CHECKPOINT_STARTS) or is_safetensors(data)
        if not known_format and hashlib.sha256(data).hexdigest() != entry.sha256:
            raise InputError(f"{file}: is not a PyTorch checkpoint; check that the download is not a web page")
        target = make_folder() / f"{entry.name}.pth"
        check_files([file], [target, hash_file(target)], overwrite=True)  # both must be writable, and not `file`
    return data


def install(entry: Checkpoint, data: bytes) -> None:
    """Write a checkpoint and its hash. Raises OutputError.

    Earlier weights are replaced. Unless they are the published ones, they are backed up first, because the user may
    have trained them.
    """
    target = make_folder() / f"{entry.name}.pth"
    with file_errors():
        _back_up(entry, target, data)
        write_bytes(target, data, overwrite=True)
        line = f"{hashlib.sha256(data).hexdigest()}  {target.name}\n"  # as sha256sum writes and checks it
        write_text(hash_file(target), line, overwrite=True)


def uninstall(entry: Checkpoint) -> None:
    """Remove a checkpoint and its hash. As in `install`, weights that cannot be fetched again are backed up first.

    Raises UsageError if it is bundled or not installed, and OutputError if the weights folder cannot be changed.
    """
    if isinstance(entry.origin, Bundled):
        raise UsageError(f"{entry.name} is part of the package and cannot be removed")
    file = find(entry)
    if file is None:
        raise UsageError(f"the weights {entry.name} are not installed; `stabilize weights list` shows which are")
    try:
        if file.stat().st_size:  # an empty file holds nothing to keep
            with file_errors():
                _back_up(entry, file)
        file.unlink()
        hash_file(file).unlink(missing_ok=True)
    except OSError as error:
        raise OutputError(f"{error.filename}: cannot be removed ({error.strerror})") from error


def backups(entry: Checkpoint) -> set[Path]:
    """Return the files in which `store` has kept earlier weights of a checkpoint."""
    return set(folder().glob(f"{entry.name}.backup*.pth")) if os.path.isdir(folder()) else set()


def _back_up(entry: Checkpoint, file: Path, replacement: bytes | None = None) -> None:
    """Copy a stored checkpoint to an unused name, unless replacing or removing it loses nothing."""
    if not file.is_file() or (data := read_bytes(file, MAX_BYTES, "checkpoint")) == replacement:
        return
    if entry.has_hash and entry.difference(data) is None:  # can be fetched again
        return
    names = (file.with_name(f"{file.stem}.backup{number}.pth") for number in itertools.count(1))
    write_bytes(next(name for name in names if not os.path.lexists(name)), data)


def _extract_checkpoint(entry: Checkpoint, file: Path, data: bytes) -> bytes:
    """Return the checkpoint inside a downloaded zip archive, or `data` itself if it has no such member.

    A zip file without that member is not an error, because PyTorch's checkpoints are zip files themselves.
    """
    wanted = entry.origin.member
    if wanted is None or not zipfile.is_zipfile(io.BytesIO(data)):
        return data
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            member = next((name for name in archive.namelist() if f"/{name}".endswith(f"/{wanted}")), None)
            if member is None:
                return data
            if archive.getinfo(member).file_size > MAX_BYTES:
                raise InputError(f"{file}: its member {member} is too large to be a checkpoint")
            return archive.read(member)
    except ZIP_ERRORS as error:
        raise InputError(f"{file}: the archive is damaged ({error})") from error
