"""The warnings about times at which an exported trajectory is unreliable."""

from fractions import Fraction
from types import SimpleNamespace
from typing import Any

import numpy as np

from stabilize.core import PairStatus, Timeline
from stabilize.handover.tum import tracking_warnings, trajectory_warnings


def motion_of(*pairs: tuple[PairStatus, float]) -> Any:
    status, coverage = np.array(pairs, float).reshape(-1, 2).T
    timeline = Timeline(np.arange(len(pairs) + 1, dtype=np.int64), Fraction(1, 10))
    return SimpleNamespace(status=status.astype(np.uint8), coverage=coverage, timeline=timeline)


def test_lost_pairs_and_their_weak_neighbours_are_reported_unless_logged() -> None:
    good, weak = (PairStatus.OK, 0.8), (PairStatus.OK, 0.05)
    motion = motion_of(weak, good, weak, (PairStatus.BLURRED, 0), (PairStatus.FAINT, 0.5), good, (PairStatus.CUT, 0))
    for logged, range_s in ((None, (0.2, 0.5)), (np.arange(8) < 5, (0.4, 0.5))):
        (note,) = tracking_warnings(motion, logged)
        assert (note.kind, note.ranges_s) == ("trajectory_untracked", (range_s,))
    assert tracking_warnings(motion, np.ones(8, bool)) == ()


def test_a_single_frame_has_no_time_range() -> None:
    trajectory: Any = None
    assert tracking_warnings(motion_of(), None) == ()
    assert trajectory_warnings(trajectory, motion_of())[0].kind == "trajectory_single_pose"
