"""Align the luma of consecutive frames with one output frame, and measure how fast the image moves in each."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32, WarpField
from stabilize.geometry.flow import warp_by_flow
from stabilize.rendering.fill.layers import resample_nodes
from stabilize.rendering.frames.luma import downscaled_luma
from stabilize.rendering.warp.sampling import inside_image, remap_image, rescale_px
from stabilize.video.decode.downscale import downscale_plane
from stabilize.video.frame import Frame

FLOW_MIN_PX = 32  # OpenCV's flow can crash on a long image with a shorter side than this
FLOW_SMOOTHING_FRACTION = 0.027  # of the long side; finer flow would bend a sharp frame into the shape of the blur
VELOCITY_CELLS = 20, 20


@dataclass(frozen=True, slots=True)
class Burst:
    """n consecutive frames, all warped to the output view of one of them."""

    images: Float32
    """(n, rows, cols) luma in 8-bit levels."""
    velocity_px: Float32
    """(n, cell rows, cell cols, 2) the image motion during each exposure, in pixels of `images` per frame."""
    position: int
    """The index of the frame with which the others are aligned."""
    visible: Float32
    """(rows, cols) 1 where that frame covers the output, else 0."""


def align_burst(frames: Sequence[Frame], fields: Sequence[WarpField], position: int, shape: tuple[int, int]) -> Burst:
    """Warp at least two frames to images of (rows, cols), by their fields and then by optical flow.

    The flow adds parallax and the motion of objects, so a subject that the camera follows has no velocity.
    """
    lumas = [downscaled_luma(frame) for frame in frames]
    size = lumas[0].shape[::-1]
    maps = [resample_nodes(rescale_px(one.source_px, frames[0].size, size), shape) for one in fields]
    own = remap_image(lumas[position], maps[position], cv2.INTER_CUBIC)
    visible = inside_image(maps[position], size, -0.5)
    box_px = round(FLOW_SMOOTHING_FRACTION * max(shape)) | 1

    def warp(luma: Float32, source_px: Float32, interpolation: int) -> Float32:
        return np.where(inside_image(source_px, size, -0.5) & visible, remap_image(luma, source_px, interpolation), own)

    images = [own] * len(frames)
    for index, luma in enumerate(lumas):
        if index != position:
            flow = cv2.blur(luma_flow(own, warp(luma, maps[index], cv2.INTER_LINEAR)), (box_px, box_px))
            maps[index] = displace_map(maps[index], np.asarray(flow, np.float32))
            images[index] = warp(luma, maps[index], cv2.INTER_CUBIC)
    return Burst(np.stack(images), _velocity(maps, position), position, visible.astype(np.float32))


def luma_flow(first: Float32, second: Float32) -> Float32:
    """Return the flow (rows, cols, 2) from one image to the other; it is 0 for tiny images."""
    if min(first.shape) < FLOW_MIN_PX:
        return np.zeros((*first.shape, 2), np.float32)
    dis = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    grays = (np.asarray(image.clip(0, 255), np.uint8) for image in (first, second))
    return np.asarray(dis.calc(*grays, None), np.float32)  # type: ignore[call-overload]


def displace_map(source_px: Float32, flow: Float32) -> Float32:
    """Return a backward map (rows, cols, 2) sampled at the ends of a flow. Its planes are contiguous."""
    return np.moveaxis(np.stack([warp_by_flow(source_px[..., axis], flow) for axis in (0, 1)]), 0, 2)


def _velocity(maps: Sequence[Float32], position: int) -> Float32:
    """Differentiate the source positions (rows, cols, 2) of the output's pixels over the frames."""
    source_px = np.stack(
        [np.dstack([downscale_plane(one[..., axis], VELOCITY_CELLS) for axis in (0, 1)]) for one in maps]
    )
    cell_size_px = np.divide(maps[0].shape[1::-1], VELOCITY_CELLS)
    J_source_output = np.stack(np.gradient(source_px[position], *cell_size_px, axis=(1, 0)), axis=-1)
    source_velocity_px = np.gradient(source_px, axis=0)
    return np.asarray(np.einsum("rcij,nrcj->nrci", np.linalg.pinv(J_source_output), source_velocity_px), np.float32)
