"""Estimate a network's time and memory by running it on small images."""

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
MEMORY_BYTES = 3e9  # CPU budget: fixed, so that tiles and output are the same on all machines
BEYOND_TENSORS = 2.0  # process memory over tensor memory, due to copies in layers (benchmarks.networks.frames)


@dataclass(frozen=True, slots=True)
class Cost:
    """The cost of one frame."""

    seconds: float
    memory_bytes: float
    """In addition to the program's own memory."""
    tiles: int = 1


def allowed_bytes(device: torch.device) -> float:
    """Return the memory budget of a network. Raises UsageError if `MEMORY_VARIABLE` is not a valid size."""
    if not (text := os.environ.get(MEMORY_VARIABLE)):
        return torch.cuda.mem_get_info(device)[1] / 2 if device.type == "cuda" else MEMORY_BYTES
    try:
        size = 1e9 * float(text)
    except ValueError:
        size = 0.0
    if not 0 < size < math.inf:
        raise UsageError(f"{MEMORY_VARIABLE}={text}: give a network's memory limit in GB, such as 1.5")
    return size


def memory_of(work: Callable[[], object]) -> float:
    """Estimate the peak memory of a call, in bytes."""
    with _Tensors() as tensors:
        work()
    return BEYOND_TENSORS * tensors.most_bytes


def seconds_of(work: Callable[[], object]) -> float:
    """Time a call after one warm-up run."""
    work()
    start_s = perf_counter()
    work()
    return perf_counter() - start_s


class _Tensors(TorchFunctionMode):
    """Tracks the peak size of the live tensors that this thread creates."""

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
