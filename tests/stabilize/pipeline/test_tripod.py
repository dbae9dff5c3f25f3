"""A tripod's view in which hardly any background shows."""

import numpy as np
import pytest

import stabilize
from stabilize.config import Config, with_preset, with_settings
from stabilize.path.similarity import SimilarityPath
from tests.recordings import NO_TEST_DATA, TEST_DATA

CUP = TEST_DATA / "clips" / "cup.mp4"


@pytest.mark.slow
@pytest.mark.skipif(not CUP.exists(), reason=NO_TEST_DATA)
def test_a_hand_before_a_plain_wall_does_not_move_the_view():
    """The camera hardly moves: by 1.5 px of 640 about its place, as faint marks on the wall show."""
    config = with_settings(with_preset(Config(), "tripod"), ["part.start_s=2", "part.end_s=4"])
    path = stabilize.solve(stabilize.analyse(CUP, config), config)
    assert isinstance(path, SimilarityPath)
    moved_px = 320 * np.ptp(path.crop_pose[:, 2:], axis=0)
    assert moved_px.max() < 6  # 12 where a few corners of the hand are taken for the wall
