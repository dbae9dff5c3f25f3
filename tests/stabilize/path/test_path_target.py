"""Paths towards a target: met where the crop allows it, inside the frame in any case; and what networks plan."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from stabilize.path.learned_mesh import one_for_each, solve_dut, vertex_paths
from stabilize.path.target import solve_towards
from stabilize.settings import AxisStrength, PathConfig
from tests.stabilize.path.shaking_camera import camera_of, shaky_steps, stays_inside

DUT = Path(__file__).parents[4] / "shared" / "data" / "nets" / "zoo" / "dut" / "shapes.json"


@pytest.mark.parametrize("reach", [0.02, 0.5])
def test_a_target_is_met_where_the_crop_allows_it(reach: float) -> None:
    aim = np.tile([1.0, 0.0, reach, 0.0], (60, 1))
    path = solve_towards(camera_of(shaky_steps(60), wobble=0.003), lambda shot: aim[shot], PathConfig())
    assert stays_inside(path)
    scale = np.hypot(path.crop_pose[:, 0], path.crop_pose[:, 1])
    off = np.hypot(*(path.crop_pose[:, 2:] - aim[:, 2:]).T)
    if reach < 0.1:
        assert off.max() < 1e-3
    else:
        assert scale.min() > 0.79 and path.crop_pose[:, 2].min() > 0.1  # as far as it may go that way


def test_the_strength_is_that_of_the_way_to_the_target() -> None:
    aim = np.tile([1.0, 0.0, 0.02, 0.01], (30, 1))
    config = PathConfig(strength=AxisStrength(x=0.5, y=0.0))
    path = solve_towards(camera_of(shaky_steps(30)), lambda shot: aim[shot], config)
    np.testing.assert_allclose(path.crop_pose[:, 2:], np.tile([0.01, 0.0], (30, 1)), atol=1e-3)


def test_vertices_move_back_as_the_picture_moves() -> None:
    step = np.tile([1.0, 0, 0.02, -0.01], (4, 1))
    path = vertex_paths(camera_of(step), slice(1, 5), np.zeros((3, 5, 2)))
    np.testing.assert_allclose(path[0, :, 1, 2], -0.02 * np.arange(4), atol=1e-7)
    np.testing.assert_allclose(path[1, :, 1, 2], 0.01 * np.arange(4), atol=1e-7)


def test_each_frame_has_its_picture_and_a_missing_one_that_before() -> None:
    camera = camera_of(shaky_steps(5))
    found = one_for_each(((pts, np.full((1, 1), pts, np.uint8)) for pts in (0, 1, 3)), camera.timeline)
    assert [int(one[0, 0]) for one in found] == [0, 1, 1, 3, 3]


@pytest.fixture
def smoother(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Weights by formula: with any that are positive the network smooths."""
    torch = pytest.importorskip("torch")
    if not DUT.exists():
        pytest.skip("../shared/data/nets/zoo is not here")
    from stabilize.nets.weights import store
    from stabilize.nets.weights.checkpoints import checkpoint
    from tests.stabilize.nets.formula import weights_by_formula

    torch.set_num_threads(1)
    weights = weights_by_formula(json.loads(DUT.read_text())["Smoother"])
    weights["scale.bias"] += 0.5
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    torch.save(weights, tmp_path / "smoother.pth")
    store(checkpoint("dut-smoother"), tmp_path / "smoother.pth", exact=False)
    yield


@pytest.mark.slow
@pytest.mark.usefixtures("smoother")
def test_the_path_of_dut_is_steadier_and_inside_the_frame() -> None:
    path = solve_dut(camera_of(shaky_steps(40), wobble=0.003), PathConfig())
    before, after = (np.abs(np.diff(poses[:, 1], 2)).mean() for poses in path.poses())
    assert stays_inside(path) and after < 0.1 * before
