"""Where `max_borrow` is in effect, and what a path says of it."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.config import PRESETS, Config, with_preset
from stabilize.errors import UsageError
from stabilize.geometry.crop import IDENTITY
from stabilize.settings import PathConfig
from tests.stabilize.storage.random_paths import FRAMES, similarity_path

PLAIN_CROPS = [
    {"border": "fill"},
    {"border": "black"},
    {"frame": "expand"},
    {"model": "homography"},
    {"lock_at_s": 0.0},
    {"solver": "online"},
    {"max_borrow": 0},
]


@pytest.mark.parametrize("changes", PLAIN_CROPS, ids=str)
def test_only_the_default_crop_borrows(changes):
    assert PathConfig(**changes).borrow_limit == 0


def test_every_preset_borrows():
    assert {with_preset(Config(), name).path.borrow_limit for name in PRESETS} == {0.04}


@pytest.mark.parametrize("value", [-0.01, 0.11, float("nan")])
def test_a_limit_out_of_range_is_refused(value):
    with pytest.raises(UsageError):
        PathConfig(max_borrow=value)
    with pytest.raises(ValueError, match="max_borrow"):
        replace(similarity_path(), max_borrow=value)


def test_a_path_borrows_only_if_it_may_and_its_warp_leaves_a_frame():
    camera, whole_frames = similarity_path().camera, np.tile(IDENTITY, (FRAMES, 1))
    camera = replace(camera, wobble=np.zeros_like(camera.wobble))
    inside = replace(similarity_path(), camera=camera, crop_pose=whole_frames, max_borrow=0.04)
    shifted = whole_frames.copy()
    shifted[-1, 3] = 0.001
    outside = replace(inside, crop_pose=shifted)
    assert outside.borrows and not inside.borrows
    assert replace(inside, camera=similarity_path().camera).borrows  # by its wobble alone
    for other in (replace(outside, max_borrow=0.0), replace(outside, border="fill"), outside.without_zoom()):
        assert other.max_borrow == 0 and not other.borrows
