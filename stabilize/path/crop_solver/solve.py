"""The entry point of the default solver, which turns a `CameraPath` into one crop pose per frame.

Each shot is solved by itself: `crop_solver.smoothness` chooses its smoothing time, and `crop_solver.loop` its poses.
"""

from __future__ import annotations

import logging
from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Float16, Timeline
from stabilize.errors import SolveError
from stabilize.geometry.crop import IDENTITY, relax_edge_wobble
from stabilize.geometry.smoothing import true_runs
from stabilize.notes import path as path_notes
from stabilize.path.crop_solver.corridor import with_coverage
from stabilize.path.crop_solver.distortion import without_masked_wobble
from stabilize.path.crop_solver.inputs import SolverInput, find_sweep_pairs, solver_input
from stabilize.path.crop_solver.intent import with_intent
from stabilize.path.crop_solver.loop import solve_shot
from stabilize.path.crop_solver.smoothness import choose_smoothness, chooses_smoothness
from stabilize.path.crop_solver.wobble_room import within_crop_limit
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.shot_names import describe_shot
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig
from stabilize.text.messages import Message

logger = logging.getLogger(__name__)

ROUNDING_UNITS = 1e-12  # a step that differs from the identity by less than this is rounding error, not motion


def solve_path(
    camera: CameraPath,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    error: Float | None = None,
    jitter: Float | None = None,
    wobble_s: float = 0.0,
    rendered: Timeline | None = None,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the steadiest path that the crop or fill limit allows.

    A shot without a solution is left unwarped, and the path gets a warning about it.

    Args:
        camera: The motion of n frames.
        config: The user's settings.
        progress: Called after each shot with the number of frames done and their total.
        error: (n-1,) standard error of each step, in units of half the long side. None means that all are exact.
        jitter: (n-1,) acceleration of the tracked points that `camera` does not explain, in units per frame squared.
        wobble_s: Time scale of the wobble, if its slow part is to be corrected only where that pays; otherwise 0.
        rendered: All frames that the renderer sees, if `camera` leaves out duplicates.
        parameters: The tunable thresholds.

    Raises:
        SolveError: No shot has a solution.
    """
    data = replace(solver_input(camera, config, parameters=parameters), error=error, jitter=jitter)
    shots = [shot for shot in camera.shots if shot.stop - shot.start > 1]
    if chooses_smoothness(data):
        data = with_intent(data, camera)
    else:
        for shot in shots:
            _log_sweeps(data, shot)
    camera = _with_croppable_wobble(without_masked_wobble(camera, data, wobble_s), config, parameters)
    data = replace(data, camera=replace(data.camera, wobble=camera.wobble))
    data = with_coverage(data, camera, rendered)
    frame_count = len(camera.timeline)
    # These start as the configured times. Each shot's choice is written into them before that shot is solved.
    chosen_s = data.smoothness_s(slice(0, frame_count)) if chooses_smoothness(data) else None
    data = replace(data, chosen_smoothness_s=chosen_s)

    pose = np.tile(IDENTITY, (frame_count, 1))
    is_solved = np.zeros(frame_count, bool)
    failures: list[tuple[slice, SolveError]] = []
    frames_done = 0
    for shot in shots:
        try:
            if _needs_solving(data, shot):
                first_solution = None
                if chosen_s is not None:
                    chosen_s[shot], first_solution = choose_smoothness(data, shot)
                pose[shot] = solve_shot(data, shot, first_solution)
                is_solved[shot] = True
                _log_result(data, shot, pose[shot])
            else:
                logger.info("%s: left unchanged, because there is no motion to remove", describe_shot(shot))
        except SolveError as failure:
            logger.info("%s: left unstabilised: %s", describe_shot(shot), failure)
            failures.append((shot, failure))
        frames_done += shot.stop - shot.start
        if progress:
            progress(frames_done, frame_count)
    if failures and len(failures) == len(shots):
        raise failures[0][1]

    if config.model == "translation":  # Each shot has a static zoom, and no roll within the solver's tolerance.
        pose[:, :2] = pose[:, 0].min(), 0
    single_frames = [shot for shot in camera.shots if shot.stop - shot.start < 2]
    camera = _clear_wobble(camera, single_frames + [shot for shot, _ in failures])
    notes = _failure_notes(camera, failures)
    path = SimilarityPath(
        camera, pose, notes, border=config.output_border, margin=data.output_margin, coverage=data.coverage
    )
    if chosen_s is None or not is_solved.any():
        return path
    return replace(path, smoothness_range_s=(float(chosen_s[is_solved].min()), float(chosen_s[is_solved].max())))


def _with_croppable_wobble(camera: CameraPath, config: PathConfig, parameters: PathParameters) -> CameraPath:
    """Return the camera path with the wobble for which the crop should make room."""
    if config.output_border != "crop":
        return camera
    if config.model == "mesh" and not config.tripod:
        # Leave a little wobble at the frame's edges instead of cropping more. A locked view would reveal it.
        camera = relax_edge_wobble(camera)
    return within_crop_limit(camera, config, parameters.reweighting.wobble_fade_s)


def _needs_solving(data: SolverInput, shot: slice) -> bool:
    """Return whether a shot has motion or wobble to remove, a subject to frame, or a horizon to level."""
    camera = data.camera
    moves = (np.abs(camera.step[shot.start : shot.stop - 1] - IDENTITY) > ROUNDING_UNITS).any()
    levels_horizon = data.config.horizon_deg is not None and camera.level is not None
    return bool(moves or levels_horizon or data.follows_subject(shot).any() or _has_wobble(camera.wobble[shot]))


def _has_wobble(wobble: Float16) -> bool:
    """Return whether any displacement is non-zero. The array may be disk-backed, so it is read in chunks."""
    return any(bool(wobble[chunk].any()) for chunk in spool.chunks(len(wobble), wobble))


def _clear_wobble(camera: CameraPath, shots: list[slice]) -> CameraPath:
    """Turn off the wobble correction in unsolved shots. Without a crop, it would sample outside the frame."""
    if not any(_has_wobble(camera.wobble[shot]) for shot in shots):
        return camera
    wobble = spool.resized(camera.wobble, len(camera.wobble))  # a copy, disk-backed if it is large
    for shot in shots:
        for chunk in spool.chunks(shot.stop - shot.start, wobble):
            wobble[shot][chunk] = 0
    return replace(camera, wobble=wobble)


def _failure_notes(camera: CameraPath, failures: list[tuple[slice, SolveError]]) -> tuple[str, ...]:
    """Return one warning for each distinct error, with the time ranges that were not stabilised because of it."""
    shots_by_reason: dict[str, list[slice]] = {}
    for shot, error in failures:
        shots_by_reason.setdefault(Message(error), []).append(shot)
    ranges_s = camera.timeline.ranges_s
    return tuple(path_notes.unsolved(ranges_s(shots), reason) for reason, shots in shots_by_reason.items())


def _log_sweeps(data: SolverInput, shot: slice) -> None:
    """Log the moves of a shot that pass into the output because no crop could follow them."""
    if not logger.isEnabledFor(logging.INFO) or data.step_with_sweeps is None:
        return
    in_sweep = find_sweep_pairs(data, shot)
    if not in_sweep.any():
        return
    pairs = slice(shot.start, shot.stop - 1)
    speed = np.linalg.norm(data.step_with_sweeps[pairs, 2:], axis=1) / (data.intervals[pairs] * data.interval_s)
    sweeps = [slice(shot.start + run.start, shot.start + run.stop + 1) for run in true_runs(in_sweep)]
    logger.info(
        "%s: fast pans of up to %.0f px/s are left in the output %s",
        describe_shot(shot),
        speed[in_sweep].max() * data.camera.geometry.half_long_px,
        data.camera.timeline.describe(sweeps),
    )


def _log_result(data: SolverInput, shot: slice, pose: Float) -> None:
    """Log the width that a shot's crop poses (n, 4) retain, and its smoothing time unless that was automatic."""
    if not logger.isEnabledFor(logging.INFO):
        return
    name = describe_shot(shot)
    if data.chosen_smoothness_s is None:
        reason = (
            "it is not automatic with a tripod, levelling or framing"
            if data.config.auto_smoothness
            else "the automatic choice is off"
        )
        logger.info("%s: fixed smoothing time of %.1f s, because %s", name, data.smoothness_s(shot).mean(), reason)
    if not data.is_cropped:
        shift_px = np.linalg.norm(pose[:, 2:], axis=1).max() * data.camera.geometry.half_long_px
        logger.info("%s: not cropped; the output is shifted by up to %.1f px", name, shift_px)
        return
    scale = np.hypot(pose[:, 0], pose[:, 1])
    logger.info(
        "%s: retained width %.3f on average and %.3f at least; path.max_crop allows %.3f",
        name,
        scale.mean(),
        scale.min(),
        1 - data.max_crop(shot).max(),
    )
