"""Fields that are read beyond their output, and backwards."""

import numpy as np

from stabilize.core import WarpField
from stabilize.rendering.warp.extrapolated_field import ExtrapolatedField, nodes_px

SIZE = 160, 90


def test_a_bent_field_is_followed_there_and_back() -> None:
    places = nodes_px((12, 17), SIZE)
    x, y = np.moveaxis(places, 2, 0)
    bent = np.dstack([1.1 * x - 0.2 * y + 3 + 2 * np.sin(y / 30), 0.2 * x + 1.1 * y - 7 + 2 * np.cos(x / 40)])
    field = ExtrapolatedField.of(WarpField(bent.astype(np.float32)), SIZE)
    assert np.abs(field.source_px(places) - bent).max() < 1e-3
    inner = nodes_px((5, 7), SIZE) * 0.8 + 9
    assert np.abs(field.places_px(field.source_px(inner)) - inner).max() < 0.01


def test_a_straight_field_goes_on_beyond_the_edge() -> None:
    places = nodes_px((3, 4), SIZE)
    field = ExtrapolatedField.of(WarpField(2 * places + np.float32(5)), SIZE)
    beyond = places * 3 - 100
    assert np.abs(field.source_px(beyond) - (2 * beyond + 5)).max() < 1e-2
