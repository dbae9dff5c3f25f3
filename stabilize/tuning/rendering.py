"""Render in the background, by the same route as the `stabilize run` command that the page offers."""

import threading
from itertools import count
from pathlib import Path

from stabilize.errors import StabilizeError
from stabilize.files import LocalFileError
from stabilize.notes.messages import Message
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.writing import write_run
from stabilize.reporting.summary import summary_message
from stabilize.runtime.memory import memory_shortage
from stabilize.settings.config import Config
from stabilize.tuning.analysis import INTERNAL_ERROR, Stage, Stopped
from stabilize.tuning.clip import Clip
from stabilize.video.span import WHOLE, Span

_numbers = count(1)


class Rendering:
    """One output, in a thread of its own. Raises UsageError for settings that `run` would refuse."""

    def __init__(self, clip: Clip, config: Config, target: Path, trim: Span = WHOLE) -> None:
        self.target = target
        self.number = next(_numbers)
        """Tells it from earlier renderings, which may have had the same target."""
        self.is_video_file = RunRequest(target).is_video_file
        self.stage = Stage("analyse")
        self.said = ""
        """What became of it: the verdict, or why it failed."""
        self.status = "running"
        """Or "done", "failed", "stopped"."""
        self._clip, self._planned = clip, clip.plan(config, trim)
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, name="stabilize-rendering", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """End it, and wait until nothing unfinished is left."""
        self._stopped.set()
        self._thread.join()

    def _run(self) -> None:
        try:
            report = self._write()
        except Stopped:
            self.status, self.said = "stopped", "Rendering was cancelled; no file was written."
        except (StabilizeError, LocalFileError, OSError) as error:
            self.status, self.said = "failed", Message(error)
        except Exception as error:
            self.status, self.said = "failed", memory_shortage(error) or INTERNAL_ERROR
            raise
        else:
            self.status, self.said = "done", report

    def _write(self) -> str:
        # The preview's analysis of the same frames leaves its result in the cache.
        analysis = self._clip.schedule.find(self._planned)
        while analysis is not None and not analysis.ended.wait(0.1):
            self._report(analysis.stage.name, analysis.stage.done, analysis.stage.total)
        self._report("analyse", 0, 0)
        request = RunRequest(self.target, gyro=self._clip.gyro, cached=True)
        plan = plan_run(self._clip.info.path, self._planned.config, request)
        return summary_message(write_run(Run(plan, self._report)))

    def _report(self, stage: str, done: int, total: int) -> None:
        if self._stopped.is_set():
            raise Stopped
        self.stage = Stage(stage, done, total)
