"""Somebody in front of the camera: when a second group of tracks is the video's subject, and the path of either.

Near ground and houses move apart from the far background as well, but stream past. A subject stays in view, or moves
before a camera that stands still.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.robust.groups import Groups, grouped
from stabilize.metrics.robust.measure import Measured, Track
from stabilize.metrics.robust.path import CUT, in_frames
from stabilize.metrics.robust.series import Signal, gaussian, true_runs, usual_interval_s
from stabilize.metrics.robust.sweeps import Times
from stabilize.metrics.video import Size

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


def separated(measured: Measured, out: Size, ref: Size | None) -> tuple[Measured, Subjects | None]:
    """Take the subject out of the paths of both videos, which are then of the background; None where nobody is in
    front.

    The input says when, if there is one, so that both are judged at the same times.
    """
    groups_out, groups_ref = _groups(measured.out, out), _groups(measured.ref, ref) if ref else None
    source = groups_ref if ref else groups_out
    times = in_view(source) if source else ()
    if groups_out is None or not times:
        return measured, None
    background, subject = _split(measured.out, groups_out, times)
    if groups_ref is None:
        return replace(measured, out=background), Subjects(subject, None)
    background_ref, subject_ref = _split(measured.ref, groups_ref, times)
    return replace(measured, out=background, ref=background_ref), Subjects(subject, subject_ref)


def _groups(track: Track, size: Size) -> Groups | None:
    return grouped(np.array(track.t_s), np.array(track.cells), size) if len(track.t_s) > 3 else None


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


def _split(track: Track, groups: Groups, times: Times) -> tuple[Track, Subject]:
    """Return the track with the steps of the background, and the subject."""
    step, seen = np.array(track.step), during(times, groups.t_s)
    seen &= ~np.isinf(step).any(axis=1)
    background, subject = step.copy(), np.full_like(step, CUT)
    background[seen], subject[seen] = groups.background[seen], groups.subject[seen]
    share = float(groups.share[seen].mean()) if seen.any() else 0.0
    competes = [flag and not seen[pair] for pair, flag in enumerate(track.competes)]  # a subject is accounted for
    of_background = replace(track, step=list(background), competes=competes)
    return of_background, Subject(replace(track, step=list(subject)), share, int(seen.sum()))


def during(times: Times, t_s: Signal) -> NDArray[np.bool_]:
    """Which pairs of frames at t_s (N + 1,) lie in these times, (N,)."""
    middle = (t_s[1:] + t_s[:-1]) / 2
    inside = [(middle > first) & (middle < last) for first, last in times]
    return np.asarray(np.any(inside, axis=0)) if inside else np.zeros(len(middle), bool)
