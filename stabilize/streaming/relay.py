"""Live video from its source to its sink, and what there is to say of it."""

from __future__ import annotations

import shutil
import sys
import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from pathlib import Path

from stabilize.errors import OutputError, UsageError
from stabilize.files.reading import PathLike
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import PIPE, Request
from stabilize.pipeline.sinks import open_live_sink
from stabilize.settings.config import Config
from stabilize.streaming.feed import Feed
from stabilize.streaming.frames import planned_frames
from stabilize.text.messages import Message, Option
from stabilize.video.decode.active_area import area_notes, with_bars
from stabilize.video.descriptions import log_input
from stabilize.video.metadata.side_data import check_flat

LAST_BYTES = 32 << 20  # of the disk, which the last frames and the index of a long recording need


@dataclass(frozen=True, slots=True)
class Passed:
    """What was passed on so far."""

    frames: int = 0
    """Frames that were written."""
    dropped: int = 0
    """Frames that came faster than they could be written."""
    seconds: float = 0.0
    """Since the first frame came."""
    latency_s: float = 0.0
    """From when a frame came until it was written, on average."""
    latency_max_s: float = 0.0
    """The longest."""
    warnings: tuple[str, ...] = ()
    """What was damaged, lost or converted; known at the end."""

    def and_one(self, latency_s: float, dropped: int, seconds: float) -> Passed:
        """With one more frame."""
        frames = self.frames + 1
        mean_s = self.latency_s + (latency_s - self.latency_s) / frames
        return Passed(frames, dropped, seconds, mean_s, max(self.latency_max_s, latency_s))


def relay(feed: Feed, target: PathLike, config: Config, report: Callable[[Passed], None]) -> None:
    """Steady all frames of a feed and write them; `report` hears of each, and once more at the end.

    Whatever ends it, an error of the source or an exception of a signal handler, is raised after the output was
    completed with what came before; so it is where the disk is nearly full. Ends quietly where nobody reads standard
    output any more. Raises like `open_live_sink`.
    """
    opened, start_s = feed.open(), time.monotonic()
    info = opened.input.info
    log_input(info)
    # Bars are detected only in a complete file: the first frames of a stream say too little about the later ones.
    if config.decode.active_area != "auto" or info.size_bytes:
        info = with_bars(info, config.effective_decode, config.part)
    elif config.render.remove_bars:
        raise UsageError(
            Message(
                Option("--remove-bars", True),
                ": bars are not detected in a stream; give ",
                Option("--active-area", "X,Y,WIDTH,HEIGHT"),
            )
        )
    if not config.motion.flat:
        check_flat(info.path, info.video.marks)
    plan = plan_run(info, config, Request(target, "live"))
    steady = planned_frames(plan, feed)
    passed = Passed()
    stopped: BaseException | None = None
    source, header = opened.input, opened.header
    if plan.filters is not None:
        steady = plan.filters.apply(steady)
        source, header = replace(source, info=replace(source.info, video=plan.output.video)), None
    output = open_live_sink(target, source, config.encode, plan.size, header)
    with suppress(BrokenPipeError), closing(feed), output as sink:
        room = _room(target)
        try:
            for frame in steady:
                sink.write(frame)
                passed = passed.and_one(feed.waited_s(frame.pts), feed.dropped, time.monotonic() - start_s)
                report(passed)
                if room >= LAST_BYTES > _room(target):
                    stopped = OutputError(
                        f"{target}: the disk is full; recording has stopped, and the video is playable up to this point"
                    )
                    break
        except (OutputError, BrokenPipeError):
            raise
        except BaseException as error:
            if not passed.frames:
                raise
            stopped = error
    notes = *area_notes(info.video.geometry), *filter(None, [info.decoder_note])
    notes += tuple(plan.filters.notes if plan.filters else ())
    report(replace(passed, warnings=(*notes, *opened.warnings(), *output.warnings)))
    if stopped is not None:
        raise stopped


def _room(target: PathLike) -> int:
    """Free bytes where a file is written."""
    return sys.maxsize if str(target) == PIPE else shutil.disk_usage(Path(target).absolute().parent).free
