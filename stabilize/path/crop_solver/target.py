"""Follow the poses that another planner, such as a network, has chosen, as far as the crop allows."""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.geometry.crop import relax_edge_wobble
from stabilize.geometry.similarity import compose, inverse, to_complex, to_real
from stabilize.path.crop_solver.inputs import apply_strength, solver_input, stored_strength
from stabilize.path.crop_solver.solve import solve_shots
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import AxisStrength, PathConfig

type Target = Callable[[slice], Float]
"""target(frames of a shot): the wanted crop poses (n, 4), regardless of the limits. Their scale is ignored."""


def solve_towards(
    camera: CameraPath,
    target: Target,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the path that is nearest to a target, and smooth where it departs from it. Raises SolveError."""
    if config.output_border == "crop":
        camera = relax_edge_wobble(camera)
    strength, time_s = stored_strength(config.strength, camera.geometry), camera.timeline.time_s
    aim = apply_strength(np.concatenate([target(shot) for shot in camera.shots]), strength, time_s)
    data = solver_input(camera, replace(config, strength=AxisStrength()), parameters=parameters)
    return solve_shots(replace(data, camera=still_at(data.camera, aim), target=aim), camera, progress)


def still_at(camera: CameraPath, aim: Float) -> CameraPath:
    """Return the camera path for which a crop that follows some poses (n, 4) gives a still output."""
    poses = to_complex(aim)
    return replace(camera, step=to_real(compose(poses[1:], inverse(poses[:-1]))))
