"""The magnification of a path is stated only if one value holds in all frames."""

import numpy as np
import pytest

from stabilize.path.similarity import SimilarityPath
from stabilize.rendering.magnification import constant_magnification
from tests.stabilize.path.shaking_camera import camera_of, shaky_steps


@pytest.mark.parametrize(("last_scale", "expected"), [(0.8, pytest.approx(1.25, rel=1e-3)), (0.82, None)])
def test_a_changing_zoom_has_no_magnification(last_scale, expected):
    camera, pose = camera_of(shaky_steps(10, 0, 0.0, 0.0)), np.zeros((10, 4))
    pose[:, 0] = np.linspace(0.8, last_scale, 10)
    pixels = camera.geometry.width * camera.geometry.height
    assert constant_magnification(SimilarityPath(camera, pose), pixels, pixels) == expected
