"""A training task with a known solution: a linear filter with two taps."""

import numpy as np
import torch

from stabilize.training.task import Snapshot, Task


def examples(rng):
    given = torch.tensor(rng.normal(size=(4, 2, 16, 16)), dtype=torch.float32)
    return given, 0.5 * given[:, :1] - given[:, 1:]


def error(network, batch):
    return (network(batch[0]) - batch[1]).square().mean()


TASK = Task(
    name="filter",
    network=lambda: torch.nn.Conv2d(2, 1, 1),
    batch=examples,
    losses=lambda network, batch: {"error": error(network, batch), "size": network.weight.square().sum()},
    weights={"error": 1.0, "size": 0.0},
    held_out=(examples(np.random.default_rng(99)),),
    val_metric=error,
    val_metric_name="squared error",
    learning_rate=0.1,
)


def taps(snapshot: Snapshot) -> list[float]:
    return [float(tap) for tap in snapshot.weights["weight"].flatten()]
