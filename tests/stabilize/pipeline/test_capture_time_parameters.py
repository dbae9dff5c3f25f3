"""One set of thresholds decides in all stages whether uneven timestamps are believed."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

import stabilize
from stabilize.core import Timeline
from stabilize.core.capture_time import CaptureTimeParameters
from stabilize.fusion.parameters import FusionParameters
from stabilize.path.measure import path_intervals
from stabilize.storage.motion_file import load_motion
from tests.released.saved import SAVED


@pytest.mark.slow
@pytest.mark.parametrize("solver", ["least-squares", "online", "rotation"])
def test_the_thresholds_reach_the_solver_and_the_summary(solver):
    motion, _ = load_motion(SAVED / "28773f6" / "tripod_analysis.npz")
    ticks = np.cumsum(np.resize([2, 2, 2, 4], len(motion.timeline)))
    motion = replace(motion, timeline=Timeline(ticks, Fraction(1, 75)))
    paths = []
    for log_odds in (-100, 100):
        fusion = FusionParameters(capture_time=CaptureTimeParameters(prior_log_odds=log_odds))
        config = stabilize.with_options(solver=solver)
        paths.append(stabilize.solve(motion, config, parameters=stabilize.Parameters(fusion=fusion)))
    doubting, believing = paths
    assert np.ptp(path_intervals(doubting)) < 0.2 and np.ptp(path_intervals(believing)) == pytest.approx(1)
    if solver != "rotation":  # it smooths over frames
        assert not np.array_equal(doubting.crop_pose, believing.crop_pose)
