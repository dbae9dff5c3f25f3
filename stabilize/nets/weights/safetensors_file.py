"""Weights as model hubs have them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from stabilize.nets.devices import require_package

if TYPE_CHECKING:
    from torch import Tensor


def is_safetensors(data: bytes) -> bool:
    """Whether a file begins with the length of a header in JSON, and that."""
    return data[8:9] == b"{" and int.from_bytes(data[:8], "little") < len(data)


def safetensors_of(data: bytes) -> dict[str, Tensor]:
    """The tensors by name. Raises ValueError if the file is damaged, UsageError without the library."""
    require_package("safetensors", "a file of safetensors", "nets")
    from safetensors import SafetensorError
    from safetensors.torch import load

    try:
        return load(data)
    except SafetensorError as error:
        raise ValueError(str(error)) from error
