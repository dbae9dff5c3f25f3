"""Train the bundled DVS network on the policy's episodes, and to its objective.

That network rotates a virtual camera, so its crop is simulated through a lens, by `stabilize.training.dvs_narrow`.
"""

from collections.abc import Iterator, Sequence

import numpy as np
import torch
from torch import Tensor

from stabilize.core import Float
from stabilize.nets.path.dvs import NarrowNet
from stabilize.training.cameras import STEP_S
from stabilize.training.dvs_narrow import FREE_FRACTION, Shots, shots_of_angles, steer, within_crop

from .descent import descend
from .episodes import draw_episode
from .objective import ROLL_RADIUS, Outcome, objective
from .recordings import FOCAL_UNITS

SHOTS, SHOT_STEPS, POOL = 96, 128, 16_000
MATRIX_RATE, OTHER_RATE = 1.2e-2, 8e-3  # learning rates of Muon and of Adam
MARGIN_WEIGHT, TOLERATED_EXCESS = 2.0, 0.1  # of the logarithm of the RMS excess over the free part of the margin
TYPICAL_CROP = 0.2


def draw_shots(recorded: Sequence[Float], count: int, seed: int) -> tuple[Shots, Tensor, Tensor]:
    """Return some shots, their intended steps (count, n, 3) in margins, and whether each (count,) is generated."""
    rng = np.random.default_rng(seed)
    episodes = [draw_episode(recorded, SHOT_STEPS, rng, STEP_S) for _ in range(count)]
    to_angles = np.array([[0, 1 / FOCAL_UNITS, 0], [1 / FOCAL_UNITS, 0, 0], [0, 0, 1]])  # pitch, yaw and roll
    step, intended = np.array([(one.step[:, :3], one.intended) for one in episodes]).swapaxes(0, 1) @ to_angles
    shots, margin = shots_of_angles(rng, step.cumsum(axis=1))
    is_generated = torch.tensor([float(one.is_generated) for one in episodes])
    return shots, torch.tensor(intended / margin[:, None], dtype=torch.float32), is_generated


def shot_loss(net: NarrowNet, shots: Shots, intended: Tensor, is_generated: Tensor) -> Tensor:
    """Return the policy's objective for the virtual cameras, and a penalty for coming near the frame's edge."""
    path, _ = steer(net, shots)
    shown = within_crop(shots, path)
    # The scale of a shot is relative to its crop, so every crop counts like the typical one.
    to_output = shots.scale * TYPICAL_CROP / (1 - TYPICAL_CROP) / STEP_S * torch.tensor([1, 1, 1 / ROLL_RADIUS])
    zeros = torch.zeros(len(path))
    velocities = shown.diff(dim=1) * to_output, intended[:, 1:] * to_output
    outcome = Outcome(*velocities, (shots.poses - shown)[:, 1:], zeros + STEP_S, is_generated, zeros, zeros)
    excess = (shots.used + (path - shots.poses) @ shots.slopes.mT - FREE_FRACTION).relu().amax(dim=2)
    rms_excess = (excess.square().mean(1) + 1e-6).sqrt()
    return (objective(outcome)[0] + MARGIN_WEIGHT * torch.log1p(rms_excess / TOLERATED_EXCESS)).mean()


def train(net: NarrowNet, pool: tuple[Shots, Tensor, Tensor], steps: int) -> Iterator[float]:
    """Change the network in place, and yield the loss of each step."""
    matrices = [one for one in net.parameters() if one.ndim == 2 and len(one) > 1]
    others = [one for one in net.parameters() if one.ndim < 2 or len(one) == 1]
    optimisers = (
        torch.optim.Muon(matrices, MATRIX_RATE, weight_decay=0.01, momentum=0.9),
        torch.optim.Adam(others, OTHER_RATE, betas=(0.9, 0.99)),
    )

    def batch_loss() -> Tensor:
        chosen = torch.randint(len(pool[1]), (SHOTS,))
        return shot_loss(net, Shots(*(one[chosen] for one in pool[0])), pool[1][chosen], pool[2][chosen])

    return descend(batch_loss, optimisers, steps)
