"""Measure the scene instead of a passing object that has more tracks, such as a train.

The scene lies around such an object, or above it if the ground is out of view. Both shake alike, so their relative
motion is steady. A cockpit also lies around the view, but does not share its shake. The choice holds for as long as
there are two layers, because every change of layer would count as a jerk.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import compress

import numpy as np

from stabilize.metrics.robust.layers import competing_ranges
from stabilize.metrics.robust.measure import Alternative, Track
from stabilize.metrics.robust.velocity import UNKNOWN

MEDIAN_ENCLOSURE_MIN = 0.3  # 0.55 around a real train; at most 0.15 for rigid layers of parallax
STEADINESS_MIN = 0.8  # length of the mean direction of the relative motion: 1 for a train, near 0 for shake


def without_passing_objects(track: Track) -> Track:
    """Return the track with the steps and wobble of the second layer wherever the first passes through it."""
    t_s, step, grid, changes = np.array(track.t_s), list(track.step), list(track.grid), list(track.changes)
    for times_s in competing_ranges(t_s, np.array([other is not None for other in track.alternatives], bool)):
        first, stop = np.searchsorted(t_s, times_s)
        scene = _scene_behind_object(track, range(first, stop))
        known = np.array(list(scene))
        for pair in range(first, stop) if scene else ():
            changes[pair] = UNKNOWN  # They are mostly the object's.
            if pair in scene:
                step[pair], grid[pair] = scene[pair].step, scene[pair].grid
                continue
            # Either the scene has the most tracks here, or it was not found.
            near = known[np.abs(known - pair).argmin()]
            if np.linalg.norm(step[pair] - track.step[near]) < np.linalg.norm(step[pair] - scene[near].step):
                step[pair], grid[pair] = np.full(4, np.nan), np.full_like(grid[pair], np.nan)
    return replace(track, step=step, grid=grid, changes=changes)


def _scene_behind_object(track: Track, pairs: range) -> dict[int, Alternative]:
    """Return the second layer by frame pair, if the first moves through it in one direction; otherwise nothing."""
    found = {pair: other for pair in pairs if (other := track.alternatives[pair])}
    if sum(track.competes[pair] for pair in found) <= len(found) / 2:
        return {}
    relative = [complex(*(track.step[pair] - other.step)[:2]) for pair, other in found.items()]
    direction = np.exp(1j * np.angle(relative))
    enclosure = np.median([other.enclosure for other in found.values()])
    is_above = enclosure >= 0 and sum(other.is_above for other in found.values()) > len(found) / 2
    if abs(direction.mean()) < STEADINESS_MIN or not (is_above or enclosure >= MEDIAN_ENCLOSURE_MIN):
        return {}
    return dict(compress(found.items(), (direction / direction.mean()).real > 0))
