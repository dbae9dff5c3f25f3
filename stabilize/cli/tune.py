"""The `tune` command: adjust settings in the browser with a live preview."""

import os
import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from stabilize.cli.arguments import Gyro, Input, Output, output_file, require_video
from stabilize.cli.options import Choices, with_settings_options
from stabilize.errors import UsageError, file_errors
from stabilize.files import check_distinct
from stabilize.runtime.parallel import prepare_process
from stabilize.runtime.signals import asking
from stabilize.terminal.installing import install_command
from stabilize.terminal.printing import complain, say

if TYPE_CHECKING:
    from stabilize.batches.jobs import Job
    from stabilize.tuning.guard import App
    from stabilize.tuning.server import End

LIBRARIES = ("starlette", "uvicorn")
Port = Annotated[int, typer.Option("--port", min=0, max=65535, help="Port of the web server; 0 picks a free one.")]
Browser = Annotated[bool, typer.Option("--browser/--no-browser", help="Open the page in the default browser.")]


@with_settings_options("part", "decode", "motion", "gyro", "fuse", "path", "render", "encode")
def tune(
    source: Input = None,
    *,
    choices: Choices,
    output: Output = None,
    gyro: Gyro = None,
    port: Port = 0,
    browser: Browser = True,
) -> None:
    """Adjust settings in the browser with a live preview, then render.

    The page is served to this machine only. Options set its initial values. Press Ctrl+C to quit.
    """
    source, config = require_video(source), choices.resolve()
    check_libraries()
    from stabilize.pipeline.plan import plan_run
    from stabilize.pipeline.request import RunRequest
    from stabilize.storage.input_files import run_inputs
    from stabilize.tuning.answers import Session
    from stabilize.tuning.app import page_app
    from stabilize.tuning.clip import Clip
    from stabilize.video.encode.containers import default_output

    plan = plan_run(source, config, RunRequest(purpose="tune", gyro=gyro))
    info, config = plan.info, plan.config
    target = output_file(output, default_output(info.path.absolute(), config.encode.named_codec))
    with file_errors():  # the page asks before it replaces an existing output
        check_distinct([choices.file, *run_inputs(info.path, config, gyro)], [target])
    prepare_process()
    session = Session(Clip(info, config, gyro), config, target.absolute(), other_inputs=[choices.file])
    with closing(session):
        _show(lambda _: page_app(session), port, browser)


def tune_batch(jobs: Sequence[Job], folder: Path, port: int, browser: bool, inputs: Sequence[Path | None] = ()) -> bool:
    """Serve the page of a finished batch, which never replaces `inputs`. Returns whether to process the tuned clips."""
    from stabilize.tuning.batch import Batch

    prepare_process()
    with closing(Batch(jobs, folder, inputs)) as batch:
        _show(batch.app, port, browser)
    return batch.is_finished


def check_libraries() -> None:
    """Raise UsageError if the web server's libraries are not installed."""
    if not all(map(find_spec, LIBRARIES)):
        raise UsageError(f"the tuning page needs Starlette and Uvicorn: {install_command(*LIBRARIES)}")


def _show(app: Callable[[End], App], port: int, browser: bool) -> None:
    import webbrowser

    from stabilize.tuning.server import redirect_file, serve

    with ExitStack() as stack:

        def opened(address: str, end: End) -> None:
            stack.enter_context(asking(end))
            say(address)
            complain("Open this address in a browser on this machine. Press Ctrl+C to quit.")
            if browser and _has_screen():
                webbrowser.open_new_tab(stack.enter_context(redirect_file(address)).as_uri())

        serve(app, port, opened)


def _has_screen() -> bool:
    """Whether a browser would open a window, and not take over the terminal."""
    return sys.platform in ("win32", "darwin") or bool(os.environ.get("DISPLAY") or os.environ.get("WAYLAND_DISPLAY"))
