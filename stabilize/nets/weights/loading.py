"""Read an installed checkpoint. Only `load` needs PyTorch.

Every read verifies the hash that was recorded at installation. Bundled weights are not verified.
"""

import hashlib
from typing import TYPE_CHECKING

from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files import read_bytes, read_text
from stabilize.nets.weights.availability import installation_advice, path_of
from stabilize.nets.weights.checkpoints import checkpoint
from stabilize.nets.weights.entries import Bundled, Checkpoint
from stabilize.nets.weights.file_format import MAX_BYTES, UnreadableError
from stabilize.nets.weights.locations import hash_file
from stabilize.nets.weights.reader import read_content, state_dict_of

if TYPE_CHECKING:
    from torch import Tensor

_HASH_LINE_BYTES = 1024  # size limit of a hash file, which holds one line in the format of sha256sum


def read(name: str) -> bytes:
    """Return the bytes of a checkpoint. Raises UsageError if it is missing, and InputError if it was modified."""
    file, entry = path_of(name), checkpoint(name)
    with file_errors():
        data = read_bytes(file, MAX_BYTES, "checkpoint")
        if isinstance(entry.origin, Bundled):
            return data
        record = hash_file(file)
        recorded_words = read_text(record, _HASH_LINE_BYTES, "hash").split() if record.is_file() else []
    if recorded_words[:1] != [hashlib.sha256(data).hexdigest()]:
        raise InputError(f"{file}: damaged or changed since it was installed: {installation_advice(entry)}")
    return data


def has_published_file(entry: Checkpoint) -> bool:
    """Return whether the installed checkpoint is intact, and is the file that its authors released."""
    try:
        return entry.difference(read(entry.name)) is None
    except (InputError, UsageError):
        return False


def load(name: str, part: str | None = None) -> dict[str, Tensor]:
    """Load the state dict of a checkpoint on the CPU. No code in the file is executed.

    The prefix `module.`, which PyTorch's `DataParallel` adds, is removed from the keys. If the catalogue marks the
    checkpoint as `pickled`, the file may hold a whole module instead of a state dict.

    `part` selects one network of a file that holds several; the result is empty if it is absent. Raises UsageError if
    the checkpoint or PyTorch is missing, and InputError if the file was modified or is not a checkpoint.
    """
    entry = checkpoint(name)
    try:
        return state_dict_of(read_content(read(name), modules=entry.pickled), part)
    except UnreadableError as error:
        raise InputError(f"{path_of(name)}: {error}: {installation_advice(entry)}") from error
