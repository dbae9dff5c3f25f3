"""The commands `train ...`: weights of one's own."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from localfiles.terminal import complain
from stabilize.cli import train_pictures
from stabilize.cli.help import HELP_NAMES, Command, Group, examples
from stabilize.cli.training import Training, loss_weights, run_training, with_training_options

app = typer.Typer(
    cls=Group, no_args_is_help=True, context_settings=HELP_NAMES, help="Train networks on your own recordings."
)
train_pictures.register(app)
Logs = Annotated[
    Path | None,
    typer.Option(
        "--logs",
        metavar="FOLDER",
        help="Gyroscope logs of your cameras, to learn from beside made-up ones.",
        show_default=False,
    ),
]


@app.callback()
def _group() -> None:
    """Keeps `path` a command of its own while it is the only one."""


@app.command(
    cls=Command,
    epilog=examples("stabilize train path -o mine.pth", "stabilize train path -o mine.pth --logs logs --loss even=200"),
)
@with_training_options
def path(training: Training, logs: Logs = None) -> None:
    """Train the network of `--solver dvs`: how a virtual camera turns."""
    from stabilize.gyroscope.recordings import recorded_turns
    from stabilize.nets.training.cameras import STEP_S, camera_maker
    from stabilize.nets.training.turns import LOSS_WEIGHTS, RECORDING_STEPS, turn_task

    weights = loss_weights(training, LOSS_WEIGHTS)
    recordings = [] if logs is None else recorded_turns(logs, STEP_S, RECORDING_STEPS, complain)
    run_training(training, turn_task(camera_maker(recordings), weights), "--solver dvs")
