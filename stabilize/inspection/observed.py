"""Run the analysis and the solver of a planned run, and keep what the panels show of them."""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Motion
from stabilize.errors import MotionError
from stabilize.geometry.rotation import CameraRotation
from stabilize.inspection.flow import FlowRecorder
from stabilize.inspection.tracks import TrackRecorder
from stabilize.notes.inspection import motion_missing, motion_not_reproduced
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import RunPlan
from stabilize.pipeline.route import solve_run
from stabilize.pipeline.rules import require_analysis
from stabilize.reporting.solution import Solution
from stabilize.runtime import spool
from stabilize.runtime.progress import StageProgress
from stabilize.settings import PathConfig
from stabilize.settings.config import Config
from stabilize.video.decode.active_area import within
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span

SAME_MOTION_UNITS = 3e-5  # 0.01 px of 640: above rounding errors, and below the effect of another setting


@dataclass(frozen=True, slots=True)
class Recorders:
    """The observers of an analysis."""

    tracks: TrackRecorder
    flow: FlowRecorder

    def measure(
        self, source: MediaInfo | OpenInput, config: Config, progress: StageProgress | None, matches: bool
    ) -> tuple[Motion, tuple[str, ...]]:
        """Run `pipeline.analysis.measure` and record it."""
        return measure(source, config, progress, matches, on_pair=self.tracks.add, on_flow=self.flow.add)


@dataclass(frozen=True, slots=True)
class ObservedRun:
    """The results of a run's stages before rendering."""

    plan: RunPlan
    solution: Solution
    motion: Motion | None
    """None for a saved path without its motion."""
    rotation: CameraRotation | None
    """The gyro log's rotation with the weights that the path used; None without a log, and for a saved path."""
    recorders: Recorders | None
    """The tracks and the flow that gave `motion`; None if they are not needed or not available."""
    unavailable: Note | None
    """Why they are not available."""
    has_saved_path: bool
    """Whether the path is from a file, so that the settings do not describe it."""


def observe_run(
    plan: RunPlan,
    recorders: Recorders | None,
    motion: Motion | None,
    solution: Solution | None,
    progress: StageProgress | None,
) -> ObservedRun:
    """Compute the stages for which no saved `motion` or `solution` is given. Raises like `solve_run`."""
    require_analysis(plan.config, "there is no motion to inspect")
    if motion is not None and solution is not None:
        _check_same_frames(motion, solution)
    unavailable = None
    if recorders is not None:
        if motion is None and solution is not None:
            recorders, unavailable = None, motion_missing()
        elif motion is not None and not _reproduces(plan, recorders, motion, progress):
            recorders, unavailable = None, motion_not_reproduced()
    if solution is not None:
        return ObservedRun(plan, solution, motion, None, recorders, unavailable, has_saved_path=True)
    analysis = None if recorders is None else recorders.measure
    solved = solve_run(Run(plan, progress, saved_motion=motion, analysis=analysis))
    return ObservedRun(
        plan, solved.solution, solved.visual.motion, solved.gyro.rotation, recorders, unavailable, has_saved_path=False
    )


def _check_same_frames(motion: Motion, solution: Solution) -> None:
    path = solution.path
    same_area = motion.geometry.active_area == path.geometry.active_area
    if not (same_area and np.array_equal(motion.timeline.pts, path.timeline.pts)):
        raise MotionError(
            Message(
                "the saved motion and the saved path cover different frames or active areas: give ",
                Option("--motion"),
                " the file from which the path was solved",
            )
        )


def _reproduces(plan: RunPlan, recorders: Recorders, saved: Motion, progress: StageProgress | None) -> bool:
    """Record a new analysis of the frames of a saved motion, and return whether it gives that motion."""
    pts = saved.timeline.pts
    info = within(plan.source, saved.geometry.bars)
    start = int(pts[0]) if pts[0] > info.origin else None
    info = replace(info, span=Span(start, int(pts[-1]) + 1), video=replace(info.video, frames=len(pts)))
    config = replace(plan.config, path=PathConfig())  # `analyze` is not limited to the online solver's look-ahead
    measured, _ = recorders.measure(info, config, progress, False)
    if not (np.array_equal(measured.timeline.pts, pts) and np.array_equal(measured.status, saved.status)):
        return False
    return measured.mesh_shape == saved.mesh_shape and all(
        np.allclose(ours[part], theirs[part], rtol=0, atol=SAME_MOTION_UNITS)
        for part in spool.chunks(len(saved.mesh), measured.mesh, saved.mesh)
        for ours, theirs in ((measured.H_next_prev, saved.H_next_prev), (measured.mesh, saved.mesh))
    )
