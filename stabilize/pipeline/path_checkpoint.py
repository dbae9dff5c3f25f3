"""The checkpoint of the solved path, so that a run that was interrupted while rendering does not solve again."""

from __future__ import annotations

import logging
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from stabilize.errors import MotionError
from stabilize.pipeline.plan import RunPlan
from stabilize.pipeline.resume import run_key
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import RESUME, StageProgress
from stabilize.settings import EncodeConfig
from stabilize.storage.checkpoints import CheckpointFolder, Defects
from stabilize.storage.path_file import PATH_FORMATS, load_path, save_path

logger = logging.getLogger(__name__)


def solve_with_checkpoint(
    plan: RunPlan, folder: CheckpointFolder, solve: Callable[[], Solution], progress: StageProgress | None
) -> Solution:
    """Return the solution that an earlier run saved in the `folder`, or else call `solve` and save its result."""
    key = run_key(plan, replace(plan.config, encode=EncodeConfig()))
    checkpoints = folder.stage("solve", key, 1, includes=["analyse"])
    if checkpoints.finished():
        with suppress(MotionError):
            path, evidence, _ = load_path(checkpoints.file(0))
            logger.info("resuming with the path that an interrupted run has solved")
            if progress:
                progress(RESUME + checkpoints.stage, len(path.timeline), len(path.timeline))
            return Solution(path, evidence, {})
    solution = solve()
    if isinstance(solution.path, tuple(form.kind for form in PATH_FORMATS.values())):  # a plug-in may have its own type
        save_path(solution.path, solution.evidence, checkpoints.file(0))
        checkpoints.commit(0, Defects())
    return solution
