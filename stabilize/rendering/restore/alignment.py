"""Align sharp neighbours with a blurred frame.

The path removes the camera's motion, and dense inverse search (Kroeger et al. 2016) finds parallax and moving objects.
Blur misleads that flow, so one step of Lucas-Kanade refines it, between the frame and the *reblurred* neighbour. Every
step only moves the nodes of the neighbour's warp field; its pixels are resampled once.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float32, WarpField
from stabilize.rendering.compose import Composed
from stabilize.rendering.fill.layers import ramp, resample_nodes
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.restore.accumulation import Aligned, Reference
from stabilize.rendering.restore.cells import (
    CELL_PX,
    box_mean,
    cell_grid,
    gaussian_mean,
    gradients,
    local_mean,
    structure_tensor,
    to_cells,
    to_nodes,
    to_pixels,
)
from stabilize.rendering.restore.sharpness import Neighbour, reduce_frame
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.sampling import inside_image, rescale_px
from stabilize.video.frame import Frame

FLOW_MIN_PX = 32  # OpenCV's flow can crash on a long image with a shorter side than this
FRAME_SIGMA_PX, NEIGHBOUR_SIGMA_PX = 1.5, 2.0  # blur that makes the two alike enough for the first flow
VARIATIONAL_STEPS = 2  # fewer than OpenCV's 5, because the flow is smoothed and refined afterwards
FLOW_CELLS = 5  # side of the box filter on that flow
PRIOR_CELLS = 31  # side of the surroundings whose mean flow is assumed where the image shows none


@dataclass(frozen=True, slots=True)
class View:
    """A source frame as the output shows it, at the working size."""

    source: SourceFrame
    source_px: Float32
    """(cell rows + 1, cell cols + 1, 2) the position of each node in the source frame."""
    shape: tuple[int, int]
    """(rows, cols) of the working image."""
    warp: Warp

    def luma(self) -> Float32:
        """Return the working image, in 8-bit levels."""
        reduced = self.source.cached(reduce_frame).luma
        field = WarpField(rescale_px(self.source_px, self.source.frame.size, reduced.size))
        plane = np.empty(self.shape, reduced.layout.dtype)
        self.warp(reduced, field, Frame(reduced.pts, reduced.layout, (plane,)))
        return np.multiply(plane, 255 / reduced.layout.max_value, dtype=np.float32)

    def visible(self) -> Float32:
        """Return for each cell 1 if it lies inside the source frame, else 0."""
        inside = inside_image(self.source_px, self.source.frame.size, -1.0)
        return (inside[1:, 1:] & inside[1:, :-1] & inside[:-1, 1:] & inside[:-1, :-1]).astype(np.float32)

    def displaced(self, flow: Float32) -> View:
        """Return the view that shows at each cell what this one shows at the end of its flow (..., 2)."""
        nodes, (rows, cols) = self.source_px, self.shape
        across, down = (nodes[:, -1] - nodes[:, 0]).mean(axis=0) / cols, (nodes[-1] - nodes[0]).mean(axis=0) / rows
        J_source_working = np.column_stack([across, down])  # the mean one, which also holds beyond the edge
        return replace(self, source_px=nodes + cv2.transform(to_nodes(flow), J_source_working))


def view_of(source: SourceFrame, composed: Composed, shape: tuple[int, int]) -> View:
    """Return a frame's view along the path, in a working image of (rows, cols)."""
    rows, cols = cell_grid(shape)
    field = composed.path.field(source.index, composed.slot.time_s)
    return View(
        source, np.ascontiguousarray(resample_nodes(field.source_px, (rows + 1, cols + 1))), shape, composed.warp
    )


def align_neighbours(
    neighbours: Sequence[Neighbour], own: View, reference: Reference, composed: Composed
) -> Iterator[tuple[View, Aligned]]:
    """Yield the final view of each neighbour, and its detail and trust in that view."""
    views = [view_of(neighbour.source, composed, own.shape) for neighbour in neighbours]
    own_visible = own.visible()
    for neighbour, view, flow in zip(neighbours, views, _first_flows(neighbours, views, reference), strict=True):
        first = view.displaced(flow)
        detail = _where_visible(reference.detail_of(first.luma()), first.visible(), reference.detail)
        reblurred = reference.reblur(detail)
        step = _refinement(reference, reblurred, flow)
        final = view.displaced(flow + step)
        relative = cv2.INTER_CUBIC | cv2.WARP_RELATIVE_MAP
        moved = cv2.remap(reblurred, to_pixels(step, own.shape), None, relative, borderMode=cv2.BORDER_REPLICATE)
        rigid = ramp(_strain(flow + step), *reference.parameters.strain_ramp)
        usable = rigid * own_visible * first.visible() * final.visible()
        detail = reference.detail_of(final.luma())
        trust = reference.trust(detail, np.asarray(moved, np.float32), usable)
        yield final, Aligned(detail, trust, neighbour.strength)


def _where_visible(image: Float32, visible_cells: Float32, otherwise: Float32) -> Float32:
    if visible_cells.all():
        return image
    return otherwise + to_pixels(visible_cells, image.shape) * (image - otherwise)


def _first_flows(neighbours: Sequence[Neighbour], views: Sequence[View], reference: Reference) -> list[Float32]:
    """Return the flow of the cells from the frame to each neighbour."""
    lumas = [_where_visible(view.luma(), view.visible(), reference.luma) for view in views]
    if len(neighbours) == 2 and min(one.lead for one in neighbours) > reference.parameters.long_blur_lead:
        # Interpolate by frame count: timestamps are often uneven although the capture times are not.
        flow, span = _dense_flow(*lumas), neighbours[1].steps - neighbours[0].steps
        return [flow * np.float32(one.steps / span) for one in neighbours]
    own = gaussian_mean(reference.luma, FRAME_SIGMA_PX)
    return [_dense_flow(own, gaussian_mean(luma, NEIGHBOUR_SIGMA_PX)) for luma in lumas]


def _dense_flow(first: Float32, second: Float32) -> Float32:
    """Return the smoothed flow of the cells from one image to the other; it is 0 for tiny images."""
    if min(first.shape) < FLOW_MIN_PX:
        return np.zeros((*cell_grid(first.shape), 2), np.float32)
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    search.setVariationalRefinementIterations(VARIATIONAL_STEPS)
    flow = search.calc(cv2.convertScaleAbs(first), cv2.convertScaleAbs(second), None)  # type: ignore[call-overload]
    return box_mean(to_cells(flow), FLOW_CELLS)


def _refinement(reference: Reference, reblurred: Float32, flow: Float32) -> Float32:
    """Return what one step of Lucas-Kanade adds to the flow of the cells.

    Along an edge, and along the blur, the images do not show the flow. There it is drawn to that of its surroundings.
    """
    prior, sigma_px = reference.parameters.flow_prior_energy, reference.parameters.refinement_px
    dx, dy = gradients((reference.detail + reblurred) * np.float32(0.5))
    residual = reference.detail - reblurred
    xx, xy, yy = structure_tensor(dx, dy, sigma_px)
    x_residual, y_residual = local_mean(dx * residual, sigma_px), local_mean(dy * residual, sigma_px)
    pull = prior * (box_mean(flow, PRIOR_CELLS) - flow)
    xx, yy, x_target, y_target = xx + prior, yy + prior, x_residual + pull[..., 0], y_residual + pull[..., 1]
    determinant = np.maximum(xx * yy - xy * xy, prior**2)  # its least value, were it not for rounding
    return np.dstack([(yy * x_target - xy * y_target) / determinant, (xx * y_target - xy * x_target) / determinant])


def _strain(flow: Float32) -> Float32:
    """Return how much the flow of the cells stretches and shears the image, in pixels per pixel."""
    squares = np.square(gradients(flow)).sum(axis=0)
    return np.asarray(np.sqrt(squares[..., 0] + squares[..., 1]) / CELL_PX, np.float32)
