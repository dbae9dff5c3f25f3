"""Train the policy by gradient descent through the simulation."""

from collections.abc import Iterator, Sequence

import numpy as np
import torch
from torch import Tensor

from stabilize.core import Float
from stabilize.path.online import policy

from .descent import descend
from .episodes import draw_episode
from .objective import objective
from .simulation import LOOK_AHEADS, CropState, Episodes, first_state, simulate, simulate_frame, with_random_settings

WIDTHS = 64, 48  # of the two hidden layers
CHUNK_FRAMES = 160  # through which one gradient is taken
COHORTS = 56, 28, 12  # episodes of a batch in their first, second and third chunk
POOL = 30_000  # episodes that are drawn once; their settings are drawn for every batch
MATRIX_RATE, OTHER_RATE = 1e-2, 1.2e-2  # learning rates of Muon and of Adam


def initial_weights() -> dict[str, Tensor]:
    """Return the trainable weights of a policy that follows the camera like a damped spring."""
    averages, horizons, fractions = (len(one) for one in (policy.AVERAGING_S, policy.HORIZONS_S, policy.ROOM_FRACTIONS))
    first, second = WIDTHS
    even_outputs = policy.PROPOSALS + 3 * policy.MEMORY + horizons
    shapes = {
        "odd_1": (len(policy.SAMPLE_TIMES_S) + policy.PROPOSALS - 1 + 2 * averages + fractions + policy.MEMORY, first),
        "even_1": (averages + fractions + 1 + policy.MEMORY, first),
        "context": (9, first),
        "odd_2": (first, second),
        "even_2": (first, second),
        "pooled": (first, second),
        "odd_3": (second, 1 + policy.MEMORY),
        "even_3": (second, even_outputs),
    }
    weights = {name: torch.randn(shape) * 0.5 / shape[0] ** 0.5 for name, shape in shapes.items()}
    weights["even_3"] *= 0.2
    log_rates = torch.full((policy.PROPOSALS,), -3.5)
    log_rates[0], log_rates[-1 - fractions : -1] = 1.0, 0.0
    memory_log_rates = torch.linspace(-1, 3, policy.MEMORY).repeat(2)
    weights["bias_3"] = torch.cat([log_rates, memory_log_rates, torch.zeros(policy.MEMORY + horizons)])
    weights |= {"axis": torch.zeros(2, first), "bias_2": torch.zeros(second), "first": torch.zeros(even_outputs)}
    return weights


def with_constants(trained: dict[str, Tensor]) -> dict[str, Tensor]:
    """Return the weights as `policy.advise` takes them. The axes x and y share their bias."""
    fixed = {name: torch.tensor(values, dtype=torch.float32) for name, values in policy.constants().items()}
    return trained | fixed | {"axis": trained["axis"][[0, 0, 1]]}


def draw_pool(recorded: Sequence[Float], count: int, seed: int) -> tuple[Tensor, ...]:
    """Return the fields of some episodes, each as one tensor."""
    rng, frame_count = np.random.default_rng(seed), len(COHORTS) * CHUNK_FRAMES + max(LOOK_AHEADS) + 2
    drawn = [draw_episode(recorded, frame_count, rng) for _ in range(count)]
    return tuple(torch.tensor(np.array(one, np.float32)) for one in zip(*drawn, strict=True))


def train(
    trained: dict[str, Tensor], pool: tuple[Tensor, ...], steps: int, *, compiled: bool = True
) -> Iterator[float]:
    """Change the weights in place, and yield the loss of each step."""
    for one in trained.values():
        one.requires_grad_()
    matrices = [one for name, one in trained.items() if name.startswith(("odd", "even", "pooled"))]
    others = [one for one in trained.values() if not any(one is matrix for matrix in matrices)]
    optimisers = (
        torch.optim.Muon(matrices, MATRIX_RATE, weight_decay=0.02, momentum=0.9),
        torch.optim.Adam(others, OTHER_RATE, betas=(0.9, 0.99)),
    )
    frame_function = torch.compile(simulate_frame, dynamic=False) if compiled else simulate_frame

    def new_episodes(count: int) -> Episodes:
        chosen = torch.randint(len(pool[0]), (count,))
        return with_random_settings(*(one[chosen] for one in pool))

    episodes, state = new_episodes(sum(COHORTS)), first_state(sum(COHORTS))

    def batch_loss() -> Tensor:
        nonlocal episodes, state
        outcome, state = simulate(with_constants(trained), episodes, state, CHUNK_FRAMES, frame_function)
        episodes, state = _advanced(episodes, new_episodes(COHORTS[0])), _advanced(state, first_state(COHORTS[0]))
        return objective(outcome)[0].mean()

    return descend(batch_loss, optimisers, steps)


def _advanced[Rows: (Episodes, CropState)](batch: Rows, new: Rows) -> Rows:
    """Return the next batch: the new episodes, and some of each cohort but the last."""
    starts = np.cumsum([0, *COHORTS])
    continued = np.concatenate([start + np.arange(size) for start, size in zip(starts, COHORTS[1:], strict=False)])
    return type(batch)(*(torch.cat([fresh, old[continued]]) for fresh, old in zip(new, batch, strict=True)))
