"""The loop of gradient descent that both closed-loop trainings share."""

from collections.abc import Callable, Iterator, Sequence

import numpy as np
import torch
from torch import Tensor

WARM_UP_STEPS = 30
GRADIENT_NORM_MAX = 1.5  # times the running mean: a crop that hits its limit can give one episode a huge gradient


def descend(
    batch_loss: Callable[[], Tensor], optimisers: Sequence[torch.optim.Optimizer], steps: int
) -> Iterator[float]:
    """Take steps with a learning rate that falls linearly, and yield the loss of each."""
    parameters = [one for optimiser in optimisers for group in optimiser.param_groups for one in group["params"]]
    schedules = [
        torch.optim.lr_scheduler.LambdaLR(one, lambda step: min((step + 1) / WARM_UP_STEPS, 1.01 - step / steps))
        for one in optimisers
    ]
    typical_norm = 10.0
    for _ in range(steps):
        loss = batch_loss()
        loss.backward()  # type: ignore[no-untyped-call]
        norm = float(torch.nn.utils.clip_grad_norm_(parameters, GRADIENT_NORM_MAX * typical_norm))
        for optimiser, schedule in zip(optimisers, schedules, strict=True):
            if np.isfinite(norm):
                optimiser.step()
            optimiser.zero_grad()
            schedule.step()
        typical_norm += 0.05 * (np.fmin(norm, GRADIENT_NORM_MAX * typical_norm) - typical_norm)
        yield loss.item()
