"""Multi-frame KLT tracks. The known motion of the background tells where to search, and which tracks to trust."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from stabilize.core import Float, Float32, Motion, PairStatus, UInt8
from stabilize.errors import MotionError
from stabilize.geometry.coherence import BLOCK_PX
from stabilize.geometry.visual_motion import moved_points
from stabilize.motion.sources import Picture, PicturePair, prepare
from stabilize.motion.sources.klt import klt
from stabilize.motion.tracking.corners import corners
from stabilize.motion.tracking.lucas_kanade import WINDOW_PX
from stabilize.motion.tracking.stored_matches import CELL_WEIGHT
from stabilize.runtime import spool
from stabilize.runtime.progress import FrameProgress

Bool = NDArray[np.bool_]
SLOTS = 320  # tracks at a time; the cost of tracking and of the bundle adjustment is proportional to it
CELLS = 300  # over which new tracks are spread
TRACKS_PER_CELL_MAX = 2  # tracks converge when the camera moves backwards, and would occupy all slots
DETECT_EVERY_FRAMES = 4
MARGIN_PX = WINDOW_PX // 2 + 1
ERROR_MAX_PX = 0.2
STATIC_RATIO, STATIC_PX_MIN = 0.1, 1.0  # a point that moves by this fraction of at least this motion is on an overlay
EDGE_POWER = 0.5  # of the ratio of the structure tensor's eigenvalues, which gives that of the errors
SUBJECT_COVER_MAX = 64  # of 255


@dataclass(frozen=True, slots=True)
class Tracks:
    """The matches of m consecutive frame pairs, in s slots per pair."""

    track: NDArray[np.int32]
    """(m, s) number of the track that a match belongs to; -1 in an empty slot."""
    points: Float32
    """(m, 4, s) x and y in the earlier frame, then in the later one, in the unit frame."""
    deviation: Float32
    """(m, s) distance of each match from the motion of the background, in the unit frame."""
    edge: Float32
    """(m, 2, s) direction in which a match is uncertain: `I - edge edge^T` makes its error isotropic."""

    @classmethod
    def zeros(cls, pairs: int, slots: int) -> Tracks:
        """Return disk-backed arrays to fill."""
        measured = (spool.zeros((pairs, *shape, slots), np.float32) for shape in ((4,), (), (2,)))
        return cls(spool.zeros((pairs, slots), np.int32), *measured)

    def part(self, pairs: slice) -> Tracks:
        """Return a copy of some pairs, and release the memory that reading them took."""
        measured = (np.array(array[pairs]) for array in (self.points, self.deviation, self.edge))
        part = Tracks(np.array(self.track[pairs]), *measured)
        self.release()
        return part

    def release(self) -> None:
        """Return the pages of disk-backed arrays to the system."""
        for array in (self.track, self.points, self.deviation, self.edge):
            spool.release(array)


def track_features(
    images: Iterable[UInt8], motion: Motion, progress: FrameProgress | None = None, excluded: Bool | None = None
) -> Tracks:
    """Track corners through gray images, one per frame of `motion`, outside the `excluded` blocks (rows, cols).

    Raises MotionError if the number of images differs.
    """
    pairs = len(motion.timeline) - 1
    tracks = Tracks.zeros(pairs, SLOTS)
    points_px, numbers = np.zeros((0, 2), np.float32), np.zeros(0, np.int32)
    started = done = 0
    prev: Picture | None = None
    for done, gray in enumerate(images, start=1):
        if done > pairs + 1:
            break
        next_, pair = prepare(gray), done - 2
        px_per_unit, centre_px = _unit_frame(gray, motion)
        if prev is not None:
            before = (points_px - centre_px) / px_per_unit
            expected = moved_points(motion, slice(pair, pair + 1), before[None])[0]
            points_px, found = _follow(prev, next_, points_px, expected * px_per_unit + centre_px)
            after = (points_px - centre_px) / px_per_unit
            found &= ~is_static((after - before) * px_per_unit, (expected - before) * px_per_unit)
            found &= ~is_on_subject(motion, pair, before) & (motion.status[pair] != PairStatus.CUT)
            found &= ~_is_excluded(points_px, excluded)
            points_px, numbers, count = points_px[found], numbers[found], int(found.sum())
            tracks.track[pair] = np.pad(numbers, (0, SLOTS - count), constant_values=-1)
            tracks.points[pair, :, :count] = np.hstack([before, after])[found].T
            tracks.deviation[pair, :count] = np.hypot(*(after - expected)[found].T)
            tracks.edge[pair, :, :count] = _edges(gray, points_px)
        if (done - 1) % DETECT_EVERY_FRAMES == 0 or len(numbers) < SLOTS // 4:
            kept, new_px = _replenish(gray, points_px, excluded)
            points_px = np.vstack([points_px[kept], new_px])
            numbers = np.append(numbers[kept], np.arange(started, started + len(new_px), dtype=np.int32))
            started += len(new_px)
            tracks.release()
        prev = next_
        if progress:
            progress(done)
    if done != pairs + 1:
        raise MotionError(f"the motion has {pairs + 1} frames and the video does not: analyse this video again")
    return tracks


def _unit_frame(gray: UInt8, motion: Motion) -> tuple[Float, Float]:
    """Return the pixels per unit (2,) and the centre (2,) of an image."""
    size = np.array(gray.shape[::-1])
    return size / 2 / motion.geometry.half_extent, (size - 1) / 2


def _follow(prev: Picture, next_: Picture, points_px: Float32, guess_px: Float) -> tuple[Float32, Bool]:
    """Return where points (k, 2) are in the next image, and which of them were found precisely."""
    found = klt(PicturePair(prev, next_, points_px), guess_px.astype(np.float32))
    assert found.error_px is not None
    inside = ((found.points >= MARGIN_PX) & (found.points < np.array(prev.gray.shape[::-1]) - MARGIN_PX)).all(axis=1)
    return found.points, inside & (found.weight >= CELL_WEIGHT) & (found.error_px < ERROR_MAX_PX)


def _edges(gray: UInt8, points_px: Float32) -> Float:
    """Return `Tracks.edge` (2, k) of points (k, 2) at least `MARGIN_PX` inside an image, from the structure tensor."""
    if not len(points_px):
        return np.zeros((2, 0))
    left, top = (points_px.astype(np.intp) - MARGIN_PX).T
    patches = sliding_window_view(gray, (2 * MARGIN_PX + 1,) * 2)[top, left].astype(np.float32)
    gradient = patches[:, 1:-1, 2:] - patches[:, 1:-1, :-2] + 1j * (patches[:, 2:, 1:-1] - patches[:, :-2, 1:-1])
    doubled = (gradient * gradient).sum(axis=(1, 2))  # its angle is twice that of the dominant gradient
    coherence = np.abs(doubled) / ((gradient.real**2 + gradient.imag**2).sum(axis=(1, 2)) + 1)
    ratio = ((1 - coherence) / (1 + coherence)).clip(0) ** EDGE_POWER
    along = np.sqrt(1 - ratio) * np.exp(0.5j * np.angle(-doubled))
    return np.array([along.real, along.imag])


def is_static(moved_px: Float, expected_px: Float) -> Bool:
    """Return which points hardly moved (k, 2), although the background did (k, 2)."""
    expected = np.hypot(*expected_px.T)
    return np.asarray((expected > STATIC_PX_MIN) & (np.hypot(*moved_px.T) < STATIC_RATIO * expected))


def is_on_subject(motion: Motion, frame: int, points: Float) -> Bool:
    """Return which points (k, 2) of a frame lie on its subject."""
    if motion.subject is None or motion.subject.cover is None:
        return np.zeros(len(points), bool)
    cover = motion.subject.cover[frame]
    cells = np.array(cover.shape[::-1])
    col, row = ((points / motion.geometry.half_extent + 1) / 2 * cells).astype(np.intp).clip(0, cells - 1).T
    return np.asarray(cover[row, col] > SUBJECT_COVER_MAX)


def _is_excluded(points_px: Float32, excluded: Bool | None) -> Bool:
    if excluded is None:
        return np.zeros(len(points_px), bool)
    col, row = (points_px // BLOCK_PX).clip(0, np.array(excluded.shape[::-1]) - 1).astype(np.intp).T
    return np.asarray(excluded[row, col])


def _replenish(gray: UInt8, points_px: Float32, excluded: Bool | None) -> tuple[Bool, Float32]:
    """Return which points (k, 2), oldest first, to keep, and the best corners of cells without a point."""
    side_px = np.sqrt(gray.size / CELLS)
    found = corners(gray)
    best_first = found.points[np.argsort(-found.strength, kind="stable")]
    both = np.vstack([points_px, best_first[~_is_excluded(best_first, excluded)]])
    col, row = (both / side_px).astype(np.intp).T
    cell = row * gray.shape[1] + col
    order = np.argsort(cell, kind="stable")
    rank = np.empty(len(both), np.intp)
    rank[order] = np.arange(len(both)) - np.searchsorted(cell[order], cell[order])
    kept = rank[: len(points_px)] < TRACKS_PER_CELL_MAX
    return kept, both[len(points_px) :][rank[len(points_px) :] == 0][: SLOTS - int(kept.sum())]
