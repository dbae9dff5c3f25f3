"""Restore the detail that a border loses when a network fills it at a reduced size.

The network gives the flow and the blending weight of each neighbour. With those, the neighbours are sampled again in
their native planes, and they supply the high frequencies of the border.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from stabilize.core import Float32, WarpField
from stabilize.rendering.fill.layers import resample_nodes
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.rgb import add_difference
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.size import resize_frame
from stabilize.rendering.warp.tiles import corners_px, resample, warp_and_blend
from stabilize.video.frame import Frame

CROSSOVER = 2  # the network's image is kept up to 1/2 of its resolution; resampling has weakened the octave above
NODE_STEP_PX = 4  # at the reduced size; the network's flow is no finer


@dataclass(frozen=True, slots=True)
class DetailSource:
    """A neighbour as the network placed it, at the reduced size (h, w)."""

    source: SourceFrame
    field: WarpField
    """Its warp field, from the path."""
    flow: Float32
    """(h, w, 2) the network's correction of that field, in pixels of the reduced output."""
    weight: Float32
    """(h, w, 1) its blending weight for the detail."""


def add_detail(
    sources: Sequence[DetailSource], reduced: tuple[int, int], border: Float32, out: Frame, warp: Warp
) -> None:
    """Replace the high frequencies in the `border` (rows, cols) of `out`, which was filled at a `reduced` size."""
    sharp = _copy(out)
    weights = [_at_nodes(one.weight)[..., 0] for one in sources]
    total = (1 - np.sum(weights, axis=0)).clip(0)
    for one, weight in zip(sources, weights, strict=True):
        total = total + weight
        warp_and_blend(one.source.frame, _source_px(one), weight / np.maximum(total, np.float32(1e-3)), sharp, warp)
    size = max(2, reduced[0] // CROSSOVER), max(2, reduced[1] // CROSSOVER)
    soft = _copy(sharp)
    for frame in (soft, out):  # reduce their borders to the resolution of `size`
        warp_and_blend(resize_frame(frame, size), corners_px(size), border, frame, warp)
    add_difference(out, soft, sharp)


def _source_px(one: DetailSource) -> Float32:
    """Return where each node (rows, cols, 2) is found in the source, applying the flow to first order."""
    flow, (height, width) = _at_nodes(one.flow), one.flow.shape[:2]
    rows, cols = flow.shape[:2]
    positions = resample_nodes(one.field.source_px, (rows, cols))
    down, across = np.gradient(positions, height / (rows - 1), width / (cols - 1), axis=(0, 1))
    return np.asarray(positions + across * flow[..., :1] + down * flow[..., 1:], np.float32)


def _at_nodes(values: Float32) -> Float32:
    """Sample per-pixel values (h, w, c) at nodes that are spread from edge to edge."""
    height, width = values.shape[:2]
    across, down = (-(-side // NODE_STEP_PX) for side in (width, height))
    return resample(values, (-0.5, -0.5), (width / across, height / down), (across + 1, down + 1))


def _copy(frame: Frame) -> Frame:
    return Frame(frame.pts, frame.layout, tuple(plane.copy() for plane in frame.planes))
