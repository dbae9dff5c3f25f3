"""Detect that the measured motion may be that of a large object, because a second layer could be the scene.

The tracks that a walk's parallax leaves outside the homography are few, or have no common motion. Those of the scene
behind a passing train do have one. The scene also lies around what passes through it, which `passing` uses.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import numpy as np

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.motion import MIN_INLIERS, Mask, PairMotion, Points
from stabilize.metrics.robust.series import Signal

# The limits were chosen on real clips: walks, passing vehicles, and objects in front of the camera.
LAYER_RANSAC_PX, LAYER_ITERATIONS = 1.0, 100
TRACK_FRACTION_MIN = 0.1  # of all tracks, that only the second layer explains
OUTLIER_FRACTION_MIN = 0.6  # of the outliers, that it explains: 0.9 behind a train, 0.3 to 0.5 with strong parallax
AREA_FRACTION_MIN = 0.25  # of the convex hull of all tracks, that the second layer's hull covers
LAYER_TRACKS_MIN = 8  # that only one of the two layers explains
REFIT_PX = 0.5  # leaves out the far end of a train, which moves almost like the scene
WINDOW_S = 1.0  # the layers must compete in most frame pairs of such a window
RANGES_SHOWN = 3
NOTE_START = "two layers of motion compete"  # stored scores contain the note, and are recognised by this


def second_layer(motion: PairMotion) -> PairMotion | None:
    """Return the similarity that most outliers share, with all the tracks that it explains; None if they are few."""
    prev, following, outlier = motion.prev, motion.following, ~motion.inlier
    if outlier.sum() < LAYER_TRACKS_MIN:
        return None
    S_next_prev, _ = cv2.estimateAffinePartial2D(
        prev[outlier], following[outlier], ransacReprojThreshold=LAYER_RANSAC_PX, maxIters=LAYER_ITERATIONS
    )
    if S_next_prev is None:
        return None
    predicted = prev @ S_next_prev[:, :2].T + S_next_prev[:, 2]
    in_layer = np.linalg.norm(predicted - following, axis=1) < LAYER_RANSAC_PX
    if (in_layer & outlier).sum() < LAYER_TRACKS_MIN:
        return None
    return PairMotion(np.vstack([S_next_prev, (0, 0, 1)]), prev, following, in_layer)


def tighten(layer: PairMotion) -> PairMotion:
    """Return a layer with only the tracks that agree closely, if there are enough of them."""
    predicted = layer.prev @ layer.H_next_prev[:2, :2].T + layer.H_next_prev[:2, 2]
    is_close = np.linalg.norm(predicted - layer.following, axis=1) < REFIT_PX
    return replace(layer, inlier=is_close) if is_close.sum() >= MIN_INLIERS else layer


def enclosure(layer: PairMotion, other: PairMotion) -> float:
    """Return how far a layer surrounds another: 1 if it does, 0 if they are side by side or mixed, -1 if inside it."""
    return _fraction_inside(other, layer) - _fraction_inside(layer, other)


def _fraction_inside(inner: PairMotion, outer: PairMotion) -> float:
    """Return the fraction of the tracks that only `inner` explains which lie in the convex hull of `outer`."""
    hull, points = cv2.convexHull(outer.prev[outer.inlier]), inner.prev[inner.inlier & ~outer.inlier].tolist()
    return float(sum(cv2.pointPolygonTest(hull, point, False) > 0 for point in points) / max(len(points), 1))


def has_competing_layer(motion: PairMotion) -> bool:
    """Return whether the outliers form a large rigid layer that moves less or spreads wider than the inliers."""
    prev, following, outlier = motion.prev, motion.following, ~motion.inlier
    tracks_min = max(MIN_INLIERS, TRACK_FRACTION_MIN * len(prev), OUTLIER_FRACTION_MIN * int(outlier.sum()))
    layer = second_layer(motion) if outlier.sum() >= tracks_min else None
    if layer is None or (layer.inlier & outlier).sum() < tracks_min:
        return False
    in_layer = layer.inlier
    area, moved_px = _hull_area(prev[in_layer]), np.linalg.norm(following - prev, axis=1)
    is_slower = bool(np.median(moved_px[in_layer]) < np.median(moved_px[motion.inlier]))
    is_wider = area > _hull_area(prev[motion.inlier])
    return area >= AREA_FRACTION_MIN * _hull_area(prev) and (is_slower or is_wider)


def _hull_area(points: Points) -> float:
    return float(cv2.contourArea(cv2.convexHull(points)))


def competing_ranges(t_s: Signal, competes: Mask) -> list[tuple[float, float]]:
    """Return (start, end) in s of the lasting competitions, from flags (N,) for the pairs of frames at t_s (N + 1,)."""
    ranges: list[tuple[float, float]] = []
    for first in np.flatnonzero(competes):
        stop = int(np.searchsorted(t_s, t_s[first] + WINDOW_S))
        flagged = first + np.flatnonzero(competes[first:stop])
        if (t_s[flagged + 1] - t_s[flagged]).sum() <= WINDOW_S / 2:
            continue
        continues = bool(ranges) and t_s[first] - ranges[-1][1] < WINDOW_S
        start_s = ranges.pop()[0] if continues else float(t_s[first])
        ranges.append((start_s, float(t_s[flagged[-1] + 1])))
    return ranges


def layer_notes(ranges_by_video: dict[str, list[tuple[float, float]]]) -> tuple[str, ...]:
    """Return one note that gives the `competing_ranges` of the "output" and the "input", if either has any."""
    places = [f"in the {video} ({_ranges_text(ranges)})" for video, ranges in ranges_by_video.items() if ranges]
    consequence = "stability, shake and jerk may be those of a moving object instead of the scene"
    return (f"{NOTE_START} {' and '.join(places)}, so {consequence}",) if places else ()


def _ranges_text(ranges: list[tuple[float, float]]) -> str:
    shown = ", ".join(f"{start_s:.1f} to {end_s:.1f} s" for start_s, end_s in ranges[:RANGES_SHOWN])
    return shown if len(ranges) <= RANGES_SHOWN else f"{shown} and {len(ranges) - RANGES_SHOWN} more"


def find_layer_note(notes: Iterable[str]) -> str:
    """Return the note of `layer_notes` among those of a result; empty if there is none."""
    return next((note for note in notes if note.startswith(NOTE_START)), "")
