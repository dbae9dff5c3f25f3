"""A profile with null in place of a number is refused with the name of the key."""

import json
from copy import deepcopy
from functools import reduce
from operator import getitem

import pytest

from stabilize.gyro.errors import LensError
from stabilize.gyro.lens.modes import VideoMode
from stabilize.gyro.lens.profiles import load_lens

MATRIX = [[500, 0, 320], [0, 500, 180], [0, 0, 1]]
PROFILES = {
    "gyroflow": {
        "calib_dimension": {"w": 640, "h": 360},
        "fisheye_params": {"camera_matrix": MATRIX, "distortion_coeffs": [0.1, 0, 0, 0]},
        "frame_readout_time": None,
    },
    "opencv": {
        "image_width": 640,
        "image_height": 360,
        "camera_matrix": {"data": MATRIX},
        "distCoeffs": [0.1, 0, 0, 0],
    },
    "kalibr": {"intrinsics": [500, 500, 320, 180], "resolution": [640, 360]},
}
OPTIONAL = [("frame_readout_time",), ("fisheye_params", "distortion_coeffs")]


def places(value, place=()):
    children = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    for key, child in children:
        yield (*place, key)
        yield from places(child, (*place, key))


@pytest.mark.parametrize("video", [None, VideoMode(640, 360)])
@pytest.mark.parametrize("kind", PROFILES)
def test_null_anywhere_is_named_or_optional(kind, video, tmp_path):
    file = tmp_path / "lens.json"
    for place in places(PROFILES[kind]):
        profile = deepcopy(PROFILES[kind])
        reduce(getitem, place[:-1], profile)[place[-1]] = None
        file.write_text(json.dumps(profile))
        if place in OPTIONAL:
            assert load_lens(file, video).K[0, 0] == 500
            continue
        with pytest.raises(LensError, match=place[0]) as caught:
            load_lens(file, video)
        assert "null" in str(caught.value)
