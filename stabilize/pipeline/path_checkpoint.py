"""The checkpoint of the solved path, so that a run that was interrupted while rendering does not solve again."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from stabilize.errors import MotionError
from stabilize.pipeline.plan import RunPlan
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import RESUME, StageProgress
from stabilize.settings import EncodeConfig
from stabilize.storage.checkpoints import CheckpointFolder, Defects
from stabilize.storage.input_files import clip_files, with_absolute_files
from stabilize.storage.keys import result_key, weights_state
from stabilize.storage.path_file import PATH_FORMATS, load_path, save_path


def solve_with_checkpoint(
    plan: RunPlan, folder: CheckpointFolder, solve: Callable[[], Solution], progress: StageProgress | None
) -> Solution:
    """Return the solution that an earlier run saved in the `folder`, or else call `solve` and save its result."""
    config = with_absolute_files(replace(plan.config, encode=EncodeConfig()))
    files = [os.stat(file) for file in clip_files(plan.info.path, config, plan.request.gyro) if os.path.exists(file)]
    states = [(status.st_size, status.st_mtime_ns) for status in files]
    checkpoints = folder.stage("solve", result_key(plan.info, config, states, weights_state()), 1)
    if checkpoints.finished():
        with suppress(MotionError):
            path, evidence, _ = load_path(checkpoints.file(0))
            if progress:
                progress(RESUME + checkpoints.stage, len(path.timeline), len(path.timeline))
            return Solution(path, evidence, {})
    solution = solve()
    if isinstance(solution.path, tuple(form.kind for form in PATH_FORMATS.values())):  # a plug-in may have its own type
        save_path(solution.path, solution.evidence, checkpoints.file(0))
        checkpoints.commit(0, Defects())
    return solution
