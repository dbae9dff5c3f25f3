"""A clip that is tuned: its motion as far as it is known, and the paths that were solved for last."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Hashable
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path

from stabilize.config import Config
from stabilize.errors import MotionError, UsageError
from stabilize.path.measure import SolvedPath
from stabilize.pipeline.analysis import motion_look_ahead
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import Request
from stabilize.pipeline.solving import solve_with
from stabilize.reporting.solution import Solution
from stabilize.tuning.analysis import Analysis, Known
from stabilize.tuning.excerpt import frames_around, solve_excerpt
from stabilize.video.probe import MediaInfo

SOLVED_MAX, DRAFTS_MAX = 8, 24  # whose fields can still be asked for


@dataclass(frozen=True, slots=True)
class Solved:
    """A path, and what it was solved from."""

    number: int
    """By which its fields are asked for."""
    config: Config
    solution: Solution
    known: Known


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
        self._facts = _facts_of(config)
        self.analysis = Analysis(info, config, gyro)

    def analysis_by(self, config: Config) -> Analysis:
        """The analysis; other settings of it end it, and begin it anew."""
        with self._lock:
            if _facts_of(config) != self._facts:
                self.analysis.stop()
                self._facts, self.analysis = _facts_of(config), Analysis(self.info, config, self.gyro)
            return self.analysis

    def solve(self, config: Config, analysis: Analysis) -> Solved | None:
        """The path by these settings over all frames that are known; None where none is yet.

        Raises like `pipeline.solve`, and MotionError where the analysis failed.
        """
        plan_run(self.info, config, Request(purpose="tune"))  # the page shows at once what `run` would refuse
        known = analysis.known
        if analysis.error:
            raise MotionError(analysis.error)
        if known is None:
            return None
        solved = next((one for one in tuple(self._solved) if one.known is known and one.config == config), None)
        if solved is None:
            with analysis.paused():
                rotation, notes = known.rotation(config)
                solution = solve_with(known.motion, rotation, config, video=self.info)
            solved = Solved(next(self._numbers), config, solution.after({}, (*known.notes, *notes)), known)
        self._solved.append(solved)
        return solved

    def draft(self, config: Config, frame: int) -> Draft | None:
        """The path around a frame, of the motion as it is; None where that is not known yet. Raises like `solve`."""
        known = self.analysis.known
        if known is None or frame >= len(known.motion.timeline):
            return None
        frames = frames_around(known.motion.timeline, frame)
        with self.analysis.paused():
            path = solve_excerpt(known.motion, known.rotation(config)[0], config, frames)
        draft = Draft(next(self._numbers), frames.start, path)
        self._drafts.append(draft)
        return draft

    def path(self, number: int) -> SolvedPath:
        """A path of before. Raises UsageError for one that is forgotten."""
        paths = {one.number: one.solution.path for one in tuple(self._solved)}
        paths |= {one.number: one.path for one in tuple(self._drafts)}
        if number not in paths:
            raise UsageError("this path is no longer known: solve again")
        return paths[number]


def _facts_of(config: Config) -> Hashable:
    """What the analysis depends on."""
    return config.motion, replace(config.gyro, nudge_ms=0.0), motion_look_ahead(config)
