"""What can be handed over of a video. Each part is computed when the first file needs it."""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from pathlib import Path

from stabilize.config import Config
from stabilize.core import FrameGeometry, Motion, Timeline
from stabilize.errors import UsageError
from stabilize.gyroscope.find import candidate_logs
from stabilize.gyroscope.match import Comparison, compare_logs
from stabilize.gyroscope.synchronised import rotation_by
from stabilize.handover.placement import Placement, place
from stabilize.path.measure import SolvedPath
from stabilize.pipeline import solve_with
from stabilize.pipeline.motion_cache import measure_once
from stabilize.rendering.matching import check_video
from stabilize.runtime.progress import StageProgress
from stabilize.video.decode.active_area import area_notes, area_text, check_area
from stabilize.video.probe import MediaInfo


@dataclass  # neither frozen nor with slots: it keeps what it has computed
class Footage:
    """A video and its settings. Its properties raise like the stages of `pipeline`."""

    info: MediaInfo
    """Of the part that is used."""
    config: Config
    gyro: Path | None = None
    """A log; None: one beside or inside the video."""
    saved_motion: Motion | None = None
    """In place of an analysis."""
    saved_path: SolvedPath | None = None
    """In place of solving."""
    progress: StageProgress | None = None
    notes: tuple[str, ...] = ()
    """For the user, of all that was computed so far."""

    def __post_init__(self) -> None:
        if self.info.video.stereo is not None:
            raise UsageError(f"{self.info.path}: is read as two eyes, which no file for editors holds: use `run`")
        if self.config.render.hyperlapse is not None:
            raise UsageError("no file for editors holds a hyperlapse: leave render.hyperlapse out, or use `run`")
        check_area(self.info, self.geometry, self.config.decode)
        if self.geometry.bars:
            area = area_text(self.geometry)
            self.notes += (f"the result is the area {area} without the black bars (--active-area changes it)",)
        self._logs = candidate_logs(self.info.path, self.gyro, self.config.gyro, self.info.tracks)

    @property
    def geometry(self) -> FrameGeometry:
        """Of the active area; a saved file has its own."""
        saved = self.saved_path if self.saved_path is not None else self.saved_motion
        return self.info.video.geometry if saved is None else saved.geometry

    @cached_property
    def motion(self) -> Motion:
        if self.saved_motion is not None:
            return self.saved_motion
        motion, notes = measure_once(self.info, self.config, self.progress, self._logs is not None)
        self.notes += notes
        return motion

    @cached_property
    def comparison(self) -> Comparison:
        found = Comparison() if self._logs is None else compare_logs(self.motion, self._logs, self.config.gyro)
        self.notes += found.notes
        return found

    @cached_property
    def path(self) -> SolvedPath:
        if self.saved_path is not None:
            check_video(self.info, self.saved_path)
            return self.saved_path
        rotation, notes = rotation_by(self.motion, self.comparison, self.config.gyro.nudge_ms)
        solution = solve_with(self.motion, rotation, self.config, self.progress, self.info)
        of_renders = area_notes(solution.path.geometry)
        self.notes += (*notes, *(note for note in solution.evidence.notes if note not in of_renders))
        check_video(self.info, solution.path)  # a saved motion may be of one eye, or of fields
        return solution.path

    @cached_property
    def placement(self) -> Placement:
        return place(self.path, self.progress)

    @property
    def rate(self) -> Fraction:
        """Frames per second."""
        return self.info.video.average_rate

    def start_s(self, timeline: Timeline) -> float:
        """When the first frame of a path or a motion is shown, since the first one of the file."""
        return max(float(int(timeline.pts[0]) * timeline.time_base) - self.info.video.start_s, 0.0)

    def skipped_frames(self, timeline: Timeline) -> int:
        """How many frames of the file lie before it, at a constant rate."""
        return round(self.start_s(timeline) * self.rate)
