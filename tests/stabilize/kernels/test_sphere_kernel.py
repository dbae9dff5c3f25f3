"""The sphere kernel gives what OpenCV gives at exact positions, and writes only to its output."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.core.warp_field import SphereField
from stabilize.rendering.warp.cpu_backend import CpuWarp
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.kernels.fallbacks import built, with_and_without


@built
@pytest.mark.parametrize("size", [(16, 1), (17, 5), (301, 147)])
@pytest.mark.parametrize("rotvec", [(0, 1, 0), (0.02, 3, 0.01), (1.5, 0.2, 0), (0.3, 0, 3)])
@pytest.mark.parametrize("name", ["gray", "gray10le"])
def test_the_rotation_of_noise_matches_opencv(size, rotvec, name):
    (width, height), gray = size, LAYOUTS[name]
    source = np.random.default_rng(1).integers(0, gray.max_value, (height, width), gray.dtype, endpoint=True)[::-1]
    field = SphereField(np.zeros((2, 2, 2), np.float32), Rotation.from_rotvec(rotvec).as_matrix())

    def warped():
        around = np.full((height + 2, width + 32), gray.max_value, gray.dtype)
        CpuWarp(RenderConfig(), "left")(Frame(0, gray, (source,)), field, Frame(0, gray, (around[1:-1, 16:-16],)))
        return around / gray.max_value

    compiled, plain = with_and_without(warped)
    difference = np.abs(compiled - plain)  # noise has slopes of up to about its range per pixel
    assert difference.max() < 0.1 and difference.mean() < 0.005
