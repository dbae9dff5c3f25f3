"""The command `live`: stabilise a camera or a stream in real time."""

import select
import threading
import time
from contextlib import ExitStack
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from stabilize.cli.arguments import Json, Overwrite, Quiet
from stabilize.cli.capabilities import suggest_kernels
from stabilize.cli.options import Choices, with_settings_options
from stabilize.errors import UsageError
from stabilize.files.collisions import STDIN, File
from stabilize.notes.note import notes_json
from stabilize.runtime.signals import Interrupted, asking
from stabilize.settings.live import LIVE_SETTINGS
from stabilize.terminal.printing import complain, say_json

if TYPE_CHECKING:
    from stabilize.settings.config import Config
    from stabilize.streaming.followed_log import FollowedLog
    from stabilize.streaming.relay import Passed
    from stabilize.video.encode.destinations import Destination

LINE_INTERVAL_S = 5.0
EVIDENCE_KEYS = (
    *("vibration_before_px", "vibration_after_px", "vibration_bound_px", "shake_before", "shake_after"),
    *("shake_bound_percent", "without_pans_before", "without_pans_after", "shake_unknown", "shake_fraction"),
    *("zoom_range", "crop_breathing", "crop_speed", "crop_limit", "at_crop_limit"),
)
"""The keys that the JSON shares with that of `run`, apart from `verdict` and `cropping_ratio`."""
STDOUT = "-"
# So that two cores keep up with 720p at 30 frames a second: `python -m benchmarks speed.live`.
QUICK = ("motion.long_side=480",)
SourceName = Annotated[
    str,
    typer.Argument(
        metavar="SOURCE",
        help="A camera (v4l2:/dev/video0, avfoundation:0 or dshow:video=NAME), a stream URL (rtsp, udp, http, ...), "
        "a file, a named pipe, or `-` for standard input.",
    ),
]
Sink = Annotated[
    str,
    typer.Option(
        "--output",
        "-o",
        metavar="OUT",
        help="A file, a named pipe, a stream URL (rtmp, udp, tcp, ...), or `-` for standard output.",
    ),
]
Format = Annotated[
    str | None,
    typer.Option(
        "--format",
        metavar="NAME",
        help="Container of a pipe or URL: mpegts, matroska, flv, mp4, nut, webm, or y4m, which has no audio.\n"
        "The default is y4m for a pipe, flv for RTMP, and mpegts for other URLs.",
    ),
]
LiveLogFile = Annotated[
    Path | None,
    typer.Option(
        "--gyro",
        metavar="LOG",
        help="Gyroscope log, which may be a pipe or still grow.\n"
        "It needs a camera profile (--lens), or --focal and --gyro-axes.",
    ),
]
Follow = Annotated[bool, typer.Option("--follow", help="Keep reading a file as it grows, until Ctrl-C.")]
Fps = Annotated[
    float | None,
    typer.Option("--fps", min=0.1, max=1000, metavar="RATE", help="Frame rate of a camera or MJPEG stream."),
]
Patience = Annotated[
    float,
    typer.Option(
        "--timeout",
        min=0.1,
        max=3600,
        metavar="SECONDS",
        help="Reconnect if a camera or stream sends nothing for this long.\n"
        "Stop if the server of an output URL does not answer, or takes nothing, for this long.",
    ),
]


class _Report:
    """Prints each warning when it arises, and a line on stderr every few seconds; neither with `--json`."""

    def __init__(self, *, quiet: bool, as_json: bool) -> None:
        from stabilize.streaming.relay import Passed

        self.passed = Passed()
        self._shown, self._shows_warnings = not (quiet or as_json), not as_json
        self._warned: set[str] = set()
        self._last_line_s = time.monotonic()

    def __call__(self, passed: Passed) -> None:
        is_new, now_s = passed.frames > self.passed.frames, time.monotonic()
        self.passed = passed
        if self._shows_warnings and (warnings := [one for one in passed.warnings if one not in self._warned]):
            from stabilize.cli.summary import show_warnings  # imported late: it loads NumPy

            self._warned.update(warnings)
            show_warnings(warnings)
        if self._shown and is_new and now_s - self._last_line_s >= LINE_INTERVAL_S:
            self._last_line_s = now_s
            complain(f"live: {_line(passed)}")


def _line(passed: Passed) -> str:
    from stabilize.reporting.summary import speed_text

    speed = speed_text(passed.frames / max(passed.seconds, 1e-3))
    latency = f"latency {passed.latency_s:.2f} s, at most {passed.latency_max_s:.2f} s"
    return f"{passed.frames} frames, {speed}, {passed.dropped} dropped, {latency}"


@with_settings_options(
    *("decode.active_area", "decode.deinterlace", "decode.hwaccel", "motion", "gyro", "path", "render", "encode"),
    defaults=QUICK,
    hidden=LIVE_SETTINGS,
)
def live(
    source: SourceName,
    *,
    choices: Choices,
    output: Sink = STDOUT,
    format_name: Format = None,
    gyro: LiveLogFile = None,
    follow: Follow = False,
    fps: Fps = None,
    patience_s: Patience = 10.0,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Stabilise a camera or a stream in real time. The output lags by --look-ahead frames. Ctrl-C stops it."""
    from stabilize.pipeline.request import RunRequest
    from stabilize.pipeline.rules import check_live_log, check_rules
    from stabilize.runtime.parallel import prepare_process
    from stabilize.storage.input_files import run_inputs
    from stabilize.streaming.feed import Feed
    from stabilize.streaming.relay import relay
    from stabilize.streaming.sources import find_source
    from stabilize.video.encode.destinations import STANDARD_OUTPUT, find_destination

    config, destination = choices.resolve(), find_destination(output, format_name)
    check_rules(config, RunRequest(STDOUT if destination else output, "live", named=choices.named))
    check_live_log(config, has_log=gyro is not None)
    if destination == STANDARD_OUTPUT:
        choices.check_unused("encode", reason="standard output is not encoded; add -o FILE or --format NAME")
    if output == STDOUT and as_json:
        raise UsageError("--json and the video would both go to standard output; add -o FILE")
    found = find_source(source, follow, patience_s, fps, decode=config.effective_decode, counts_frames=gyro is not None)
    inputs = [STDIN if source == "-" else found.pipe, choices.file, *run_inputs(found.path, config, gyro)]
    _check_output(inputs, output, destination, overwrite=config.encode.overwrite)
    prepare_process()
    suggest_kernels(quiet or as_json)
    _prepare_network(config, shown=not (quiet or as_json))
    stopped, report = threading.Event(), _Report(quiet=quiet, as_json=as_json)
    ends_with_reader = destination == STANDARD_OUTPUT
    feed = Feed(found, patience_s, complain, lambda: stopped.is_set() or (ends_with_reader and _reader_has_gone()))
    try:
        with ExitStack() as stack, asking(stopped.set):
            relay(feed, destination or output, config, report, _follow_log(gyro, found.path, config, stack))
    except Interrupted as interrupt:  # it took too long to end; what was written until then is complete
        if not report.passed.frames:
            raise
        interrupt.is_handled = True
    finally:
        if report.passed.frames:
            _show(report.passed, destination.name if destination else output, quiet, as_json)


def _check_output(inputs: list[File], output: str, destination: Destination | None, *, overwrite: bool) -> None:
    from stabilize.errors import file_errors
    from stabilize.files import check_distinct
    from stabilize.pipeline.plan import check_outputs
    from stabilize.pipeline.request import RunRequest

    if destination is None or destination.is_standard_output:
        check_outputs(inputs, RunRequest(output, "live"), overwrite)
    elif not destination.scheme:
        with file_errors():
            check_distinct(inputs, [output])


def _follow_log(log: Path | None, video: Path | None, config: Config, stack: ExitStack) -> FollowedLog | None:
    if log is None:
        return None
    from stabilize.streaming.followed_log import FollowedLog

    return FollowedLog(log, video, config.gyro, stack)


def _prepare_network(config: Config, *, shown: bool) -> None:
    """Download the flow network's weights on its first use, and say if another network stands in for it."""
    from stabilize.cli.summary import announce_substitute, show_warnings
    from stabilize.pipeline.networks import download_motion_weights
    from stabilize.terminal.progress import progress

    with progress(shown) as step:
        notes = download_motion_weights(config, step)
    show_warnings(notes)
    announce_substitute(config.motion.flow)


def _show(passed: Passed, target: str, quiet: bool, as_json: bool) -> None:
    from stabilize.reporting.summary import gyro_use_text, measured_part_text, verdict

    summary = None if passed.evidence is None else verdict(passed.evidence)
    if as_json:
        facts = asdict(passed)
        evidence = facts.pop("evidence") or {}
        facts |= {"cropping_ratio": evidence.get("crop_kept")} | {key: evidence.get(key) for key in EVIDENCE_KEYS}
        say_json({"verdict": summary, "target": target} | facts | notes_json(passed.warnings))
    elif not quiet:
        complain(f"live: {_line(passed)}")
        if passed.evidence is not None:
            complain(f"live: {summary}{measured_part_text(passed.evidence.shake_fraction)}")
        if passed.gyro_fraction is not None:
            complain(f"live: gyro log {gyro_use_text(passed.gyro_fraction, passed.gyro_start_s)}")


def _reader_has_gone() -> bool:
    """Whether nobody reads standard output any more; seen here also while there is nothing to write."""
    if not hasattr(select, "poll"):
        return False
    poll = select.poll()
    poll.register(1, 0)
    return any(event & (select.POLLERR | select.POLLHUP) for _, event in poll.poll(0))
