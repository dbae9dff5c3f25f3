"""The entry point of the default solver, which turns a `CameraPath` into one crop pose per frame.

Each shot is solved by itself: `crop_solver.loop` minimises `crop_solver.objective` within `crop_solver.constraints`.
"""

import logging
from collections.abc import Callable
from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Float16, Float32, Timeline
from stabilize.errors import SolveError
from stabilize.geometry.crop import IDENTITY, relax_edge_wobble, restore_edges
from stabilize.geometry.similarity import to_complex
from stabilize.geometry.turn import turn_frames
from stabilize.notes import path as path_notes
from stabilize.notes.messages import Message
from stabilize.path.crop_solver.chosen_view import check_lock_time, chosen_frame, with_frame_unbent
from stabilize.path.crop_solver.corridor import add_hold_mosaics, leaves_corridor, with_coverage
from stabilize.path.crop_solver.inputs import SolverInput, solver_input
from stabilize.path.crop_solver.loop import ShotPath, solve_shot
from stabilize.path.crop_solver.shrink import shrink_into_room
from stabilize.path.crop_solver.wobble_room import within_crop_limit
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.shot_names import describe_shot
from stabilize.path.similarity import SimilarityPath
from stabilize.path.strips import lazy_strip_depths
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings.path import SMOOTHNESS_S, PathConfig

logger = logging.getLogger(__name__)

ROUNDING_UNITS = 1e-12  # a step that differs from the identity by less than this is rounding error, not motion


def solve_path(
    camera: CameraPath,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    error: Float | None = None,
    rendered: Timeline | None = None,
    strip_mismatch: Callable[[], Float32] | None = None,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the steadiest path that the crop or fill limit allows.

    A shot without a solution is left unwarped, and the path gets a warning about it.

    Args:
        camera: The motion of n frames.
        config: The user's settings.
        progress: Called after each shot with the number of frames done and their total.
        error: (n-1,) standard error of each step, in units of half the long side. None means that all are exact.
        rendered: All frames that the renderer sees, if `camera` leaves out duplicates.
        strip_mismatch: Computes the `CameraPath.mismatch` of all those frames. Without it, a crop borrows nothing.
        parameters: The tunable thresholds.

    Raises:
        SolveError: No shot has a solution.
    """
    chosen = None if config.lock_at_s is None else _chosen_among(camera.timeline, rendered, config.lock_at_s)
    camera = camera if chosen is None else with_frame_unbent(camera, chosen)
    data = replace(solver_input(camera, config, parameters=parameters), error=error, chosen_frame=chosen)
    if config.output_border == "crop":
        if config.model == "mesh" and not config.tripod:
            # Leave a little wobble at the frame's edges instead of cropping more. A locked view would reveal it.
            data, camera = replace(data, whole_wobble=camera.wobble), relax_edge_wobble(camera)
        camera = within_crop_limit(camera, config, parameters.objective.medium_sigma_s)
    data = replace(data, camera=replace(data.camera, wobble=camera.wobble))
    if strip_mismatch is not None and config.borrow_limit > 0:
        data = replace(data, strips=lazy_strip_depths(camera, rendered, strip_mismatch, parameters.coverage))
    path = solve_shots(data, camera, progress, rendered)
    is_default_time = config.auto_smoothness and (path.crop_pose != IDENTITY).any()
    return replace(path, smoothness_range_s=(SMOOTHNESS_S, SMOOTHNESS_S)) if is_default_time else path


def _chosen_among(distinct: Timeline, rendered: Timeline | None, lock_at_s: float) -> int:
    """Return the index in `distinct` of the chosen frame, or of its original if it is a duplicate."""
    frames = distinct if rendered is None else rendered
    check_lock_time(lock_at_s, frames.time_s[-1] + frames.interval_s)
    return int(np.searchsorted(distinct.pts, frames.pts[chosen_frame(frames, lock_at_s)], side="right")) - 1


def solve_shots(
    data: SolverInput, camera: CameraPath, progress: SolverProgress | None, rendered: Timeline | None = None
) -> SimilarityPath:
    """Solve a prepared input. `camera` is the motion that the renderer uses; the rest is as in `solve_path`."""
    data = with_coverage(data, camera, rendered)
    config, coverage = data.config, data.coverage
    pose = np.tile(IDENTITY, (len(camera.timeline), 1))
    # The turns of the crop become a part of the steps and the wobble, shot by shot.
    wobble = spool.resized(camera.wobble, len(camera.wobble))  # a copy, disk-backed if it is large
    turned = replace(camera, step=camera.step.copy(), wobble=wobble, lens=data.camera.lens)
    failures: list[tuple[slice, SolveError]] = []
    for shot in camera.shots:
        solved = None
        try:
            if shot.stop - shot.start > 1 and _needs_solving(data, shot):
                solved = _turned_into_room(data, turned, shot, _solve_within_coverage(data, camera, shot))
        except SolveError as failure:
            failures.append((shot, failure))
        if solved is None:  # Without a crop, the wobble correction would sample outside the frame.
            turned.step[shot.start : shot.stop - 1] = camera.step[shot.start : shot.stop - 1]
            for chunk in spool.chunks(shot.stop, wobble, start=shot.start):
                wobble[chunk] = 0
        else:
            pose[shot] = solved
            logger.info("%s: retained width %.3f on average", describe_shot(shot), np.hypot(*solved[:, :2].T).mean())
        if progress:
            progress(shot.stop, len(pose))
    if failures and len(failures) == sum(shot.stop - shot.start > 1 for shot in camera.shots):
        raise failures[0][1]

    if config.model == "translation":  # Each shot has a static zoom, and no roll within the solver's tolerance.
        pose[:, :2] = pose[:, 0].min(), 0
    return SimilarityPath(
        replace(turned, lens=None),
        pose,
        _failure_notes(camera, failures),
        border=config.output_border,
        margin=data.output_margin,
        coverage=coverage,
        max_borrow=0.0 if data.strips is None else config.borrow_limit,
    )


def _solve_within_coverage(data: SolverInput, camera: CameraPath, shot: slice) -> ShotPath:
    """Solve a shot. If there is a corridor, a first solve without it finds the holds, which widen it."""
    solved = solve_shot(replace(data, coverage=None), shot)
    if data.coverage is None:
        return solved
    add_hold_mosaics(data, camera, shot, solved.pose)
    return solve_shot(data, shot) if leaves_corridor(data, shot, solved.pose) else solved


def _turned_into_room(data: SolverInput, turned: CameraPath, shot: slice, solved: ShotPath) -> Float:
    """Add a shot's turns to the camera path in place, and return crop poses (n, 4) whose final warp keeps the limit."""
    if data.whole_wobble is not None and (solved.limit > data.room.frame).any():
        # Beside a strip, the frame's edge is in view, and its wobble can be corrected without any crop.
        reached = data.room.reached(data.camera, solved.pose, shot, solved.flare)
        spare = solved.limit - np.maximum(reached, data.room.frame)
        for chunk in spool.chunks(len(spare), turned.wobble, data.whole_wobble):
            restore_edges(turned.wobble[shot][chunk], data.whole_wobble[shot][chunk], spare[chunk])
    if turned.lens is not None:
        turn_frames(turned, shot, to_complex(solved.pose)[:, 1])
    uniform = data.config.zoom == "static" or data.config.tripod
    final = replace(turned, lens=None)
    return shrink_into_room(final, shot, solved.pose, solved.limit, data.room, uniform=uniform, flare=solved.flare)


def _needs_solving(data: SolverInput, shot: slice) -> bool:
    """Return whether a shot has known motion or wobble to remove, something to follow, or a horizon to level."""
    if not any(data.output_margin) and not data.room.beyond.any() and (data.room.scale_min[shot] == 1).all():
        return False  # Only the identity fits, and the solver's safety margin would resample the frames.
    camera = data.camera
    pairs = slice(shot.start, shot.stop - 1)
    is_known = data.error is None or np.isfinite(data.error[pairs]).any()
    moves = is_known and (np.abs(camera.step[pairs] - IDENTITY) > ROUNDING_UNITS).any()
    is_placed = data.config.center or any(data.output_margin)  # Any other window shows the subject as it is.
    follows = data.target is not None or (is_placed and data.framing is not None and data.framing.presence[shot].any())
    return bool(moves or data.levels_horizon or follows or _has_wobble(camera.wobble[shot]))


def _has_wobble(wobble: Float16) -> bool:
    """Return whether any displacement is non-zero. The array may be disk-backed, so it is read in chunks."""
    return any(bool(wobble[chunk].any()) for chunk in spool.chunks(len(wobble), wobble))


def _failure_notes(camera: CameraPath, failures: list[tuple[slice, SolveError]]) -> tuple[str, ...]:
    """Return one warning for each distinct error, with the time ranges that were not stabilised because of it."""
    shots_by_reason: dict[str, list[slice]] = {}
    for shot, error in failures:
        shots_by_reason.setdefault(Message(error), []).append(shot)
    ranges_s = camera.timeline.ranges_s
    return tuple(path_notes.unsolved(ranges_s(shots), reason) for reason, shots in shots_by_reason.items())
