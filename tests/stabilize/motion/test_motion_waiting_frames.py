"""Views wait for their layers with only those images that overlay detection reads."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.motion.layers.assignment import LayerAssigner
from stabilize.motion.layers.masking import SceneFilter
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.sources import SOURCES
from stabilize.motion.stage import push_all
from stabilize.motion.tracking.tracks import follow_views
from stabilize.motion.tracking.view import prepare_view
from stabilize.settings import MotionConfig
from tests.stabilize.motion.test_motion_overlays import GEOMETRY, HEIGHT, WIDTH, with_text

TICK_S = 1 / 120


@pytest.mark.slow
@pytest.mark.parametrize("ticks", [(4, 4), (2, 2), (4, 1)], ids=["30 fps", "60 fps", "30 then 120 fps"])
def test_dropping_images_changes_no_overlay_mask(ticks):
    frames = 3 * with_text(1.0)
    timestamps = np.cumsum(np.repeat(ticks, len(frames) // 2)).tolist()
    tracked = follow_views(map(prepare_view, zip(timestamps, frames, strict=True)), SOURCES["klt"])
    views = [replace(view, is_cut=i == 9, is_duplicate=i in (3, 20, 61)) for i, view in enumerate(tracked)]

    def masked_views(keeps_pixels):
        layers = LayerAssigner(TICK_S, PARAMETERS, live=False, keeps_pixels=keeps_pixels)
        masks = SceneFilter(GEOMETRY, (WIDTH, HEIGHT), MotionConfig(), 0, PARAMETERS, tick_s=TICK_S)
        return push_all(masks, push_all(layers, views, True), True)

    complete, reduced = masked_views(True), masked_views(False)
    assert any(view.masks for view in complete)
    assert [list(view.corners.cell) for view in reduced] == [list(view.corners.cell) for view in complete]
    assert sum(view.picture.gray.size > 0 for view in reduced) < len(views) / 4
