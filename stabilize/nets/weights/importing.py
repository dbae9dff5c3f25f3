"""Install a user's checkpoint, after checking that its network can use it."""

from pathlib import Path

from stabilize.errors import InputError, UsageError
from stabilize.nets.devices import require_torch
from stabilize.nets.weights import install, read_source
from stabilize.nets.weights.checkpoints import CHECKPOINTS
from stabilize.nets.weights.entries import Checkpoint, Trained
from stabilize.nets.weights.file_format import UnreadableError
from stabilize.nets.weights.reader import read_content, trained_name

PUBLISHED_ONLY = {"people"}  # OpenCV runs this model and does not validate it


def import_file(entry: Checkpoint, file: Path) -> list[str]:
    """Validate and install a checkpoint from a file or archive. Return the warnings and notes for the user.

    A file with the published hash needs no validation. Without PyTorch, published weights are installed unvalidated.

    Raises:
        InputError: The file cannot be loaded or does not fit the network. Nothing is replaced.
        UsageError: PyTorch is missing for weights that the user trained, for which no hash tells a wrong file.
        OutputError: The weights folder cannot be written.
    """
    data = read_source(entry, file)
    difference = entry.difference(data)
    if entry.has_hash and difference is None:
        install(entry, data)
        return []
    for other in CHECKPOINTS:
        if other.name != entry.name and other.has_hash and other.difference(data) is None:
            advice = f"import it under that name: `stabilize weights import {other.name} FILE`"
            raise InputError(f"{file}: is the published {other.name}, not {entry.name}; {advice}")
    messages, trained = [], isinstance(entry.origin, Trained)
    try:
        if entry.network in PUBLISHED_ONLY:
            raise UnreadableError(f"is not the published file ({difference})")
        trained |= _validate(entry, data)
    except UnreadableError as error:
        raise InputError(f"{file}: {error}; it was not installed: {_advice(entry)}") from error
    except UsageError as error:  # a package of the `nets` extra is missing
        if trained:
            raise
        messages.append(f"warning: {file}: was not validated: {error}")
    install(entry, data)
    if trained:
        return []
    if difference is None:
        return [*messages, f"note: {file}: no hash of the published {entry.name} is known to compare it with"]
    return [*messages, f"warning: {file}: not the published {entry.name}: {difference}"]


def _validate(entry: Checkpoint, data: bytes) -> bool:
    """Raise UnreadableError unless the weights fit their network. Return whether `stabilize train` wrote them."""
    require_torch(f"the network {entry.network}")
    from stabilize.nets.validation import check_content

    content = read_content(data, modules=entry.pickled)
    trained_as = trained_name(content)
    if trained_as is not None and trained_as.removesuffix("-own") != entry.network:
        raise UnreadableError(f"is a checkpoint of {trained_as}, not of {entry.name}")
    check_content(entry, content)
    return trained_as is not None


def _advice(entry: Checkpoint) -> str:
    if isinstance(entry.origin, Trained):
        return f"import a file from `stabilize train {entry.origin.words}`"
    return f"check the file and the name, or run `stabilize weights fetch {entry.name}` for the published weights"
