"""Follow the contours that cross a frame's edge, to find where in the frame each node of its border comes from.

Each side is treated as if it were the top one: `along` runs parallel to it, and `depth` outwards. A contour that
crosses the edge at `along` continues to `along + slope * depth`.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.rendering.fill.layers import edge_margin_px
from stabilize.rendering.frames.matching import SourceFrame

STRIP_DEPTH = 0.04  # in long sides: the strip inside the edge in which the contours are measured
WINDOW_SIGMA = 0.01  # in long sides: of the window along the edge that gives one slope
DETAIL_SIGMA = 1.0  # in samples of the overview: finer detail, such as print on a shirt, is no contour
PADDED_ROWS = 2  # at either end of the strip, in which the filters bend every contour towards the normal
SLOPE_MAX = 2.5  # a contour that is nearly parallel to the edge is rarely straight for long enough
REACH_PER_DEPTH = 0.5  # how far a contour takes its surroundings with it, in multiples of the border's depth
SQUEEZE_MAX = 0.6  # by which neighbouring contours may approach each other; at 1 they would cross
BACKGROUND_WEIGHT = 0.02  # of a contour that does not belong to an object
FLAT_ENERGY = 1e-3  # squared levels per sample; without any stronger contour, the direction is normal to the edge


@dataclass(frozen=True, slots=True)
class Roots:
    """Where the contours through k nodes enter a frame. Positions are in its pixels."""

    edge_px: Float32
    """(k, 2) the point of the frame's edge on each contour."""
    inwards: Float32
    """(k, 2) the step along that contour which leads one pixel further into the frame."""
    depth_px: Float32
    """(k,) how far each node lies beyond the edge; negative inside the frame."""

    def inside(self, distance_px: Float32 | float) -> Float32:
        """Return the points (k, 2) of the contours at a distance (k,) from the edge."""
        return np.asarray(self.edge_px + np.reshape(distance_px, (-1, 1)) * self.inwards, np.float32)


def find_roots(source: SourceFrame, nodes_px: Float32, objects: Float32) -> Roots:
    """Return the roots of nodes (k, 2) near or beyond a frame's edge.

    `objects` is a mask of the frame's overview, from 0 to 1, of the parts whose contours count.
    """
    first_px = max(edge_margin_px(source), 0.0)
    last_px = np.array(source.frame.size, np.float32) - 1 - first_px
    depths = np.concatenate([first_px - nodes_px.T, nodes_px.T - last_px[:, None]])  # left, top, right, bottom
    sides, depth_px = depths.argmax(axis=0), depths.max(axis=0)
    edge_px, inwards = np.empty_like(nodes_px), np.empty_like(nodes_px)
    for side in range(4):
        if not len(nodes := np.flatnonzero(sides == side)):
            continue
        is_far, normal = divmod(side, 2)
        along_px, sample_px = nodes_px[nodes, 1 - normal], source.px_per_sample
        luma, weight = (_edge_strip(image, side) for image in (source.overview, objects))
        slopes = _border_slopes(luma, weight, max(float(depth_px[nodes].max()) / sample_px, 1))
        slope = np.interp((along_px + 0.5) / sample_px - 0.5, np.arange(len(slopes)), slopes)
        edge_px[nodes, normal], inwards[nodes, normal] = (last_px[normal], -1) if is_far else (first_px, 1)
        edge_px[nodes, 1 - normal], inwards[nodes, 1 - normal] = along_px - slope * depth_px[nodes], -slope
    return Roots(edge_px, inwards, depth_px)


def _edge_strip(image: Float32, side: int) -> Float32:
    """Return the strip (rows, length) along the left, top, right or bottom side, with the outermost row first."""
    is_far, is_horizontal = divmod(side, 2)
    image = image if is_horizontal else image.T
    rows = max(round(STRIP_DEPTH * max(image.shape)), 3)
    return np.ascontiguousarray((image[::-1] if is_far else image)[:rows])


def _border_slopes(luma: Float32, objects: Float32, depth: float) -> Float:
    """Return the slope (length,) of the contours in a border of some depth beyond a strip, all in samples.

    Each contour votes where it passes through the middle of the border, so an oblique object keeps its direction.
    """
    rows, length = luma.shape
    long_side = rows / STRIP_DEPTH
    if not objects.any():
        return np.zeros(length)
    slope, strength = _strip_slopes(luma, objects + BACKGROUND_WEIGHT, WINDOW_SIGMA * long_side)
    places = np.arange(length)
    reached = np.rint(places + slope * (depth + rows) / 2).astype(np.intp).clip(0, length - 1)
    kernel = np.exp(-np.abs(np.arange(1 - length, length)) / (WINDOW_SIGMA * long_side + REACH_PER_DEPTH * depth))
    total, sloped = (
        np.convolve(np.bincount(reached, one, length), kernel, "valid") for one in (strength, strength * slope)
    )
    return _limit_change(sloped / (total + FLAT_ENERGY), SQUEEZE_MAX / depth)


def _strip_slopes(luma: Float32, weight: Float32, sigma: float) -> tuple[Float32, Float32]:
    """Return the slope and the strength (length,) of the contours in a strip, by its structure tensor.

    The slope is the least-squares shift from row to row. Contours count less the further they are from the edge, and
    the more they run along it, like a horizon behind a pole.
    """
    smooth = cv2.GaussianBlur(luma, (0, 0), DETAIL_SIGMA, borderType=cv2.BORDER_REPLICATE)
    outer_rows = min(PADDED_ROWS, (len(luma) - 1) // 2)
    inner = slice(outer_rows, len(luma) - outer_rows)
    across, inwards = (cv2.Sobel(smooth, -1, *order, scale=1 / 8)[inner] for order in ((1, 0), (0, 1)))
    products = np.array([across * across, across * inwards, inwards * inwards])
    steepness = products[0] / (products[0] + products[2] + FLAT_ENERGY)
    nearness = np.linspace(1, 0, len(across), endpoint=False, dtype=np.float32)[:, None]
    moments = (products * (weight[inner] * steepness * nearness)).mean(axis=1)
    xx, xy, yy = cv2.GaussianBlur(moments, (0, 1), sigma)
    coherence = np.hypot(xx - yy, 2 * xy) / (xx + yy + FLAT_ENERGY)
    return (xy / (xx + FLAT_ENERGY)).clip(-SLOPE_MAX, SLOPE_MAX), xx * coherence**2


def _limit_change(values: Float, step_max: float) -> Float:
    """Return the mean of the nearest sequences below and above `values` that change by at most `step_max` per step."""
    ramp = step_max * np.arange(len(values))

    def below(upper: Float) -> Float:
        from_left = np.minimum.accumulate(upper - ramp) + ramp
        return np.asarray(np.minimum(from_left, np.minimum.accumulate((upper + ramp)[::-1])[::-1] - ramp))

    return (below(values) - below(-values)) / 2
