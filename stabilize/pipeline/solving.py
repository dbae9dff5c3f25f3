"""The solve stage: fuse the motion with the gyro rotation, run the chosen solver, and check its result."""

from __future__ import annotations

from dataclasses import replace

from stabilize.config import Config
from stabilize.core import Motion
from stabilize.fields.rotation import CameraRotation
from stabilize.gyroscope.fields import rotation_fields
from stabilize.gyroscope.fuse import camera_path
from stabilize.path.hyperlapse import hastened, solve_hyperlapse
from stabilize.path.measure import SolvedPath
from stabilize.path.repair import Sources, repaired_path
from stabilize.path.solvers import FRAME_SOLVERS, ROTATION_SOLVERS, SOLVERS, finished
from stabilize.pipeline.online import solve_online
from stabilize.rendering.size import reframed, shaped
from stabilize.runtime.progress import StageProgress
from stabilize.video.probe import MediaInfo

# The online solver must not use later frames, and a network's result is to be seen as it is.
REPAIRED_SOLVERS = ("l1", "rotation")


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
    path = solved_path(motion, gyro, config, progress, video)
    if not may_solve_again(config):
        return path, Sources(motion, gyro)
    return repaired_path(Sources(motion, gyro), path, lambda used: solved_path(used.motion, used.rotation, config))


def may_solve_again(config: Config) -> bool:
    """Whether a poor result may be solved again, with other sources or settings."""
    return config.path.solver in REPAIRED_SOLVERS and config.render.hyperlapse is None


def solved_path(
    motion: Motion,
    gyro: CameraRotation | None,
    config: Config,
    progress: StageProgress | None = None,
    video: MediaInfo | None = None,
) -> SolvedPath:
    """Solve the path once, without the check."""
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
        return finished(solve_hyperlapse(camera, times, config.path, solver_progress), correction, config.path)
    if config.path.solver == "online":
        return replace(solve_online(motion, config, fields, solver_progress), correction=correction)
    camera = camera_path(motion, config.fuse, fields)
    if config.path.solver in FRAME_SOLVERS:
        from stabilize.path.learned_mesh import solve_by_frames  # imported late: like above

        return finished(solve_by_frames(camera, video, config.path, solver_progress), correction, config.path)
    return SOLVERS[config.path.solver](camera, rotation, correction, config.path, solver_progress)


def _camera_rotation(motion: Motion, config: Config, gyro: CameraRotation | None) -> CameraRotation | None:
    """For a solver that works on rotations: of the log, and of the picture where no log tells it."""
    if config.path.solver not in ROTATION_SOLVERS:
        return gyro
    from stabilize.gyroscope.picture import rotation_from_picture, with_picture  # imported late: like above

    if gyro is None:
        return rotation_from_picture(motion, config.gyro, config.fuse)
    return with_picture(motion, gyro, config.fuse)
