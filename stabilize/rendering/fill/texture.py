"""Add texture to smoothly inpainted areas, from patches of key frames.

About once a second, a *key frame* is extended beyond its edges by a shift map. The path places that extension like any
neighbour, so the texture moves with the scene. An output frame dissolves between the key frames before and after it,
and depends on no other output: frames can be rendered in any order, and a resumed run gives the same pixels.

Only the high frequencies of luma are copied. They have the full resolution, and so include the grain.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import cv2
import numpy as np

from stabilize.core import Float32, StablePath
from stabilize.geometry.fill_reach import fill_reach
from stabilize.rendering.fill.layers import resample_nodes, sample_bilinear
from stabilize.rendering.fill.push_pull import push_pull
from stabilize.rendering.fill.shift_map import CELL, grow_shift_map
from stabilize.rendering.frames.luma import add_to_plane
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.warp.tiles import OPACITY_MIN, covering_tiles
from stabilize.video.frame import Frame, Plane

type SceneMask = Callable[[SourceFrame], Float32 | None]

GUIDE_SAMPLES = 120  # long side of the downscaled frame on which patches are compared
EXTENSION_SAMPLES = 5 * CELL  # width of the extension; beyond it, the extended frame is mirrored
SMOOTH_SCALE = 2  # resolution of `Texture.smooth` over that of this guide; coarser detail would show copied shapes
CROSSOVER_SIGMA = 0.8  # detail is what a Gaussian blur of this many samples of `Texture.smooth` removes
CROSSOVER_MIN_PX = 1.6  # in a small frame, a narrower blur would leave out part of the grain
ROUGHNESS_WEIGHT = 3.0  # of roughness against luma when patches are compared (texture features, Newson et al. 2014)
ROUGHNESS_BLOCKS = 80  # along the long side of the output, in which the texture is matched to its surroundings
MEDIAN_SIDE = 5  # of the filter that keeps single edges from counting as roughness of those surroundings
MEAN_OVER_MEDIAN = 1.3  # of absolute differences in a texture: 1.18 if they are Gaussian, 1.44 if Laplacian
DETAIL_LIMIT = 3.5  # largest detail, in multiples of the surrounding roughness: a copied edge would be a ghost
GAIN_MAX = 2.0  # largest amplification of the texture; a dissolve alone needs 1.4


@dataclass(frozen=True, slots=True)
class Texture:
    """The detail of a key frame, continued without limit. Values are code values of luma."""

    luma: Plane
    sample_px: int
    """The side of a sample of `shift_px` and `roughness`."""
    smooth: Float32
    """The downscaled luma without its detail."""
    shift_px: Float32
    """(rows, cols, 2) the shift (x, y) from each sample of the extended frame to the pixels that it copies."""
    roughness: Float32
    """(rows, cols) the mean absolute difference of adjacent pixels around each sample of the extended frame."""

    def detail_at(self, source_px: Float32) -> Float32:
        """Return the detail at positions (rows, cols, 2) in or around the key frame."""
        x, y = self._mirrored(source_px)
        shift = cv2.remap(self.shift_px, *self._to_samples(x, y), cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE)
        x, y, scale = x + shift[..., 0], y + shift[..., 1], SMOOTH_SCALE / self.sample_px
        copied = cv2.remap(self.luma, x, y, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
        return np.asarray(copied - sample_bilinear(self.smooth, x, y, scale, (scale - 1) / 2), np.float32)

    def roughness_at(self, source_px: Float32) -> Float32:
        """Return the roughness at positions (rows, cols, 2) in or around the key frame."""
        return sample_bilinear(self.roughness, *self._to_samples(*self._mirrored(source_px)))

    def _to_samples(self, x: Float32, y: Float32) -> tuple[Float32, Float32]:
        scale = np.float32(1 / self.sample_px)
        offset = np.float32((scale - 1) / 2 + EXTENSION_SAMPLES)
        return x * scale + offset, y * scale + offset

    def _mirrored(self, source_px: Float32) -> list[Float32]:
        """Return x and y of the positions, reflected into the extended frame."""
        start, mirrored = -EXTENSION_SAMPLES * self.sample_px - 0.5, []
        for axis in (0, 1):
            period = 2 * self.roughness.shape[1 - axis] * self.sample_px
            distance = source_px[..., axis] - start
            mirrored.append(np.abs(distance - period * np.rint(distance / period)) + start)
        return mirrored


@dataclass(frozen=True, slots=True)
class PlacedTexture:
    """The texture of a key frame in one output frame."""

    texture: Texture
    source_px: Float32
    """(rows, cols, 2) the warp field from the output to the key frame."""
    weight: float


def key_textures(window: Window, path: StablePath, time_s: float, scene_mask: SceneMask) -> list[PlacedTexture]:
    """Return the textures of the key frames around the window's centre. Patches come from within their `scene_mask`."""
    reach, index = fill_reach(path.timeline.interval_s), window.centre.index
    period = max(1, reach.after // reach.anchor_every) * reach.anchor_every  # so both key frames are in the window
    start = index - index % period
    earlier, later = window.first_from(start), window.first_from(start + period)
    fraction = (index - earlier.index) / max(later.index - earlier.index, 1)
    placed = []
    for key, weight in (earlier, 1 - fraction), (later, fraction):
        if weight > 0 and (texture := key.derived.get(Texture, partial(extend_frame, key, scene_mask))):
            placed.append(PlacedTexture(texture, path.field(key.index, time_s).source_px, weight))
    return placed


def extend_frame(source: SourceFrame, scene_mask: SceneMask) -> Texture | None:
    """Return the texture of a frame, or None if it shows too little of the scene for a patch."""
    luma, sample_px = source.frame.planes[0], max(2, round(max(source.frame.size) / GUIDE_SAMPLES))
    rows, cols = (side // sample_px for side in luma.shape)
    if min(rows, cols) < CELL:
        return None
    whole_samples = luma[: rows * sample_px, : cols * sample_px]
    small, roughness = _reduce(whole_samples, (cols, rows)), _reduce(_differences(whole_samples), (cols, rows))
    mask = scene_mask(source)
    usable = np.ones((rows, cols), bool) if mask is None else _reduce(mask, (cols, rows)) > 1 - OPACITY_MIN
    usable[[0, -1]] = usable[:, [0, -1]] = False  # the outermost pixels are often dark
    padding = [(EXTENSION_SAMPLES, EXTENSION_SAMPLES + -side % CELL) for side in (rows, cols)]
    features = np.pad(np.dstack([small, ROUGHNESS_WEIGHT * roughness]), [*padding, (0, 0)])
    if (cell_shifts := grow_shift_map(features, np.pad(usable, padding))) is None:
        return None
    shifts = cell_shifts.repeat(CELL, axis=0).repeat(CELL, axis=1)
    y, x = np.indices(shifts.shape[:2]) + shifts.transpose(2, 0, 1) - EXTENSION_SAMPLES
    finer = _reduce(whole_samples, (SMOOTH_SCALE * cols, SMOOTH_SCALE * rows))
    sigma = max(CROSSOVER_SIGMA, CROSSOVER_MIN_PX * SMOOTH_SCALE / sample_px)
    return Texture(
        luma,
        sample_px,
        smooth=np.asarray(cv2.GaussianBlur(finer, (0, 0), sigma), np.float32),
        shift_px=np.ascontiguousarray(sample_px * shifts[..., ::-1], np.float32),
        roughness=np.asarray(cv2.GaussianBlur(roughness[y, x], (0, 0), CELL / 2), np.float32),
    )


def add_texture(out: Frame, known: Float32, opacity: Float32, textures: list[PlacedTexture]) -> None:
    """Add detail to `out` in place, as rough as the surroundings where it is `known`.

    `known` and `opacity` are node grids (rows, cols), from 0 to 1.
    """
    if not textures:
        return
    surrounding = _surrounding_roughness(out, known)
    grid, unit = (surrounding.shape[0], surrounding.shape[1]), 1 << out.layout.lsb_shift
    parts = [one.weight * one.texture.roughness_at(resample_nodes(one.source_px, grid)) for one in textures]
    roughness = np.linalg.norm(parts, axis=0)  # the textures are independent, so their energies add
    gain = np.minimum(surrounding / np.maximum(roughness, 1e-3), GAIN_MAX)
    gain_and_limit = np.dstack([gain, DETAIL_LIMIT * surrounding + unit])
    opacity = np.sqrt(opacity * (2 - opacity))  # restores the energy that the fading frames lose
    for tile in covering_tiles(opacity, out.size):
        luma = out.planes[0][tile.y, tile.x]
        detail = sum(one.weight * one.texture.detail_at(tile.at_samples(one.source_px, luma)) for one in textures)
        gain, limit = tile.at_samples(gain_and_limit, luma).transpose(2, 0, 1)
        added = limit * np.tanh(gain * detail / limit) * tile.at_samples(opacity, luma)
        add_to_plane(luma, added, out.layout)


def _surrounding_roughness(out: Frame, known: Float32) -> Float32:
    """Return the roughness of blocks (rows, cols) of a frame, continued from where it is `known` at its nodes."""
    cols, rows = (max(2, round(ROUGHNESS_BLOCKS * side / max(out.size))) for side in out.size)
    differences = MEAN_OVER_MEDIAN * cv2.medianBlur(_differences(out.planes[0]), MEDIAN_SIDE)
    counts = cv2.erode(cv2.resize(known, differences.shape[::-1]), np.ones((3, 3), np.uint8))  # without the seam
    weight, total = (_reduce(np.asarray(one, np.float32), (cols, rows)) for one in (counts, counts * differences))
    return push_pull((total / np.maximum(weight, OPACITY_MIN))[..., None], weight)[..., 0]


def _differences(luma: Plane) -> Float32:
    """Return the absolute differences of adjacent pixels, averaged over both axes, at evenly spaced pixels."""
    stride = max(luma.shape) // (2 * GUIDE_SAMPLES) | 1  # odd, so that it does not follow a codec's blocks
    here, right, below = (one[::stride, ::stride] for one in (luma[:-1, :-1], luma[:-1, 1:], luma[1:, :-1]))
    across, down = cv2.absdiff(here, right), cv2.absdiff(here, below)
    return np.asarray(cv2.addWeighted(across, 0.5, down, 0.5, 0, dtype=cv2.CV_32F), np.float32)


def _reduce(image: Plane | Float32, size: tuple[int, int]) -> Float32:
    return np.asarray(cv2.resize(image, size, interpolation=cv2.INTER_AREA), np.float32)
