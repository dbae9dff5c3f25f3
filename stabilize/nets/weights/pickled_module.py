"""Checkpoints that are a whole pickled module: its tensors are taken out, and nothing of its program is looked up."""

from __future__ import annotations

import io
import pickle
import tarfile
import warnings
from collections import OrderedDict
from collections.abc import Iterator, Mapping
from types import SimpleNamespace
from typing import Any

import torch
from torch import Tensor
from torch._utils import _rebuild_parameter, _rebuild_tensor_v2
from torch.serialization import SourceChangeWarning

CALLED = {  # all that a file may have called; what else it names stands for its data only
    ("collections", "OrderedDict"): OrderedDict,
    ("builtins", "set"): set,
    ("torch._utils", "_rebuild_tensor_v2"): _rebuild_tensor_v2,
    ("torch._utils", "_rebuild_parameter"): _rebuild_parameter,
}


class _Held:
    """In place of an object of any class: what it held."""

    dump_patches = False  # PyTorch asks for it where the file has the source of a class

    def __init__(self, *_: Any) -> None:
        self.held: Mapping[str, Any] = {}

    def __setstate__(self, state: Any) -> None:
        self.held = state if isinstance(state, Mapping) else {}


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        return CALLED.get((module, name), _Held)


def module_tensors(data: bytes) -> dict[str, Tensor]:
    """The tensors of a pickled module by the names that its own `state_dict` gives them.

    Raises `pickle.UnpicklingError` and what `torch.load` raises where the file is none.
    """
    if tarfile.is_tarfile(io.BytesIO(data)):
        raise pickle.UnpicklingError("an archive, which would have to be unpacked")
    reader = SimpleNamespace(  # what PyTorch uses of the module `pickle`
        __name__=__name__, Unpickler=_Unpickler, load=lambda file, **options: _Unpickler(file, **options).load()
    )
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", SourceChangeWarning)  # that this is not the authors' program
        content = torch.load(io.BytesIO(data), map_location="cpu", pickle_module=reader, weights_only=False)
    return dict(_named(content, ""))


def _named(module: Any, prefix: str) -> Iterator[tuple[str, Tensor]]:
    if not isinstance(module, _Held):
        raise pickle.UnpicklingError("holds no module")
    for kind in ("_parameters", "_buffers"):
        for name, value in module.held.get(kind, {}).items():
            if isinstance(value, Tensor):
                yield f"{prefix}{name}", value.detach()
    for name, child in module.held.get("_modules", {}).items():
        if child is not None:
            yield from _named(child, f"{prefix}{name}.")
