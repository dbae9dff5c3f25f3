"""The checkpoint of the solved path, so that a run that was interrupted while rendering does not solve again."""

import logging
from dataclasses import replace

from stabilize.errors import MotionError
from stabilize.pipeline.checkpoints.resume import run_key
from stabilize.pipeline.plan import RunPlan
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import RESUME, StageProgress
from stabilize.settings import EncodeConfig
from stabilize.storage.checkpoints import CheckpointFolder, Defects
from stabilize.storage.path_file import PATH_FORMATS, load_path, save_path

logger = logging.getLogger(__name__)


class PathCheckpoint:
    """The place of a run's solution in its checkpoint folder. One for another input or other settings is deleted."""

    def __init__(self, plan: RunPlan, folder: CheckpointFolder) -> None:
        unfiltered = replace(plan.config.render, lut=None, vf=None)  # the filters run after the warp
        key = run_key(plan, replace(plan.config, render=unfiltered, encode=EncodeConfig()))
        self._checkpoints = folder.stage("solve", key, 1, includes=["analyse"])

    def load(self, progress: StageProgress | None) -> Solution | None:
        """Return the solution that an interrupted run has saved, or None if there is no readable one."""
        if not self._checkpoints.finished():
            return None
        try:
            path, evidence, _ = load_path(self._checkpoints.file(0))
        except MotionError:
            return None
        logger.info("resuming with the path that an interrupted run has solved")
        if progress:
            progress(RESUME + self._checkpoints.stage, len(path.timeline), len(path.timeline))
        return Solution(path, evidence, {})

    def save(self, solution: Solution) -> None:
        """Save a solution, unless its path is of a plug-in's own type, which has no file format."""
        savable_types = tuple(form.kind for form in PATH_FORMATS.values())
        if isinstance(solution.path, savable_types):
            save_path(solution.path, solution.evidence, self._checkpoints.file(0))
            self._checkpoints.commit(0, Defects())
