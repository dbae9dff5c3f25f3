"""Both eyes of a stereo video by one path, with their disparity kept.

A warp that turns both pictures alike turns the disparity between them, too: 15 px at 2 degrees become half a pixel of
height, which eyes cannot fuse without strain. So the path moves the view half way between the eyes, and each eye shows
a point beside that, in the same row. The disparity for this may be rough: its errors count by the sine of the angle.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from threading import Lock

import numpy as np

from localfiles.old_names import keep_old_names
from stabilize.core import Float32, StablePath, WarpField
from stabilize.fields.flow import dense_flow, forward_backward_error
from stabilize.rendering.compose import Composer, with_fields
from stabilize.rendering.fill.layers import node_grid, resample_nodes
from stabilize.rendering.fill.push_pull import push_pull
from stabilize.rendering.frames.luma import downscaled_luma
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.rgb import add_difference, frame_to_rgb, rgb_to_frame, signal_levels
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.scene_motion import FLOW_MIN_PX
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.extrapolated_field import sample_grid
from stabilize.runtime.parallel import THREADS_MAX, Shared
from stabilize.settings import Device
from stabilize.video.frame import Frame
from stabilize.video.stereo_packing import Packing

DISPARITY_PX = 320  # long side of the pictures in which it is found, at most
AGREED_PX = 1.0  # there, between a pixel and where it ends by way of the other eye: with more it is hidden from that


@dataclass(frozen=True)  # no slots: they leave no place for what is cached
class _Eyes:
    """A frame as the left and the right eye see it."""

    sources: Sequence[SourceFrame]

    @cached_property
    def disparities(self) -> list[Float32]:
        """For each eye (h, w, 1), over its picture: how far to the right the other one shows a point, px of an eye."""
        left, right = (downscaled_luma(one.frame, DISPARITY_PX).astype(np.uint8) for one in self.sources)
        if min(left.shape) < 2 * FLOW_MIN_PX:
            return [np.zeros((1, 1, 1), np.float32)] * 2
        flows, scale = (dense_flow(left, right), dense_flow(right, left)), self.sources[0].frame.size[0] / left.shape[1]
        return [
            push_pull(
                flow[..., :1] * np.float32(scale), (forward_backward_error(flow, back) < AGREED_PX).astype(np.float32)
            )
            for flow, back in (flows, flows[::-1])
        ]


def both_eyes(composers: Sequence[Composer], packing: Packing) -> Composer:
    """A composer of whole frames, from one for the left eye and one for the right; the path is that of one eye."""
    divided = Shared[int, _Eyes](composers[0].before + composers[0].after + THREADS_MAX)

    def divide(source: SourceFrame) -> _Eyes:
        return _Eyes([replace(source, frame=eye) for eye in packing.eyes(source.frame)])

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> None:
        frames = [divided.get(source.frame.pts, partial(divide, source)) for source in window.frames]
        for eye, (composer, picture) in enumerate(zip(composers, packing.eyes(out), strict=True)):
            seen = Window(tuple(frame.sources[eye] for frame in frames), window.position, None)
            composer.fill(seen, slot, _path_of_eye(path, frames, eye), picture, warp)

    return replace(composers[0], fill=fill)


def _path_of_eye(path: StablePath, frames: Sequence[_Eyes], eye: int) -> StablePath:
    by_index, size = {frame.sources[eye].index: frame for frame in frames}, frames[0].sources[eye].frame.size
    return with_fields(path, lambda i, time_s: _levelled(path.field(i, time_s), by_index[i].disparities[eye], size))


def _levelled(field: WarpField, disparity: Float32, size: tuple[int, int]) -> WarpField:
    """The field for an eye of (width, height): half of its disparity stays along the rows, and in proportion."""
    along = np.gradient(field.source_px, axis=1)  # a step along a row of the output, in the frame
    aside = along / max(np.linalg.norm(along.mean(axis=(0, 1))), np.float32(1e-6)) - np.array([1, 0], np.float32)
    source_px, aside = (resample_nodes(values, node_grid(size)) for values in (field.source_px, aside))
    scale = np.array(disparity.shape[1::-1], np.float32) / np.array(size, np.float32)
    x, y = np.moveaxis((source_px + np.float32(0.5)) * scale - np.float32(0.5), 2, 0)
    return WarpField(source_px + sample_grid(disparity, x, y) * np.float32(0.5) * aside)


def restored_together(composer: Composer, packing: Packing, device: Device) -> Composer:
    """The same composer of whole frames; NAFSSR restores each eye by what the other one shows."""
    from stabilize.nets.frame_network import load_frame_network  # imported late: it needs PyTorch

    network, alone = load_frame_network("nafssr", device), Lock()  # one frame at a time: each takes all cores

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> None:
        composer.fill(window, slot, path, out, warp)
        eyes, values = packing.eyes(out), signal_levels(window.centre.frame)
        pictures = [frame_to_rgb(eye, values, eye.size) for eye in eyes]
        with alone:
            made = network(np.stack(pictures))
        for eye, before, after in zip(eyes, pictures, np.dsplit(made, 2), strict=True):
            add_difference(eye, rgb_to_frame(before, values, eye), rgb_to_frame(after, values, eye))

    return replace(composer, fill=fill)


keep_old_names(__name__)
