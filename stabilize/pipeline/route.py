"""The route of a run: motion, synchronisation, fusion, path and rendering. Start reading here.

Each stage is a function of the results of earlier ones. `writing.write_run` checks the outputs and calls `run_stages`.
Entry points that start from a `Motion` join the route at `solve_motion`.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace

from stabilize.core import Motion
from stabilize.core.sphere_camera import SphereCamera
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.assessment import assess_path
from stabilize.pipeline.context import Run
from stabilize.pipeline.focus import with_focus
from stabilize.pipeline.parameters import DEFAULT_PARAMETERS, Parameters
from stabilize.pipeline.second_analysis import retry_ambiguous_scene
from stabilize.pipeline.solve_plan import SolveInputs, check_lens_available, plan_solve
from stabilize.pipeline.stages.fusion import FusedMotion, fuse_motion
from stabilize.pipeline.stages.motion import MotionResult, analyse_motion
from stabilize.pipeline.stages.path import smooth_path
from stabilize.pipeline.stages.render import RenderResult, render_output
from stabilize.pipeline.stages.sync import NO_LOG, GyroResult, find_gyro_logs, synchronise_run
from stabilize.reporting.solution import Solution, timed
from stabilize.runtime.blas import one_blas_thread
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.video.probe import MediaInfo


@dataclass(frozen=True, slots=True)
class SolvedRun:
    """The results of the stages before rendering."""

    visual: MotionResult
    """The visual motion."""
    gyro: GyroResult
    """The rotation from a gyro log, if there is one."""
    solution: Solution
    """The stabilised path, with the warnings and durations of all these stages."""


@one_blas_thread()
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

    # 3. Fusion: the path that the camera took.
    # 4. Path: the smoothest path within the crop limit.
    solution = solve_motion(visual.motion, run.config, gyro, run.info, run.progress)
    return SolvedRun(visual, gyro, solution.after({"analyse": visual.duration_s}, (*run.setup_notes, *visual.notes)))


def solve_motion(
    motion: Motion,
    config: Config | None = None,
    gyro: GyroResult = NO_LOG,
    video: MediaInfo | None = None,
    progress: StageProgress | None = None,
    *,
    parameters: Parameters = DEFAULT_PARAMETERS,
) -> Solution:
    """Run stages 3 and 4, and return the path with what a report needs. Raises like `solve`.

    The solution has the notes and the duration of `gyro` too. `video` is for the steps that read frames.
    """
    config = config or Config()
    seconds = {"gyro": gyro.duration_s}
    with timed(seconds, "solve"):
        motion = with_focus(motion, config, video, progress, parameters=parameters)  # what the window keeps in view
        inputs = plan_solve(motion, gyro.rotation, config, progress, video, parameters)
        fused, path = fuse_and_smooth(inputs)
        solution = assess_path(path, fused, inputs, has_log=gyro.has_log)
    return solution.after(seconds, gyro.notes)


@one_blas_thread()
def fuse_and_smooth(inputs: SolveInputs) -> tuple[FusedMotion | SphereCamera, SolvedPath]:
    """Run stages 3 and 4, and return the result of each. Raises like `solve`.

    Every entry point except live video calls this function, so a stage between fusion and path belongs here.
    """
    fused = fuse_motion(inputs)
    path = smooth_path(fused, inputs)
    return fused, path


def run_stages(run: Run, *, on_solved: Callable[[Solution], None] | None = None) -> tuple[Solution, RenderResult]:
    """Stabilise a video. `on_solved` runs before rendering. Raises like `stabilize_video`."""
    # Stages 1 to 4. Their other results are freed here, because rendering takes more memory than any other stage.
    context = run.plan.context
    solved_run = run if context is None else replace(run, plan=context, open_input=None, checkpoints=None)
    solution = solve_run(solved_run).solution
    if on_solved is not None:
        on_solved(solution)

    # 5. Rendering: each frame is warped onto the path and encoded.
    return solution, render_output(run, solution)
