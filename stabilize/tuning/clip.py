"""A clip that is tuned: its motion as far as it is known, and the paths that were solved for last."""

from collections import deque
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Motion, PairStatus, Timeline
from stabilize.errors import MotionError, UsageError
from stabilize.motion.layers.focus import find_focus
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.focus import with_focus
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.stages.sync import GyroResult
from stabilize.reporting.solution import Solution
from stabilize.settings.config import Config
from stabilize.tuning.analysis import Analysis, Known
from stabilize.tuning.excerpt import frames_around, slice_motion, solve_excerpt
from stabilize.tuning.schedule import Need, Schedule, Status
from stabilize.tuning.trim import trim_config, trim_frames, trim_video
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE, Span

SOLVED_MAX, DRAFTS_MAX = 8, 24  # whose fields can still be asked for


@dataclass(frozen=True, slots=True)
class Solved:
    """A path, and what it was solved from."""

    number: int
    """By which its fields are asked for."""
    config: Config
    """As `Clip.run_config` returns them."""
    solution: Solution
    known: Known
    first: int
    """The frame of the clip at which the path begins."""
    clip_timeline: Timeline
    """The frames of the whole clip, as far as they were analysed."""
    is_unmeasured: NDArray[np.bool_]
    """For each frame pair of the path, whether tracking failed."""
    log_fraction: float
    """Fraction of the path's frames in which a gyro log is used."""


@dataclass(frozen=True, slots=True)
class Draft:
    """The path of some seconds."""

    number: int
    first: int
    """The frame of the clip at which it begins."""
    path: SolvedPath


class Clip:
    """Several threads may call it."""

    def __init__(self, info: MediaInfo, config: Config, gyro: Path | None) -> None:
        self.info, self.gyro = info, gyro
        self._solved: deque[Solved] = deque(maxlen=SOLVED_MAX)
        self._drafts: deque[Draft] = deque(maxlen=DRAFTS_MAX)
        self._numbers = count(1)
        self._searched: tuple[Known, Motion] | None = None
        self.schedule = Schedule(Need(info, config), gyro)

    @property
    def analysis(self) -> Analysis:
        """The analysis of the whole clip that was asked for last."""
        return self.schedule.latest

    def plan(self, config: Config, trim: Span) -> Need:
        """Return the part and the settings that `stabilize run` gets. Raises UsageError for what it would refuse."""
        info, config = trim_video(self.info, trim), self.run_config(config, trim)
        plan_run(info, config, RunRequest(purpose="tune"))
        return Need(info, config)

    def request(self, tab: str, config: Config, trim: Span) -> Status:
        """Ask for the analyses of a tab's settings. Raises like `plan`."""
        planned = self.plan(config, trim)
        return self.schedule.request(tab, Need(self.info, config), None if trim == WHOLE else planned)

    def run_config(self, config: Config, trim: Span) -> Config:
        """Return the page's settings and its in and out points as settings of `stabilize run`. Raises UsageError."""
        known = self.analysis.known
        first_pts = self.info.origin if known is None else int(known.motion.timeline.pts[0])
        return trim_config(config, self.info, trim, first_pts)

    def solve(
        self, config: Config, analysis: Analysis, trim: Span = WHOLE, part: Analysis | None = None
    ) -> Solved | None:
        """Solve the analysed frames between the in and out points; None if there are none yet.

        Until the analysis of that `part` has ended, its frames are taken from the `analysis` of the whole clip.
        Raises like `pipeline.solve`, and MotionError where an analysis failed.
        """
        of_clip, of_part = analysis.known, part.known if part else None
        info, config = trim_video(self.info, trim), self.run_config(config, trim)
        if error := analysis.error or (part and part.error):
            raise MotionError(error)
        if of_clip is None:
            return None
        frames = trim_frames(of_clip.motion.timeline, trim)
        if frames.start == frames.stop:
            if of_clip.is_whole:
                raise UsageError("there is no frame between the in and out points")
            return None
        known = of_part if of_part is not None and of_part.is_whole else of_clip
        solved = next((one for one in tuple(self._solved) if one.known is known and one.config == config), None)
        if solved is None:
            with (part or analysis).paused():
                rotation, notes = known.rotation(config)
                # High quality would read all frames again after every edit, so only Render applies it.
                previewed = replace(config, fuse=replace(config.fuse, quality="standard"))
                if known is of_clip:
                    motion, rotation = slice_motion(self._motion(known, config, self.info), rotation, frames)
                else:
                    motion = self._motion(known, config, info)
                solution = solve_motion(motion, previewed, GyroResult(rotation, has_log=bool(analysis.has_logs)), info)
            solution = solution.after({}, (*known.notes, *notes))
            solved = Solved(
                next(self._numbers),
                config,
                solution,
                known,
                first=frames.start,
                clip_timeline=of_clip.motion.timeline,
                is_unmeasured=~motion.measured & (motion.status != PairStatus.CUT),
                log_fraction=0.0 if rotation is None else float(rotation.in_use.mean()),
            )
        self._solved.append(solved)
        return solved

    def draft(self, config: Config, analysis: Analysis, frame: int, trim: Span = WHOLE) -> Draft | None:
        """Solve the seconds around a frame; None if it is trimmed off or not analysed yet. Raises like `solve`."""
        known = analysis.known
        if known is None:
            return None
        used = trim_frames(known.motion.timeline, trim)
        if not used.start <= frame < used.stop:
            return None
        around = frames_around(known.motion.timeline, frame)
        frames = slice(max(around.start, used.start), min(around.stop, used.stop))
        in_point_s = known.motion.timeline.time_at(used.start)
        with analysis.paused():
            path = solve_excerpt(self._motion(known, config), known.rotation(config)[0], config, frames, in_point_s)
        draft = Draft(next(self._numbers), frames.start, path)
        self._drafts.append(draft)
        return draft

    def _motion(self, known: Known, config: Config, video: MediaInfo | None = None) -> Motion:
        """Return the motion with what a narrow window follows. That reads `video`, so it is done once, at the end."""
        if not known.is_whole:
            return replace(known.motion, focus=find_focus(known.motion, ()))
        searched = self._searched
        motion = searched[1] if searched is not None and searched[0] is known else known.motion
        motion = with_focus(motion, config, video)
        if motion.focus is not None:
            self._searched = known, motion
        return motion

    def solved(self, number: int) -> Solved:
        """Return an earlier result of `solve`. Raises UsageError if it is no longer cached."""
        found = next((one for one in tuple(self._solved) if one.number == number), None)
        if found is None:
            raise UsageError("this path is no longer cached: reload the page")
        return found

    def path(self, number: int) -> SolvedPath:
        """Return the path of an earlier draft or solution. Raises UsageError if it is no longer cached."""
        draft = next((one for one in tuple(self._drafts) if one.number == number), None)
        return self.solved(number).solution.path if draft is None else draft.path
