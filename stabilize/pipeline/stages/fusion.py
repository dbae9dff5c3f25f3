"""Stage 3, fusion: combine the visual motion and the rotation from a gyro log into the path that the camera took."""

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Motion
from stabilize.core.sphere_camera import SphereCamera
from stabilize.fusion.camera_path import camera_path
from stabilize.fusion.duplicates import frozen_duplicates, hard_to_shift
from stabilize.fusion.gyro.rotation_fields import RotationFields, rotation_fields
from stabilize.fusion.parameters import FusionParameters
from stabilize.geometry.crop import IDENTITY
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import CameraRotation, StatedLens, UnitLens
from stabilize.geometry.turn import fast_shift, with_turns, without_turns
from stabilize.path.crop_solver.hyperlapse import scale_wobble_window
from stabilize.path.solvers import ROTATION_SOLVERS, is_default_or_plugin
from stabilize.pipeline.rules import check_lock, check_model, check_quality
from stabilize.pipeline.solve_plan import SolveInputs, turns_view
from stabilize.pipeline.sphere_rules import check_sphere_settings
from stabilize.rendering.warp.size import reframed_geometry
from stabilize.runtime import spool
from stabilize.settings.config import Config
from stabilize.settings.keyframes import values_at


@dataclass(frozen=True, slots=True)
class FusedMotion:
    """The result of the fusion stage for flat video. Some solvers also use what the camera path was made from."""

    camera: CameraPath
    """The path that the camera took. For the online solver, it has only the frames and the shots."""
    rotation: CameraRotation | None
    """The camera's rotation and lens, if there is a gyro log or the solver needs them."""
    correction: LensCorrection | None
    """The map between the frames of the camera path and those of the input, if lens distortion is corrected."""
    motion: Motion
    """The visual motion in the frames of the camera path."""
    fields: RotationFields | None
    """The motion that the gyro log predicts in those frames."""
    config: Config
    """The settings, adapted to the aspect ratio and the speed of the output."""
    lens: UnitLens | None
    """The lens of the frames of the camera path, if a log or a profile gives it."""


def fuse_motion(inputs: SolveInputs) -> FusedMotion | SphereCamera:
    """Return the path that the camera took; for 360-degree video, its orientations. Raises like `solve`."""
    if inputs.motion.geometry.is_sphere:
        from stabilize.fusion.sphere import sphere_camera  # imported late: it loads SciPy

        check_sphere_settings(inputs.config)
        return sphere_camera(inputs.motion, inputs.gyro, inputs.parameters.fusion.sphere)
    if inputs.config.fuse.quality == "high":
        return _fuse_high_quality(inputs)
    if inputs.config.path.solver == "online":  # It fuses the frames one by one; see `pipeline.online`.
        return _prepare_fusion(inputs)
    return fuse_standard_quality(inputs)


def fuse_standard_quality(inputs: SolveInputs) -> FusedMotion:
    """Fuse the motion of flat video, without reading its frames again."""
    prepared, parameters = _prepare_fusion(inputs), inputs.parameters.fusion
    motion, config = prepared.motion, prepared.config
    # The other built-in solvers, and a hyperlapse, neither freeze duplicates nor hold the perspective of a tripod.
    is_default_task = is_default_or_plugin(config.path.solver) and config.render.hyperlapse is None
    max_crop = values_at(config.path.max_crop, motion.timeline.time_s) if config.path.output_border == "crop" else None
    camera = camera_path(
        motion,
        config.fuse,
        prepared.fields,
        tripod=is_default_task and config.path.tripod,
        hold_duplicates=_duplicates_to_freeze(motion, config, parameters) & is_default_task,
        max_crop=max_crop,
        model=config.path.model,
        turns=turns_view(config),
        known_lens=prepared.lens,
        parameters=parameters,
    )
    return replace(prepared, camera=camera)


def _prepare_fusion(inputs: SolveInputs) -> FusedMotion:
    """Return all that the camera path is made from. The camera of the result stands still."""
    check_model(inputs.config, stereo=inputs.is_stereo)
    check_lock(inputs.config)
    motion, gyro, parameters = inputs.motion, inputs.gyro, inputs.parameters.fusion
    config = replace(inputs.config, path=inputs.path_config)
    if motion.geometry.bars:
        motion = replace(motion, geometry=reframed_geometry(motion.geometry, config.path))

    rotation = _camera_rotation(motion, config, gyro, inputs.lens, parameters)
    fields = None if gyro is None else rotation_fields(gyro, motion.mesh_shape, parameters=parameters.log)
    correction = None
    if config.path.lens_correction > 0:
        from stabilize.fusion.corrected_frames import correct_frames  # imported late: most runs do not need it

        motion, fields, correction = correct_frames(motion, fields, inputs.lens, config.path.lens_correction)

    speed_up = config.render.hyperlapse
    if speed_up is not None:
        config = replace(config, fuse=scale_wobble_window(config.fuse, speed_up, parameters=inputs.parameters.path))
    step = np.tile(IDENTITY, (len(motion.timeline) - 1, 1))
    wobble = spool.zeros((len(motion.timeline), *motion.mesh_shape, 2), np.float16)
    camera = CameraPath(motion.timeline, motion.geometry, step, wobble, tuple(motion.shots), subject=motion.subject)
    camera = replace(camera, capture_time=inputs.parameters.fusion.capture_time)
    lens = inputs.lens.lens if gyro is None else gyro.lens
    return FusedMotion(camera, rotation, correction, motion, fields, config, lens if correction is None else None)


def _fuse_high_quality(inputs: SolveInputs) -> FusedMotion:
    """Fuse the motion, then read the frames again for the depth-aware and the dense correction."""
    from stabilize.pipeline.refining import refine_camera  # imported late: it loads SciPy

    check_quality(inputs.config, None if inputs.video is None else inputs.is_stereo)
    assert inputs.video is not None
    fused = fuse_standard_quality(inputs)
    # The dense correction would remove the fast part of the turn a second time.
    shift = fast_shift(fused.camera, fused.config.fuse.wobble_s)
    refined = refine_camera(
        with_turns(fused.camera, shift),
        fused.correction,
        motion=inputs.motion,
        rotation=inputs.gyro,
        config=inputs.config,
        video=inputs.video,
        progress=inputs.progress,
        parameters=inputs.parameters.fusion.depth,
    )
    return replace(fused, camera=without_turns(refined, fused.camera, shift))


def _duplicates_to_freeze(motion: Motion, config: Config, parameters: FusionParameters) -> NDArray[np.bool_]:
    """Return for each pair (n-1,) whether a duplicate frame gets the warp of its original."""
    frozen = frozen_duplicates(motion, config.path, parameters.duplicates)
    if config.render.has_new_pictures:
        frozen |= hard_to_shift(motion, parameters.duplicates)
    return frozen


def _camera_rotation(
    motion: Motion, config: Config, gyro: CameraRotation | None, lens: StatedLens, parameters: FusionParameters
) -> CameraRotation | None:
    """Return the rotation for a solver that needs one: from the log, and from the visual motion where it has gaps."""
    if config.path.solver not in ROTATION_SOLVERS:
        return gyro
    from stabilize.fusion.rotation_from_motion import (  # imported late: most runs do not need it
        blend_with_visual_rotation,
        estimate_visual_rotation,
    )

    if gyro is None:
        return estimate_visual_rotation(motion, lens, config.fuse, parameters=parameters)
    return blend_with_visual_rotation(motion, gyro, config.fuse, parameters=parameters)
