"""Try other settings on an excerpt of a path, so that only those that help are suggested."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from stabilize.core import Timeline
from stabilize.geometry.frame_selection import select_frames
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.measure import shake
from stabilize.path.parameters import PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.evidence import subject_shake
from stabilize.settings import PathConfig

EXCERPT_S = 10.0
ROUNDS = 6  # of the solver; the size of the shake has settled by then
SHAKE_FLOOR_PERCENT = 0.05  # It is added to each shake, because a ratio of invisible ones means nothing.


class Trials:
    """Quick solutions for the frames around one frame of a path."""

    def __init__(self, path: SimilarityPath, frame: int, config: PathConfig, parameters: PathParameters) -> None:
        timeline, count = path.timeline, round(EXCERPT_S / path.timeline.interval_s)
        first = max(min(frame - count // 2, len(timeline) - count), 0)
        self._path, self._frames = path, np.arange(first, min(first + max(count, 3), len(timeline)))
        self._config = replace(config, lock_at_s=None, auto_smoothness=False)
        self._parameters = replace(parameters, objective=replace(parameters.objective, rounds=ROUNDS))

    def shake_ratios(self, **changes: Any) -> tuple[float, float]:
        """Return the shake of the background and of the subject with some settings changed, over that without."""
        scene, subject = self._shakes(replace(self._config, **changes))
        return scene / self._unchanged[0], subject / self._unchanged[1]

    @cached_property
    def _unchanged(self) -> tuple[float, float]:
        return self._shakes(self._config)

    def _shakes(self, config: PathConfig) -> tuple[float, float]:
        timeline = Timeline(self._path.timeline.pts[self._frames], self._path.timeline.time_base)
        path = solve_path(select_frames(self._path.camera, self._frames, timeline), config, parameters=self._parameters)
        of_subject = subject_shake(path)
        subject_percent = 0.0 if of_subject is None else of_subject[1].shift_percent
        return shake(path)[1].shift_percent + SHAKE_FLOOR_PERCENT, subject_percent + SHAKE_FLOOR_PERCENT
