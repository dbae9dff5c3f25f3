"""The description of a training run. This module is quick to import, because `stabilize train --help` needs it."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from stabilize.errors import UsageError
from stabilize.settings import Device

DEFAULT_STEPS = 1700
type Say = Callable[[str], None]


@dataclass(frozen=True, slots=True)
class TrainingJob:
    """A network, its training data, its output files and its hyperparameters.

    `data` holds videos, folders of videos, or image datasets, and `loss` overrides loss weights by name. `shuffle` is
    `--pixel-shuffle`. Every other field is the `stabilize train` option of the same name
    (docs/reference/training.md). None selects the network's default. Raises UsageError for a number that is not
    positive.
    """

    net: str
    output: Path
    data: Sequence[Path] = ()
    steps: int | None = None
    minutes: float | None = None
    loss: Mapping[str, float | str] = field(default_factory=dict)
    lr: float | None = None
    frames: int = 3000
    seed: int = 0
    resume: bool = False
    init: Path | None = None
    device: Device = "auto"
    bf16: bool = False
    int8: bool = False
    history: Path | None = None
    plot: Path | None = None
    overwrite: bool = False
    logs: Path | None = None  # only for dvs
    channels: int | None = None  # from here on, only for the fill, interpolation and restoration networks
    yuv: bool = False
    shuffle: bool | None = None
    batch_size: int = 4
    patch_size: int | None = None
    features: Path | None = None
    teacher: str | None = None
    tensorboard: Path | None = None  # for every network

    def __post_init__(self) -> None:
        for name in ("steps", "minutes", "lr", "frames", "channels", "batch_size", "patch_size"):
            if (value := getattr(self, name)) is not None and not 0 < value < math.inf:
                raise UsageError(f"--{name.replace('_', '-')} {value:g}: give a number above 0")
        for name in ("output", "init", "history", "plot", "logs", "features", "tensorboard"):
            if (value := getattr(self, name)) is not None:
                object.__setattr__(self, name, Path(value))
        object.__setattr__(self, "data", tuple(map(Path, self.data)))

    def loss_weights(self, defaults: Mapping[str, float]) -> dict[str, float]:
        """Return `defaults` with the overrides in `loss`. Raises UsageError for an unknown name or a bad weight."""
        weights = dict(defaults)
        for name, value in self.loss.items():
            try:
                weights[name] = float(value)
            except ValueError:
                weights[name] = math.nan
            if name not in defaults or not 0 <= weights[name] < 1e6:
                advice = f"give NAME=WEIGHT, such as {next(iter(defaults))}=0.5; the losses are {', '.join(defaults)}"
                raise UsageError(f"--loss {name}={value}: {advice}")
        return weights
