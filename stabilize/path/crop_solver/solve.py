"""The entry point of the default solver: each shot of a `CameraPath` goes through `crop_solver.loop`."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Float16
from stabilize.errors import SolveError
from stabilize.geometry.crop import IDENTITY, with_yielding_edges
from stabilize.notes import path as path_notes
from stabilize.path.crop_solver.loop import solve_shot
from stabilize.path.crop_solver.smoothness import choose_smoothness, chooses_smoothness
from stabilize.path.crop_solver.terms import SolverInput, solver_input
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig

ROUNDING_UNITS = 1e-12  # of the step of a camera that stands still


def solve_path(
    camera: CameraPath,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    error: Float | None = None,
    jitter: Float | None = None,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the steadiest path that the crop or fill limit allows. `progress(done, total)` counts frames.

    `error` and `jitter` are those of `SolverInput`. A shot without a solution is not warped. Raises SolveError if no
    shot has a solution.
    """
    border = config.output_border
    if border == "crop" and not config.tripod:  # a locked view holds its edges, too
        camera = with_yielding_edges(camera)
    data = replace(solver_input(camera, config, parameters=parameters), error=error, jitter=jitter)
    frames = len(camera.timeline)
    chosen_s = data.smoothness_s(slice(0, frames)) if chooses_smoothness(data) else None
    data = replace(data, chosen_s=chosen_s)
    smoothed = np.zeros(frames, bool)
    pose = np.tile(IDENTITY, (frames, 1))
    done = 0
    unwarped: list[slice] = []
    unsolved: dict[tuple[int, int], SolveError] = {}
    for shot in camera.shots:
        if shot.stop - shot.start < 2:
            unwarped.append(shot)  # a single frame has no path: it is not warped
            continue
        try:
            if _has_motion(data.camera, shot) or _is_placed(data, shot):
                first = None
                if chosen_s is not None:
                    chosen_s[shot], first = choose_smoothness(data, shot)
                pose[shot], smoothed[shot] = solve_shot(data, shot, first), True
        except SolveError as failure:
            unsolved[shot.start, shot.stop] = failure
            unwarped.append(shot)
        done += shot.stop - shot.start
        if progress:
            progress(done, frames)
    if unsolved and len(unsolved) == sum(shot.stop - shot.start > 1 for shot in camera.shots):
        raise next(iter(unsolved.values()))
    camera = _without_wobble(camera, unwarped)
    path = SimilarityPath(camera, pose, _unsolved_notes(camera, unsolved), border=border, margin=data.window)
    if chosen_s is None or not smoothed.any():
        return path
    return replace(path, smoothness_range_s=(float(chosen_s[smoothed].min()), float(chosen_s[smoothed].max())))


def _without_wobble(camera: CameraPath, shots: list[slice]) -> CameraPath:
    """Return the camera path without the wobble of some shots: without a crop there is no room to remove it."""
    if not any(_has_wobble(camera.wobble[shot]) for shot in shots):
        return camera
    wobble = spool.resized(camera.wobble, len(camera.wobble))
    for shot in shots:
        for part in spool.chunks(shot.stop - shot.start, wobble):
            wobble[shot][part] = 0
    return replace(camera, wobble=wobble)


def _unsolved_notes(camera: CameraPath, unsolved: dict[tuple[int, int], SolveError]) -> tuple[str, ...]:
    """Return one warning per reason, with the times that were not stabilised."""
    frames_of_reason: dict[str, list[slice]] = {}
    for ends, error in unsolved.items():
        frames_of_reason.setdefault(str(error), []).append(slice(*ends))
    ranges_s = camera.timeline.ranges_s
    return tuple(path_notes.unsolved(ranges_s(frames), reason) for reason, frames in frames_of_reason.items())


def _is_placed(data: SolverInput, shot: slice) -> bool:
    """Whether the crop has somewhere to be, even if the camera stands still."""
    return bool(data.follows(shot).any()) or (data.config.horizon_deg is not None and data.camera.level is not None)


def _has_motion(camera: CameraPath, shot: slice) -> bool:
    moved = np.abs(camera.step[shot.start : shot.stop - 1] - IDENTITY) > ROUNDING_UNITS
    return bool(moved.any() or _has_wobble(camera.wobble[shot]))


def _has_wobble(wobble: Float16) -> bool:
    return any(bool(wobble[part].any()) for part in spool.chunks(len(wobble), wobble))
