"""The local store of network weights: a folder of checkpoints, each with a hash that is verified on every use.

Bundled weights are read from the package instead. Only `load` needs PyTorch.
"""

from __future__ import annotations

import hashlib
import io
import itertools
import os
import zipfile
from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.errors import InputError, OutputError, UsageError, file_errors
from stabilize.nets.devices import device_of, require_torch
from stabilize.nets.weights.checkpoints import BUNDLED, CHECKPOINTS, checkpoint, parts_of
from stabilize.nets.weights.entries import Bundled, Checkpoint, Page, Trained
from stabilize.nets.weights.file_format import MAX_BYTES as MAX_BYTES
from stabilize.nets.weights.file_format import ZIP_START, UnreadableError
from stabilize.nets.weights.reader import ZIP_ERRORS, read_content, state_dict_of
from stabilize.nets.weights.reader import tensors_of as tensors_of
from stabilize.nets.weights.safetensors_file import is_safetensors
from stabilize.runtime.caches import cache_folder
from stabilize.settings import Device
from stabilize_system import check_files, read_bytes, read_text, write_bytes, write_text

if TYPE_CHECKING:
    from torch import Tensor

FOLDER_VARIABLE = "STABILIZE_WEIGHTS"
BUNDLED_FOLDER = Path(__file__).parent / "bundled"
_HASH_LINE_BYTES = 1024
_CHECKPOINT_STARTS = (ZIP_START, b"\x80")  # a zip archive, and before PyTorch 1.6 a pickle


def folder() -> Path:
    """Return the weights folder: STABILIZE_WEIGHTS, or else one in the user's cache folder."""
    return cache_folder("weights", FOLDER_VARIABLE)


def make_folder() -> Path:
    """Create the weights folder if necessary, and return it. Raises OutputError."""
    home = folder()
    try:
        home.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        message = f"cannot be created ({error.strerror}); set {FOLDER_VARIABLE} to another folder"
        raise OutputError(f"{home}: {message}") from error
    return home


def find(entry: Checkpoint) -> Path | None:
    """Return the file of a checkpoint, or None if it is not installed."""
    file = BUNDLED_FOLDER / entry.origin.file if isinstance(entry.origin, Bundled) else folder() / f"{entry.name}.pth"
    return file if os.path.isfile(file) else None  # Path.is_file raises where the folder cannot be read


def stored_files() -> list[Path]:
    """Return the files of all installed checkpoints."""
    if not os.path.isdir(folder()):  # as for most users; every run asks
        return []
    return [file for file in map(find, CHECKPOINTS) if file is not None]


def path_of(name: str) -> Path:
    """Return the file of a checkpoint. Raises UsageError, with installation commands, if it is missing."""
    entry = checkpoint(name)
    file = find(entry)
    if file is None:
        raise UsageError(f"the weights {name} are not installed: {_advice(entry)}")
    return file


def weights_for(network: str) -> str:
    """Return the name of a network's checkpoint: the user's own, else the first installed one, else the bundled one.

    Raises UsageError, with installation commands, if none is installed.
    """
    fitting = [entry for entry in (*CHECKPOINTS, *BUNDLED) if entry.network == network]
    for entry in sorted(fitting, key=lambda one: not isinstance(one.origin, Trained)):
        if find(entry) is not None:
            return entry.name
    raise UsageError(f"no weights for the network {network} are installed: {_advice(fitting[0])}")


def require_weights(network: str) -> None:
    """Raise UsageError, with installation commands, if any weights that a network needs are missing."""
    for part in parts_of(network):
        weights_for(part)


def require_network(network: str, device: Device) -> None:
    """Raise UsageError, with advice, unless PyTorch, the network's weights and the device are all available."""
    require_torch(f"the network {network}")
    require_weights(network)
    device_of(device)


def _advice(entry: Checkpoint) -> str:
    if isinstance(entry.origin, Bundled):
        return "they are part of the package, so reinstall it"
    if isinstance(entry.origin, Page | Trained):
        return by_hand(entry, entry.origin)
    own = f"import a local file: `stabilize weights import {entry.name} FILE`"
    return f"run `stabilize weights fetch {entry.name}`, or {own}"


def by_hand(entry: Checkpoint, origin: Page | Trained) -> str:
    """Return instructions for obtaining weights that cannot be downloaded automatically."""
    then = f"then run `stabilize weights import {entry.name} FILE`"
    if isinstance(origin, Trained) and (bundled := [one.name for one in BUNDLED if one.network == entry.network]):
        own = f"to use your own, run `stabilize train {origin.words} -o FILE`"
        return f"the network works without them, because {bundled[0]} comes with the package; {own}, {then}"
    if isinstance(origin, Trained):
        return f"train them with `stabilize train {origin.words} -o FILE`, {then}"
    extract = f", extract {origin.member}" if origin.unpack else ""
    return f"download {origin.file or 'the file'} from {origin.url} in a browser{extract}, {then}"


def store(entry: Checkpoint, file: Path, *, exact: bool) -> str | None:
    """Install a checkpoint from a file or archive, without loading it. Return how it differs from the published file.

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

    Raises InputError if it holds none, and UsageError if installing it would overwrite it or bundled weights.
    """
    if isinstance(entry.origin, Bundled):
        own = weights_name(entry.network)
        raise UsageError(f"{entry.name} is part of the package; to override it, import your weights as {own}")
    with file_errors():
        data = _extract(entry, file, read_bytes(file, MAX_BYTES, "checkpoint"))
        known_format = data.startswith(_CHECKPOINT_STARTS) or is_safetensors(data)
        if not known_format and hashlib.sha256(data).hexdigest() != entry.sha256:
            raise InputError(f"{file}: is not a PyTorch checkpoint; check that the download is not a web page")
        target = make_folder() / f"{entry.name}.pth"
        check_files([file], [target, _hash_file(target)], overwrite=True)
    return data


def install(entry: Checkpoint, data: bytes) -> None:
    """Write a checkpoint and its hash. Raises OutputError.

    Earlier weights are replaced, with a backup unless they are the published ones, because they may be trained.
    """
    target = make_folder() / f"{entry.name}.pth"
    with file_errors():
        _back_up(entry, target, data)
        write_bytes(target, data, overwrite=True)
        line = f"{hashlib.sha256(data).hexdigest()}  {target.name}\n"  # as sha256sum writes and checks it
        write_text(_hash_file(target), line, overwrite=True)


def weights_name(network: str) -> str:
    """Return the name under which users import the weights that they trained for a network."""
    own = (entry.name for entry in CHECKPOINTS if entry.network == network and isinstance(entry.origin, Trained))
    return next(own, network)


def backups(entry: Checkpoint) -> set[Path]:
    """Return the files in which `store` has kept earlier weights of a checkpoint."""
    return set(folder().glob(f"{entry.name}.backup*.pth")) if os.path.isdir(folder()) else set()


def _back_up(entry: Checkpoint, file: Path, replacement: bytes) -> None:
    """Copy a stored checkpoint to an unused name, unless replacing it loses nothing."""
    if not file.is_file() or (data := read_bytes(file, MAX_BYTES, "checkpoint")) == replacement:
        return
    if entry.has_hash and entry.difference(data) is None:  # can be fetched again
        return
    names = (file.with_name(f"{file.stem}.backup{number}.pth") for number in itertools.count(1))
    write_bytes(next(name for name in names if not os.path.lexists(name)), data)


def _extract(entry: Checkpoint, file: Path, data: bytes) -> bytes:
    """Return the checkpoint in its archive, or `data` if that is no such archive. New checkpoints are zip files too."""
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


def _hash_file(file: Path) -> Path:
    return file.with_name(f"{file.name}.sha256")


def read(name: str) -> bytes:
    """Return the bytes of a checkpoint. Raises UsageError if it is missing, and InputError if it was modified."""
    file, entry = path_of(name), checkpoint(name)
    with file_errors():
        data = read_bytes(file, MAX_BYTES, "checkpoint")
        if isinstance(entry.origin, Bundled):
            return data
        stored = _hash_file(file)
        known = read_text(stored, _HASH_LINE_BYTES, "hash").split() if stored.is_file() else []
    if known[:1] != [hashlib.sha256(data).hexdigest()]:
        raise InputError(f"{file}: damaged or changed since it was installed: {_advice(entry)}")
    return data


def is_here(entry: Checkpoint) -> bool:
    """Return whether the published file is installed and intact."""
    try:
        return entry.difference(read(entry.name)) is None
    except (InputError, UsageError):
        return False


def load(name: str, part: str | None = None) -> dict[str, Tensor]:
    """Load the state dict of a checkpoint on the CPU, without the `module.` prefix. No code in the file is executed.

    `part` selects one network of a file that holds several; the result is empty if it is absent. Raises UsageError if
    the checkpoint or PyTorch is missing, and InputError if the file was modified or is not a checkpoint.
    """
    entry = checkpoint(name)
    try:
        return state_dict_of(read_content(read(name), modules=entry.pickled), part)
    except UnreadableError as error:
        raise InputError(f"{path_of(name)}: {error}: {_advice(entry)}") from error
