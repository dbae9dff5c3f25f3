"""Follow points through a video. A point that is found again stays; a cell without one gets its best corner."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import islice, pairwise

import numpy as np
from numpy.typing import NDArray

from stabilize.motion.fitting.models import as_complex, as_points
from stabilize.motion.sources import Follow, MotionSource, PicturePair, PointMatches, at_points, available_sources
from stabilize.motion.tracking.corners import MARGIN_PX, MIN_EIGENVALUE, Corners
from stabilize.motion.tracking.view import View
from stabilize.settings import Device

WEIGHT_MIN = 0.1  # of a match that says where its own point went; the tracker's coarsest windows have less
CONTINUED_ERROR_PX = 1.0  # a track ends with a less precise match
SNAP_PX = 6.0  # half a window
ASSUMED_ERROR_PX = 0.1  # of a match on a clear corner, if its source gives no estimate
FOUND_MIN = 0.05  # of the corners: chance gives up to 0.025 at a cut, and stage light leaves 0.1


class Tracker:
    """Adds to each view the matches that lead into it, and continues their tracks in its corners."""

    def __init__(self, source: MotionSource, device: Device = "auto") -> None:
        self._follow = source.open(device)
        self._device, self._continues = device, source.needs.batch == 1
        self._fallbacks = available_sources(source.further, device)[0]
        self._opened: dict[int, Follow] = {}
        self._before: View | None = None

    def track(self, views: Sequence[View], restarts: Callable[[int, int], bool] | None = None) -> list[View]:
        """Track into the next views, with one call of the source.

        All tracks end at a frame for which `restarts(previous pts, pts)` is true. A source that takes batches needs
        its points in advance, so it starts from fresh corners in every frame.
        """
        known = list(views) if self._before is None else [self._before, *views]
        pairs = [PicturePair(prev.picture, next_.picture, prev.corners.points) for prev, next_ in pairwise(known)]
        answers = self._follow(pairs) if pairs else []
        for index, (pair, answer) in enumerate(zip(pairs, answers, strict=True)):
            prev, view = known[index : index + 2]
            matches = self._or_fallback(_with_errors(at_points(answer, pair), prev.corners), pair, prev.corners)
            continues = self._continues and not (restarts and restarts(prev.pts, view.pts))
            at = continue_tracks(prev.corners, matches, view.corners) if continues else view.corners
            known[index + 1] = replace(view, corners=at, matches=matches)
        self._before = known[-1]
        # The pyramid is three times the size of the frame, and the views wait in several stages.
        return [replace(view, picture=replace(view.picture, pyramid=())) for view in known[-len(views) :]]

    def resume(self, view: View) -> None:
        """Continue from a view that was tracked elsewhere."""
        self._before = view

    def _or_fallback(self, matches: PointMatches, pair: PicturePair, at: Corners) -> PointMatches:
        """Ask the source's fallback methods in turn while few corners are found."""
        for index, source in enumerate(self._fallbacks):
            if not at.texture or found_fraction(at, matches) >= FOUND_MIN:
                break
            if index not in self._opened:
                self._opened[index] = source.open(self._device)
            other = _with_errors(at_points(self._opened[index]([pair])[0], pair), at)
            matches = max(matches, other, key=lambda one: float(one.weight.sum()))
        return matches


def follow_views(
    views: Iterable[View],
    source: MotionSource,
    device: Device = "auto",
    restarts: Callable[[int, int], bool] | None = None,
) -> Iterator[View]:
    """Yield the views as `Tracker.track` returns them, in the batches that the source asks for."""
    tracker, rest = Tracker(source, device), iter(views)
    while batch := list(islice(rest, source.needs.batch)):
        yield from tracker.track(batch, restarts)


def found_fraction(at: Corners, matches: PointMatches) -> float:
    """Return the weight of the matches that move like a neighbour, over the number of corners above the noise."""
    is_found, flow = matches.weight > 0, matches.points - at.points
    agrees = (_longer_axis(flow[1:] - flow[:-1]) < CONTINUED_ERROR_PX) & is_found[1:] & is_found[:-1]
    return float(matches.weight[1:] @ agrees) / max(int(np.count_nonzero(at.strength > MIN_EIGENVALUE)), 1)


def continue_tracks(before: Corners, matches: PointMatches, fresh: Corners) -> Corners:
    """Return the points of a frame: in each cell the most precise track that arrives there, or else its corner."""
    assert matches.error_px is not None
    (rows, cols), (width, height), (x, y) = fresh.grid, fresh.size, matches.points.T
    inside = np.minimum(np.minimum(x, width - 1 - x), np.minimum(y, height - 1 - y)) >= MARGIN_PX / 2
    found = np.flatnonzero(inside & (matches.weight > 0) & (matches.error_px < CONTINUED_ERROR_PX))
    found = found[np.argsort(matches.error_px[found], kind="stable")]
    col, row = (x[found].astype(np.intp) // (width // cols), y[found].astype(np.intp) // (height // rows))
    reached, first = np.unique(np.minimum(row, rows - 1) * cols + np.minimum(col, cols - 1), return_index=True)
    points, strength = np.zeros(rows * cols, np.complex64), np.zeros(rows * cols, np.float32)
    origin = np.full(rows * cols, -1)
    points[fresh.cell], strength[fresh.cell] = as_complex(fresh.points), fresh.strength
    arrived, origin[reached] = as_complex(matches.points)[found[first]], before.cell[found[first]]
    # A track slides off its corner over time, so it is put back on a corner that is found nearby.
    corner = points[reached]
    is_near = (strength[reached] > MIN_EIGENVALUE) & (_longer_axis(as_points(corner - arrived)) < SNAP_PX)
    points[reached] = np.where(is_near, corner, arrived)
    cell = np.flatnonzero((strength > 0) | (origin >= 0))
    return replace(fresh, points=points[cell, None].view(np.float32), cell=cell, strength=strength[cell], origin=origin)


def _longer_axis(vectors: NDArray[np.floating]) -> NDArray[np.floating]:
    return np.asarray(np.maximum(*np.abs(vectors).T))


def _with_errors(matches: PointMatches, at: Corners) -> PointMatches:
    """Drop impossible matches. Without errors from the source, derive them from confidence and texture."""
    weight, error = matches.weight, matches.error_px
    if error is None:
        weight = np.where(weight >= WEIGHT_MIN, weight, 0) * np.minimum(at.strength / MIN_EIGENVALUE, 1) ** 2
        error = ASSUMED_ERROR_PX / np.sqrt(np.maximum(weight, WEIGHT_MIN**2))
    is_valid = np.isfinite(weight + error) & (_longer_axis(matches.points) < 2 * max(at.size))
    points = as_points(np.where(is_valid & (weight > 0), as_complex(matches.points), as_complex(at.points)))
    weight, error = np.where(is_valid, weight, 0), np.where(is_valid, error, CONTINUED_ERROR_PX)
    return PointMatches(*(np.asarray(values, np.float32) for values in (points, weight, error)))
