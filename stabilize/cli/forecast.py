"""Before a long run with networks that make pictures: how long it will take, and how much memory."""

from __future__ import annotations

from typing import TYPE_CHECKING

from localfiles.terminal import complain
from stabilize.cli.progress import duration

if TYPE_CHECKING:
    from stabilize.config import Config
    from stabilize.video.probe import MediaInfo

LONG_S = 10.0  # less is not said


def say_forecast(info: MediaInfo, config: Config) -> None:
    """A line for each network. Raises UsageError where one cannot run, InputError for damaged weights."""
    render = config.render
    if render.fill_net is None and render.restore is None and render.between == "flow":
        return
    from stabilize.pipeline import used_video
    from stabilize.rendering.forecast import network_costs
    from stabilize.rendering.size import planned_size
    from stabilize.video.retiming import retimed

    used = used_video(info, config)
    size = planned_size(used.video, config.path, render)
    frames = retimed(used, render).video.frames
    for name, cost in network_costs(render, size, frames / max(used.video.frames, 1)).items():
        if not frames or frames * cost.seconds >= LONG_S:
            total = f", {duration(frames * cost.seconds)} for {frames} frames" if frames else ""
            memory = f"{max(cost.memory_bytes / 1e9, 0.1):.1f} GB of memory"
            tiles = f", in {cost.tiles} tiles" if cost.tiles > 1 else ""
            complain(f"the network {name} will take about {cost.seconds:.2f} s a frame{total}, and {memory}{tiles}")
