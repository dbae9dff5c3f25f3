"""Train the networks that steer a camera. Each function replaces the bundled weights, and returns their file."""

from collections.abc import Callable, Iterable
from pathlib import Path

import numpy as np
import torch
from safetensors.torch import save_file

from stabilize.nets.path.dvs import NarrowNet
from stabilize.nets.weights import BUNDLED_FOLDER
from stabilize.path.online.policy import WEIGHTS_FILE

from . import dvs, training
from .recordings import recorded_paths

POLICY_STEPS, DVS_STEPS = 3300, 1500
REPORTED_STEPS = 100
SEED = 0


def train_policy(work: Path) -> Path:
    """Train the online solver's policy. Its simulation is compiled, which needs a C++ compiler."""
    pool = training.draw_pool(recorded_paths(work / "camera_paths.npz"), training.POOL, SEED)
    torch.manual_seed(SEED)
    trained = training.initial_weights()
    _run(training.train(trained, pool, POLICY_STEPS))
    weights = training.with_constants(trained)
    np.savez(WEIGHTS_FILE, allow_pickle=False, **{name: weights[name].detach().numpy() for name in trained})
    return WEIGHTS_FILE


def train_dvs(work: Path) -> Path:
    """Train the narrow DVS network."""
    pool = dvs.draw_shots(recorded_paths(work / "camera_paths.npz"), dvs.POOL, SEED)
    torch.manual_seed(SEED)
    net, target = NarrowNet(), BUNDLED_FOLDER / "dvs.safetensors"
    _run(dvs.train(net, pool, DVS_STEPS))
    save_file({name: one.half().contiguous() for name, one in net.state_dict().items()}, target)
    return target


def _run(losses: Iterable[float]) -> None:
    torch.set_flush_denormal(True)  # vanishing gradients would otherwise be slow
    latest = []
    for step, loss in enumerate(losses, 1):
        latest.append(loss)
        if step % REPORTED_STEPS == 0:
            print(f"step {step}: mean loss {np.mean(latest):.3f}", flush=True)
            latest.clear()


CLOSED_LOOP: dict[str, Callable[[Path], Path]] = {"online": train_policy, "dvs": train_dvs}
