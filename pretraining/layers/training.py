"""Train the classifier of `stabilize.motion.layers.classifier` by minimising the cross-entropy. This needs PyTorch.

All mistakes cost the same. A higher cost for those that add shake makes the network take large mounts for the scene.
"""

import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import torch
from torch import Tensor, nn

from benchmarks.peers import unfinished
from pretraining.layers.examples import Example
from stabilize.core import Float32


@dataclass(frozen=True, slots=True)
class Training:
    """The size of the network, and how it is trained."""

    steps: int = 18000
    width: int = 40
    rounds: int = 3
    batch_size: int = 24
    learning_rate: float = 4e-3
    weight_decay: float = 0.1
    feature_noise: float = 0.13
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
    optimiser = torch.optim.AdamW(network.parameters(), weight_decay=training.weight_decay)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, training.learning_rate, total_steps=training.steps)
    if checkpoint.exists():
        network_state, optimiser_state, schedule_state = torch.load(checkpoint)
        network.load_state_dict(network_state)
        optimiser.load_state_dict(optimiser_state)
        schedule.load_state_dict(schedule_state)

    for step in range(schedule.last_epoch, training.steps):
        generator = torch.Generator().manual_seed(step)
        batch = torch.randint(len(examples), (training.batch_size,), generator=generator).tolist()
        columns = zip(*(examples[index] for index in batch), strict=True)
        features, affinity, label = (torch.from_numpy(np.array(column)) for column in columns)
        logits = network(features, affinity, generator)
        loss = nn.functional.cross_entropy(logits.transpose(1, 2), label.transpose(1, 2))
        optimiser.zero_grad()
        torch.autograd.backward(loss)
        nn.utils.clip_grad_norm_(network.parameters(), 1.0)
        optimiser.step()
        schedule.step()
        if (step + 1) % training.checkpoint_steps == 0:
            with unfinished(checkpoint) as partial:
                torch.save([network.state_dict(), optimiser.state_dict(), schedule.state_dict()], partial)
            print(f"{step + 1} of {training.steps} steps", end="\r", file=sys.stderr)
    return network.export()
