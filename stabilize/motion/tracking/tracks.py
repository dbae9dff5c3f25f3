"""Chain the matches of consecutive frame pairs into tracks, with at most one track in each cell of a grid.

A `View` is a frame with its `Corners`, the points to track from it. A motion source (Lucas-Kanade or an optical flow
method) finds those points in the next frame. A point that is found continues its track there, and a cell that no track
reaches starts a new one at its strongest corner. Positions are pixels of the analysed frames.

See "Tracking" in docs/internals/method.md.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import islice, pairwise

import numpy as np
from numpy.typing import NDArray

from stabilize.geometry.similarity import complex_points, real_points
from stabilize.motion.observer import FlowCallback, TrackedPoints
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.sources import (
    DenseField,
    MotionSource,
    PicturePair,
    PointMatches,
    at_points,
    available_sources,
)
from stabilize.motion.tracking.corners import MARGIN_PX, Corners
from stabilize.motion.tracking.frozen_noise import discount_frozen_noise
from stabilize.motion.tracking.view import View
from stabilize.settings import Device


class Tracker:
    """Adds to each view its matches from the previous view, and replaces its corners by the continued tracks."""

    def __init__(
        self,
        source: MotionSource,
        device: Device = "auto",
        parameters: MotionParameters = PARAMETERS,
        on_flow: FlowCallback | None = None,
    ) -> None:
        self._on_flow = on_flow
        self._match_pairs = source.open(device)
        self._parameters = parameters
        self._takes_batches = source.needs.batch > 1
        fallbacks, _ = available_sources(source.further, device)
        # Each is opened on first use, because one may load a network.
        self._fallback_openers = [cache(partial(fallback.open, device)) for fallback in fallbacks]
        self._previous_view: View | None = None
        self._recent_shift = 0j  # moving average of the mean displacement x + iy of the tracks

    def track(self, views: Sequence[View], restarts: Callable[[int, int], bool] | None = None) -> list[View]:
        """Return the next views with their matches and tracks, using one call of the source.

        All tracks end at a frame for which `restarts(previous timestamp, timestamp)` is true.
        """
        chain = list(views) if self._previous_view is None else [self._previous_view, *views]
        expected = self._parameters.rivals.continued_fraction * self._recent_shift
        make_pair = partial(PicturePair, parameters=self._parameters, expected_shift=(expected.real, expected.imag))
        pairs = [make_pair(first.picture, second.picture, first.corners.points) for first, second in pairwise(chain)]
        flows = self._match_pairs(pairs) if pairs else []
        # The points of a batch were chosen in advance, so its tracks can continue only along dense flow.
        continues_tracks = not self._takes_batches or all(isinstance(flow, DenseField) for flow in flows)
        for index, (asked, flow) in enumerate(zip(pairs, flows, strict=True)):
            previous, view = chain[index : index + 2]
            pair = replace(asked, points=previous.corners.points) if index else asked
            matches, used_flow = self._best_matches(flow, pair, previous.corners)
            matches = discount_frozen_noise(matches, previous.corners, previous.picture, self._parameters)
            if self._on_flow is not None:
                dense = used_flow if isinstance(used_flow, DenseField) else None
                self._on_flow(TrackedPoints(previous.pts, previous.corners, matches), dense)
            corners = view.corners
            if continues_tracks and not (restarts and restarts(previous.pts, view.pts)):
                corners = continue_tracks(previous.corners, matches, corners, self._parameters)
                shift = complex(*(matches.weight @ (matches.points - pair.points) / (matches.weight.sum() + 1)))
                self._recent_shift += (shift - self._recent_shift) / self._parameters.rivals.recent_pairs
            else:
                self._recent_shift = 0j
            chain[index + 1] = replace(view, corners=corners, matches=matches)
        self._previous_view = chain[-1]
        # Drop the image pyramids: each is three times the size of its frame, and later stages buffer many views.
        return [replace(view, picture=replace(view.picture, pyramid=())) for view in chain[-len(views) :]]

    def resume(self, view: View) -> None:
        """Make the next call of `track` start from this view, which another tracker may have produced."""
        self._previous_view = view

    def _best_matches(
        self, flow: PointMatches | DenseField, pair: PicturePair, corners: Corners
    ) -> tuple[PointMatches, PointMatches | DenseField]:
        """Try the source's fallback methods while few corners are found. Return the best matches and their flow."""
        parameters = self._parameters
        matches = _clean_matches(at_points(flow, pair), corners, parameters)
        for open_fallback in self._fallback_openers:
            is_tracked = found_fraction(corners, matches, parameters) >= parameters.tracking.found_fraction_min
            if is_tracked or not corners.texture:  # no method can track a frame without texture
                break
            match_pairs = open_fallback()
            fallback_flow = match_pairs([pair])[0]
            alternative = _clean_matches(at_points(fallback_flow, pair), corners, parameters)
            if alternative.weight.sum() > matches.weight.sum():
                matches, flow = alternative, fallback_flow
        return matches, flow


def follow_views(
    views: Iterable[View],
    source: MotionSource,
    device: Device = "auto",
    restarts: Callable[[int, int], bool] | None = None,
    parameters: MotionParameters = PARAMETERS,
    *,
    on_flow: FlowCallback | None = None,
) -> Iterator[View]:
    """Yield the views with their matches and tracks (`Tracker.track`), computed in the source's batch size."""
    tracker = Tracker(source, device, parameters, on_flow)
    remaining = iter(views)
    while batch := list(islice(remaining, source.needs.batch)):
        yield from tracker.track(batch, restarts)


def found_fraction(corners: Corners, matches: PointMatches, parameters: MotionParameters = PARAMETERS) -> float:
    """Return the total weight of the plausible matches, divided by the number of corners that are stronger than noise.

    A match is plausible if it moves like the one before it in the grid, which a chance match rarely does.
    """
    is_found = matches.weight > 0
    flow = matches.points - corners.points
    moves_like_neighbour = _max_norm(flow[1:] - flow[:-1]) < parameters.tracking.error_max_px
    is_plausible = moves_like_neighbour & is_found[1:] & is_found[:-1]
    corner_count = int(np.count_nonzero(corners.strength > parameters.tracking.corner_strength_min))
    return float(matches.weight[1:] @ is_plausible) / max(corner_count, 1)


def continue_tracks(
    before: Corners, matches: PointMatches, fresh: Corners, parameters: MotionParameters = PARAMETERS
) -> Corners:
    """Return the points to track from a frame: in each cell the track that arrives there, or else the cell's corner.

    Args:
        before: The points of the previous frame.
        matches: Their positions in this frame.
        fresh: The corners that were detected in this frame.
        parameters: The thresholds of tracking.
    """
    thresholds, cell_count = parameters.tracking, fresh.grid[0] * fresh.grid[1]
    points = np.zeros(cell_count, np.complex64)  # x + iy
    points[fresh.cell] = complex_points(fresh.points)
    strength = np.zeros(cell_count, np.float32)
    strength[fresh.cell] = fresh.strength

    reached_cell, best_match = _best_match_per_cell(matches, fresh, parameters)
    origin = np.full(cell_count, -1)  # the cell that each track comes from; -1 for a new track
    origin[reached_cell] = before.cell[best_match]

    # A track slides off its corner over time, so it is put back on a corner that was detected nearby.
    tracked = complex_points(matches.points)[best_match]
    detected = points[reached_cell]
    is_corner = strength[reached_cell] > thresholds.corner_strength_min
    is_near = _max_norm(real_points(detected - tracked)) < thresholds.snap_px
    points[reached_cell] = np.where(is_corner & is_near, detected, tracked)

    cell = np.flatnonzero((strength > 0) | (origin >= 0))
    return replace(fresh, points=points[cell, None].view(np.float32), cell=cell, strength=strength[cell], origin=origin)


def _best_match_per_cell(
    matches: PointMatches, corners: Corners, parameters: MotionParameters
) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
    """Return the cells of the grid of `corners` in which usable matches end, and the most precise match of each."""
    assert matches.error_px is not None
    rows, cols = corners.grid
    width, height = corners.size
    x, y = np.ascontiguousarray(matches.points.T)
    border_distance = np.minimum(np.minimum(x, width - 1 - x), np.minimum(y, height - 1 - y))
    is_precise = (matches.weight > 0) & (matches.error_px < parameters.tracking.error_max_px)
    (usable,) = (is_precise & (border_distance >= MARGIN_PX / 2)).nonzero()
    col = np.minimum(x[usable].astype(np.intp) // (width // cols), cols - 1)
    row = np.minimum(y[usable].astype(np.intp) // (height // rows), rows - 1)
    cell, error_px = row * cols + col, matches.error_px[usable]
    least_error_px = np.full(rows * cols, np.inf, error_px.dtype)
    np.minimum.at(least_error_px, cell, error_px)
    is_best = error_px == least_error_px[cell]
    first_best = np.full(rows * cols, len(x))
    np.minimum.at(first_best, cell[is_best], usable[is_best])
    (cells,) = (first_best < len(x)).nonzero()
    return cells, first_best[cells]


def _max_norm(vectors: NDArray[np.floating]) -> NDArray[np.floating]:
    """Return max(|x|, |y|) of vectors (k, 2)."""
    magnitudes = np.abs(vectors)
    return np.asarray(np.maximum(magnitudes[:, 0], magnitudes[:, 1]))


def _clean_matches(matches: PointMatches, corners: Corners, parameters: MotionParameters) -> PointMatches:
    """Give every match of the `corners` a standard error, and give impossible matches zero weight and zero motion.

    If the source reports no errors, they are derived from its confidence and from the strength of the corners.
    """
    thresholds = parameters.tracking
    weight, error_px = matches.weight, matches.error_px
    if error_px is None:
        texture = np.minimum(corners.strength / thresholds.corner_strength_min, 1)
        weight = np.where(weight >= thresholds.weight_min, weight, 0) * texture**2
        error_px = thresholds.assumed_error_px / np.sqrt(np.maximum(weight, thresholds.weight_min**2))
    position_max = 2 * max(corners.size)
    is_valid = np.isfinite(weight + error_px) & (_max_norm(matches.points) < position_max)
    points = real_points(
        np.where(is_valid & (weight > 0), complex_points(matches.points), complex_points(corners.points))
    )
    weight = np.where(is_valid, weight, 0)
    error_px = np.where(is_valid, error_px, thresholds.error_max_px)
    as_float32 = partial(np.asarray, dtype=np.float32)
    return PointMatches(as_float32(points), as_float32(weight), as_float32(error_px), matches.ambiguity_px)
