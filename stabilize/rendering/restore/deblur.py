"""Frames that shake has blurred get their detail from sharp ones before and after.

Once the picture stands still, such frames pulse (Matsushita et al. 2006, section 5). Two sharp frames are laid over the
output by the path, then moved towards each other by dense flow, each by its share of the way between them, so that
moving objects come to lie where they were. Nothing is aligned with the blurred frame itself: that misleads the flow. It
is the judge: what both show counts where they agree with each other, where the blurred frame shows the same at a
coarser scale, and where it has less detail.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from stabilize.core import Float, Float32, StablePath
from stabilize.rendering.compose import Composer
from stabilize.rendering.fill.layers import Placement, locate_nodes, node_grid
from stabilize.rendering.frames.luma import downscaled_luma, warped_luma
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.tiles import warp_and_blend
from stabilize.video.frame import Frame

REACH_FRAMES = 4  # from a frame to the sharp ones, either way
NEAR_FRAMES = 4.0  # further away, a frame must have e times the gradient energy to be preferred
BLURRED = 0.8  # of the gradient energy of either sharp frame: a frame with more is left as it is
FLOW_MIN_PX = 12  # side of a picture that OpenCV finds flow in
NOISE_LEVELS = 4.0  # contrast that is no evidence
NOISE_ENERGY = 0.5  # squared levels a pixel
COARSE = 0.01  # of the long side, sigma: a scale at which a blurred picture looks much as a sharp one does
FINE_PX = 2.0  # sigma: a scale at which ghosts of thin things show
# From a ratio at which the sharp frames count for nothing to one at which they count in full: detail against ghosts
# (docs/decisions.md, "Border filling and deblurring").
APART = 1.0, 0.5  # difference between them over their contrast, both at the fine scale
MISFIT = 0.6, 0.3  # difference to the blurred frame over their contrast, at the coarse scale; less misses long blur
SHARPER = 1.1, 1.4  # their gradients over those of the blurred frame
EDGE = np.ones((5, 5), np.uint8)  # nodes over which they fade out where one of the frames ends


def deblurred(composer: Composer, frames: int) -> Composer:
    """The same composer; blurred frames get detail from sharp ones. `frames` is how many the timeline has."""
    energies = np.zeros(frames, np.float32)  # by index; 0: not measured yet

    def energy(source: SourceFrame) -> float:
        if not energies[source.index]:
            energies[source.index] = _energy(source.frame)
        return float(energies[source.index])

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
        weights = composer.fill(window, slot, path, out, warp)
        first = max(0, window.position - REACH_FRAMES)
        near = window.frames[first : window.position + REACH_FRAMES + 1]
        trio = sharp_around([energy(source) for source in near], window.position - first)
        if trio is not None:
            fields = [(near[k], path.field(near[k].index, slot.time_s)) for k in trio]
            before, own, after = (locate_nodes(source, field, node_grid(out.size)) for source, field in fields)
            # By frames: time stamps are often uneven where captures are not.
            _sharpen(own, (before, after), (trio[1] - trio[0]) / (trio[2] - trio[0]), out, warp)
        return weights

    before, after = max(composer.before, REACH_FRAMES), max(composer.after, REACH_FRAMES)
    return replace(composer, fill=fill, before=before, after=after)


def _energy(frame: Frame) -> float:
    """Mean squared gradient of the luma, above 0."""
    luma = downscaled_luma(frame)
    return float(sum(np.square(np.diff(luma, axis=axis)).mean() for axis in (0, 1))) + NOISE_ENERGY


def sharp_around(energies: Sequence[float], position: int) -> tuple[int, int, int] | None:
    """The sharpest near frame before a position, the position, and the sharpest after it, by their gradient energies.

    None where a side has no frame, or where the frame itself has about as much detail.
    """
    if not 0 < position < len(energies) - 1:
        return None
    preferred = [energy * np.exp(-abs(k - position) / NEAR_FRAMES) for k, energy in enumerate(energies)]
    before = int(np.argmax(preferred[:position]))
    after = position + 1 + int(np.argmax(preferred[position + 1 :]))
    blurred = energies[position] < BLURRED * min(energies[before], energies[after])
    return (before, position, after) if blurred else None


def _sharpen(own: Placement, sides: tuple[Placement, Placement], way: float, out: Frame, warp: Warp) -> None:
    """Mix two sharp frames into what the output shows of one that lies a share of the `way` between them."""
    pictures = [warped_luma(side.source.frame, side.source_px, out, warp) for side in sides]
    flow = _flow(*pictures)
    flows = flow * np.float32(-way), flow * np.float32(1 - way)
    moved = [_moved(picture, flow) for picture, flow in zip(pictures, flows, strict=True)]
    weight = cv2.resize(_weight(downscaled_luma(out), *moved), own.seen.shape[::-1], interpolation=cv2.INTER_AREA)
    for one in (own, *sides):
        weight = weight * cv2.blur(cv2.erode(one.seen, EDGE), EDGE.shape)
    share = np.asarray(weight / 2, np.float32)  # of each; the second covers some of the first
    for side, flow, part in zip(sides, flows, (share / (1 - share), share), strict=True):
        warp_and_blend(side.source.frame, _along(side, flow), part, out, warp)


def _flow(first: Float32, second: Float32) -> Float32:
    """(rows, cols, 2) from the pixels of one picture to the other's; tiny pictures are taken as they lie."""
    if min(first.shape) < FLOW_MIN_PX:
        return np.zeros((*first.shape, 2), np.float32)
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    grays = (np.asarray(picture.clip(0, 255), np.uint8) for picture in (first, second))
    return np.asarray(search.calc(*grays, None), np.float32)  # type: ignore[call-overload]


def _moved(values: Float32, flow: Float32) -> Float32:
    """What lies where a flow (rows, cols, 2) points to in a picture (rows, cols)."""
    y, x = np.indices(values.shape, np.float32)
    at = np.asarray(x + flow[..., 0], np.float32), np.asarray(y + flow[..., 1], np.float32)
    return np.asarray(cv2.remap(values, *at, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE), np.float32)


def _along(side: Placement, flow: Float32) -> Float32:
    """(rows, cols, 2) where a frame that is moved by a flow shows the nodes."""
    rows, cols = side.seen.shape
    nodes = cv2.resize(flow, (cols, rows), interpolation=cv2.INTER_AREA) * np.float32(cols / flow.shape[1])
    return np.dstack([_moved(np.ascontiguousarray(axis), nodes) for axis in np.moveaxis(side.source_px, 2, 0)])


def _weight(own: Float32, before: Float32, after: Float32) -> Float32:
    """(rows, cols) how much the mean of two sharp pictures is to count, 0 to 1."""
    coarse_px = COARSE * max(own.shape)
    sharp = (before + after) / 2
    apart = np.sqrt(_soft((before - after) ** 2, FINE_PX)) / _contrast(sharp, FINE_PX)
    misfit = np.abs(_soft(sharp - own, coarse_px)) / _contrast(sharp, 1.5 * coarse_px)
    sharper = np.sqrt(_detail(sharp, coarse_px) / _detail(own, coarse_px))
    return _soft(_ramp(apart, *APART) * _ramp(misfit, *MISFIT) * _ramp(sharper, *SHARPER), FINE_PX)


def _contrast(picture: Float | Float32, sigma: float) -> Float32:
    """Standard deviation around each pixel, noise included."""
    variance = _soft(picture**2, sigma) - _soft(picture, sigma) ** 2
    return np.asarray(np.sqrt(variance.clip(0)) + NOISE_LEVELS, np.float32)


def _ramp(values: Float | Float32, none: float, full: float) -> Float32:
    return np.asarray(((values - none) / (full - none)).clip(0, 1), np.float32)


def _soft(values: Float | Float32, sigma: float) -> Float32:
    return np.asarray(cv2.GaussianBlur(values, (0, 0), sigma), np.float32)


def _detail(picture: Float | Float32, sigma: float) -> Float32:
    """Gradient energy around each pixel, noise included."""
    across, down = (cv2.Sobel(picture, cv2.CV_32F, *axis, scale=1 / 8) for axis in ((1, 0), (0, 1)))
    return np.asarray(_soft(across**2 + down**2, sigma) + NOISE_ENERGY, np.float32)
