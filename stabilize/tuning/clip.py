"""A clip that is tuned: its motion as far as it is known, and the paths that were solved for last."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Hashable
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path

from stabilize.core import Motion
from stabilize.errors import MotionError, UsageError
from stabilize.motion.layers.focus import find_focus
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.analysis import motion_look_ahead
from stabilize.pipeline.focus import with_focus
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import Request
from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.stages.sync import GyroResult
from stabilize.reporting.solution import Solution
from stabilize.settings.config import Config
from stabilize.tuning.analysis import Analysis, Known
from stabilize.tuning.excerpt import frames_around, slice_motion, solve_excerpt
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
    first: int = 0
    """The frame of the clip at which the path begins."""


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
        self._lock = threading.Lock()
        self._solved: deque[Solved] = deque(maxlen=SOLVED_MAX)
        self._drafts: deque[Draft] = deque(maxlen=DRAFTS_MAX)
        self._numbers = count(1)
        self._searched: tuple[Known, Motion] | None = None
        self.analysis = Analysis(info, config, gyro)

    def analysis_by(self, config: Config) -> Analysis:
        """The analysis; other settings of it end it, and begin it anew."""
        with self._lock:
            if _facts_of(config) != _facts_of(self.analysis.config):
                self.analysis.stop()
                self.analysis = Analysis(self.info, config, self.gyro)
            return self.analysis

    def run_config(self, config: Config, trim: Span) -> Config:
        """Return the page's settings and its in and out points as settings of `stabilize run`. Raises UsageError."""
        known = self.analysis.known
        first_pts = self.info.origin if known is None else int(known.motion.timeline.pts[0])
        return trim_config(config, self.info, trim, first_pts)

    def solve(self, config: Config, analysis: Analysis, trim: Span = WHOLE) -> Solved | None:
        """Solve the analysed frames between the in and out points; None if there are none yet.

        Raises like `pipeline.solve`, and MotionError where the analysis failed.
        """
        known, info, config = analysis.known, trim_video(self.info, trim), self.run_config(config, trim)
        plan_run(info, config, Request(purpose="tune"))  # the page shows at once what `run` would refuse
        if analysis.error:
            raise MotionError(analysis.error)
        if known is None:
            return None
        frames = trim_frames(known.motion.timeline, trim)
        if frames.start == frames.stop:
            if known.is_whole:
                raise UsageError("there is no frame between the in and out points")
            return None
        solved = next((one for one in tuple(self._solved) if one.known is known and one.config == config), None)
        if solved is None:
            with analysis.paused():
                rotation, notes = known.rotation(config)
                # High quality would read all frames again after every edit, so only Render applies it.
                previewed = replace(config, fuse=replace(config.fuse, quality="standard"))
                motion = self._motion(known, config, may_search=True)
                motion, rotation = slice_motion(motion, rotation, frames)
                solution = solve_motion(motion, previewed, GyroResult(rotation, has_log=bool(analysis.has_logs)), info)
            solution = solution.after({}, (*known.notes, *notes))
            solved = Solved(next(self._numbers), config, solution, known, frames.start)
        self._solved.append(solved)
        return solved

    def draft(self, config: Config, frame: int, trim: Span = WHOLE) -> Draft | None:
        """Solve the seconds around a frame; None if it is trimmed off or not analysed yet. Raises like `solve`."""
        known = self.analysis.known
        if known is None:
            return None
        used = trim_frames(known.motion.timeline, trim)
        if not used.start <= frame < used.stop:
            return None
        around = frames_around(known.motion.timeline, frame)
        frames = slice(max(around.start, used.start), min(around.stop, used.stop))
        with self.analysis.paused():
            path = solve_excerpt(self._motion(known, config), known.rotation(config)[0], config, frames)
        draft = Draft(next(self._numbers), frames.start, path)
        self._drafts.append(draft)
        return draft

    def _motion(self, known: Known, config: Config, *, may_search: bool = False) -> Motion:
        """Return the motion with what a narrow window follows. That reads the video, so it is done once, at the end."""
        if not known.is_whole:
            return replace(known.motion, focus=find_focus(known.motion, ()))
        searched = self._searched
        motion = searched[1] if searched is not None and searched[0] is known else known.motion
        motion = with_focus(motion, config, self.info if may_search else None)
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


def _facts_of(config: Config) -> Hashable:
    """What the analysis depends on."""
    return config.motion, replace(config.gyro, nudge_ms=0.0), motion_look_ahead(config)
