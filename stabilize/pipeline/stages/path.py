"""Stage 4, path: give the fused motion to the solver that the settings name.

The solver enforces the crop limit. For the default one, see `path/crop_solver/room.py`.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache, partial

import numpy as np

from stabilize.core import Float32
from stabilize.core.outlook import Outlook
from stabilize.core.sphere_camera import SphereCamera
from stabilize.fusion.camera_path import vertex_flow
from stabilize.geometry.turn import fast_shift, with_turns
from stabilize.path.crop_solver.parameters import MismatchParameters
from stabilize.path.fading import faded, warp_weights, without_pauses
from stabilize.path.measure import SolvedPath
from stabilize.path.mismatch import edge_mismatch
from stabilize.path.similarity import SimilarityPath
from stabilize.path.solvers import SolverTask, run_solver
from stabilize.pipeline.confidence import confirmed_camera
from stabilize.pipeline.parameters import Parameters
from stabilize.pipeline.solve_plan import SolveInputs
from stabilize.pipeline.stages.fusion import FusedMotion


def smooth_path(fused: FusedMotion | SphereCamera, inputs: SolveInputs) -> SolvedPath:
    """Return the stabilised path. Raises like `solve`."""
    progress = partial(inputs.progress, "solve") if inputs.progress else None
    parameters = inputs.parameters
    if isinstance(fused, SphereCamera):
        from stabilize.path.rotation.sphere import solve_sphere  # imported late: it loads SciPy

        return solve_sphere(fused, inputs.config.path, progress, parameters.path.rotation)

    camera, motion, config = confirmed_camera(fused), fused.motion, fused.config
    speed_up = config.render.hyperlapse
    # A crop borrows only what the analysis has seen to agree, and the frames of a hyperlapse are too far apart.
    may_borrow = config.path.borrow_limit > 0 and motion.edge_change is not None and speed_up is None
    if config.path.invented_limit is not None:
        camera = replace(camera, mismatch=_mismatch(fused, parameters.path.coverage.border))
    strip_mismatch = cache(partial(_mismatch, fused, parameters.path.coverage.strip))
    task = SolverTask(
        camera,
        fused.rotation,
        fused.correction,
        without_pauses(config.path),
        progress,
        error=camera.error,
        jitter=np.sqrt(2) * motion.residual.astype(np.float64),  # an acceleration has the errors of two pairs
        fuse=config.fuse,
        flow=partial(vertex_flow, motion, fused.fields, parameters=parameters.fusion),
        video=inputs.video,
        hyperlapse=None if speed_up is None else (speed_up, config.render.fps),
        parameters=parameters.path,
        outlooks=partial(_fuse_stream, fused, parameters),
        strip_mismatch=strip_mismatch if may_borrow else None,
    )
    path = run_solver(task)
    input_time_s = (path.timeline.pts - motion.timeline.pts[0]) * float(motion.timeline.time_base)
    path = faded(path, warp_weights(config.path, input_time_s))
    was_measured = strip_mismatch.cache_info().currsize > 0
    if was_measured and isinstance(path, SimilarityPath):  # The trials of other settings borrow by it too.
        return replace(path, camera=replace(path.camera, mismatch=strip_mismatch()))
    return path


def _mismatch(fused: FusedMotion, parameters: MismatchParameters) -> Float32:
    """Return `CameraPath.mismatch`, for frames that are turned about as far as the solver will turn them."""
    steadied = with_turns(fused.camera, fast_shift(fused.camera, fused.config.fuse.wobble_s))
    return edge_mismatch(steadied, fused.motion, parameters)


def _fuse_stream(fused: FusedMotion, parameters: Parameters, look_ahead: int) -> Iterator[Outlook]:
    """Yield what live video would know of the camera when each frame is due."""
    from stabilize.pipeline.online import motion_outlooks, stream_settings  # imported late: few solvers need them

    motion = fused.motion
    settings = stream_settings(motion.geometry, motion.timeline.time_base, fused.config, parameters)
    return motion_outlooks(motion, fused.fields, settings, look_ahead)
