"""Align neighbouring frames to an output frame on a grid of nodes, and estimate their visibility and confidence.

A neighbour is placed by the path's warp field, then refined by dense optical flow against the frame itself. The flow
and the confidence are extrapolated smoothly beyond the frame's edge (motion inpainting, Matsushita et al. 2006).

Partial matches are used although they gain no PSNR. Without them, an animal that moves slowly through a wide border
disappears and returns from frame to frame.
"""

import threading
from dataclasses import dataclass

import cv2
import numpy as np

from stabilize import kernels
from stabilize.core import Float, Float32, WarpField
from stabilize.rendering.fill.push_pull import KNOWN, push_pull
from stabilize.rendering.frames.matching import OVERVIEW_PX, SourceFrame
from stabilize.rendering.warp.sampling import inside_image, sample_nodes
from stabilize.rendering.warp.tiles import resample

NODES_LONG_SIDE = OVERVIEW_PX
EDGE_PX = 1.0  # the ignored margin of a frame whose pixels are not at hand to look for a rim
CLEAN_EDGE_PX = -0.5  # A frame without a rim is used up to the outer edges of its outermost pixels.
RIM_LINES = 4  # the widest rim that is found, or one node if that is more; the analysis sees a wider one as a change
RIM_STEP = 0.06  # relative step in mean luma from one line to the next that ends a rim, beyond the scene's own steps
RIM_SAMPLES, RIM_FRACTION = 128, 0.8  # places along a side, and the fraction of them that must have such a step
ALIGNMENT_CELLS = 80  # along the long side of the grid on which frames are compared
RESIDUAL_LEVELS = 8.0  # the residual after alignment, in 8-bit levels, that halves the weight of the flow there
BLOCK_NODES = 2  # side of a block, as in kernels.h: similarity is smooth, so each block has one estimate
NODES_MIN = 16  # along each side of the images that DIS gets; smaller ones are padded
PATCH_STRIDE_NODES = 6  # between the patches of the DIS optical flow (Kroeger et al. 2016), whose side is 8
DESCENT_STEPS = 8  # for each of those patches
FLOW_MAX_NODES = 6.0  # a neighbour that is off by more is not refined there
SIMILARITY_WINDOW = np.array([0.22, 0.56, 0.22], np.float32)  # weights of blocks: about 5 % of the long side
EXPOSURE_BLOCKS = 7  # side of the area over which a difference in brightness is averaged
PARTIAL_RAMP = 0.2, 0.5  # similarity: below this range a neighbour shows something else, above it a partial match
SIMILARITY_RAMP = 0.5, 0.8  # from a partial match to a full one
OVERLAP_RAMP = 0.0, 0.2  # fraction of the overlap that matches: over this range a neighbour gains its weight

_of_thread = threading.local()  # holds a DIS object, which takes longer to set up than to run on such small images


@dataclass(frozen=True, slots=True)
class Tolerance:
    """The differences from a frame that are accepted in a neighbour."""

    offset_max: float = 0.0
    """The largest difference in brightness that is corrected, in 8-bit levels."""
    partial_confidence: float = 0.0
    """The confidence of a partial match, such as an object that has moved slightly."""


@dataclass(frozen=True, slots=True)
class Placement:
    """The position and visibility of the output's nodes (rows, cols) in one source frame."""

    source: SourceFrame
    """The source frame."""
    source_px: Float32
    """(rows, cols, 2) the position of each node in it."""
    seen: Float32
    """(rows, cols) 1 where the node is visible in it, else 0."""
    mask: Float32 | None = None
    """A mask of the frame's overview that is 1 where nodes count as visible; None means all 1."""


def node_grid(size: tuple[int, int]) -> tuple[int, int]:
    """Return the rows and columns of the node grid that spans a frame of (width, height) from edge to edge."""
    scale = (NODES_LONG_SIDE - 1) / max(size)
    return max(3, round(size[1] * scale) + 1), max(3, round(size[0] * scale) + 1)


def alignment_grid(size: tuple[int, int]) -> tuple[int, int]:
    """Return the rows and columns of the coarser node grid on which neighbours are chosen and aligned."""
    cols, rows = (max(2, round(ALIGNMENT_CELLS * side / max(size))) + 1 for side in size)
    return rows, cols


def edge_margin_px(source: SourceFrame) -> float:
    """Return how far inside the centres of a frame's outermost pixels its usable area begins."""
    # If the seam is narrower than a pixel, the outermost pixel may share a wholly inpainted chroma sample.
    clean_edge_px = CLEAN_EDGE_PX if max(source.frame.size) >= NODES_LONG_SIDE else 0.0
    return float(max(source.cached(rim_lines))) or clean_edge_px


def rim_lines(source: SourceFrame) -> tuple[int, ...]:
    """Return how many lines at the left, right, top and bottom of a frame are dark or mixed with a border."""
    luma = source.frame.planes[0]
    lines = min(max(RIM_LINES, max(luma.shape) // NODES_LONG_SIDE), (min(luma.shape) - 1) // 2)
    if not lines:
        return 0, 0, 0, 0
    sides = luma.T, luma.T[::-1], luma, luma[::-1]
    places = np.arange(RIM_SAMPLES)
    samples = np.array([side[: 2 * lines + 1, places * side.shape[1] // RIM_SAMPLES] for side in sides], np.float32)
    steps = samples[:, 1:] - samples[:, :-1]  # (side, line, place)
    mean_steps, level = steps.mean(axis=2), samples[:, [lines]]
    outer, largest_inner = mean_steps[:, :lines], np.abs(mean_steps[:, lines:]).max(axis=1, keepdims=True)
    is_rim = np.abs(outer) > RIM_STEP * level.mean(axis=2) + 2 * largest_inner
    if is_rim.any():  # An edge in the scene seldom runs along the whole side, whereas a rim shows wherever it can.
        contrast = np.abs(samples[:, 1 : lines + 1] - np.median(samples[:, :lines], axis=2, keepdims=True))
        has_step = steps[:, :lines] * np.sign(outer)[..., None] > RIM_STEP / 2 * level
        is_rim &= (contrast * has_step).sum(axis=2) > RIM_FRACTION * contrast.sum(axis=2)
    return tuple((is_rim * np.arange(1, lines + 1)).max(axis=1).tolist())


def locate_nodes(
    source: SourceFrame, field: WarpField, grid: tuple[int, int], mask: Float32 | None = None
) -> Placement:
    """Locate the output's nodes in a source frame by its warp field. Only nodes inside `mask` count as visible."""
    edge_px = edge_margin_px(source)
    if kernels.USED:
        last_x, last_y = (side - 1 - edge_px for side in source.frame.size)
        nodes, planes = np.ascontiguousarray(field.source_px, np.float32), np.empty((3, *grid), np.float32)
        pairs, stacked = nodes.reshape(len(nodes), -1), planes.reshape(-1, grid[1])
        kernels.compiled.locate_nodes(pairs, stacked, edge_px, last_x, last_y)
        whole = Placement(source, planes[:2].transpose(1, 2, 0), planes[2])
    else:
        source_px = resample_nodes(field.source_px, grid)
        whole = Placement(source, source_px, inside_image(source_px, source.frame.size, edge_px).astype(np.float32))
    if mask is None:
        return whole
    return Placement(source, whole.source_px, whole.seen * (sample_overview(mask, whole) > 0.5), mask)


def resample_nodes(values: Float32, grid: tuple[int, int]) -> Float32:
    """Resample values (rows, cols, channels) on an edge-to-edge node grid to another grid of (rows, cols)."""
    rows, cols = values.shape[:2]
    step = (cols - 1) / (grid[1] - 1), (rows - 1) / (grid[0] - 1)
    return resample(values, (0, 0), step, (grid[1], grid[0]))


def luma_at_nodes(at: Placement) -> Float32:
    """Return a frame's blurred luma at the nodes (rows, cols), in 8-bit levels."""
    return sample_overview(at.source.smooth_overview, at)


def sample_overview(small: Float32, at: Placement) -> Float32:
    """Sample an image of the size of a frame's overview at the nodes (rows, cols), clamped at its edges."""
    scale = 1 / at.source.px_per_sample
    return sample_bilinear(small, at.source_px[..., 0], at.source_px[..., 1], scale, (scale - 1) / 2)


def align_neighbour(neighbour: Placement, own: Placement, own_luma: Float32) -> tuple[Placement, Float32]:
    """Align a neighbour to the frame by optical flow. Return it and its confidence (rows, cols), from 0 to 1.

    Both placements are on the `alignment_grid`.
    """
    refined = refine_by_flow(neighbour, own, own_luma)
    return refined, compare_images(own_luma, luma_at_nodes(refined), own.seen * refined.seen, Tolerance())[0]


def refine_by_flow(neighbour: Placement, own: Placement, own_luma: Float32) -> Placement:
    """Correct the placement of a neighbour by its optical flow from the frame."""
    field = _displace(neighbour.source_px, _flow(own, own_luma, neighbour))
    return locate_nodes(neighbour.source, field, own.seen.shape, neighbour.mask)


def compare_images(first: Float32, second: Float32, both: Float32, tolerance: Tolerance) -> tuple[Float32, Float32]:
    """Compare the luma (rows, cols) of a frame and of a neighbour where `both` are visible, and extrapolate the result.

    Returns the neighbour's confidence (rows, cols), from 0 to 1, and the offset (rows, cols) in 8-bit levels by which
    it must be brightened.
    """
    if kernels.USED:
        out = np.empty((2, *both.shape), np.float32)
        limits = tolerance.offset_max, tolerance.partial_confidence, PARTIAL_RAMP, SIMILARITY_RAMP, OVERLAP_RAMP
        constants = SIMILARITY_WINDOW[0], RESIDUAL_LEVELS, KNOWN, EXPOSURE_BLOCKS
        kernels.compiled.compare_images(first, second, both, out.reshape(-1, both.shape[1]), *limits, *constants)
        return out[0], out[1]
    moments = _block_moments(first, second, both)
    overlap = moments[0]
    similarity, offset = push_pull(_compare_blocks(moments, tolerance.offset_max), overlap).transpose(2, 0, 1)
    matches = ramp(similarity, *SIMILARITY_RAMP)
    matching_fraction = np.vdot(matches, overlap) / max(overlap.sum(), BLOCK_NODES**-2)
    partly_matches = tolerance.partial_confidence * ramp(similarity, *PARTIAL_RAMP)
    confidence = np.maximum(matches, partly_matches) * ramp(matching_fraction, *OVERLAP_RAMP)
    return _blocks_to_nodes(confidence, both.shape), _blocks_to_nodes(offset, both.shape)


def _block_means(values: Float32) -> Float32:
    """Average values (rows, cols) over blocks of nodes."""
    scale = 1 / BLOCK_NODES
    return np.asarray(cv2.resize(values, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA), np.float32)


def _blocks_to_nodes(values: Float32, grid: tuple[int, ...]) -> Float32:
    """Interpolate values (rows, cols) of blocks at the nodes of a grid of (rows, cols)."""
    padded = cv2.copyMakeBorder(values, 0, 1, 0, 1, cv2.BORDER_REPLICATE)  # the last nodes may not make up a block
    return np.asarray(cv2.resize(padded, None, fx=BLOCK_NODES, fy=BLOCK_NODES), np.float32)[: grid[0], : grid[1]]


def _displace(source_px: Float32, flow: Float32) -> WarpField:
    """Displace the source positions (rows, cols, 2) of the nodes by their flow, at the mean scale of the field."""
    rows, cols = source_px.shape[:2]
    across = (source_px[rows // 2, -1] - source_px[rows // 2, 0]) / (cols - 1)
    down = (source_px[-1, cols // 2] - source_px[0, cols // 2]) / (rows - 1)
    flow_px = (flow.reshape(-1, 2) @ np.array([across, down])).reshape(flow.shape)
    return WarpField(np.asarray(cv2.merge([source_px[..., 0], source_px[..., 1]]) + flow_px, np.float32))


def ramp(values: Float | Float32, none: float, full: float) -> Float32:
    """Map values linearly from 0 at `none` to 1 at `full`, and clip them to that range."""
    return np.asarray(((values - none) / (full - none)).clip(0, 1), np.float32)


def _flow(own: Placement, own_luma: Float32, neighbour: Placement) -> Float32:
    """Return the flow (x, y) in nodes from a frame to its neighbour: measured in their overlap, extrapolated beyond."""
    neighbour_luma = luma_at_nodes(neighbour)
    # Outside the overlap both images are the same, which holds uncertain flow at the edge close to the path's field.
    before = neighbour_luma + own.seen * (own_luma - neighbour_luma)
    after = before + neighbour.seen * (neighbour_luma - before)
    return _extend_flow(before, after, own.seen * neighbour.seen, _dense_flow(before, after))


def _extend_flow(before: Float32, after: Float32, overlap: Float32, flow: Float32) -> Float32:
    """Continue a flow (rows, cols, 2) smoothly from where it aligns two images within their overlap."""
    if kernels.USED:
        pairs = flow.copy().reshape(len(flow), -1)
        kernels.compiled.extend_flow(before, after, overlap, pairs, FLOW_MAX_NODES, RESIDUAL_LEVELS, KNOWN)
        return pairs.reshape(flow.shape)
    y, x = np.indices(overlap.shape, np.float32)
    residual = sample_bilinear(after, x + flow[..., 0], y + flow[..., 1]) - before
    near = flow[..., 0] ** 2 + flow[..., 1] ** 2 < FLOW_MAX_NODES**2
    return push_pull(flow, overlap * near / (1 + (residual / RESIDUAL_LEVELS) ** 2))


def _dense_flow(first: Float32, second: Float32) -> Float32:
    """Return the DIS flow (rows, cols, 2) between two small images in 8-bit levels, at their full resolution."""
    rows, cols = first.shape
    padding = 0, max(0, NODES_MIN - rows), 0, max(0, NODES_MIN - cols)
    before, after = (cv2.copyMakeBorder(cv2.convertScaleAbs(one), *padding, cv2.BORDER_WRAP) for one in (first, second))
    if getattr(_of_thread, "shape", None) != before.shape:
        dis = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
        _of_thread.dis, _of_thread.shape = dis, before.shape
        dis.setFinestScale(0)
        dis.setPatchStride(PATCH_STRIDE_NODES)
        dis.setGradientDescentIterations(DESCENT_STEPS)
        dis.setVariationalRefinementIterations(0)  # it triples the time, and gains no PSNR on average
    return np.asarray(_of_thread.dis.calc(before, after, None), np.float32)[:rows, :cols]


def _block_moments(first: Float32, second: Float32, both: Float32) -> Float32:
    """Return block means (5, rows, cols) over the area where `both` images are valid.

    They are of `both` itself, of each image, of the sum of their squares and of their squared difference.
    """
    first, second = first * both, second * both
    return np.array([_block_means(one) for one in (both, first, second, first**2 + second**2, (first - second) ** 2)])


def _compare_blocks(moments: Float32, offset_max: float) -> Float32:
    """Return the similarity (0 to 1) and the brightness offset of two images around each block, as (rows, cols, 2).

    The similarity compares their remaining difference with their contrast, so slightly shifted textures are similar.
    """
    sums = cv2.sepFilter2D(moments.transpose(1, 2, 0), -1, SIMILARITY_WINDOW, SIMILARITY_WINDOW).transpose(2, 0, 1)
    mean_first, mean_second, squares, difference = sums[1:] / np.maximum(sums[0], 1e-3)
    contrast = squares - mean_first**2 - mean_second**2
    mean_difference = mean_first - mean_second
    flatness = sums[0] / (contrast + RESIDUAL_LEVELS**2)  # at an edge, a difference is more likely misalignment
    total, weight = (cv2.blur(one, (EXPOSURE_BLOCKS,) * 2) for one in (flatness * mean_difference, flatness))
    offset = (total / np.maximum(weight, 1e-9)).clip(-offset_max, offset_max)
    remaining = difference - offset * (2 * mean_difference - offset)
    return np.array([np.maximum(1 - remaining / (contrast + RESIDUAL_LEVELS**2), 0), offset]).transpose(1, 2, 0)


def sample_bilinear(values: Float32, x: Float32, y: Float32, scale: float = 1.0, offset: float = 0.0) -> Float32:
    """Sample a grid (rows, cols) bilinearly at x and y, times `scale` plus `offset`; it is clamped at its edges."""
    values, x, y = (np.ascontiguousarray(one, np.float32) for one in (values, x, y))
    if kernels.USED and min(values.shape) >= 2:
        out = np.empty_like(x)
        kernels.compiled.sample_bilinear(values, x, y, out, scale, offset)
        return out
    x, y = (one * np.float32(scale) + np.float32(offset) for one in (x, y))
    return sample_nodes(values, x, y)
