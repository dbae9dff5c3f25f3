"""The camera-IMU calibrations of Kalibr, OpenVINS and EuRoC."""

import json

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.cli.boundary import run
from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.errors import LensError
from stabilize.gyro.lens import VideoMode, load_lens
from stabilize.gyro.lens.library import choose_lens
from tests.recordings import NO_TEST_DATA, TEST_DATA

VIDEO = VideoMode(640, 480)
T_CAM_IMU = np.eye(4)
T_CAM_IMU[:3, :3] = Rotation.from_euler("zx", (88, 103), degrees=True).as_matrix()  # far from its own inverse
T_CAM_IMU[:3, 3] = 0.02, -0.06, 0.01
T_IMU_CAM = np.linalg.inv(T_CAM_IMU)


def write_chain(folder, **keys):
    keys = {"intrinsics": [400, 400, 320, 240], "resolution": [640, 480]} | keys
    (folder / "chain.yaml").write_text("cam0:\n" + "".join(f"  {key}: {value}\n" for key, value in keys.items()))
    return folder / "chain.yaml"


def rotation_of(camera):
    misalignment = Rotation.from_rotvec([camera.value(f"misalignment_{axis}_deg") for axis in "xyz"], degrees=True)
    return misalignment.as_matrix() @ letters_to_matrix(camera.axes)


@pytest.mark.parametrize(
    ("key", "transform"),
    [
        ("T_cam_imu", T_CAM_IMU.tolist()),
        ("T_imu_cam", T_IMU_CAM.tolist()),
        ("T_BS", {"rows": 4, "cols": 4, "data": T_IMU_CAM.ravel().tolist()}),
    ],
)
def test_every_form_of_the_transform_gives_the_same_rotation_and_time_shift(tmp_path, key, transform):
    choice = choose_lens(write_chain(tmp_path, **{key: transform}, timeshift_cam_imu=0.011), VIDEO)
    np.testing.assert_allclose(rotation_of(choice.camera), T_CAM_IMU[:3, :3], atol=1e-9)
    assert choice.camera.value("time_shift_ms") == pytest.approx(11)
    assert choice.note is None


@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
def test_the_camera_of_euroc_has_its_right_along_the_y_axis_of_the_imu():
    camera = choose_lens(TEST_DATA / "gyro" / "euroc_cam0.yaml", VideoMode(752, 480)).camera
    assert camera.axes == "YxZ"
    np.testing.assert_allclose(rotation_of(camera)[0], (0.0148655, 0.9995572, -0.0257744), atol=1e-6)


def test_a_time_shift_is_used_without_a_transform(tmp_path):
    choice = choose_lens(write_chain(tmp_path, timeshift_cam_imu=-0.012), VIDEO)
    assert (choice.camera.axes, choice.note) == (None, None)
    assert choice.camera.value("time_shift_ms") == pytest.approx(-12)


@pytest.mark.parametrize(
    "transform",
    [T_IMU_CAM[:2].tolist(), (2 * T_IMU_CAM).tolist(), T_IMU_CAM.T.tolist(), "unknown", {"rows": 4}, [1e300] * 16],
    ids=["two rows", "scaled", "transposed", "text", "no data", "huge"],
)
def test_an_invalid_transform_is_named_and_the_rest_is_used(tmp_path, transform):
    choice = choose_lens(write_chain(tmp_path, T_imu_cam=transform, timeshift_cam_imu=0.011), VIDEO)
    assert "T_imu_cam" in choice.note and choice.camera.axes is None
    assert (choice.lens.K[0, 0], choice.camera.value("time_shift_ms")) == (400, pytest.approx(11))


@pytest.mark.parametrize(("model", "extra"), [("omni", [0.9]), ("ds", [-0.2, 0.6]), ("eucm", [0.6, 1]), ("new", [1])])
def test_an_unsupported_camera_model_is_named(tmp_path, model, extra):
    with pytest.raises(LensError, match=f"'{model}'.*pinhole"):
        load_lens(write_chain(tmp_path, camera_model=model, intrinsics=[*extra, 400, 400, 320, 240]))


def test_gyro_info_shows_the_axes_of_a_calibration(tmp_path, capsys):
    right_along_y = [[0, -1, 0, 0], [1, 0, 0, 0], [0, 0, 1, 0], [0, 0, 0, 1]]
    assert run(["gyro", "info", str(write_chain(tmp_path, T_imu_cam=right_along_y)), "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["axes"] == "YxZ"
