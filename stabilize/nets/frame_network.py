"""One interface to all networks that produce images: frames of any size in, one image out, tiled if necessary."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property, partial
from threading import Lock
from typing import Literal

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional

from stabilize.core import Float32
from stabilize.nets.blocks import InYuv
from stabilize.nets.cost import Cost, allowed_bytes, memory_of, seconds_of
from stabilize.nets.devices import device_lock, device_of
from stabilize.nets.fill import difrint, fusta, ovs
from stabilize.nets.fill.neighbours import CHANNELS
from stabilize.nets.interpolation import film, flavr, rife, rrin, superslomo
from stabilize.nets.restoration import edvr, nafssr, sttn
from stabilize.nets.tiling import in_tiles, tiles_of
from stabilize.nets.weights import load, weights_for
from stabilize.nets.weights.state_dict import State
from stabilize.settings import Device

LARGE_PX = 2560 * 1080  # from this area, which 4K tiles also reach, RIFE estimates motion at half size
HALVINGS = 4  # bisections of the frame interval for a network that predicts only the midpoint
MEMORY_PROBE_PX, TIME_PROBE_PX = 128, 256  # image sizes at which a network's cost is measured
LAYER = sum(CHANNELS)


def _apply_to_stack(network: nn.Module, frames: Tensor, time: float) -> Tensor:
    return network(frames)


def _pair(network: nn.Module, frames: Tensor, time: float) -> Tensor:
    return network(*frames.unbind(1), time)


def _rife(network: nn.Module, frames: Tensor, time: float) -> Tensor:
    """Estimate the motion of large frames at half size."""
    return network(*frames.unbind(1), time, 0.5 if frames.shape[3] * frames.shape[4] >= LARGE_PX else 1.0)


def _flavr(network: flavr.Flavr, frames: Tensor, time: float) -> Tensor:
    """Return the predicted or input frame that is nearest to `time`."""
    steps = network.pictures + 1
    step = round(time * steps)
    return frames[:, 2 if step else 1] if step in {0, steps} else network(frames)[:, step - 1]


def bisect_interval(network: Callable[[Tensor], Tensor], frames: Tensor, time: float) -> Tensor:
    """Interpolate with a midpoint network by bisecting the interval, to the nearest sixteenth."""
    first, second = frames.unbind(1)
    time = round(time * 2**HALVINGS) / 2**HALVINGS
    while 0 < time < 1:
        middle = network(torch.stack([first, second], dim=1)).clamp(0, 1)
        first, second, time = (first, middle, 2 * time) if time < 0.5 else (middle, second, 2 * time - 1)
    return second if time else first


def _own_size(network: nn.Module, frames: Tensor, time: float) -> Tensor:
    return functional.adaptive_avg_pool2d(network(frames).clamp(0, 1), (frames.shape[3], frames.shape[4]))


def _difrint(network: nn.Module, frames: Tensor, time: float) -> Tensor:
    own, previous, following = frames[:, :, :3].unbind(1)
    return network(previous, following, own)


def apply_to_pairs(network: nn.Module, eyes: Tensor, time: float = 0.5) -> Tensor:
    """Apply a stereo network to each of the pairs (b, 2, 3, h, w), and return (2 b, 3, h', w')."""
    return torch.cat([network(pair) for pair in eyes])


def _from_checkpoint(build: Callable[[State], nn.Module]) -> Callable[..., nn.Module]:
    """Wrap a builder to take a checkpoint's name. The keys show whether the network was trained in YUV."""

    def built(name: str, load: Callable[..., State] = load) -> nn.Module:
        state = load(name)
        inner = {key.removeprefix("yuv."): tensor for key, tensor in state.items() if key.startswith("yuv.")}
        return InYuv(build(inner)) if inner else build(state)

    return built


def _superslomo(name: str, load: Callable[..., State] = load) -> nn.Module:
    return superslomo.superslomo(load(name, "state_dictFC"), load(name, "state_dictAT"))


@dataclass(frozen=True, slots=True)
class Kind:
    """How to build and call a network, following its authors."""

    job: Literal["fill", "between", "restore", "stereo"]
    build: Callable[..., nn.Module]
    """Builds the network from the name of a checkpoint and, optionally, a replacement for `weights.load`."""
    frames: int
    """Number of input frames."""
    multiple: int
    """Both frame dimensions must be multiples of this, in px."""
    apply: Callable[..., Tensor] = _apply_to_stack
    """apply(network, frames (b, n, c, h, w), time) returns the image (b, 3, h, w)."""
    channels: int = 3
    beyond: Literal["constant", "replicate"] = "replicate"
    """Padding mode for other frame sizes: black or the replicated edge."""


KINDS: dict[str, Kind] = {
    "difrint": Kind("fill", _from_checkpoint(difrint.difrint), 3, difrint.MULTIPLE, _difrint),
    "difrint-small": Kind("fill", _from_checkpoint(difrint.small_difrint), 3, difrint.MULTIPLE, channels=LAYER),
    "fusta": Kind("fill", _from_checkpoint(fusta.fusta), 11, fusta.MULTIPLE, lambda net, x, _: net.of_layers(x), LAYER),
    "fusta-small": Kind("fill", _from_checkpoint(fusta.small_fusta), 7, fusta.MULTIPLE, channels=LAYER),
    "ovs": Kind("fill", _from_checkpoint(ovs.ovs), 7, ovs.MULTIPLE, channels=LAYER),
    "film": Kind("between", _from_checkpoint(film.film), 2, film.MULTIPLE, bisect_interval),
    "flavr": Kind("between", _from_checkpoint(flavr.flavr), flavr.FRAMES, flavr.MULTIPLE, _flavr),
    "rife": Kind("between", _from_checkpoint(rife.rife), 2, rife.MULTIPLE, _rife, beyond="constant"),
    "rrin": Kind("between", _from_checkpoint(rrin.rrin), 2, rrin.MULTIPLE, _pair),
    "superslomo": Kind("between", _superslomo, 2, superslomo.MULTIPLE, _pair),
    "edvr": Kind("restore", _from_checkpoint(edvr.edvr), 5, edvr.MULTIPLE, _own_size),
    "sttn": Kind("restore", _from_checkpoint(sttn.sttn), sttn.FRAMES, sttn.MULTIPLE),
    "nafssr": Kind("stereo", _from_checkpoint(nafssr.nafssr), 2, 1, apply_to_pairs),
}


class FrameNetwork:
    """A network on its device."""

    def __init__(self, kind: Kind, network: nn.Module, device: Device = "cpu") -> None:
        self.kind, self._device = kind, device_of(device)
        self._lock = Lock()  # one frame at a time: each takes all cores
        with device_lock(self._device):
            self.network, self._allowed_bytes = network.to(self._device), allowed_bytes(self._device)

    def __call__(self, frames: Float32, time: float = 0.5) -> Float32:
        """Map frames (n, h, w, c), from 0 to 1, to an image (h, w, 3) or a stereo pair (h, w, 6).

        For interpolation, the middle two frames are at times 0 and 1.
        """
        with self._lock:
            return in_tiles(frames, partial(self._picture, time=time), self._tile_area_px)

    def of_batch(self, frames: Tensor, time: float = 0.5) -> Tensor:
        """Run the network on a batch (b, n, c, h, w) without tiling."""
        below, right = (-side % self.kind.multiple for side in frames.shape[3:])
        padded = functional.pad(frames.flatten(0, 1), (0, right, 0, below), self.kind.beyond)
        made = self.kind.apply(self.network, padded.unflatten(0, frames.shape[:2]), time)
        return made[..., : made.shape[2] - below, : made.shape[3] - right].clamp(0, 1)

    def cost(self, size: tuple[int, int], time: float = 0.5) -> Cost:
        """Estimate the time and memory for one frame of `size` (width, height)."""
        tiles, multiple = tiles_of(size[1], size[0], self._tile_area_px), self.kind.multiple
        sides = np.array([[part.stop - part.start for part in tile] for tile in tiles])
        areas = (sides + -sides % multiple).prod(axis=1)
        seconds_per_px = seconds_of(self._probe(TIME_PROBE_PX, time)) / TIME_PROBE_PX**2
        weights_bytes = sum(tensor.nbytes for tensor in self.network.parameters())
        return Cost(seconds_per_px * areas.sum(), self.bytes_per_px * areas.max() + weights_bytes, len(tiles))

    @cached_property
    def bytes_per_px(self) -> float:
        """Peak memory per pixel of a tile."""
        return memory_of(self._probe(MEMORY_PROBE_PX, 0.5)) / MEMORY_PROBE_PX**2

    @property
    def _tile_area_px(self) -> int:
        return int(self._allowed_bytes / self.bytes_per_px)

    def _probe(self, side_px: int, time: float) -> Callable[[], Float32]:
        shape = self.kind.frames, side_px, side_px, self.kind.channels
        return partial(self._picture, np.full(shape, 0.5, np.float32), time)

    def _picture(self, frames: Float32, time: float) -> Float32:
        with device_lock(self._device), torch.inference_mode():
            made = self.of_batch(torch.from_numpy(frames).to(self._device).permute(0, 3, 1, 2)[None], time)
            if self.kind.job == "stereo":
                made = functional.interpolate(made, frames.shape[1:3], mode="area")
            return np.ascontiguousarray(made.flatten(0, 1).permute(1, 2, 0).cpu().numpy())


def load_frame_network(name: str, device: Device = "cpu") -> FrameNetwork:
    """Load a network. Raises UsageError for missing weights or a missing device, InputError for damaged weights."""
    return FrameNetwork(KINDS[name], KINDS[name].build(weights_for(name)), device)
