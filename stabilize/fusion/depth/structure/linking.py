"""Link the matches that the analysis has stored into multi-frame tracks, so that no frame is tracked again.

A track only ties one depth to several matches. So it may pause while the analysis stores other corners of its cell.
"""

from __future__ import annotations

import numpy as np
from scipy.spatial import KDTree

from stabilize.core import Motion, PairStatus
from stabilize.fusion.depth.structure.tracks import SLOTS, Tracks, is_on_subject, is_static
from stabilize.fusion.depth.structure.trajectory import Trajectory, solve_trajectory
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.visual_motion import moved_points
from stabilize.runtime import spool
from stabilize.runtime.progress import StageProgress

PX = 1 / 320  # a pixel at a long side of 640, in units
LINK_UNITS = 2.5 * PX  # from the end of a match to the start of the next: the tracker puts it back on its corner
PAUSE_PAIRS_MAX = 6
LENGTHS_MIN = 3, 8  # matches of a track that is kept: where few are longer, and always
ENOUGH_MATCHES = 100  # of a pair
STORED_MIN = 0.95  # fraction of the measured pairs that must have matches


def has_tracks(motion: Motion) -> bool:
    """Return whether a motion has stored the matches of tracks throughout.

    That of a long video has them only in some parts. Earlier versions, which stored no error, had no tracks.
    """
    stored = np.bincount(motion.matches.pair, minlength=len(motion.status))[motion.status == PairStatus.OK] > 0
    return motion.error is not None and bool(stored.sum() >= max(STORED_MIN * len(stored), 1))


def linked_trajectory(
    motion: Motion, rotation: CameraRotation | None, progress: StageProgress | None = None
) -> Trajectory:
    """Estimate the trajectory of a motion that `has_tracks`."""
    return solve_trajectory(linked_tracks(motion), motion, rotation, progress)


def linked_tracks(motion: Motion) -> Tracks:
    """Return the tracks of the background from `Motion.matches`."""
    pairs, matches = len(motion.status), motion.matches
    edges = np.searchsorted(matches.pair, np.arange(pairs + 1))
    tracks, started = Tracks.zeros(pairs, min(int(np.diff(edges).max()), SLOTS)), 0
    ends, numbers, paused = np.zeros((0, 2)), np.zeros(0, np.int32), np.zeros(0, np.int32)
    for part in spool.chunks(pairs, tracks.track, tracks.points, tracks.deviation, motion.mesh):
        for pair in range(part.start, part.stop):
            rows = slice(edges[pair], min(edges[pair + 1], edges[pair] + SLOTS))
            before, after = (points[rows].astype(np.float64) for points in (matches.prev_unit, matches.next_unit))
            moved = moved_points(motion, slice(pair, pair + 1), np.vstack([before, ends])[None])[0]
            expected, carried = moved[: len(before)], moved[len(before) :]
            usable = (matches.weight[rows] >= 1) & ~is_static((after - before) / PX, (expected - before) / PX)
            usable &= ~is_on_subject(motion, pair, before) & (motion.status[pair] != PairStatus.CUT)
            before, after, expected, count = before[usable], after[usable], expected[usable], int(usable.sum())
            nearest = np.asarray(KDTree(ends).query(before, distance_upper_bound=LINK_UNITS)[1])
            continued, first = np.unique(nearest, return_index=True)
            continued, first = continued[continued < len(ends)], first[continued < len(ends)]
            own = np.full(count, -1, np.int32)
            own[first] = numbers[continued]
            own[own < 0] = np.arange(started, started := started + count - len(first))
            tracks.track[pair] = np.pad(own, (0, tracks.track.shape[1] - count), constant_values=-1)
            tracks.points[pair, :, :count] = np.hstack([before, after]).T
            tracks.deviation[pair, :count] = np.hypot(*(after - expected).T)
            waits = (paused < PAUSE_PAIRS_MAX) & (motion.status[pair] != PairStatus.CUT)
            waits[continued] = False
            ends, numbers = np.vstack([after, carried[waits]]), np.append(own, numbers[waits])
            paused = np.append(np.zeros(count, np.int32), paused[waits] + 1)
    _drop_short(tracks, started)
    return tracks


def _drop_short(tracks: Tracks, count: int) -> None:
    """Empty the slots of short tracks, in place, as far as each pair keeps enough matches.

    Each would cost an unknown and say little about the translation, but a running camera has few others.
    """
    lengths = np.zeros(count + 1, np.int32)  # the last one is of the empty slots
    for part in spool.chunks(len(tracks.track), tracks.track):
        np.add.at(lengths, tracks.track[part], 1)
    lengths[-1] = 0
    for part in spool.chunks(len(tracks.track), tracks.track):
        length = lengths[tracks.track[part]]
        shortest = np.sort(length, axis=1)[:, -ENOUGH_MATCHES:][:, :1].clip(*LENGTHS_MIN)
        tracks.track[part][length < shortest] = -1
