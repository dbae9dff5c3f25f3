"""Train the classifier of `stabilize.motion.layers.classifier` by minimising the cross-entropy. This needs PyTorch."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import torch
from torch import nn

from stabilize.core import Float32

from .examples import Example

WIDTH, ROUNDS = 40, 3
STEPS, BATCH, LEARNING_RATE, WEIGHT_DECAY = 18000, 24, 4e-3, 0.1
# Real shots differ from generated ones. An offset of each feature, in standard deviations, keeps any one from deciding.
FEATURE_NOISE = 0.13


def train_classifier(examples: Sequence[Example], steps: int = STEPS) -> list[Float32]:
    """Return weights for `classify_cells`."""
    torch.manual_seed(0)
    sample = torch.tensor(np.array([one.features[::8] for one in examples]))
    mean, deviation = sample.mean(dim=(0, 1)), sample.std(dim=(0, 1)) + 1e-3
    embedding, readout = nn.Linear(len(mean), WIDTH), nn.Linear(WIDTH, 3)
    rounds = [nn.Linear((1 + len(examples[0].affinity)) * WIDTH, WIDTH) for _ in range(ROUNDS)]
    layers = [embedding, *rounds, readout]
    optimiser = torch.optim.AdamW(nn.ModuleList(layers).parameters(), weight_decay=WEIGHT_DECAY)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, LEARNING_RATE, total_steps=steps)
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
