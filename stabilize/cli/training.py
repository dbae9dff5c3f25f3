"""What the commands `train ...` share: options, reading of clips, files that are written, and what is printed."""

from __future__ import annotations

import inspect
import math
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, fields, replace
from functools import partial, wraps
from html import escape
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, get_type_hints

import typer

from localfiles import ReadError, read_text
from localfiles.terminal import complain, say, say_json
from localfiles.writing import check_files, write_text
from stabilize.cli.commands import Json, Overwrite, Quiet
from stabilize.cli.progress import duration, progress
from stabilize.errors import UsageError, file_errors
from stabilize.nets.devices import launched_as, require_torch
from stabilize.settings import Device

if TYPE_CHECKING:
    from stabilize.training.shots import Footage
    from stabilize.training.task import Entry, Snapshot, Task

ROUNDS = 1700
LOG_BYTES_MAX = 1 << 26  # of --history and --curve
_option = partial(typer.Option, show_default=False)
Clips = Annotated[
    list[Path] | None, typer.Argument(metavar="CLIPS...", help="Videos, or folders of them.", show_default=False)
]


@dataclass(frozen=True, slots=True)
class Training:
    """The options of every training."""

    output: Annotated[Path, _option("--output", "-o", metavar="FILE", help="The weights; saved on the way, too.")]
    rounds: Annotated[
        int | None, _option("--rounds", min=1, help=f"How often the weights change (without --minutes: {ROUNDS}).")
    ] = None
    minutes: Annotated[float | None, _option("--minutes", help="How long to train.")] = None
    loss: Annotated[
        list[str] | None, _option("--loss", metavar="NAME=WEIGHT", help="How much a loss counts; 0 leaves it out.")
    ] = None
    rate: Annotated[float | None, _option("--rate", help="The highest learning rate (default: by network).")] = None
    frames: Annotated[int, typer.Option("--frames", min=1, help="How many to read, of all clips together.")] = 3000
    seed: Annotated[int, typer.Option("--seed", min=0, max=2**64 - 1, metavar="N", help="Other random numbers.")] = 0
    resume: Annotated[bool, _option("--resume", help="Go on with the training in the output.")] = False
    start: Annotated[Path | None, _option("--from", metavar="FILE", help="Begin with these weights.")] = None
    device: Annotated[Device, typer.Option("--device", help="Where to compute.")] = "auto"
    bf16: Annotated[bool, _option("--bf16", help="Compute in bfloat16: quicker where the hardware has it.")] = False
    int8: Annotated[bool, _option("--int8", help="Learn to bear the rounding of `export --int8`.")] = False
    history: Annotated[Path | None, _option("--history", metavar="FILE.csv", help="Write the log of losses.")] = None
    curve: Annotated[Path | None, _option("--curve", metavar="PAGE.html", help="Draw it.")] = None
    overwrite: Overwrite = False
    quiet: Quiet = False
    as_json: Json = False

    @property
    def shown(self) -> bool:
        """Whether this process shows its progress."""
        return not (self.quiet or self.as_json or launched_as().rank)


def with_training_options(command: Callable[..., None]) -> Callable[..., None]:
    """Decorate a command: it gets the options of `Training`, and their checked values as `training`."""

    @wraps(command)
    def wrapper(**arguments: object) -> None:
        training = Training(**{field.name: arguments.pop(field.name) for field in fields(Training)})  # type: ignore[arg-type]
        _check(training)
        _check_files(training, arguments)
        command(training=training, **arguments)

    own = [p for p in inspect.signature(command, eval_str=True).parameters.values() if p.name != "training"]
    hints = get_type_hints(Training, include_extras=True)
    shared = [
        inspect.Parameter(name, p.KEYWORD_ONLY, default=p.default, annotation=hints[name])
        for name, p in inspect.signature(Training).parameters.items()
    ]
    wrapper.__signature__ = inspect.Signature(own + shared)  # type: ignore[attr-defined]
    wrapper.__annotations__ = {}
    return wrapper


def _check(training: Training) -> None:
    require_torch("training")
    for name, value in (("--minutes", training.minutes), ("--rate", training.rate)):
        if value is not None and not 0 < value < math.inf:
            raise UsageError(f"{name} {value:g}: give a number above 0")


def _check_files(training: Training, arguments: Mapping[str, Any]) -> None:
    """Check all files of a training; `arguments` are the command's own."""
    outputs = [file for file in (training.output, training.history, training.curve) if file]
    # A data set can have a million files, and none of them is at risk unless an output exists.
    inputs = [training.start, *_inputs(arguments, outputs)] if any(map(os.path.exists, outputs)) else [training.start]
    resumed = [training.output, *_own_logs(training)] if training.resume and not training.overwrite else []
    with file_errors():
        check_files(inputs, outputs, training.overwrite, resumed)


def _inputs(arguments: Mapping[str, Any], outputs: list[Path]) -> Iterator[Path]:
    """Yield the files of all arguments that are paths, and the weights of a teacher."""
    from stabilize.gyroscope.folder import logs_at_risk
    from stabilize.nets.weights import stored_files
    from stabilize.training.clip_loader import footage_files

    values = [one for value in arguments.values() for one in (value if isinstance(value, list) else [value])]
    yield from footage_files(value for value in values if isinstance(value, Path))
    yield from logs_at_risk(arguments["logs"], outputs) if arguments.get("logs") else ()
    yield from stored_files() if arguments.get("teacher") else ()


def _own_logs(training: Training) -> Iterator[Path]:
    """Yield the files of --history and --curve if the training that is resumed wrote them."""
    from stabilize.training.checkpoint_file import read_history

    texts = {}
    for file in filter(None, (training.history, training.curve)):
        with suppress(ReadError):
            texts[file] = read_text(file, LOG_BYTES_MAX, "training log")
    if not texts:
        return
    network, log = read_history(training.output)
    for file, text in texts.items():  # they may be older than the weights
        is_table = text == _table(log[: text.count("\n") - 1])
        if is_table or text.startswith(tuple(_page_head(network, line.round) for line in log)):
            yield file


def loss_weights(training: Training, defaults: Mapping[str, float]) -> dict[str, float]:
    """The defaults, with what `--loss` says. Raises UsageError."""
    return dict(defaults) | dict(_weight(text, list(defaults)) for text in training.loss or ())


def _weight(text: str, names: list[str]) -> tuple[str, float]:
    name, _, value = text.partition("=")
    try:
        weight = float(value)
    except ValueError:
        weight = -1.0
    if name not in names or not 0 <= weight < 1e6:
        raise UsageError(f"--loss {text}: give NAME=WEIGHT, as {names[0]}=0.5; losses are {', '.join(names)}")
    return name, weight


def footage_of(training: Training, clips: Sequence[Path], run: int, long_side_px: int = 640) -> Footage:
    """The shots of at least `run` frames in videos and folders. Raises InputError, UsageError."""
    from stabilize.training.clip_loader import read_footage

    with progress(training.shown, "clips") as step:
        return read_footage(clips, run, training.frames, long_side_px, warn=complain, progress=step)


def run_training(training: Training, task: Task, use: str) -> None:
    """Train, write and report. `use` is the options of `stabilize run` that reach the network."""
    from stabilize.training.task import Plan
    from stabilize.training.trainer import train

    rounds = training.rounds or (None if training.minutes else ROUNDS)
    limit_s = training.minutes and 60 * training.minutes
    plan = Plan(rounds, limit_s, training.seed, training.device, training.bf16, training.int8)
    task, start = replace(task, rate=training.rate or task.rate), _start(training, task)
    with progress(training.shown, "rounds") as step:
        report = partial(step or (lambda *_: None), "train")
        log = train(task, plan, start, partial(_write, training, task), report).log
    if launched_as().rank:
        return
    if start and len(start.log) == len(log):
        complain(f"warning: {training.output}: this training had ended; give more --rounds or --minutes in all")
    _report(training, task, log, use)


def _start(training: Training, task: Task) -> Snapshot | None:
    from stabilize.training.checkpoint_file import read_snapshot, read_weights

    if training.resume:
        return read_snapshot(training.output, task.name)
    return read_weights(training.start) if training.start else None


def _report(training: Training, task: Task, log: Sequence[Entry], use: str) -> None:
    if training.as_json:
        lines = [asdict(line) for line in log]
        say_json({"output": training.output, "network": task.name, "held_out": task.figure_name, "log": lines})
        return
    say(training.output)
    if not training.quiet:
        after = f"{log[-1].held_out:.4g} after {log[-1].round} rounds ({duration(log[-1].seconds)})"
        complain(f"held-out {task.figure_name}: {log[0].held_out:.4g} at first, {after}")
        complain(f"to use it: stabilize weights import {task.name} {training.output}, then stabilize run {use}")


def _write(training: Training, task: Task, snapshot: Snapshot) -> None:
    from stabilize.training.checkpoint_file import write_snapshot

    if launched_as().rank:
        return
    write_snapshot(training.output, task.name, snapshot)
    with file_errors():
        if training.history:
            write_text(training.history, _table(snapshot.log), overwrite=True)
        if training.curve:
            write_text(training.curve, _page(task, snapshot.log), overwrite=True)


def _loss_names(log: Sequence[Entry]) -> list[str]:
    return list(dict.fromkeys(name for line in log for name in line.losses))


def _table(log: Sequence[Entry]) -> str:
    names = _loss_names(log)
    rows = [["round", "seconds", "held_out", *names]]
    for line in log:
        losses = (f"{line.losses[name]:.6g}" if name in line.losses else "" for name in names)
        rows.append([str(line.round), f"{line.seconds:.1f}", f"{line.held_out:.6g}", *losses])
    return "".join(",".join(row) + "\n" for row in rows)


def _title(network: str, rounds: int) -> str:
    return escape(f"Training of {network}: {rounds} rounds")


def _page_head(network: str, rounds: int) -> str:
    return f'<!doctype html>\n<html lang="en"><meta charset="utf-8"><title>{_title(network, rounds)}</title>'


def _page(task: Task, log: Sequence[Entry]) -> str:
    import numpy as np

    from stabilize.reporting.path_plot import STYLE, colour, plot

    curves = {f"Held-out {task.figure_name}": [(line.seconds, line.held_out) for line in log]}
    for name in _loss_names(log):
        curves[f"Loss: {name}"] = [(line.seconds, line.losses[name]) for line in log if name in line.losses]
    rounds = log[-1].round
    parts = [_page_head(task.name, rounds), f"<style>{STYLE}</style>\n<h1>{_title(task.name, rounds)}</h1>"]
    for index, (name, points) in enumerate(curves.items()):
        time_s, values = np.array(points).T
        parts.append(f"<h2>{escape(name)}</h2>{plot([(time_s, values, colour(index))])}")
    return "\n".join(parts) + "\n"
