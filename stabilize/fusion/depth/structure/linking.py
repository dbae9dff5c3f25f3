"""Link the matches that the analysis has stored into multi-frame tracks, so that no frame is tracked again.

The analysis stores only some of its matches in each pair, so a corner may be missing for a while. Its track then
pauses, and its end moves with the background. This does no harm, since a track only says that its matches show the same
point.
"""

import logging

import numpy as np
from numpy.typing import NDArray
from scipy.spatial import KDTree

from stabilize.core import Float, Motion, PairStatus
from stabilize.fusion.depth.parameters import (
    DepthParameters,
    LinkingParameters,
)
from stabilize.fusion.depth.structure.tracks import Tracks, is_on_subject, is_static
from stabilize.fusion.depth.structure.trajectory import Trajectory, solve_trajectory
from stabilize.geometry.parameters import PX
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.visual_motion import moved_points
from stabilize.runtime import spool
from stabilize.runtime.progress import StageProgress

logger = logging.getLogger(__name__)


def has_tracks(motion: Motion, *, parameters: DepthParameters | None = None) -> bool:
    """Return whether a motion has stored enough matches to link them into tracks throughout the video.

    For a long video, matches are stored only in some parts. A motion without `error` comes from an earlier version,
    whose matches did not follow the same corners from pair to pair.
    """
    parameters = parameters or DepthParameters()
    stored = np.bincount(motion.matches.pair, minlength=len(motion.status))[motion.status == PairStatus.OK] > 0
    count, needed = int(stored.sum()), max(parameters.linking.stored_fraction_min * len(stored), 1)
    can_link = motion.error is not None and count >= needed
    decision = "linking them into tracks" if can_link else "the frames must be tracked again"
    logger.info("%d of %d measured pairs have stored matches: %s", count, len(stored), decision)
    return can_link


def linked_trajectory(
    motion: Motion,
    rotation: CameraRotation | None,
    progress: StageProgress | None = None,
    *,
    parameters: DepthParameters | None = None,
) -> Trajectory:
    """Estimate the camera's trajectory from the matches of a motion that `has_tracks`, and a gyro log's `rotation`."""
    parameters = parameters or DepthParameters()
    tracks = linked_tracks(motion, parameters=parameters)
    return solve_trajectory(tracks, motion, rotation, progress, parameters=parameters)


def linked_tracks(motion: Motion, *, parameters: DepthParameters | None = None) -> Tracks:
    """Link `Motion.matches` into tracks of the static scene, leaving out overlays and the subject."""
    parameters = parameters or DepthParameters()
    tracking, linking = parameters.tracking, parameters.linking
    pairs, matches = len(motion.status), motion.matches
    first_row = np.searchsorted(matches.pair, np.arange(pairs + 1))
    slots = min(int(np.diff(first_row).max()), tracking.slots)
    tracks = Tracks.zeros(pairs, slots)
    next_id = 0
    # For each track that can be continued: its latest position, its number, and the pairs since its last match.
    ends, end_ids, paused = np.zeros((0, 2)), np.zeros(0, np.int32), np.zeros(0, np.int32)
    for chunk in spool.chunks(pairs, tracks.track, tracks.points, tracks.deviation, motion.mesh):
        for pair in range(chunk.start, chunk.stop):
            rows = slice(first_row[pair], min(first_row[pair + 1], first_row[pair] + slots))
            before, after = (points[rows].astype(np.float64) for points in (matches.prev_unit, matches.next_unit))
            moved = moved_points(motion, slice(pair, pair + 1), np.vstack([before, ends])[None])[0]
            expected, moved_ends = moved[: len(before)], moved[len(before) :]
            same_shot = motion.status[pair] != PairStatus.CUT
            usable = (matches.weight[rows] >= 1) & same_shot  # a weight below 1 marks a coarse or poor match
            usable &= ~is_static((after - before) / PX, (expected - before) / PX, tracking)
            usable &= ~is_on_subject(motion, pair, before, tracking)
            before, after, expected = before[usable], after[usable], expected[usable]
            count = len(before)

            linked_ends, linked_matches = _link_nearest(ends, before, linking.distance_max)
            new_count = count - len(linked_matches)
            track_ids = np.full(count, -1, np.int32)
            track_ids[linked_matches] = end_ids[linked_ends]
            track_ids[track_ids < 0] = np.arange(next_id, next_id + new_count)
            next_id += new_count
            tracks.track[pair] = np.pad(track_ids, (0, slots - count), constant_values=-1)
            tracks.points[pair, :, :count] = np.hstack([before, after]).T
            tracks.deviation[pair, :count] = np.hypot(*(after - expected).T)

            waiting = (paused < linking.pause_pairs_max) & same_shot
            waiting[linked_ends] = False
            ends = np.vstack([after, moved_ends[waiting]])
            end_ids = np.append(track_ids, end_ids[waiting])
            paused = np.append(np.zeros(count, np.int32), paused[waiting] + 1)
    _drop_short_tracks(tracks, next_id, linking)
    return tracks


def _link_nearest(ends: Float, starts: Float, distance_max: float) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
    """Link the start of each match to the nearest end of a track, and return the indices of those ends and starts.

    If several starts are nearest to the same end, the first one gets it.
    """
    nearest = np.asarray(KDTree(ends).query(starts, distance_upper_bound=distance_max)[1])
    end_index, start_index = np.unique(nearest, return_index=True)
    found = end_index < len(ends)  # the tree returns its size where no point is near enough
    return end_index[found], start_index[found]


def _drop_short_tracks(tracks: Tracks, count: int, parameters: LinkingParameters) -> None:
    """Remove the matches of the short ones among `count` tracks, in place, as long as each pair keeps enough.

    A short track adds an unknown depth but says little about the translation. In fast motion, however, most are short.
    """
    lengths = np.zeros(count + 1, np.int32)  # empty slots have the number -1, and so count in the last entry
    for chunk in spool.chunks(len(tracks.track), tracks.track):
        np.add.at(lengths, tracks.track[chunk], 1)
    lengths[-1] = 0
    for chunk in spool.chunks(len(tracks.track), tracks.track):
        length = lengths[tracks.track[chunk]]
        # In each pair, the shortest of the `enough_matches` longest tracks sets the threshold.
        longest = np.sort(length, axis=1)[:, -parameters.enough_matches :]
        length_min = longest[:, :1].clip(*parameters.length_range)
        tracks.track[chunk][length < length_min] = -1
