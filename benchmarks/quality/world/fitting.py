"""Train the classifier of `stabilize.motion.layers.classifier` by minimising the cross-entropy. This needs PyTorch."""

from collections.abc import Sequence

import numpy as np
import torch
from torch import nn

from stabilize.core import Float32

from .examples import Example

WIDTH, ROUNDS = 40, 3
STEPS, BATCH, LEARNING_RATE, WEIGHT_DECAY = 18000, 24, 4e-3, 0.1
RESUMED_STEPS, RESUMED_LEARNING_RATE = 9000, 7e-4
# Real shots differ from generated ones. An offset of each feature, in standard deviations, keeps any one from deciding.
FEATURE_NOISE = 0.13


def train_classifier(
    examples: Sequence[Example], steps: int | None = None, start: list[Float32] | None = None
) -> list[Float32]:
    """Return weights for `classify_cells`. Those to `start` from may lack the last features."""
    steps = steps or (STEPS if start is None else RESUMED_STEPS)
    learning_rate = LEARNING_RATE if start is None else RESUMED_LEARNING_RATE
    torch.manual_seed(0)
    sample = torch.tensor(np.array([one.features[::8] for one in examples]))
    mean, deviation = sample.mean(dim=(0, 1)), sample.std(dim=(0, 1)) + 1e-3
    embedding, readout = nn.Linear(len(mean), WIDTH), nn.Linear(WIDTH, 3)
    rounds = [nn.Linear((1 + len(examples[0].affinity)) * WIDTH, WIDTH) for _ in range(ROUNDS)]
    layers = [embedding, *rounds, readout]
    if start is not None:
        _load_weights(layers, start, mean, deviation)
    optimiser = torch.optim.AdamW(nn.ModuleList(layers).parameters(), weight_decay=WEIGHT_DECAY)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, learning_rate, total_steps=steps)
    for batch in torch.randint(len(examples), (steps, BATCH)).tolist():
        columns = zip(*(examples[index] for index in batch), strict=True)
        features, affinity, label = (torch.from_numpy(np.array(column)).float() for column in columns)
        state = embedding((features - mean) / deviation + FEATURE_NOISE * torch.randn(BATCH, 1, len(mean))).relu()
        by_cell = affinity.transpose(1, 2).flatten(1, 2)
        for update in rounds:
            messages = (by_cell @ state).view(*state.shape[:2], -1)
            state = state + update(torch.cat([state, messages], dim=2)).relu()
        optimiser.zero_grad()
        torch.autograd.backward(nn.functional.cross_entropy(readout(state).transpose(1, 2), label.transpose(1, 2)))
        nn.utils.clip_grad_norm_(optimiser.param_groups[0]["params"], 1.0)
        optimiser.step()
        schedule.step()
    with torch.no_grad():  # The first layer takes over the standardisation of the features.
        embedding.weight /= deviation
        embedding.bias.sub_(embedding.weight @ mean)
        return [torch.vstack([layer.weight.T, layer.bias]).numpy() for layer in layers]


@torch.no_grad()
def _load_weights(layers: list[nn.Linear], weights: list[Float32], mean: torch.Tensor, deviation: torch.Tensor) -> None:
    """Set the layers to weights of `classify_cells`, for features that are standardised with a mean and a deviation."""
    for layer, stored in zip(layers, map(torch.tensor, weights), strict=True):
        layer.weight.zero_()
        layer.weight[:, : len(stored) - 1] = stored[:-1].T
        layer.bias.copy_(stored[-1])
    layers[0].bias.add_(layers[0].weight @ mean)
    layers[0].weight.mul_(deviation)
