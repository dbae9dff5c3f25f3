"""The input of every exporter: a video whose motion and path are computed on demand."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

from stabilize.core import Motion, Timeline
from stabilize.fusion.depth.structure.trajectory import Trajectory
from stabilize.fusion.depth.structure.video import video_trajectory
from stabilize.handover.placement import Placement, fit_placement
from stabilize.notes import handover as handover_notes
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.clip import Clip, lazy
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import Request
from stabilize.pipeline.source import Source, with_saved_projection
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.video.analysed_video import check_video
from stabilize.video.decode.active_area import area_text, check_area


class Footage(Clip):
    """A video to export, with its settings. Warnings accumulate in `notes`.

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
        plan = plan_run(info, config, Request(purpose="handover", gyro=gyro, cached=True))
        super().__init__(plan, progress, motion=saved_motion)
        self.saved_path = saved_path
        self.geometry = (saved_path or saved_motion or self.info.video).geometry
        """The geometry of the active area. That of a saved path or motion takes precedence."""
        check_area(self.info, self.geometry, config.decode)
        if self.geometry.bars:
            self.notes += (handover_notes.active_area_only(area_text(self.geometry)),)

    @lazy
    def path(self) -> SolvedPath:
        """The stabilised path, saved or newly solved. Raises MotionError if it does not fit the video."""
        path = self.saved_path or self.solution.path
        if self.saved_path is None:
            about_rendering = "black_bars", "overlay", "sharpness_flickers", "duplicates_stutter", "skips_stutter"
            self.notes = self.solution.without_notes(*about_rendering).evidence.notes
        check_video(self.info, path)  # a saved motion may describe one stereo view, or deinterlaced fields
        return path

    @lazy
    def placement(self) -> Placement:
        """The transform and the corner pin that approximate each frame's warp."""
        return fit_placement(self.path, self.progress)

    @lazy
    def trajectory(self) -> Trajectory:
        """The 3-D pose of the input camera in each frame of the motion."""
        return video_trajectory(self.info, self.motion, self.rotation, self.config.motion, self.progress)

    @property
    def rate(self) -> Fraction:
        """The input's average frame rate, in frames per second."""
        return self.info.video.average_rate

    def skipped_frames(self, timeline: Timeline) -> int:
        """Return the number of frames in the file before the timeline's first, assuming a constant frame rate."""
        return round(self.start_s(timeline) * self.rate)
