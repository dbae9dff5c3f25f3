"""Estimate the time and memory of a run that generates frames with neural networks."""

from __future__ import annotations

from typing import TYPE_CHECKING

from stabilize.cli.progress import duration
from stabilize_system.terminal import complain

if TYPE_CHECKING:
    from stabilize.pipeline.plan import RunPlan

LONG_S = 10.0  # shorter estimates are not printed


def say_forecast(plan: RunPlan) -> None:
    """Print a line for each slow network. Raises UsageError if one cannot run, InputError for damaged weights."""
    render, frames = plan.config.render, plan.output.video.frames
    if render.fill_net is None and render.restore is None and render.between == "flow":
        return
    from stabilize.rendering.network_costs import network_costs

    for name, cost in network_costs(render, plan.size, frames / max(plan.info.video.frames, 1)).items():
        if not frames or frames * cost.seconds >= LONG_S:
            total = f", {duration(frames * cost.seconds)} for {frames} frames" if frames else ""
            memory = f"{max(cost.memory_bytes / 1e9, 0.1):.1f} GB of memory"
            tiles = f", in {cost.tiles} tiles" if cost.tiles > 1 else ""
            complain(f"the network {name} will take about {cost.seconds:.2f} s per frame{total}, and {memory}{tiles}")
