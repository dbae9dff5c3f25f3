"""What the trainer is given, and what it gives. PyTorch is not loaded here."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np

from stabilize.settings import Device

if TYPE_CHECKING:
    from torch import Tensor, nn

Batch = tuple["Tensor", ...]
HELD_OUT_SEED = (0, 0, 0, 1)  # no round of a training has it


@dataclass(frozen=True, slots=True)
class Task:
    """What a network learns from. The trainer moves network and batches to the device."""

    name: str
    """Of the weights, as in `CHECKPOINTS`."""
    network: Callable[[], nn.Module]
    """An untrained one; called after PyTorch is seeded."""
    batch: Callable[[np.random.Generator], Batch]
    """New examples. The generator is another for each seed, round and process."""
    losses: Callable[[Any, Batch], Mapping[str, Tensor]]
    """losses(network, batch): scalars by name; those without weight may be left out."""
    weights: Mapping[str, float]
    """How much each loss counts."""
    held_out: tuple[Batch, ...]
    """Examples that it never learns from."""
    figure: Callable[[Any, Batch], Tensor]
    """figure(network, batch): a scalar, the less the better. Its mean over `held_out` is logged."""
    figure_name: str
    """With its unit: "end-point error, px"."""
    rate: float = 1e-3
    """Of learning, at its highest."""


@dataclass(frozen=True, slots=True)
class Plan:
    """How long and how a network is trained. It ends at the first of two limits, which count a resumed part, too."""

    rounds: int | None = None
    """How often the weights change."""
    limit_s: float | None = None
    """Time. With it the result depends on the machine's speed."""
    seed: int = 0
    device: Device = "cpu"
    bf16: bool = False
    """Whether convolutions and products are computed in bfloat16; the weights stay float32."""
    int8: bool = False
    """Whether convolutions round as they will after `export --int8`."""

    def __post_init__(self) -> None:
        if not self.rounds and not self.limit_s:
            raise ValueError("a plan needs rounds or a time")

    def share(self, rounds: int, spent_s: float) -> float:
        """How much of it is done; 1 or more at the end."""
        return max(rounds / (self.rounds or np.inf), spent_s / (self.limit_s or np.inf))


@dataclass(frozen=True, slots=True)
class Entry:
    """A line of the log."""

    round: int
    seconds: float
    held_out: float
    """The task's figure."""
    losses: dict[str, float]
    """Means since the line before, without their weights, and the weighted sum as "total"; none before round 1."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A training at some round. With weights alone, it is where a new training starts."""

    weights: Mapping[str, Tensor]
    optimiser: dict[str, Any] | None = None
    log: tuple[Entry, ...] = ()
