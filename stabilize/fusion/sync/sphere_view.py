"""Present a 360-degree video to the synchronisation as the flat view of an ideal camera.

The rotations of its `Motion` are also the homographies of a view with a focal length of one unit. The matches of that
view are computed from them, so they carry the evidence of the whole sphere, and no parallax.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

import numpy as np

from stabilize.core import Motion
from stabilize.core.matches import Matches
from stabilize.fusion.sync.sync_ranges import sync_time_filter
from stabilize.geometry.grid import node_positions
from stabilize.geometry.visual_motion import apply_homographies
from stabilize.gyro.readers import Candidate

MATCH_GRID = 6, 10  # rows and columns
MATCH_EXTENT = 0.7  # fraction of the frame that they span, which leaves them room to move


def view_matches(motion: Motion) -> Matches:
    """Return the matches of the front view, in the pairs that are compared with a log."""
    time_s = motion.timeline.time_s
    is_compared = np.fromiter(map(sync_time_filter(float(time_s[-1])), time_s[1:]), bool)
    pairs = np.flatnonzero(motion.measured & is_compared)
    nodes = MATCH_EXTENT * node_positions(*MATCH_GRID, motion.geometry.half_extent).reshape(-1, 2)
    start = np.tile(nodes, (len(pairs), 1)).astype(np.float32)
    end = apply_homographies(motion.H_next_prev[pairs], nodes).reshape(-1, 2).astype(np.float32)
    return Matches(pairs.repeat(len(nodes)), start, end, np.ones(len(start), np.float32))


def without_optics(candidates: Iterable[Candidate]) -> Iterator[Candidate]:
    """Yield the logs without what they state of a lens and a sensor, which does not hold for the stitched sphere."""
    for candidate in candidates:
        if candidate.log is None:
            yield candidate
            continue
        log = replace(candidate.log, lens=None, lens_mode=None, camera_lens=None, ois=None, raw_ois=None, image=None)
        log = replace(log, readout_s=0.0, column_readout_s=None, may_have_ois=False)
        # The stitcher may have turned the sphere away from the axes that the camera states.
        yield replace(candidate, log=replace(log, needs_confirmation=True))
