"""Somebody in front of the camera: when a second group of tracks is the video's subject, and how it moves.

Near ground and houses move apart from the far background as well, but stream past. A subject stays in view, or moves
before a camera that stands still.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.robust.groups import Groups
from stabilize.metrics.robust.path import CUT, in_frames
from stabilize.metrics.robust.series import Signal, gaussian, true_runs, usual_interval_s
from stabilize.metrics.robust.sweeps import Times
from stabilize.metrics.robust.tracking import Track

MIN_SHARE = 0.04  # of the picture
MIN_S = 3.0  # in view without a break
SLOW_S = 2.0  # standard deviation of the time over which shake evens out
STAYS_SHARE, STAYS = 0.5, 0.03  # slow motion of what stays in view: of the background's, or long sides a second
STILL = 0.0005  # long sides between two frames: a camera on a tripod


@dataclass(frozen=True)
class Subject:
    """Whoever is in front in one video."""

    track: Track
    """With the steps of the subject's middle, and cuts where it is not in view."""
    share: float
    """Of the picture that it takes up while in view."""
    pairs: int
    """Frame pairs in which it is in view."""

    @property
    def failures(self) -> int:
        """How many of these could not be measured."""
        return int(np.isnan(np.array(self.track.step)).any(axis=1).sum())


@dataclass(frozen=True)
class Subjects:
    """The subject of the output, and of the input where there is one."""

    out: Subject
    ref: Subject | None


def find_subjects(out: Track, ref: Track | None) -> Subjects | None:
    """Return the subject of both videos; None if there is none. No score of the camera depends on it.

    The input says when it is in view, if there is one, so that both are measured at the same times.
    """
    groups_ref = _groups(ref) if ref else None
    source = groups_ref if ref else _groups(out)
    times = in_view(source) if source else ()
    groups_out = _groups(out) if ref and times else source
    if groups_out is None or not times:
        return None
    return Subjects(_subject(out, groups_out, times), _subject(ref, groups_ref, times) if ref and groups_ref else None)


def _groups(track: Track) -> Groups | None:
    return track.groups() if len(track.t_s) > 3 else None


def in_view(groups: Groups) -> Times:
    """First and last time of each stretch in which a subject is there."""
    interval_s = usual_interval_s(groups.t_s)

    def slow(values: Signal) -> Signal:
        known = np.isfinite(values)
        pair = np.arange(len(values))
        bridged = np.interp(pair, pair[known], values[known]) if known.any() else np.full(len(values), np.inf)
        return gaussian(bridged, in_frames(SLOW_S, groups.t_s), mirrored=True)

    speed, passing = (
        np.hypot(slow(step[:, 0]), slow(step[:, 1])) / interval_s for step in (groups.subject, groups.there)
    )
    stays = speed < np.maximum(STAYS, STAYS_SHARE * passing)
    still = slow(np.hypot(groups.background[:, 0], groups.background[:, 1])) < STILL
    there = (slow(groups.share) > MIN_SHARE) & (still | stays)
    times = ((float(groups.t_s[first]), float(groups.t_s[last])) for first, last in true_runs(there))
    return tuple((first_s, last_s) for first_s, last_s in times if last_s - first_s >= MIN_S)


def _subject(track: Track, groups: Groups, times: Times) -> Subject:
    seen = during(times, groups.t_s) & ~np.array(track.is_cut)
    share = float(groups.share[seen].mean()) if seen.any() else 0.0
    return Subject(Track(track.t_s, list(np.where(seen[:, None], groups.subject, CUT))), share, int(seen.sum()))


def during(times: Times, t_s: Signal) -> NDArray[np.bool_]:
    """Which pairs of frames at t_s (N + 1,) lie in these times, (N,)."""
    middle = (t_s[1:] + t_s[:-1]) / 2
    inside = [(middle > first) & (middle < last) for first, last in times]
    return np.asarray(np.any(inside, axis=0)) if inside else np.zeros(len(middle), bool)
