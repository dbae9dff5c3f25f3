"""What surrounds `route.run_stages`: the checks before it, resuming after a finished stage, and the report."""

import logging
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import replace

from stabilize.notes.path import summary_at_input_speed, summary_of_preview, summary_of_whole_path
from stabilize.pipeline import networks, sinks
from stabilize.pipeline.checkpoints.output_checkpoint import finished_report, save_output_checkpoint
from stabilize.pipeline.checkpoints.parts import has_parts
from stabilize.pipeline.context import Run, with_checkpoints
from stabilize.pipeline.route import run_stages
from stabilize.pipeline.stages.render import RenderResult, render_output
from stabilize.reporting.invented import invented_notes
from stabilize.reporting.report import Report
from stabilize.reporting.solution import Solution
from stabilize.runtime import spool
from stabilize.runtime.progress import RESUME
from stabilize.video.decode.open_input import reopen

logger = logging.getLogger(__name__)


def write_run(run: Run, warnings: Sequence[str] = ()) -> Report:
    """Check the outputs, run the stages, and return the report, to which the caller's `warnings` are added."""
    plan = run.plan
    assert plan.request.target is not None
    has_comparison = plan.request.compare is not None
    with spool.use_folder_of(plan.request.target), ExitStack() as input_stack:
        if has_comparison and (finished := finished_report(plan)):
            _resume_comparison(run, finished.frames)
            return finished

        source = input_stack.enter_context(reopen(run.info))  # the analysis reads on from the same open file
        sinks.check_sinks(plan, source)
        download_notes = networks.download_render_weights(run.config, run.progress)  # fails before the analysis
        prepared = replace(run, open_input=source, setup_notes=download_notes)
        with with_checkpoints(prepared) as resumable:
            solution, rendered = _run_remaining_stages(resumable, close_input=input_stack.close)
            report = report_run(run, solution, rendered, warnings)
            if has_comparison:
                if resumable.checkpoints is not None:
                    save_output_checkpoint(plan, resumable.checkpoints, report)
                sinks.write_comparison(plan, run.progress)
    return report


def _run_remaining_stages(run: Run, close_input: Callable[[], None]) -> tuple[Solution, RenderResult]:
    """Run all stages, or only the rendering if the caller or an interrupted run has solved the path."""
    solution, checkpoint = run.saved_solution, None
    if solution is None and run.checkpoints is not None and not run.has_callers_motion and has_parts(run.info):
        from stabilize.pipeline.checkpoints.path_checkpoint import (
            PathCheckpoint,  # imported late: path files load SciPy
        )

        checkpoint = PathCheckpoint(run.plan, run.checkpoints)
        solution = checkpoint.load(run.progress)
    if solution is not None:
        close_input()
        return solution, render_output(run, solution)

    def on_solved(solved: Solution) -> None:
        if checkpoint is not None:
            checkpoint.save(solved)
        close_input()  # frees the decoder of the analysis

    return run_stages(run, on_solved=on_solved)


def _resume_comparison(run: Run, frames: int) -> None:
    """Write only the comparison, and then remove the checkpoints of the interrupted run."""
    logger.info("resuming with the comparison: an interrupted run has finished the output")
    sinks.check_files_of(run.plan)
    with with_checkpoints(run):
        if run.progress:
            run.progress(RESUME + "compare", 0, frames)
        sinks.write_comparison(run.plan, run.progress)


def report_run(run: Run, solution: Solution, rendered: RenderResult, warnings: Sequence[str] = ()) -> Report:
    """Return the report of a finished run, to which the caller's `warnings` are added."""
    request = run.plan.request
    solution = solution.as_rendered(run.config.render)
    decoder_notes = (run.info.decoder_note,) if run.info.decoder_note else ()
    rendering_notes = *rendered.notes, *invented_notes(rendered.invented, run.config.path)
    report = solution.report(
        run.info,
        request.target or "",
        {"render": rendered.duration_s},
        (*warnings, *rendering_notes, *_scope_notes(run, solution), *decoder_notes),
        request.mask,
        frames=rendered.frames,
        invented=rendered.invented,
        uncropped=run.config.render.uncropped,
        deblur=run.config.render.deblur,
    )
    for stage, duration_s in report.seconds.items():
        logger.debug("the stage %s took %.2f s", stage, duration_s)
    return replace(report, weights=_used_weights(run))


def _scope_notes(run: Run, solution: Solution) -> Iterator[str]:
    """Say where the measurements of the path are not those of the output."""
    first_and_last_pts = solution.path.timeline.pts[[0, -1]]
    if not run.info.span.contains_each(first_and_last_pts).all():
        if (context := run.plan.context) is None:
            yield summary_of_whole_path()
        else:
            yield summary_of_preview(context.config.part.start_s, context.config.part.end_s)
    is_retimed = run.config.render.slow != 1 or run.config.render.speed != 1
    if is_retimed and not solution.evidence.shake_unknown:
        yield summary_at_input_speed()


def _used_weights(run: Run) -> tuple[str, ...]:
    """Return the names of the network weights of all stages whose result the caller did not supply."""
    names: list[str] = []
    if run.saved_solution is None:
        if run.saved_motion is None:
            names += networks.motion_weights(run.config)
        names += networks.solver_weights(run.config)
    names += networks.render_weights(run.config)
    return tuple(dict.fromkeys(names))
