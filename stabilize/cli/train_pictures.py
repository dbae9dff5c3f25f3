"""The commands `train fill`, `train between` and `train restore`: weights of the networks that make pictures."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from localfiles.terminal import complain
from stabilize.cli.help import Command, examples
from stabilize.cli.training import Training, footage_of, loss_weights, run_training, with_training_options
from stabilize.errors import InputError, UsageError

if TYPE_CHECKING:
    from stabilize.training.datasets import PictureSet
    from stabilize.training.frame_examples import Draw
    from stabilize.training.frame_tasks import Losses

FRAMES_MIN = 3  # of a scene
NEIGHBOURS = 3  # of a frame in an example to fill, at most
WIDTH_MULTIPLE, PATCH_MULTIPLE = 8, 32
# For each command: what its networks do, those that it trains, and the option of `run` that takes their name.
JOBS = {
    "fill": (
        "makes what lies beyond a frame's edge",
        ("ovs", "fusta-small", "difrint-small"),
        "--border fill --fill-net",
    ),
    "between": ("makes the pictures between frames", ("film",), "--slow 4 --between"),
    "restore": ("sharpens what shake has blurred and the crop has enlarged", ("sttn", "nafssr"), "--restore"),
}
OWN_WEIGHTS = {"film": "film-own", "nafssr": "nafssr-own"}  # they do not replace the published ones
_option = partial(typer.Option, show_default=False)
Data = Annotated[
    list[Path],
    typer.Argument(
        metavar="DATA...",
        help="Videos, folders of them, or folders laid out like Vimeo-90k, GoPro, REDS or Flickr1024.",
        show_default=False,
    ),
]
Net = Annotated[str | None, _option("--net", metavar="NAME", help="The network (default: the first named above).")]
Width = Annotated[int | None, _option("--width", min=8, max=256, help="Its channels (default: few, for a CPU).")]
Yuv = Annotated[bool, typer.Option("--yuv/--rgb", help="The colours in which it works.")]
Shuffle = Annotated[
    bool | None, _option("--pixel-shuffle/--no-pixel-shuffle", help="How it enlarges features (default: by network).")
]
Examples = Annotated[int, typer.Option("--batch", min=1, max=256, help="Examples in a round.")]
Patch = Annotated[int | None, _option("--patch", min=32, max=1024, help="Their side in pixels (default: by network).")]
Features = Annotated[
    Path | None, _option("--features", metavar="FILE", help="A VGG or ResNet, for the losses perceptual and gram.")
]
Teacher = Annotated[
    str | None,
    _option("--teacher", metavar="NAME", help="A network whose weights are here, for the loss distillation."),
]


def register(app: typer.Typer) -> None:
    """Add the commands to `train`."""
    for job, (purpose, names, _) in JOBS.items():
        shown = examples(
            f"stabilize train {job} clips -o mine.pth --minutes 10",
            f"stabilize train {job} vimeo_septuplet -o mine.pth --loss census=0.1",
        )
        text = f"Train a network that {purpose}: {', '.join(names)}."
        app.command(job, cls=Command, help=text, epilog=shown)(with_training_options(_command(job)))


def _command(job: str) -> Callable[..., None]:
    _, names, use = JOBS[job]

    def command(
        *,
        training: Training,
        data: Data,
        net: Net = None,
        width: Width = None,
        yuv: Yuv = False,
        shuffle: Shuffle = None,
        batch: Examples = 4,
        patch: Patch = None,
        features: Features = None,
        teacher: Teacher = None,
    ) -> None:
        from stabilize.training.frame_tasks import picture_task, untrained

        name = net or names[0]
        if name not in names:
            raise UsageError(f"--net {name}: `train {job}` trains {', '.join(names)}")
        _check_sizes(name, width, patch)
        network, losses = untrained(name, width, shuffle, yuv), _losses(training, name, features, teacher)
        scenes = _scenes(training, data, stereo=name == "nafssr")
        task = picture_task(name, network, scenes, _draw(name), losses, batch=batch, side_px=patch)
        eyes = "--stereo sbs " if name == "nafssr" else ""
        run_training(training, replace(task, name=OWN_WEIGHTS.get(name, name)), f"{eyes}{use} {name}")

    return command


def _check_sizes(name: str, width: int | None, patch: int | None) -> None:
    from stabilize.nets.frame_network import KINDS

    sizes = ("--width", width, WIDTH_MULTIPLE), ("--patch", patch, max(PATCH_MULTIPLE, KINDS[name].multiple))
    for option, size, multiple in sizes:
        if size and size % multiple:
            raise UsageError(f"{option} {size}: give a multiple of {multiple}")


def _losses(training: Training, name: str, features: Path | None, teacher: str | None) -> Losses:
    from stabilize.nets.frame_network import KINDS
    from stabilize.training.frame_tasks import LOSSES, Losses, teacher_of
    from stabilize.training.perceptual import Classifier

    defaults = dict.fromkeys(LOSSES, 0.0) | {"charbonnier": 1.0, "distillation": 1.0 if teacher else 0.0}
    if KINDS[name].job == "fill":
        defaults["rms"] = 1.0  # few large errors, a thing in the wrong place, are what is seen
    if features:
        defaults |= {"perceptual": 0.05, "gram": 0.05}  # then each is of the order of the first
    classifier = Classifier(features) if features else None
    return Losses(loss_weights(training, defaults), classifier, teacher_of(name, teacher) if teacher else None)


def _scenes(training: Training, data: list[Path], stereo: bool) -> PictureSet:
    """Of all sets and clips together."""
    from stabilize.training.datasets import PictureSet, Scene, picture_set

    found = {source: picture_set(source) for source in data}
    for source, one in found.items():
        _check_set(source, one, stereo)
        if one and training.shown:
            complain(f"{source}: {one.layout}, {len(one.taught)} scenes to learn from, {len(one.held_out)} held out")
    taught = [scene for one in found.values() if one for scene in one.taught]
    held_out = [scene for one in found.values() if one for scene in one.held_out]
    if clips := [source for source, one in found.items() if one is None]:
        footage = footage_of(training, clips, FRAMES_MIN)
        taught += map(Scene, footage.taught)
        held_out += map(Scene, footage.held_out)
    return PictureSet("all", taught, held_out)


def _check_set(source: Path, found: PictureSet | None, stereo: bool) -> None:
    has_pairs = found is not None and found.taught[0].stereo
    if stereo and not has_pairs:
        raise UsageError(f"{source}: nafssr learns from stereo pairs: give a folder of 001_L.png, 001_R.png and so on")
    if has_pairs and not stereo:
        raise UsageError(f"{source}: has stereo pairs, not frames: they are for `train restore --net nafssr`")
    if found and not stereo and min(len(scene.sharp) for scene in (*found.taught, *found.held_out)) < FRAMES_MIN:
        raise InputError(f"{source}: has a scene of fewer than {FRAMES_MIN} frames: take it out")


def _draw(name: str) -> Draw:
    from stabilize.nets.frame_network import KINDS
    from stabilize.rendering.neighbour_flow import with_flow
    from stabilize.training.frame_examples import between_example, fill_example, restore_example, stereo_example

    kind = KINDS[name]
    if kind.job == "fill":
        return partial(fill_example, neighbours=min(NEIGHBOURS, kind.frames - 1), with_flow=with_flow)
    return {"between": between_example, "restore": restore_example, "stereo": stereo_example}[kind.job]
