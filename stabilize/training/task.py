"""The trainer's inputs and outputs. This module does not import PyTorch."""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import numpy as np

from stabilize.settings import Device

if TYPE_CHECKING:
    import torch

# Aliases are evaluated lazily, so the annotations of this module can be read without PyTorch.
type Tensor = torch.Tensor
type Module = torch.nn.Module
type Batch = tuple[Tensor, ...]
HELD_OUT_SEED = (0, 0, 0, 1)  # differs from the seed of every training step


@dataclass(frozen=True, slots=True)
class Task:
    """A network with its data and losses. The trainer moves the network and the batches to the device."""

    name: str
    """Name of the weights in `CHECKPOINTS`."""
    network: Callable[[], Module]
    """Constructs an untrained network; called after PyTorch is seeded."""
    batch: Callable[[np.random.Generator], Batch]
    """Draws a training batch. The generator differs for each seed, step and process."""
    losses: Callable[[Any, Batch], Mapping[str, Tensor]]
    """losses(network, batch) returns scalars by name; those with a weight of 0 may be omitted."""
    weights: Mapping[str, float]
    """Weight of each loss."""
    held_out: tuple[Batch, ...]
    """Validation batches."""
    val_metric: Callable[[Any, Batch], Tensor]
    """Validation metric of (network, batch); lower is better. Its mean over `held_out` is logged."""
    val_metric_name: str
    """Name and unit of the metric, such as "end-point error, px"."""
    learning_rate: float = 1e-3
    """Peak learning rate."""
    psnr_peak: float | None = None
    """The largest pixel value, if the validation metric is the RMS error of images."""

    def psnr_db(self, val_metric: float) -> float | None:
        """Convert a validation metric to PSNR. Return None unless it is an RMS error of images above 0."""
        return 20 * math.log10(self.psnr_peak / val_metric) if self.psnr_peak and val_metric > 0 else None


@dataclass(frozen=True, slots=True)
class Plan:
    """The length and settings of a training run. It ends at the first of two limits, which include a resumed part."""

    steps: int | None = None
    """Number of optimiser steps."""
    limit_s: float | None = None
    """Time limit. It makes the result depend on the machine's speed."""
    seed: int = 0
    device: Device = "cpu"
    bf16: bool = False
    """Whether convolutions and matrix products run in bfloat16; the weights stay float32."""
    int8: bool = False
    """Whether to train with the fake quantisation that matches `export --int8`."""

    def __post_init__(self) -> None:
        if not self.steps and not self.limit_s:
            raise ValueError("a training schedule needs a number of steps or a time limit")

    def fraction_done(self, steps: int, spent_s: float) -> float:
        """Return the completed fraction of the run; 1 or more at the end."""
        return max(steps / (self.steps or np.inf), spent_s / (self.limit_s or np.inf))


@dataclass(frozen=True, slots=True)
class Entry:
    """One entry of the training log. The field names are keys in checkpoints and JSON; `round` is the step."""

    round: int
    seconds: float
    held_out: float
    """The validation metric."""
    losses: dict[str, float]
    """Mean unweighted losses since the previous entry, and their weighted sum as "total"; empty at step 0."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state of a training run. With only weights, it is the starting point of a new run."""

    weights: Mapping[str, Tensor]
    optimiser: dict[str, Any] | None = None
    log: tuple[Entry, ...] = ()
    options: Mapping[str, Any] = field(default_factory=dict)
    """The options of the run (`stored_options`); empty in checkpoints of earlier versions."""
