"""Build the `Task` of each trainable network from a job: read its data and choose its losses."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from stabilize.errors import InputError, UsageError
from stabilize.fusion.sync.recordings import load_orientations
from stabilize.nets.flow import multigrid, pwc_small
from stabilize.nets.frame_network import KINDS
from stabilize.nets.path.dvs import is_narrow
from stabilize.nets.path.xu2018 import LONG_SIDE_PX as XU2018_SIDE_PX
from stabilize.nets.path.xu2018 import has_regressor
from stabilize.nets.path.yu2020 import WINDOW
from stabilize.nets.weights import weights_name
from stabilize.nets.weights.state_dict import State
from stabilize.runtime.progress import StageProgress
from stabilize.training import cameras, dvs, dvs_narrow, flow, frame_examples, frame_tasks, meshes, xu2018, yu2020
from stabilize.training.checkpoint_file import read_weights
from stabilize.training.clip_loader import read_footage
from stabilize.training.datasets import ImageDataset, Scene, find_dataset
from stabilize.training.fill_recipe import fill_recipe
from stabilize.training.job import Say, TrainingJob
from stabilize.training.patches import Draw
from stabilize.training.perceptual import Classifier
from stabilize.training.shots import Footage
from stabilize.training.task import Task

LONG_SIDE_PX = 640  # clips are downscaled to this size, unless the network has its own
SCENE_FRAMES_MIN = 3
WIDTH_MULTIPLE, PATCH_MULTIPLE = 8, 32
MOTION_RECIPES: dict[str, tuple[Callable[..., Task], Mapping[str, float], int, int]] = {
    **{net: (partial(flow.flow_task, net), flow.LOSS_WEIGHTS, 2, LONG_SIDE_PX) for net in flow.NETWORKS},
    "multigrid": (meshes.mesh_task, meshes.LOSS_WEIGHTS, 2, multigrid.LONG_SIDE_PX),
    "xu2018": (xu2018.xu2018_task, xu2018.LOSS_WEIGHTS, 1, XU2018_SIDE_PX),
    "yu2020": (yu2020.warp_task, yu2020.LOSS_WEIGHTS, WINDOW + 1, 2 * yu2020.FLOW_SIDE_PX),
}
"""Network -> task factory, default loss weights, shortest usable shot in frames, and long side of the frames in px."""
LAYOUTS = {"pwc-small": pwc_small.layout_of, "multigrid": multigrid.layout_of}  # a checkpoint keeps its layout


def build_task(job: TrainingJob, warn: Say, note: Say, progress: StageProgress | None) -> Task:
    """Return the task of `job.net`. Initial or resumed weights decide the network's layout.

    Raises UsageError for options that do not fit it, and InputError for unusable data.
    """
    if job.net not in (known := ("dvs", *MOTION_RECIPES, *frame_tasks.STUDENTS)):
        raise UsageError(f"{job.net!r} cannot be trained; choose one of {', '.join(known)}")
    if job.net != "dvs" and job.logs:
        raise UsageError(f"--logs is for --net dvs; {job.net} is trained on clips")
    read = partial(read_footage, frames=job.frames, long_side_px=LONG_SIDE_PX, warn=warn, progress=progress)
    start = read_weights(file).weights if (file := job.output if job.resume else job.init) else None
    if job.net in frame_tasks.STUDENTS:
        return _frame_task(job, start, read, note)
    if job.net == "dvs":
        return _dvs_task(job, start, warn)
    make_task, defaults, run, long_side_px = MOTION_RECIPES[job.net]
    if job.net == "xu2018" and start:
        make_task = partial(make_task, regressor=has_regressor(start))
    weights = job.loss_weights(defaults)
    task = make_task(read(job.data, run, long_side_px=long_side_px) if job.data else None, weights)
    return replace(task, network=LAYOUTS[job.net](start)) if start and job.net in LAYOUTS else task


def _dvs_task(job: TrainingJob, start: State | None, warn: Say) -> Task:
    """Train the narrow network, unless the initial weights or the names of the losses are of the published layout."""
    if job.data:
        raise UsageError("dvs is trained on gyro logs (--logs), not on clips; for clips, use --net xu2018 or yu2020")
    narrow = is_narrow(start) if start else not job.loss.keys() & dvs.LOSS_WEIGHTS.keys()
    weights = job.loss_weights(dvs_narrow.LOSS_WEIGHTS if narrow else dvs.LOSS_WEIGHTS)
    recordings = load_orientations(job.logs, cameras.STEP_S, dvs.RECORDING_STEPS, warn) if job.logs else []
    return (dvs_narrow.narrow_task if narrow else dvs.dvs_task)(cameras.camera_maker(recordings), weights)


def _frame_task(job: TrainingJob, start: State | None, read: Callable[..., Footage], note: Say) -> Task:
    kind = KINDS[job.net]
    patch_multiple = max(PATCH_MULTIPLE, kind.multiple)
    sizes = ("--channels", job.channels, WIDTH_MULTIPLE), ("--patch-size", job.patch_size, patch_multiple)
    for option, size, multiple in sizes:
        if size and size % multiple:
            raise UsageError(f"{option} {size}: give a multiple of {multiple}")
    network = frame_tasks.network_factory(job.net, job.channels, job.shuffle, job.yuv, start=start)
    fill = fill_recipe(job.net, start) if kind.job == "fill" else None
    losses = _frame_losses(job, fill.losses if fill else {})
    if fill and losses.teacher:
        losses = replace(losses, teacher=fill.adapt(losses.teacher))
    draws: dict[str, Draw] = {
        "between": partial(frame_examples.between_example, reach=KINDS[job.teacher or job.net].frames // 2),
        "restore": frame_examples.restore_example,
        "stereo": frame_examples.stereo_example,
    }
    scenes, draw = _read_scenes(job, read, note), fill.draw if fill else draws[kind.job]
    task = frame_tasks.frame_task(job.net, network, scenes, draw, losses, batch=job.batch_size, side_px=job.patch_size)
    return replace(task, name=weights_name(job.net))


def _frame_losses(job: TrainingJob, own: Mapping[str, float]) -> frame_tasks.Losses:
    defaults = dict.fromkeys(frame_tasks.LOSSES, 0.0) | {"charbonnier": 1.0, "distillation": float(bool(job.teacher))}
    defaults |= own
    if job.features:
        defaults |= {"perceptual": 0.05, "gram": 0.05}  # brings each to the magnitude of the Charbonnier loss
    if flow_loss := frame_tasks.STUDENTS[job.net].flow_loss:
        defaults["flow"] = flow_loss.weight
    classifier, weights = Classifier(job.features) if job.features else None, job.loss_weights(defaults)
    teacher = frame_tasks.teacher_of(job.net, job.teacher) if job.teacher else None
    return frame_tasks.Losses(weights, classifier, teacher)


def _read_scenes(job: TrainingJob, read: Callable[..., Footage], note: Say) -> ImageDataset:
    """Merge the scenes of all datasets and clips."""
    if not job.data:
        raise UsageError(f"{job.net} needs training data: give videos or a dataset")
    found = {source: find_dataset(source) for source in job.data}
    train: list[Scene] = []
    held_out: list[Scene] = []
    for source, one in found.items():
        _check_dataset(source, one, stereo=KINDS[job.net].job == "stereo")
        if one:
            note(f"{source}: {one.layout}, {len(one.train)} training scenes, {len(one.held_out)} held out")
            train += one.train
            held_out += one.held_out
    if clips := [source for source, one in found.items() if one is None]:
        footage = read(clips, SCENE_FRAMES_MIN)
        train += map(Scene, footage.train)
        held_out += map(Scene, footage.held_out)
    return ImageDataset("all", train, held_out)


def _check_dataset(source: Path, found: ImageDataset | None, stereo: bool) -> None:
    has_pairs = found is not None and found.train[0].stereo
    if stereo and not has_pairs:
        raise UsageError(f"{source}: nafssr needs stereo pairs: give a folder of 001_L.png, 001_R.png and so on")
    if has_pairs and not stereo:
        raise UsageError(f"{source}: contains stereo pairs, not video frames: use it with `train restore --net nafssr`")
    if found and not stereo and min(len(one.sharp) for one in (*found.train, *found.held_out)) < SCENE_FRAMES_MIN:
        raise InputError(f"{source}: has a scene of fewer than {SCENE_FRAMES_MIN} frames: remove it")
