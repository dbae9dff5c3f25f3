"""The online solver keeps looking at a subject although it skips frozen duplicates."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.path.online.solver import solve_outlooks
from stabilize.settings import PathConfig
from tests.stabilize.path.outlooks import outlook_at
from tests.stabilize.path.walking_subject import FRAMES, filmed, sway


@pytest.mark.slow
def test_a_review_that_falls_on_a_frozen_duplicate_is_made_in_the_next_frame():
    hand = np.repeat(sway(0.06, 1.0)[::2], 2, axis=0)
    pan = np.outer(np.arange(FRAMES) // 2, (0.02, 0))  # after the subject, so that its duplicates are frozen
    camera = replace(filmed(hand + pan, 0.2 * hand + (0.7, 0), 0.05), duplicate=np.arange(FRAMES - 1) % 2 == 0)

    def poses(reviewed):
        """Every sixth frame is reviewed, as at 29.97 fps. The odd frames are duplicates."""
        outlooks = [outlook_at(camera, frame) for frame in range(FRAMES)]
        outlooks = [
            replace(one, subject=replace(one.subject, is_review_due=one.position % 6 == reviewed)) for one in outlooks
        ]
        return solve_outlooks(camera, outlooks, PathConfig(solver="online")).crop_pose

    on_duplicates, unreviewed = poses(1), poses(None)
    np.testing.assert_array_equal(on_duplicates, poses(2))
    assert np.abs(on_duplicates - unreviewed).max() > 0.01
