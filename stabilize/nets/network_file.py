"""Load a network directly from a user's checkpoint file, which is not installed in the weights folder."""

from collections.abc import Collection
from pathlib import Path
from typing import Any

from stabilize.errors import InputError, file_errors
from stabilize.files import read_bytes
from stabilize.nets.validation import build_network, check_content
from stabilize.nets.weights.checkpoints import CHECKPOINTS
from stabilize.nets.weights.entries import Checkpoint
from stabilize.nets.weights.file_format import MAX_BYTES, UnreadableError
from stabilize.nets.weights.reader import read_content, state_dict_of, trained_name
from stabilize.nets.weights.state_dict import NonFiniteWeightsError
from stabilize.settings.deprecated import DEPRECATED_NETWORKS


def load_network_file(file: Path, networks: Collection[str]) -> tuple[str, Any]:
    """Return the name of the network that a checkpoint holds, and that network. No code in the file is executed.

    A checkpoint of `stabilize train` names its network. Any other is recognised by the names and shapes of its tensors.
    Raises InputError if the file is unreadable or fits none of `networks`.
    """
    with file_errors():
        data = read_bytes(file, MAX_BYTES, "checkpoint")
    try:
        content = read_content(data)
        entry = _recognise(content, networks)
    except UnreadableError as error:
        raise InputError(f"{file}: {error}") from error
    return entry.network, build_network(entry, lambda name, part=None: state_dict_of(content, part))


def _recognise(content: Any, networks: Collection[str]) -> Checkpoint:
    """Return a catalogue entry of the network that a checkpoint's content fits. Raises UnreadableError."""
    candidates = {entry.network: entry for entry in CHECKPOINTS if entry.network in networks}
    advice = f"give a checkpoint of one of {', '.join(name for name in candidates if name not in DEPRECATED_NETWORKS)}"
    if trained_as := trained_name(content):
        network = trained_as.removesuffix("-own")
        if network not in candidates:
            raise UnreadableError(f"is a checkpoint of {network}; {advice}")
        check_content(candidates[network], content)
        return candidates[network]
    for entry in candidates.values():
        try:
            check_content(entry, content)
        except UnreadableError as error:
            if isinstance(error.__cause__, NonFiniteWeightsError):  # the shapes fit, so this is the right network
                raise
        else:
            return entry
    raise UnreadableError(f"its tensors fit no network that can be used here; {advice}")
