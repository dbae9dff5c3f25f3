"""Checks for optional packages, PyTorch device selection, and the identity of a distributed process."""

import os
import re
import sys
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from importlib.util import find_spec
from threading import RLock
from typing import Any

from stabilize.errors import UsageError
from stabilize.settings import Device
from stabilize.terminal.installing import install_command

WINDOWS_CUDA_ADVICE = (
    "PyPI's PyTorch for Windows has no CUDA: uninstall it, and install a CUDA build with the command from "
    "https://pytorch.org/get-started/locally/"
)
# On Metal, `grid_sample` has border padding and bicubic interpolation from the first, and a gradient from the second.
MPS_TORCH_MIN, MPS_TRAINING_TORCH_MIN = (2, 11), (2, 13)
NETWORK_PACKAGES = ("torch", "safetensors", "kornia")  # the `nets` extra
_MPS_LOCK = RLock()


def require_torch(purpose: str) -> None:
    """Raise UsageError unless PyTorch and the other libraries of the networks are installed. None is imported."""
    _require(NETWORK_PACKAGES, purpose)


def require_package(name: str, purpose: str) -> None:
    """Raise UsageError, with the command that installs it, if an optional package is missing."""
    _require((name,), purpose)


def _require(packages: tuple[str, ...], purpose: str) -> None:
    if missing := [name for name in packages if find_spec(name) is None]:
        needed = "PyTorch" if "torch" in missing else " and ".join(missing)
        raise UsageError(f"{purpose} needs {needed}: {install_command(*missing)}")


def torch_for(purpose: str) -> Any:
    """Import and return PyTorch. Raises UsageError if it is not installed."""
    require_package("torch", purpose)
    import torch

    return torch


def device_of(name: Device, *, training: bool = False) -> Any:
    """Return the torch device for a setting. Raises UsageError if it is unavailable, or PyTorch too old for it."""
    torch = torch_for(f"the device {name}")
    there = {"cpu": True, "cuda": torch.cuda.is_available(), "mps": torch.backends.mps.is_available()}
    if name == "auto":
        return torch.device("cuda" if there["cuda"] else "cpu")
    if not there[name]:
        names = ", ".join(device for device, usable in there.items() if usable)
        lacks_cuda = name == "cuda" and sys.platform == "win32" and torch.version.cuda is None
        advice = f". {WINDOWS_CUDA_ADVICE}" if lacks_cuda else ""
        raise UsageError(f"the PyTorch device {name!r} is not available; available devices: {names}{advice}")
    needed = MPS_TRAINING_TORCH_MIN if training else MPS_TORCH_MIN
    if name == "mps" and tuple(map(int, re.findall(r"\d+", torch.__version__)[:2])) < needed:
        raise UsageError(
            f"the device 'mps' needs PyTorch {needed[0]}.{needed[1]} or later{' for training' * training}, and "
            f"{torch.__version__} is installed: upgrade PyTorch, or use the device 'cpu'"
        )
    return torch.device(name)


def device_lock(device: Any) -> AbstractContextManager[object]:
    """Return the context for work on a torch device. All threads share Metal's command buffer, so they take turns."""
    return _MPS_LOCK if device.type == "mps" else nullcontext()


@dataclass(frozen=True, slots=True)
class Process:
    """One process of a distributed training run."""

    rank: int = 0
    """Global rank; rank 0 writes the files and reports."""
    local_rank: int = 0
    """Rank on its machine."""
    count: int = 1


def launched_as() -> Process:
    """Describe this process from the variables of `torchrun`; without them it is the only one."""
    values = [os.environ.get(name, "") for name in ("RANK", "LOCAL_RANK", "WORLD_SIZE")]
    return Process(*map(int, values)) if all(value.isdecimal() for value in values) else Process()
