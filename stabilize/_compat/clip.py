"""The released class `Clip` and the functions around it, expressed through today's stage functions.

This module is also imported as `stabilize.pipeline.clip`. Only the alias tables refer to it.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from concurrent.futures import Executor
from contextlib import contextmanager
from dataclasses import replace
from functools import cached_property
from typing import Any

from stabilize.core import CameraPath, Motion, StablePath
from stabilize.files.frame_arrays import FrameArrays
from stabilize.files.reading import PathLike
from stabilize.fusion.gyro.match import Comparison
from stabilize.fusion.gyro.parameters import DEFAULT_LOG_PARAMETERS, LogParameters
from stabilize.fusion.parameters import FusionParameters
from stabilize.fusion.uncertainty import DEFAULT_UNCERTAINTY, UncertaintyParameters
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import CameraRotation
from stabilize.motion.records import FrameCallback
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.array_input import ArrayInput, open_run
from stabilize.pipeline.checkpoints.path_checkpoint import PathCheckpoint
from stabilize.pipeline.context import Analysis, Rendering, Run
from stabilize.pipeline.fusion_stage import SolveInputs, fuse_standard_quality
from stabilize.pipeline.motion_stage import analyse_motion
from stabilize.pipeline.parameters import DEFAULT_PARAMETERS, Parameters
from stabilize.pipeline.path_stage import smooth_path
from stabilize.pipeline.plan import RunPlan
from stabilize.pipeline.render_stage import RenderResult, render_frames, render_path
from stabilize.pipeline.route import solve_run
from stabilize.pipeline.solving import solve_with
from stabilize.pipeline.sync_stage import GyroResult, find_gyro_logs, synchronise_logs, synchronise_run
from stabilize.pipeline.writing import report_run, write_run
from stabilize.reporting.report import Report
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import StageProgress
from stabilize.settings import GyroConfig
from stabilize.settings.config import Config
from stabilize.storage.checkpoints import CheckpointFolder
from stabilize.streaming.sequences import frames_to_arrays
from stabilize.tuning.log import ComparedLog
from stabilize.video.frame import Frame
from stabilize.video.probe import MediaInfo

lazy = cached_property


class Clip:
    """A run whose stages are computed when their attributes are first read. The arguments are those of `Run`."""

    def __init__(
        self,
        plan: RunPlan,
        progress: StageProgress | None = None,
        *,
        motion: Motion | None = None,
        solution: Solution | None = None,
        logs: Iterator[Any] | None = None,
        analysis: Analysis | None = None,
        on_frame: FrameCallback | None = None,
        executor: Executor | None = None,
    ) -> None:
        self.plan, self.info, self.config, self.progress = plan, plan.info, plan.config, progress
        read_logs = None if logs is None else tuple(logs).__iter__
        self._run = Run(plan, progress, motion, solution, read_logs, analysis, on_frame=on_frame, executor=executor)
        self._rendered = RenderResult(0)
        self.start_s = self._run.start_s
        self.notes: tuple[str, ...] = ()
        self.frame_warnings: tuple[str, ...] = ()

    @cached_property
    def logs(self) -> Iterator[Any] | None:
        return find_gyro_logs(self._run)

    @cached_property
    def motion(self) -> Motion:
        visual = analyse_motion(self._run, has_log=self.logs is not None)
        self.notes += visual.notes
        self._run = replace(self._run, analysis=lambda *_: (visual.motion, visual.notes))  # it is not measured twice
        return visual.motion

    @cached_property
    def _gyro(self) -> GyroResult:
        gyro = synchronise_run(self._run, self.motion, self.logs)
        self.notes += gyro.notes
        return gyro

    @property
    def comparison(self) -> Comparison:
        return self._gyro.comparison or Comparison()

    @property
    def rotation(self) -> CameraRotation | None:
        return self._gyro.rotation

    @property
    def solution(self) -> Solution:
        if self._run.saved_solution is not None:
            return self._run.saved_solution
        solved = solve_run(self._run)
        self.motion, self._gyro = solved.visual.motion, solved.gyro
        self.notes = (*solved.visual.notes, *solved.gyro.notes)
        self._run = replace(self._run, saved_solution=solved.solution)
        return solved.solution

    def write(self, rendering: Rendering | None = None, *, warnings: Sequence[str] = ()) -> Report:
        return write_run(replace(self._run, rendering=rendering), warnings)

    def render(self, path: StablePath) -> tuple[int, tuple[str, ...]]:
        self._rendered = render_path(self.plan, path, self.progress)
        return self._rendered.frames, self._rendered.notes

    def frames(self) -> Generator[tuple[float, Frame]]:
        results: list[RenderResult] = []
        yield from render_frames(self._run, self.solution.path, results.append)
        self._rendered = results[0]
        self.frame_warnings = self._rendered.notes

    def report(self, target: PathLike, frames: int, warnings: Sequence[str]) -> Report:
        rendered = replace(self._rendered, frames=frames, notes=())
        return replace(report_run(self._run, self.solution, rendered, warnings), target=str(target))


class Log(ComparedLog):
    """The gyro log of a clip, for the page of `tune`."""

    def __init__(self, clip: Clip) -> None:
        super().__init__(clip.motion, clip.comparison, clip.start_s(clip.motion.timeline))


@contextmanager
def open_clip(source: ArrayInput, config: Config, progress: StageProgress | None = None) -> Iterator[Clip]:
    """Yield the clip of frames in memory."""
    with open_run(source, config, progress) as run:
        yield Clip(run.plan, progress, logs=None if run.read_logs is None else run.read_logs())


def output_arrays(clip: Clip, arrays: FrameArrays) -> Generator[tuple[float, Any]]:
    """Yield the timestamp and the image of each output frame."""
    return frames_to_arrays(clip.frames(), clip.plan, arrays)


def synchronised_rotation(
    motion: Motion,
    logs: Iterator[Any],
    config: GyroConfig,
    progress: StageProgress | None = None,
    *,
    parameters: LogParameters = DEFAULT_LOG_PARAMETERS,
    uncertainty: UncertaintyParameters = DEFAULT_UNCERTAINTY,
    skipped_s: float = 0.0,
) -> tuple[CameraRotation | None, tuple[str, ...]]:
    """Return the rotation and the notes of `synchronise_logs`."""
    fusion = FusionParameters(log=parameters, uncertainty=uncertainty)
    gyro = synchronise_logs(motion, logs, config, progress, skipped_s=skipped_s, parameters=fusion)
    return gyro.rotation, gyro.notes


def solved_path(
    motion: Motion,
    gyro: CameraRotation | None,
    config: Config,
    progress: StageProgress | None = None,
    video: MediaInfo | None = None,
    *,
    refine: Callable[[CameraPath, LensCorrection | None], CameraPath] | None = None,
    parameters: Parameters = DEFAULT_PARAMETERS,
) -> SolvedPath:
    """Fuse the motion, apply `refine` and call the solver."""
    inputs = SolveInputs(motion, gyro, config, progress, video, parameters)
    fused = fuse_standard_quality(inputs)
    if refine is not None:
        fused = replace(fused, camera=refine(fused.camera, fused.correction))
    return smooth_path(fused, inputs)


def sphere_solution(
    motion: Motion,
    log: CameraRotation | None,
    config: Config,
    progress: StageProgress | None,
    parameters: Parameters,
    *,
    has_log: bool = False,
) -> Solution:
    """Fuse and smooth the rotations of a sphere."""
    return solve_with(motion, log, config, progress, parameters=parameters, has_log=has_log)


def solve_with_checkpoint(
    plan: RunPlan, folder: CheckpointFolder, solve: Callable[[], Solution], progress: StageProgress | None
) -> Solution:
    """Return the solution that an earlier run saved in the `folder`, or else call `solve` and save its result."""
    checkpoint = PathCheckpoint(plan, folder)
    solution = checkpoint.load(progress)
    if solution is None:
        solution = solve()
        checkpoint.save(solution)
    return solution
