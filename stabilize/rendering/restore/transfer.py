"""Transfer the detail of sharper neighbours to an output frame, at its full resolution and bit depth.

The spectra are accumulated in a working image, whose cost does not grow with the resolution. For finer detail and for
the chroma, the neighbours are blended into the output's own planes. What that changes in the band of the working image
is then replaced by the accumulated result.
"""

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.rendering.compose import Composed
from stabilize.rendering.fill.layers import ramp
from stabilize.rendering.frames.luma import add_to_plane
from stabilize.rendering.restore.accumulation import Reference
from stabilize.rendering.restore.alignment import View, align_neighbours, view_of
from stabilize.rendering.restore.cells import box_mean, coarse_part, to_cells, to_nodes, to_pixels
from stabilize.rendering.restore.parameters import DeblurParameters
from stabilize.rendering.restore.sharpness import Neighbour, reduce_frame
from stabilize.rendering.warp.tiles import warp_and_blend
from stabilize.video.decode.downscale import downscale_plane
from stabilize.video.frame import Frame, PixelLayout, Plane

WORKING_MIN_PX = 16  # the shortest side of a working image that has room for detail
COLOUR_CELLS = 5  # side of the area in which a change of colour is looked for
BESIDE = np.ones((3, 3), np.uint8)  # a cell and those around it


def transfer_detail(neighbours: Sequence[Neighbour], composed: Composed, parameters: DeblurParameters) -> None:
    """Sharpen an output frame in place."""
    centre, out = composed.window.centre, _without_alpha(composed.out)
    factor = centre.frame.size[0] / centre.cached(reduce_frame).luma.size[0]
    width, height = (round(side / factor) for side in out.size)
    if min(width, height) < WORKING_MIN_PX:
        return
    own = view_of(centre, composed, (height, width))
    reference = Reference(own.luma(), parameters)
    views, aligned = zip(*align_neighbours(neighbours, own, reference, composed), strict=True)
    change, opacities = reference.accumulate(aligned)
    # A tile spreads its change over all its pixels, but the border shows something else than the frame.
    inside = np.asarray(cv2.erode(own.visible(), BESIDE), np.float32)
    change *= to_pixels(inside, own.shape)

    luma, *chroma = out.planes
    luma_before, chroma_before = downscale_plane(luma, (width, height)), [plane.copy() for plane in chroma]
    _blend(views, [inside * to_cells(opacity) for opacity in opacities], out)
    blended = np.subtract(downscale_plane(luma, (width, height)), luma_before, dtype=np.float32)
    correction = change * (out.layout.max_value / 255) - blended
    add_to_plane(
        luma, np.asarray(cv2.resize(correction, out.size, interpolation=cv2.INTER_CUBIC), np.float32), out.layout
    )
    for plane, before in zip(chroma, chroma_before, strict=True):
        _keep_colour(plane, before, out.layout, parameters)


def _without_alpha(frame: Frame) -> Frame:
    """Return a view of the luma and the chroma. Transparency is never taken from a neighbour."""
    if not frame.layout.has_alpha:
        return frame
    return Frame(frame.pts, replace(frame.layout, planes=frame.layout.planes[:-1]), frame.planes[:-1])


def _blend(views: Sequence[View], opacities: Sequence[Float32], out: Frame) -> None:
    """Blend the neighbours into the output, so that each ends up with its opacity (cell rows, cell cols)."""
    shares = [to_nodes(opacity) for opacity in opacities]
    total = 1 - np.sum(shares, axis=0)  # of the layers so far; each later one covers some of them
    for view, share in zip(views, shares, strict=True):
        total += share
        warp_and_blend(_without_alpha(view.source.frame), view.source_px, share / total.clip(1e-3), out, view.warp)


def _keep_colour(plane: Plane, before: Plane, layout: PixelLayout, parameters: DeblurParameters) -> None:
    """Undo all but the fine detail of a change to a chroma plane, and that too where the neighbours' colour differs."""
    change = np.subtract(plane, before, dtype=np.float32)
    coarse = coarse_part(change)
    shift_levels = box_mean(np.abs(coarse), COLOUR_CELLS) * (255 / layout.max_value)
    # Where the blend changed nothing, nothing is undone.
    kept = to_pixels(ramp(shift_levels, *parameters.colour_ramp), plane.shape) * (change != 0)
    add_to_plane(plane, kept * (change - to_pixels(coarse, plane.shape)) - change, layout)
