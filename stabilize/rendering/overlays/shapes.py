"""Segment overlays from a few frames between which the scene has moved.

An edge that lies on the same pixels in all of these frames is fixed to the frame. Edges are compared instead of
intensities, because a plain sky is constant too and must not be pinned with the text in front of it. A scene edge that
moves along itself also stays in place, so a group of edges counts only if it has fixed corners (`fields.coherence`)
where the scene has moved.

Running digits, as in a clock, differ in every frame. They are recognised as edges that have the intensities of the
fixed text, lie in line with it, and are in a region that has such edges in all the frames.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import combinations

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, UInt8
from stabilize.geometry.coherence import BLOCK_PX, SOBEL_GAIN, Gradients, coherence
from stabilize.rendering.frames.luma import downscaled_luma, downscaled_size
from stabilize.video.frame import Frame

type Mask = NDArray[np.bool_]
type Box = tuple[slice, slice]
LONG_SIDE_PX = 960  # the limit of the long side of the images in which overlays are found
PANEL_EDGE, TEXT_EDGE, TEXT_CONTRAST = 2.0, 10.0, 35.0  # gray levels / px; the last is the upper quartile of a text
ALIGNED = 0.9  # the least cosine between two gradients of the same edge
COHERENCE_MIN = 0.5
EDGE_PIXELS_MIN = 30  # the fewest edge pixels of a text; a small symbol has about as many
PARALLEL = 0.75  # length of the mean of doubled gradient directions: 1 for a straight edge, below 0.5 for letters
OPAQUE = 0.6  # fraction of the edges of a text that lie beside constant pixels
INK_LEVELS = 15  # gray levels by which running digits may be less dark and less bright than the fixed text
CONSTANT_LEVELS = 12  # gray levels by which compression and noise may change an opaque pixel
PRESENT = 0.6  # fraction of a shape's edges that a frame must have to show it
RUNNING_CONTRAST = 0.6  # the least contrast of running digits, as a fraction of that of the fixed text
RUNNING_HEIGHTS = 4  # how far running digits may extend a line of text, in text heights
WORD_GAP, PANEL_GAP = 0.012, 0.06  # fractions of the long side: edges that are closer belong together
PANEL_SPAN, PANEL_THICKNESS = 0.4, 0.07  # fractions of the frame's side along a panel, and of its short side


class Edges:
    """The luma of a frame, downscaled by an integer factor, and its gradients."""

    def __init__(self, frame: Frame) -> None:
        self.gray = np.asarray(cv2.convertScaleAbs(downscaled_luma(frame, LONG_SIDE_PX)), np.uint8)
        self.blocks = Gradients(self.gray)

    @cached_property
    def gradient(self) -> NDArray[np.complex64]:
        """The gradient (h, w) as x + iy, in gray levels / px."""
        xy = np.dstack(cv2.spatialGradient(self.gray)).astype(np.float32) / np.float32(SOBEL_GAIN)
        return xy.view(np.complex64)[..., 0]

    @cached_property
    def extremes(self) -> tuple[UInt8, UInt8]:
        """The local minimum and maximum (h, w) of the gray levels around each pixel."""
        around = np.ones((5, 5), np.uint8)
        return np.asarray(cv2.erode(self.gray, around), np.uint8), np.asarray(cv2.dilate(self.gray, around), np.uint8)


@dataclass(frozen=True, slots=True)
class Shape:
    """One overlay: a line of text, a logo or a panel. Its arrays cover its box."""

    box: Box
    """Its rows and columns in the downscaled frame."""
    edges: Mask
    """Its fixed edges."""
    direction: NDArray[np.complex64]
    """The unit gradients of those edges."""
    area: Mask
    """The whole area of a panel; for text, the area in which running digits may appear."""
    contrast: float | None = None
    """The contrast of text, in gray levels / px; None for a panel."""
    stroke_px: int = 0
    """Gaps up to this width between the edges of text are part of it."""
    ink: tuple[float, float] = (0, 0)
    """Beside an edge of the text, a pixel is darker than the first level and one is brighter than the second."""

    @property
    def is_faint(self) -> bool:
        """Whether its edges are indistinguishable from scene texture, so that only fragments would be found."""
        return self.contrast is not None and self.contrast < TEXT_CONTRAST

    def pixels(self, frame: Edges) -> Mask | None:
        """Return the mask of the overlay within its box in a frame, or None if the frame does not show it."""
        gradient = frame.gradient[self.box]
        kept = self.edges & _matches_direction(
            gradient, self.direction, PANEL_EDGE if self.contrast is None else TEXT_EDGE
        )
        if kept.sum() < PRESENT * self.edges.sum():
            return None
        if self.contrast is None:
            return self.area
        return _morph(kept | (self.area & self.lettering(frame)), cv2.MORPH_CLOSE, self.stroke_px)

    def lettering(self, frame: Edges) -> Mask:
        """Return the mask of the edges in its box that have the contrast and the gray levels of the text."""
        (dark, bright), slope = (levels[self.box] for levels in frame.extremes), np.abs(frame.gradient[self.box])
        core = (slope > RUNNING_CONTRAST * (self.contrast or 0)) & (dark <= self.ink[0]) & (bright >= self.ink[1])
        return np.asarray((slope > TEXT_EDGE) & _morph(core, cv2.MORPH_DILATE, 3))


def matte_size(size: tuple[int, int]) -> tuple[int, int]:
    """Return the (width, height) at which overlays are detected in frames of this size."""
    return downscaled_size(size, LONG_SIDE_PX)


def find_shapes(frames: Sequence[Edges], moved: Mask) -> list[Shape]:
    """Return the overlays that all frames show. `moved` (h, w) marks where the scene has moved enough to tell."""
    shared = np.min([coherence(one.blocks, other.blocks) for one, other in combinations(frames, 2)], axis=0)
    blocks = (shared > COHERENCE_MIN).repeat(BLOCK_PX, 0).repeat(BLOCK_PX, 1)
    corners = moved & np.pad(blocks, [(0, n - m) for n, m in zip(moved.shape, blocks.shape, strict=True)])
    if not corners.any():
        return []
    corners = _morph(corners, cv2.MORPH_DILATE, 2 * BLOCK_PX, cv2.MORPH_RECT)  # blocks at an outline see the scene too
    constant = np.ptp([frame.gray for frame in frames], axis=0) <= CONSTANT_LEVELS
    total = np.sum([frame.gradient for frame in frames], axis=0)
    direction = total / np.maximum(np.abs(total), np.float32(1e-6))
    fixed = np.all([_matches_direction(frame.gradient, direction, PANEL_EDGE) for frame in frames], axis=0)
    strength = np.array([np.abs(frame.gradient) for frame in frames]).min(axis=0) * fixed
    panels = list(_find_panels(constant, fixed, direction, corners))
    for panel in panels:
        strength[panel.box][_morph(panel.area, cv2.MORPH_DILATE, 5)] = 0
    return [*panels, *_find_texts(frames, strength, direction, corners, constant)]


def drop_faint_shapes(shapes: Sequence[Shape], size: tuple[int, int]) -> list[Shape]:
    """Keep the shapes that most of several comparisons detect clearly, in a downscaled frame of (width, height).

    Parts of a faint logo stand out only against some backgrounds, and would flicker if they were pinned.
    """
    votes = np.zeros(size[::-1], np.int16)
    for shape in shapes:
        votes[shape.box] += shape.edges * np.int16(-1 if shape.is_faint else 1)
    return [shape for shape in shapes if not shape.is_faint and votes[shape.box][shape.edges].sum() > 0]


def _find_panels(constant: Mask, fixed: Mask, direction: NDArray[np.complex64], corners: Mask) -> Iterator[Shape]:
    """Yield the panels: large areas of constant pixels between fixed edges."""
    edges = fixed & constant
    between = _morph(edges & corners, cv2.MORPH_CLOSE, PANEL_GAP * max(fixed.shape), cv2.MORPH_RECT)
    solid = _morph(_morph(constant, cv2.MORPH_OPEN, 3), cv2.MORPH_CLOSE, 5) & between
    thick = _morph(solid, cv2.MORPH_OPEN, PANEL_THICKNESS * min(fixed.shape), cv2.MORPH_RECT)
    for box, area in _components(_morph(thick, cv2.MORPH_DILATE, 3)):
        # Lettering on a plain scene is constant too, but unlike a panel it does not reach the edge of the frame.
        at_edge = any(part.start == 0 or part.stop == n for part, n in zip(box, fixed.shape, strict=True))
        if at_edge and max(np.divide(area.shape, fixed.shape)) >= PANEL_SPAN:
            outlines, _ = cv2.findContours(area.astype(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
            whole = cv2.drawContours(np.zeros(area.shape, np.uint8), outlines, -1, 1, cv2.FILLED) > 0  # with its gauges
            yield Shape(box, edges[box] & area, direction[box].copy(), whole)


def _find_texts(
    frames: Sequence[Edges], strength: Float32, direction: NDArray[np.complex64], corners: Mask, constant: Mask
) -> Iterator[Shape]:
    """Yield the texts: groups of strong fixed edges that run in more than one direction."""
    strong, gap_px = (strength > TEXT_EDGE) & corners, WORD_GAP * max(strength.shape)
    opaque = _morph(constant, cv2.MORPH_DILATE, 3)  # an edge itself is mixed with the scene
    for group_box, group in _components(_morph(strong, cv2.MORPH_DILATE, gap_px)):
        members = group & strong[group_box]
        if members.sum() < EDGE_PIXELS_MIN or abs(np.mean(direction[group_box][members] ** 2)) > PARALLEL:
            continue
        contrast = float(np.percentile(strength[group_box][members], 75))
        edges = np.zeros_like(strong)
        edges[group_box] = members
        core = edges & (strength > RUNNING_CONTRAST * contrast)
        edges &= _morph(core, cv2.MORPH_DILATE, 5)  # without scene edges that happen to touch it
        box, height_px = _text_line(core)
        dark, bright = (levels[core] for levels in frames[0].extremes)
        ink = float(np.percentile(dark, 75)) + INK_LEVELS, float(np.percentile(bright, 25)) - INK_LEVELS
        stroke_px = int(np.clip(height_px / 4, 3, gap_px + 3))
        area = np.zeros_like(core[box])
        text = Shape(box, edges[box], direction[box], area, contrast, stroke_px, ink)
        if opaque[core].mean() > OPAQUE:
            lettered = [_morph(text.lettering(frame), cv2.MORPH_DILATE, min(height_px / 2, gap_px)) for frame in frames]
            for part, joined in _components(_morph(np.all(lettered, axis=0), cv2.MORPH_DILATE, gap_px)):
                area[part] |= joined & (joined & core[box][part]).any()
        yield _trim_box(text)


def _trim_box(shape: Shape) -> Shape:
    """Shrink a shape's box to the margin that closing its strokes needs, since it is searched for in many frames."""
    left, top, width, height = cv2.boundingRect((shape.edges | shape.area).astype(np.uint8))
    rows, cols = (
        slice(max(start - shape.stroke_px, 0), min(start + length + shape.stroke_px, n))
        for start, length, n in zip((top, left), (height, width), shape.area.shape, strict=True)
    )
    y, x = (part.start for part in shape.box)
    box = slice(y + rows.start, y + rows.stop), slice(x + cols.start, x + cols.stop)
    edges, direction, area = shape.edges[rows, cols], shape.direction[rows, cols], shape.area[rows, cols]
    return replace(shape, box=box, edges=edges.copy(), direction=direction.copy(), area=area.copy())


def _text_line(core: Mask) -> tuple[Box, int]:
    """Return the box of some edges, extended along its longer side for running digits, and the text height."""
    height_px = min(max((part for _, part in _components(_morph(core, cv2.MORPH_CLOSE, 3))), key=np.sum).shape)
    left, top, width, height = cv2.boundingRect(core.astype(np.uint8))
    room = RUNNING_HEIGHTS * min(width, height)
    across, down = room if 2 * width >= height else 3, room if 2 * height >= width else 3
    box = slice(max(top - down, 0), top + height + down), slice(max(left - across, 0), left + width + across)
    return box, height_px


def _matches_direction(gradient: NDArray[np.complex64], direction: NDArray[np.complex64], magnitude_min: float) -> Mask:
    return np.asarray((gradient * direction.conj()).real > np.maximum(ALIGNED * np.abs(gradient), magnitude_min))


def _components(mask: Mask) -> Iterator[tuple[Box, Mask]]:
    _, labels, stats, _ = cv2.connectedComponentsWithStats(mask.astype(np.uint8))
    for label, (left, top, width, height, _) in enumerate(stats[1:].tolist(), start=1):
        box = slice(top, top + height), slice(left, left + width)
        yield box, labels[box] == label


def _morph(mask: Mask, operation: int, width_px: float, form: int = cv2.MORPH_ELLIPSE) -> Mask:
    kernel = cv2.getStructuringElement(form, (int(width_px) | 1,) * 2)
    return np.asarray(cv2.morphologyEx(mask.astype(np.uint8), operation, kernel) > 0)


def dilate_matte(matte: UInt8, by_px: int) -> UInt8:
    """Dilate a matte by `by_px` pixels."""
    return np.asarray(cv2.dilate(matte, cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (2 * by_px + 1,) * 2)), np.uint8)
