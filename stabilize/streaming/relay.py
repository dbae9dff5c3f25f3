"""Live video from its source to its sink, and what there is to say of it."""

import shutil
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

from stabilize.errors import OutputError, UsageError
from stabilize.files.reading import PathLike
from stabilize.fusion.sync.find import first_log_file
from stabilize.notes import live as live_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.path.online.smoothness import smoothness_notes
from stabilize.pipeline.plan import RunPlan, plan_run
from stabilize.pipeline.request import PIPE, RunRequest
from stabilize.pipeline.sinks import open_live_sink
from stabilize.reporting.evidence import Evidence
from stabilize.settings.config import Config
from stabilize.streaming.feed import Feed
from stabilize.streaming.frames import routed_frames
from stabilize.streaming.route import PAUSE_S, LiveGyro, LiveRoute, planned_format
from stabilize.streaming.steadiness import Steadiness
from stabilize.video.decode.active_area import area_notes, with_bars
from stabilize.video.descriptions import log_input
from stabilize.video.encode.destinations import Destination
from stabilize.video.frame import Frame
from stabilize.video.metadata.captions import CaptionRelay
from stabilize.video.metadata.side_data import check_flat
from stabilize.video.probe import MediaInfo

if TYPE_CHECKING:
    from stabilize.gyro.timing import FrameStamps
    from stabilize.streaming.followed_log import FollowedLog

LAST_BYTES = 32 << 20  # of the disk, which the last frames and the index of a long recording need
LOG_START_S = 1.0  # for which a recorded clip waits for the writer of its log to start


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
    """What was damaged, lost or converted, and what happened to the gyro log."""
    evidence: Evidence | None = None
    """The crop, and the predicted vibration and shake. This field and the following ones are set at the end."""
    acceleration_ratio: float | None = None
    """The predicted acceleration of tracked points in the output over the input's; None if that cannot be told."""
    gyro_fraction: float | None = None
    """The fraction of the frames in which a gyro log was used; None without one."""
    gyro_start_s: float | None = None
    """The `--gyro-start` that fitted the last frame; None if the log was not in use there."""

    def and_one(self, latency_s: float, dropped: int, seconds: float) -> Passed:
        """With one more frame."""
        frames = self.frames + 1
        mean_s = self.latency_s + (latency_s - self.latency_s) / frames
        return Passed(frames, dropped, seconds, mean_s, max(self.latency_max_s, latency_s), self.warnings)


def relay(
    feed: Feed,
    target: PathLike | Destination,
    config: Config,
    report: Callable[[Passed], None],
    log: FollowedLog | None = None,
) -> None:
    """Stabilise all frames of a feed and write them; `report` is called after each, and once more at the end.

    Whatever ends it, an error of the source or an exception of a signal handler, is raised after the output was
    completed with what came before; so it is where the disk is nearly full. Ends quietly where nobody reads Y4M from
    standard output any more. Raises like `open_live_sink`.
    """
    opened, start_s = feed.open(), time.monotonic()
    plan = _plan(opened.input.info, config, PIPE if isinstance(target, Destination) else target)
    info = plan.info
    notes: list[str] = [*area_notes(info.video.geometry), *filter(None, [info.decoder_note])]
    notes += plan.filters.notes if plan.filters else ()
    notes += smoothness_notes(config.path)
    notes += _unread_log_notes(feed.source.path, plan) if log is None else ()
    form = planned_format(plan)
    steadiness = Steadiness(form.config, form.time_base)
    route = LiveRoute(form, gyro=None if log is None else _gyro(log, feed, plan, notes.append), steadiness=steadiness)
    captions = CaptionRelay()
    steady = routed_frames(route, captions.collect(feed))
    source = replace(opened.input, info=replace(opened.input.info, hides_content=plan.output.hides_content))
    header = opened.header
    if plan.filters is not None:
        steady = plan.filters.apply(steady)
        source, header = replace(source, info=replace(source.info, video=plan.output.video)), None
    is_recorded = _is_recorded(plan) or (opened.buffer is not None and opened.buffer.is_recorded)
    if isinstance(target, Destination) and target.expects_real_time and is_recorded:
        steady = _in_real_time(steady, info.video.time_base)
    output = open_live_sink(
        target, source, config.encode, plan.size, header, patience_s=feed.patience_s, is_over=feed.is_over
    )
    passed = Passed()
    stopped: BaseException | None = None
    with suppress(BrokenPipeError), closing(feed), output as sink:
        room = _room(target)
        try:
            for frame in captions.attach(steady):
                sink.write(frame)
                passed = passed.and_one(feed.waited_s(frame.pts), feed.dropped, time.monotonic() - start_s)
                report(replace(passed, warnings=(*notes, *output.warnings)))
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
    report(_summarised(replace(passed, warnings=(*notes, *opened.warnings(), *output.warnings)), steadiness, log))
    if stopped is not None:
        raise stopped


def _plan(info: MediaInfo, config: Config, target: PathLike) -> RunPlan:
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
    return plan_run(info, config, RunRequest(target, "live"))


def _is_recorded(plan: RunPlan) -> bool:
    """Whether the source is a finished file. No other one has a size."""
    return plan.info.size_bytes > 0


def _gyro(log: FollowedLog, feed: Feed, plan: RunPlan, say: Callable[[Note], None]) -> LiveGyro:
    """Connect a log to the frames of a feed.

    A recorded clip may be read faster than real time. It therefore waits for a log that is still being written, but no
    longer than a camera would have taken.
    """
    video, is_recorded = plan.info.video, _is_recorded(plan)
    interval_s, has_image = float(1 / video.average_rate), not plan.config.motion.is_log_only
    if not has_image:
        say(live_notes.log_unchecked())
    log.start(video.geometry, interval_s, has_image=has_image, is_recorded=is_recorded, say=say)

    def stamp_of(pts: int) -> FrameStamps | None:
        (first_pts, first_came_s), number = feed.first, feed.receipt(pts).number
        due_s = first_came_s + LOG_START_S + number * interval_s

        def may_wait() -> bool:
            return is_recorded and time.monotonic() < due_s and not feed.is_over()

        return log.stamp(number, float((pts - first_pts) * video.time_base), may_wait)

    return LiveGyro(log.log, stamp_of)


def _unread_log_notes(video: Path | None, plan: RunPlan) -> list[Note]:
    """Say how to use a log that `run` would have found by itself."""
    found = None if video is None or plan.config.gyro.use == "off" else first_log_file(video, plan.info.tracks)
    return [] if found is None else [live_notes.log_not_read(str(found))]


def _in_real_time(frames: Iterator[Frame], time_base: Fraction) -> Iterator[Frame]:
    """Yield no frame before its time."""
    origin_s = None
    for frame in frames:
        video_s = float(frame.pts * time_base)
        # After a delay or a jump of the timestamps, the pace continues from there.
        if origin_s is None or abs(origin_s + video_s - time.monotonic()) > PAUSE_S:
            origin_s = time.monotonic() - video_s
        time.sleep(max(origin_s + video_s - time.monotonic(), 0))
        yield frame


def _summarised(passed: Passed, steadiness: Steadiness, log: FollowedLog | None) -> Passed:
    evidence = steadiness.finish()
    passed = replace(passed, evidence=evidence, acceleration_ratio=steadiness.acceleration_ratio)
    if log is None:
        return passed
    gyro_fraction = log.log.used_frames / max(log.log.frames, 1)
    return replace(passed, gyro_fraction=gyro_fraction, gyro_start_s=log.log.start_s)


def _room(target: PathLike | Destination) -> int:
    """Free bytes where a file is written."""
    if isinstance(target, Destination) or str(target) == PIPE:
        return sys.maxsize
    return shutil.disk_usage(Path(target).absolute().parent).free
