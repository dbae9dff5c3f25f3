"""Stage 5, rendering: warp the frames along a path, into the outputs of a run or for a caller that takes frames."""

import time
from collections.abc import Callable, Generator
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, replace

from stabilize.core import Float32, StablePath
from stabilize.pipeline import sinks
from stabilize.pipeline.checkpoints.segments import one_pass_notes, plan_segments, render_in_segments
from stabilize.pipeline.context import Run, with_checkpoints
from stabilize.pipeline.plan import RunPlan
from stabilize.rendering.renderer import FrameRenderer
from stabilize.reporting.solution import Solution
from stabilize.runtime import heap
from stabilize.runtime.progress import StageProgress
from stabilize.video.decode.open_input import reopen
from stabilize.video.frame import Frame


@dataclass(frozen=True, slots=True)
class RenderResult:
    """The result of the rendering stage."""

    frames: int
    """The number of output frames."""
    notes: tuple[str, ...] = ()
    """Warnings and notes for the user."""
    invented: Float32 | None = None
    """(n,) invented fraction of each frame of the path, or NaN where it was not measured."""
    duration_s: float = 0.0
    """The time that the stage took."""


def render_output(run: Run, solution: Solution) -> RenderResult:
    """Write the output of a run, with the caller's own rendering if there is one. Raises like `render`."""
    heap.trim()  # returns the memory of the earlier stages to the system
    start_s = time.perf_counter()
    if run.rendering is None:
        result = _render_to_sinks(run, solution.path, solution)
    else:
        target = run.plan.request.target
        assert target is not None
        warnings = run.rendering(run.info, solution, target, run.config, run.progress)
        result = RenderResult(_expected_frames(run, solution.path), (*warnings, *_checkpoint_notes(run)))
    return replace(result, duration_s=time.perf_counter() - start_s)


def render_path(plan: RunPlan, path: StablePath, progress: StageProgress | None = None) -> RenderResult:
    """Run this stage alone, on any kind of path. Raises like `render`."""
    with with_checkpoints(Run(plan, progress)) as run:
        return _render_to_sinks(run, path, None)


def render_frames(
    run: Run, path: StablePath, on_finished: Callable[[RenderResult], None] | None = None
) -> Generator[tuple[float, Frame]]:
    """Yield each output frame with its time in seconds since the first, and then call `on_finished`."""
    renderer = FrameRenderer(run.info, path, run.config.render)
    total = _expected_frames(run, path)
    first_pts, done = None, 0
    start_s = time.perf_counter()
    if run.progress:
        run.progress("render", 0, total)
    with closing(renderer.frames()) as frames:
        for done, frame in enumerate(frames, start=1):
            if first_pts is None:
                first_pts = frame.pts
            if run.progress:
                run.progress("render", min(done, total), total)
            yield float((frame.pts - first_pts) * renderer.output.video.time_base), frame
    if on_finished is not None:
        on_finished(RenderResult(done, renderer.warnings, renderer.invented.fractions, time.perf_counter() - start_s))


def _render_to_sinks(run: Run, path: StablePath, solution: Solution | None) -> RenderResult:
    """Render in one pass, or a long video in segments, each of which is a checkpoint. Workers need the `solution`."""
    segments = plan_segments(run.plan, path, run.workers)
    if run.checkpoints is None or segments is None:
        result = _render_in_one_pass(run, path)
        idle_worker_notes = one_pass_notes(run.config.render) if run.workers else ()
        return replace(result, notes=(*result.notes, *idle_worker_notes, *_checkpoint_notes(run)))

    invented: list[Float32] = []
    frames, warnings = render_in_segments(
        run.plan,
        path,
        segments,
        run.checkpoints,
        frames=_expected_frames(run, path),
        progress=run.progress,
        workers=None if run.workers is None or solution is None else (run.workers, solution),
        on_invented=invented.append,
    )
    return RenderResult(frames, (*warnings, *_checkpoint_notes(run)), invented[0])


def _render_in_one_pass(run: Run, path: StablePath) -> RenderResult:
    request = run.plan.request
    renderer = FrameRenderer(run.info, path, run.config.render, masks=request.mask is not None)
    total = _expected_frames(run, path)
    done = 0
    if run.progress:
        run.progress("render", 0, total)  # a network may take a minute for its first frame
    outputs: list[sinks.Sink] = []
    closed_early = (BrokenPipeError,) if request.is_pipe else ()  # its reader may have seen enough
    with suppress(*closed_early), ExitStack() as stack:
        source = stack.enter_context(reopen(renderer.info))
        outputs = sinks.open_sinks(run.plan, renderer, source, stack)
        frames = stack.enter_context(closing(renderer.frames(source=source)))
        for done, frame in enumerate(frames, start=1):
            for output in outputs:
                output.write(frame)
            if run.progress:
                run.progress("render", min(done, total), total)
    output_warnings = (warning for output in outputs for warning in output.warnings)
    return RenderResult(done, (*renderer.warnings, *output_warnings), renderer.invented.fractions)


def _expected_frames(run: Run, path: StablePath) -> int:
    """Return the number of output frames; with frame interpolation it is an estimate."""
    if run.config.render.has_new_pictures:
        return run.plan.output.video.frames
    return int(run.info.span.contains_each(path.timeline.pts).sum())


def _checkpoint_notes(run: Run) -> tuple[str, ...]:
    """Return what becomes of the checkpoints of an earlier run that this one has not used."""
    return () if run.checkpoints is None else run.checkpoints.notes
