"""The trajectory from tracks that `samples` projects, and from images."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d
from scipy.spatial.transform import Rotation

from samples import MOTIONS, ClipSpec, Lens, Shutter, Truth, truth
from stabilize.core import FrameGeometry, Motion, MotionModel, PairStatus, Timeline
from stabilize.errors import MotionError
from stabilize.fusion.depth.structure.tracks import Tracks, track_features
from stabilize.fusion.depth.structure.trajectory import Trajectory, estimate_trajectory, solve_trajectory
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.geometry.rotation import BANDS, CameraRotation
from stabilize.gyro.lens import Lens as GyroLens

WALK = ClipSpec("walk", duration_s=2, motion=MOTIONS["walk"], shutter=Shutter(0.02), seed=3)
SIDEWAYS = replace(WALK, motion=replace(WALK.motion, velocity_m_s=(0.8, 0, 0)))
POINTS, CENTRE_PX = 220, np.array([319.5, 179.5])


def still_motion(frames: int, cuts: tuple[int, ...] = (), size: tuple[int, int] = (640, 360)) -> Motion:
    pairs = frames - 1
    is_cut = np.isin(np.arange(pairs), cuts)
    return Motion(
        Timeline(np.arange(frames, dtype=np.int64), Fraction(1, 30)),
        FrameGeometry(*size),
        np.tile(np.eye(3), (pairs, 1, 1)),
        np.zeros((pairs, 3, 3, 2), np.float16),
        np.where(is_cut, PairStatus.CUT, PairStatus.OK).astype(np.uint8),
        np.where(is_cut, MotionModel.NONE, MotionModel.HOMOGRAPHY).astype(np.uint8),
        np.ones(pairs, np.float32),
        np.zeros(pairs, np.float32),
    )


def projected(true: Truth, depth_m: tuple[float, float] = (3, 30), moving: int = 0) -> Tracks:
    """Tracks of random points with 0.1 px of noise. The first `moving` points cross the scene at 1 m/s."""
    rng, pairs = np.random.default_rng(0), len(true.time_s) - 1
    start_px = rng.uniform(-CENTRE_PX, CENTRE_PX, (POINTS, 2))
    world = np.column_stack([start_px / 520, np.ones(POINTS)]) / rng.uniform(*1 / np.array(depth_m[::-1]), (POINTS, 1))
    velocity = np.outer(np.arange(POINTS) < moving, [0.9, 0.4, 0])
    seen = np.array([true.project(world + t * velocity, frame) for frame, t in enumerate(true.time_s)]) - CENTRE_PX
    inside = (np.abs(seen) < CENTRE_PX).all(axis=2)
    seen = np.where(inside[..., None], seen + rng.normal(0, 0.1, seen.shape), 0) / 320
    return Tracks(
        np.where(inside[:-1] & inside[1:], np.arange(POINTS), -1).astype(np.int32),
        np.concatenate([seen[:-1], seen[1:]], axis=2).transpose(0, 2, 1).astype(np.float32),
        np.zeros((pairs, POINTS), np.float32),
        np.zeros((pairs, 2, POINTS), np.float32),
    )


def solved(spec: ClipSpec, **scene: object) -> tuple[Trajectory, Truth]:
    true = truth(spec)
    return solve_trajectory(projected(true, **scene), still_motion(len(true.time_s))), true


def check_positions(found: Trajectory, true: Truth, frames: slice = slice(None)) -> float:
    """Assert that the path and its bob are right in the axes of the first camera, and return the scale."""
    ours = (found.position[frames] - found.position[frames][0]) @ found.R_world_cam[frames][0]
    real = (true.position_m[frames] - true.position_m[frames][0]) @ true.R_world_cam[frames][0]
    scale = (ours * real).sum() / (ours**2).sum()
    error = scale * ours - real
    error_bob, bob = ((one - gaussian_filter1d(one, 3, axis=0))[9:-9] for one in (error, real))
    assert scale > 0 and np.linalg.norm(error, axis=1).max() < 0.03 * np.linalg.norm(real[-1])
    assert np.linalg.norm(error_bob) < 0.15 * np.linalg.norm(bob)
    return float(scale)


def rotation_error_deg(found: Trajectory, true: Truth) -> float:
    ours, real = (Rotation.from_matrix(R[0].T @ R) for R in (found.R_world_cam, true.R_world_cam))
    return float(np.degrees((ours.inv() * real).magnitude()).max())


@pytest.mark.slow
@pytest.mark.parametrize(
    "spec, moving",
    [
        (WALK, 45),
        (SIDEWAYS, 0),
        (replace(WALK, motion=replace(WALK.motion, velocity_m_s=(-0.5, 0, -0.6)), shutter=Shutter(0.02, "columns")), 0),
    ],
    ids=["forwards among moving objects", "sideways", "backwards with a readout by columns"],
)
@pytest.mark.ci_cases("forwards among moving objects", "backwards with a readout by columns")
def test_a_walk_is_recovered_without_a_lens(spec: ClipSpec, moving: int) -> None:
    found, true = solved(spec, moving=moving)
    scale = check_positions(found, true)
    assert found.segments == (slice(0, 60),) and found.confidence.min() > 0.9
    assert rotation_error_deg(found, true) < 0.3
    assert found.focal == pytest.approx(520 / 320, rel=0.05)
    assert found.inverse_depth[0] / scale == pytest.approx((1 / 3 + 1 / 30) / 2, rel=0.15)
    readout = (0, 0.6 / (360 / 320)) if spec.shutter.lines == "rows" else (0.6 / 2, 0)
    assert found.readout == pytest.approx(readout, abs=0.06)


@pytest.mark.slow
@pytest.mark.parametrize(
    "spec, depth_m",
    [
        (replace(WALK, motion=MOTIONS["strong"], lens=Lens(520.0, (-0.1,))), (3, 30)),
        (replace(WALK, motion=MOTIONS["turning"], lens=Lens(520.0, zoom=1.3)), (3, 30)),
        (WALK, (8, 8)),
    ],
    ids=["rotation with distortion", "zoom", "flat scene"],
)
@pytest.mark.ci_cases("rotation with distortion", "flat scene")
def test_no_translation_is_reported_without_parallax(spec: ClipSpec, depth_m: tuple[float, float]) -> None:
    found, true = solved(replace(spec, duration_s=1.2), depth_m=depth_m)
    assert not found.confidence.any() and not found.position.any()
    assert rotation_error_deg(found, true) < 1.0


@pytest.mark.slow
def test_a_gyro_log_gives_the_lens_and_the_world() -> None:
    true, R_world = truth(WALK), Rotation.from_euler("x", -90, degrees=True)
    middle = Rotation.from_matrix(true.R_world_cam)
    lines = [true.rotation_world_cam(true.time_s + t).inv() * middle for t in np.linspace(-0.01, 0.01, BANDS)]
    rotation = CameraRotation(
        (R_world * middle).as_rotvec(),
        np.stack([line.as_rotvec() for line in lines], axis=1),
        np.zeros((60, BANDS, 2)),
        by_columns=False,
        known=np.ones(60, bool),
        gravity=True,
        half_extent=(1, 360 / 640),
        lens=UnitFrameLens(GyroLens(640, 360, true.K[0], "pinhole", ()), 320),
    )
    found = solve_trajectory(projected(true), still_motion(60), rotation)
    check_positions(found, true)
    assert np.degrees((Rotation.from_matrix(found.R_world_cam).inv() * R_world * middle).magnitude()).max() < 0.1
    assert found.focal == pytest.approx(520 / 320) and found.readout == pytest.approx((0, 0.533), abs=0.02)


@pytest.mark.slow
@pytest.mark.parametrize("cut", [False, True])
def test_the_scale_restarts_after_lost_tracks_and_cuts(cut: bool) -> None:
    true = truth(WALK)
    tracks = projected(true)
    tracks.track[29] = -1
    found = solve_trajectory(tracks, still_motion(60, (29,) if cut else ()))
    assert found.segments == (slice(0, 30), slice(30, 60))
    for segment in found.segments:
        check_positions(found, true, segment)
    assert found.position[30] == pytest.approx(np.zeros(3) if cut else found.position[29])


@pytest.mark.slow
def test_random_matches_give_no_translation() -> None:
    tracks = projected(truth(replace(WALK, duration_s=0.7)))
    tracks.points[:, 2:] += np.random.default_rng(1).normal(0, 0.2, tracks.points[:, 2:].shape)
    found = solve_trajectory(tracks, still_motion(21))
    assert not found.confidence.any() and np.isfinite(found.R_world_cam).all()


@pytest.mark.slow_after_first
@pytest.mark.parametrize("frames, contrast", [(1, 255), (2, 255), (12, 255), (12, 1)])
def test_still_and_blank_videos_give_a_fixed_camera(frames: int, contrast: int) -> None:
    image = np.random.default_rng(0).integers(0, contrast, (90, 160), np.uint8)
    found = estimate_trajectory([image] * frames, still_motion(frames, size=(160, 90)))
    assert found.segments == (slice(0, frames),) and not found.confidence.any() and not found.position.any()
    assert np.abs(found.R_world_cam - np.eye(3)).max() < 1e-5 and (found.inverse_depth == 1).all()


@pytest.mark.parametrize("images", [2, 4])
def test_the_images_must_be_those_of_the_motion(images: int) -> None:
    with pytest.raises(MotionError, match="3 frames"):
        estimate_trajectory([np.zeros((90, 160), np.uint8)] * images, still_motion(3, size=(160, 90)))


def test_tracks_follow_the_scene_through_a_change_of_exposure_and_avoid_an_overlay() -> None:
    texture = cv2.resize(np.random.default_rng(0).integers(0, 200, (45, 120), np.uint8), None, fx=4, fy=4)
    images = [texture[:, 25 * frame :][:, :320] + np.uint8(10 * frame) for frame in range(4)]
    for image in images:
        image[:60, :100] = texture[-60:, -100:]
    motion = still_motion(4, size=(320, 180))
    motion.H_next_prev[:, 0, 2] = -24 / 160
    tracks = track_features(images, motion)
    moved_px = 160 * (tracks.points[:, 2:] - tracks.points[:, :2]).transpose(0, 2, 1)[tracks.track >= 0]
    assert len(moved_px) > 200 and np.mean(np.abs(moved_px - (-25, 0)).max(axis=1) < 0.3) > 0.9
    assert np.abs(moved_px[:, 0]).min() > 2
