"""`python -m benchmarks.losses [NAME...] [--rounds 1700]`: what each loss teaches the network of `--solver dvs`.

One network for each study, all with the same seed, judged on made-up cameras that none of them has seen: before
the crop, which `run` enforces afterwards. Needs PyTorch.
"""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
import torch
from torch import Tensor

from stabilize.nets.path.dvs import TURNS, RotationNet
from stabilize.training.cameras import camera_maker
from stabilize.training.dvs import (
    FLOW_NUMBERS,
    LOSS_WEIGHTS,
    RECORDING_STEPS,
    dvs_task,
    initial_network,
    initial_state,
    outside,
    roll_out,
    to_recording,
)
from stabilize.training.task import Plan
from stabilize.training.trainer import train

CAMERAS, SEED = 128, 12345  # to judge by
SETTLED_STEPS = 50  # that do not count


@dataclass(frozen=True, slots=True)
class Study:
    """How a network is trained."""

    weights: Mapping[str, float]
    told_flow: bool = False


PUBLISHED: Mapping[str, float] = {
    **dict.fromkeys(("follow", "angle", "smooth", "even", "visible", "picture"), 1.0),
    "barrier": 0.1,  # ours
}


def without(*names: str) -> Study:
    """The published losses but these."""
    return Study({name: weight for name, weight in PUBLISHED.items() if name not in names})


STUDIES: Mapping[str, Study] = {
    "as published, and the barrier": without(),
    "flow is also told": Study(without().weights, told_flow=True),
    **{f"without {name}": without(name) for name in PUBLISHED},
    "differences and barrier": Study({"differences": 1.0, "barrier": 0.1}),
    "follow, even and barrier": Study(LOSS_WEIGHTS),
}


def judged(net: RotationNet) -> tuple[float, float, float, float]:
    """Acceleration over the real camera's: of all, along the axis that shakes more, along the other; time outside."""
    torch.manual_seed(SEED)
    recording = to_recording(camera_maker([])(np.random.default_rng(SEED), CAMERAS, RECORDING_STEPS))
    with torch.no_grad():
        rollout, _ = roll_out(net, recording, initial_state(CAMERAS))
    settled = slice(SETTLED_STEPS, None)
    before = _accelerations(rollout.real_turn[settled])
    after = _accelerations(rollout.turn[settled])
    more = before.argmax(dim=1, keepdim=True)
    ratios = [(after.gather(1, axis) / before.gather(1, axis)).median() for axis in (more, 1 - more)]
    whole = (after.norm(dim=1) / before.norm(dim=1)).median()
    return float(whole), float(ratios[0]), float(ratios[1]), float(outside(rollout.away[settled]))


def _accelerations(turn: Tensor) -> Tensor:
    """RMS change of pitch and yaw from step to step, (cameras, 2)."""
    return turn[..., :2].diff(dim=0).square().mean(dim=0).sqrt()


def main(words: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.losses", description=__doc__)
    parser.add_argument("names", nargs="*", default=list(STUDIES), metavar="NAME", help=", ".join(STUDIES))
    parser.add_argument("--rounds", type=int, default=1700)
    given = parser.parse_args(words)
    torch.set_num_threads(1)
    print("| losses | accel over the camera's | axis that shakes more | the other | time outside the crop | minutes |")
    print("|---|---|---|---|---|---|", flush=True)
    for name in given.names:
        study, began_s = STUDIES[name], time.process_time()
        state = train(dvs_task(camera_maker([]), study.weights, told_flow=study.told_flow), Plan(given.rounds)).weights
        net = initial_network(4 * TURNS + FLOW_NUMBERS * study.told_flow)
        net.load_state_dict(state)
        figures = " | ".join(f"{figure:.3f}" for figure in judged(net))
        print(f"| {name} | {figures} | {(time.process_time() - began_s) / 60:.1f} |", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
