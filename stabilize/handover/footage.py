"""The input of every exporter: a video, and the results of the stages that have run on it."""

from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.core import Motion, Timeline
from stabilize.fusion.depth.structure.trajectory import Trajectory
from stabilize.fusion.depth.structure.video import video_trajectory
from stabilize.handover.placement import Fit, Placement, fit_placement
from stabilize.notes import handover as handover_notes
from stabilize.notes.note import as_notes
from stabilize.notes.path import borrowing_ignored, without_full_frame
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_motion, solve_run
from stabilize.pipeline.source import Source, with_saved_projection
from stabilize.pipeline.stages.motion import analyse_motion
from stabilize.pipeline.stages.sync import GyroResult, find_gyro_logs, synchronise_run
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.settings.values import LEAST_SQUARES
from stabilize.video.analysed_video import check_video
from stabilize.video.decode.active_area import area_text, check_area

if TYPE_CHECKING:
    from stabilize.gyro.readers import Candidate

RENDERING_NOTE_KINDS = "black_bars", "overlay", "sharpness_flickers", "duplicates_stutter", "skips_stutter"
"""The notes that concern only our own rendering, which an export leaves out."""


class Footage:
    """A video to export, with its settings. Warnings accumulate in `notes`.

    Formats need different stages: one that exports only the motion must not fail because no path can be solved.
    An exporter therefore calls `analyse`, `synchronise` or `solve`. Each includes the earlier stages, and none of
    them runs twice with the same settings. A path is solved with a plain crop, which borrows no strips.

    Args:
        info: The input video.
        config: The settings for the analysis and the path.
        gyro: A gyroscope log, instead of the one that is found automatically.
        saved_motion: A motion to use instead of analysing the video.
        saved_path: A path to use instead of solving one.
        progress: Called with the stage, the number of finished frames and their total.
    """

    def __init__(  # noqa: PLR0917
        self,
        info: Source,
        config: Config,
        gyro: Path | None = None,
        saved_motion: Motion | None = None,
        saved_path: SolvedPath | None = None,
        progress: StageProgress | None = None,
    ) -> None:
        if (saved := saved_path or saved_motion) is not None:
            config = with_saved_projection(config, saved.geometry)
        plan = plan_run(info, config, RunRequest(purpose="handover", gyro=gyro, cached=True))
        self.notes: tuple[str, ...] = ()
        if saved_path is None and plan.config.path.has_own_borrow_limit:
            self.notes += (borrowing_ignored("an export, because an editor warps each frame by itself"),)
        plan = replace(plan, config=replace(plan.config, path=replace(plan.config.path, max_borrow=0.0)))
        self.plan, self.info, self.config, self.progress = plan, plan.info, plan.config, progress
        self._run = Run(plan, progress, saved_motion=saved_motion)
        self._motion = saved_motion
        self._logs: Iterator[Candidate] | None = None
        self._gyro: GyroResult | None = None
        self._paths: dict[Config, SolvedPath] = {}
        self._placements: dict[Config, Placement] = {}
        self._trajectory: Trajectory | None = None
        self.saved_path = saved_path
        self.geometry = (saved_path or saved_motion or self.info.video).geometry
        """The geometry of the active area. That of a saved path or motion takes precedence."""
        check_area(self.info, self.geometry, config.decode)
        if self.geometry.bars:
            self.notes += (handover_notes.active_area_only(area_text(self.geometry)),)

    def analyse(self) -> Motion:
        """Run the motion stage, unless there is a saved motion. Raises InputError, MotionError."""
        if self._motion is None:
            self._logs = find_gyro_logs(self._run)
            visual = analyse_motion(self._run, has_log=self._logs is not None)
            self._motion = visual.motion
            self.notes += visual.notes
        return self._motion

    def synchronise(self) -> GyroResult:
        """Run the stages up to the synchronisation of a gyro log."""
        if self._gyro is None:
            motion = self.analyse()
            logs = self._logs if self._run.saved_motion is None else find_gyro_logs(self._run)
            self._gyro = synchronise_run(self._run, motion, logs)
            self.notes += self._gyro.notes
        return self._gyro

    def solve(self, fit: Fit = "corner pin") -> SolvedPath:
        """Run the stages up to the path, unless one is saved. Raises MotionError if it does not fit the video.

        For a format that holds only a transform, the path is solved with nothing but similarities.
        """
        config = self._config_for(fit)
        if config not in self._paths:
            path = self.saved_path
            if path is None:
                solution = self._run_remaining_stages(config)
                path = solution.path
                self._add_path_notes(solution.without_notes(*RENDERING_NOTE_KINDS).evidence.notes)
            check_video(self.info, path)  # a saved motion may describe one stereo view, or deinterlaced fields
            self._paths[config] = path
        return self._paths[config]

    def _config_for(self, fit: Fit) -> Config:
        """Return the settings of the path that a format gets. Other solvers than these two choose their own warp."""
        config, path = self.config, self.config.path
        can_be_restricted = self.saved_path is None and path.solver in (LEAST_SQUARES, "online")
        if fit == "corner pin" or not can_be_restricted or path.model == "translation":
            return config
        rigid_path = replace(path, model="similarity", lens_correction=0.0)
        return replace(config, path=rigid_path, fuse=replace(config.fuse, quality="standard"))

    def _run_remaining_stages(self, config: Config) -> Solution:
        """Return the solution with all warnings so far. A motion that may have been exported is not replaced."""
        if self._motion is None:
            solved = solve_run(replace(self._run, plan=replace(self.plan, config=config), setup_notes=self.notes))
            self._motion, self._gyro = solved.visual.motion, solved.gyro
            return solved.solution
        gyro = self.synchronise()
        solution = solve_motion(self._motion, config, replace(gyro, notes=()), self.info, self.progress)
        return solution.after({}, self.notes)

    def _add_path_notes(self, notes: tuple[str, ...]) -> None:
        """Take over a solution's notes, which include the earlier ones. A second path adds only new kinds."""
        notes = tuple(map(without_full_frame, as_notes(notes)))
        if self._paths:
            known = {getattr(note, "kind", note) for note in self.notes}
            notes = (*self.notes, *(note for note in notes if getattr(note, "kind", note) not in known))
        self.notes = notes

    def fit_placement(self, fit: Fit = "corner pin") -> Placement:
        """Solve the path for a kind of format, and fit the transform and the corner pin to each frame's warp."""
        config = self._config_for(fit)
        if config not in self._placements:
            self._placements[config] = fit_placement(self.solve(fit), self.progress)
        return self._placements[config]

    def fit_trajectory(self) -> Trajectory:
        """Analyse and synchronise, and fit the 3-D pose of the input camera in each frame."""
        if self._trajectory is None:
            motion = self.analyse()
            gyro = self.synchronise()
            self._trajectory = video_trajectory(self.info, motion, gyro.rotation, self.config.motion, self.progress)
        return self._trajectory

    @property
    def rate(self) -> Fraction:
        """The input's average frame rate, in frames per second."""
        return self.info.video.average_rate

    def start_s(self, timeline: Timeline) -> float:
        """Return the time from the first frame of the file to the first one of a motion or a path."""
        return self._run.start_s(timeline)

    def skipped_frames(self, timeline: Timeline) -> int:
        """Return the number of frames in the file before the timeline's first, assuming a constant frame rate."""
        return round(self.start_s(timeline) * self.rate)
