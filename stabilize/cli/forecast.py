"""Say at the start of a run what will make it slow: neural networks that generate frames, or the encoder."""

from typing import TYPE_CHECKING

from stabilize.terminal.printing import complain
from stabilize.terminal.progress import duration, progress

if TYPE_CHECKING:
    from stabilize.pipeline.plan import RunPlan

LONG_S = 10.0  # shorter estimates are not printed


def say_forecast(plan: RunPlan) -> None:
    """Print a line for each slow step. Raises UsageError if one cannot run, InputError for damaged weights."""
    render = plan.config.render
    if render.fill_net is None and render.restore is None and render.between == "flow":
        _say_slow_encoder(plan)
    else:
        _say_network_costs(plan)


def _say_slow_encoder(plan: RunPlan) -> None:
    from stabilize.motion.sources import CLASSICAL_SOURCES
    from stabilize.video.encode.forecast import slow_encoder_note
    from stabilize.video.encode.plan import plan_output

    config, request, video = plan.config, plan.request, plan.info.video
    has_slow_analysis = config.motion.flow not in (*CLASSICAL_SOURCES, "none") or config.fuse.quality == "high"
    has_slower_stage = has_slow_analysis or config.render.has_new_pictures or config.render.deblur
    if has_slower_stage or request.scheduler or request.target is None or not request.is_video_file:
        return
    output = plan_output(plan.output, request.target, config.encode, plan.size)
    if note := slow_encoder_note(output, config.encode, video.width * video.height):
        complain(note)


def _say_network_costs(plan: RunPlan) -> None:
    from stabilize.cli.summary import show_warnings
    from stabilize.pipeline.networks import download_render_weights
    from stabilize.rendering.network_costs import network_costs

    with progress(True) as step:  # the estimate runs the networks
        show_warnings(download_render_weights(plan.config, step))
    render, frames = plan.config.render, plan.output.video.frames
    for name, cost in network_costs(render, plan.size, frames / max(plan.info.video.frames, 1)).items():
        if not frames or frames * cost.seconds >= LONG_S:
            total = f", {duration(frames * cost.seconds)} for {frames} frames" if frames else ""
            memory = f"{max(cost.memory_bytes / 1e9, 0.1):.1f} GB of memory"
            tiles = f", in {cost.tiles} tiles" if cost.tiles > 1 else ""
            complain(f"the network {name} will take about {cost.seconds:.2f} s per frame{total}, and {memory}{tiles}")
