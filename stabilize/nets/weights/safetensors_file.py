"""Read weights in the safetensors format."""

from typing import TYPE_CHECKING

from stabilize.nets.devices import require_package

if TYPE_CHECKING:
    from torch import Tensor


def is_safetensors(data: bytes) -> bool:
    """Return whether the data starts with a header length followed by a JSON header."""
    return data[8:9] == b"{" and int.from_bytes(data[:8], "little") < len(data)


def safetensors_of(data: bytes) -> dict[str, Tensor]:
    """Return the tensors by name. Raises ValueError for a damaged file, and UsageError without the library."""
    require_package("safetensors", "reading a safetensors file")
    from safetensors import SafetensorError
    from safetensors.torch import load

    try:
        return load(data)
    except SafetensorError as error:
        raise ValueError(str(error)) from error
