"""Estimate the time and memory that the networks of a run will need, before it begins."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from stabilize.nets.weights import require_network
from stabilize.rendering.fill.networks import FUSED_STEPS, network_input_size
from stabilize.settings import Device, RenderConfig

if TYPE_CHECKING:
    from stabilize.nets.cost import Cost


def network_costs(config: RenderConfig, size: tuple[int, int], ratio: float) -> dict[str, Cost]:
    """Return each network's cost per output frame of (width, height), at `ratio` output frames per input frame.

    Raises UsageError where a network cannot run, InputError for damaged weights.
    """
    # At an integer ratio, the input frames are among the output frames. Each of the others is composed from both sides.
    is_integer = abs(ratio - round(ratio)) < 0.05 * ratio
    interpolated = (1 - 1 / round(ratio) if is_integer else 1.0) if config.has_own_times else 0.0
    uses = (
        (config.fill_net, network_input_size(size), 1 + interpolated),
        (config.restore, (size[0] // 2, size[1]) if config.restore == "nafssr" else size, 1 + interpolated),
        (None if config.between == "flow" else config.between, size, interpolated),
    )
    costs: dict[str, Cost] = {}
    for name, input_size, calls in uses:
        if name and calls:
            cost = _cost(name, input_size, 1 / max(ratio, 2), config.device)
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
    # FuSta also runs RAFT, and cannot be tiled: it warps features across the whole frame.
    flow, image, area_px = FlowEstimator("raft", device), np.zeros((SIDE_MIN_PX,) * 2, np.uint8), size[0] * size[1]
    flow_s = len(FUSED_STEPS) * seconds_of(lambda: flow(image, image)) * area_px / image.size
    return Cost(cost.seconds + flow_s, network.bytes_per_px * area_px)
