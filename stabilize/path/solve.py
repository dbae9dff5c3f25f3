"""CameraPath -> SimilarityPath: one convex problem for each shot, under the true crop constraint.

The objective is in `path.terms`, less a reward for the field of view that is kept. How one shot is solved is in
`path.windows`. Where no balance of steadiness against view helps, the input's own path is shown.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import CameraPath, Float, Float16
from stabilize.errors import SolveError
from stabilize.notes import path as path_notes
from stabilize.path.balance import faded
from stabilize.path.compare import shake_ratios, shakes_more
from stabilize.path.crop import IDENTITY, with_yielding_edges
from stabilize.path.full_frame import at_full_scale
from stabilize.path.shrink import shrink_into_frame
from stabilize.path.similarity import SimilarityPath
from stabilize.path.sweeps import stretches
from stabilize.path.terms import SolverInput, solver_input
from stabilize.path.windows import solve_shot
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig

AS_FILMED_RATIO = 1.15  # of the input's acceleration: above, in the solution, the input's own path is shown
ROUNDING_UNITS = 1e-12  # of the step of a camera that stands still
SHORT_S = 0.5  # of a shot with little to steady


@dataclass(frozen=True, slots=True)
class _SolvedShot:
    """The path of one shot."""

    pose: Float
    """(n, 4) crop poses."""
    as_filmed: Float
    """(n,) share of the input's own path, 0 to 1."""


def solve_path(camera: CameraPath, config: PathConfig, progress: SolverProgress | None = None) -> SimilarityPath:
    """The steadiest path that the crop, or with another border the fill, allows; `progress(done, total)` counts frames.

    Where no crop makes the output steadier than the input, the input's own path is shown, and a note says so. A shot
    without a solution is left as filmed, without any warp. Raises SolveError where no shot has a solution.
    """
    border = config.output_border
    cropped = border == "crop"
    if cropped:
        camera = with_yielding_edges(camera)
    data = solver_input(camera, config)
    frames = len(camera.timeline)
    pose, as_filmed = np.tile(IDENTITY, (frames, 1)), np.zeros(frames)
    done = 0
    unwarped: list[slice] = []
    unsolved: dict[tuple[int, int], SolveError] = {}
    for shot in camera.shots:
        if shot.stop - shot.start < 2:
            unwarped.append(shot)  # a single frame has no path: it is left as filmed
            continue
        try:
            solved = _solve_shot(data, shot)
            if _gains_nothing(data, shot, solved.pose):
                unwarped.append(shot)
            else:
                pose[shot], as_filmed[shot] = solved.pose, solved.as_filmed
        except SolveError as error:
            unsolved[shot.start, shot.stop] = error
            unwarped.append(shot)
        done += shot.stop - shot.start
        if progress:
            progress(done, frames)
    if unsolved and len(unsolved) == sum(shot.stop - shot.start > 1 for shot in camera.shots):
        raise next(iter(unsolved.values()))
    notes = (*_unsolved_notes(camera, unsolved), *_unsteadied_notes(camera, as_filmed, cropped))
    for shot in unwarped:
        as_filmed[shot] = 1
    return SimilarityPath(_with_less_wobble(camera, 1 - as_filmed), pose, notes, border=border, margin=data.window)


def _gains_nothing(data: SolverInput, shot: slice, pose: Float) -> bool:
    """Whether a shot is so short that what the crop enlarges is more than what it steadies."""
    intervals = data.intervals[shot.start : shot.stop - 1]
    short = intervals.sum() * data.interval_s < SHORT_S and data.config.horizon_deg is None
    short = short and not data.follows(shot).any()
    return bool(short and shakes_more(data.camera, shot, pose, intervals, data.interval_s))


def _with_less_wobble(camera: CameraPath, share: Float) -> CameraPath:
    """The camera path with a share (n,) of each frame's wobble: without a crop there is no room to remove it."""
    if not any(camera.wobble[part][share[part] < 1].any() for part in spool.chunks(len(share), camera.wobble)):
        return camera
    wobble = spool.resized(camera.wobble, len(camera.wobble))
    for part in spool.chunks(len(wobble), wobble):
        wobble[part] *= share[part, None, None, None].astype(np.float16)
    return replace(camera, wobble=wobble)


def _unsolved_notes(camera: CameraPath, unsolved: dict[tuple[int, int], SolveError]) -> tuple[str, ...]:
    """For each reason, the times that were left as filmed."""
    frames_of_reason: dict[str, list[slice]] = {}
    for ends, error in unsolved.items():
        frames_of_reason.setdefault(str(error), []).append(slice(*ends))
    ranges_s = camera.timeline.ranges_s
    return tuple(path_notes.unsolved(ranges_s(frames), reason) for reason, frames in frames_of_reason.items())


def _unsteadied_notes(camera: CameraPath, as_filmed: Float, cropped: bool) -> tuple[str, ...]:
    """The times in which the input's own path is shown, by its share (n,) in the solved shots."""
    unsteadied = stretches(as_filmed > 0.5)
    return (path_notes.beyond_limit(camera.timeline.ranges_s(unsteadied), cropped=cropped),) if unsteadied else ()


def _solve_shot(data: SolverInput, shot: slice) -> _SolvedShot:
    """The shot's path; with a level horizon it stands, however much shake it enlarges."""
    frames = shot.stop - shot.start
    if not (_has_motion(data.camera, shot) or _is_placed(data, shot)):
        return _SolvedShot(np.tile(IDENTITY, (frames, 1)), np.zeros(frames))
    pose = solve_shot(data, shot)
    may_help = data.config.output_border != "crop" or bool(data.max_crop(shot).any())
    if data.config.horizon_deg is None and may_help:
        intervals = data.intervals[shot.start : shot.stop - 1]
        shakier = shake_ratios(data.camera, shot, pose, intervals, data.interval_s)[0] > AS_FILMED_RATIO
        shakier &= ~data.follows(shot)
        if shakier.any():
            return _as_filmed_where(data, shot, pose, faded(shakier, data.interval_s))
    return _SolvedShot(pose, np.zeros(frames))


def _as_filmed_where(data: SolverInput, shot: slice, pose: Float, share: Float) -> _SolvedShot:
    """The path, faded into the input's own by a share (n,) of it."""
    mixed = (1 - share[:, None]) * pose + share[:, None] * IDENTITY
    if data.config.output_border != "crop":
        return _SolvedShot(at_full_scale(data, mixed), share)
    whole = np.zeros(len(data.camera.timeline))
    whole[shot] = share
    camera = _with_less_wobble(data.camera, 1 - whole)
    return _SolvedShot(shrink_into_frame(camera, shot, mixed, window=data.window), share)


def _is_placed(data: SolverInput, shot: slice) -> bool:
    """Whether the crop has somewhere to be, even if the camera stands still."""
    return bool(data.follows(shot).any()) or (data.config.horizon_deg is not None and data.camera.level is not None)


def _has_motion(camera: CameraPath, shot: slice) -> bool:
    moved = np.abs(camera.step[shot.start : shot.stop - 1] - IDENTITY) > ROUNDING_UNITS
    return bool(moved.any() or _has_wobble(camera.wobble[shot]))


def _has_wobble(wobble: Float16) -> bool:
    return any(bool(wobble[part].any()) for part in spool.chunks(len(wobble), wobble))
