"""Tell an output from another take of the same view, by what changes in each video between two moments.

Once the camera motion is removed, an output still changes as its input does: it has the same motion blur, parallax,
moving objects and noise. In another take these changes are unrelated, however alike the frames look.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import astuple, dataclass
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.inputs.scene import Mask
from stabilize.metrics.inputs.similarity import match
from stabilize.metrics.opencv import cv2
from stabilize.metrics.papers.sift import Features, Matrix
from stabilize.metrics.robust.align import warp
from stabilize.metrics.video import Gray, working_size

LONG_SIDE_PX = 224  # at which frames are compared; the thresholds below hold for this size
BAND_SIGMAS_PX = 1.0, 3.0
MARGIN_PX, OVERLAP_MIN_PX = 5, 1500
FLOW_GAIN = 40.0  # grey levels per standard deviation of a band-passed frame
FLOW_PAD_PX = 16  # DIS needs room for its image pyramid, which a narrow frame lacks
CHANGES_MIN = 3  # number of comparisons on which a refusal must rest
SUSPECT_CORRELATION, UNRELATED_CORRELATION = 0.3, 0.1  # a clean output has about 0.8, another take about 0.03
CHANGE_MIN = 0.02  # less is interpolation error
APART_MIN, APART_FACTOR = 0.05, 1.25  # the difference between the videos: absolute, and relative to their changes
TEXTURE_PERCENTILES, TEXTURE_RATIO_MAX = (25, 50), 1.25

type Image = NDArray[np.float32]


@dataclass(frozen=True)
class Moment:
    """One frame of each video, supposedly of the same time, with their features."""

    grays: tuple[Gray, Gray]
    features: tuple[Features, Features]


@dataclass(frozen=True)
class Change:
    """How both videos change between two moments. Differences are medians, relative to the contrast of the frames."""

    correlation: float
    """Of the two videos' difference images."""
    smaller: float
    """Difference between the moments, in the video that changes less."""
    larger: float
    """The same in the other video."""
    apart: float
    """Difference between the videos at the first moment."""
    texture_ratio: float
    """Factor, 1 or more, by which the faint texture of one video is stronger than the other's."""

    @property
    def is_suspect(self) -> bool:
        """Whether more moments should be compared."""
        return self.correlation < SUSPECT_CORRELATION and self.smaller > CHANGE_MIN and self.apart > APART_MIN / 2


def are_unrelated(found: Iterable[Change]) -> bool:
    """Return whether the changes prove that the videos are different takes."""
    usual = _median(found)
    if usual is None or usual.smaller <= CHANGE_MIN or usual.texture_ratio >= TEXTURE_RATIO_MAX:
        return False
    return usual.apart > max(APART_MIN, APART_FACTOR * usual.larger) and usual.correlation < UNRELATED_CORRELATION


def is_degraded(found: Iterable[Change]) -> bool:
    """Return whether the videos show the same view, but one is too compressed, blurred or noisy to tell the take.

    Such damage alters the faint texture. It also removes the correlation, and may favour frames of other moments.
    """
    usual = _median(found)
    return usual is not None and usual.texture_ratio >= TEXTURE_RATIO_MAX


def _median(found: Iterable[Change]) -> Change | None:
    rows = [astuple(change) for change in found]
    return Change(*np.median(rows, axis=0).tolist()) if len(rows) >= CHANGES_MIN else None


def changes(moments: Sequence[Moment], is_rough: bool = False) -> Iterator[Change]:
    """Yield the change between each two consecutive moments whose four frames overlap. `is_rough` saves time."""
    flow: Any = cv2.DISOpticalFlow_create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    flow.setFinestScale(int(is_rough))
    for now, then in pairwise(moments):
        step = match(then.features[0], now.features[0])
        across_now, across_then = (match(one.features[1], one.features[0]) if step else None for one in (now, then))
        if not (step and across_now and across_then):
            continue
        H_step = step.H_second_first
        warps = np.eye(3), across_now.H_second_first, H_step, H_step @ across_then.H_second_first
        images, overlap = _warp_onto_first((*now.grays, *then.grays), warps)
        if overlap.sum() >= OVERLAP_MIN_PX:
            yield _change(images, overlap, flow)


def _warp_onto_first(grays: Sequence[Gray], warps: Sequence[Matrix]) -> tuple[list[Image], Mask]:
    """Return the frames in the view of the first one, at a reduced size, and the pixels that all of them show."""
    full = grays[0].shape[1], grays[0].shape[0]
    size = working_size(full, LONG_SIDE_PX)
    reduction = np.diag([size[0] / full[0], size[1] / full[1], 1.0])
    images, inside = [], []
    for gray, H in zip(grays, warps, strict=True):
        warped = warp(gray, H, grays[0].shape)
        images.append(np.asarray(cv2.resize(warped, size, interpolation=cv2.INTER_AREA), np.float32))
        inside.append(cv2.warpPerspective(np.ones_like(gray), reduction @ H, size, flags=cv2.INTER_NEAREST))
    kernel = np.ones((2 * MARGIN_PX + 1,) * 2, np.uint8)
    return images, np.asarray(cv2.erode(np.min(inside, axis=0), kernel, borderValue=(0,)) > 0)


def _change(images: Sequence[Image], overlap: Mask, flow: Any) -> Change:
    """Compare four images: both videos now, then both at the other moment."""
    bands = [_blur(image, BAND_SIGMAS_PX[0]) - _blur(image, BAND_SIGMAS_PX[1]) for image in images]
    contrasts = [max(float(band[overlap].std()), 1e-3) for band in bands]
    a_now, b_now, a_then, b_then = (band / contrast for band, contrast in zip(bands, contrasts, strict=True))
    # Dense flow removes what a homography does not: a stabiliser may have corrected rolling shutter or used a mesh.
    across = _flow_map(flow, b_now, a_now)
    a_change = _remap(a_now - _remap(a_then, _flow_map(flow, a_now, a_then)), across)[overlap]
    b_change = (b_now - _remap(b_then, _flow_map(flow, b_now, b_then)))[overlap]
    norms = float(np.linalg.norm(a_change) * np.linalg.norm(b_change))
    smaller, larger = sorted(float(np.median(abs(change))) for change in (a_change, b_change))
    apart = float(np.median(abs(_remap(a_now, across) - b_now)[overlap]))
    a_texture, b_texture = (_faint_texture(images[i], overlap) / contrasts[i] for i in (0, 1))
    ratio = float(np.max([a_texture / b_texture, b_texture / a_texture]))
    return Change(float(a_change @ b_change) / max(norms, 1e-9), smaller, larger, apart, ratio)


def _faint_texture(image: Image, overlap: Mask) -> NDArray[np.float64]:
    energy = cv2.blur((image - _blur(image, BAND_SIGMAS_PX[0])) ** 2, (5, 5))[overlap]
    return np.asarray(np.sqrt(np.maximum(np.percentile(energy, TEXTURE_PERCENTILES), 1e-6)), np.float64)


def _flow_map(flow: Any, target: Image, source: Image) -> Image:
    """Return the position (H, W, 2) in `source` of each pixel of `target`."""
    grays = (np.clip(128 + FLOW_GAIN * band, 0, 255).astype(np.uint8) for band in (target, source))
    padded, inner = (np.pad(gray, FLOW_PAD_PX, mode="edge") for gray in grays), slice(FLOW_PAD_PX, -FLOW_PAD_PX)
    grid = np.moveaxis(np.indices(target.shape)[::-1], 0, -1)
    return np.asarray(grid + flow.calc(*padded, None)[inner, inner], np.float32)


def _remap(image: Image, positions: Image) -> Image:
    return np.asarray(cv2.remap(image, positions, None, cv2.INTER_CUBIC), np.float32)


def _blur(image: Image, sigma_px: float) -> Image:
    return np.asarray(cv2.GaussianBlur(image, (0, 0), sigma_px), np.float32)
