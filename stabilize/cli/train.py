"""The `train` commands: turn the options into a `TrainingJob`, run it, and print the result."""

from collections.abc import Callable, Collection
from contextlib import ExitStack
from dataclasses import asdict, replace
from functools import cache, partial
from inspect import Parameter, Signature, signature
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal, get_args

import typer

from stabilize.cli.arguments import Json, Overwrite, Quiet
from stabilize.cli.help import examples
from stabilize.errors import UsageError
from stabilize.nets.devices import launched_as, require_torch
from stabilize.settings import Device
from stabilize.settings.deprecated import DEPRECATED_NETWORKS
from stabilize.settings.values import CHECKPOINT_SUFFIXES
from stabilize.terminal.printing import complain, print_note, say, say_json
from stabilize.terminal.progress import duration, progress
from stabilize.terminal.shell import quote
from stabilize.training.job import DEFAULT_STEPS, TrainingJob

if TYPE_CHECKING:
    from stabilize.training.task import Entry, Task

FRAME_COMMANDS = {
    "fill": ("fills in missing frame borders", ("ovs", "fusta-small", "difrint-small"), "--border fill --fill-net"),
    "interpolation": ("interpolates frames", ("film",), "--slow 4 --interpolator"),
    "restore": ("removes motion blur and restores detail", ("sttn", "nafssr"), "--restore"),
}
"""Command -> what its networks do, their names, and the options of `run` that select one."""

app = typer.Typer(help="Train neural networks on your own footage.")
_option, _argument = partial(typer.Option, show_default=False), partial(typer.Argument, show_default=False)
_number = partial(_option, metavar="N")
Clips = Annotated[list[Path] | None, _argument(metavar="CLIPS", help="Videos, or folders of videos.")]
Data = Annotated[
    list[Path] | None,
    _argument(metavar="DATA", help="Videos, video folders or datasets: Vimeo-90k, GoPro, REDS or Flickr1024."),
]
Logs = Annotated[Path | None, _option("--logs", metavar="FOLDER", help="Train on these gyro logs, too (dvs only).")]
FlowName = Literal["pwc-small", "raft-small"]
PathName = Literal["dvs", "xu2018", "yu2020"]
FlowNet = Annotated[FlowName, typer.Option("--net", case_sensitive=False, help="Network architecture.")]
PathNet = Annotated[PathName, typer.Option("--net", case_sensitive=False, help="Network architecture.")]
Net = Annotated[
    str | None,
    _option("--net", metavar="NAME", parser=str.lower, help="Network architecture (default: the first above)."),
]
Channels = Annotated[
    int | None, _number("--channels", min=8, max=256, help="Feature channels (default: sized for a CPU).")
]
Yuv = Annotated[bool, typer.Option("--yuv/--rgb", help="Colour space in which the network works.")]
Shuffle = Annotated[
    bool | None, _option("--pixel-shuffle/--no-pixel-shuffle", help="Upsample by pixel shuffle (default: per network).")
]
BatchSize = Annotated[
    int, _number("--batch-size", min=1, max=256, help="Examples per training step.", show_default=True)
]
PatchSize = Annotated[
    int | None, _number("--patch-size", min=32, max=1024, help="Patch size in px (default: per network).")
]
Features = Annotated[
    Path | None, _option("--features", metavar="FILE", help="VGG or ResNet weights for the perceptual and gram losses.")
]
Teacher = Annotated[
    str | None, _option("--teacher", metavar="NAME", parser=str.lower, help="Installed network to distil from.")
]


def _common_options(
    *,
    context: typer.Context,
    output: Annotated[Path, _option("--output", "-o", metavar="FILE", help="Checkpoint file, saved periodically.")],
    steps: Annotated[
        int | None, _number("--steps", min=1, help=f"Training steps (without --minutes: {DEFAULT_STEPS}).")
    ] = None,
    minutes: Annotated[float | None, _number("--minutes", help="Stop after this many minutes.")] = None,
    loss: Annotated[
        list[str] | None, _option("--loss", metavar="NAME=WEIGHT", help="Set a loss weight; 0 disables. Repeatable.")
    ] = None,
    lr: Annotated[
        float | None, _option("--lr", metavar="RATE", help="Peak learning rate (default: per network).")
    ] = None,
    frames: Annotated[int, _number("--frames", min=1, help="Total frames to load.", show_default=True)] = 3000,
    seed: Annotated[int, typer.Option("--seed", min=0, max=2**64 - 1, metavar="N", help="Random seed.")] = 0,
    resume: Annotated[bool, _option("--resume", help="Resume from the output checkpoint, with its options.")] = False,
    init: Annotated[
        Path | None, _option("--init", metavar="FILE", help="Start from these weights: a file or a name.")
    ] = None,
    device: Annotated[Device, typer.Option("--device", help="PyTorch device.")] = "auto",
    bf16: Annotated[bool, _option("--bf16", help="Use bfloat16 mixed precision.")] = False,
    int8: Annotated[bool, _option("--int8", help="Quantisation-aware training, for `export --int8`.")] = False,
    history: Annotated[Path | None, _option("--history", metavar="FILE.csv", help="Write the losses as CSV.")] = None,
    plot: Annotated[Path | None, _option("--plot", metavar="FILE.html", help="Plot the losses.")] = None,
    tensorboard: Annotated[
        Path | None, _option("--tensorboard", metavar="FOLDER", help="Log the losses for TensorBoard.")
    ] = None,
    overwrite: Overwrite = False,
    quiet: Quiet = False,
    as_json: Json = False,
) -> None:
    """Declare the options of every `train` command. Only the signature is used."""


def _with_common_options(command: Callable[..., None]) -> Callable[..., None]:
    """Replace the final `**options` of a command with the common options, in the signature that Typer reads."""
    own, common = (signature(one, eval_str=True).parameters.values() for one in (command, _common_options))
    parameters = [one for one in (*own, *common) if one.kind != Parameter.VAR_KEYWORD]
    command.__signature__, command.__annotations__ = Signature(parameters), {}  # type: ignore[attr-defined]
    return command


def _train(
    option: str,
    networks: Collection[str],
    *,
    context: typer.Context,
    loss: list[str] | None,
    quiet: bool,
    as_json: bool,
    **fields: Any,
) -> None:
    """Run a job for one of a command's `networks`, and report it. `option` selects them in `stabilize run`."""
    from stabilize.nets.weights import path_of
    from stabilize.nets.weights.checkpoints import BUNDLED, CHECKPOINTS
    from stabilize.training.run import train_network

    job = TrainingJob(loss=dict(text.partition("=")[::2] for text in loss or ()), **fields)
    explicit = [name for name in fields if (by := context.get_parameter_source(name)) and by.name != "DEFAULT"]
    if job.resume and "net" not in explicit:
        job = replace(job, net=_resumed_network(job, networks))
    if job.init and not job.init.exists() and str(job.init) in {entry.name for entry in (*BUNDLED, *CHECKPOINTS)}:
        job = replace(job, init=path_of(str(job.init)))
    shown = not (quiet or as_json or launched_as().rank)
    with ExitStack() as bars:

        @cache
        def bar(stage: str) -> Callable[..., None]:
            bars.close()  # the previous stage counted in another unit
            return bars.enter_context(progress(shown, "clips" if stage == "read" else "steps")) or _ignore

        note = complain if shown else _ignore
        task, result = train_network(
            job,
            warn=complain,
            note=note,
            progress=lambda *step: bar(step[0])(*step),
            explicit=explicit,
            on_entry=lambda task, entry: note(_entry_line(task, entry)),
        )
    if launched_as().rank:
        return
    if as_json:
        log = [asdict(line) | {"psnr_db": task.psnr_db(line.held_out)} for line in result.log]
        say_json({"output": job.output, "network": task.name, "held_out": task.val_metric_name, "log": log})
        return
    say(job.output)
    first, last = result.log[0], result.log[-1]
    after = f"{_validation(task, last)} after {last.round} steps ({duration(last.seconds)})"
    note(f"validation {task.val_metric_name}: {_validation(task, first)} before training, {after}")
    if last.held_out > first.held_out:
        print_note("training made the validation metric worse; try a lower --lr, more --steps or more data", "warning")
    if option == "--flow" and job.output.name.lower().endswith(CHECKPOINT_SUFFIXES):
        note(f"to use it: stabilize run VIDEO --flow {quote(job.output)}")
        return
    use = f"{'--stereo sbs ' if job.net == 'nafssr' else ''}{option} {job.net}"
    note(f"to use it: stabilize weights import {task.name} {quote(job.output)}, then stabilize run {use}")


def _entry_line(task: Task, entry: Entry) -> str:
    validation = f"validation {task.val_metric_name}: {_validation(task, entry)}"
    return f"step {entry.round}: loss {entry.losses['total']:.4g}; {validation}"


def _validation(task: Task, entry: Entry) -> str:
    """Format the validation metric, with its PSNR if it has one."""
    psnr_db = task.psnr_db(entry.held_out)
    return f"{entry.held_out:.4g}" + ("" if psnr_db is None else f" (PSNR {psnr_db:.2f} dB)")


def _resumed_network(job: TrainingJob, networks: Collection[str]) -> str:
    """Return the network that the job's checkpoint holds, if it is one of `networks`, and else the job's own."""
    from stabilize.nets.weights import weights_name

    require_torch("training")
    from stabilize.training.checkpoint_file import read_history

    stored = read_history(job.output)[0]
    return next((net for net in networks if weights_name(net) == stored), job.net)


def _ignore(*_: object) -> None:
    pass


def _add_frame_command(name: str, purpose: str, networks: tuple[str, ...], use: str) -> None:
    shown = ", ".join(net for net in networks if net not in DEPRECATED_NETWORKS)
    epilog = examples(
        f"stabilize train {name} clips -o mine.pth --minutes 10",
        f"stabilize train {name} vimeo_septuplet -o mine.pth --loss census=0.1",
    )

    @_with_common_options
    def command(
        *,
        data: Data = None,
        net: Net = None,
        channels: Channels = None,
        yuv: Yuv = False,
        shuffle: Shuffle = None,
        batch_size: BatchSize = 4,
        patch_size: PatchSize = None,
        features: Features = None,
        teacher: Teacher = None,
        **options: Any,
    ) -> None:
        if (net := net or networks[0]) not in networks:
            raise UsageError(f"--net {net}: `train {name}` trains {shown}")
        options.update(channels=channels, yuv=yuv, shuffle=shuffle, features=features)
        options.update(batch_size=batch_size, patch_size=patch_size)
        _train(use, networks, net=net, data=data or (), teacher=teacher, **options)

    summary = f"Train a network that {purpose}: {shown}."
    app.command(name, help=summary, epilog=epilog)(command)


for _name, _description in FRAME_COMMANDS.items():
    _add_frame_command(_name, *_description)


@app.command(
    epilog=examples(
        "stabilize train flow -o flow.pth --minutes 10",
        "stabilize train flow clips/ -o mine.pth --init flow.pth --loss truth=0",
    ),
)
@_with_common_options
def flow(clips: Clips = None, net: FlowNet = "pwc-small", **options: Any) -> None:
    """Train an optical flow network on synthetic scenes and on your clips."""
    _train("--flow", get_args(FlowName), net=net, data=clips or (), **options)


@app.command(epilog=examples("stabilize train homography clips/ -o mesh.pth --minutes 10"))
@_with_common_options
def homography(clips: Clips = None, **options: Any) -> None:
    """Train the mesh homography network of `--flow multigrid`."""
    _train("--flow", ("multigrid",), net="multigrid", data=clips or (), **options)


@app.command(
    epilog=examples(
        "stabilize train path -o mine.pth",
        "stabilize train path -o mine.pth --logs logs --loss velocity=0.05",
        "stabilize train path clips/ --net yu2020 -o mine.pth",
    ),
)
@_with_common_options
def path(clips: Clips = None, net: PathNet = "dvs", logs: Logs = None, **options: Any) -> None:
    """Train a network that predicts the stabilised camera path."""
    _train("--solver", get_args(PathName), net=net, data=clips or (), logs=logs, **options)
