"""The solve stage: fuse the motion with the gyro rotation, run the chosen solver, and check its result."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial

import numpy as np

from stabilize.config import Config
from stabilize.core import CameraPath, Float, Motion
from stabilize.fields.duplicates import distinct_frames, originals, select_frames, without_duplicates
from stabilize.fields.rotation import CameraRotation
from stabilize.gyroscope.fields import RotationFields, rotation_fields
from stabilize.gyroscope.fuse import camera_path, vertex_flow
from stabilize.gyroscope.horizon import horizon_notes
from stabilize.motion.objects.tracker import lost_notes
from stabilize.notes.path import subject_ignored
from stabilize.path.framing import center_notes
from stabilize.path.hyperlapse import hastened, solve_hyperlapse
from stabilize.path.keyframes import values_at
from stabilize.path.lens_correction import LensCorrection
from stabilize.path.measure import SolvedPath, evidence
from stabilize.path.repair import Sources, repaired_path, with_notes
from stabilize.path.residual import residual_motion
from stabilize.path.similarity import SimilarityPath
from stabilize.path.solve import solve_path
from stabilize.path.solvers import FLOW_SOLVERS, FRAME_SOLVERS, ROTATION_SOLVERS, SOLVERS, finished, ignored_settings
from stabilize.path.subject import subject_shake
from stabilize.path.tracking import tracking_of
from stabilize.path.transitions import join_transitions
from stabilize.pipeline.advice import advice
from stabilize.pipeline.analysis import motion_look_ahead
from stabilize.pipeline.online import solve_online
from stabilize.pipeline.rules import check_quality, pinning_conflict
from stabilize.pipeline.tracking_notes import overlay_notes, untracked_warnings
from stabilize.rendering.size import reframed, shaped
from stabilize.reporting.solution import Solution, timed
from stabilize.runtime.progress import SolverProgress, StageProgress
from stabilize.video.decode.active_area import area_notes
from stabilize.video.probe import MediaInfo

Refine = Callable[[CameraPath, LensCorrection | None], CameraPath]
# The online solver must not use later frames, and a network's result is to be seen as it is.
REPAIRED_SOLVERS = ("l1", "rotation")


def solve_with(
    motion: Motion,
    rotation: CameraRotation | None,
    config: Config,
    progress: StageProgress | None = None,
    video: MediaInfo | None = None,
) -> Solution:
    """Solve the path and collect the evidence for a report. `rotation` is from `rotation_of`. Raises like `solve`."""
    seconds: dict[str, float] = {}
    notes = horizon_notes(config.path, rotation) + ignored_settings(config.path)
    if config.motion.subject_point is not None:
        unused = config.path.solver in ROTATION_SOLVERS or config.render.hyperlapse is not None
        backwards = motion_look_ahead(config) is None
        notes += (subject_ignored(),) if unused else lost_notes(motion, config.motion.subject_point, backwards)
    with timed(seconds, "solve"):
        path, used = checked_path(motion, rotation, config, progress, video)
        residual = None if config.render.hyperlapse else residual_motion(motion, path)
        again = partial(solved_path, motion, rotation) if may_solve_again(config) else None
        # Before the refinement, because other settings are tried at standard quality.
        notes += () if residual is None else advice(motion, config, path, residual, solve=again)
        if (refined := refined_path(path, used, config, progress, video)) is not path:
            path, residual = refined, residual_motion(motion, refined)
    stereo = video is not None and video.video.stereo is not None
    can_pin = pinning_conflict(config.render, stereo=stereo, reshaped=any(path.margin)) is None
    notes += untracked_warnings(motion, used.rotation, config.motion) + overlay_notes(motion, can_pin=can_pin)
    notes += center_notes(path, config.path, config.render.hyperlapse is not None)
    notes += () if config.render.remove_bars else area_notes(path.geometry)
    max_crop = values_at(config.path.max_crop, path.timeline.time_s)
    tracking, subject = tracking_of(motion, used.rotation, path.timeline), subject_shake(path)
    facts = evidence(
        path, max_crop, motion.unmeasured, rotation is not None, notes, tracking.support, subject, residual, tracking
    )
    fraction = 0.0 if used.rotation is None else float(used.rotation.in_use.mean())
    chosen_s = path.smoothness_range_s if isinstance(path, SimilarityPath) else None
    return Solution(path, replace(facts, gyro_fraction=fraction, smoothness_range_s=chosen_s), seconds)


def checked_path(
    motion: Motion,
    gyro: CameraRotation | None,
    config: Config,
    progress: StageProgress | None,
    video: MediaInfo | None,
) -> tuple[SolvedPath, Sources]:
    """Solve the path, and repair jerks that the input does not have. Also returns what is left of the sources.

    Raises like `pipeline.solve`.
    """
    is_final = config.fuse.quality == "standard"
    if not is_final:
        check_quality(config, None if video is None else video.video.stereo is not None)
    path = solved_path(motion, gyro, config, progress if is_final else None, video)
    if not may_solve_again(config):
        return path, Sources(motion, gyro)
    path, used = repaired_path(Sources(motion, gyro), path, lambda one: solved_path(one.motion, one.rotation, config))
    return with_notes(path, used), used


def refined_path(
    path: SolvedPath, used: Sources, config: Config, progress: StageProgress | None, video: MediaInfo | None
) -> SolvedPath:
    """Return the result of `checked_path`, or with high quality solve it again with the finer corrections."""
    if config.fuse.quality == "standard" or video is None:
        return path
    from stabilize.pipeline.refining import refine_camera  # imported late: it loads SciPy

    motion, rotation = used.motion, used.rotation
    refine = partial(refine_camera, motion=motion, rotation=rotation, config=config, video=video, progress=progress)
    return with_notes(solved_path(motion, rotation, config, progress, refine=refine), used)


def may_solve_again(config: Config) -> bool:
    """Whether a poor result may be solved again, with other sources or settings."""
    return config.path.solver in REPAIRED_SOLVERS and config.render.hyperlapse is None


def solved_path(
    motion: Motion,
    gyro: CameraRotation | None,
    config: Config,
    progress: StageProgress | None = None,
    video: MediaInfo | None = None,
    *,
    refine: Refine | None = None,
) -> SolvedPath:
    """Solve the path once, without the check. Only `refine` applies the corrections of `--quality high`."""
    config = replace(config, path=shaped(config.held_path, config.render, motion.geometry))
    if motion.geometry.bars:
        motion = replace(motion, geometry=reframed(motion.geometry, config.path))
    solver_progress = (lambda done, total: progress("solve", done, total)) if progress else None
    rotation, correction = _camera_rotation(motion, config, gyro), None
    fields = None if gyro is None else rotation_fields(gyro, motion.mesh_shape)
    if config.path.lens_correction > 0:
        from stabilize.gyroscope.corrected import correct_frames  # imported late: most runs do not need it

        motion, fields, correction = correct_frames(motion, fields, config.gyro, config.path.lens_correction)
    if (times := config.render.hyperlapse) is not None:
        camera = camera_path(motion, hastened(config.fuse, times), fields)
        path = solve_hyperlapse(camera, times, config.path, solver_progress, fps=config.render.fps)
        return finished(path, correction, config.path)
    if config.path.solver == "online":
        return replace(solve_online(motion, config, fields, solver_progress), correction=correction)
    if config.path.solver == "l1":
        refined = None if refine is None else lambda camera: refine(camera, correction)
        path = _similarity_path(motion, fields, config, solver_progress, refined)
        return finished(join_transitions(path, motion.transition), correction, config.path)
    camera = camera_path(motion, config.fuse, fields)
    if refine is not None:
        camera = refine(camera, correction)
    if config.path.solver in FRAME_SOLVERS:
        from stabilize.path.frame_networks import solve_by_frames  # imported late: like above

        path = solve_by_frames(camera, video, config.path, solver_progress, fuse=config.fuse)
        return finished(path, correction, config.path)
    if config.path.solver in FLOW_SOLVERS:
        from stabilize.path.flow_networks import solve_by_flow  # imported late: like above

        path = solve_by_flow(camera, config.path, solver_progress, flow=vertex_flow(motion, fields), fuse=config.fuse)
        return finished(path, correction, config.path)
    return SOLVERS[config.path.solver](camera, rotation, correction, config.path, solver_progress)


def _similarity_path(
    motion: Motion,
    fields: RotationFields | None,
    config: Config,
    progress: SolverProgress | None,
    refine: Callable[[CameraPath], CameraPath] | None,
) -> SimilarityPath:
    """Run the default solver. Without a log, it solves for the distinct frames, and a duplicate copies its original."""
    if fields is not None or (distinct := distinct_frames(motion)) is None:
        camera = camera_path(motion, config.fuse, fields, tripod=config.path.tripod)
        error = _step_errors(motion) if fields is None else None
        return solve_path(camera if refine is None else refine(camera), config.path, progress, error=error)
    original = originals(distinct, len(motion.timeline))
    reduced = without_duplicates(motion, distinct)
    camera = camera_path(reduced, config.fuse, tripod=config.path.tripod)
    if refine is not None:  # it reads every frame of the video
        camera = select_frames(refine(select_frames(camera, original, motion.timeline)), distinct, camera.timeline)
    path = solve_path(camera, config.path, progress, error=_step_errors(reduced))
    camera = select_frames(path.camera, original, motion.timeline)
    return replace(path, camera=camera, crop_pose=path.crop_pose[original])


def _step_errors(motion: Motion) -> Float | None:
    return None if motion.error is None else np.where(motion.measured, motion.error, np.inf).astype(np.float64)


def _camera_rotation(motion: Motion, config: Config, gyro: CameraRotation | None) -> CameraRotation | None:
    """Return the rotation for a solver that needs one: from the log, and from the visual motion where it has gaps."""
    if config.path.solver not in ROTATION_SOLVERS:
        return gyro
    from stabilize.gyroscope.picture import rotation_from_picture, with_picture  # imported late: like above

    if gyro is None:
        return rotation_from_picture(motion, config.gyro, config.fuse)
    return with_picture(motion, gyro, config.fuse)
