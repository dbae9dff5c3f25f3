"""`--fill-net`: what the frame does not show of its output picture is made by a network, from the frames around it.

The frame itself, where the path places it, stays as sharp as it is. The networks see smaller pictures, in RGB.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from threading import Lock

import cv2
import numpy as np

from localfiles.old_names import keep_old_names
from stabilize.core import Float32, StablePath
from stabilize.nets.devices import device_of
from stabilize.nets.weights import load, weights_for
from stabilize.rendering.compose import Composer
from stabilize.rendering.fill.detail import DetailSource, add_detail
from stabilize.rendering.fill.layers import node_grid, on_grid, place
from stabilize.rendering.fill.neighbours import NEW_SHARE_MIN, Candidate, candidates, most_useful
from stabilize.rendering.fill.residual_flow import with_flow
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.network_view import NetworkView, run_network
from stabilize.rendering.frames.rgb import frame_to_rgb, rgb_to_frame, signal_levels
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.tiles import corners_px, warp_and_blend
from stabilize.settings import Device, FillNet
from stabilize.video.frame import Frame

LONG_SIDE_PX = 640  # of the frames that a network is given, about what they were taught on
MULTIPLE = 8  # px, of which their sides are for FuSta
STILL_MISSING = 0.2  # of a place that a neighbour shows: once all is shown, second views are chosen
FEATHER_PX = 8.0  # over which a network's picture fades where its frames end
FUSED_STEPS = range(-20, 21, 4)  # frames from a frame to those that FuSta fuses, as its authors have it


@dataclass(frozen=True, slots=True)
class Filled:
    """A network's output, with the neighbours that supply its detail in a frame above the network's size."""

    picture: Float32
    sources: Sequence[DetailSource] = ()


Complete = Callable[[NetworkView], Float32 | Filled]
"""complete(view): the whole output picture (h, w, 3)."""


def with_network(composer: Composer, name: FillNet, device: Device) -> Composer:
    """The same composer; around the frame itself, the network's picture is shown."""
    multiple = MULTIPLE if name == "fusta" else 1  # the others pad: scaling by a little only blurs
    return completed(composer, NETWORKS[name](device), multiple)


def completed(composer: Composer, complete: Complete, multiple: int = 1) -> Composer:
    """The same with any picture, made of frames whose sides are multiples of so many pixels."""
    alone = Lock()  # one frame at a time: each takes all cores, and much memory

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
        weights = composer.fill(window, slot, path, out, warp)
        if weights is not None:
            frame = window.centre.frame
            levels, size = signal_levels(frame), looked_at(frame.size, multiple)
            picture = frame_to_rgb(out, levels, _with_margin(size, frame.size, out.size, multiple))
            with alone:
                result = complete(NetworkView(window, slot, path, levels, size, picture))
            filled = result if isinstance(result, Filled) else Filled(result)
            made, border = rgb_to_frame(filled.picture, levels, out), 1 - weights[..., 0]
            warp_and_blend(made, corners_px(made.size), border, out, warp)
            if filled.sources and size != frame.size:
                add_detail(filled.sources, made.size, border, out, warp)
        return weights

    return replace(composer, fill=fill)


def looked_at(size: tuple[int, int], multiple: int = 1) -> tuple[int, int]:
    """The (width, height) at which a network sees frames of a size."""
    scale = min(1.0, LONG_SIDE_PX / max(size))
    width, height = (multiple * max(2, round(side * scale / multiple)) for side in size)
    return width, height


def _with_margin(size: tuple[int, int], frame: tuple[int, int], out: tuple[int, int], multiple: int) -> tuple[int, int]:
    """The size of the output where frames are of a smaller `size`."""
    steps = (round((b - a) / 2 * n / a / multiple) for n, a, b in zip(size, frame, out, strict=True))
    width, height = (n + 2 * multiple * step for n, step in zip(size, steps, strict=True))
    return width, height


def _neighbours(view: NetworkView) -> tuple[list[Candidate], Float32]:
    """Those that may fill something, and (rows, cols) 1 where the frame itself shows nothing."""
    centre = view.window.centre
    own = place(centre, view.path.field(centre.index, view.slot.time_s), node_grid(view.picture.shape[1::-1]))
    return candidates(view.window, view.slot, view.path, own), 1 - own.seen


def _best_neighbours(view: NetworkView, count: int) -> list[SourceFrame]:
    """At most so many, which together show most of what is missing; the nearest first."""
    neighbours, missing = _neighbours(view)
    least = NEW_SHARE_MIN * float(missing.mean())
    chosen: list[SourceFrame] = []
    while neighbours and len(chosen) < count and (best := most_useful(neighbours, missing, least)):
        neighbours.remove(best)
        chosen.append(best.source)
        missing = missing * (1 - (1 - STILL_MISSING) * on_grid(best.seen[..., None], missing.shape)[..., 0])
    return sorted(chosen, key=lambda source: abs(source.index - view.window.centre.index))


def from_layers(network: Callable[[Float32], Float32], neighbours: int, view: NetworkView) -> Float32:
    """The output by a network that takes a frame and its neighbours with their flow; as it is where these end."""
    if not (chosen := _best_neighbours(view, neighbours)):
        return view.picture
    chosen *= 2 if len(chosen) == 1 else 1  # DIFRINT takes two
    layers = _layers(view, chosen, chained=False)
    return _feathered(network(layers), layers, view)


def from_blend(blend: Callable[[Float32], Sequence[Float32]], neighbours: int, view: NetworkView) -> Filled:
    """Fill like `from_layers` with `nets.fill.ovs.blend_layers`, which also says where the detail comes from."""
    if not (chosen := _best_neighbours(view, neighbours)):
        return Filled(view.picture)
    layers = _layers(view, chosen, chained=True)
    picture, flows, weights = blend(layers)
    fields = [view.path.field(source.index, view.slot.time_s) for source in chosen]
    return Filled(_feathered(picture, layers, view), list(map(DetailSource, chosen, fields, flows, weights)))


def _layers(view: NetworkView, chosen: Sequence[SourceFrame], chained: bool) -> Float32:
    centre = view.window.centre
    views = np.stack([view.shown(source) for source in (centre, *chosen)])
    return with_flow(views, [source.index - centre.index for source in chosen], chained=chained)


def _feathered(made: Float32, layers: Float32, view: NetworkView) -> Float32:
    """Fade a network's output into the default fill where its layers end."""
    inside_px = cv2.distanceTransform(layers[..., 3].max(axis=0).astype(np.uint8), cv2.DIST_L2, 3)
    share = (inside_px.clip(0, FEATHER_PX) / FEATHER_PX)[..., None]
    return np.asarray(view.picture + share * (made - view.picture), np.float32)


def _small(name: FillNet, device: Device) -> Complete:
    from stabilize.nets.fill.ovs import blend_layers, is_two_band
    from stabilize.nets.frame_network import load_frame_network

    network = load_frame_network(name, device)
    if is_two_band(network.network):
        return partial(from_blend, partial(blend_layers, network.network), network.kind.frames - 1)
    return partial(from_layers, network, network.kind.frames - 1)


def _difrint(device: Device) -> Complete:
    """Interpolated between a frame before and one after, of those that show most of what is missing.

    Where they show nothing, the output without a network stands in, as do earlier results in the authors' iterations.
    """
    from stabilize.nets.frame_network import load_frame_network

    network = load_frame_network("difrint", device)

    def complete(view: NetworkView) -> Float32:
        neighbours, missing = _neighbours(view)
        sides: tuple[list[Candidate], list[Candidate]] = [], []
        for one in neighbours:
            sides[one.source.index > view.window.centre.index].append(one)
        best = [most_useful(side, missing, 0.0) if side else None for side in sides]
        around = [view.picture if one is None else view.with_frame(one.source) for one in best]
        return network(np.stack([view.picture, *around]))

    return complete


def _fusta(device: Device) -> Complete:
    """Fused from frames around, which flow brings to the frame itself, and the path to the output."""
    from stabilize.nets.fill.fusta import fusta
    from stabilize.nets.flow.estimator import FlowEstimator

    network, flow = fusta(load(weights_for("fusta"))).to(device_of(device)), FlowEstimator("raft", device)

    def complete(view: NetworkView) -> Float32:
        window, last = view.window, len(view.window.frames) - 1
        chosen = [min(max(window.position + step, 0), last) for step in FUSED_STEPS]  # the ends of a shot repeat
        pictures = {i: view.frame(window.frames[i]) for i in chosen}
        levels = {i: np.rint(picture * 255).astype(np.uint8) for i, picture in pictures.items()}
        flows = {i: flow(levels[window.position], other) for i, other in levels.items()}
        at = view.source_px(window.centre)
        beyond = [(all_px - own_px) // 2 for all_px, own_px in zip(at.shape[1::-1], view.size, strict=True)]
        back = at - np.dstack(np.meshgrid(*(np.arange(n) - m for n, m in zip(at.shape[1::-1], beyond, strict=True))))
        furthest = max(-at.min(), (at - np.array(view.size)).max(), *beyond)
        margin_px = MULTIPLE * (1 + int(furthest) // MULTIPLE)
        from_key, to_key = zip(*(flows[i] for i in chosen), strict=True)
        frames = [pictures[i] for i in chosen]
        return run_network(network, device, (frames, to_key, from_key, [back.astype(np.float32)]), margin_px)

    return complete


NETWORKS: dict[FillNet, Callable[[Device], Complete]] = {
    "difrint": _difrint,
    "fusta": _fusta,
    "ovs": partial(_small, "ovs"),
    "difrint-small": partial(_small, "difrint-small"),
    "fusta-small": partial(_small, "fusta-small"),
}


keep_old_names(__name__)
