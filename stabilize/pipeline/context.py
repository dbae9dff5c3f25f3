"""The context of a run: what its stages read besides the results of earlier stages."""

from collections.abc import Callable, Iterator
from concurrent.futures import Executor
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from stabilize.core import Motion, Timeline
from stabilize.files.reading import PathLike
from stabilize.motion.records import FrameCallback
from stabilize.pipeline.checkpoints.resume import Workers
from stabilize.pipeline.plan import RunPlan
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.storage.checkpoints import CheckpointFolder
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.probe import MediaInfo

if TYPE_CHECKING:
    from stabilize.gyro.readers import Candidate

type Analysis = Callable[[MediaInfo | OpenInput, Config, StageProgress | None, bool], tuple[Motion, tuple[str, ...]]]
"""A replacement for `measure`."""
type Rendering = Callable[[MediaInfo, Solution, PathLike, Config, StageProgress | None], tuple[str, ...]]
"""A replacement for `render_path`: it writes a solved video and returns warnings."""


@dataclass(frozen=True, slots=True)
class Run:
    """A planned run, with what its caller supplies. No stage changes it or keeps a result in it."""

    plan: RunPlan
    """The input, the settings and the request, validated against each other."""
    progress: StageProgress | None = None
    """Called with the stage, the frames done and their total."""
    saved_motion: Motion | None = None
    """Takes the place of the analysis."""
    saved_solution: Solution | None = None
    """Takes the place of all stages before rendering."""
    read_logs: Callable[[], Iterator[Candidate]] | None = None
    """Returns gyro logs that are in memory, in place of the files."""
    analysis: Analysis | None = None
    """The caller's own analysis, which is neither cached nor resumed."""
    rendering: Rendering | None = None
    """The caller's own rendering."""
    on_frame: FrameCallback | None = None
    """Called during the analysis, when a frame's motion is final."""
    executor: Executor | None = None
    """Runs the `workers` of the request."""
    open_input: OpenInput | None = None
    """The input, if it is open already. The analysis reads it once."""
    checkpoints: CheckpointFolder | None = None
    """Where the stages of a long video save their work; see `with_checkpoints`."""
    setup_notes: tuple[str, ...] = ()
    """Notes from before the first stage, such as that of a download."""

    @property
    def info(self) -> MediaInfo:
        """The part of the input that is used."""
        return self.plan.info

    @property
    def config(self) -> Config:
        """The settings."""
        return self.plan.config

    @property
    def workers(self) -> Workers | None:
        """The workers that analyse and render; None if this process does."""
        return None if self.executor is None else Workers(self.executor, self.plan.request.workers)

    @property
    def is_log_only(self) -> bool:
        """Whether a gyro log is the only source of motion. A saved motion overrides that setting."""
        return self.config.motion.is_log_only and self.saved_motion is None

    @property
    def has_callers_motion(self) -> bool:
        """Whether the motion comes from the caller, so that the settings do not describe it."""
        return self.saved_motion is not None or self.analysis is not None

    def start_s(self, timeline: Timeline) -> float:
        """Return the time from the first frame of the file to the first one of a motion or a path."""
        first_s = float(int(timeline.pts[0]) * timeline.time_base)
        return max(first_s - self.info.video.start_s, 0.0)


@contextmanager
def with_checkpoints(run: Run) -> Iterator[Run]:
    """Yield the run with a folder for checkpoints beside its output, if that is a video file.

    A preview gets a temporary folder. It may have the output of an interrupted run, whose checkpoints are worth more.
    """
    request = run.plan.request
    if request.target is None or not request.is_video_file:
        yield run
        return
    is_shared = run.workers is not None and not request.local_workers
    with CheckpointFolder(request.target, is_temporary=request.preview, is_shared=is_shared) as folder:
        yield replace(run, checkpoints=folder)
