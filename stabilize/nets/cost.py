"""What a network takes of time and memory, found by running it on small pictures."""

from __future__ import annotations

import math
import os
import weakref
from collections.abc import Callable
from dataclasses import dataclass
from time import perf_counter
from typing import Any

import torch
from torch.overrides import TorchFunctionMode

from stabilize.errors import UsageError

MEMORY_VARIABLE = "STABILIZE_NETWORK_GB"
MEMORY_BYTES = 3e9  # on a CPU: the same on all machines, and so are tiles and output
BEYOND_TENSORS = 2.0  # memory of a process over that of its tensors: copies within layers (benchmarks.picture_networks)


@dataclass(frozen=True, slots=True)
class Cost:
    """Of one picture."""

    seconds: float
    memory_bytes: float
    """Beyond that of the program."""
    tiles: int = 1


def allowed_bytes(device: torch.device) -> float:
    """What a network may take at once. Raises UsageError if the variable that says so is no size."""
    if not (text := os.environ.get(MEMORY_VARIABLE)):
        return torch.cuda.mem_get_info(device)[1] / 2 if device.type == "cuda" else MEMORY_BYTES
    try:
        size = 1e9 * float(text)
    except ValueError:
        size = 0.0
    if not 0 < size < math.inf:
        raise UsageError(f"{MEMORY_VARIABLE}={text}: give the gigabytes that a network may take, as 1.5")
    return size


def memory_of(work: Callable[[], object]) -> float:
    """About the most bytes that it takes at a time."""
    with _Tensors() as tensors:
        work()
    return BEYOND_TENSORS * tensors.most_bytes


def seconds_of(work: Callable[[], object]) -> float:
    """The time that it takes once it has run before."""
    work()
    start_s = perf_counter()
    work()
    return perf_counter() - start_s


class _Tensors(TorchFunctionMode):
    """Counts the bytes of the tensors that this thread makes, while they live."""

    def __init__(self) -> None:
        super().__init__()
        self.most_bytes = 0
        self._living: weakref.WeakValueDictionary[int, Any] = weakref.WeakValueDictionary()

    def __torch_function__(self, func: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        made = func(*args, **(kwargs or {}))
        if isinstance(made, torch.Tensor):
            storage = made.untyped_storage()
            self._living[storage.data_ptr()] = storage
            self.most_bytes = max(self.most_bytes, sum(one.nbytes() for one in self._living.values()))
        return made
