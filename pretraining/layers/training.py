"""Train the classifier of `stabilize.motion.layers.classifier` by minimising the cross-entropy. This needs PyTorch.

All mistakes cost the same. A higher cost for those that add shake makes the network take large mounts for the scene.
"""

import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn
from torch.optim import AdamW, Muon, Optimizer
from torch.optim.lr_scheduler import OneCycleLR

from benchmarks.peers import unfinished
from pretraining.layers.examples import Example
from stabilize.core import Float32


@dataclass(frozen=True, slots=True)
class Training:
    """The size of the network, and how it is trained."""

    steps: int = 20000
    width: int = 40
    rounds: int = 3
    batch_size: int = 24
    learning_rate: float = 5e-3
    weight_decay: float = 0.05
    feature_noise: float = 0.12
    """Offset of each feature in standard deviations. Real shots differ from generated ones, so no one may decide."""
    checkpoint_steps: int = 1000


class Classifier(nn.Module):
    """`classify_cells` for a batch of examples, whose features are standardised by those of a sample (n, a, f)."""

    def __init__(self, sample: Tensor, relations: int, training: Training) -> None:
        super().__init__()
        self._mean, self._deviation = sample.mean(dim=(0, 1)), sample.std(dim=(0, 1)) + 1e-3
        self._noise, width = training.feature_noise, training.width
        self.embedding = nn.Linear(len(self._mean), width)
        self.rounds = nn.ModuleList(nn.Linear((1 + relations) * width, width) for _ in range(training.rounds))
        self.readout = nn.Linear(width, 3)

    def forward(self, features: Tensor, affinity: Tensor, generator: torch.Generator) -> Tensor:
        """Return the logits (b, a, 3) for features (b, a, f) with noise, and affinities (b, relations, a, a)."""
        noise = self._noise * torch.randn(len(features), 1, len(self._mean), generator=generator)
        state = self.embedding((features - self._mean) / self._deviation + noise).relu()
        by_cell = affinity.transpose(1, 2).flatten(1, 2).float()
        for update in self.rounds:
            messages = (by_cell @ state).view(*state.shape[:2], -1)
            state = state + update(torch.cat([state, messages], dim=2)).relu()
        logits: Tensor = self.readout(state)
        return logits

    def export(self) -> list[Float32]:
        """Return weights for `classify_cells`. The first layer takes over the standardisation of the features."""
        weight = self.embedding.weight / self._deviation
        layers = [(weight, self.embedding.bias - weight @ self._mean)]
        layers += [(one.get_parameter("weight"), one.get_parameter("bias")) for one in (*self.rounds, self.readout)]
        return [torch.vstack([weight.T, bias]).detach().numpy() for weight, bias in layers]


def train_classifier(examples: Sequence[Example], training: Training, checkpoint: Path) -> list[Float32]:
    """Return weights for `classify_cells`. If the checkpoint exists, continue from it, with the same result."""
    torch.manual_seed(0)
    sample = torch.tensor(np.array([one.features[::8] for one in examples]))
    network = Classifier(sample, len(examples[0].affinity), training)
    optimisers = _optimisers(network, training)
    schedules = [OneCycleLR(one, training.learning_rate, training.steps, cycle_momentum=False) for one in optimisers]
    stateful: list[Any] = [network, *optimisers, *schedules]
    if checkpoint.exists():
        for part, state in zip(stateful, torch.load(checkpoint), strict=True):
            part.load_state_dict(state)

    for step in range(schedules[0].last_epoch, training.steps):
        generator = torch.Generator().manual_seed(step)
        batch = torch.randint(len(examples), (training.batch_size,), generator=generator).tolist()
        columns = zip(*(examples[index] for index in batch), strict=True)
        features, affinity, label = (torch.from_numpy(np.array(column)) for column in columns)
        logits = network(features, affinity, generator)
        loss = nn.functional.cross_entropy(logits.transpose(1, 2), label.transpose(1, 2))
        network.zero_grad()
        torch.autograd.backward(loss)
        nn.utils.clip_grad_norm_(network.parameters(), 1.0)
        for optimiser, schedule in zip(optimisers, schedules, strict=True):
            optimiser.step()
            schedule.step()
        if (step + 1) % training.checkpoint_steps == 0:
            with unfinished(checkpoint) as partial:
                torch.save([part.state_dict() for part in stateful], partial)
            print(f"{step + 1} of {training.steps} steps", end="\r", file=sys.stderr)
    return network.export()


def _optimisers(network: Classifier, training: Training) -> list[Optimizer]:
    """Return Muon (Jordan et al. 2024), which needs fewer steps, for the hidden matrices, and AdamW for the rest."""
    named = dict(network.named_parameters())
    hidden = [named.pop(name) for name in list(named) if name.endswith("weight") and name != "readout.weight"]
    muon = Muon(hidden, weight_decay=training.weight_decay, adjust_lr_fn="match_rms_adamw")
    return [muon, AdamW(named.values(), weight_decay=training.weight_decay)]
