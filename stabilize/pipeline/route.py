"""The route of a run: motion, synchronisation, fusion, path and rendering. Start reading here.

Each stage is a function of the results of earlier ones. `writing.write_run` checks the outputs and calls `run_stages`.
Entry points that start from a `Motion` join the route at `solving.fuse_and_smooth`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from stabilize.pipeline.context import Run
from stabilize.pipeline.focus import with_focus
from stabilize.pipeline.fusion_stage import SolveInputs, check_lens_available
from stabilize.pipeline.motion_stage import MotionResult, analyse_motion
from stabilize.pipeline.render_stage import RenderResult, render_output
from stabilize.pipeline.second_analysis import retry_ambiguous_scene
from stabilize.pipeline.solving import assess_path, fuse_and_smooth
from stabilize.pipeline.sync_stage import GyroResult, find_gyro_logs, synchronise_run
from stabilize.reporting.solution import Solution, timed


@dataclass(frozen=True, slots=True)
class SolvedRun:
    """The results of the stages before rendering."""

    visual: MotionResult
    """The visual motion."""
    gyro: GyroResult
    """The rotation from a gyro log, if there is one."""
    solution: Solution
    """The stabilised path, with the warnings and durations of all these stages."""


def solve_run(run: Run) -> SolvedRun:
    """Run the stages before rendering, and keep their results. Raises like `solve_video`."""
    # A gyro log enters here, so that an unreadable one fails before any work is done.
    logs = find_gyro_logs(run)
    check_lens_available(run.config, has_log=logs is not None)

    # 1. Motion: how the background moves from each frame to the next.
    visual = analyse_motion(run, has_log=logs is not None)

    # 2. Synchronisation: the camera's rotation, from the first log that agrees with that motion.
    gyro = synchronise_run(run, visual.motion, logs)
    visual, gyro = retry_ambiguous_scene(run, visual, gyro)

    seconds = {"analyse": visual.duration_s, "gyro": gyro.duration_s}
    with timed(seconds, "solve"):
        motion = with_focus(visual.motion, run.config, run.info, run.progress)  # what a reframed window follows
        inputs = SolveInputs(motion, gyro.rotation, run.config, run.progress, run.info)

        # 3. Fusion: the path that the camera took.
        # 4. Path: the smoothest path within the crop limit.
        fused, path = fuse_and_smooth(inputs)
        solution = assess_path(path, fused, inputs, has_log=gyro.has_log)

    solution = solution.after(seconds, (*run.setup_notes, *visual.notes, *gyro.notes))
    return SolvedRun(visual, gyro, solution)


def run_stages(run: Run, *, on_solved: Callable[[Solution], None] | None = None) -> tuple[Solution, RenderResult]:
    """Stabilise a video. `on_solved` runs before rendering. Raises like `stabilize_video`."""
    # Stages 1 to 4. Their other results are freed here, because rendering takes more memory than any other stage.
    solution = solve_run(run).solution
    if on_solved is not None:
        on_solved(solution)

    # 5. Rendering: each frame is warped onto the path and encoded.
    return solution, render_output(run, solution)
