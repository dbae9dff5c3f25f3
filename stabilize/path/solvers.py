"""The path solvers by name, and the one way in which they are called."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace

import numpy as np

from stabilize.core import CameraPath, Float, Float32
from stabilize.errors import UsageError
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import CameraRotation
from stabilize.notes.path import ignored_by_network
from stabilize.path.crop_solver.hyperlapse import solve_hyperlapse
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.crop_solver.transitions import join_transitions
from stabilize.path.expand import expanded
from stabilize.path.measure import SolvedPath
from stabilize.path.online.horizon import WindowCamera, solve_causally
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.plugins import Registry
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import FuseConfig, PathConfig, SolverName
from stabilize.settings.keyframes import values_at
from stabilize.video.probe import MediaInfo

Solver = Callable[
    [CameraPath, CameraRotation | None, LensCorrection | None, PathConfig, SolverProgress | None], SolvedPath
]
"""The signature of every entry of SOLVERS: the first five fields of a `SolverTask`.

A solver raises SolveError if there is no path, and UsageError if it lacks an input, a library or its weights."""


@dataclass(frozen=True, slots=True)
class SolverTask:
    """Everything that a solver may use. The built-in ones also work without the optional fields, where they can."""

    camera: CameraPath
    """It already includes what a gyro log says about the rotation."""
    rotation: CameraRotation | None
    """Given if there is a gyro log, or the solver is one of ROTATION_SOLVERS."""
    correction: LensCorrection | None
    """Between the frames of the camera path and those of the input."""
    config: PathConfig
    progress: SolverProgress | None
    error: Float | None = None
    """(n-1,) standard error of each step, in units."""
    jitter: Float | None = None
    """(n-1,) acceleration of the tracks that the camera path does not explain, in units."""
    transition: Float32 | None = None
    """As in `Motion`."""
    fuse: FuseConfig = field(default_factory=FuseConfig)
    """Limits the mesh of a network."""
    flow: Callable[[], Float32] | None = None
    """Returns the measured flow of the mesh vertices."""
    window_camera: WindowCamera | None = None
    """For a solver that must not use later frames."""
    video: MediaInfo | None = None
    hyperlapse: tuple[int, float | None] | None = None
    """Speed-up factor and output frame rate."""


@dataclass(frozen=True, slots=True)
class TaskSolver:
    """A `Solver` that can use the whole task."""

    solve: Callable[[SolverTask], SolvedPath]

    def __call__(
        self,
        camera: CameraPath,
        rotation: CameraRotation | None,
        correction: LensCorrection | None,
        config: PathConfig,
        progress: SolverProgress | None,
    ) -> SolvedPath:
        return self.solve(SolverTask(camera, rotation, correction, config, progress))


def run_solver(task: SolverTask) -> SolvedPath:
    """Call the solver that the settings name."""
    if task.hyperlapse is not None and task.config.solver != "l1":
        raise UsageError(f"--hyperlapse needs the default solver: remove --solver {task.config.solver}")
    solver = SOLVERS[task.config.solver]
    if isinstance(solver, TaskSolver):
        return solver.solve(task)
    return solver(task.camera, task.rotation, task.correction, task.config, task.progress)


def finished(path: SimilarityPath, correction: LensCorrection | None, config: PathConfig) -> SimilarityPath:
    """Add the lens correction to a path, and give it the canvas that the settings ask for."""
    path = replace(path, notes=(*path.notes, *spool.memory_warning(path.camera.wobble)), correction=correction)
    return expanded(path) if config.frame == "expand" else path


def _least_squares(task: SolverTask) -> SolvedPath:
    if task.hyperlapse is not None:
        path = solve_hyperlapse(task.camera, task.hyperlapse[0], task.config, task.progress, fps=task.hyperlapse[1])
    else:
        path = solve_path(task.camera, task.config, task.progress, error=task.error, jitter=task.jitter)
        same_zoom = task.config.zoom == "static" and not np.ptp(values_at(task.config.max_crop, path.timeline.time_s))
        path = join_transitions(path, task.transition, task.error, same_zoom=same_zoom)
    return finished(path, task.correction, task.config)


def _online(task: SolverTask) -> SolvedPath:
    if task.window_camera is None:
        raise UsageError("the solver 'online' needs the motion of each frame pair: call it through stabilize.solve")
    return finished(
        solve_causally(task.camera, task.window_camera, task.config, task.progress), task.correction, task.config
    )


# The other solvers are imported on demand, because they load SciPy or PyTorch.
def _rotation(task: SolverTask) -> SolvedPath:
    from stabilize.path.rotation.solver import solve_rotation

    return solve_rotation(task.camera, task.rotation, task.config, task.progress)


def _dvs(task: SolverTask) -> SolvedPath:
    from stabilize.path.learned.dvs import solve_dvs

    return solve_dvs(task.camera, task.rotation, task.config, task.progress)


def _flow_network(task: SolverTask) -> SolvedPath:
    from stabilize.path.learned.flow_networks import solve_by_flow

    flow = None if task.flow is None else task.flow()
    return finished(
        solve_by_flow(task.camera, task.config, task.progress, flow=flow, fuse=task.fuse), task.correction, task.config
    )


def _frame_network(task: SolverTask) -> SolvedPath:
    from stabilize.path.learned.frame_networks import solve_by_frames

    return finished(
        solve_by_frames(task.camera, task.video, task.config, task.progress, fuse=task.fuse),
        task.correction,
        task.config,
    )


def check_solver(name: SolverName) -> None:
    """Raise UsageError if the solver is a network and PyTorch or its weights are missing. Nothing is loaded."""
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
SOLVERS: Registry[Solver] = Registry(
    "stabilize.solvers",
    dict.fromkeys(("least-squares", "l1"), TaskSolver(_least_squares))  # settings store it as "l1"
    | {"online": TaskSolver(_online), "rotation": TaskSolver(_rotation)}
    | dict.fromkeys(("dvs", "dvs-gyro", "dvs-compat"), TaskSolver(_dvs))
    | dict.fromkeys(FLOW_SOLVERS, TaskSolver(_flow_network))
    | dict.fromkeys(FRAME_SOLVERS, TaskSolver(_frame_network)),
)
