"""Stretch the objects that cross a frame's edge to the edge of the output, where no neighbour continues them.

A near object that moves quickly is elsewhere in every neighbour, so a border that is filled from those cuts it off.
Each node of the border has a *root*: the place where the contour through it enters the frame (`contours`). Where the
neighbours that fill a node contradict the frame at its root, the frame's outermost strip is drawn out along the
contours instead. No pixel inside the frame moves, so the path still describes all of them, which `points_to_input`
and `render --inverse` rely on. Moving recorded pixels would also make that edge of the frame shake and bend.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32
from stabilize.rendering.fill.contours import Roots, find_roots
from stabilize.rendering.fill.layers import ALIGNMENT_CELLS, Placement, ramp, sample_bilinear
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.tiles import OPACITY_MIN, warp_and_blend
from stabilize.video.frame import Frame

CHROMA_WEIGHT = 2.0  # of a difference in chroma against one in luma: objects differ in colour more than waves or shade
CONFLICT_RAMP_LEVELS = 10.0, 22.0  # from a neighbour that shows the same as the frame, to one that shows something else
CONFLICT_MAX_LEVELS = 36.0  # so that one misaligned neighbour cannot outvote the others
AROUND = np.ones((3, 3), np.uint8)  # the nodes within which a neighbour may be misaligned, and an outline may lie
CHANGE_WEIGHT, CHANGE_WINDOW_NODES = 0.3, 13  # of the error that a stretch would have, and the side of its average
PROBE_CELLS = 2.0  # depth at which a root is compared, in cells of the alignment grid; nearer nodes may lie outside
RELEVANT_CELLS = 5  # depth beyond which a conflict concerns neither a root nor the contours around it
STRIP_FRACTION = 0.25  # depth of the strip that is drawn out, over the depth of the border


@dataclass(frozen=True, slots=True)
class Contribution:
    """What one neighbour has added to a border."""

    opacity: Float32
    """(rows, cols) on the `node_grid`, with which it was blended over the earlier ones."""
    conflict: Float32
    """Its `measure_conflict`, on the `alignment_grid`."""

    def as_background_of(self, objects: Float32) -> Contribution:
        """Return it as a background, which continues none of the `objects`: a mask on the `alignment_grid`."""
        return Contribution(self.opacity, np.maximum(self.conflict, CONFLICT_MAX_LEVELS * objects))


def measure_conflict(own_colours: Sequence[Float32], colours: Sequence[Float32], both: Float32) -> Float32:
    """Return by how many 8-bit levels (rows, cols) the frame differs from all that a neighbour shows near each node.

    Args:
        own_colours: Luma and chroma (rows, cols) of the frame, at the nodes of the `alignment_grid`.
        colours: The same of the neighbour, with its brightness and tint corrected.
        both: (rows, cols) 1 where both are visible.
    """
    total = np.zeros(both.shape, np.float32)
    for channel, (own, other) in enumerate(zip(own_colours, colours, strict=True)):
        nearest = np.minimum(np.maximum(own, cv2.erode(other, AROUND)), cv2.dilate(other, AROUND))
        total += (CHROMA_WEIGHT if channel else 1) * np.abs(own - nearest)
    return np.asarray(total * cv2.erode(both, AROUND))  # next to an edge, the blur of the colours sees only one side


def stretch_objects(
    nodes: Placement,
    contributions: Sequence[Contribution],
    out: Frame,
    warp: Warp,
    *,
    seen: Float32,
    is_border: NDArray[np.bool_],
    coverage: Float32,
    allowed: Float32 | None,
) -> Float32:
    """Draw the objects of a frame over its filled border, in place, and return their opacity (rows, cols).

    Args:
        nodes: The `node_grid` in the frame itself.
        contributions: Those of its neighbours, in their order.
        out: The output frame.
        warp: The backend.
        seen: 1 at the nodes of the `alignment_grid` that lie inside the frame.
        is_border: (rows, cols) the nodes that do not show the frame alone.
        coverage: (rows, cols) the opacity of the neighbours over the inpainting.
        allowed: A mask of the frame's overview that is 1 where it may be stretched; None means all 1.
    """
    opacity, border, source = np.zeros_like(coverage), np.flatnonzero(is_border), nodes.source
    near_border = cv2.dilate(1 - seen, AROUND, iterations=RELEVANT_CELLS)
    relevant = [one.conflict * near_border for one in contributions]
    if not len(border) or not any(one.max() > CONFLICT_RAMP_LEVELS[0] for one in relevant):
        return opacity
    conflicts = list(map(_with_outline, relevant))
    typical = np.mean(conflicts, axis=0)  # shows what moves, also for the nodes that no neighbour fills
    T_px_cell = _cells_to_pixels(nodes.source_px, typical.shape)
    source_px = nodes.source_px.transpose(2, 0, 1).copy()
    border_px = source_px.reshape(2, -1).take(border, axis=1).T
    roots = find_roots(source, border_px, _object_mask(typical, T_px_cell, source))

    probe_depth_px, last_px = (
        PROBE_CELLS * max(source.frame.size) / ALIGNMENT_CELLS,
        np.array(source.frame.size, np.float32) - 1,
    )
    probes_px = roots.inside(probe_depth_px).clip(probe_depth_px, last_px - probe_depth_px)
    cells_per_node = np.subtract(typical.shape, 1) / np.subtract(coverage.shape, 1)
    border_cells = (np.array(np.divmod(border, coverage.shape[1])) * cells_per_node[:, None])[::-1]
    probe_cells = border_cells + np.linalg.inv(T_px_cell[:, :2]) @ (probes_px - border_px).T
    x, y = probe_cells.astype(np.float32)[:, None]

    # The conflicts are blended like the neighbours themselves.
    conflict = np.zeros(len(border), np.float32)
    for contribution, of_neighbour in zip(contributions, conflicts, strict=True):
        conflict += contribution.opacity.take(border) * (sample_bilinear(of_neighbour, x, y)[0] - conflict)
    conflict += (1 - coverage.take(border)) * (sample_bilinear(typical, x, y)[0] - conflict)
    if conflict.max() <= CONFLICT_RAMP_LEVELS[0]:
        return opacity
    conflict -= CHANGE_WEIGHT * _change_along_contours(source, roots, border, coverage.shape)
    weight = ramp(conflict, *CONFLICT_RAMP_LEVELS)
    shown_px = stretched_px(roots).clip(0, last_px)
    if allowed is not None:
        weight *= _sample(allowed, source, probes_px) * _sample(allowed, source, shown_px)
    if weight.max() > OPACITY_MIN:
        source_px.reshape(2, -1)[:, border] = shown_px.T
        opacity.ravel()[border] = weight
        warp_and_blend(source.frame, source_px.transpose(1, 2, 0), opacity, out, warp)
    return opacity


def stretched_px(roots: Roots) -> Float32:
    """Return the points (k, 2) of the frame that a stretched edge shows at some nodes. A node inside it stays."""
    return roots.inside(np.maximum(STRIP_FRACTION * roots.depth_px, -roots.depth_px))


def _change_along_contours(
    source: SourceFrame, roots: Roots, border: NDArray[np.intp], grid: tuple[int, ...]
) -> Float32:
    """Return by how many levels (k,) the frame changes along each contour, as far inwards as its node lies outwards.

    A stretch is about that wrong. It suits a sleeve or a pole, but not a face, fur or a sign.
    """
    distances_px = np.maximum(roots.depth_px, 0) * np.linspace(0, 1, 3, dtype=np.float32)[:, None]
    luma = np.array([_sample(source.overview, source, roots.inside(distance_px)) for distance_px in distances_px])
    sums = np.zeros((*grid, 2), np.float32)
    sums.reshape(-1, 2)[border] = np.column_stack([np.ptp(luma, axis=0), np.ones(len(border))])
    total, count = cv2.blur(sums, (CHANGE_WINDOW_NODES,) * 2).reshape(-1, 2)[border].T
    return np.asarray(total / count, np.float32)


def _sample(overview: Float32, source: SourceFrame, points_px: Float32) -> Float32:
    """Sample an image of the size of a frame's overview at points (k, 2) of that frame."""
    scale = 1 / source.px_per_sample
    x, y = points_px.T[:, None]
    return sample_bilinear(overview, x, y, scale, (scale - 1) / 2).ravel()


def _with_outline(conflict: Float32) -> Float32:
    """Widen a conflict, so that the outline of an object comes with it, and fades out beside it."""
    return np.asarray(
        cv2.GaussianBlur(cv2.dilate(np.minimum(conflict, CONFLICT_MAX_LEVELS), AROUND), (3, 3), 0), np.float32
    )


def _object_mask(conflict: Float32, T_px_cell: Float, source: SourceFrame) -> Float32:
    """Return a mask of the frame's overview, from 0 to 1, of where there is a conflict on the alignment grid."""
    half_pixel = np.array([0, 0, 0.5])
    T_sample_cell = (T_px_cell + half_pixel) / source.px_per_sample - half_pixel
    objects, size = cv2.dilate(ramp(conflict, *CONFLICT_RAMP_LEVELS), AROUND), source.overview.shape[::-1]
    return np.asarray(cv2.warpAffine(objects, T_sample_cell, size, borderMode=cv2.BORDER_REPLICATE), np.float32)


def _cells_to_pixels(source_px: Float32, grid: tuple[int, ...]) -> Float:
    """Return the affine map (2, 3) from the nodes of a grid of (rows, cols) to the source that fits a field."""
    rows, cols = source_px.shape[:2]
    across = (source_px[rows // 2, -1] - source_px[rows // 2, 0]) / (grid[1] - 1)
    down = (source_px[-1, cols // 2] - source_px[0, cols // 2]) / (grid[0] - 1)
    centre = source_px[:: rows - 1, :: cols - 1].mean(axis=(0, 1))
    origin = centre - across * (grid[1] - 1) / 2 - down * (grid[0] - 1) / 2
    return np.column_stack([across, down, origin]).astype(np.float64)
