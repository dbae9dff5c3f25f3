"""The commands `train ...`: weights of one's own."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal

import typer

from localfiles.terminal import complain
from stabilize.cli import train_pictures
from stabilize.cli.help import HELP_NAMES, Command, Group, examples
from stabilize.cli.training import Clips, Training, footage_of, loss_weights, run_training, with_training_options
from stabilize.errors import UsageError

if TYPE_CHECKING:
    from stabilize.training.task import Task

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
FlowNet = Annotated[Literal["pwc-small", "raft-small"], typer.Option("--net", help="The network, as in `--flow`.")]
PathNet = Annotated[Literal["dvs", "xu2018", "yu2020"], typer.Option("--net", help="The network, as in `--solver`.")]


@app.command(
    cls=Command,
    epilog=examples(
        "stabilize train flow -o flow.pth --minutes 10",
        "stabilize train flow clips/ -o mine.pth --from flow.pth --loss truth=0",
    ),
)
@with_training_options
def flow(training: Training, clips: Clips = None, net: FlowNet = "pwc-small") -> None:
    """Train a network of optical flow: on generated scenes, and on your clips."""
    from stabilize.training.flow import LOSS_WEIGHTS, flow_task

    weights = loss_weights(training, LOSS_WEIGHTS)
    footage = footage_of(training, clips, 2) if clips else None
    run_training(training, flow_task(net, footage, weights), f"--flow {net}")


@app.command(cls=Command, epilog=examples("stabilize train homography clips/ -o mesh.pth --minutes 10"))
@with_training_options
def homography(training: Training, clips: Clips = None) -> None:
    """Train the network of `--flow multigrid`: a homography, and a mesh around it."""
    from stabilize.nets.flow.multigrid import LONG_SIDE_PX
    from stabilize.training.meshes import LOSS_WEIGHTS, mesh_task

    weights = loss_weights(training, LOSS_WEIGHTS)
    footage = footage_of(training, clips, 2, LONG_SIDE_PX) if clips else None
    run_training(training, mesh_task(footage, weights), "--flow multigrid")


@app.command(
    cls=Command,
    epilog=examples(
        "stabilize train path -o mine.pth",
        "stabilize train path -o mine.pth --logs logs --loss even=200",
        "stabilize train path clips/ --net yu2020 -o mine.pth",
    ),
)
@with_training_options
def path(training: Training, clips: Clips = None, net: PathNet = "dvs", logs: Logs = None) -> None:
    """Train a network that plans the steady path."""
    if net == "dvs" and clips:
        raise UsageError("dvs learns from gyroscope logs (--logs), not from clips; --net xu2018 and yu2020 do")
    if net != "dvs" and logs:
        raise UsageError(f"--logs is for --net dvs; {net} learns from clips")
    task = _dvs(training, logs) if net == "dvs" else {"xu2018": _xu2018, "yu2020": _yu2020}[net](training, clips)
    run_training(training, task, f"--solver {net}")


def _dvs(training: Training, logs: Path | None) -> Task:
    from stabilize.gyroscope.recordings import recorded_turns
    from stabilize.training.cameras import STEP_S, camera_maker
    from stabilize.training.dvs import LOSS_WEIGHTS, RECORDING_STEPS, turn_task

    weights = loss_weights(training, LOSS_WEIGHTS)
    recordings = [] if logs is None else recorded_turns(logs, STEP_S, RECORDING_STEPS, complain)
    return turn_task(camera_maker(recordings), weights)


def _xu2018(training: Training, clips: list[Path] | None) -> Task:
    from stabilize.nets.path.xu2018 import LONG_SIDE_PX
    from stabilize.training.xu2018 import LOSS_WEIGHTS, steady_task

    weights = loss_weights(training, LOSS_WEIGHTS)
    return steady_task(footage_of(training, clips, 1, LONG_SIDE_PX) if clips else None, weights)


def _yu2020(training: Training, clips: list[Path] | None) -> Task:
    from stabilize.nets.path.yu2020 import WINDOW
    from stabilize.training.yu2020 import FLOW_SIDE_PX, LOSS_WEIGHTS, warp_task

    weights = loss_weights(training, LOSS_WEIGHTS)
    return warp_task(footage_of(training, clips, WINDOW + 1, 2 * FLOW_SIDE_PX) if clips else None, weights)
