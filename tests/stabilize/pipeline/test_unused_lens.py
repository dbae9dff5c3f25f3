"""A lens setting that the stabilisation does not use gives a note."""

import numpy as np
import pytest

from stabilize import with_options
from stabilize.pipeline.route import solve_motion
from tests.released.saved import SAVED
from tests.stabilize.path.pivoting_camera import turning_camera

PROFILE = SAVED / "5eb91fd" / "lens.json"


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "options, is_unused",
    [
        ({}, False),
        ({"lens": PROFILE.parent}, True),
        ({"lens": PROFILE}, False),
        ({"focal": 500}, False),
        ({"lens": PROFILE, "model": "similarity"}, True),
        ({"focal": 500, "solver": "online"}, True),
        ({"lens": PROFILE, "lens_correction": 0.5}, False),
        ({"focal": 500, "solver": "rotation"}, False),
    ],
)
def test_a_clip_without_a_log(options, is_unused):
    motion, _ = turning_camera(np.zeros(6))
    notes = solve_motion(motion, with_options(**options)).evidence.notes
    assert any(note.kind == "lens_unused" for note in notes) == is_unused
