"""`--fill-net`: a network synthesises the missing borders of an output frame from neighbouring frames.

The area that the warped frame covers keeps its full resolution. The networks get downscaled RGB images.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from threading import Lock

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.nets.weights.first_use import provide_weights
from stabilize.rendering.compose import Composed, Composer
from stabilize.rendering.fill.detail import DetailSource, add_detail
from stabilize.rendering.fill.layers import alignment_grid, locate_nodes
from stabilize.rendering.fill.residual_flow import build_flow_layers
from stabilize.rendering.fill.selection import NEW_FRACTION_MIN, Neighbour, best_candidate, find_candidates
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.network_view import NetworkView, run_network
from stabilize.rendering.frames.rgb import frame_to_rgb, rgb_to_frame, signal_levels
from stabilize.rendering.warp.tiles import corners_px, warp_and_blend
from stabilize.settings import Device, FillNet

LONG_SIDE_PX = 640  # the limit of the long side of a network's input, about the size of its training frames
MULTIPLE = 8  # FuSta needs sides that are multiples of this, in px
STILL_MISSING = 0.2  # the weight left to an area that is covered: once all is covered, second views are chosen
FEATHER_PX = 8.0  # the width over which a network's output fades out at the edge of its input frames
FUSED_STEPS = range(-20, 21, 4)  # the offsets of the frames that FuSta fuses, as its authors chose them


@dataclass(frozen=True, slots=True)
class FillResult:
    """A network's output, with the neighbours that supply its detail in a frame above the network's size."""

    picture: Float32
    sources: Sequence[DetailSource] = ()


type Inpainter = Callable[[NetworkView], Float32 | FillResult]
"""inpaint(view) returns the whole output image (h, w, 3)."""


def with_fill_network(composer: Composer, name: FillNet, device: Device) -> Composer:
    """Wrap a composer so that the named network fills the area around the source frame."""
    multiple = MULTIPLE if name == "fusta" else 1  # the others pad: scaling by a little only blurs
    return with_inpainter(composer, NETWORKS[name](device), multiple)


def with_inpainter(composer: Composer, complete: Inpainter, multiple: int = 1) -> Composer:
    """Wrap a composer so that `complete` fills the borders, from frames whose sides are multiples of `multiple`."""
    lock = Lock()  # one frame at a time: each takes all cores, and much memory

    def inpaint_border(composed: Composed) -> None:
        if composed.weights is None:
            return
        frame, out = composed.window.centre.frame, composed.out
        levels, size = signal_levels(frame), network_input_size(frame.size, multiple)
        image = frame_to_rgb(out, levels, _with_margin(size, frame.size, out.size, multiple))
        with lock:
            result = complete(NetworkView(composed.window, composed.slot, composed.path, levels, size, image))
        filled = result if isinstance(result, FillResult) else FillResult(result)
        synthesised, border = rgb_to_frame(filled.picture, levels, out), 1 - composed.weights[..., 0]
        warp_and_blend(synthesised, corners_px(synthesised.size), border, out, composed.warp)
        if filled.sources and size != frame.size:
            add_detail(filled.sources, synthesised.size, border, out, composed.warp)

    return composer.then(inpaint_border)


def network_input_size(size: tuple[int, int], multiple: int = 1) -> tuple[int, int]:
    """Return the (width, height) to which frames of this size are scaled for a network."""
    scale = min(1.0, LONG_SIDE_PX / max(size))
    width, height = (multiple * max(2, round(side * scale / multiple)) for side in size)
    return width, height


def _with_margin(size: tuple[int, int], frame: tuple[int, int], out: tuple[int, int], multiple: int) -> tuple[int, int]:
    """Return the size of the output, with its margin, when frames are scaled down to `size`."""
    steps = (round((b - a) / 2 * n / a / multiple) for n, a, b in zip(size, frame, out, strict=True))
    width, height = (n + 2 * multiple * step for n, step in zip(size, steps, strict=True))
    return width, height


def _neighbours(view: NetworkView) -> tuple[list[Neighbour], Float32]:
    """Return the candidates for filling, and a mask (rows, cols) that is 1 outside the source frame."""
    centre = view.window.centre
    grid = alignment_grid(view.picture.shape[1::-1])
    own = locate_nodes(centre, view.path.field(centre.index, view.slot.time_s), grid)
    return find_candidates(view.window, view.slot, view.path, own), 1 - own.seen


def _best_neighbours(view: NetworkView, count: int) -> list[SourceFrame]:
    """Choose up to `count` neighbours that together cover most of the missing area, and sort them by distance."""
    neighbours, missing = _neighbours(view)
    gain_min = NEW_FRACTION_MIN * float(missing.mean())
    chosen: list[SourceFrame] = []
    while len(chosen) < count and (best := best_candidate(neighbours, missing, gain_min)):
        neighbours.remove(best)
        chosen.append(best.source)
        missing = missing * (1 - (1 - STILL_MISSING) * best.seen)
    return sorted(chosen, key=lambda source: abs(source.index - view.window.centre.index))


def fill_from_layers(network: Callable[[Float32], Float32], neighbours: int, view: NetworkView) -> Float32:
    """Fill with a network that takes a frame and its neighbours with their flow; beyond them, keep the default fill."""
    if not (chosen := _best_neighbours(view, neighbours)):
        return view.picture
    chosen *= 2 if len(chosen) == 1 else 1  # DIFRINT takes two
    layers = _layers(view, chosen, chained=False)
    return _feather(network(layers), layers, view)


def fill_from_blend(blend: Callable[[Float32], Sequence[Float32]], neighbours: int, view: NetworkView) -> FillResult:
    """Fill like `fill_from_layers` with `nets.fill.ovs.blend_layers`, which also gives the sources of detail."""
    if not (chosen := _best_neighbours(view, neighbours)):
        return FillResult(view.picture)
    layers = _layers(view, chosen, chained=True)
    image, flows, weights = blend(layers)
    fields = [view.path.field(source.index, view.slot.time_s) for source in chosen]
    details = list(map(DetailSource, chosen, fields, flows, weights, strict=True))
    return FillResult(_feather(image, layers, view), details)


def _layers(view: NetworkView, chosen: Sequence[SourceFrame], chained: bool) -> Float32:
    centre = view.window.centre
    views = np.stack([view.shown(source) for source in (centre, *chosen)])
    return build_flow_layers(views, [source.index - centre.index for source in chosen], chained=chained)


def _feather(image: Float32, layers: Float32, view: NetworkView) -> Float32:
    """Fade a network's output into the default fill where its layers end."""
    inside_px = cv2.distanceTransform(layers[..., 3].max(axis=0).astype(np.uint8), cv2.DIST_L2, 3)
    opacity = (inside_px.clip(0, FEATHER_PX) / FEATHER_PX)[..., None]
    return np.asarray(view.picture + opacity * (image - view.picture), np.float32)


def _load_layer_network(name: FillNet, device: Device) -> Inpainter:
    from stabilize.nets.fill.ovs import blend_layers, is_two_band
    from stabilize.nets.frame_network import load_frame_network

    network = load_frame_network(name, device)
    if is_two_band(network.network):
        return partial(fill_from_blend, partial(blend_layers, network.network), network.kind.frames - 1)
    return partial(fill_from_layers, network, network.kind.frames - 1)


def _load_difrint(device: Device) -> Inpainter:
    """Load DIFRINT, which interpolates between the earlier and the later frame that cover most of the missing area.

    Where they are not valid, the default fill takes the role of the previous result in the authors' iterations.
    """
    from stabilize.nets.frame_network import load_frame_network

    network = load_frame_network("difrint", device)

    def inpaint(view: NetworkView) -> Float32:
        neighbours, missing = _neighbours(view)
        sides: tuple[list[Neighbour], list[Neighbour]] = [], []
        for one in neighbours:
            sides[one.source.index > view.window.centre.index].append(one)
        best = [best_candidate(side, missing, 0.0) for side in sides]
        around = [view.picture if one is None else view.with_frame(one.source) for one in best]
        return network(np.stack([view.picture, *around]))

    return inpaint


def _load_fusta(device: Device) -> Inpainter:
    """Load FuSta, which fuses neighbours that are warped by flow to the frame, and by the path to the output."""
    from stabilize.nets.flow.estimator import FlowEstimator
    from stabilize.nets.frame_network import load_frame_network

    provide_weights("raft")
    network, flow = load_frame_network("fusta", device).network, FlowEstimator("raft", device)

    def inpaint(view: NetworkView) -> Float32:
        window, chosen = view.window, view.window.positions(FUSED_STEPS)
        images = {i: view.frame(window.frames[i]) for i in chosen}
        images_8bit = {i: np.rint(image * 255).astype(np.uint8) for i, image in images.items()}
        flows = {i: flow(images_8bit[window.position], other) for i, other in images_8bit.items()}
        source_px = view.source_px(window.centre)
        output_size = source_px.shape[1::-1]
        beyond = np.subtract(output_size, view.size) // 2
        backward_flow = source_px - (np.indices(output_size).T - beyond)
        furthest = max(-source_px.min(), (source_px - np.array(view.size)).max(), *beyond)
        margin_px = MULTIPLE * (1 + int(furthest) // MULTIPLE)
        from_key, to_key = zip(*(flows[i] for i in chosen), strict=True)
        frames = [images[i] for i in chosen]
        return run_network(network, device, (frames, to_key, from_key, [backward_flow.astype(np.float32)]), margin_px)

    return inpaint


NETWORKS: dict[FillNet, Callable[[Device], Inpainter]] = {
    "difrint": _load_difrint,
    "fusta": _load_fusta,
    "ovs": partial(_load_layer_network, "ovs"),
    "difrint-small": partial(_load_layer_network, "difrint-small"),
    "fusta-small": partial(_load_layer_network, "fusta-small"),
}
