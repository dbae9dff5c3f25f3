"""The unsupervised task of `nets.path.yu2020`: minimise the remaining motion with low-frequency warp fields.

`motion` and `frequency` follow the paper's losses on a window. In a run the window slides, and only the warp of its
second frame is kept, so the task slides it too, and backpropagates the `shake` and `crop` of the kept warps.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from itertools import pairwise

import cv2
import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from stabilize.core import Float, UInt8
from stabilize.geometry.flow import dense_flow
from stabilize.nets.path.yu2020 import NODES, WINDOW, Yu2020
from stabilize.training.mesh_motion import mesh_flows, residual_shake
from stabilize.training.shots import Footage
from stabilize.training.task import HELD_OUT_SEED, Batch, Task

LOSS_WEIGHTS: Mapping[str, float] = {"motion": 0.2, "frequency": 2.0, "shake": 1.0, "crop": 1.0}
FLOW_SIDE_PX = 128  # size at which the flow of clips is estimated
FRAMES = 60  # over which the window slides
PAIRS = FRAMES + WINDOW - 2
EXAMPLES, HELD_OUT = 6, 48
WINDOW_STRIDE = 15  # `motion` uses only some of the windows, because they overlap
RATE = 1e-2


def warp_task(footage: Footage | None, weights: Mapping[str, float]) -> Task:
    """Return the task. The flow is that of synthetic cameras; with footage, half of it is measured in its shots."""
    parts = (footage.train, footage.held_out) if footage else ((), ())
    train, held_out = ([_flows(shot) for shot in shots] for shots in parts)
    unseen = _sequences(held_out, HELD_OUT, np.random.default_rng(HELD_OUT_SEED))
    batch = partial(_sequences, train, EXAMPLES)
    return Task("yu2020", Yu2020, batch, _losses, weights, (unseen,), _val_metric, "residual shake ratio", RATE)


def _flows(shot: UInt8) -> Float:
    """Estimate the flow (2, pairs, nodes, nodes) of a shot, in units. That of a short shot is mirrored in time."""
    small = (cv2.resize(frame, (FLOW_SIDE_PX, FLOW_SIDE_PX), interpolation=cv2.INTER_AREA) for frame in shot)
    grays = (np.asarray(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), np.uint8) for frame in small)
    flows = [cv2.resize(dense_flow(*pair), (NODES, NODES), interpolation=cv2.INTER_AREA) for pair in pairwise(grays)]
    units_per_px = np.array(shot.shape[2:0:-1]) / max(shot.shape[1:3]) / (FLOW_SIDE_PX / 2)
    missing = (0, 0), (0, max(PAIRS - len(flows), 0)), (0, 0), (0, 0)
    return np.pad(np.moveaxis(np.array(flows) * units_per_px, -1, 0), missing, mode="symmetric")


def _sequences(measured: Sequence[Float], count: int, rng: np.random.Generator) -> Batch:
    """Draw sequences of flow (count, 2, pairs, nodes, nodes)."""
    flows = mesh_flows(rng, count, PAIRS, NODES)[0]
    for index in range(count // 2 if measured else 0):
        shot = measured[int(rng.integers(len(measured)))]
        flows[index] = shot[:, rng.integers(shot.shape[1] - PAIRS + 1) :][:, :PAIRS]
    return (torch.tensor(flows, dtype=torch.float32),)


def _slide(net: Yu2020, flows: Tensor) -> tuple[Tensor, list[tuple[Tensor, Tensor]]]:
    """Return the kept warps (b, 2, frames, nodes, nodes), and the flow and the warps of each window."""
    kept, windows = [torch.zeros_like(flows[:, :, :1])], []
    for start in range(FRAMES - 1):
        first, later = flows[:, :, start : start + WINDOW].split([1, WINDOW - 1], dim=2)
        window = torch.cat([first + kept[-1], later], dim=2)  # its first frame is warped already
        warps = net(window)
        kept.append(warps[:, :, 1:2].clamp(-1, 1))
        windows.append((window, warps))
    return torch.cat(kept, dim=2), windows


def _losses(net: Yu2020, batch: Batch) -> dict[str, Tensor]:
    kept, windows = _slide(net, batch[0])
    flows, warps = (torch.cat(part) for part in zip(*windows[::WINDOW_STRIDE], strict=True))
    # Both ends of a window are fixed, so no warp changes the mean motion; the loss excludes it.
    before, after = (_rms(one - one.mean(dim=2, keepdim=True)) for one in (flows.detach(), flows - warps.diff(dim=2)))
    return {
        "motion": (after / before).mean(),
        "frequency": _roughness(kept),
        "shake": _shake(batch[0], kept),
        "crop": _rms(kept).mean(),
    }


def _roughness(warps: Tensor) -> Tensor:
    """Penalise second differences, which weight the spectrum by squared frequency and leave roll free."""
    return (_rms(warps.diff(n=2, dim=3)) + _rms(warps.diff(n=2, dim=4))).mean()


def _shake(flows: Tensor, warps: Tensor) -> Tensor:
    path = functional.pad(flows[:, :, : FRAMES - 1].cumsum(dim=2), (0, 0, 0, 0, 1, 0))
    return residual_shake(*(one.movedim(2, -1).flatten(1, 3) for one in (path, path - warps)))


def _val_metric(net: Yu2020, batch: Batch) -> Tensor:
    return _shake(batch[0], _slide(net, batch[0])[0])


def _rms(fields: Tensor) -> Tensor:
    return (fields.square().flatten(1).mean(dim=1) + 1e-12).sqrt()
