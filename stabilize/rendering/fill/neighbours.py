"""The composer `fill`: fill the missing borders of an output frame from neighbouring frames.

Neighbours are chosen greedily by how much of the missing area they cover, and are blended in with feathered edges,
weighted by the confidence of their alignment. What no neighbour covers is inpainted. With person segmentation
(`rendering.fill.people`), people and background are filled as separate layers.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float32, StablePath, WarpField
from stabilize.rendering.fill.layers import Place, aligned, at_nodes, luma, node_grid, on_grid, place
from stabilize.rendering.fill.people import People, people_in
from stabilize.rendering.fill.push_pull import spread
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.tiles import OPACITY_MIN, corners_px, warp_and_blend
from stabilize.video.frame import Frame

NEAR_STEPS = (1, 2, 3, 4, 6, 8)  # frames from a frame to the nearest neighbours that are looked at, either way
FAR_EVERY = 5  # frames of the video from one to the next further away: the same serve several outputs, against flicker
REACH_FRAMES = 30
LAYERS_MAX = 9  # neighbours in an output frame; why these values: docs/decisions.md
NEAR_FRAMES = 4.0  # further away, a neighbour must show e times as much to be preferred
NEW_SHARE_MIN = 0.01  # fraction of the missing area that another neighbour must cover
CANDIDATE_STEP = 3  # nodes from one to the next at which neighbours are compared before they are chosen
GAIN_MIN = 0.3  # fraction of NEW_SHARE_MIN that an aligned neighbour must fill to be warped
MISFIT_DISCOUNT = 0.5  # where one neighbour does not fit, the next is less likely to: something moves there
EDGE_SHARE = 2 / 3  # weight of a frame at its outermost nodes, so that one frame passes into another
PEOPLE_FRAMES = 8  # the greatest distance at which a neighbour still shows a person's current pose
APART_SHARE = 0.33  # fraction of those neighbours in which people must move differently, to become a layer
GUESS_NODES = 3.0  # standard deviation of the blur of a person's outline where no frame shows it
ROUNDING_PX = 1e-3
BESIDE = np.ones((3, 3), np.uint8)  # a node and those around it
ADJACENT = cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3))


@dataclass(frozen=True, slots=True, eq=False)
class Candidate:
    """A neighbouring frame that may cover part of the missing area."""

    source: SourceFrame
    field: WarpField
    seen: Float32
    """(rows, cols) 1 where it shows the output's nodes, each CANDIDATE_STEP-th, else 0."""
    nearness: float
    """In time, 0 to 1."""
    mask: Float32 | None = None
    """Of the part of it that may be laid (`Place.mask`)."""


@dataclass(frozen=True, slots=True)
class Layer:
    """A region with one motion: the whole frame, its people or its background."""

    own: Place
    """Where the frame itself shows it."""
    neighbours: Sequence[Candidate]
    missing: Float32
    """(rows, cols) 1 where the output reaches beyond the frame."""


def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
    """Warp the source frame and fill the borders from its neighbours. See `compose.Composer`."""
    field = path.field(window.centre.index, slot.time_s)
    warp(window.centre.frame, field, out)
    if _lies_inside(field, window.centre.frame.size):
        return None
    own = place(window.centre, field, node_grid(out.size))
    own_share, neighbours = _inner(own.seen), candidates(window, slot, path, own)
    people = people_in(window.centre, path.geometry.rotation)
    in_front = [] if people is None else _candidates_of_people(people, field, neighbours)
    if people is None or not in_front:
        known = _lay_neighbours(Layer(own, neighbours, 1 - own.seen), own_share, out, warp)
        fill_rest(out, known, 1 - known, warp)
    else:
        known = _fill_apart(*_layers(people, field, own, in_front, neighbours), own_share, out, warp)
    return np.dstack([own_share, known])


def _lay_neighbours(layer: Layer, known: Float32, out: Frame, warp: Warp) -> Float32:
    """Blend neighbours in where the coverage `known` (rows, cols) is below 1, and return the new coverage."""
    own, own_luma, neighbours = layer.own, luma(layer.own), list(layer.neighbours)
    least = NEW_SHARE_MIN * float(layer.missing.mean())
    promising = layer.missing
    for _ in range(min(LAYERS_MAX, len(neighbours))):
        best = most_useful(neighbours, promising * (1 - known), least)
        if best is None:
            break
        neighbours.remove(best)
        laid, fit = aligned(place(best.source, best.field, own.seen.shape, best.mask), own, own_luma)
        promising = promising * (1 - MISFIT_DISCOUNT * laid.seen * (1 - fit))
        new = (1 - known) * _inner(laid.seen) * fit
        if float((new * layer.missing).mean()) < GAIN_MIN * least:
            continue
        known = known + new
        beside = cv2.dilate(laid.seen, BESIDE) * fit  # lest something else shows between two nodes at its edge
        share = np.divide(new, known, out=beside, where=known > 0)
        warp_and_blend(laid.source.frame, laid.source_px, share, out, warp)
    return known


def _candidates_of_people(people: People, field: WarpField, neighbours: Sequence[Candidate]) -> list[Candidate]:
    """Return near neighbours aligned on their people, or none if the people move with the background."""
    near = [one for one in neighbours if abs(one.source.index - people.source.index) <= PEOPLE_FRAMES]
    found = [(one, theirs) for one in near if (theirs := people.field(field, one.source)) is not None]
    if sum(people.move_apart(field, theirs, one.field) for one, theirs in found) <= APART_SHARE * len(near):
        return []
    return [_masked(replace(one, field=theirs), people.mask(one.source)) for one, theirs in found]


def _masked(one: Candidate, mask: Float32) -> Candidate:
    mask = mask if one.mask is None else mask * one.mask
    return replace(one, seen=place(one.source, one.field, one.seen.shape, mask).seen, mask=mask)


def _layers(
    people: People, field: WarpField, own: Place, in_front: list[Candidate], neighbours: list[Candidate]
) -> tuple[Layer, Layer]:
    """Return the layer of the people and the layer of the background."""
    source, missing = people.source, 1 - own.seen
    front, back = (place(source, field, missing.shape, mask) for mask in (people.mask(source), people.behind(source)))
    behind = [_masked(one, people.behind(one.source)) for one in neighbours]
    return Layer(front, in_front, missing), Layer(back, behind, missing)


def _fill_apart(front: Layer, back: Layer, own_share: Float32, out: Frame, warp: Warp) -> Float32:
    """Fill people first, then the background. Return the coverage by real frames (rows, cols), from 0 to 1.

    A person who is cut off by the frame's edge is inpainted where no frame shows them, instead of the background.
    """
    assert front.own.mask is not None
    known = _lay_neighbours(front, own_share, out, warp)
    person = at_nodes(front.own.mask, front.own)
    shown = person * own_share + known - own_share
    guessed = (1 - known) * np.asarray(cv2.GaussianBlur(person * _may_go_on(front), (0, 0), GUESS_NODES), np.float32)
    fill_rest(out, shown, guessed / np.maximum(known + guessed, 1e-6), warp)
    covered = _lay_neighbours(back, known + guessed, out, warp)
    fill_rest(out, (covered - guessed - shown).clip(0, 1), 1 - covered, warp)
    return np.asarray((covered - guessed).clip(0, 1), np.float32)


def _may_go_on(front: Layer) -> Float32:
    """Return a mask (rows, cols) that is 0 where the neighbours show no person, by a vote weighted by nearness."""
    votes = [
        one.nearness * (2 * one.seen - place(one.source, one.field, one.seen.shape).seen) for one in front.neighbours
    ]
    return on_grid((np.sum(votes, axis=0) >= 0).astype(np.float32)[..., None], front.missing.shape)[..., 0]


def _lies_inside(field: WarpField, size: tuple[int, int]) -> bool:
    """Return whether a source frame of (width, height) covers the whole output, to the edges of its pixels."""
    beyond = np.abs(field.source_px - (np.array(size) - 1) / 2) - np.array(size) / 2
    return bool(beyond.max() <= ROUNDING_PX)


def candidates(window: Window, slot: Slot, path: StablePath, own: Place) -> list[Candidate]:
    """Return the neighbours in the window that are considered for filling."""
    rows, cols = (max(2, n // CANDIDATE_STEP + 1) for n in own.seen.shape)
    out = []
    for step in _steps(window.centre.index):
        if 0 <= window.position + step < len(window.frames):
            source = window.frames[window.position + step]
            field, mask = path.field(source.index, slot.time_s), window.scene_mask(source)
            seen = place(source, field, (rows, cols), mask).seen
            out.append(Candidate(source, field, seen, np.exp(-abs(step) / NEAR_FRAMES), mask))
    return out


def _steps(index: int) -> list[int]:
    """Return the offsets from a frame to the neighbours that are considered."""
    near = [sign * away for away in NEAR_STEPS for sign in (-1, 1)]
    reach = range(-REACH_FRAMES, REACH_FRAMES + 1)
    return near + [step for step in reach if abs(step) > NEAR_STEPS[-1] and (index + step) % FAR_EVERY == 0]


def most_useful(neighbours: Sequence[Candidate], missing: Float32, least: float) -> Candidate | None:
    """Return the neighbour that covers most of `missing` (rows, cols), weighted by its nearness in time.

    Neighbours that cover less than the fraction `least` are excluded first, so that a distant one can still be chosen.
    The result is None if none remains.
    """
    missing = on_grid(missing[..., None], neighbours[0].seen.shape)[..., 0]
    shown = np.einsum("nij,ij->n", [one.seen for one in neighbours], missing) / missing.size
    useful = [pair for pair in zip(neighbours, shown.tolist(), strict=True) if pair[1] >= least]
    return max(useful, key=lambda pair: pair[0].nearness * pair[1])[0] if useful else None


def fill_rest(out: Frame, known: Float32, share: Float32, warp: Warp) -> None:
    """Inpaint `out` in place from where it is `known`, with opacity `share`. Both are (rows, cols), from 0 to 1."""
    if share.max() <= OPACITY_MIN:
        return
    rows, cols = known.shape
    planes = []
    for index, plane in enumerate(out.planes):
        shape = out.layout.plane_shape(index, cols, rows)
        size = shape[1], shape[0]
        # Sixteen pixels for each node are enough for a blur, and much faster than an average of all.
        small = cv2.resize(cv2.resize(plane, (2 * size[0], 2 * size[1])), size, interpolation=cv2.INTER_AREA)
        weight = cv2.resize(known, size, interpolation=cv2.INTER_AREA)
        filled = spread(small.reshape(*shape[:2], -1).astype(np.float32), weight.astype(np.float32))
        planes.append(np.rint(filled).astype(plane.dtype).reshape(shape))
    warp_and_blend(Frame(out.pts, out.layout, tuple(planes)), corners_px((cols, rows)), share, out, warp)


def _inner(seen: Float32) -> Float32:
    """Feather a visibility mask at the source frame's edge, but not at the output's edge."""
    return np.asarray(cv2.addWeighted(seen, EDGE_SHARE, cv2.erode(seen, ADJACENT), 1 - EDGE_SHARE, 0), np.float32)
