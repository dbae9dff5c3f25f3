"""A clip as the files for editors need it."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

from stabilize.config import Config
from stabilize.core import Motion, Timeline
from stabilize.handover.placement import Placement, place
from stabilize.notes import handover as handover_notes
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.clip import Clip, lazy
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import Request
from stabilize.pipeline.source import Source
from stabilize.rendering.frames.matching import check_video
from stabilize.runtime.progress import StageProgress
from stabilize.structure.trajectory import Trajectory
from stabilize.structure.video import video_trajectory
from stabilize.video.decode.active_area import area_text, check_area


class Footage(Clip):
    """A video and its settings, with an optional gyro log, saved motion or saved path. `notes` collects warnings."""

    def __init__(  # noqa: PLR0917
        self,
        info: Source,
        config: Config,
        gyro: Path | None = None,
        saved_motion: Motion | None = None,
        saved_path: SolvedPath | None = None,
        progress: StageProgress | None = None,
    ) -> None:
        plan = plan_run(info, config, Request(purpose="handover", gyro=gyro, cached=True))
        super().__init__(plan, progress, motion=saved_motion)
        self.saved_path = saved_path
        self.geometry = (saved_path or saved_motion or self.info.video).geometry
        """Of the active area; a saved file has its own."""
        check_area(self.info, self.geometry, config.decode)
        if self.geometry.bars:
            self.notes += (handover_notes.active_area_only(area_text(self.geometry)),)

    @lazy
    def path(self) -> SolvedPath:
        path = self.saved_path or self.solution.path
        if self.saved_path is None:
            self.notes = self.solution.without_notes("black_bars", "overlay", "sharpness_flickers").evidence.notes
        check_video(self.info, path)  # a saved motion may be of one eye, or of fields
        return path

    @lazy
    def placement(self) -> Placement:
        return place(self.path, self.progress)

    @lazy
    def trajectory(self) -> Trajectory:
        """The pose of the input camera in each frame of the motion, which may be a saved one of another part."""
        return video_trajectory(self.info, self.motion, self.rotation, self.config.motion, self.progress)

    @property
    def rate(self) -> Fraction:
        """Frames per second."""
        return self.info.video.average_rate

    def skipped_frames(self, timeline: Timeline) -> int:
        """How many frames of the file lie before it, at a constant rate."""
        return round(self.start_s(timeline) * self.rate)
