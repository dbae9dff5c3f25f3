"""Calibration of OpenCV's sample images, and of rendered views through a known lens."""

from functools import cache
from pathlib import Path

import cv2
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.gyro.errors import InputError, LensError, UsageError
from stabilize.gyro.lens import calibrate, unproject
from tests.recordings import TEST_DATA

PICTURES = TEST_DATA / "calibration"
TRUE_K = np.array([[520.0, 0, 330], [0, 525.0, 236], [0, 0, 1]])
SIZE = (640, 480)
FINE = 3  # rays a pixel, each way
BARREL = (-0.25, 0.08, 0.001, -0.0005)


@pytest.fixture
def pictures() -> Path:
    if not PICTURES.exists():
        pytest.skip(f"{PICTURES} is absent")
    return PICTURES


@cache
def rays_of(model: str, coefficients: tuple[float, ...]) -> np.ndarray:
    """Return the ray (x, y) at z = 1 of each point of a fine grid, by OpenCV and not by the code under test."""
    fine = (np.arange(SIZE[0] * FINE) + 0.5) / FINE - 0.5, (np.arange(SIZE[1] * FINE) + 0.5) / FINE - 0.5
    pixels = np.stack(np.meshgrid(*fine), axis=-1).reshape(-1, 1, 2)
    undistort = cv2.fisheye.undistortPoints if model == "opencv_fisheye" else cv2.undistortPoints
    xy = undistort(pixels, TRUE_K, np.array(coefficients)).reshape(SIZE[1] * FINE, SIZE[0] * FINE, 2)
    return xy.astype(np.float32)


@cache
def draw(model: str, coefficients: tuple[float, ...], pose: tuple[tuple[int, ...], tuple[float, ...]]) -> np.ndarray:
    """Render a 10 x 7 board: each ray is intersected with the plane of the board."""
    rays, origin = rays_of(model, coefficients), np.array(pose[1])
    R = Rotation.from_euler("xyz", pose[0], degrees=True).as_matrix()
    # (s, t, 1) is proportional to H ray; s and t are in squares, with inner corners at whole numbers
    H = np.array([[1, 0, 4], [0, 1, 2.5], [0, 0, 1]]) @ np.linalg.inv(np.column_stack([R[:, :2], origin]))
    s, t = (axis.astype(np.int16) for axis in cv2.split(np.floor(cv2.perspectiveTransform(rays, H).clip(-9, 19))))
    black = (s >= -1) & (s < 9) & (t >= -1) & (t < 6) & ((s + t) & 1 == 0)
    return cv2.resize(np.where(black, np.float32(20), np.float32(235)), SIZE, interpolation=cv2.INTER_AREA).astype("u1")


POSES = [
    ((0, 0, 0), (0, 0, 12)),
    ((35, 0, 5), (1.5, 0, 13)),
    ((-35, 5, 0), (-2, 1, 13)),
    ((5, 38, 0), (0, -1.5, 13)),
    ((0, -38, 8), (2, 1, 12)),
    ((25, 25, -10), (-2.5, -1.5, 14)),
    ((-25, 28, 10), (3, 1.5, 14)),
    ((20, -30, 0), (-3, 2, 15)),
]


@pytest.mark.slow
@pytest.mark.parametrize("model, coefficients", [("polynomial", BARREL), ("opencv_fisheye", (0.04, 0.02, -0.01, 0.0))])
@pytest.mark.ci_cases("opencv_fisheye-coefficients1")
def test_a_known_lens_is_found_within_its_errors(tmp_path, model, coefficients):
    for i, pose in enumerate(POSES):
        cv2.imwrite(str(tmp_path / f"{i}.png"), draw(model, coefficients, pose))
    found = calibrate(tmp_path, (9, 6), model)
    assert found.views_used == found.views_total == len(POSES)
    assert found.rms_px < 0.1
    for (row, column), name in {(0, 0): "fx", (1, 1): "fy", (0, 2): "cx", (1, 2): "cy"}.items():
        assert abs(found.lens.K[row, column] - TRUE_K[row, column]) < 4 * found.standard_errors[name], name
        assert 0 < found.standard_errors[name] < 2


@pytest.mark.slow
def test_opencvs_chessboard_images(pictures):
    """OpenCV's tutorial finds a focal length of 532 to 536 in these thirteen images."""
    found = calibrate(pictures)
    assert found.views_used == 13
    assert found.rms_px < 0.25
    assert found.lens.K[0, 0] == pytest.approx(534, abs=3) and found.lens.K[1, 1] == pytest.approx(534, abs=3)
    assert found.standard_errors["fx"] < 1


@pytest.mark.slow
def test_both_models_agree_on_rays(pictures):
    """Both models of one lens give equal rays where boards were, up to a rotation that their poses absorb."""
    one, two = (calibrate(pictures, model=m).lens for m in ("polynomial", "opencv_fisheye"))
    pixels = np.stack(np.meshgrid(np.linspace(155, 485, 7), np.linspace(80, 400, 7)), axis=-1).reshape(-1, 2)
    ours, theirs = unproject(one, pixels), unproject(two, pixels)
    turn = Rotation.align_vectors(ours, theirs)[0]
    assert turn.magnitude() < 5e-3
    assert np.max(np.linalg.norm(ours - turn.apply(theirs), axis=-1)) < 8e-4  # 0.4 pixels


@pytest.mark.slow
def test_a_video_of_a_board(tmp_path):
    import av

    with av.open(str(tmp_path / "board.mp4"), "w") as out:
        stream = out.add_stream("mpeg4", rate=4)
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt, stream.cctx.bit_rate = *SIZE, "yuv420p", 8_000_000
        for pose in POSES[:5]:
            picture = cv2.cvtColor(draw("polynomial", BARREL, pose), cv2.COLOR_GRAY2RGB).astype(np.uint8)
            for _ in range(2):  # a board that rests counts once
                for packet in stream.encode(av.VideoFrame.from_ndarray(picture)):
                    out.mux(packet)
        for packet in stream.encode():
            out.mux(packet)
    found = calibrate(tmp_path / "board.mp4")
    assert (found.views_used, found.views_total) == (5, 10)
    assert found.lens.K[0, 0] == pytest.approx(520, rel=0.02)


@pytest.mark.slow
def test_views_that_are_too_similar_are_reported(tmp_path):
    """Eight images of a board in two poses: all show corners, two differ."""
    for i in range(8):
        cv2.imwrite(str(tmp_path / f"{i}.png"), draw("polynomial", BARREL, POSES[i // 7]))
    with pytest.raises(
        LensError, match="8 of 8 images show 9 x 6 inner corners; 4 are needed, and 6 of these were skipped"
    ):
        calibrate(tmp_path)


@pytest.mark.slow
def test_the_message_says_why_a_calibration_fails(tmp_path, pictures):
    with pytest.raises(LensError, match=r"0 of 13 images show 8 x 5"):
        calibrate(pictures, (8, 5))
    with pytest.raises(UsageError, match="cannot calibrate the lens model 'pinhole'"):
        calibrate(pictures, model="pinhole")
    with pytest.raises(UsageError, match="use 3 to 100"):
        calibrate(pictures, (2, 6))
    with pytest.raises(InputError, match="no such file"):
        calibrate([tmp_path / "absent.png"])
    (tmp_path / "fake.png").write_bytes(b"\x89PNG\r\n\x1a\n" + b"\0" * 64)
    with pytest.raises(InputError, match=r"fake\.png"):
        calibrate([tmp_path / "fake.png"])
    cv2.imwrite(str(tmp_path / "small.png"), np.zeros((48, 64), np.uint8))
    with pytest.raises(LensError, match="640 x 480 and 64 x 48"):
        calibrate([pictures / "left01.jpg", tmp_path / "small.png"])
