"""What the networks of a run will take of time and memory, found before it begins."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from stabilize.nets.weights import require_network
from stabilize.rendering.fill.networks import FUSED_STEPS, network_input_size
from stabilize.settings import Device, RenderConfig

if TYPE_CHECKING:
    from stabilize.nets.cost import Cost


def network_costs(config: RenderConfig, size: tuple[int, int], ratio: float) -> dict[str, Cost]:
    """For an output frame of (width, height), of which there are `ratio` for each that was filmed.

    Raises UsageError where a network cannot run, InputError for damaged weights.
    """
    # At a whole ratio, the filmed frames are among those of the output. Each of the others is composed from both sides.
    whole = abs(ratio - round(ratio)) < 0.05 * ratio
    new = (1 - 1 / round(ratio) if whole else 1.0) if config.has_own_times else 0.0
    uses = (
        (config.fill_net, network_input_size(size), 1 + new),
        (config.restore, (size[0] // 2, size[1]) if config.restore == "nafssr" else size, 1 + new),
        (None if config.between == "flow" else config.between, size, new),
    )
    costs: dict[str, Cost] = {}
    for name, seen, calls in uses:
        if name and calls:
            cost = _cost(name, seen, 1 / max(ratio, 2), config.device)
            costs[name] = replace(cost, seconds=calls * cost.seconds)
    return costs


def _cost(name: str, size: tuple[int, int], time: float, device: Device) -> Cost:
    require_network(name, device)
    from stabilize.nets.cost import Cost, seconds_of
    from stabilize.nets.flow.estimator import FlowEstimator
    from stabilize.nets.frame_network import load_frame_network
    from stabilize.nets.onnx_runtime import SIDE_MIN_PX

    network = load_frame_network(name, device)
    cost = network.cost(size, time)
    if name != "fusta":
        return cost
    # It runs RAFT as well, and takes its frames whole: features are carried across them.
    flow, picture, area_px = FlowEstimator("raft", device), np.zeros((SIDE_MIN_PX,) * 2, np.uint8), size[0] * size[1]
    flow_s = len(FUSED_STEPS) * seconds_of(lambda: flow(picture, picture)) * area_px / picture.size
    return Cost(cost.seconds + flow_s, network.bytes_per_px * area_px)
