"""The bundled DVS network through the real solver: its look-ahead, its inputs, and its result on a real recording."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize import pipeline
from stabilize.config import Config, with_settings
from stabilize.fusion.rotation_from_motion import pinhole
from stabilize.path.learned.dvs import solve_dvs
from stabilize.path.learned.dvs_narrow import residual_flow
from stabilize.settings import PathConfig
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.stabilize.nets.turning_camera import FOCAL, filmed, remaining_shake, shake
from tests.stabilize.path.shaking_camera import HD

torch = pytest.importorskip("torch")

PHONE = TEST_DATA / "real_gyro" / "phone"


@pytest.fixture(autouse=True)
def _bundled_weights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    torch.set_num_threads(1)
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))


def test_a_still_camera_stays_still() -> None:
    path = solve_dvs(*filmed(np.zeros((20, 2))), PathConfig(solver="dvs"))
    assert np.abs(path.virtual).max() < 1e-6 and path.width_share.min() > 0.99


@pytest.mark.parametrize("fps", [25, 30, 60])
def test_no_orientation_depends_on_frames_more_than_400_ms_ahead(fps: int) -> None:
    """The jump forces the crop to limit the camera, which must not begin earlier either."""
    jump = (np.arange(fps + 5) >= fps)[:, None] * 0.9
    calm, jumping = (
        solve_dvs(*filmed(shake(fps + 5) + one, fps=fps), PathConfig(solver="dvs")).virtual for one in (0, jump)
    )
    first = np.flatnonzero(np.abs(calm - jumping).max(axis=1) > 1e-9)[0]
    assert 0.3 < 1 - first / fps <= 0.4 + 1e-9


def test_the_flow_is_what_rotation_and_ois_do_not_explain() -> None:
    moved = shake(10, 2)
    pitch, yaw, _ = FOCAL * residual_flow(*filmed(shake(10), shake(10, 1), moved), slice(0, 10)).T
    np.testing.assert_allclose(np.column_stack([-yaw, pitch]), np.diff(moved, axis=0), atol=5e-4)


@pytest.mark.parametrize("solver", ["dvs", "dvs-gyro"])
def test_ois_is_removed_and_translation_only_with_flow(solver: str) -> None:
    turned, other, config = shake(30), shake(30, 1), PathConfig(solver=solver, zoom="static")
    assert remaining_shake(solve_dvs(*filmed(turned, ois=other), config), turned + other) < 0.03
    translated = remaining_shake(solve_dvs(*filmed(turned, moved=other), config), turned + other)
    assert translated < 0.03 if solver == "dvs" else translated > 0.5


def test_the_network_makes_room_for_the_lens_shift() -> None:
    """The lens drifts by most of the margin while the camera pans; a camera that ignored it would hit the edge."""
    ramp = np.linspace(0, 1, 60)[:, None] * [1, 0]
    turned, ois = shake(60) + 0.15 * ramp, 0.18 * ramp
    path = solve_dvs(*filmed(turned, ois), PathConfig(solver="dvs-gyro", zoom="static"))
    assert remaining_shake(path, turned + ois) < 0.03


@pytest.mark.parametrize(("frames", "max_crop"), [(2, 0.2), (40, 0.01), (40, ((0, 0.02), (1, 0.4)))])
def test_a_whip_pan_stays_inside_the_frame(frames: int, max_crop: float) -> None:
    camera, rotation = filmed(shake(frames))
    pan = Rotation.from_rotvec(np.outer(np.arange(frames).clip(10, 25), [0, 0.3, 0]))
    rotation = replace(rotation, orientation=pan.as_rotvec(), lens=pinhole(HD, 1.0))
    path = solve_dvs(camera, rotation, PathConfig(solver="dvs-gyro", max_crop=max_crop))
    for index, at_s in enumerate(path.timeline.time_s):
        source = path.field(index, at_s).source_px
        assert source.min() > -0.6 and (source.max(axis=(0, 1)) < [639.6, 359.6]).all()


def test_weights_of_the_published_layout_that_take_the_shift_get_it(tmp_path: Path) -> None:
    from stabilize.nets.weights import store
    from stabilize.nets.weights.checkpoints import checkpoint
    from stabilize.training.dvs import initial_network

    torch.manual_seed(0)
    torch.save(initial_network(94).state_dict(), tmp_path / "mine.pth")
    store(checkpoint("dvs"), tmp_path / "mine.pth", exact=False)
    cameras = filmed(shake(4), moved=shake(4, 1))
    with_flow, without = (solve_dvs(*cameras, PathConfig(solver=name)).virtual for name in ("dvs", "dvs-gyro"))
    assert np.abs(with_flow - without).max() > 1e-9


@pytest.mark.skipif(not PHONE.exists(), reason=NO_TEST_DATA)
@pytest.mark.exhaustive
def test_on_a_real_walk_it_is_nearly_as_steady_as_the_online_solver() -> None:
    from benchmarks.networks.dvs import score_path, solve_all

    motion = pipeline.analyse(PHONE / "walk301.mp4", with_settings(Config(), ["part.end_s=4"]))
    rotation, _ = pipeline.gyro_rotation(PHONE / "walk301.mp4", motion, PHONE / "imu.csv")
    assert rotation is not None
    paths, acceleration, width = solve_all(motion, rotation), "RMS acceleration", "retained width"
    online, dvs, gyro, untrained = (score_path(motion, next(paths)[1]) for _ in range(4))
    assert dvs[acceleration] < 1.5 * online[acceleration] and dvs[width] >= online[width] - 1e-6
    assert dvs[acceleration] < gyro[acceleration] < 0.5 * untrained[acceleration]
