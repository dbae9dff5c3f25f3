"""Fill the missing borders of an output frame from neighbouring frames (`--border fill`).

Neighbours are chosen greedily by how much of the missing area they cover, and are blended in with feathered edges,
weighted by the confidence of their alignment. What no neighbour covers is inpainted smoothly, and then gets texture
(`rendering.fill.texture`). An object that no neighbour continues is stretched from the frame itself
(`rendering.fill.stretch`). With person segmentation (`rendering.fill.people`), people and background are filled as
separate layers.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial

import cv2
import numpy as np

from stabilize.core import Float32, StablePath, WarpField
from stabilize.geometry.frame_rate import rate_factor
from stabilize.rendering.fill.borders import overhang_px
from stabilize.rendering.fill.gap import Gap, depth_px, feather
from stabilize.rendering.fill.layers import (
    Placement,
    Tolerance,
    alignment_grid,
    compare_images,
    edge_margin_px,
    locate_nodes,
    luma_at_nodes,
    node_grid,
    refine_by_flow,
    resample_nodes,
    sample_overview,
)
from stabilize.rendering.fill.lighting import add_levels, chroma_at_nodes, estimate_tint
from stabilize.rendering.fill.people import People, background_mask, detect_people, stretchable_mask
from stabilize.rendering.fill.push_pull import push_pull
from stabilize.rendering.fill.selection import Neighbour, best_candidate, find_candidates
from stabilize.rendering.fill.stretch import Contribution, measure_conflict, stretch_objects
from stabilize.rendering.fill.texture import add_texture, key_textures
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.tiles import OPACITY_MIN, corners_px, warp_and_blend
from stabilize.video.frame import Frame

LAYERS_MAX = 25  # neighbours per output frame
SUCCESS_FRACTION = 0.33  # a neighbour has failed if it closes less of the missing area that it covers
FAILURES_MAX = 5  # Where an object moves, all neighbours fail. After so many, its place is left to the stretch.
GAIN_MIN = 0.02  # fraction of the missing area that another neighbour must cover
MINOR_GAIN = 0.5  # one that covers less than this fraction, times its nearness, is placed without flow
EXPOSURE_MIN_LEVELS = 1.0  # a difference in brightness or colour of this many 8-bit levels is left uncorrected
OPAQUE_WEIGHT = 0.2  # below this total weight, the neighbours fade into the inpainting
TOLERANCE = Tolerance(offset_max=30.0, partial_confidence=0.15)  # so one partial match alone is not opaque
COVERAGE_MIN = 0.9  # a frame with this coverage at every node needs no inpainting
BESIDE = np.ones((3, 3), np.uint8)  # a node and those around it
PEOPLE_FRAMES = 8  # the greatest distance at which a neighbour still shows a person's current pose, at 30 fps
SEPARATE_FRACTION = 0.33  # people become a layer if they move differently in this fraction of those neighbours
OUTLINE_SIGMA_NODES = 3.0  # standard deviation of the blur of a person's outline where no frame shows it
ROUNDING_PX = 1e-3


@dataclass(frozen=True, slots=True)
class Layer:
    """A region with one motion: the whole frame, its people or its background."""

    own: Placement
    """The placement of the region in the source frame itself, on the `alignment_grid`."""
    neighbours: Sequence[Neighbour]
    missing: Float32
    """(rows, cols) 1 where the output reaches beyond the frame."""
    failures_max: int = LAYERS_MAX
    """The number of failed neighbours at which the search ends."""


def fill_from_neighbours(
    window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp, *, stretches: bool = True
) -> Float32 | None:
    """Warp the source frame and fill the borders from its neighbours. See `compose.Composer`."""
    field = path.field(window.centre.index, slot.time_s)
    warp(window.centre.frame, field, out)
    if overhang_px(field, window.centre.frame.size).max() <= ROUNDING_PX:
        return None
    grid, rotation = node_grid(out.size), path.geometry.rotation
    node_px = max(out.size) / (max(grid) - 1)
    nodes = locate_nodes(window.centre, field, grid)
    depth, edge_px = depth_px(nodes), edge_margin_px(window.centre)
    own_weight, inside = feather(depth, node_px, edge_px), _within_edge(depth - edge_px, node_px)
    own = locate_nodes(window.centre, field, alignment_grid(out.size))
    whole = Layer(
        own, find_candidates(window, slot, path, own), 1 - nodes.seen, FAILURES_MAX if stretches else LAYERS_MAX
    )
    people = detect_people(window.centre, rotation)
    foreground = [] if people is None else _people_candidates(people, field, whole.neighbours, path.timeline.interval_s)
    if people is None or not foreground:
        recorded, contributions = _blend_neighbours(whole, own_weight, out, warp)
        known = covered = background = _coverage(recorded, inside)
    else:
        front, back = _split_layers(people, field, whole, foreground)
        weight, person, inpainted = _fill_people(front, own_weight, out, warp)
        recorded, contributions = _blend_neighbours(back, weight, out, warp)
        recorded -= inpainted
        contributions = [one.as_background_of(front.own.seen) for one in contributions]
        covered = np.minimum(_coverage(recorded, inside) + inpainted, 1)
        known = covered - inpainted
        has_person = (person > OPACITY_MIN) | ((inpainted > 0) & (recorded < OPAQUE_WEIGHT))
        background = known * (cv2.dilate(has_person.view(np.uint8), BESIDE, iterations=2) == 0)  # nor the outline
    if covered.min() < COVERAGE_MIN:
        # Doubtful neighbours surround a hole and change with every frame, so they must not colour it.
        reliability = np.maximum(recorded, inside) ** 2
        inpaint_remainder(out, background * reliability, 1 - covered, warp)
        textures = key_textures(window, path, slot.time_s, partial(_texture_mask, window, rotation))
        add_texture(out, background, 1 - covered, textures)
    if stretches:
        allowed = _product(window.scene_mask(window.centre), stretchable_mask(window.centre, rotation))
        stretched = stretch_objects(
            nodes, contributions, out, warp, seen=own.seen, is_border=own_weight < 1, coverage=known, allowed=allowed
        )
        known = known * (1 - stretched * (1 - nodes.seen))
    return np.stack([own_weight, known]).transpose(1, 2, 0)


def _blend_neighbours(layer: Layer, known: Float32, out: Frame, warp: Warp) -> tuple[Float32, list[Contribution]]:
    """Blend neighbours in where the weight `known` (rows, cols) is below 1. Return the new weight, and their parts."""
    own, own_luma, own_chroma = layer.own, luma_at_nodes(layer.own), chroma_at_nodes(layer.own)
    gap = Gap(known, layer.missing, own.seen.shape, node_px=max(out.size) / (max(known.shape) - 1))
    contributions: list[Contribution] = []
    for placement in _aligned_neighbours(layer, gap, own_luma):
        luma, chroma, both = luma_at_nodes(placement), chroma_at_nodes(placement), own.seen * placement.seen
        confidence, offset = compare_images(own_luma, luma, both, TOLERANCE)
        gap.add(placement, confidence, offset)
        gap.add_tint(tint := estimate_tint(own_chroma - chroma, both * confidence))
        opacity = gap.to_grid(gap.opacity)
        warp_and_blend(placement.source.frame, placement.source_px, opacity, out, warp)
        colours = [luma + offset, *(chroma if tint is None else chroma + tint)]
        contributions.append(Contribution(opacity, measure_conflict([own_luma, *own_chroma], colours, both)))
    for channel, levels in enumerate((gap.brightening, *gap.tint)):
        visible = levels - levels.clip(-EXPOSURE_MIN_LEVELS, EXPOSURE_MIN_LEVELS)
        if visible.any():
            add_levels(out, channel, gap.to_grid(visible))
    return gap.to_grid(gap.weight, elsewhere=1), contributions


def _aligned_neighbours(layer: Layer, gap: Gap, own_luma: Float32) -> Iterator[Placement]:
    """Yield the best remaining neighbour for the gap, aligned. The caller adds each to the gap before the next."""
    own, missing_area, neighbours = layer.own, float(layer.missing.mean()), list(layer.neighbours)
    need, failures = resample_nodes(gap.to_grid(gap.need), own.seen.shape), 0
    for _ in range(LAYERS_MAX):
        if (
            failures == layer.failures_max
            or (best := best_candidate(neighbours, need, GAIN_MIN * missing_area)) is None
        ):
            return
        neighbours.remove(best)
        covered_area, needed_area = float(np.vdot(best.seen, need)) / need.size, need.mean()
        is_minor = covered_area < MINOR_GAIN * best.nearness * missing_area
        yield best.placement if is_minor else refine_by_flow(best.placement, own, own_luma)
        need = resample_nodes(gap.to_grid(gap.need), own.seen.shape)
        failures += bool(needed_area - need.mean() < SUCCESS_FRACTION * covered_area)


def _within_edge(depth: Float32, node_px: float) -> Float32:
    """Return 1 where no node nearby lies outside the usable frame, so that its faded edge needs no inpainting."""
    return np.asarray(cv2.erode((1 + (depth + 0.5) / node_px).clip(0, 1), BESIDE), np.float32)


def _coverage(weight: Float32, inside: Float32) -> Float32:
    """Return the opacity of the blended frames over the inpainting; at least that of `_within_edge`."""
    return np.asarray(np.maximum((weight / OPAQUE_WEIGHT).clip(0, 1), inside), np.float32)


def _texture_mask(window: Window, rotation: int | None, source: SourceFrame) -> Float32 | None:
    """Return the mask of a frame's overview from which texture may be copied: neither overlays nor people."""
    return _product(window.scene_mask(source), background_mask(source, rotation))


def _product(*masks: Float32 | None) -> Float32 | None:
    """Multiply masks, of which None stands for all 1."""
    given = [mask for mask in masks if mask is not None]
    return np.asarray(np.prod(given, axis=0), np.float32) if given else None


def _people_candidates(
    people: People, field: WarpField, neighbours: Sequence[Neighbour], interval_s: float
) -> list[Neighbour]:
    """Return near neighbours aligned on their people, or none if the people move with the background."""
    reach_frames = round(PEOPLE_FRAMES * rate_factor(interval_s))
    near = [one for one in neighbours if abs(one.source.index - people.source.index) <= reach_frames]
    found = [(one, theirs) for one in near if (theirs := people.field(field, one.source)) is not None]
    if sum(people.move_apart(field, theirs, one.field) for one, theirs in found) <= SEPARATE_FRACTION * len(near):
        return []
    return [one.restricted(people.mask(one.source), theirs) for one, theirs in found]


def _split_layers(people: People, field: WarpField, whole: Layer, foreground: list[Neighbour]) -> tuple[Layer, Layer]:
    """Return the layer of the people and the layer of the background."""
    source, grid = people.source, whole.own.seen.shape
    front, back = (locate_nodes(source, field, grid, mask) for mask in (people.mask(source), people.behind(source)))
    behind = [one.restricted(people.behind(one.source)) for one in whole.neighbours]
    return Layer(front, foreground, whole.missing), Layer(back, behind, whole.missing)


def _fill_people(front: Layer, own_weight: Float32, out: Frame, warp: Warp) -> tuple[Float32, Float32, Float32]:
    """Fill people in. Return the weights (rows, cols) of all that is covered, of recorded and of inpainted people.

    A person who is cut off by the frame's edge is inpainted where no frame shows them, instead of the background.
    """
    assert front.own.mask is not None
    known, _ = _blend_neighbours(front, own_weight, out, warp)
    nodes = locate_nodes(front.own.source, WarpField(front.own.source_px), known.shape)
    person = sample_overview(front.own.mask, nodes)
    person_known = person * own_weight + known - own_weight
    inpainted = (1 - known) * np.asarray(
        cv2.GaussianBlur(person * _person_votes(front), (0, 0), OUTLINE_SIGMA_NODES), np.float32
    )
    opaque_person = np.asarray(person_known > COVERAGE_MIN * np.maximum(known, OPAQUE_WEIGHT), np.float32)
    inpaint_remainder(out, opaque_person, inpainted / np.maximum(known + inpainted, 1e-6), warp)
    return known + inpainted, person_known, inpainted


def _person_votes(front: Layer) -> Float32:
    """Return a mask (rows, cols) that is 0 where the neighbours show no person, by a vote weighted by nearness."""
    votes = [
        one.nearness * (2 * one.seen - locate_nodes(one.source, one.field, one.seen.shape).seen)
        for one in front.neighbours
    ]
    return resample_nodes((np.sum(votes, axis=0) >= 0).astype(np.float32), front.missing.shape)


def inpaint_remainder(out: Frame, known: Float32, share: Float32, warp: Warp) -> None:
    """Inpaint `out` in place from where it is `known`, with opacity `share`. Both are (rows, cols), from 0 to 1."""
    if share.max() <= OPACITY_MIN:
        return
    rows, cols = known.shape
    planes = []
    for plane, shape in zip(out.planes, out.layout.plane_shapes(cols, rows), strict=True):
        size = shape[1], shape[0]
        # Sixteen pixels for each node are enough for a blur, and much faster than an average of all.
        small = cv2.resize(cv2.resize(plane, (2 * size[0], 2 * size[1])), size, interpolation=cv2.INTER_AREA)
        weight = cv2.resize(known, size, interpolation=cv2.INTER_AREA)
        filled = push_pull(small.reshape(*shape[:2], -1).astype(np.float32), weight.astype(np.float32))
        planes.append(np.rint(filled).astype(plane.dtype).reshape(shape))
    warp_and_blend(Frame(out.pts, out.layout, tuple(planes)), corners_px((cols, rows)), share, out, warp)
