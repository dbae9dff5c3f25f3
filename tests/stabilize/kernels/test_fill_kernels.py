"""The kernels of border filling agree with their library fallbacks."""

import numpy as np
import pytest

from stabilize.core import WarpField
from stabilize.rendering.fill import layers
from stabilize.rendering.fill.gap import Gap
from stabilize.rendering.fill.lighting import add_levels
from stabilize.rendering.fill.push_pull import push_pull
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.kernels.fallbacks import built, with_and_without


@built
@pytest.mark.parametrize(
    "shape", [(1, 1, 1), (2, 9, 2), (3, 3, 1), (34, 60, 2), (137, 241, 3), (5, 999, 1), (999, 3, 1)]
)
@pytest.mark.parametrize("known", [0, 0.02, 0.7])
def test_values_are_spread_as_by_opencv(shape, known):
    rng = np.random.default_rng(2)
    values = rng.uniform(-10, 10, shape).astype(np.float32)
    weight = (rng.random(shape[:2]) * (rng.random(shape[:2]) < known)).astype(np.float32)
    np.testing.assert_allclose(*with_and_without(lambda: push_pull(values, weight)), atol=0.02)


@built
@pytest.mark.parametrize("shape", [(2, 2), (135, 240)])
def test_a_grid_is_sampled_as_by_opencv(shape):
    rng = np.random.default_rng(3)
    values, (x, y) = rng.random(shape, np.float32), rng.uniform(-1, 5, (2, 7, 131)) * np.reshape(shape[::-1], (2, 1, 1))
    np.testing.assert_allclose(*with_and_without(lambda: layers.sample_bilinear(values, x, y, 0.25, -0.375)), atol=1e-4)


@built
@pytest.mark.parametrize(("nodes", "grid"), [((2, 2), (2, 2)), ((19, 33), (69, 121)), ((73, 129), (7, 10))])
def test_nodes_are_located_as_by_opencv(nodes, grid):
    source = SourceFrame(0, 0.0, Frame(0, LAYOUTS["gray"], (np.zeros((30, 40), np.uint8),)))
    field = WarpField(np.random.default_rng(5).uniform(-10, 50, (*nodes, 2)).astype(np.float32))
    compiled, plain = with_and_without(lambda: layers.locate_nodes(source, field, grid))
    np.testing.assert_allclose(compiled.source_px, plain.source_px, atol=2e-3)
    assert (compiled.seen != plain.seen).mean() < 1e-3


@built
def test_neighbours_are_added_to_a_gap_as_by_numpy():
    source = SourceFrame(0, 0.0, Frame(0, LAYOUTS["gray"], (np.zeros((30, 40), np.uint8),)))

    def add_three():
        rng = np.random.default_rng(6)
        known = rng.choice(np.float32([0, 0.5, 1]), (17, 25))
        gap = Gap(known, np.float32(known == 0), (5, 7), 2.5)
        for x, y, confidence, offset in rng.random((3, 4, 5, 7), np.float32):
            gap.add(layers.Placement(source, 60 * np.dstack([x, y]) - 10, x), confidence, offset)
        return gap.weight, gap.opacity, gap.brightening, gap.need

    np.testing.assert_allclose(*with_and_without(add_three), atol=1e-4)


@built
@pytest.mark.parametrize("shape", [(3, 3), (3, 81), (46, 81), (81, 47), (10, 14), (81, 3)])
def test_neighbours_are_compared_and_flow_is_extended_as_by_numpy(shape):
    first, noise, chance = 100 * np.random.default_rng(4).random((3, *shape), np.float32)
    second = first + (noise - 30) * np.linspace(0, 3, shape[1], dtype=np.float32)
    images, flow = (first, second, np.float32(chance > 30)), np.rint(np.dstack([noise, chance]) - 50) / 8
    compared = with_and_without(lambda: layers.compare_images(*images, layers.Tolerance(30, 0.15)))
    np.testing.assert_allclose(*compared, atol=2e-3)
    np.testing.assert_allclose(*with_and_without(lambda: layers._extend_flow(*images, flow)), atol=1e-3)


@built
@pytest.mark.parametrize("name, dtype", [("gray", np.uint8), ("yuv444p10le", np.uint16)])
@pytest.mark.parametrize("shape", [(9, 17), (97, 331)])
def test_levels_are_added_as_by_opencv(name, dtype, shape):
    def add():
        rng, layout = np.random.default_rng(4), LAYOUTS[name]
        frame = Frame(0, layout, tuple(rng.integers(0, layout.max_value, shape, dtype) for _ in layout.planes))
        add_levels(frame, 0, np.float32(rng.uniform(-8, 8, (21, 40)) * (rng.random((21, 40)) < 0.05)))
        return frame.planes[0].astype(int)

    np.testing.assert_allclose(*with_and_without(add), atol=1)
