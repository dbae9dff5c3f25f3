"""A profile of the other orientation is rotated where the direction does not matter, and refused elsewhere."""

import json
from dataclasses import replace

import cv2
import numpy as np
import pytest

from stabilize.gyro.errors import LensError
from stabilize.gyro.lens import CameraProfile, Lens, VideoMode, project, resize_lens, save_camera_profile, save_lens
from stabilize.gyro.lens.library import check_lens, choose_lens
from stabilize.gyro.lens.profiles import gyroflow_profile

K = np.array([[400.0, 0, 319.5], [0, 410, 179.5], [0, 0, 1]])
LANDSCAPE = Lens(640, 360, K, "polynomial", (-0.2, 0.05, 0.0, 0.0), readout_s=0.02)
PORTRAIT = replace(LANDSCAPE, width=360, height=640, K=np.array([[410.0, 0, 179.5], [0, 400, 319.5], [0, 0, 1]]))
UPRIGHT_VIDEO = VideoMode(180, 320, camera="Acme One")
RAYS = np.column_stack([np.random.default_rng(0).uniform(-0.4, 0.4, (20, 2)), np.ones(20)])


def write_gyroflow(folder, lens):
    save_lens(lens, folder / "lens.json")
    return folder / "lens.json"


def write_folder(folder, lens, name="lens.json", **keys):
    (folder / name).write_text(
        json.dumps(gyroflow_profile(lens) | {"camera_brand": "Acme", "camera_model": "One"} | keys)
    )
    return folder


def write_opencv(folder, lens):
    store = cv2.FileStorage(str(folder / "lens.yaml"), cv2.FILE_STORAGE_WRITE)
    store.write("image_width", lens.width)
    store.write("image_height", lens.height)
    store.write("camera_matrix", lens.K)
    store.write("distortion_coefficients", np.array([lens.coefficients]))
    store.release()
    return folder / "lens.yaml"


def write_kalibr(folder, lens, **keys):
    keys |= {
        "intrinsics": lens.K[[0, 1, 0, 1], [0, 1, 2, 2]].tolist(),
        "resolution": [lens.width, lens.height],
        "distortion_model": "radtan",
        "distortion_coeffs": list(lens.coefficients),
        "timeshift_cam_imu": 0.011,
    }
    (folder / "chain.yaml").write_text("cam0:\n" + "".join(f"  {key}: {value}\n" for key, value in keys.items()))
    return folder / "chain.yaml"


def write_camera(folder, lens, axes=None, **values):
    values = {"focal_px": lens.K[0, 0], "readout_ms": 20} | values
    known = {name: (value, 0.0) for name, value in values.items()}
    save_camera_profile(
        CameraProfile(lens.width, lens.height, known, axes, calibrated_lens=lens), folder / "camera.toml"
    )
    return folder / "camera.toml"


WRITERS = [write_gyroflow, write_folder, write_opencv, write_kalibr, write_camera]


def assert_is_rotated_at_half_size(fitted, lens):
    """Compare with the pixels of the original lens, after the frame is rotated in each direction."""
    x, y = ((project(lens, RAYS) + 0.5) / 2 - 0.5).T
    clockwise = np.column_stack([fitted.width - 1 - y, x])
    anticlockwise = np.column_stack([y, fitted.height - 1 - x])
    np.testing.assert_allclose(project(fitted, RAYS[:, [1, 0, 2]] * (-1, 1, 1)), clockwise, atol=1e-9)
    np.testing.assert_allclose(project(fitted, RAYS[:, [1, 0, 2]] * (1, -1, 1)), anticlockwise, atol=1e-9)
    assert fitted.readout_s is None


@pytest.mark.parametrize("lens", [LANDSCAPE, PORTRAIT], ids=["landscape", "portrait"])
@pytest.mark.parametrize("write", WRITERS)
def test_a_symmetric_profile_is_rotated_with_a_note(tmp_path, write, lens):
    video = replace(UPRIGHT_VIDEO, width=lens.height // 2, height=lens.width // 2)
    choice = choose_lens(write(tmp_path, lens), video)
    assert_is_rotated_at_half_size(choice.lens, lens)
    assert f"{lens.width}x{lens.height}" in choice.note
    if choice.camera is not None:
        assert_is_rotated_at_half_size(choice.camera.lens, lens)


@pytest.mark.parametrize("lens", [LANDSCAPE, PORTRAIT], ids=["landscape", "portrait"])
def test_resize_lens_rotates_between_orientations(lens):
    assert_is_rotated_at_half_size(resize_lens(lens, lens.height // 2, lens.width // 2), lens)


@pytest.mark.parametrize(("lens", "size"), [(LANDSCAPE, (240, 320)), (PORTRAIT, (320, 240))])
def test_a_rotated_lens_of_another_aspect_ratio_is_scaled_by_the_long_side(lens, size):
    assert sorted(np.diag(resize_lens(lens, *size).K)[:2]) == [200, 205]


@pytest.mark.parametrize("size", [(320, 320), (320, 322), (320, 240)])
def test_a_square_or_landscape_frame_does_not_rotate_a_landscape_lens(size):
    lens = resize_lens(LANDSCAPE, *size)
    assert (lens.K[0, 0], lens.readout_s) == (200, 0.02)


def test_values_without_a_direction_survive_the_rotation(tmp_path):
    file = write_camera(tmp_path, LANDSCAPE, readout_ms=0, time_shift_ms=7, ois_centring_x_s=0.3)
    values = {name: known.value for name, known in choose_lens(file, UPRIGHT_VIDEO).camera.values.items()}
    assert values == pytest.approx({"focal_px": 205, "readout_ms": 0, "time_shift_ms": 7, "ois_centring_y_s": 0.3})


def off_centre(offset_px):
    return replace(LANDSCAPE, K=K + np.array([[0, 0, offset_px], [0, 0, 0], [0, 0, 0]]))


def test_a_principal_point_near_the_centre_is_moved_there(tmp_path):
    assert_is_rotated_at_half_size(choose_lens(write_opencv(tmp_path, off_centre(3)), UPRIGHT_VIDEO).lens, LANDSCAPE)


@pytest.mark.parametrize(
    ("write", "lens", "keys", "named"),
    [
        (write_gyroflow, off_centre(20), {}, "20 px"),
        (write_opencv, off_centre(20), {}, "20 px"),
        (write_opencv, replace(LANDSCAPE, coefficients=(-0.2, 0.05, 0.02, 0.0)), {}, "20 px"),
        (write_kalibr, LANDSCAPE, {"T_cam_imu": np.eye(4).tolist()}, "IMU"),
        (write_camera, LANDSCAPE, {"axes": "yxz"}, "IMU"),
        (write_camera, LANDSCAPE, {"ois_right_per_x": 2}, "OIS"),
    ],
)
def test_a_profile_that_depends_on_the_direction_is_refused_before_any_work(tmp_path, write, lens, keys, named):
    file = write(tmp_path, lens, **keys)
    check_lens(file, (320, 180))
    with pytest.raises(LensError, match=f"640x360.*180x320.*{named}"):
        check_lens(file, (180, 320))
    with pytest.raises(LensError, match=named):
        choose_lens(file, UPRIGHT_VIDEO)


def test_a_camera_profile_is_not_rotated_to_another_aspect_ratio(tmp_path):
    with pytest.raises(LensError, match=r"640x360.*480x640"):
        check_lens(write_camera(tmp_path, LANDSCAPE), (480, 640))


def test_a_rotated_video_selects_the_mode_in_which_it_was_recorded(tmp_path):
    folder = write_folder(tmp_path, LANDSCAPE, compatible_settings=[{"width": 480, "height": 360}])
    for given in (folder, folder / "lens.json"):
        lens = choose_lens(given, replace(UPRIGHT_VIDEO, width=360, height=480)).lens
        assert (lens.K[0, 0], lens.K[1, 1]) == (410, 400)  # a crop of the sensor keeps the focal lengths


def test_a_mode_of_the_same_orientation_is_preferred_to_a_rotation(tmp_path):
    write_folder(tmp_path, LANDSCAPE, "a.json")
    write_folder(tmp_path, LANDSCAPE, "b.json", compatible_settings=[{"width": 180, "height": 320}])
    choice = choose_lens(tmp_path, UPRIGHT_VIDEO)
    assert "b.json" in choice.note
    assert (choice.lens.K[0, 0], choice.lens.readout_s) == (400, 0.02)
