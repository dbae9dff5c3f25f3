"""What interrupts a shot: occluders, duplicate frames and transitions. The frames are rendered at known offsets."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest

from stabilize.config import Config
from stabilize.core import FrameGeometry, PairStatus
from stabilize.motion.estimate import estimate_motion
from stabilize.pipeline import solve
from stabilize.pipeline.route import solve_motion
from stabilize.settings import MotionConfig, PathConfig
from stabilize.storage.motion_file import load_motion, save_motion
from tests.stabilize.motion.two_scenes import HEIGHT, OTHER, WIDTH, WORLD, seen


def shake(frames):
    index = np.arange(frames)[:, None]
    return 4 * np.sin(index * (0.5, 0.37)) + 2 * np.sin(index * (1.3, 1.7) + 1)


def measure(frames):
    rng = np.random.default_rng(0)
    noisy = [(frame + rng.normal(0, 0.7, frame.shape)).clip(0, 255).astype(np.uint8) for frame in frames]
    motion = estimate_motion(enumerate(noisy), FrameGeometry(WIDTH, HEIGHT), Fraction(1, 30), MotionConfig())
    return motion, -motion.H_next_prev[:, :2, 2] * WIDTH / 2


@pytest.mark.slow
def test_the_shake_is_measured_on_a_vehicle_that_hides_the_scene():
    offsets, frames = shake(80), []
    for index, offset in enumerate(offsets):
        right, world = 16 * (index - 10), WORLD.copy()
        covered = slice(max(right - 560, 0), max(right, 0))
        world[:, covered] = np.roll(OTHER, right, axis=1)[:, covered]
        frames.append(seen(world, offset))
    motion, steps_px = measure(frames)
    assert motion.measured.all()
    assert np.abs(steps_px - np.diff(offsets, axis=0)).max() < 0.5


@pytest.mark.slow
def test_duplicates_are_detected_and_add_no_jerk():
    offsets = shake(40)
    source = np.repeat(np.arange(40), np.where(np.arange(40) % 5 == 2, 2, 1))
    motion = measure([seen(WORLD, offset) for offset in offsets[source]])[0]
    np.testing.assert_array_equal(motion.duplicate, np.diff(source) == 0)
    path, plain = solve(motion), solve(measure([seen(WORLD, offset) for offset in offsets])[0])
    assert np.abs(np.diff(path.crop_pose - plain.crop_pose[source], 2, axis=0)).max() * WIDTH / 2 < 0.3


@pytest.mark.slow
@pytest.mark.parametrize("is_wipe", [False, True])
@pytest.mark.parametrize("order", [1, -1], ids=["still first", "still last"])
@pytest.mark.ci_cases("still last-True")
def test_a_still_shot_stays_still_beside_a_transition(is_wipe, order):
    frames = []
    for index, offset in enumerate(shake(70)):
        progress = np.clip((index - 25) / 14, 0, 1)
        weight = np.arange(WIDTH) < progress * WIDTH if is_wipe else progress
        frames.append(weight * seen(OTHER, offset) + (1 - weight) * seen(WORLD, np.zeros(2)))
    motion = measure(frames[::order])[0]
    for zoom in (PathConfig().zoom, "static"):
        pose_px = solve(motion, Config(path=PathConfig(zoom=zoom))).crop_pose[::order] * WIDTH / 2
        assert np.ptp(pose_px[:26], axis=0).max() < 1
        assert np.abs(np.diff(pose_px[:, 2:] + shake(70), 2, axis=0))[42:].max() < 0.3  # the other shot is stabilised
    locked = solve_motion(motion, Config(path=PathConfig(tripod=True)))
    assert "view_not_locked" not in [note.kind for note in locked.evidence.notes]


@pytest.mark.slow
@pytest.mark.parametrize("is_wipe", [False, True])
def test_a_transition_between_shaky_shots_adds_no_jerk_to_the_one_that_shows_more(is_wipe):
    offsets = 2 * shake(70), -shake(110)[40:, ::-1] / 2
    progress, frames, faint = np.clip((np.arange(70) - 25) / 14, 0, 1), [], OTHER / 2 + 60
    for share, first, second in zip(progress, *offsets, strict=True):
        weight = np.arange(WIDTH) < share * WIDTH if is_wipe else share
        frames.append(weight * seen(faint, second) + (1 - weight) * seen(WORLD, first))
    shift_px = solve(measure(frames)[0]).crop_pose[:, 2:] * WIDTH / 2
    # One warp cannot suit two shots that show through each other.
    # A wipe begins like a vehicle that enters the frame, so the first shot stays the background for a little longer.
    first_until, second_from = (0.5, 0.7) if is_wipe else (0.5, 0.85)
    for offset, shows in zip(offsets, (progress[1:-1] < first_until, progress[1:-1] > second_from), strict=True):
        before, after = (np.hypot(*np.diff(path, 2, axis=0).T)[shows] for path in (offset, offset + shift_px))
        assert after.max() < before.max() + 1
        assert np.median(after) < 0.1 * np.median(before)


@pytest.mark.slow
def test_a_camera_that_stops_does_not_follow_a_slow_object():
    offsets, frames = 1.5 * shake(30)[np.minimum(np.arange(60), 29)], []
    for index, offset in enumerate(offsets):
        world, covered = WORLD.copy(), np.s_[40:250, 100 + index : 290 + index]
        world[covered] = np.roll(OTHER, index, axis=1)[covered]
        frames.append(seen(world, offset))
    assert np.abs(measure(frames)[1][29:].sum(axis=0)).max() < 2


@pytest.mark.slow
@pytest.mark.parametrize("noise", [2, 12])
def test_the_error_estimate_has_the_size_of_the_error(noise):
    offsets, rng = shake(20), np.random.default_rng(1)
    motion, _ = measure([seen(WORLD, offset) + rng.normal(0, noise, (HEIGHT, WIDTH)) for offset in offsets])
    corners = np.array([[-0.7, -0.4, 1], [0.7, -0.4, 1], [0, 0, 1], [-0.7, 0.4, 1], [0.7, 0.4, 1]]).T
    image = motion.H_next_prev @ corners
    missed = image[:, :2] / image[:, 2:] - corners[:2] + np.diff(offsets, axis=0)[..., None] / (WIDTH / 2)
    assert 1 / 3 < np.sqrt(np.mean(np.sum(missed**2, axis=1)) / np.mean(motion.error**2)) < 3


@pytest.mark.slow
def test_faint_blocks_that_an_encoder_leaves_in_place_are_no_still_background():
    offsets, frames = 1.5 * shake(30), []
    pattern = cv2.resize(np.random.default_rng(3).normal(120, 2, (28, 50)), (WIDTH, HEIGHT), interpolation=0)
    world = cv2.resize(np.random.default_rng(4).uniform(30, 220, (28, 46)), WORLD.shape[::-1], interpolation=0)
    for offset in offsets:
        frames.append(pattern.copy())
        for part in np.s_[20:100, 30:130], np.s_[30:110, 270:370], np.s_[120:190, 140:260]:
            frames[-1][part] = seen(world.astype(np.float32), offset)[part]
    motion = estimate_motion(
        enumerate(np.rint(frames).astype(np.uint8)), FrameGeometry(WIDTH, HEIGHT), Fraction(1, 30), MotionConfig()
    )
    assert np.median(np.abs(motion.H_next_prev[:, :2, 2] * WIDTH / 2 + np.diff(offsets, axis=0))) < 0.3


@pytest.mark.slow
def test_a_still_camera_does_not_follow_an_object_in_front_of_a_faint_wall():
    wall, frames = 120 + 11 * cv2.GaussianBlur(np.random.default_rng(3).normal(size=(HEIGHT, WIDTH)), (0, 0), 2), []
    thing = 128 + 280 * cv2.GaussianBlur(np.random.default_rng(4).normal(size=(125, 100)), (0, 0), 2)
    for left in np.rint(130 + 30 * np.sin(np.arange(35) / 6)).astype(int):
        frames.append(wall.copy())
        frames[-1][60:185, left : left + 100] = thing
    assert np.ptp(measure(frames)[1].cumsum(axis=0)) < 1


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("copies", "are_duplicates"), [(2, True), (3, True), (4, False), (5, False)])
def test_all_copies_of_a_frame_are_treated_alike(copies, are_duplicates):
    source = np.repeat(np.arange(8), copies)[copies - 1 : 1 - copies]
    motion = measure([seen(WORLD, offset) for offset in shake(8)[source]])[0]
    np.testing.assert_array_equal(motion.duplicate, (np.diff(source) == 0) & are_duplicates)


@pytest.mark.slow
def test_a_cut_between_shots_with_the_same_light_is_found():
    light = np.linspace(0.2, 1, WIDTH) ** 2
    frames = [light * seen(WORLD if index < 30 else OTHER, offset) for index, offset in enumerate(shake(60))]
    motion = measure(frames)[0]
    assert np.flatnonzero(~motion.measured).tolist() == [29]
    assert motion.status[29] == PairStatus.CUT and not motion.transition.any()


def test_duplicates_are_marked_without_look_ahead():
    source = [0, 1, 2, 2, 3, 4, 4, 4, 5, 5, 5, 5, 5]
    frames = enumerate(seen(WORLD, offset).astype(np.uint8) for offset in shake(8)[source])
    motion = estimate_motion(frames, FrameGeometry(WIDTH, HEIGHT), Fraction(1, 30), MotionConfig(), look_ahead_max=0)
    assert (np.flatnonzero(motion.duplicate) + 1).tolist() == [3, 6, 7, 9, 10]  # A third copy shows a real stop.


@pytest.mark.slow
def test_a_cut_behind_a_logo_is_found():
    frames = [seen(WORLD if index < 8 else OTHER, offset) for index, offset in enumerate(shake(16))]
    for frame in frames:
        frame[:40] = OTHER[-40:, :WIDTH]
    assert np.flatnonzero(measure(frames)[0].status == PairStatus.CUT).tolist() == [7]


@pytest.mark.parametrize("jolt_pair", [9, 10, 11])
def test_a_jolt_among_tripled_frames_is_no_cut(jolt_pair):
    """The duplicates on both sides keep every track, which must not make the jolt look like a change of scene."""
    offsets = np.where(np.arange(20)[:, None] > jolt_pair, (25, -20), 0) + shake(20) / 2
    frames = [seen(WORLD, offset) for offset in offsets]
    frames[jolt_pair + 1] = cv2.blur(frames[jolt_pair + 1], (21, 21))
    assert PairStatus.CUT not in measure(np.repeat(frames, 3, axis=0))[0].status


@pytest.mark.parametrize("copies", [1, 2])
def test_frames_of_noise_are_one_shot_until_a_scene_appears(copies):
    """No two of these images are alike, as in a black recording at a high gain. Some cameras store each one twice."""
    grains = np.random.default_rng(0).normal(20, 6, (8 // copies, HEIGHT // 4, WIDTH // 4))
    noise = [cv2.resize(grain, (WIDTH, HEIGHT)) for grain in np.repeat(grains, copies, axis=0)]
    motion = measure(noise + [seen(WORLD, offset) for offset in shake(4)])[0]
    assert np.flatnonzero(motion.status == PairStatus.CUT).tolist() == [7]


def test_the_cut_of_a_saved_transition_is_bridged(tmp_path):
    """Versions 0.4 and 0.5 saved a dissolve as a marked cut. As a real cut, it would make the crop jump."""
    motion = measure([seen(WORLD, offset) for offset in shake(12) * (np.arange(12)[:, None] > 6)])[0]
    is_marked = np.arange(11) == 4
    status = np.where(is_marked, np.uint8(PairStatus.CUT), motion.status)
    old = replace(motion, status=status, model=motion.model * ~is_marked, transition=is_marked.astype(np.float32))
    save_motion(old, tmp_path / "old.npz")
    loaded = load_motion(tmp_path / "old.npz")[0]
    np.testing.assert_array_equal(loaded.transition, is_marked)
    assert np.abs(np.diff(solve(loaded).crop_pose[3:7], axis=0)).max() * WIDTH / 2 < 0.5
