"""The path solvers by name, and the one way in which they are called."""

from collections.abc import Callable, Iterable
from contextvars import ContextVar
from dataclasses import dataclass, field, replace

import numpy as np

from stabilize.core import CameraPath, Float, Float32, Timeline
from stabilize.core.outlook import Outlook
from stabilize.errors import UsageError
from stabilize.geometry.frame_selection import frames_without, originals, select_frames
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.turn import fast_shift, with_turns
from stabilize.notes.messages import Message, Option
from stabilize.notes.path import ignored_by_network
from stabilize.path.crop_solver.hyperlapse import solve_hyperlapse
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.expand import expanded
from stabilize.path.measure import SolvedPath
from stabilize.path.online.smoothness import smoothness_notes
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.plugins import Registry
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import FuseConfig, PathConfig, SolverName
from stabilize.settings.values import LEAST_SQUARES
from stabilize.video.probe import MediaInfo

type Solver = Callable[
    [CameraPath, CameraRotation | None, LensCorrection | None, PathConfig, SolverProgress | None], SolvedPath
]
"""The signature of every entry of SOLVERS: the first five fields of a `SolverTask`.

A solver raises SolveError if there is no path, and UsageError if it lacks an input, a library or its weights."""


@dataclass(frozen=True, slots=True)
class SolverTask:
    """Everything that a path solver may use, for a video of n frames."""

    camera: CameraPath
    """The motion to stabilise. It already includes what a gyro log says about the rotation."""
    rotation: CameraRotation | None
    """The camera's rotation and lens, if there is a gyro log or a built-in solver needs them."""
    correction: LensCorrection | None
    """The map between the frames of the camera path and those of the input, if lens distortion is corrected."""
    config: PathConfig
    """The user's settings."""
    progress: SolverProgress | None
    """To be called with the number of finished frames and their total."""
    error: Float | None = None
    """(n-1,) standard error of each step, in the unit frame; the same as `camera.error`."""
    jitter: Float | None = None
    """(n-1,) acceleration of the tracks that the camera path does not explain, in the unit frame."""
    fuse: FuseConfig = field(default_factory=FuseConfig)
    """The settings of the wobble correction, which also limit the mesh that a network predicts."""
    flow: Callable[[], Float32] | None = None
    """Computes the flow (n-1, rows, cols, 2) of the mesh nodes, in the unit frame."""
    video: MediaInfo | None = None
    """The input video, if the caller gave it."""
    hyperlapse: tuple[int, float | None] | None = None
    """Speed-up factor and output frame rate."""
    parameters: PathParameters = DEFAULT_PARAMETERS
    """The tunable thresholds."""
    outlooks: Callable[[int], Iterable[Outlook]] | None = None
    """Fuses the frames one by one, and yields what is known when each is due at a given look-ahead."""
    strip_mismatch: Callable[[], Float32] | None = None
    """Computes the `CameraPath.mismatch` by which a crop chooses its strips, if it may borrow any."""


# The task of the plug-in that is running. Its five arguments cannot carry the rest to a solver that it calls.
# The second item is its camera path before the lens was taken out. A plug-in expects steps that are similarities, but
# if it passes its camera path on unchanged, the default solver gets the one with the lens.
_running_task: ContextVar[tuple[SolverTask, CameraPath] | None] = ContextVar("running_task", default=None)


@dataclass(frozen=True, slots=True)
class TaskSolver:
    """A solver whose function takes the whole `SolverTask`. Use this class as a decorator.

    A plug-in can call such a solver with the first five fields of a task. The solver then gets the other fields from
    the plug-in's own task, as far as they apply to the camera path that it is given.
    """

    solve: Callable[[SolverTask], SolvedPath]
    """The function that solves a task."""

    def __call__(
        self,
        camera: CameraPath,
        rotation: CameraRotation | None,
        correction: LensCorrection | None,
        config: PathConfig,
        progress: SolverProgress | None,
    ) -> SolvedPath:
        task = SolverTask(camera, rotation, correction, config, progress, error=camera.error)
        running = _running_task.get()
        return self.solve(task if running is None else _complete_task(task, running[0]))


def _complete_task(task: SolverTask, outer: SolverTask) -> SolverTask:
    """Add to a plug-in's call of another solver what still applies of the plug-in's own task, `outer`."""
    task = replace(task, fuse=outer.fuse, parameters=outer.parameters)
    if np.array_equal(task.camera.timeline.pts, outer.camera.timeline.pts):
        task = replace(task, jitter=outer.jitter, video=outer.video)
    if task.camera is outer.camera:  # these would ignore the plug-in's changes to the motion
        task = replace(task, flow=outer.flow, outlooks=outer.outlooks)
    return task


def run_solver(task: SolverTask) -> SolvedPath:
    """Call the solver that the settings name."""
    name = task.config.solver
    if task.hyperlapse is not None and name != LEAST_SQUARES:
        raise UsageError(
            Message(Option("--hyperlapse"), " needs the default solver: remove ", Option("--solver", name))
        )
    solver = SOLVERS[name]
    turning = task.camera
    if name != LEAST_SQUARES:
        task = replace(task, camera=with_turns(turning, fast_shift(turning, task.fuse.wobble_s)))
    token = _running_task.set((task, turning))
    try:
        if isinstance(solver, TaskSolver):
            path = solver.solve(task)
        else:
            path = solver(task.camera, task.rotation, task.correction, task.config, task.progress)
    finally:
        _running_task.reset(token)
    if path is None:
        raise UsageError(f"the solver {name!r} returned None: its function must return a path")
    return path


def is_default_or_plugin(name: str) -> bool:
    """Return whether a solver gets the default solver's input. A plug-in does, because it may build on that solver."""
    return name == LEAST_SQUARES or "." in name


def finished(path: SimilarityPath, correction: LensCorrection | None, config: PathConfig) -> SimilarityPath:
    """Add the lens correction to a path, and give it the canvas that the settings ask for."""
    path = replace(path, notes=(*path.notes, *spool.memory_warning(path.camera.wobble)), correction=correction)
    return expanded(path) if config.frame == "expand" else path


def _least_squares(task: SolverTask) -> SolvedPath:
    """Solve without the frozen duplicates (`CameraPath.duplicate`), and give each the warp of its original."""
    if (running := _running_task.get()) is not None and task.camera is running[0].camera:
        task = replace(task, camera=running[1])
    distinct = frames_without(task.camera.duplicate)
    if distinct is None:
        return _solve_distinct_frames(task)
    timeline, pairs = task.camera.timeline, distinct[1:] - 1
    distinct_task = replace(
        task,
        camera=select_frames(task.camera, distinct, Timeline(timeline.pts[distinct], timeline.time_base)),
        error=None if task.error is None else task.error[pairs],
    )
    path = _solve_distinct_frames(distinct_task, timeline)
    original = originals(distinct, len(timeline))
    return replace(
        path,
        camera=select_frames(path.camera, original, timeline),
        crop_pose=path.crop_pose[original],
        coverage=None if path.coverage is None else path.coverage.select(original),
    )


def _solve_distinct_frames(task: SolverTask, rendered: Timeline | None = None) -> SimilarityPath:
    camera, config, parameters = task.camera, task.config, task.parameters
    if task.hyperlapse is not None:
        speed_up, fps = task.hyperlapse
        path = solve_hyperlapse(camera, speed_up, config, task.progress, fps=fps, parameters=parameters)
    else:
        path = solve_path(
            camera,
            config,
            task.progress,
            error=task.error,
            rendered=rendered,
            strip_mismatch=task.strip_mismatch,
            parameters=parameters,
        )
    return finished(path, task.correction, config)


# The other solvers are imported on demand, because they take time to load.
def _online(task: SolverTask) -> SolvedPath:
    from stabilize.path.online.solver import solve_outlooks

    if task.outlooks is None:
        raise UsageError("the solver 'online' needs the motion of each frame pair: call it through stabilize.solve")
    outlooks = task.outlooks(task.config.look_ahead)
    path = solve_outlooks(task.camera, outlooks, task.config, task.progress, parameters=task.parameters)
    return finished(path, task.correction, task.config)


def _rotation(task: SolverTask) -> SolvedPath:
    from stabilize.path.rotation.solver import solve_rotation

    return solve_rotation(task.camera, task.rotation, task.config, task.progress, parameters=task.parameters)


def _dvs(task: SolverTask) -> SolvedPath:
    from stabilize.path.learned.dvs import solve_dvs

    return solve_dvs(task.camera, task.rotation, task.config, task.progress, parameters=task.parameters)


def _flow_network(task: SolverTask) -> SolvedPath:
    from stabilize.path.learned.flow_networks import solve_by_flow

    flow = None if task.flow is None else task.flow()
    path = solve_by_flow(task.camera, task.config, task.progress, flow=flow, fuse=task.fuse, parameters=task.parameters)
    return finished(path, task.correction, task.config)


def _frame_network(task: SolverTask) -> SolvedPath:
    from stabilize.path.learned.frame_networks import solve_by_frames

    path = solve_by_frames(
        task.camera, task.video, task.config, task.progress, fuse=task.fuse, parameters=task.parameters
    )
    return finished(path, task.correction, task.config)


def check_solver(name: SolverName) -> None:
    """Raise UsageError if the solver is a network and PyTorch or its weights are missing. Nothing is loaded."""
    if name in NETWORKS:
        from stabilize.nets.devices import require_torch
        from stabilize.nets.weights import require_weights

        require_torch(f"the solver '{name}'")
        require_weights(NETWORKS[name])


def ignored_settings(config: PathConfig) -> tuple[str, ...]:
    """Return warnings about settings that the solver does not follow. A network chooses the smoothing itself."""
    if config.solver == "online":
        return smoothness_notes(config)
    options = {"tripod": Option("--tripod"), "smoothness_s": Option("--smoothness")}
    if config.solver in ROTATION_SOLVERS:
        options |= {"strength": Option("--strength"), "horizon_deg": Option("--horizon")}
    default = PathConfig()
    ignored = [option for name, option in options.items() if getattr(config, name) != getattr(default, name)]
    if config.solver not in NETWORKS or not ignored:
        return ()
    return (ignored_by_network(config.solver, ignored),)


NETWORKS: dict[SolverName, str] = {
    "dvs": "dvs",
    "dvs-gyro": "dvs",
    "dvs-compat": "dvs-compat",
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
    {LEAST_SQUARES: TaskSolver(_least_squares)}
    | {"online": TaskSolver(_online), "rotation": TaskSolver(_rotation)}
    | dict.fromkeys(("dvs", "dvs-gyro", "dvs-compat"), TaskSolver(_dvs))
    | dict.fromkeys(FLOW_SOLVERS, TaskSolver(_flow_network))
    | dict.fromkeys(FRAME_SOLVERS, TaskSolver(_frame_network)),
)
