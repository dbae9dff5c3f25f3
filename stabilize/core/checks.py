"""Validation helpers for dataclass fields."""

from itertools import pairwise

import numpy as np
from numpy.typing import DTypeLike, NDArray


def require(condition: bool, message: str) -> None:
    """Raise ValueError with the message unless the condition holds."""
    if not condition:
        raise ValueError(message)


def require_all(conditions: NDArray[np.generic], message: str) -> None:
    """Raise ValueError with the message unless every element of an array is true."""
    require(bool(conditions.all()), message)


def check_array(array: NDArray[np.generic], name: str, dtype: DTypeLike, shape: tuple[int, ...]) -> None:
    """Raise ValueError if an array has another type or shape."""
    if array.dtype != dtype:
        raise ValueError(f"{name} must hold {np.dtype(dtype)}, not {array.dtype}")
    if array.shape != shape:
        raise ValueError(f"{name} must be {shape}, not {array.shape}")


def check_shots(shots: tuple[slice, ...], frames: int) -> None:
    """Raise ValueError unless the shots cover frames 0 to `frames` - 1 exactly once and in order."""
    edges = [0, *(shot.stop for shot in shots)]
    tiled = [(shot.start, shot.stop) for shot in shots] == list(pairwise(edges)) and edges[-1] == frames
    require(tiled and edges == sorted(set(edges)), "shots must be consecutive and cover all frames")
