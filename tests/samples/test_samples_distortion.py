"""The depth and distortion metrics: true cameras pass, and a smooth but bent image fails."""

from dataclasses import replace
from types import SimpleNamespace

import cv2
import numpy as np
import pytest

from benchmarks.quality.depth_scores import score_warps
from benchmarks.quality.depth_truth import fast_truth, scene_tracks
from benchmarks.quality.depth_warps import Warps
from benchmarks.quality.distortion import camera_residuals_px, line_bends_px, warped_line_bends_px
from samples import CLIPS, CameraMotion, ClipSpec, Lens, MovingCard, generate, truth
from stabilize.core import FrameGeometry, WarpField

SIZE, FRAMES, NODES = (640, 360), 16, (37, 65)
BOB_M, WALL_M, F_PX = 0.02, 3.0, 520.0
WALK = ClipSpec(
    "wall",
    fps=15,
    duration_s=FRAMES / 15,
    world="house",
    distance_m=WALL_M,
    motion=CameraMotion(bob_m=BOB_M, velocity_m_s=(0, 0, 0.5)),
)


@pytest.fixture(scope="module")
def score():
    tracks = scene_tracks(WALK)
    return lambda warps: score_warps(warps, WALK, tracks)


def warps_of(to_source) -> Warps:
    nodes = Warps.identity(1, SIZE, NODES).source_px[0]
    return Warps(np.array([to_source(nodes, frame) for frame in range(FRAMES)]), SIZE)


def turned(xy, frame):
    """A camera that turns and is cropped off centre."""
    K = np.array([[F_PX, 0, 319.5], [0, F_PX, 179.5], [0, 0, 1]])
    R = cv2.Rodrigues(np.array([0.01, 0.02, 0.01]) * np.sin(frame))[0]
    return cv2.perspectiveTransform(0.85 * xy + (60, 20), K @ R @ np.linalg.inv(K))


def bent(xy, frame):
    """Smooth waves of 2 px that travel over the image."""
    return xy + 2 * np.sin(xy[..., ::-1] / 40 + 0.5 * frame)


def test_the_inverse_of_a_strongly_bent_field() -> None:
    warps = warps_of(lambda xy, _: xy + 9 * np.sin(xy / 12))  # local scale from 0.25 to 1.75
    output = np.random.default_rng(0).uniform(0, SIZE, (500, 2)) - 0.5
    np.testing.assert_allclose(warps.to_output(0, warps.to_source(0, output)), output, atol=0.02)
    assert np.isnan(warps.to_output(0, np.array([[-30.0, 9], [np.nan, np.nan]]))).all()


def test_warps_follow_the_display_rotation() -> None:
    shifted = Warps.identity(1, (64, 36), (3, 5)).source_px[0] + (2, 1)
    path = SimpleNamespace(
        timeline=SimpleNamespace(pts=np.arange(1), time_base=1),
        geometry=FrameGeometry(64, 36, rotation=90),
        margin=(0, 0),
        field=lambda *_: WarpField(shifted.astype(np.float32)),
    )
    warps = Warps.from_path(path)
    np.testing.assert_allclose(warps.source_px, Warps.identity(1, (36, 64), (5, 3)).source_px + np.array([-1, 2]))
    assert warps.size == (36, 64)


@pytest.mark.slow
def test_bob_is_that_of_the_camera_and_vanishes_with_it(score) -> None:
    true = truth(WALK)
    depth_m = WALL_M - true.position_m[:, 2]
    expected = F_PX * BOB_M / depth_m.mean() * np.sqrt((1 + 1 / 9) / 2)  # the gait's harmonic has a third
    shaky = score(warps_of(lambda xy, _: xy))
    assert shaky.near_bob == pytest.approx(expected, rel=0.03)
    assert shaky.acceleration > 2 and shaky.view == pytest.approx(1)
    steady = score(warps_of(lambda xy, i: xy - (0, F_PX * true.position_m[i, 1] / depth_m[i])))
    assert steady.near_bob < 0.01 and steady.acceleration < 0.06
    assert max(steady.pinhole, steady.bend) < 0.01


@pytest.mark.slow
def test_a_turning_camera_passes_and_a_bent_image_fails(score) -> None:
    good, bad = score(warps_of(turned)), score(warps_of(bent))
    assert max(good.pinhole_p95, good.projective, good.bend_p95) < 0.01
    assert min(bad.pinhole, bad.projective) > 1 and bad.bend > 0.3


def test_a_translated_camera_passes_and_a_wrong_depth_fails() -> None:
    rng = np.random.default_rng(1)
    local_m = np.column_stack([rng.uniform(-0.5, 0.5, (300, 2)), np.ones(300)]) / rng.uniform(1e-6, 0.6, (300, 1))

    def view(points_m):
        moved = points_m + np.array([0.02, -0.03, 0.05])
        return 600 * moved[:, :2] / moved[:, 2:] + (300, 200)

    assert np.max(camera_residuals_px(local_m, view(local_m))) < 0.001
    pinhole, projective = camera_residuals_px(local_m, view(local_m) @ [[1, 0], [0.02, 1]])
    assert pinhole.mean() > 1 and projective.max() < 0.001  # shear is a homography, but no camera's view
    flattened = np.where(local_m[:, :1] > 0, 3 * local_m / local_m[:, 2:], local_m)
    assert np.mean(camera_residuals_px(local_m, view(flattened)), axis=1).min() > 1


def test_the_bend_of_a_parabola() -> None:
    x = np.linspace(-1, 1, 17)
    lines = np.array([np.column_stack([100 * x, 3 * x**2]), np.column_stack([x, np.where(x > 0, x, np.nan)])[:, ::-1]])
    np.testing.assert_allclose(line_bends_px(lines), [3 * np.std(x**2)])


@pytest.fixture(scope="module")
def bars() -> np.ndarray:
    image = np.full(SIZE[::-1], 60, np.uint8)
    for x in range(90, 560, 120):
        for y in (50, 200):
            cv2.rectangle(image, (x, y), (x + 90, y + 100), 190, -1)
    return cv2.GaussianBlur(image, (0, 0), 1)


def test_lines_of_the_input_are_bent_only_by_a_bent_warp(bars) -> None:
    good, bad = (warped_line_bends_px([bars] * FRAMES, warps_of(warp), SIZE[0]) for warp in (turned, bent))
    assert len(good) > 50 and good.max() < 0.01
    assert np.median(bad) > 0.1


@pytest.mark.slow
def test_scene_points_are_what_the_frames_show() -> None:
    """Colours agree between two frames at the same world point, at all depths, unless it moves by itself."""
    card = MovingCard("box", (0, 0, 3.0), (0.6, 0.6), (1.5, 0, 0))
    spec = replace(CLIPS["near-market"], width=240, height=135, lens=Lens(195), fps=4, duration_s=0.5)
    spec = replace(spec, objects=(card,), noise=0, seed=0)
    true, (first, second) = truth(spec), (image.astype(np.float32) for _, image in generate(spec))
    pixels = np.dstack(np.meshgrid(np.arange(240.0), np.arange(135.0)))[::2, ::2]
    points = true.scene_points(pixels.reshape(-1, 2), 0)
    there = fast_truth(spec).project(points.world_m, 1)
    np.testing.assert_allclose(there[::99], true.project(points.world_m[::99], 1), atol=0.002)
    seen = (true.scene_points(there, 1).surface == points.surface) & ((there > 0) & (there < (239, 134))).all(axis=1)
    moved = cv2.remap(second, there.reshape(pixels.shape).astype(np.float32), None, cv2.INTER_CUBIC)
    error = np.abs(moved - first[::2, ::2]).mean(axis=2).ravel()
    for layer in (points.depth_m < 5, points.depth_m > 10):
        assert np.mean(seen & points.static & layer) > 0.05
        assert np.median(error[seen & points.static & layer]) < 4
    assert np.median(error[~points.static]) > 15
    np.testing.assert_allclose(points.world_m[~points.static, 2], 3.0)
