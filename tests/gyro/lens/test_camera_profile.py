"""Camera profiles as files: what people edit, and what Kalibr writes."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.gyro.errors import LensError, OutputError
from stabilize.gyro.estimate.known.priors import mount_of
from stabilize.gyro.lens import CameraProfile, VideoMode, load_lens, save_camera_profile, simple_lens
from stabilize.gyro.lens.camera_file import parse_camera_profile
from stabilize.gyro.lens.camera_profile import Known
from stabilize.gyro.lens.profiles import load_profile

VERSION_1 = """camera_profile = 1
width = 640
height = 360
axes = "yxz"
focal_px = { value = 500, std = 8 }  # a comment
readout_ms = 20
"""


@pytest.mark.parametrize("name", ["camera.toml", "camera.json", "camera"])
def test_a_saved_profile_is_read_back_and_not_overwritten(tmp_path, name):
    values = {"focal_px": Known(512.5, 6.5), "readout_ms": Known(-20.0, 1e-7), "ois_gain": Known(0.6, 0.1)}
    profile = CameraProfile(640, 360, values, "Yxz", "columns", simple_lens(640, 360, 500, -0.1))
    save_camera_profile(profile, tmp_path / name)
    lens, found = load_profile(tmp_path / name)
    assert (found.values, found.axes, found.readout_axis) == (values, "Yxz", "columns")
    assert (lens.K[0, 0], lens.coefficients[0], lens.readout_s) == (pytest.approx(512.5), -0.1, None)
    with pytest.raises(OutputError):
        save_camera_profile(profile, tmp_path / name)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_an_edited_profile_scales_with_the_frame_but_keeps_its_aspect_ratio(tmp_path, encoding):
    file = tmp_path / "camera.toml"
    file.write_text(VERSION_1, encoding, newline="\r\n")
    lens, found = load_profile(file, VideoMode(1920, 1080, 30))
    assert found.values == {"focal_px": (1500, 24), "readout_ms": (20, 0)}
    assert (lens.K[0, 0], lens.readout_s) == (1500, 0.02)
    with pytest.raises(LensError, match=r"640x360.*640x480"):
        load_lens(file, VideoMode(640, 480, 30))


@pytest.mark.parametrize(
    ("old", "new", "named"),
    [
        ("profile = 1", "profile = 3", "version 3"),
        ("readout_ms = 20", 'gyro_unit = "deg/sec"', "deg/sec"),
        ("readout_ms = 20", 'time_shift_from = "end"', "time_shift_from"),
        ("camera_profile = 1", "", "camera_profile"),
        ("readout_ms", "readout", "readout"),
        ("= 20", "= nan", "readout_ms"),
        ("= 20", "= 20,5", "line 6"),
        ("std = 8", "std = -8", "focal_px"),
        ("value = 500", "value = 0", "focal_px"),
        ("yxz", "xxz", "axes"),
        ("360", "0", "height"),
    ],
)
def test_the_error_for_a_damaged_profile_names_the_place(tmp_path, old, new, named):
    file = tmp_path / "camera.toml"
    file.write_text(VERSION_1.replace(old, new))
    with pytest.raises(LensError, match=f"camera.toml.*{named}"):
        load_lens(file)


def test_kalibr_gives_the_rotation_and_the_time_shift(tmp_path):
    T_cam_imu, file = np.eye(4), tmp_path / "camchain-imucam.yaml"
    T_cam_imu[:3, :3] = Rotation.from_euler("zx", (88, 103), degrees=True).as_matrix()
    keys = f"T_cam_imu: {T_cam_imu.tolist()}", "intrinsics: [400, 400, 320, 240]", "resolution: [640, 480]"
    file.write_text("\n  ".join(["cam0:", *keys, "timeshift_cam_imu: -0.012"]))
    _, camera = load_profile(file)
    np.testing.assert_allclose(mount_of(camera), T_cam_imu[:3, :3], atol=1e-9)
    assert camera.value("time_shift_ms") == pytest.approx(-12)


def test_plain_pairs_and_a_long_time_shift_are_saved_exactly(tmp_path):
    profile = CameraProfile(640, 360, {"focal_px": (520.0, 5.0), "time_shift_ms": (123456.7, 0.5)})
    save_camera_profile(profile, tmp_path / "camera.toml")
    assert parse_camera_profile((tmp_path / "camera.toml").read_text()).values == profile.values
