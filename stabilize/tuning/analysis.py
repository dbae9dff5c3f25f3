"""The motion of a clip, measured while the page is used already: what is known of it can be solved."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.core import Motion
from stabilize.errors import StabilizeError
from stabilize.geometry.rotation import CameraRotation
from stabilize.motion.records import Records
from stabilize.notes.messages import Message
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.context import Run
from stabilize.pipeline.networks import download_motion_weights
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.stages.motion import analyse_motion
from stabilize.pipeline.stages.sync import choose_log, find_gyro_logs
from stabilize.runtime.memory import memory_shortage
from stabilize.settings import RenderConfig
from stabilize.settings.config import Config
from stabilize.video.probe import MediaInfo

if TYPE_CHECKING:
    from stabilize.tuning.log import ComparedLog

INTERNAL_ERROR = "internal error; see the terminal for details"
GLIMPSE_FRAMES, GLIMPSED_FRAMES_MIN = 12, 100
FIRST_FRAMES, GROWTH = 30, 1.5  # known when the motion is first told, and by what factor more each next time
_NUMBERS = count(1)


class Stopped(Exception):  # noqa: N818 - no error: somebody asked for it
    """Work in the background was asked to end."""


@dataclass(frozen=True, slots=True)
class Known:
    """What is known of a clip's motion."""

    motion: Motion
    log: ComparedLog | None = None
    """Compared when the motion is whole."""
    notes: tuple[str, ...] = ()
    """For the user."""
    is_whole: bool = False
    """Whether nothing will be added."""

    def rotation(self, config: Config) -> tuple[CameraRotation | None, tuple[str, ...]]:
        """By a gyroscope log that agrees, and notes for the user."""
        return (None, ()) if self.log is None else self.log.rotation(config.gyro.nudge_ms)


@dataclass(frozen=True, slots=True)
class Stage:
    """How far some work is."""

    name: str = ""
    done: int = 0
    total: int = 0
    """0 where the file does not say it."""


class Analysis:
    """The analysis of a clip by some settings, in a thread of its own."""

    def __init__(self, info: MediaInfo, config: Config, gyro: Path | None) -> None:
        self.number = next(_NUMBERS)
        """Distinguishes it from analyses with other settings."""
        self.known: Known | None = None
        self.stage = Stage("analyse", 0, info.video.frames)
        self.error = ""
        """Why it failed."""
        self.has_logs: bool | None = None
        """Whether there is any gyro log to compare with the motion; None until that is known."""
        self.ended = threading.Event()
        self.info, self.config, self._gyro = info, config, gyro
        self._next_frames = FIRST_FRAMES
        self._stopped = False
        self._may_go_on = threading.Event()
        self._may_go_on.set()
        self._thread = threading.Thread(target=self._run, name="stabilize-analysis", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """End it, and wait until the file is closed."""
        self._stopped = True
        self._may_go_on.set()
        self._thread.join()

    @contextmanager
    def paused(self) -> Iterator[None]:
        """It leaves the processor to what the user waits for."""
        self._may_go_on.clear()
        try:
            yield
        finally:
            self._may_go_on.set()

    def _run(self) -> None:
        try:
            self._measure()
        except Stopped:
            pass
        except (StabilizeError, OSError) as error:
            self.error = Message(error)
        except Exception as error:
            self.error = memory_shortage(error) or INTERNAL_ERROR
            raise
        finally:
            self.ended.set()

    def _measure(self) -> None:
        config = replace(self.config, render=RenderConfig())  # the analysis outlives a wrong output setting
        plan = plan_run(self.info, config, RunRequest(gyro=self._gyro, cached=True))
        self.info = plan.info  # with its active area: the track overlay must analyse the same pixels
        run = Run(plan, self._report, on_frame=self._heard)
        logs = find_gyro_logs(run)
        self.has_logs = logs is not None
        download_notes: tuple[str, ...] = ()
        if self.info.video.frames > GLIMPSED_FRAMES_MIN:
            download_notes = download_motion_weights(config, self._report)  # the glimpse would drop its notes
            self._glimpse()
        visual = analyse_motion(run, has_log=self.has_logs)
        known = Known(visual.motion, notes=(*download_notes, *visual.notes))
        if logs is not None:
            from stabilize.tuning.log import ComparedLog  # imported late: most videos have no log

            self.known = known
            self._report("gyro", 0, 0)
            skipped_s = run.start_s(visual.motion.timeline)
            # The page samples the log again for each nudge, so it needs only the first half of the stage.
            comparison = choose_log(
                visual.motion, logs, run.config.gyro, skipped_s=skipped_s, is_log_only=run.is_log_only
            )
            known = replace(known, log=ComparedLog(visual.motion, comparison, skipped_s))
        self.known = replace(known, is_whole=True)

    def _glimpse(self) -> None:
        """The first frames alone: in the whole analysis their motion waits for seconds of later ones."""
        info, video = self.info, self.info.video
        stop = info.origin + round(GLIMPSE_FRAMES / (video.average_rate * video.time_base))
        with suppress(StabilizeError):  # a dark beginning, say; whatever matters, the whole analysis will tell
            self.known = Known(measure(replace(info, span=replace(info.span, stop=stop)), self.config, None, False)[0])

    def _report(self, stage: str, done: int, total: int) -> None:
        self._may_go_on.wait()
        if self._stopped:
            raise Stopped
        self.stage = Stage(stage, done, total)

    def _heard(self, records: Records) -> None:
        """Tell the motion so far, at ever longer intervals: all paths together take no more than a few whole ones."""
        if len(records) >= self._next_frames:
            self._next_frames = round(GROWTH * len(records))
            self.known = Known(records.motion())
