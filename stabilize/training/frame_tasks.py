"""The training tasks of the fill, interpolation and restoration networks."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.errors import UsageError
from stabilize.nets.blocks import InYuv, zeroed
from stabilize.nets.fill.difrint import SmallDifrint
from stabilize.nets.fill.fusta import SmallFusta
from stabilize.nets.fill.ovs import EARLIER_WIDTH, Ovs, TwoBandOvs, is_earlier
from stabilize.nets.frame_network import KINDS, FrameNetwork, Kind, apply_to_pairs, load_frame_network
from stabilize.nets.interpolation.film import PUBLISHED_WIDTH, Film, SmallFilm, is_small
from stabilize.nets.restoration.nafssr import Nafssr
from stabilize.nets.restoration.sttn import Sttn
from stabilize.nets.weights.state_dict import State
from stabilize.training.datasets import ImageDataset, Scene
from stabilize.training.fill_losses import gradient_energy_loss, log_mse_loss
from stabilize.training.flow_losses import FlowLoss, flow_magnitude_loss, pyramid_warp_loss
from stabilize.training.frame_examples import STEREO_FACTOR
from stabilize.training.patches import Draw
from stabilize.training.perceptual import Classifier, gram, laplacian, perceptual
from stabilize.training.photometric import census, charbonnier, masked_mean
from stabilize.training.task import HELD_OUT_SEED, Batch, Task

HELD_OUT_BATCHES = 16
LOSSES = ("charbonnier", "rms", "log_mse", "census", "laplacian", "gradient", "perceptual", "gram", "distillation")


@dataclass(frozen=True, slots=True)
class Student:
    """A trainable network, with default sizes that give a useful result in minutes on a CPU."""

    build: Callable[..., nn.Module]
    """build(width), or build(width, shuffle)."""
    width: int
    shuffle: bool | None = None
    """Whether it upsamples by pixel shuffle; None if it has no such option."""
    rate: float = 2e-3
    side_px: int = 64
    flow_loss: FlowLoss | None = None
    """The loss named "flow", if the network has one."""


def _film(width: int, shuffle: bool) -> nn.Module:
    return (Film if width >= PUBLISHED_WIDTH else SmallFilm)(width, shuffle)


def _nafssr(width: int) -> nn.Module:
    network = Nafssr(width, width // 3, STEREO_FACTOR)  # 48 channels and 16 blocks are the smallest published
    zeroed(network.up)
    return network


STUDENTS = {
    "ovs": Student(TwoBandOvs, 32, False, rate=1.5e-3, side_px=96),
    "difrint-small": Student(SmallDifrint, 8),
    "fusta-small": Student(SmallFusta, 8, rate=4e-3, side_px=32),
    "film": Student(_film, 16, False, 1.5e-3, 128, FlowLoss("predict_flow", pyramid_warp_loss, 0.25)),
    "sttn": Student(Sttn, 32, True, 1e-3, 96, FlowLoss("flow", flow_magnitude_loss, 1e-4)),
    "nafssr": Student(_nafssr, 16),
}


def network_factory(
    name: str, width: int | None, shuffle: bool | None, yuv: bool, *, start: State | None = None
) -> Callable[[], nn.Module]:
    """Return a constructor of the network; None selects a default. Raises UsageError for an unsupported option.

    `start` holds the weights that training continues, which may be of a narrow FILM in the published layout, or
    of the earlier OVS.
    """
    student = Student(Film, 8, False) if name == "film" and start and not is_small(start) else STUDENTS[name]
    if name == "ovs" and start and is_earlier(start):
        student = Student(Ovs, EARLIER_WIDTH, False)
    if shuffle is not None and student.shuffle is None:
        able = ", ".join(other for other, one in STUDENTS.items() if one.shuffle is not None)
        raise UsageError(f"{name} has fixed upsampling: --pixel-shuffle and --no-pixel-shuffle are for {able}")
    if yuv and KINDS[name].job == "stereo":
        raise UsageError(f"{name} supports only RGB: remove --yuv")
    choices = () if student.shuffle is None else (student.shuffle if shuffle is None else shuffle,)
    build = partial(student.build, width or student.width, *choices)
    return (lambda: InYuv(build())) if yuv else build


def teacher_of(name: str, teacher: str) -> FrameNetwork:
    """Load a teacher for the network `name`. Raises UsageError if it has another job or no installed weights."""
    able = [other for other, kind in KINDS.items() if kind.job == KINDS[name].job]
    if teacher not in able:
        raise UsageError(f"--teacher {teacher}: {name} can be distilled from {', '.join(able)}")
    return load_frame_network(teacher)


@dataclass(frozen=True, slots=True)
class Losses:
    """The weighted image losses, with the networks that some of them need."""

    weights: Mapping[str, float]
    classifier: Classifier | None = None
    teacher: FrameNetwork | None = None

    def __post_init__(self) -> None:
        if self.classifier is None and (self.weights["perceptual"] or self.weights["gram"]):
            raise UsageError("the perceptual and gram losses need --features FILE: the weights of a VGG or a ResNet")
        if self.teacher is None and self.weights["distillation"]:
            raise UsageError("the distillation loss needs --teacher NAME: a network with installed weights")

    def __call__(self, made: Tensor, batch: Batch) -> dict[str, Tensor]:
        """Return the unweighted losses of the predicted images by name, skipping costly ones that are off."""
        given, true, counts = batch
        made = torch.lerp(true, made.float(), counts)
        losses = {"charbonnier": charbonnier(made, true, counts), "rms": _rms(made, true, counts)}
        if self.weights["census"]:
            losses["census"] = census(made, true, counts)
        if self.weights["laplacian"]:
            losses["laplacian"] = laplacian(made, true)
        if self.weights["log_mse"]:
            losses["log_mse"] = log_mse_loss(made, true, counts)
        if self.weights["gradient"]:
            losses["gradient"] = gradient_energy_loss(made, true, counts)
        if self.classifier:
            features = self.classifier(made), self.classifier(true)
            losses |= {"perceptual": perceptual(*features), "gram": gram(*features)}
        if self.teacher:
            self.teacher.network.to(given.device)
            with torch.no_grad(), torch.autocast(given.device.type, enabled=False):
                distilled = self.teacher.of_batch(_select_frames(self.teacher.kind, given))
            same_size = functional.interpolate(distilled, true.shape[2:], mode="area")
            losses["distillation"] = charbonnier(made, same_size, counts)
        return losses


def frame_task(
    name: str,
    network: Callable[[], nn.Module],
    scenes: ImageDataset,
    draw: Draw,
    losses: Losses,
    *,
    batch: int,
    side_px: int | None = None,
) -> Task:
    """Return a task with `batch` square patches per step. Raises InputError for unreadable images."""
    kind, student = KINDS[name], STUDENTS[name]
    drawn = partial(_batch, draw=draw, count=batch, side_px=side_px or student.side_px)
    rng = np.random.default_rng(HELD_OUT_SEED)

    def made(network: nn.Module, given: Tensor) -> Tensor:
        return apply_to_pairs(network, given) if kind.job == "stereo" else network(_select_frames(kind, given))

    def all_losses(network: nn.Module, batch: Batch) -> dict[str, Tensor]:
        if not (student.flow_loss and losses.weights.get("flow")):
            return losses(made(network, batch[0]), batch)
        with student.flow_loss.record(network) as flows:
            found = losses(made(network, batch[0]), batch)
        return found | {"flow": student.flow_loss.compute(flows[0], _select_frames(kind, batch[0]))}

    def val_metric(network: nn.Module, batch: Batch) -> Tensor:
        given, true, counts = batch
        return 255 * _rms(made(network, given).clamp(0, 1), true, counts)

    return Task(
        name=name,
        network=network,
        batch=partial(drawn, scenes.train),
        losses=all_losses,
        weights=losses.weights,
        held_out=tuple(drawn(scenes.held_out, rng) for _ in range(HELD_OUT_BATCHES)),
        val_metric=val_metric,
        val_metric_name="RMS error, levels of 255",
        learning_rate=student.rate,
        psnr_peak=255,
    )


def _rms(made: Tensor, true: Tensor, counts: Tensor) -> Tensor:
    return (masked_mean((made - true).square(), counts) + 1e-12).sqrt()


def _select_frames(kind: Kind, given: Tensor) -> Tensor:
    """Select the nearest frames of the examples (b, n, c, h, w), as many as the network takes."""
    first = (given.shape[1] - kind.frames) // 2 if kind.job == "between" else 0
    return given[:, first : first + kind.frames]


def _batch(scenes: Sequence[Scene], rng: np.random.Generator, *, draw: Draw, count: int, side_px: int) -> Batch:
    """Draw the input (b, n, c, h, w), the ground truth (b', 3, h', w') and the loss mask (b', 1, h', w')."""
    examples = [draw(scenes[index], rng, side_px) for index in rng.integers(len(scenes), size=count).tolist()]
    everywhere = np.ones((side_px, side_px), np.float32)
    counts = np.stack([everywhere if one.counts is None else one.counts for one in examples for _ in one.true])
    given, true = np.stack([one.given for one in examples]), np.concatenate([one.true for one in examples])
    return tuple(torch.from_numpy(part).movedim(-1, -3).contiguous() for part in (given, true, counts[..., None]))
