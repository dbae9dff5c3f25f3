"""The training loop: Adam with warm-up, cosine decay and gradient clipping.

Random numbers depend only on the seed, step and process, so a resumed run continues like an uninterrupted one. Under
`torchrun` each process draws its own batches, and DistributedDataParallel averages the gradients.
"""

import math
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from copy import deepcopy

import numpy as np
import torch
from torch import Tensor, distributed, nn

from stabilize.errors import UsageError
from stabilize.nets.devices import device_of, launched_as
from stabilize.nets.quantisation import prepare_qat
from stabilize.nets.weights.state_dict import check_fit
from stabilize.training.task import Batch, Entry, Plan, Snapshot, Task

GRADIENT_MAX = 1.0
WARM_UP_STEPS = 10  # Adam's first updates are at full size and would damage pretrained weights
FINAL_LR_FACTOR = 0.025
ENTRIES = 10  # log entries of a short run
ENTRY_INTERVAL_S = 120.0  # longest time between entries, and so the most that an interruption loses


def train(
    task: Task,
    plan: Plan,
    start: Snapshot | None = None,
    keep: Callable[[Snapshot], None] = lambda _: None,
    progress: Callable[[int, int], None] = lambda done, total: None,
) -> Snapshot:
    """Train until the plan ends. `keep` is called at each new log entry, and `progress` after each step.

    Raises UsageError if the device is unavailable or training diverges, and InputError if `start` does not fit.
    """
    with _process_group(plan) as device, torch.random.fork_rng(devices=[]):
        learner = _Learner(task, plan, device, start)
        log = list(start.log) if start and start.log else [Entry(0, 0.0, learner.val_metric(), {})]
        done, began_s = log[-1].round, time.monotonic() - log[-1].seconds
        fraction, losses = plan.fraction_done(done, log[-1].seconds), []
        while fraction < 1:
            losses.append(learner.step(done, task.learning_rate * _lr_factor(done, fraction)))
            done, spent_s = done + 1, _broadcast(time.monotonic() - began_s, device)
            before, fraction = fraction, plan.fraction_done(done, spent_s)
            if int(fraction * ENTRIES) > int(before * ENTRIES) or spent_s > log[-1].seconds + ENTRY_INTERVAL_S:
                log.append(Entry(done, spent_s, learner.val_metric(), _means(losses)))
                losses.clear()
                keep(learner.snapshot(log))
            progress(done, round(done / min(fraction, 1)))
        return learner.snapshot(log)


def _lr_factor(done: int, fraction: float) -> float:
    decay = FINAL_LR_FACTOR + (1 - FINAL_LR_FACTOR) * (1 + math.cos(math.pi * fraction)) / 2
    return min((done + 1) / WARM_UP_STEPS, 1) * decay


def _means(steps: list[dict[str, float]]) -> dict[str, float]:
    names = dict.fromkeys(name for losses in steps for name in losses)
    return {name: float(np.mean([losses[name] for losses in steps if name in losses])) for name in names}


@contextmanager
def _process_group(plan: Plan) -> Iterator[torch.device]:
    """Join the process group of `torchrun`, if there is one, and yield this process's device."""
    device, process = device_of(plan.device, training=True), launched_as()
    if process.count == 1:
        yield device
        return
    if device.type == "cuda":
        device = torch.device("cuda", process.local_rank)
        torch.cuda.set_device(device)
    distributed.init_process_group("nccl" if device.type == "cuda" else "gloo")
    try:
        yield device
    finally:
        distributed.destroy_process_group()


def _broadcast(value: float, device: torch.device) -> float:
    """Broadcast the value of rank 0: by their own clocks, the processes would stop at different steps."""
    if launched_as().count == 1:
        return value
    shared = torch.tensor(value, device=device)
    distributed.broadcast(shared, 0)
    return float(shared)


class _Objective(nn.Module):
    """Wraps all network calls of a step in one `forward`, as DistributedDataParallel requires."""

    def __init__(self, task: Task, network: nn.Module) -> None:
        super().__init__()
        self.task, self.network = task, network

    def forward(self, *batch: Tensor) -> tuple[Tensor, dict[str, float]]:
        weights = self.task.weights
        losses = {name: loss.float() for name, loss in self.task.losses(self.network, batch).items() if weights[name]}
        if not losses:
            raise UsageError("every applicable loss has weight 0: enable one with --loss NAME=WEIGHT")
        total = torch.stack([weights[name] * loss for name, loss in losses.items()]).sum()
        return total, {name: loss.item() for name, loss in ({"total": total} | losses).items()}


class _Learner:
    """A network with its optimiser."""

    def __init__(self, task: Task, plan: Plan, device: torch.device, start: Snapshot | None) -> None:
        self._task, self._plan, self._device = task, plan, device
        torch.manual_seed(plan.seed)
        self._network = task.network().to(device)
        self._optimiser = torch.optim.Adam(self._network.parameters())
        if start:
            check_fit(self._network, start.weights)
            self._network.load_state_dict(start.weights, strict=False)
        if start and start.optimiser:
            self._optimiser.load_state_dict(deepcopy(start.optimiser))
        if plan.int8:
            prepare_qat(self._network)
        self._objective: nn.Module = _Objective(task, self._network).train()
        if launched_as().count > 1:
            self._objective = nn.parallel.DistributedDataParallel(self._objective, find_unused_parameters=True)

    def step(self, index: int, learning_rate: float) -> dict[str, float]:
        """Take one optimiser step and return the losses."""
        rng = np.random.default_rng([self._plan.seed, index, launched_as().rank])
        torch.default_generator.manual_seed(int(rng.integers(1 << 62)))
        batch = self._placed(self._task.batch(rng))
        with torch.autocast(self._device.type, torch.bfloat16, enabled=self._plan.bf16):
            total, losses = self._objective(*batch)
        self._optimiser.zero_grad()
        total.backward()
        if not nn.utils.clip_grad_norm_(self._network.parameters(), GRADIENT_MAX).isfinite():
            advice = f"try an --lr below {self._task.learning_rate:g}"
            raise UsageError(f"training diverged at step {index + 1}: {advice}")
        self._optimiser.param_groups[0]["lr"] = learning_rate
        self._optimiser.step()
        return losses

    def val_metric(self) -> float:
        """Return the mean validation metric of the held-out batches."""
        self._network.eval()
        torch.default_generator.manual_seed(0)
        with torch.no_grad():
            values = [float(self._task.val_metric(self._network, self._placed(batch))) for batch in self._task.held_out]
        self._network.train()
        return float(np.mean(values))

    def snapshot(self, log: list[Entry]) -> Snapshot:
        """Return a copy of the state, which later steps do not change."""
        weights = {name: tensor.to("cpu", copy=True) for name, tensor in self._network.state_dict().items()}
        return Snapshot(weights, deepcopy(self._optimiser.state_dict()), tuple(log))

    def _placed(self, batch: Batch) -> Batch:
        return tuple(part.to(self._device) for part in batch)
