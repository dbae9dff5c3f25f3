"""The command `live`: stabilise a camera or a stream in real time."""

from __future__ import annotations

import select
import threading
import time
from dataclasses import asdict
from typing import TYPE_CHECKING, Annotated

import typer

from stabilize.cli.arguments import Json, Overwrite, Quiet
from stabilize.cli.capabilities import suggest_kernels
from stabilize.cli.options import Choices, with_settings_options
from stabilize.errors import UsageError
from stabilize.files.collisions import STDIN
from stabilize.notes.note import notes_json
from stabilize.runtime.signals import Interrupted, asking
from stabilize.settings.live import LIVE_SETTINGS
from stabilize.terminal.printing import complain, say_json

if TYPE_CHECKING:
    from stabilize.settings.config import Config
    from stabilize.streaming.relay import Passed

LINE_INTERVAL_S = 5.0
STDOUT = "-"
# So that two cores keep up with 720p at 30 frames a second: `python -m benchmarks speed.live`.
QUICK = ("motion.long_side=480",)
SourceName = Annotated[
    str,
    typer.Argument(
        metavar="SOURCE",
        help="A camera (v4l2:/dev/video0, avfoundation:0 or dshow:video=NAME), a stream URL (rtsp, udp, http, ...), "
        "a file, or `-` for standard input.",
    ),
]
Sink = Annotated[str, typer.Option("--output", "-o", metavar="OUT", help="A file, or `-` for Y4M on standard output.")]
Follow = Annotated[bool, typer.Option("--follow", help="Keep reading a file as it grows, until Ctrl-C.")]
Fps = Annotated[
    float | None,
    typer.Option("--fps", min=0.1, max=1000, metavar="RATE", help="Frame rate to request from a camera."),
]
Patience = Annotated[
    float,
    typer.Option(
        "--timeout",
        min=0.1,
        max=3600,
        metavar="SECONDS",
        help="Reconnect if a camera or stream sends nothing for this long.",
    ),
]


class _Report:
    """A line on stderr every few seconds, and one at the end, or JSON."""

    def __init__(self, shown: bool) -> None:
        from stabilize.streaming.relay import Passed

        self.passed = Passed()
        self._shown = shown
        self._last_line_s = time.monotonic()

    def __call__(self, passed: Passed) -> None:
        is_new, now_s = passed.frames > self.passed.frames, time.monotonic()
        self.passed = passed
        if self._shown and is_new and now_s - self._last_line_s >= LINE_INTERVAL_S:
            self._last_line_s = now_s
            complain(f"live: {_line(passed)}")


def _line(passed: Passed) -> str:
    fps = passed.frames / max(passed.seconds, 1e-3)
    latency = f"latency {passed.latency_s:.2f} s, at most {passed.latency_max_s:.2f} s"
    return f"{passed.frames} frames, {fps:.1f} fps, {passed.dropped} dropped, {latency}"


@with_settings_options(
    "decode.active_area", "decode.hwaccel", "motion", "path", "render", "encode", defaults=QUICK, hidden=LIVE_SETTINGS
)
def live(
    source: SourceName,
    *,
    choices: Choices,
    output: Sink = STDOUT,
    follow: Follow = False,
    fps: Fps = None,
    patience_s: Patience = 10.0,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Stabilise a camera or a stream in real time. The output lags by --look-ahead frames. Ctrl-C stops it."""
    from stabilize.pipeline.plan import check_outputs
    from stabilize.pipeline.request import Request
    from stabilize.pipeline.rules import check_rules
    from stabilize.runtime.parallel import prepare_process
    from stabilize.storage.input_files import run_inputs
    from stabilize.streaming.feed import Feed
    from stabilize.streaming.relay import relay
    from stabilize.streaming.sources import find_source

    config, request = choices.resolve(), Request(output, "live", named=choices.named)
    check_rules(config, request)
    if output == STDOUT:
        choices.check_unused("encode", reason="standard output is not encoded; add -o FILE")
        if as_json:
            raise UsageError("--json and the video would both go to standard output; add -o FILE")
    found = find_source(source, follow, patience_s, fps, hwaccel=config.decode.hwaccel)
    inputs = [STDIN if source == "-" else None, choices.file, *run_inputs(found.path, config)]
    check_outputs(inputs, request, config.encode.overwrite)
    prepare_process()
    suggest_kernels(quiet or as_json)
    _prepare_network(config, shown=not (quiet or as_json))
    stopped, report = threading.Event(), _Report(not (quiet or as_json))
    feed = Feed(found, patience_s, complain, lambda: stopped.is_set() or (output == STDOUT and _reader_has_gone()))
    try:
        with asking(stopped.set):
            relay(feed, output, config, report)
    except Interrupted as interrupt:  # it took too long to end; what was written until then is complete
        if not report.passed.frames:
            raise
        interrupt.is_handled = True
    finally:
        if report.passed.frames:
            _show(report.passed, output, quiet, as_json)


def _prepare_network(config: Config, *, shown: bool) -> None:
    """Download the flow network's weights on its first use, and say if another network stands in for it."""
    from stabilize.cli.progress import progress
    from stabilize.cli.summary import show_warnings
    from stabilize.pipeline.networks import download_motion_weights, substitution_notes

    with progress(shown) as step:
        notes = download_motion_weights(config, step)
    show_warnings(notes + substitution_notes(config))


def _show(passed: Passed, target: str, quiet: bool, as_json: bool) -> None:
    from stabilize.cli.summary import show_warnings  # imported late: it loads NumPy

    if as_json:
        say_json({"target": target} | asdict(passed) | notes_json(passed.warnings))
        return
    show_warnings(passed.warnings)
    if not quiet:
        complain(f"live: {_line(passed)}")


def _reader_has_gone() -> bool:
    """Whether nobody reads standard output any more; seen here also while there is nothing to write."""
    if not hasattr(select, "poll"):
        return False
    poll = select.poll()
    poll.register(1, 0)
    return any(event & (select.POLLERR | select.POLLHUP) for _, event in poll.poll(0))
