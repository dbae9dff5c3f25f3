"""Detect black bars in a sample of frames.

Darkness alone does not make a bar: a night sky, a dark wall and a fade are dark too. A bar is a band along one side
that is flat black in every frame, apart from subtitles or a logo, and ends in a straight edge that is at the same line
in many frames. An edge in the scene is rarely straight and parallel to the frame, and it moves with the camera.
A level horizon under a night sky can pass all of that, but the stars shake with the scene, which text does not.

Each side is examined as a stack of lines, counted from the border inwards. Lines are summarised by their median, which
ignores noise, ringing and text. The black level and the noise are measured in each frame, so range and bit depth do not
matter. Levels are those of 8 bits.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, UInt8
from stabilize.core.geometry import AREA_PX_MIN, NO_BARS, Bars
from stabilize.video.decode.bar_content import edge_moves_with_scene, moves_with_scene, tracking_copy
from stabilize.video.frame import Plane

BLACK_MAX = 36  # limited-range black is 16, and analogue captures with a pedestal reach 32
LEVEL_TOLERANCE = 4  # by which the median of a black line may differ from the black level
NOISE_SIGMAS, NOISE_MAX = 2.5, 10.0  # a pixel is lit above so many standard deviations; noisier black is texture
POSITIONS = 160  # sampled along each line, at least
BLACK_FRACTION_MIN = 0.7  # of a bar; the rest may be subtitles or a logo
THIN_PX, THIN_BLACK_FRACTION_MIN = 2, 0.5  # a thin line consists largely of the ringing of the image beside it
STRAIGHT_FRACTION_MIN = 0.5  # of the length of an edge, where it must be visible
OUTSIDE_RATIO_MAX = 0.25  # brightness just outside an edge over that inside it
INSIDE_RATIO_MIN = 0.6  # brightness just inside an edge over that further in: a shadow keeps getting brighter
VOTES_MIN = 1 / 3  # fraction of the frames that must show the edge; in the others the image may be dark there
JITTER_PX = 2  # of the edge of a tape capture between frames
SHAKE_FRACTION = 0.1  # of the frame, within which an edge in another frame is taken to be the same one
CLEAR_STEP_MIN = 48  # height of an edge whose position can be measured; compression smears a dimmer one
IN_PLACE_PX = 0.7  # range of the measured positions of an edge that stands still
IN_PLACE_FRACTION_MIN = 0.85  # of the frames that show an edge, in which it must lie in that range
SOFT_PX_MIN, SOFT_FRACTION = 4, 1 / 160  # width of the softest edge: at least, and as a fraction of the frame
SETTLED_STEP, VISIBLE_RATIO = 0.04, 0.1  # brightness across an edge, relative to that inside
AREA_FRACTION_MIN = 1 / 8  # of the width and of the height
CONTENT_FRACTION_MIN = 0.1  # of a line that is lit where it crosses the image


@dataclass(frozen=True, slots=True)
class _Edge:
    """Where a bar ends, in lines from the border."""

    visible: int = 0
    """The first line that shows the image."""
    clean: int = 0
    """The first line that has no black and no ringing mixed in."""


class _Lines:
    """One frame seen from one side: samples (lines, positions) above the black level of the outermost line."""

    def __init__(self, samples: UInt8) -> None:
        level, noise = _black_of(samples[0])
        self.above = samples.astype(np.int16) - np.int16(level)
        self.noise = noise
        self.tolerance = LEVEL_TOLERANCE + NOISE_SIGMAS * noise
        self.is_black: NDArray[np.bool_] = np.median(self.above, axis=1) <= LEVEL_TOLERANCE + noise / 2
        self.soft_px = max(SOFT_PX_MIN, round(SOFT_FRACTION * len(samples)))

    @cached_property
    def edges(self) -> list[int]:
        """The lines at which a straight edge leads from black into the image."""
        rising = np.flatnonzero(self.is_black[:-1] & ~self.is_black[1:]) + 1
        return [line for line in rising.tolist() if line + self.soft_px < len(self.above) and self._is_straight(line)]

    def _is_straight(self, line: int) -> bool:
        outside, inside = self.above[max(line - 2, 0)], self.above[line + self.soft_px]
        is_step = (inside > self.tolerance) & (outside < np.maximum(OUTSIDE_RATIO_MAX * inside, self.tolerance / 2))
        if is_step.mean() < STRAIGHT_FRACTION_MIN:
            return False
        deeper = self.above[min(line + 3 * self.soft_px, len(self.above) - 1)]
        return bool(np.median(inside[is_step]) >= INSIDE_RATIO_MIN * np.median(deeper[is_step]))

    def allows_bar(self, width: int) -> bool:
        """Return whether so many outer lines can be a bar."""
        is_flat = (np.abs(self.above[:width]) <= self.tolerance).mean() >= _black_fraction_min(width)
        return bool(is_flat and self.is_black[max(width - JITTER_PX, 0) : width].any() and self._is_level(width))

    def _is_level(self, width: int) -> bool:
        """Return whether the outer lines have the same black all along the side.

        The texture of a dark object passes for noise in single pixels. Noise averages out across the band, whereas
        shading does not. The quartiles leave room for text.
        """
        low, high = np.percentile(self.above[:width], (25, 75), axis=0)
        tolerance = LEVEL_TOLERANCE + NOISE_SIGMAS * self.noise / np.sqrt(width)
        return bool(((low <= tolerance) & (high >= -tolerance)).mean() >= _black_fraction_min(width))

    def profile(self, line: int) -> NDArray[np.float64]:
        """Return the brightness (soft_px + 1,) from an edge inwards, relative to that inside."""
        across = self.above[line : line + self.soft_px + 1]
        across = across[:, across[-1] > self.tolerance]
        return np.asarray(np.median(across / across[-1], axis=1))

    def is_plain(self) -> bool:
        """Return whether most of what is lit has one level, like a shape on black and unlike a scene."""
        lit = self.above[self.above > self.above.max() / 4]
        return bool(lit.size and np.ptp(np.percentile(lit, (25, 75))) <= 2 * self.tolerance)

    def position(self, line: int) -> float:
        """Return where an edge has half of the brightness inside. Unlike its first lit line, that ignores exposure."""
        rising = np.maximum.accumulate([0, *self.profile(line)])
        return line + float(np.interp(0.5, rising, np.arange(len(rising))))


@dataclass(frozen=True, slots=True)
class _Side:
    """All frames seen from one side."""

    frames: Sequence[_Lines]
    """Empty if the side cannot have a bar."""
    shows_scene: Callable[[int], bool]
    """Whether the content of so many outer lines moves with the scene."""
    edge_follows_scene: Callable[[Float], bool]
    """Whether an edge with these positions in the frames moves with the scene."""

    @property
    def lit_frames(self) -> list[_Lines]:
        """The frames that are not black."""
        return [lines for lines in self.frames if not lines.is_black.all()]


def detect_bars(frames: Iterable[UInt8]) -> Bars:
    """Return the bars that all frames (height, width) of 8-bit luma share.

    No further frame is drawn once each side has been seen without a black border, which is usually in the first frame.
    """
    is_possible = [True] * 4
    # Only some rows and some columns of each frame are kept, both as (lines, positions).
    columns: list[UInt8] = []
    rows: list[UInt8] = []
    copies: list[UInt8] = []
    for luma in frames:
        is_possible = [was and _may_be_bar(border) for was, border in zip(is_possible, _borders(luma), strict=True)]
        if not any(is_possible):
            return NO_BARS
        columns.append(luma[:: _stride(luma.shape[0])].T.copy())
        rows.append(luma[:, :: _stride(luma.shape[1])].copy())
        copies.append(tracking_copy(luma))
    if not rows:
        return NO_BARS
    width, height = len(columns[0]), len(rows[0])

    def side_up(side: int) -> list[UInt8]:
        return [np.rot90(copy, side - 1) for copy in copies]

    def shows_scene(side: int, lines: int) -> bool:
        return moves_with_scene(side_up(side), lines / (height if side % 2 else width))

    def edge_follows_scene(side: int, positions: Float) -> bool:
        return edge_moves_with_scene(side_up(side), positions / (height if side % 2 else width))

    def both_ends(stack: Sequence[UInt8], side: int, along: slice, length: int) -> tuple[_Edge, _Edge]:
        used = slice(-(-along.start // _stride(length)), -(-along.stop // _stride(length)))
        ends = (
            _Side(
                [_Lines(lines[::direction, used]) for lines in stack] if is_possible[index] else [],
                partial(shows_scene, index),
                partial(edge_follows_scene, index),
            )
            for index, direction in ((side, 1), (side + 2, -1))
        )
        near, far = _opposite_edges(*ends)
        fits = len(stack[0]) - near.clean - far.clean >= max(AREA_PX_MIN, AREA_FRACTION_MIN * len(stack[0]))
        return (near, far) if fits else (_Edge(), _Edge())

    # In a windowbox, an edge is only as long as the image.
    left, right = both_ends(columns, 0, _content(rows), height)
    top, bottom = both_ends(rows, 1, slice(left.clean, width - right.clean), width)
    if top.clean or bottom.clean:
        left, right = both_ends(columns, 0, slice(top.clean, height - bottom.clean), height)
    rim = [edge.clean - edge.visible for edge in (left, top, right, bottom)]
    return Bars((left.clean, top.clean, right.clean, bottom.clean), (rim[0], rim[1], rim[2], rim[3]))


def may_have_bars(luma: Plane, extra_bits: int = 0) -> bool:
    """Return False if this frame alone rules out bars. Its samples have `extra_bits` more than 8 bits."""
    half_level = (1 << extra_bits) // 2
    rounded = ((border.astype(np.uint32) + half_level) >> extra_bits for border in _borders(luma))
    return any(_may_be_bar(np.minimum(border, 255).astype(np.uint8)) for border in rounded)


def _borders(luma: NDArray[Any]) -> tuple[NDArray[Any], ...]:
    """Return the outermost lines of a frame: left, top, right and bottom."""
    return luma[:, 0], luma[0], luma[:, -1], luma[-1]


def _stride(length: int) -> int:
    return max(length // POSITIONS, 1)


def _black_of(line: UInt8) -> tuple[float, float]:
    """Return the level of a line and the standard deviation of its noise, both robust.

    The noise is measured between neighbours, so that a gradient does not count as noise.
    """
    steps = np.abs(np.diff(line.astype(np.int16)))
    return float(np.median(line)), float(np.median(steps)) if len(steps) else 0.0


def _black_fraction_min(width: int) -> float:
    return THIN_BLACK_FRACTION_MIN if width <= THIN_PX else BLACK_FRACTION_MIN


def _may_be_bar(border: UInt8) -> bool:
    samples = border[:: _stride(len(border))]
    level, noise = _black_of(samples)
    is_flat = np.abs(samples - level) <= LEVEL_TOLERANCE + NOISE_SIGMAS * noise
    return bool(level <= BLACK_MAX and noise <= NOISE_MAX and is_flat.mean() >= _black_fraction_min(1))


def _content(rows: Sequence[UInt8]) -> slice:
    """Return roughly the rows that show anything in some frame."""
    lit = np.flatnonzero((np.max(rows, axis=0) > BLACK_MAX).mean(axis=1) >= CONTENT_FRACTION_MIN)
    return slice(int(lit[0]), int(lit[-1]) + 1) if len(lit) >= AREA_PX_MIN else slice(0, len(rows[0]))


def _opposite_edges(near: _Side, far: _Side) -> tuple[_Edge, _Edge]:
    """Return the edges of two opposite sides. Where a dark image hides one, bars are taken to be symmetric."""

    def mirrored(edge: _Edge, side: _Side) -> _Edge:
        is_black = edge.visible and side.frames and all(one.allows_bar(edge.visible) for one in side.frames)
        return edge if is_black and not side.shows_scene(edge.visible) else _Edge()

    first, second = _find_edge(near), _find_edge(far)
    return first if first.clean else mirrored(second, near), second if second.clean else mirrored(first, far)


def _edge_positions(frames: Sequence[_Lines], width: int) -> Float:
    """Return the position of the edge at about `width` in each frame; NaN where a frame does not show it clearly."""
    positions = np.full(len(frames), np.nan)
    for index, frame in enumerate(frames):
        nearest = min(frame.edges, key=lambda line: abs(line - width), default=None)
        if nearest is None or abs(nearest - width) > SHAKE_FRACTION * len(frame.above):
            continue
        if np.median(frame.above[nearest + frame.soft_px]) >= CLEAR_STEP_MIN:
            positions[index] = frame.position(nearest)
    return positions


def _stands_still(side: _Side, width: int) -> bool:
    """Return whether the edge at about `width` keeps its position in the frames that show it clearly.

    The outline of a plain shape must keep it exactly. That of a scene may jitter like a tape or weave like the gate of
    a film scan, but not along with the scene. Otherwise it has moved only if the opposite edge has moved too; if not,
    a dark part of the scene hides it.
    """
    all_positions = _edge_positions(side.frames, width)
    positions, frames = all_positions[np.isfinite(all_positions)], side.lit_frames
    if not len(positions) or np.ptp(positions) <= IN_PLACE_PX:
        return True
    if side.edge_follows_scene(all_positions):
        return False
    if all(frame.is_plain() for frame in frames):
        tolerance_px = IN_PLACE_PX
    elif np.ptp([np.ptp(np.flatnonzero(~frame.is_black)) for frame in frames]) <= JITTER_PX:
        tolerance_px = IN_PLACE_PX + frames[0].soft_px
    else:
        return True
    offsets = np.subtract.outer(positions, positions)
    return bool(((offsets >= 0) & (offsets <= tolerance_px)).mean(axis=0).max() >= IN_PLACE_FRACTION_MIN)


def _find_edge(side: _Side) -> _Edge:
    """Return the innermost edge that ends a bar; outer ones are those of subtitles."""
    frames = side.lit_frames
    edges = [lines.edges for lines in frames]
    votes_min = max(VOTES_MIN * len(frames), min(len(frames), 2))
    found = _Edge()
    for width in sorted({line for lines in edges for line in lines}):
        if width < found.visible + JITTER_PX + 1 and found.clean:
            continue  # the same edge
        near = ([line for line in lines if width <= line <= width + JITTER_PX] for lines in edges)
        votes = [(frame, lines[-1]) for frame, lines in zip(frames, near, strict=True) if lines]
        if len(votes) >= votes_min and all(frame.allows_bar(width) for frame in frames):
            if not _stands_still(side, width):
                continue
            if side.shows_scene(width):
                break
            profile = np.median([frame.profile(line) for frame, line in votes], axis=0)
            unsettled = np.flatnonzero(np.abs(np.diff(profile)) > SETTLED_STEP)
            clean = max(line for _, line in votes) + (int(unsettled[-1]) + 1 if len(unsettled) else 0)
            found = _Edge(min(width + int(np.argmax(profile >= VISIBLE_RATIO)), clean), clean)
    return found
