"""DVS against what the authors' own program said of the same numbers, and its path inside our crop."""

from collections.abc import Iterator
from fractions import Fraction
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from scipy.interpolate import RegularGridInterpolator
from scipy.spatial.transform import Rotation, Slerp

from stabilize.config import Config, with_settings
from stabilize.core import FrameGeometry, Motion, Timeline, field_nodes
from stabilize.errors import UsageError
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import BANDS, CameraRotation
from stabilize.gyro.lens import Lens
from stabilize.path.rotation.path import RotationPath
from stabilize.path.rotation.solver import solve_rotation
from stabilize.path.solvers import check_solver
from stabilize.settings import PathConfig
from tests.recordings import NO_TEST_DATA

torch = pytest.importorskip("torch")

from stabilize.nets.path.dvs import FlowCode, RotationNet  # noqa: E402
from stabilize.nets.weights.state_dict import load_weights  # noqa: E402
from stabilize.path.learned.dvs import picture_flow, poses_between, solve_dvs, turns_by_time  # noqa: E402
from stabilize.path.learned.dvs_published import turns_by_frame  # noqa: E402
from tests.stabilize.nets.dvs_vectors import VECTORS, by_formula, flow_of  # noqa: E402
from tests.stabilize.nets.turning_camera import FOCAL, filmed, remaining_shake, shake  # noqa: E402
from tests.stabilize.nets.upstream import imported  # noqa: E402
from tests.stabilize.path.shaking_camera import camera_of, shaky_steps  # noqa: E402

DIFFERENCE_MAX = 1e-3  # of the largest value
pytestmark = pytest.mark.skipif(not VECTORS.exists(), reason=NO_TEST_DATA)


@pytest.fixture(autouse=True)
def _one_thread() -> None:
    torch.set_num_threads(1)


@pytest.fixture(scope="module")
def vectors() -> dict[str, np.ndarray]:
    with np.load(VECTORS / "vectors.npz") as data:
        return dict(data)


def assert_same(found: Any, expected: np.ndarray) -> None:
    assert np.abs(np.asarray(found) - expected).max() < DIFFERENCE_MAX * np.abs(expected).max()


@pytest.mark.parametrize("with_flow", [True, False])
def test_the_network_says_what_the_original_says(vectors: dict[str, np.ndarray], with_flow: bool) -> None:
    turns: Any = load_weights(
        RotationNet(156 if with_flow else 92), by_formula("state_dict" if with_flow else "state_dict_no_flow")
    )
    code: Any = load_weights(FlowCode(), by_formula("unet"))
    memory = None
    for step in range(6):
        told = torch.tensor(vectors["net_x"][:, step])
        if with_flow:
            flows = np.stack([flow_of(one) for one in vectors["net_flow_affine"][:, step]])
            numbers = code(torch.tensor(flows))
            assert_same(numbers, vectors["net_unet_out"][:, step])
            told = torch.cat([told, numbers], dim=1)
        found, memory = turns(told, memory)
        assert_same(found, vectors["net_out" if with_flow else "net_out_no_flow"][:, step])


def test_the_virtual_camera_turns_as_in_the_original(vectors: dict[str, np.ndarray], tmp_path: Path) -> None:
    """The whole loop over the original's clip."""
    log, frames = vectors["gyro_quats"], vectors["frame_txt"]
    start = frames[0, 0]
    poses = Slerp((log[:, 0] - start) * 1e-9, Rotation.from_quat(log[:, 1:]))
    time_s = (frames[:, 0] - frames[:, 1] / 2 + frames[:, 3] / 2 - start) * 1e-9
    flows = [partial(flow_of, one) for one in vectors["flow_affine"]]
    found = turns_by_frame(
        poses, time_s, flows, imported("dvs", tmp_path, by_formula("state_dict"), by_formula("unet"))
    )
    expected = Rotation.from_quat(vectors["virtual_queue"][:, 1:])
    away = (found * expected.inv()).magnitude()
    real = (poses(time_s) * expected.inv()).magnitude()
    assert away.max() < DIFFERENCE_MAX * real.max()


def test_the_picture_is_warped_as_in_the_original(vectors: dict[str, np.ndarray]) -> None:
    """Its grid says where places of a frame go; our field says where places of the output come from."""
    width, height, readout_s = 1920, 1080, 0.027
    log, ois, frames = vectors["gyro_quats"], vectors["ois_txt"], vectors["frame_txt"]
    start = frames[0, 0]
    poses = Slerp((log[:, 0] - start) * 1e-9, Rotation.from_quat(log[:, 1:]))
    first_line_s = (frames[:, 0] - frames[:, 1] / 2 - start) * 1e-9
    share = np.linspace(0, 1, BANDS)
    lines_s = first_line_s[:, None] + readout_s * share
    middle = poses(first_line_s + readout_s / 2)
    turn = (poses(lines_s.ravel()) * middle[np.repeat(np.arange(len(frames)), BANDS)].inv()).as_rotvec()
    moved = [np.interp(lines_s, (ois[:, 2] - start) * 1e-9, ois[:, k]) for k in (0, 1)]
    shift_px = np.stack([moved[0] / 4032 * width, moved[1] / 2272 * height], axis=-1)
    geometry = FrameGeometry(width, height)
    K = np.array([[width / 1.27, 0, (width - 1) / 2], [0, width / 1.27, (height - 1) / 2], [0, 0, 1]])
    lens = UnitFrameLens(Lens(width, height, K), geometry.half_long_px)
    camera = CameraRotation(
        orientation=middle.inv().as_rotvec(),
        line_turn=turn.reshape(len(frames), BANDS, 3),
        line_shift=shift_px / geometry.half_long_px,
        by_columns=False,
        known=np.ones(len(frames), bool),
        gravity=False,
        half_extent=geometry.half_extent,
        lens=lens,
    )
    timeline = Timeline(np.arange(len(frames), dtype=np.int64), Fraction(1, 30))
    virtual = Rotation.from_quat(vectors["virtual_queue"][:, 1:]).inv().as_rotvec()
    correction = LensCorrection(lens, 0.0, lens.focal)
    path = RotationPath(timeline, geometry, (slice(0, len(frames)),), camera, virtual, np.ones(len(frames)), correction)
    for index in (0, 7, 22):
        nodes = path.field(index, timeline.time_at(index)).source_px
        at = field_nodes(nodes.shape[0], height), field_nodes(nodes.shape[1], width)
        x, y, u, v = np.moveaxis(vectors["grid"][index].astype(np.float64) * [width, height, width, height], -1, 0)
        inside = (x > 0) & (x < width - 1) & (y > 0) & (y < height - 1)
        found = RegularGridInterpolator(at, nodes)(np.stack([y[inside], x[inside]], axis=1))
        assert inside.sum() > 80
        assert np.abs(found - np.stack([u[inside], v[inside]], axis=1)).max() < 0.5


def test_flow_of_a_camera_path_is_that_of_the_picture() -> None:
    camera = camera_of(shaky_steps(4))
    flow = picture_flow(camera, 1)
    z, w = complex(*camera.step[1, :2]), complex(*camera.step[1, 2:])
    middle = flow[:, 135, 240] * np.array([270, 480] * 2) / 240  # px of 480 to units, near the centre
    assert complex(middle[0], middle[1]) == pytest.approx(w, abs=2e-2 * max(abs(w), 1e-2) + 3e-3)
    assert complex(middle[2], middle[3]) == pytest.approx(-w / z, abs=2e-2 * max(abs(w), 1e-2) + 3e-3)


@pytest.fixture
def weights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    from stabilize.nets.weights import store
    from stabilize.nets.weights.checkpoints import checkpoint

    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    torch.save({"state_dict": by_formula("state_dict"), "unet": by_formula("unet"), "epoch": 1}, tmp_path / "dvs.pth")
    store(checkpoint("dvs"), tmp_path / "dvs.pth", exact=False)
    yield


@pytest.mark.slow
@pytest.mark.usefixtures("weights")
def test_its_path_stays_inside_the_frame(handheld_motion: Motion) -> None:
    from stabilize.pipeline import solve

    path = solve(handheld_motion, with_settings(Config(), ["path.solver=dvs", "gyro.focal_px=520"]))
    width, height = path.geometry.width, path.geometry.height
    for index, at_s in enumerate(path.timeline.time_s):
        source = path.field(index, float(at_s)).source_px
        assert source.min() > -0.6 and source[..., 0].max() < width - 0.4 and source[..., 1].max() < height - 0.4


def test_without_the_published_weights_the_command_that_gets_them_is_named(
    handheld_motion: Motion, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from stabilize.pipeline import solve

    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path))
    with pytest.raises(UsageError, match="weights fetch dvs"):
        solve(handheld_motion, with_settings(Config(), ["path.solver=dvs-compat"]))
    with pytest.raises(UsageError, match="weights fetch dvs"):
        check_solver("dvs-compat")


@pytest.mark.slow
@pytest.mark.usefixtures("weights")
def test_weights_with_a_flow_encoder_run_without_flow() -> None:
    turned = shake(12)
    still, moving = (solve_dvs(*filmed(turned, moved=one), PathConfig(solver="dvs-gyro")) for one in (0, shake(12, 1)))
    assert np.abs(still.virtual).max() > 0
    np.testing.assert_array_equal(still.virtual, moving.virtual)


def test_the_published_file_serves_only_the_comparison(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from stabilize.nets.weights import weights_for
    from stabilize.nets.weights.checkpoints import checkpoint

    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path))
    with (tmp_path / "dvs.pth").open("wb") as file:
        file.truncate(checkpoint("dvs").size)
    assert (weights_for("dvs"), weights_for("dvs-compat")) == ("dvs-bundled", "dvs")
    (tmp_path / "dvs.pth").write_bytes(b"trained by the user")
    assert (weights_for("dvs"), weights_for("dvs-compat")) == ("dvs", "dvs")


def test_a_still_camera_stays_still_although_an_empty_memory_turns_it() -> None:
    errors_deg = (3.1 * 0.13**step for step in count())  # as the published network's first outputs decay

    def next_turn(*_: object) -> np.ndarray:
        return Rotation.from_euler("x", next(errors_deg), degrees=True).as_quat()

    time_s = np.arange(30) / 30
    virtual = turns_by_time(poses_between(time_s, Rotation.identity(30)), time_s, [None] * 29, next_turn)
    assert np.degrees(virtual.magnitude()).max() < 0.01


def test_the_crop_limit_adds_no_vibration_to_a_smooth_target() -> None:
    """The camera vibrates on a swing that is twice as wide as the crop allows, and the target stands still."""
    frames = np.arange(240)
    swing = 0.4 * np.sin(np.pi * frames / 240) ** 4
    vibration = 0.01 * np.sin(2 * np.pi * frames / 6)
    turned = np.column_stack([swing + vibration, vibration])
    path = solve_rotation(*filmed(turned), PathConfig(solver="dvs-compat"), target=lambda _: Rotation.identity(240))
    assert np.abs(path.virtual).max() > 0.15 / FOCAL  # the limit binds
    assert remaining_shake(path, turned) < 0.05
