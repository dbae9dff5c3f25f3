"""Render both eyes of a stereo video along one path, and keep their disparity horizontal.

A warp that rotates both images alike also rotates the disparity: 15 px at 2 degrees become half a pixel of vertical
disparity, which viewers cannot fuse without strain. The path therefore moves the view midway between the eyes, and each
eye shows a point beside that, in the same row. A rough disparity is enough, since its errors are scaled by the sine of
the angle.

Each view has its own warp field, because a shared one leaves about four times the vertical disparity.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np

from stabilize.core import Float32, StablePath, WarpField
from stabilize.geometry.flow import dense_flow, forward_backward_error
from stabilize.rendering.compose import Composed, Composer, with_fields
from stabilize.rendering.fill.layers import node_grid, resample_nodes
from stabilize.rendering.fill.push_pull import push_pull
from stabilize.rendering.frames.luma import downscaled_luma
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.rgb import add_rgb_difference, frame_to_rgb, signal_levels
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.scene_motion import FLOW_MIN_PX
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.extrapolated_field import sample_scaled
from stabilize.settings import Device
from stabilize.video.frame import Frame
from stabilize.video.stereo_packing import Packing

DISPARITY_PX = 320  # the limit of the long side of the images in which disparity is measured
CONSISTENCY_PX = 1.0  # a pixel of those images with a larger left-right consistency error is occluded in the other eye


@dataclass(frozen=True)  # no slots: `cached_property` needs a __dict__
class _Eyes:
    """The left and the right view of a frame."""

    sources: Sequence[SourceFrame]

    @cached_property
    def disparities(self) -> list[Float32]:
        """For each eye, a map (h, w, 1) of how far to the right the other eye shows a point, in px of one eye."""
        left, right = (downscaled_luma(one.frame, DISPARITY_PX).astype(np.uint8) for one in self.sources)
        if min(left.shape) < 2 * FLOW_MIN_PX:
            return [np.zeros((1, 1, 1), np.float32)] * 2
        flows, scale = (dense_flow(left, right), dense_flow(right, left)), self.sources[0].frame.size[0] / left.shape[1]
        return [
            push_pull(
                flow[..., :1] * np.float32(scale),
                (forward_backward_error(flow, back) < CONSISTENCY_PX).astype(np.float32),
            )
            for flow, back in (flows, flows[::-1])
        ]


def stereo_composer(composers: Sequence[Composer], packing: Packing) -> Composer:
    """Return a composer of packed frames from those of the left and the right eye. The path is that of one eye."""

    def split_eyes(source: SourceFrame) -> _Eyes:
        return _Eyes([replace(source, frame=eye) for eye in packing.eyes(source.frame)])

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> None:
        frames, mosaic = ([source.cached(split_eyes) for source in part] for part in (window.frames, window.mosaic))
        for eye, (composer, eye_out) in enumerate(zip(composers, packing.eyes(out), strict=True)):
            eye_frames, eye_mosaic = (tuple(frame.sources[eye] for frame in part) for part in (frames, mosaic))
            eye_window = Window(eye_frames, window.position, None, mosaic=eye_mosaic)
            composer.fill(eye_window, slot, _eye_path(path, mosaic + frames, eye), eye_out, warp)

    return replace(composers[0], fill=fill)


def _eye_path(path: StablePath, frames: Sequence[_Eyes], eye: int) -> StablePath:
    by_index, size = {frame.sources[eye].index: frame for frame in frames}, frames[0].sources[eye].frame.size
    return with_fields(
        path, lambda i, time_s: _cancel_vertical_disparity(path.field(i, time_s), by_index[i].disparities[eye], size)
    )


def _cancel_vertical_disparity(field: WarpField, disparity: Float32, size: tuple[int, int]) -> WarpField:
    """Adjust the field of an eye of (width, height) so that its half of the disparity stays horizontal and to scale."""
    along = np.gradient(field.source_px, axis=1)  # a step along a row of the output, in the frame
    correction = along / max(np.linalg.norm(along.mean(axis=(0, 1))), np.float32(1e-6)) - np.array([1, 0], np.float32)
    source_px, correction = (resample_nodes(values, node_grid(size)) for values in (field.source_px, correction))
    return WarpField(source_px + sample_scaled(disparity, source_px, size) * np.float32(0.5) * correction)


def with_stereo_restoration(composer: Composer, packing: Packing, device: Device) -> Composer:
    """Wrap a composer of packed frames so that NAFSSR restores each eye with the help of the other."""
    from stabilize.nets.frame_network import load_frame_network  # imported late: it needs PyTorch

    network = load_frame_network("nafssr", device)

    def restore(composed: Composed) -> None:
        eyes, levels = packing.eyes(composed.out), signal_levels(composed.window.centre.frame)
        images = [frame_to_rgb(eye, levels, eye.size) for eye in eyes]
        result = network(np.stack(images))
        for eye, before, after in zip(eyes, images, np.dsplit(result, 2), strict=True):
            add_rgb_difference(eye, before, after, levels)

    return composer.then(restore)
