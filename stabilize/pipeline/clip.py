"""A planned run as one object: each stage is computed when it is first needed, and kept."""

from __future__ import annotations

import logging
from collections.abc import Callable, Generator, Iterator, Sequence
from concurrent.futures import Executor
from contextlib import ExitStack, closing, contextmanager, nullcontext, suppress
from dataclasses import replace
from importlib import import_module
from itertools import tee
from pathlib import Path
from typing import TYPE_CHECKING, Any, Generic, TypeVar, cast

from stabilize.core import Float32, Motion, StablePath, Timeline
from stabilize.errors import UsageError
from stabilize.files.reading import PathLike
from stabilize.fusion.gyro.find import candidate_logs, no_log_error, switched_off_notes
from stabilize.geometry.rotation import CameraRotation
from stabilize.motion.records import FrameCallback
from stabilize.notes.gyro import scene_chosen_by_log
from stabilize.notes.path import summary_at_input_speed, summary_of_whole_path
from stabilize.pipeline import networks, sinks
from stabilize.pipeline.analysis import measure, unmeasured_motion
from stabilize.pipeline.motion_cache import through_cache
from stabilize.pipeline.output_checkpoint import finished_report, save_output_checkpoint
from stabilize.pipeline.parts import has_parts, measure_in_parts
from stabilize.pipeline.plan import RunPlan
from stabilize.pipeline.resume import Workers
from stabilize.pipeline.segments import one_pass_notes, plan_segments, render_in_segments
from stabilize.pipeline.solving import solve_with
from stabilize.rendering.renderer import FrameRenderer
from stabilize.reporting.report import Report
from stabilize.reporting.solution import Solution, timed
from stabilize.runtime import heap, spool
from stabilize.runtime.parallel import run_meanwhile
from stabilize.runtime.progress import RESUME, StageProgress
from stabilize.settings.config import Config
from stabilize.storage.checkpoints import CheckpointFolder
from stabilize.text.messages import Option
from stabilize.video.decode.open_input import OpenInput, reopen
from stabilize.video.frame import Frame
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import MediaInfo

if TYPE_CHECKING:
    from stabilize.fusion.gyro.match import Comparison
    from stabilize.gyro.readers import Candidate

logger = logging.getLogger(__name__)

T = TypeVar("T")
AMBIGUITY_TO_RETRY = 0.2  # mean `Motion.ambiguity` from which a refused log is compared with the other layer
Analysis = Callable[[MediaInfo | OpenInput, Config, StageProgress | None, bool], tuple[Motion, tuple[str, ...]]]
"""A replacement for `measure`."""
Rendering = Callable[[MediaInfo, Solution, PathLike, Config, StageProgress | None], tuple[str, ...]]
"""A replacement for `Clip.render`: it writes a solved video and returns warnings."""


def import_gyro_code() -> None:
    """Import what the synchronisation of a log needs, which takes about as long as the synchronisation itself."""
    import_module("scipy.spatial.transform")
    import_module("stabilize.fusion.gyro.synchronised")


class lazy(Generic[T]):
    """`functools.cached_property` without its lock, which in Python 3.11 makes clips in other threads wait."""

    def __init__(self, compute: Callable[[Any], T]) -> None:
        self._compute, self.__doc__ = compute, compute.__doc__

    def __get__(self, clip: object, owner: type | None = None) -> T:
        return cast(T, self if clip is None else vars(clip).setdefault(self._compute.__name__, self._compute(clip)))


class Clip:
    """The stages of one run: motion, gyro rotation, path and output. One thread at a time may use it.

    Args:
        plan: The validated run.
        progress: Called with the stage, the frames done and their total.
        motion: A saved motion, in place of the analysis.
        solution: A saved path, in place of the analysis and the solver.
        logs: Gyro logs in memory, in place of the files.
        analysis: Measures the motion; by default `measure`, through the cache if the request says so.
        on_frame: Called during the analysis, when a frame's motion is final.
        executor: Runs the `workers` of the request.
    """

    def __init__(
        self,
        plan: RunPlan,
        progress: StageProgress | None = None,
        *,
        motion: Motion | None = None,
        solution: Solution | None = None,
        logs: Iterator[Candidate] | None = None,
        analysis: Analysis | None = None,
        on_frame: FrameCallback | None = None,
        executor: Executor | None = None,
    ) -> None:
        self.plan, self.info, self.config, self.progress = plan, plan.info, plan.config, progress
        self.notes: tuple[str, ...] = ()
        """Warnings of the analysis and the synchronisation so far."""
        self.frame_warnings: tuple[str, ...] = ()
        """Warnings of the rendering, once `frames` has ended."""
        self._analysis, self._on_frame = analysis, on_frame
        self._is_log_only = self.config.motion.is_log_only and motion is None
        self._workers = None if executor is None else Workers(executor, plan.request.workers)
        self._folder: CheckpointFolder | None = None
        self._invented: Float32 | None = None
        self._input: MediaInfo | OpenInput = plan.info
        self._seconds: dict[str, float] = {} if motion is None else {"analyse": 0.0}
        self._stage_weights = [networks.render_weights]
        if solution is None:
            self._stage_weights[:0] = [*([] if motion else [networks.motion_weights]), networks.solver_weights]
        self._spare_logs: Iterator[Candidate] | None = None  # for a second analysis
        if logs is not None:
            logs, self._spare_logs = tee(logs)
        given = {"motion": motion, "solution": solution, "logs": logs}
        vars(self).update({name: value for name, value in given.items() if value})

    @lazy
    def logs(self) -> Iterator[Candidate] | None:
        """The gyro logs that may belong to the video, or None. Raises GyroError if a given one cannot be read."""
        info, gyro = self.info, self.plan.request.gyro
        log, geometry = None if gyro is None else Path(gyro), one_eye(info.video).geometry
        return candidate_logs(info.path, log, self.config.gyro, info.tracks, geometry=geometry)

    @lazy
    def motion(self) -> Motion:
        """The visual motion. Raises InputError, MotionError."""
        if self._is_log_only:
            if self.logs is None:
                raise no_log_error(Option("--flow", "none"))
            with timed(self._seconds, "analyse"):
                return unmeasured_motion(self.info)
        self.notes += networks.download_motion_weights(self.config, self.progress)  # the cache's key includes them
        # The analysis leaves a core idle until its first window of frames is tracked. An executor may fork, and
        # its child would wait forever for an import that was under way.
        imports = run_meanwhile(import_gyro_code) if self.logs is not None and self._workers is None else nullcontext()
        with timed(self._seconds, "analyse"), imports:
            if self._analysis is not None:
                motion, notes = self._analysis(self._input, self.config, self.progress, self._needs_matches)
            elif self.plan.request.cached:
                motion, notes = through_cache(self.info, self.config, self._needs_matches, self._measure)
            else:
                motion, notes = self._measure()
        self.notes += (*networks.substitution_notes(self.config), *notes)
        return motion

    @property
    def _needs_matches(self) -> bool:
        """Whether the analysis must store its matches: for a gyro log, or for the trajectory of high quality."""
        return self.logs is not None or (self.config.fuse.quality == "high" and self.config.fuse.depth)

    @lazy
    def comparison(self) -> Comparison:
        """The result of synchronising the logs with the motion."""
        from stabilize.fusion.gyro.log_only import assume_first_log  # imported late: most videos have no log
        from stabilize.fusion.gyro.match import Comparison, compare_logs

        if self.logs is None:
            return Comparison()
        synchronise = assume_first_log if self._is_log_only else compare_logs
        found = synchronise(self.motion, self.logs, self.config.gyro, skipped_s=self.start_s(self.motion.timeline))
        self.notes += found.notes
        return found

    @lazy
    def rotation(self) -> CameraRotation | None:
        """The camera rotation from a log that agrees with the motion, or None."""
        motion, report = self.motion, self.progress or (lambda *_: None)
        with timed(self._seconds, "gyro"):
            if self.logs is None:
                self.notes += switched_off_notes(self.info.path, self.config.gyro)
                return None
            from stabilize.fusion.gyro.log_only import unchecked_rotation
            from stabilize.fusion.gyro.synchronised import rotation_from_comparison

            sample = unchecked_rotation if self._is_log_only else rotation_from_comparison
            report("gyro", 0, len(motion.timeline))
            rotation, notes = sample(motion, self.comparison, self.config.gyro.nudge_ms)
            report("gyro", len(motion.timeline), len(motion.timeline))
        # These replace the notes of the comparison, some of which are void if the image has rejected the log.
        self.notes = (*(note for note in self.notes if note not in (*self.comparison.notes, *notes)), *notes)
        return rotation

    @lazy
    def solution(self) -> Solution:
        """The stabilised path, with the warnings and durations of all stages so far. Raises like `solve`."""
        has_own_motion = self._analysis is not None or "motion" in vars(self)  # which no key describes
        if self._folder is None or has_own_motion or not has_parts(self.info):
            return self._solve()
        from stabilize.pipeline.path_checkpoint import solve_with_checkpoint  # imported late: path files load SciPy

        return solve_with_checkpoint(self.plan, self._folder, self._solve, self.progress)

    def _solve(self) -> Solution:
        if self.config.path.lens_correction > 0 and self.config.gyro.lens is None and self.logs is None:
            from stabilize.fusion.corrected_frames import NO_LENS

            raise UsageError(NO_LENS)  # before the analysis
        may_analyse_again = self._analysis is None and self._on_frame is None and "motion" not in vars(self)
        if may_analyse_again and self.rotation is None and self.logs is not None:
            self._try_shaking_scene()
        has_log = self.logs is not None
        solution = solve_with(self.motion, self.rotation, self.config, self.progress, self.info, has_log=has_log)
        return solution.after(self._seconds, self.notes)

    def _try_shaking_scene(self) -> None:
        """If the layers are ambiguous and the log was refused, take the other layer provided that the log fits it."""
        ambiguity, match = self.motion.ambiguity, self.comparison.match
        if match is None or ambiguity is None or ambiguity.mean() < AMBIGUITY_TO_RETRY:
            return
        config = replace(self.config, motion=replace(self.config.motion, scene="shaking"))
        other = Clip(replace(self.plan, config=config), self.progress, logs=self._spare_logs)
        if other.rotation is not None:
            vars(self).update(motion=other.motion, comparison=other.comparison, rotation=other.rotation)
            download_notes = [note for note in self.notes if getattr(note, "kind", None) == "other_weights"]
            self.notes = (*download_notes, *other.notes, scene_chosen_by_log())
        self._seconds |= {stage: self._seconds[stage] + spent_s for stage, spent_s in other._seconds.items()}

    def start_s(self, timeline: Timeline) -> float:
        """Return the time from the first frame of the file to the first one of a motion or a path."""
        return max(float(int(timeline.pts[0]) * timeline.time_base) - self.info.video.start_s, 0.0)

    def write(self, rendering: Rendering | None = None, *, warnings: Sequence[str] = ()) -> Report:
        """Check the outputs, run all stages, write the outputs, and return the report, with the caller's `warnings`."""
        plan, target = self.plan, self.plan.request.target
        assert target is not None
        has_comparison = plan.request.compare is not None
        with spool.use_folder_of(target), ExitStack() as stack:
            if report := finished_report(plan) if has_comparison else None:
                logger.info("resuming with the comparison: an interrupted run has finished the output")
                sinks.check_files_of(plan)
                stack.enter_context(self._resumable())
                if self.progress:
                    self.progress(RESUME + "compare", 0, report.frames)
            else:
                report = self._write_output(target, rendering, warnings, stack)
                if has_comparison and self._folder is not None:
                    save_output_checkpoint(plan, self._folder, report)
            if has_comparison:
                sinks.write_comparison(plan, self.progress)
        return report

    def _write_output(
        self, target: PathLike, rendering: Rendering | None, warnings: Sequence[str], stack: ExitStack
    ) -> Report:
        """Write all but the comparison. The checkpoints are removed with the `stack`."""
        with reopen(self.info) as self._input:  # the analysis reads on from the same open file
            sinks.check_sinks(self.plan, self._input)
            self.notes += networks.download_render_weights(self.config, self.progress)  # fail before the analysis
            stack.enter_context(self._resumable())
            solution = self.solution
        self._release()
        with timed(self._seconds, "render"):
            if rendering is None:
                frames, notes = self.render(solution.path)
            else:
                frames = self._frame_count(solution.path)
                notes = rendering(self.info, solution, target, self.config, self.progress)
                notes = (*notes, *(self._folder.notes if self._folder else ()))
        return self.report(target, frames, (*warnings, *notes))

    def frames(self) -> Generator[tuple[float, Frame]]:
        """Run all stages without a sink, and yield each output frame with its time in seconds since the first."""
        path, first_pts = self.solution.path, None
        renderer, total = FrameRenderer(self.info, path, self.config.render), self._frame_count(path)
        with timed(self._seconds, "render"), closing(renderer.frames()) as frames:
            for done, frame in enumerate(frames, start=1):
                first_pts = frame.pts if first_pts is None else first_pts
                if self.progress:
                    self.progress("render", min(done, total), total)
                yield float((frame.pts - first_pts) * renderer.output.video.time_base), frame
        self.frame_warnings = renderer.warnings
        self._keep_invented(renderer.invented.fractions)

    def report(self, target: PathLike, frames: int, warnings: Sequence[str]) -> Report:
        """Return the report of the run, given the frame count and the warnings of its rendering."""
        plan, solution = self.plan, self.solution.as_rendered(self.config.render)
        notes = (*warnings, *self._scope_notes(solution))
        notes += (self.info.decoder_note,) if self.info.decoder_note else ()
        report = solution.report(
            self.info,
            target,
            self._seconds,
            notes,
            plan.request.mask,
            frames=frames,
            invented=self._invented,
            uncropped=self.config.render.uncropped,
        )
        for stage, duration_s in report.seconds.items():
            logger.debug("the stage %s took %.2f s", stage, duration_s)
        weights = dict.fromkeys(name for of_stage in self._stage_weights for name in of_stage(self.config))
        return replace(report, weights=tuple(weights))

    def _scope_notes(self, solution: Solution) -> Iterator[str]:
        """Say where the figures of the path are not those of the output."""
        if not self.info.span.contains_each(solution.path.timeline.pts[[0, -1]]).all():
            yield summary_of_whole_path()
        if (self.config.render.slow != 1 or self.config.render.speed != 1) and not solution.evidence.shake_unknown:
            yield summary_at_input_speed()

    def render(self, path: StablePath) -> tuple[int, tuple[str, ...]]:
        """Render a path into the sinks. Returns the number of frames and the warnings."""
        with self._resumable():
            segments = plan_segments(self.plan, path, self._workers)
            if self._folder is None or segments is None:
                frames, notes = self._render_in_one_pass(path)
                notes += one_pass_notes(self.config.render) if self._workers else ()
            else:
                workers = None if self._workers is None else (self._workers, self.solution)
                frames, notes = render_in_segments(
                    self.plan,
                    path,
                    segments,
                    self._folder,
                    frames=self._frame_count(path),
                    progress=self.progress,
                    workers=workers,
                    on_invented=self._keep_invented,
                )
            return frames, notes if self._folder is None else (*notes, *self._folder.notes)

    @contextmanager
    def _resumable(self) -> Iterator[None]:
        """In this context the stages of a long video keep checkpoints beside the output, if that is a video file.

        A preview may have the output of an interrupted run, whose checkpoints are worth more than its own.
        """
        target, is_preview = self.plan.request.target, self.plan.request.preview
        if self._folder is not None or target is None or not self.plan.request.is_video_file:
            yield
            return
        is_shared = self._workers is not None and not self.plan.request.local_workers
        try:
            with CheckpointFolder(target, is_temporary=is_preview, is_shared=is_shared) as self._folder:
                yield
        finally:
            self._folder = None

    def _measure(self) -> tuple[Motion, tuple[str, ...]]:
        arguments = self.config, self.progress, self._needs_matches
        if self._folder is None or self._on_frame is not None or not has_parts(self.info):
            return measure(self._input, *arguments, self._on_frame)
        return measure_in_parts(self.info, *arguments, folder=self._folder, workers=self._workers)

    def _render_in_one_pass(self, path: StablePath) -> tuple[int, tuple[str, ...]]:
        plan, done = self.plan, 0
        renderer = FrameRenderer(self.info, path, self.config.render, masks=plan.request.mask is not None)
        total = self._frame_count(path)
        outputs: list[sinks.Sink] = []
        closed_early = (BrokenPipeError,) if plan.request.is_pipe else ()  # its reader may have seen enough
        with suppress(*closed_early), ExitStack() as stack:
            source = stack.enter_context(reopen(renderer.info))
            outputs = sinks.open_sinks(plan, renderer, source, stack)
            for done, frame in enumerate(stack.enter_context(closing(renderer.frames(source=source))), start=1):
                for output in outputs:
                    output.write(frame)
                if self.progress:
                    self.progress("render", min(done, total), total)
        self._keep_invented(renderer.invented.fractions)
        return done, (*renderer.warnings, *(warning for output in outputs for warning in output.warnings))

    def _keep_invented(self, fractions: Float32) -> None:
        """Keep the invented fraction of each rendered frame for the report."""
        self._invented = fractions

    def _frame_count(self, path: StablePath) -> int:
        """Return the number of output frames; with frame interpolation it is an estimate."""
        return self.plan.output.video.frames if self.config.render.has_new_pictures else len(path.timeline)

    def _release(self) -> None:
        """Free what only the solver needed: rendering takes more memory than any other stage."""
        self._input = self.info
        for name in ("logs", "motion", "comparison", "rotation"):
            vars(self).pop(name, None)
        heap.trim()
