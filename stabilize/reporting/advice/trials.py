"""Try other settings on an excerpt of a path, so that only those that help are suggested."""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Timeline
from stabilize.errors import SolveError
from stabilize.geometry.frame_selection import select_frames
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.measure import shake
from stabilize.path.parameters import PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.evidence import subject_shake
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import counted_from

EXCERPT_S = 10.0
EXCERPT_FRAMES_MIN = 3  # for a time-lapse
ROUNDS = 6  # of the solver; the size of the shake has settled by then
PLAIN_ROUNDS = 3  # those of them without strips; the others must suffice to use the strips
SHAKE_FLOOR_PERCENT = 0.05  # It is added to each shake, because a ratio of invisible ones means nothing.


def shake_ratios(
    path: SimilarityPath, frame: int, config: PathConfig, changed: PathConfig, parameters: PathParameters
) -> tuple[float, float]:
    """Return the shake of the background and of the subject with the `changed` settings, over that with `config`.

    Both settings are solved quickly for the frames around `frame`. If either has no solution, the ratios are infinite,
    so that nothing is suggested and the run goes on.
    """
    before, after = (_trial(path, frame, one, parameters) for one in (config, changed))
    return _ratios(after, before)


def whole_shake_ratios(path: SimilarityPath, changed: PathConfig, parameters: PathParameters) -> tuple[float, float]:
    """Like `shake_ratios`, for a path of at most EXCERPT_S. Its own shake is known, and may be less than a trial's."""
    return _ratios(_trial(path, 0, changed, parameters), path)


def _excerpt(camera: CameraPath, frame: int) -> tuple[CameraPath, float]:
    """Return the camera path of the frames around one frame, and the time at which it starts."""
    timeline = camera.timeline
    count = max(round(EXCERPT_S / timeline.interval_s), EXCERPT_FRAMES_MIN)
    first = max(min(frame - count // 2, len(timeline) - count), 0)
    frames = np.arange(first, min(first + count, len(timeline)))
    if camera.duplicate is not None:  # The real solve leaves out the frozen duplicates too.
        frames = frames[np.append(True, ~camera.duplicate[frames[:-1]])]
    return select_frames(camera, frames, Timeline(timeline.pts[frames], timeline.time_base)), timeline.time_at(first)


def _trial(path: SimilarityPath, frame: int, config: PathConfig, parameters: PathParameters) -> SimilarityPath | None:
    """Solve the frames around one frame of a path quickly; None if there is no solution."""
    camera, start_s = _excerpt(path.camera, frame)
    # A trial has no `lock_at_s`, and must not borrow where the real path could not.
    config = replace(counted_from(config, start_s), lock_at_s=None, auto_smoothness=False, max_borrow=path.max_borrow)
    quick = replace(parameters, objective=replace(parameters.objective, rounds=ROUNDS, plain_rounds=PLAIN_ROUNDS))
    mismatch = camera.mismatch
    strip_mismatch = None if mismatch is None else lambda: mismatch
    try:
        return solve_path(camera, config, error=camera.error, strip_mismatch=strip_mismatch, parameters=quick)
    except SolveError:
        return None


def _ratios(after: SimilarityPath | None, before: SimilarityPath | None) -> tuple[float, float]:
    if after is None or before is None:
        return np.inf, np.inf
    background, subject = np.divide(_shakes(after), _shakes(before)).tolist()
    return background, subject


def _shakes(path: SimilarityPath) -> tuple[float, float]:
    """Return the shake of the background and of the subject that a path leaves, in percent of the long side."""
    of_subject = subject_shake(path)
    subject_percent = 0.0 if of_subject is None else of_subject[1].shift_percent
    return shake(path)[1].shift_percent + SHAKE_FLOOR_PERCENT, subject_percent + SHAKE_FLOOR_PERCENT
