"""Track corners of the static scene through many frames, with the Kanade-Lucas-Tomasi (KLT) tracker.

The background motion that the analysis has measured tells where to search, and which tracks to trust.
"""

from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from stabilize.core import Float, Float32, Motion, PairStatus, UInt8
from stabilize.errors import MotionError
from stabilize.fusion.depth.parameters import (
    TrackingParameters,
)
from stabilize.geometry.coherence import blocks_of_frame, is_in_blocks
from stabilize.geometry.grid import cells_of
from stabilize.geometry.visual_motion import moved_points
from stabilize.motion.sources import Picture, PicturePair, prepare
from stabilize.motion.sources.klt import klt
from stabilize.motion.tracking.corners import corners
from stabilize.motion.tracking.lucas_kanade import WINDOW_PX
from stabilize.motion.tracking.stored_matches import CELL_WEIGHT
from stabilize.runtime import spool
from stabilize.runtime.progress import FrameProgress

type Bool = NDArray[np.bool_]
MARGIN_PX = WINDOW_PX // 2 + 1  # distance from the image's edge that a tracking window needs


@dataclass(frozen=True, slots=True)
class Tracks:
    """The matches of m consecutive frame pairs. Each pair has s slots, each of which holds one match or is empty."""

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
    images: Iterable[UInt8],
    motion: Motion,
    progress: FrameProgress | None = None,
    excluded: Bool | None = None,
    parameters: TrackingParameters | None = None,
) -> Tracks:
    """Track corners through a video. A track ends at a cut, on an overlay or a subject, and where it is imprecise.

    Args:
        images: One gray image per frame of `motion`.
        motion: The result of the analysis of the same frames.
        progress: Called with the number of frames done.
        excluded: The blocks (rows, cols) of `BLOCK_PX` pixels that must not be tracked, or those of each frame.
        parameters: Thresholds; None selects the defaults.

    Raises:
        MotionError: The number of images differs from the number of frames.
    """
    parameters = parameters or TrackingParameters()
    pairs = len(motion.timeline) - 1
    tracks = Tracks.zeros(pairs, parameters.slots)
    points_px, track_ids = np.zeros((0, 2), np.float32), np.zeros(0, np.int32)
    next_id = done = 0
    previous: Picture | None = None
    for done, gray in enumerate(images, start=1):
        if done > pairs + 1:
            break
        current, blocks = prepare(gray), blocks_of_frame(excluded, done - 1)
        pair = done - 2  # the pair that ends at this frame
        px_per_unit, centre_px = _unit_frame(gray, motion)
        if previous is not None:
            before = (points_px - centre_px) / px_per_unit
            expected = moved_points(motion, slice(pair, pair + 1), before[None])[0]
            points_px, found = _track_points(
                previous, current, points_px, expected * px_per_unit + centre_px, parameters
            )
            after = (points_px - centre_px) / px_per_unit
            found &= ~is_static((after - before) * px_per_unit, (expected - before) * px_per_unit, parameters)
            found &= ~is_on_subject(motion, pair, before, parameters) & (motion.status[pair] != PairStatus.CUT)
            found &= ~is_in_blocks(points_px, blocks)
            points_px, track_ids, count = points_px[found], track_ids[found], int(found.sum())
            tracks.track[pair] = np.pad(track_ids, (0, parameters.slots - count), constant_values=-1)
            tracks.points[pair, :, :count] = np.hstack([before, after])[found].T
            tracks.deviation[pair, :count] = np.hypot(*(after - expected)[found].T)
            tracks.edge[pair, :, :count] = _edge_directions(gray, points_px, parameters)
        has_few_tracks = len(track_ids) < parameters.slots // 4
        if (done - 1) % parameters.detect_every_frames == 0 or has_few_tracks:
            kept, new_px = _replenish_tracks(gray, points_px, blocks, parameters)
            points_px = np.vstack([points_px[kept], new_px])
            track_ids = np.append(track_ids[kept], np.arange(next_id, next_id + len(new_px), dtype=np.int32))
            next_id += len(new_px)
            tracks.release()
        previous = current
        if progress:
            progress(done)
    if done != pairs + 1:
        raise MotionError(f"the motion has {pairs + 1} frames and the video does not: analyse this video again")
    return tracks


def _unit_frame(gray: UInt8, motion: Motion) -> tuple[Float, Float]:
    """Return the pixels per unit (2,) and the centre (2,) of an image."""
    size = np.array(gray.shape[::-1])
    return size / 2 / motion.geometry.half_extent, (size - 1) / 2


def _track_points(
    prev: Picture, next_: Picture, points_px: Float32, guess_px: Float, parameters: TrackingParameters
) -> tuple[Float32, Bool]:
    """Return where points (k, 2) are in the next image, and which of them were found precisely."""
    found = klt(PicturePair(prev, next_, points_px), guess_px.astype(np.float32))
    assert found.error_px is not None
    inside = ((found.points >= MARGIN_PX) & (found.points < np.array(prev.gray.shape[::-1]) - MARGIN_PX)).all(axis=1)
    # A weight below `CELL_WEIGHT` marks a poor match, or one from a coarse pyramid level, which blurs depth edges.
    return found.points, inside & (found.weight >= CELL_WEIGHT) & (found.error_px < parameters.error_max_px)


def _edge_directions(gray: UInt8, points_px: Float32, parameters: TrackingParameters) -> Float:
    """Return `Tracks.edge` (2, k) for points (k, 2) that lie at least `MARGIN_PX` inside an image.

    A match on an image edge is uncertain along that edge (the aperture problem). The structure tensor gives the
    direction. The vector's length is 0 at a perfect corner and approaches 1 on a straight edge.
    """
    if not len(points_px):
        return np.zeros((2, 0))
    left, top = (points_px.astype(np.intp) - MARGIN_PX).T
    patches = sliding_window_view(gray, (2 * MARGIN_PX + 1,) * 2)[top, left].astype(np.float32)
    gradient = patches[:, 1:-1, 2:] - patches[:, 1:-1, :-2] + 1j * (patches[:, 2:, 1:-1] - patches[:, :-2, 1:-1])
    squared_sum = (gradient * gradient).sum(axis=(1, 2))  # its angle is twice that of the dominant gradient
    coherence = np.abs(squared_sum) / ((gradient.real**2 + gradient.imag**2).sum(axis=(1, 2)) + 1)
    eigenvalue_ratio = ((1 - coherence) / (1 + coherence)).clip(0)  # the tensor's smaller eigenvalue over its larger
    error_ratio = eigenvalue_ratio**parameters.edge_power  # the error across the edge over the error along it
    along_edge = np.sqrt(1 - error_ratio) * np.exp(0.5j * np.angle(-squared_sum))
    return np.array([along_edge.real, along_edge.imag])


def is_static(moved_px: Float, expected_px: Float, parameters: TrackingParameters | None = None) -> Bool:
    """Return which points lie on an overlay: their motion (k, 2) is far below that of the background (k, 2)."""
    parameters = parameters or TrackingParameters()
    expected = np.hypot(*expected_px.T)
    return np.asarray(
        (expected > parameters.static_px_min) & (np.hypot(*moved_px.T) < parameters.static_ratio * expected)
    )


def is_on_subject(motion: Motion, frame: int, points: Float, parameters: TrackingParameters | None = None) -> Bool:
    """Return which points (k, 2), in the unit frame, lie on the foreground subject of a frame."""
    parameters = parameters or TrackingParameters()
    if motion.subject is None or motion.subject.cover is None:
        return np.zeros(len(points), bool)
    cover = motion.subject.cover[frame]
    return np.asarray(cover[cells_of(points, cover.shape, motion.geometry.half_extent)] > parameters.subject_cover_max)


def _replenish_tracks(
    gray: UInt8, points_px: Float32, excluded: Bool | None, parameters: TrackingParameters
) -> tuple[Bool, Float32]:
    """Thin out crowded image cells, and start tracks in empty ones.

    Returns:
        Which of the points (k, 2), given oldest first, to keep; and the strongest corner of each cell without a point,
            as far as there are free slots.
    """
    side_px = np.sqrt(gray.size / parameters.cells)
    detected = corners(gray)
    best_first = detected.points[np.argsort(-detected.strength, kind="stable")]
    candidates = np.vstack([points_px, best_first[~is_in_blocks(best_first, excluded)]])
    col, row = (candidates / side_px).astype(np.intp).T
    cell = row * gray.shape[1] + col
    # Rank the points within each cell: existing tracks by age, then new corners by strength.
    order = np.argsort(cell, kind="stable")
    rank = np.empty(len(candidates), np.intp)
    rank[order] = np.arange(len(candidates)) - np.searchsorted(cell[order], cell[order])
    kept = rank[: len(points_px)] < parameters.tracks_per_cell_max
    in_empty_cells = candidates[len(points_px) :][rank[len(points_px) :] == 0]
    free_slots = parameters.slots - int(kept.sum())
    return kept, in_empty_cells[:free_slots]
