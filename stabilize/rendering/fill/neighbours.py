"""Fill the missing borders of an output frame from neighbouring frames (`--border fill`).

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
from stabilize.rendering.fill.layers import (
    Placement,
    align_neighbour,
    locate_nodes,
    luma_at_nodes,
    node_grid,
    resample_nodes,
    sample_overview,
)
from stabilize.rendering.fill.people import People, detect_people
from stabilize.rendering.fill.push_pull import push_pull
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.tiles import OPACITY_MIN, corners_px, warp_and_blend
from stabilize.video.frame import Frame

NEAR_STEPS = (1, 2, 3, 4, 6, 8)  # the distances in frames of the near neighbours, in both directions
FAR_EVERY = 5  # distant neighbours are every fifth frame of the video: outputs share them, which reduces flicker
REACH_FRAMES = 30  # at any frame rate, because all frames within reach are held in memory
LAYERS_MAX = 9  # neighbours per output frame; docs/decisions.md explains these values
NEAR_FRAMES = 4.0  # at 30 fps, a neighbour that is this much further away must cover e times as much to be preferred
NEW_FRACTION_MIN = 0.01  # fraction of the missing area that another neighbour must cover
CANDIDATE_STEP = 3  # the stride, in nodes, at which neighbours are compared before they are chosen
GAIN_MIN = 0.3  # fraction of NEW_FRACTION_MIN that an aligned neighbour must fill to be warped
MISMATCH_DISCOUNT = 0.5  # where one neighbour does not match, the next is less likely to: something moves there
EDGE_WEIGHT = 2 / 3  # the weight of a frame at its outermost nodes, which feathers the seams
PEOPLE_FRAMES = 8  # the greatest distance at which a neighbour still shows a person's current pose, at 30 fps
SEPARATE_FRACTION = 0.33  # people become a layer if they move differently in this fraction of those neighbours
OUTLINE_SIGMA_NODES = 3.0  # standard deviation of the blur of a person's outline where no frame shows it
ROUNDING_PX = 1e-3
BESIDE = np.ones((3, 3), np.uint8)  # a node and those around it
ADJACENT = cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3))


@dataclass(frozen=True, slots=True, eq=False)
class Candidate:
    """A neighbouring frame that may cover part of the missing area."""

    source: SourceFrame
    field: WarpField
    seen: Float32
    """(rows, cols) 1 where it covers the output, else 0, at every CANDIDATE_STEP-th node."""
    nearness: float
    """Its closeness in time, from 0 to 1."""
    mask: Float32 | None = None
    """The part of it that may be blended in (`Placement.mask`)."""


@dataclass(frozen=True, slots=True)
class Layer:
    """A region with one motion: the whole frame, its people or its background."""

    own: Placement
    """The placement of the region in the source frame itself."""
    neighbours: Sequence[Candidate]
    missing: Float32
    """(rows, cols) 1 where the output reaches beyond the frame."""


def fill_from_neighbours(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
    """Warp the source frame and fill the borders from its neighbours. See `compose.Composer`."""
    field = path.field(window.centre.index, slot.time_s)
    warp(window.centre.frame, field, out)
    if _lies_inside(field, window.centre.frame.size):
        return None
    own = locate_nodes(window.centre, field, node_grid(out.size))
    own_weight, neighbours = _feather(own.seen), find_candidates(window, slot, path, own)
    people = detect_people(window.centre, path.geometry.rotation)
    foreground = [] if people is None else _people_candidates(people, field, neighbours, window.rate_factor)
    if people is None or not foreground:
        known = _blend_neighbours(Layer(own, neighbours, 1 - own.seen), own_weight, out, warp)
        inpaint_remainder(out, known, 1 - known, warp)
    else:
        known = _fill_layers(*_split_layers(people, field, own, foreground, neighbours), own_weight, out, warp)
    return np.dstack([own_weight, known])


def _blend_neighbours(layer: Layer, known: Float32, out: Frame, warp: Warp) -> Float32:
    """Blend neighbours in where the coverage `known` (rows, cols) is below 1, and return the new coverage."""
    own, own_luma, neighbours = layer.own, luma_at_nodes(layer.own), list(layer.neighbours)
    gain_min = NEW_FRACTION_MIN * float(layer.missing.mean())
    priority = layer.missing
    for _ in range(min(LAYERS_MAX, len(neighbours))):
        best = best_candidate(neighbours, priority * (1 - known), gain_min)
        if best is None:
            break
        neighbours.remove(best)
        placement, confidence = align_neighbour(
            locate_nodes(best.source, best.field, own.seen.shape, best.mask), own, own_luma
        )
        priority = priority * (1 - MISMATCH_DISCOUNT * placement.seen * (1 - confidence))
        new = (1 - known) * _feather(placement.seen) * confidence
        if float((new * layer.missing).mean()) < GAIN_MIN * gain_min:
            continue
        known = known + new
        beside = (
            cv2.dilate(placement.seen, BESIDE) * confidence
        )  # or other content would show between the nodes at its edge
        opacity = np.divide(new, known, out=beside, where=known > 0)
        warp_and_blend(placement.source.frame, placement.source_px, opacity, out, warp)
    return known


def _people_candidates(
    people: People, field: WarpField, neighbours: Sequence[Candidate], rate_factor: float
) -> list[Candidate]:
    """Return near neighbours aligned on their people, or none if the people move with the background."""
    reach_frames = round(PEOPLE_FRAMES * rate_factor)
    near = [one for one in neighbours if abs(one.source.index - people.source.index) <= reach_frames]
    found = [(one, theirs) for one in near if (theirs := people.field(field, one.source)) is not None]
    if sum(people.move_apart(field, theirs, one.field) for one, theirs in found) <= SEPARATE_FRACTION * len(near):
        return []
    return [_apply_mask(replace(one, field=theirs), people.mask(one.source)) for one, theirs in found]


def _apply_mask(one: Candidate, mask: Float32) -> Candidate:
    mask = mask if one.mask is None else mask * one.mask
    return replace(one, seen=locate_nodes(one.source, one.field, one.seen.shape, mask).seen, mask=mask)


def _split_layers(
    people: People, field: WarpField, own: Placement, foreground: list[Candidate], neighbours: list[Candidate]
) -> tuple[Layer, Layer]:
    """Return the layer of the people and the layer of the background."""
    source, missing = people.source, 1 - own.seen
    front, back = (
        locate_nodes(source, field, missing.shape, mask) for mask in (people.mask(source), people.behind(source))
    )
    behind = [_apply_mask(one, people.behind(one.source)) for one in neighbours]
    return Layer(front, foreground, missing), Layer(back, behind, missing)


def _fill_layers(front: Layer, back: Layer, own_weight: Float32, out: Frame, warp: Warp) -> Float32:
    """Fill people first, then the background. Return the coverage by real frames (rows, cols), from 0 to 1.

    A person who is cut off by the frame's edge is inpainted where no frame shows them, instead of the background.
    """
    assert front.own.mask is not None
    known = _blend_neighbours(front, own_weight, out, warp)
    person = sample_overview(front.own.mask, front.own)
    person_known = person * own_weight + known - own_weight
    inpainted = (1 - known) * np.asarray(
        cv2.GaussianBlur(person * _person_votes(front), (0, 0), OUTLINE_SIGMA_NODES), np.float32
    )
    inpaint_remainder(out, person_known, inpainted / np.maximum(known + inpainted, 1e-6), warp)
    covered = _blend_neighbours(back, known + inpainted, out, warp)
    inpaint_remainder(out, (covered - inpainted - person_known).clip(0, 1), 1 - covered, warp)
    return np.asarray((covered - inpainted).clip(0, 1), np.float32)


def _person_votes(front: Layer) -> Float32:
    """Return a mask (rows, cols) that is 0 where the neighbours show no person, by a vote weighted by nearness."""
    votes = [
        one.nearness * (2 * one.seen - locate_nodes(one.source, one.field, one.seen.shape).seen)
        for one in front.neighbours
    ]
    return resample_nodes((np.sum(votes, axis=0) >= 0).astype(np.float32)[..., None], front.missing.shape)[..., 0]


def _lies_inside(field: WarpField, size: tuple[int, int]) -> bool:
    """Return whether a source frame of (width, height) covers the whole output, to the edges of its pixels."""
    beyond = np.abs(field.source_px - (np.array(size) - 1) / 2) - np.array(size) / 2
    return bool(beyond.max() <= ROUNDING_PX)


def find_candidates(window: Window, slot: Slot, path: StablePath, own: Placement) -> list[Candidate]:
    """Return the neighbours in the window that are considered for filling."""
    rows, cols = (max(2, n // CANDIDATE_STEP + 1) for n in own.seen.shape)
    near_frames = NEAR_FRAMES * window.rate_factor
    out = []
    for step in _steps(window.centre.index):
        if 0 <= window.position + step < len(window.frames):
            source = window.frames[window.position + step]
            field, mask = path.field(source.index, slot.time_s), window.scene_mask(source)
            seen = locate_nodes(source, field, (rows, cols), mask).seen
            out.append(Candidate(source, field, seen, np.exp(-abs(step) / near_frames), mask))
    return out


def _steps(index: int) -> list[int]:
    """Return the offsets from a frame to the neighbours that are considered."""
    near = [sign * away for away in NEAR_STEPS for sign in (-1, 1)]
    reach = range(-REACH_FRAMES, REACH_FRAMES + 1)
    return near + [step for step in reach if abs(step) > NEAR_STEPS[-1] and (index + step) % FAR_EVERY == 0]


def best_candidate(neighbours: Sequence[Candidate], missing: Float32, least: float) -> Candidate | None:
    """Return the neighbour that covers most of `missing` (rows, cols), weighted by its nearness in time.

    Neighbours that cover less than the fraction `least` are excluded first, so that a distant one can still be chosen.
    The result is None if none remains.
    """
    missing = resample_nodes(missing[..., None], neighbours[0].seen.shape)[..., 0]
    coverage = np.einsum("nij,ij->n", [one.seen for one in neighbours], missing) / missing.size
    useful = [pair for pair in zip(neighbours, coverage.tolist(), strict=True) if pair[1] >= least]
    return max(useful, key=lambda pair: pair[0].nearness * pair[1])[0] if useful else None


def inpaint_remainder(out: Frame, known: Float32, share: Float32, warp: Warp) -> None:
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
        filled = push_pull(small.reshape(*shape[:2], -1).astype(np.float32), weight.astype(np.float32))
        planes.append(np.rint(filled).astype(plane.dtype).reshape(shape))
    warp_and_blend(Frame(out.pts, out.layout, tuple(planes)), corners_px((cols, rows)), share, out, warp)


def _feather(seen: Float32) -> Float32:
    """Feather a visibility mask at the source frame's edge, but not at the output's edge."""
    return np.asarray(cv2.addWeighted(seen, EDGE_WEIGHT, cv2.erode(seen, ADJACENT), 1 - EDGE_WEIGHT, 0), np.float32)
