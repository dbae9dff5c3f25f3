"""What the mesh networks are given, what becomes of their answer, and how the bundled ones do on a real clip."""

import json
from fractions import Fraction
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest

from stabilize import Config, analyse, solve
from stabilize.config import with_settings
from stabilize.core import FrameGeometry, Motion, MotionModel, PairStatus, Timeline
from stabilize.fusion.camera_path import vertex_flow
from stabilize.path.learned import flow_networks
from stabilize.path.learned.flow_networks import solve_by_flow
from stabilize.path.residual import residual_motion
from stabilize.runtime import spool
from stabilize.settings import PathConfig
from stabilize.video.analysed_video import images_on_timeline
from stabilize.video.probe import probe
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.short_clips import copy_start, write_small
from tests.stabilize.path.shaking_camera import HD, camera_of, field_of_frame, shaky_steps, stays_inside

torch = pytest.importorskip("torch")

from stabilize.nets import weights  # noqa: E402
from stabilize.nets.path import dut, stabnet  # noqa: E402
from tests.stabilize.nets.formula import weights_by_formula  # noqa: E402

DUT = TEST_DATA / "nets" / "zoo" / "dut" / "shapes.json"
BULGE = 0.004 * (1 - np.linspace(-1, 1, 10) ** 2)  # x displacement of each row, which no homography has


@pytest.fixture(autouse=True)
def _no_installed_weights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    torch.set_num_threads(1)


def use(monkeypatch: pytest.MonkeyPatch, builder: str, network: object) -> None:
    monkeypatch.setattr(weights, "load", lambda name: {})
    monkeypatch.setattr(weights, "weights_for", lambda name: name)
    monkeypatch.setattr(weights, "require_weights", lambda name: None)
    monkeypatch.setattr(f"stabilize.nets.path.{builder}", lambda state: network)


def using(solver: str, *settings: str) -> Config:
    return with_settings(Config(), [f"path.solver={solver}", *settings])


def jelly(frames: int = 30, geometry: FrameGeometry = HD) -> Motion:
    """A pan of 0.01 units per frame, in which every second frame bulges."""
    pairs = frames - 1
    H, mesh = np.tile(np.eye(3), (pairs, 1, 1)), np.zeros((pairs, 10, 17, 2), np.float16)
    H[:, 0, 2], mesh[..., 0] = 0.01, (-1.0) ** np.arange(pairs)[:, None, None] * BULGE[:, None]
    status, model = np.full(pairs, PairStatus.OK, np.uint8), np.full(pairs, MotionModel.HOMOGRAPHY, np.uint8)
    timeline, ones = Timeline(np.arange(frames, dtype=np.int64), Fraction(1, 30)), np.ones(pairs, np.float32)
    return Motion(timeline, geometry, H, mesh, status, model, ones, 0 * ones)


def bulge_px(path, index: int) -> float:
    """How far the middle of the central column is displaced from its points at 7/9 of the half height."""
    x = field_of_frame(path, index)[:, 16, 0]
    return float(x[9] - (x[2] + x[16]) / 2)


def test_the_vertex_flow_is_the_tracked_motion_and_bridges_a_lost_pair() -> None:
    motion = jelly()
    motion.status[4], motion.mesh[4], motion.H_next_prev[4, 0, 2] = PairStatus.NO_CONSENSUS, 0.1, 0.5
    flow = vertex_flow(motion)
    np.testing.assert_allclose(flow[2, :, 5], np.column_stack([0.01 + BULGE, 0 * BULGE]), atol=1e-5)
    np.testing.assert_allclose(flow[4, ..., 0], flow[[3, 5], ..., 0].mean(), atol=1e-4)  # a shift, without the bulge


def test_yu2020_sees_the_non_rigid_flow_of_its_own_shot(monkeypatch: pytest.MonkeyPatch) -> None:
    seen = []
    use(monkeypatch, "yu2020.yu2020", lambda flows: seen.append(flows) or torch.zeros(1, 2, 21, 8, 8))
    motion = jelly()
    motion.status[24], motion.H_next_prev[25:, 0, 2] = PairStatus.CUT, -0.05
    solve(motion, using("yu2020"))
    rows = np.interp(np.linspace(0, 9, 8), np.arange(10), BULGE)
    np.testing.assert_allclose(seen[0][0, 0, :2, :, 3], [0.01 + rows, 0.01 - rows], atol=1e-5)
    assert len(seen) == 28 and all((window[0, 0] > 0).all() for window in seen[:24])


def test_the_bundled_yu2020_removes_jelly_by_its_warp_field() -> None:
    path, rigid = (solve(jelly(), using("yu2020", f"fuse.wobble_limit={limit}")) for limit in (0.03, 0))
    after, before = (np.nanmean(residual_motion(jelly(), one).jerk_after) for one in (path, rigid))
    assert after < 0.2 * before and stays_inside(path)


def test_a_long_shot_in_chunks_gives_the_same_yu2020_path(monkeypatch: pytest.MonkeyPatch) -> None:
    whole = solve(jelly(), using("yu2020"))
    monkeypatch.setitem(spool.chunks.__kwdefaults__, "size", 7)
    np.testing.assert_allclose(solve(jelly(), using("yu2020")).crop_pose, whole.crop_pose, atol=1e-6)


@pytest.mark.parametrize("rotation", [0, 90])
def test_the_mesh_of_stabnet_bends_the_stored_frame(rotation: int, tmp_path: Path, monkeypatch) -> None:
    mesh = stabnet.even_mesh(torch.zeros(1))
    mesh[..., 0] += torch.tensor([-0.01, 0.0, 0.01, 0.0, -0.01])[:, None]
    use(monkeypatch, "stabnet.stabnet", SimpleNamespace(follow=lambda frames: (mesh for _ in frames)))
    clip = copy_start(write_small("walk", tmp_path / "a.mp4", 6, (160, 90)), tmp_path / "b.mp4", 6, rotation)
    path = solve(analyse(clip), using("stabnet"), video=clip)
    assert bulge_px(path, 3) == pytest.approx(0.02 * 80 * 7 / 9, rel=0.05)


@pytest.fixture
def smoother(monkeypatch: pytest.MonkeyPatch) -> dut.Smoother:
    """Weights by formula: with any that are positive the network smooths."""
    if not DUT.exists():
        pytest.skip(NO_TEST_DATA)
    state = weights_by_formula(json.loads(DUT.read_text())["Smoother"])
    state["scale.bias"] += 0.5
    use(monkeypatch, "dut.smoother", network := dut.smoother(state))
    monkeypatch.setattr(flow_networks, "DUT_LONG_SIDE_VERTICES", 17)
    return network


@pytest.mark.usefixtures("smoother")
def test_dut_smooths_each_vertex_by_itself() -> None:
    path = solve(jelly(), using("dut"))
    expected_px = 320 * 0.004 * (7 / 9 * path.width_share[15]) ** 2
    assert bulge_px(path, 15) - bulge_px(path, 14) == pytest.approx(expected_px, rel=0.1)


@pytest.mark.usefixtures("smoother")
def test_the_path_of_dut_is_steadier_and_inside_the_frame_also_in_short_shots() -> None:
    shots = slice(0, 40), slice(40, 41), slice(41, 43)
    path = solve_by_flow(camera_of(shaky_steps(43), wobble=0.003, shots=shots), PathConfig(solver="dut"), None)
    before, after = (np.abs(np.diff(poses[:40, 1], 2)).mean() for poses in path.poses())
    assert stays_inside(path) and after < 0.1 * before


def test_a_long_shot_in_chunks_gives_the_same_dut_meshes(smoother: dut.Smoother, monkeypatch) -> None:
    flow = np.random.default_rng(0).normal(0.002, 0.01, (399, 2, 2, 2)).astype(np.float32)
    monkeypatch.setattr(flow_networks, "DUT_LONG_SIDE_VERTICES", 2)
    monkeypatch.setattr(flow_networks, "DUT_CHUNK_FRAMES", 200)
    path = torch.tensor(-np.cumsum(np.pad(flow, ((1, 0), (0, 0), (0, 0), (0, 0))), axis=0)).movedim(-1, 0)
    whole = (smoother.smoothed(path) - path).movedim(0, -1)
    np.testing.assert_allclose(list(flow_networks._dut_meshes(smoother, flow, (1, 1))), whole, atol=2e-5)


def test_each_frame_has_its_picture_and_a_missing_one_that_before() -> None:
    camera = camera_of(shaky_steps(5))
    found = images_on_timeline(((pts, np.full((1, 1), pts, np.uint8)) for pts in (0, 1, 3)), camera.timeline)
    assert [int(one[0, 0]) for one in found] == [0, 1, 1, 3, 3]


@pytest.mark.slow
@pytest.mark.skipif(not (TEST_DATA / "clips").exists(), reason=NO_TEST_DATA)
@pytest.mark.parametrize("solver, ratio_max", [("yu2020", 0.13), ("xu2018", 0.25)])
def test_the_bundled_weights_stabilise_a_held_out_clip(solver: str, ratio_max: float, tmp_path: Path) -> None:
    """Measured: 0.10 and 0.18 of the input's jerk. The untrained networks leave all of it."""
    clip = copy_start(TEST_DATA / "clips" / "hippo.mp4", tmp_path / "hippo.mp4", 30)
    motion = analyse(clip)
    residual = residual_motion(motion, solve(motion, using(solver), video=probe(clip)))
    assert np.nanmean(residual.jerk_after) / np.nanmean(residual.jerk_before) < ratio_max
