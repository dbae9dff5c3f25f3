"""An engineer's own data: homographies and meshes, saved files, and the flow between two images."""

import av
import cv2
import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.core import field_nodes
from stabilize.errors import MotionError, OutputError, UsageError
from tests.short_clips import copy_start
from tests.stabilize.counted_clip import SIZE, write_counted

FRAMES, (WIDTH, HEIGHT) = 8, SIZE
ZOOM = np.array([[1.25, 0, -20], [0, 1.25, -15], [0, 0, 1]])
TILT = np.array([[1.3, 0.05, -30], [-0.04, 1.35, -14], [3e-4, 2e-4, 1]])
GRID = np.stack(np.meshgrid(field_nodes(5, WIDTH), field_nodes(4, HEIGHT)), axis=-1)


def project(H, points):
    return cv2.perspectiveTransform(np.array(points, float).reshape(-1, 1, 2), H).reshape(np.shape(points))


def images(file):
    with av.open(file) as container:
        return [frame.to_ndarray(format="gray") for frame in container.decode(video=0)]


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_counted(tmp_path_factory.mktemp("warps") / "clip.mp4", FRAMES)


def test_a_zoom_has_the_crop_rates_of_a_hand_calculation(clip):
    path = stabilize.path_from_warps(clip, homographies=[ZOOM] * FRAMES)
    # The output's edges, at -0.5 and 255.5 or 143.5, come from 15.6 and 220.4, and from 11.6 and 126.8.
    assert path.edge_crop[3] * (WIDTH, WIDTH, HEIGHT, HEIGHT) == pytest.approx([16.1, 35.1, 12.1, 16.7], abs=1e-3)
    assert stabilize.cropping_ratio(path) == pytest.approx(0.64) and path.border == "crop"


@pytest.mark.parametrize("rotation", [0, 90, 180, 270])
def test_points_follow_a_homography_in_the_upright_frame(clip, rotation, tmp_path):
    turned = copy_start(clip, tmp_path / "turned.mp4", FRAMES, rotation)
    path = stabilize.path_from_warps(turned, homographies=[np.eye(3), *[-2 * TILT] * (FRAMES - 1)])
    points = np.random.default_rng(0).uniform(30, 110, (50, 2))
    assert stabilize.points_to_output(path, 2, points) == pytest.approx(project(TILT, points), abs=0.03)
    assert stabilize.points_to_input(path, 0, points) == pytest.approx(points, abs=1e-3)


def test_a_mesh_gives_the_source_of_each_node(clip):
    meshes = GRID + np.random.default_rng(0).uniform(-5, 5, (FRAMES, *GRID.shape))
    path = stabilize.path_from_warps(clip, meshes=meshes)
    assert stabilize.points_to_input(path, 5, GRID) == pytest.approx(meshes[5], abs=1e-3)
    assert path.border == "black" and 0 < path.filled.max() < 0.1
    with pytest.raises(UsageError):
        stabilize.shake(path)


@pytest.mark.parametrize("H", [TILT, np.linalg.inv(ZOOM)], ids=["inside", "with a border"])
def test_the_command_renders_an_npz_file_as_opencv_would(clip, H, tmp_path):
    np.savez(tmp_path / "warps.npz", homographies=np.float32([H] * FRAMES))
    words = ["render", clip, "--path", tmp_path / "warps.npz", "-o", tmp_path / "out.mkv", "--codec", "ffv1", "-q"]
    assert run(list(map(str, words))) == 0
    expected = cv2.warpPerspective(images(clip)[4], H, SIZE, flags=cv2.INTER_CUBIC)
    assert np.quantile(cv2.absdiff(images(tmp_path / "out.mkv")[4], expected), 0.95) <= 2


@pytest.mark.parametrize(
    "arrays, expected",
    [
        ({"homographies": [ZOOM] * 7}, r"\(8, 3, 3\)"),
        ({"homographies": [ZOOM[:2]] * 8}, r"\(8, 3, 3\)"),
        ({"homographies": [ZOOM] * 7 + [np.full((3, 3), np.nan)]}, r"\[7\] contains NaN"),
        ({"homographies": np.ones((8, 3, 3))}, "singular"),
        ({"homographies": [[[1, 0, 0], [0, 1, 0], [0.02, 0, 1]]] * 8}, "pixels"),
        ({"meshes": [GRID.transpose(2, 0, 1)] * 8}, r"rows, cols, 2"),
        ({"meshes": [GRID / SIZE] * 8}, "pixels"),
        ({"meshes": [0 * GRID + 2] * 8}, "offsets"),
        ({"meshes": [GRID[..., ::-1]] * 8}, r"\(x, y\)"),
        ({"meshes": [GRID] * 8, "homographies": [ZOOM] * 8}, "either"),
    ],
)
def test_wrong_warps_get_what_was_expected(clip, arrays, expected):
    with pytest.raises(UsageError, match=expected):
        stabilize.path_from_warps(clip, **arrays)


def test_own_warps_are_saved_and_loaded(clip, tmp_path):
    path = stabilize.path_from_warps(clip, meshes=[GRID + 3] * FRAMES, border="blur")
    stabilize.save_path(path, tmp_path / "path.npz")
    loaded = stabilize.load_path(tmp_path / "path.npz")
    assert np.array_equal(loaded.nodes, path.nodes) and loaded.border == "blur"


def test_a_file_name_stands_for_its_motion_or_path(clip, tmp_path):
    motion_file, path_file = tmp_path / "motion.npz", str(tmp_path / "path.npz")
    stabilize.save_motion(stabilize.analyse(clip), motion_file)
    path = stabilize.solve(motion_file)
    assert np.array_equal(path.crop_pose, stabilize.solve(stabilize.load_motion(motion_file)).crop_pose)
    assert stabilize.gyro_rotation(clip, motion_file)[0] is None
    stabilize.save_path(path, path_file)
    for function, arguments in [
        (stabilize.cropping_ratio, ()),
        (stabilize.shake, ()),
        (stabilize.points_to_input, (3, (9, 9))),
        (stabilize.points_to_output, (3, (9, 9))),
    ]:
        np.testing.assert_equal(function(path_file, *arguments), function(path, *arguments))
    assert stabilize.whole_frame_field(path_file, 0, 0).source_px.shape[2] == 2
    stabilize.render(clip, path_file, tmp_path / "out.mp4")
    assert len(images(tmp_path / "out.mp4")) == FRAMES
    with pytest.raises(OutputError):
        stabilize.save_path(path, path_file)
    with pytest.raises(UsageError):
        stabilize.save_path(path, clip, overwrite=True)
    with pytest.raises(MotionError, match="motion file"):
        stabilize.cropping_ratio(motion_file)


@pytest.mark.parametrize("flow", ["dis", "klt", "auto", pytest.param("pwc-small", marks=pytest.mark.slow)])
def test_the_flow_between_two_images_is_their_true_motion(clip, flow):
    if flow == "pwc-small":
        pytest.importorskip("torch")
    H = np.array([[1.01, 0.01, 2], [-0.01, 1.01, -1], [0, 0, 1]])
    first = images(clip)[0][:139, :251]
    second = cv2.warpPerspective(first, H, first.shape[::-1], borderMode=cv2.BORDER_REFLECT)
    pixels = np.stack(np.indices(first.shape)[::-1], axis=-1)
    error = stabilize.optical_flow(first, second, flow) - (project(H, pixels) - pixels)
    assert np.median(np.linalg.norm(error, axis=-1)) < 0.25


def test_the_flow_needs_two_images_of_one_shape(clip):
    first = images(clip)[0]
    with pytest.raises(UsageError, match="shape"):
        stabilize.optical_flow(first, first[1:])
