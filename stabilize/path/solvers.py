"""The path solvers, by name."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from stabilize.core import CameraPath
from stabilize.fields.rotation import CameraRotation
from stabilize.notes.path import ignored_by_network
from stabilize.path.expand import expanded
from stabilize.path.lens_correction import LensCorrection
from stabilize.path.measure import SolvedPath
from stabilize.path.similarity import SimilarityPath
from stabilize.path.solve import solve_path
from stabilize.runtime import spool
from stabilize.runtime.plugins import Registry
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig, SolverName

Solver = Callable[
    [CameraPath, CameraRotation | None, LensCorrection | None, PathConfig, SolverProgress | None], SolvedPath
]
"""To a path inside the crop, from the camera path, the camera's rotation where there is a gyroscope log or the solver
is one of ROTATION_SOLVERS, and the lens correction of the frames that the camera path is about, if there is one.

Raises SolveError where there is no path, UsageError where the solver needs the rotation and there is none."""


def _least_squares(
    camera: CameraPath,
    rotation: CameraRotation | None,
    correction: LensCorrection | None,
    config: PathConfig,
    progress: SolverProgress | None,
) -> SolvedPath:
    """The steadiest path of similarities; the camera path already includes what the log says of its rotation."""
    return finished(solve_path(camera, config, progress), correction, config)


def finished(path: SimilarityPath, correction: LensCorrection | None, config: PathConfig) -> SimilarityPath:
    """A path of similarities, of the size that the settings ask for."""
    path = replace(path, notes=(*path.notes, *spool.memory_warning(path.camera.wobble)), correction=correction)
    return expanded(path) if config.frame == "expand" else path


def _rotation(
    camera: CameraPath,
    rotation: CameraRotation | None,
    correction: LensCorrection | None,
    config: PathConfig,
    progress: SolverProgress | None,
) -> SolvedPath:
    """A virtual camera that turns smoothly, behind a lens that it corrects itself.

    Loaded on demand: SciPy's rotations take memory.
    """
    from stabilize.path.rotation_solver import solve_rotation

    return solve_rotation(camera, rotation, config, progress)


def _dvs(
    camera: CameraPath,
    rotation: CameraRotation | None,
    correction: LensCorrection | None,
    config: PathConfig,
    progress: SolverProgress | None,
) -> SolvedPath:
    """A virtual camera that a network turns. Raises UsageError where PyTorch or its weights are not here."""
    from stabilize.path.learned import solve_dvs

    return solve_dvs(camera, rotation, config, progress)


def _mesh(
    camera: CameraPath,
    rotation: CameraRotation | None,
    correction: LensCorrection | None,
    config: PathConfig,
    progress: SolverProgress | None,
) -> SolvedPath:
    """One of FLOW_SOLVERS on the flow that a camera path implies; the pipeline passes the measured flow instead.

    Raises UsageError if PyTorch or the weights are missing.
    """
    from stabilize.path.flow_networks import solve_by_flow

    return finished(solve_by_flow(camera, config, progress), correction, config)


def check_solver(name: SolverName) -> None:
    """Raises UsageError, with the command that helps, for a network without PyTorch or weights; nothing is loaded."""
    if name in NETWORKS:
        from stabilize.nets.devices import require_torch
        from stabilize.nets.weights import require_weights

        require_torch(f"the solver '{name}'")
        require_weights(NETWORKS[name])
    if name == "dvs-compat":
        from stabilize.nets.weights import path_of

        path_of("dvs")  # the bundled weights are not for the authors' program


def ignored_settings(config: PathConfig) -> tuple[str, ...]:
    """Return a warning if the solver is a network, which chooses the smoothing itself, and settings ask for another."""
    options = {"tripod": "--tripod", "smoothness_s": "--smoothness"}
    if config.solver in ROTATION_SOLVERS:
        options |= {"strength": "--strength", "horizon_deg": "--horizon"}
    default = PathConfig()
    ignored = [option for name, option in options.items() if getattr(config, name) != getattr(default, name)]
    if config.solver not in NETWORKS or not ignored:
        return ()
    return (ignored_by_network(config.solver, ignored),)


SOLVERS: Registry[Solver] = Registry(
    "stabilize.solvers",
    dict.fromkeys(("least-squares", "l1"), _least_squares)  # settings store it as "l1"
    | dict.fromkeys(("dvs", "dvs-gyro", "dvs-compat"), _dvs)
    | {"rotation": _rotation, "dut": _mesh, "yu2020": _mesh},
)  # "online" needs the motion, FRAME_SOLVERS the video: stabilize.pipeline
NETWORKS: dict[SolverName, str] = {
    "dvs": "dvs",
    "dvs-gyro": "dvs",
    "dvs-compat": "dvs",
    "dut": "dut-smoother",
    "stabnet": "stabnet",
    "xu2018": "xu2018",
    "yu2020": "yu2020",
}
FRAME_SOLVERS: tuple[SolverName, ...] = ("stabnet", "xu2018")
"""Those that look at the frames."""
FLOW_SOLVERS: tuple[SolverName, ...] = ("dut", "yu2020")
"""Those that work on the flow of the mesh vertices."""
ROTATION_SOLVERS: tuple[SolverName, ...] = ("rotation", "dvs", "dvs-gyro", "dvs-compat")
"""Those that work on the camera's rotation."""
