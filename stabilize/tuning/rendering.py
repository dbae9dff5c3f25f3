"""The steady video, written in the background."""

from __future__ import annotations

import threading
from pathlib import Path

from stabilize.errors import MotionError, StabilizeError
from stabilize.files import LocalFileError
from stabilize.notes.messages import Message
from stabilize.pipeline import stabilize_path
from stabilize.reporting.summary import summary_message
from stabilize.runtime.memory import memory_shortage
from stabilize.settings.config import Config
from stabilize.tuning.analysis import INTERNAL_ERROR, Stage, Stopped
from stabilize.tuning.clip import Clip
from stabilize.tuning.trim import trim_video
from stabilize.video.span import WHOLE, Span


class Rendering:
    """One output, in a thread of its own: it waits for the analysis, solves once more, and writes."""

    def __init__(self, clip: Clip, config: Config, target: Path, trim: Span = WHOLE) -> None:
        self.target = target
        self.stage = Stage("analyse")
        self.said = ""
        """What became of it: the verdict, or why it failed."""
        self.status = "running"
        """Or "done", "failed", "stopped"."""
        self._clip, self._config, self._trim = clip, config, trim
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
        analysis = self._clip.analysis_by(self._config)
        while not analysis.ended.wait(0.1):
            self._report(analysis.stage.name, analysis.stage.done, analysis.stage.total)
        self._report("solve", 0, 0)
        solved = self._clip.solve(self._config, analysis, self._trim)
        if solved is None or not solved.known.is_whole:
            raise MotionError("a changed setting restarted the motion analysis: press Render again")
        info = trim_video(self._clip.info, self._trim)
        report = stabilize_path(info, solved.solution, self.target, solved.config, self._report)
        return summary_message(report)

    def _report(self, stage: str, done: int, total: int) -> None:
        if self._stopped.is_set():
            raise Stopped
        self.stage = Stage(stage, done, total)
