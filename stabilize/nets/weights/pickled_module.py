"""Read the checkpoints that `weights_only` rejects, without importing or running any code that they hold or name.

Every object other than a tensor or a container becomes an inert placeholder. PyTorch's own allow-list,
`safe_globals`, is not used because it applies to the whole process.
"""

import io
import pickle
import re
import tarfile
import warnings
import zipfile
from collections import OrderedDict
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from types import SimpleNamespace
from typing import Any

import torch
from torch import Tensor
from torch._utils import _rebuild_parameter, _rebuild_tensor, _rebuild_tensor_v2
from torch.serialization import SourceChangeWarning

from stabilize.nets.weights.file_format import MAX_BYTES, ZIP_START, UnreadableError

CALLED: dict[str, Callable[..., Any]] = {  # the only callables that a file may use
    "collections.OrderedDict": OrderedDict,
    "torch._utils._rebuild_tensor": _rebuild_tensor,
    "torch._utils._rebuild_tensor_v2": _rebuild_tensor_v2,
    "torch._utils._rebuild_parameter": _rebuild_parameter,
}
METADATA = {  # what training scripts save beside the weights: a timestamp (Super SloMo), metrics and options
    *("datetime.datetime", "_codecs.encode"),
    *("numpy.dtype", "numpy.core.multiarray.scalar", "numpy._core.multiarray.scalar"),
    "argparse.Namespace",
}
DATA_RECORD = re.compile(r"[^/]*/(data\.pkl|data/\w+|byteorder|(\.data/)?version)")


class _Held:
    """A placeholder for an object of any class, which keeps only its state."""

    dump_patches = False  # PyTorch asks for it where the file has the source of a class
    held: Mapping[str, Any] = {}

    def __init__(self, *_: Any) -> None:
        pass

    def __setstate__(self, state: Any) -> None:
        self.held = state if isinstance(state, Mapping) else {}


class _ModuleUnpickler(pickle._Unpickler):  # the C version allocates as much as a damaged memo index asks for
    def find_class(self, module: str, name: str) -> Any:
        called = CALLED.get(f"{module}.{name}")
        return _Held if called is None else partial(called)  # a wrapper, because a pickle can set attributes on it


class _MetadataUnpickler(_ModuleUnpickler):
    def find_class(self, module: str, name: str) -> Any:
        if (full_name := f"{module}.{name}") not in {*CALLED, *METADATA}:
            raise UnreadableError(f"refers to {full_name[:80]!r}, which could run code, and was not loaded")
        return super().find_class(module, name)


def without_metadata(data: bytes) -> Any:
    """Return a checkpoint's content, with placeholders for the types in METADATA.

    Raises UnreadableError for any other type, or an error of `torch.load`.
    """
    return _load(data, _MetadataUnpickler)


def module_tensors(data: bytes) -> dict[str, Tensor]:
    """Return the state dict of a pickled or TorchScript module. Raises an error of `pickle` or `torch.load`."""
    return dict(_named(_load(data, _ModuleUnpickler), ""))


def _load(data: bytes, unpickler: type[_ModuleUnpickler]) -> Any:
    if data.startswith(ZIP_START):
        data = _data_records(data)
    elif tarfile.is_tarfile(io.BytesIO(data)):
        raise pickle.UnpicklingError("tar archives are not supported")
    reader = SimpleNamespace(  # what PyTorch uses of the module `pickle`
        __name__=__name__, Unpickler=unpickler, load=lambda file, **options: unpickler(file, **options).load()
    )
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", SourceChangeWarning)  # the authors' source code is absent
        return torch.load(io.BytesIO(data), map_location="cpu", pickle_module=reader, weights_only=False)


def _data_records(data: bytes) -> bytes:
    """Copy an archive without its TorchScript, which `torch.load` runs or refuses, depending on its version."""
    copy = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(data)) as source, zipfile.ZipFile(copy, "w") as target:
        records = [record for record in source.infolist() if DATA_RECORD.fullmatch(record.filename)]
        if sum(record.file_size for record in records) > MAX_BYTES:
            raise UnreadableError("is too large to be a checkpoint")
        for record in records:
            target.writestr(record.filename, source.read(record))
    return copy.getvalue()


def _named(module: Any, prefix: str) -> Iterator[tuple[str, Tensor]]:
    if not isinstance(module, _Held):
        raise pickle.UnpicklingError("the file contains no module")
    members = module.held  # TorchScript stores tensors and submodules as plain attributes
    if "_modules" in members:
        members = {**members.get("_parameters", {}), **members.get("_buffers", {}), **members["_modules"]}
    for name, value in members.items():
        if isinstance(value, Tensor):
            yield f"{prefix}{name}", value.detach()
        elif isinstance(value, _Held):
            yield from _named(value, f"{prefix}{name}.")
