"""The one reader of checkpoint files: safetensors, and PyTorch's legacy, zip and TorchScript formats."""

import io
import lzma
import pickle
import struct
import warnings
import zipfile
import zlib
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from stabilize.nets.devices import torch_for
from stabilize.nets.weights.file_format import UnreadableError
from stabilize.nets.weights.safetensors_file import is_safetensors, safetensors_of

if TYPE_CHECKING:
    from torch import Tensor

ZIP_ERRORS = (zipfile.BadZipFile, zlib.error, lzma.LZMAError, EOFError, RuntimeError, ValueError, OSError)
# What torch raises on files that are no checkpoints, and on pickles that would call a function.
PICKLE_ERRORS = (
    *(pickle.UnpicklingError, struct.error, LookupError, TypeError, AttributeError, AssertionError),
    *(ArithmeticError, MemoryError, ImportError, *ZIP_ERRORS),
)


def read_content(data: bytes, *, modules: bool = False) -> Any:
    """Deserialise a checkpoint on the CPU, without running any code that it holds or names.

    With `modules`, the file may be a whole module, of which the state dict is returned. Raises UnreadableError, and
    UsageError without PyTorch.
    """
    torch = torch_for("a network")
    from stabilize.nets.weights.pickled_module import module_tensors, without_metadata

    try:
        if is_safetensors(data):
            return safetensors_of(data)
        try:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore", UserWarning)  # about the formats that are handled below
                return torch.load(io.BytesIO(data), map_location="cpu", weights_only=True)
        except PICKLE_ERRORS:
            return module_tensors(data) if modules else without_metadata(data)
    except PICKLE_ERRORS as error:
        raise UnreadableError("is not a checkpoint, or is damaged or incomplete") from error


def state_dict_of(content: Any, part: str | None = None) -> dict[str, Tensor]:
    """Return the state dict in a checkpoint's content. Raises UnreadableError if there is none.

    `part` selects one network of a file that holds several; the result is empty if it is absent.
    """
    if part is not None and isinstance(content, Mapping):
        content = content.get(part)
        if content is None or (isinstance(content, Mapping) and not content):
            return {}
    tensors, torch = tensors_of(content), torch_for("a network")
    if not tensors or not all(isinstance(value, torch.Tensor) for value in tensors.values()):
        raise UnreadableError("contains no state dict")
    return tensors


def tensors_of(content: Any) -> dict[str, Any]:
    """Extract the state dict from a checkpoint, where it may be nested beside training metadata."""
    for key in ("state_dict", "model", "params"):
        if isinstance(content, Mapping) and isinstance(content.get(key), Mapping):
            content = content[key]
    if not isinstance(content, Mapping):
        return {}
    return {str(key).removeprefix("module."): value for key, value in content.items()}


def trained_name(content: Any) -> str | None:
    """Return the name of the weights that `stabilize train` recorded in a checkpoint, or None for any other file."""
    training = content.get("training") if isinstance(content, Mapping) else None
    name = training.get("network") if isinstance(training, Mapping) else None
    return name if isinstance(name, str) else None
