"""What is filmed, told from what passes: points of a made-up scene, of which every motion is known."""

from collections.abc import Callable
from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest

from samples import CLIPS
from samples.truth import truth
from stabilize.core import FrameGeometry, Motion, MotionModel, PairMotion, PairStatus, Subject
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.fitting.mesh import flat_mesh
from stabilize.motion.layers.candidate import Candidate, Sighting
from stabilize.motion.layers.outline import cover_of_people
from stabilize.motion.layers.subject import SubjectFollower
from stabilize.motion.observation import FrameMotion, PairMatches
from stabilize.motion.records import collect
from stabilize.settings import MotionConfig
from tests.generated import generated_frames

GEOMETRY, TIME_BASE, RATE = FrameGeometry(640, 360), Fraction(1, 30), 30
HALF = np.array(GEOMETRY.half_extent)
POINTS, NOISE_UNITS = 240, 0.0003
PIXEL = 1 / 320
type Path = Callable[[float], np.ndarray]  # of time in s: turn in rad, x, y


def shaken(seed: int, sway: float, turn_rad: float = 0.01) -> Path:
    """A hand's motion: sums of sinusoids of 0.5 to 5 Hz."""
    rng = np.random.default_rng(seed)
    hz, phase = rng.uniform(0.5, 5, (3, 6)), rng.uniform(0, 6.28, (3, 6))
    return lambda t: np.sin(2 * np.pi * hz * t + phase).sum(axis=1) / hz.mean(axis=1) * (turn_rad, sway, sway) / 2


def matrix(pose: np.ndarray) -> np.ndarray:
    turn, x, y = pose
    return np.array([[np.cos(turn), -np.sin(turn), x], [np.sin(turn), np.cos(turn), y], [0, 0, 1]])


def step(path: Path, frame: int) -> np.ndarray:
    """From a frame to the next, (3, 3)."""
    return np.asarray(matrix(path((frame + 1) / RATE)) @ np.linalg.inv(matrix(path(frame / RATE))))


def filmed(world: Path, front: Path, radius: float, seconds: float = 4.0, cuts: tuple[int, ...] = ()) -> Motion:
    """The motion of a world behind a disc of that radius, each with a path of its own in the picture."""
    rng = np.random.default_rng(7)
    follower = SubjectFollower(GEOMETRY.half_extent, TIME_BASE)
    frames = [follower.push(FrameMotion(0, 1.0, None))]
    for i in range(round(seconds * RATE) - 1):
        prev = rng.uniform(-HALF, HALF, (POINTS, 2))
        in_front = np.linalg.norm(prev - matrix(front(i / RATE))[:2, 2], axis=1) < radius
        homogeneous = np.column_stack([prev, np.ones(POINTS)])
        moved = [(homogeneous @ step(path, i).T)[:, :2] for path in (world, front)]
        next_ = np.where(in_front[:, None], moved[1], moved[0]) + rng.normal(0, NOISE_UNITS, (POINTS, 2))
        weight = rng.uniform(0.1, 1, POINTS).astype(np.float32)
        matches = PairMatches(prev.astype(np.float32), next_.astype(np.float32), weight)
        status, model = (PairStatus.CUT, MotionModel.NONE) if i in cuts else (PairStatus.OK, MotionModel.SIMILARITY)
        pair = PairMotion(status, model, step(world, i), flat_mesh((10, 17)), 0.5, 0.0)
        frames.append(follower.push(FrameMotion(i + 1, 1.0, pair, matches)))
    return collect(frames, GEOMETRY, TIME_BASE)


def subject(motion: Motion) -> Subject:
    assert motion.subject is not None
    return motion.subject


@pytest.mark.slow
@pytest.mark.parametrize("seed, share", [(0, 0.2), (1, 0.45), (2, 0.7)])
def test_who_holds_the_camera_is_followed_from_the_first_frame(seed: int, share: float) -> None:
    radius = float(np.sqrt(share * 4 * HALF.prod() / np.pi))
    front = shaken(seed + 10, 0.03)
    motion = filmed(shaken(seed, 0.2), front, radius)
    found = subject(motion)
    seen = np.mean(np.linalg.norm(np.random.default_rng(0).uniform(-HALF, HALF, (9999, 2)), axis=1) < radius)
    assert np.median(found.share) == pytest.approx(seen, abs=0.25 * seen)
    assert found.share.min() > 0.3 * seen
    truth = np.array([step(front, i)[:2, [0, 2]] for i in range(len(found.step))])
    off = found.step - np.stack([truth[:, 0, 0], truth[:, 1, 0], truth[:, 0, 1], truth[:, 1, 1]], axis=1)
    assert np.sqrt(np.mean(off[:, 2:] ** 2, axis=0)).max() < 0.3 * PIXEL
    assert np.median(found.weight) > 0.7
    at = np.array([front(i / RATE)[1:] for i in range(len(found.centre))])
    assert np.abs(found.centre - at)[RATE:].mean() < 0.1


def test_the_outline_goes_with_the_subject_from_the_first_frame() -> None:
    def front(t: float) -> np.ndarray:
        return np.array([0, 0.3 * np.exp(-5 * t), 0]) + shaken(4, 0.02)(t)

    cover = subject(filmed(shaken(1, 0.2), front, 0.35, seconds=2)).cover
    assert cover is not None
    x, y = np.meshgrid((np.arange(16) - 7.5) / 8, (np.arange(9) - 4) / 8)
    for frame in (0, 10, 50):
        away = np.hypot(x - front(frame / RATE)[1], y)
        assert cover[frame][away < 0.25].mean() > 128 and cover[frame][away > 0.55].max() < 50


def test_of_several_people_the_one_who_moves_as_the_subject_is_cut_out_whole() -> None:
    people, (face, bush) = np.zeros((90, 160), np.float32), np.zeros((2, 9, 16), np.uint8)
    people[20:, 60:100] = people[30:60, 130:150] = 1
    face[2:6, 6:11] = bush[:3, :3] = 255
    whole = np.zeros((9, 16))
    whole[2:, 6:10] = 255
    np.testing.assert_array_equal(cover_of_people(people, face), whole)
    np.testing.assert_array_equal(cover_of_people(people, bush), bush)


@pytest.mark.slow
def test_who_talks_before_a_still_camera_is_followed() -> None:
    found = subject(filmed(lambda _: np.zeros(3), shaken(3, 0.04), 0.4))
    assert found.share[RATE:].min() > 0.1


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seconds_in_view", [0.7, 2.0])
def test_what_passes_is_no_subject(seconds_in_view: float) -> None:
    speed = 2 * (1 + 0.3) / seconds_in_view
    motion = filmed(shaken(1, 0.1), lambda t: np.array([0, speed * (t - 2), 0]), 0.3)
    assert motion.subject is None or motion.subject.share.max() < 0.02


@pytest.mark.parametrize("radius", [0.15, 0.5])
def test_what_is_fixed_to_the_frame_is_no_subject(radius: float) -> None:
    assert filmed(shaken(1, 0.1), lambda _: np.zeros(3), radius, seconds=2).subject is None


def test_what_lies_along_the_side_of_the_frame_is_no_subject() -> None:
    """Such as a wall that the camera passes closely."""
    wall = shaken(3, 0.03)
    assert filmed(shaken(1, 0.1), lambda t: wall(t) + np.array([0, 1, 0]), 0.5, seconds=2).subject is None


def test_a_small_subject_counts_from_the_first_frame() -> None:
    found = subject(filmed(shaken(1, 0.1), shaken(3, 0.03), 0.28, seconds=2.5))
    assert found.share.min() > 0.03


CLEAR = Sighting(area=0.1, side=0.0, support=30.0, shift=0j, growth=0.0)


def watched(*stretches: tuple[float, Sighting]) -> Candidate:
    candidate = Candidate()
    for seconds, seen in stretches:
        for _ in range(round(seconds * RATE)):
            candidate.add(seen, 1 / RATE)
    return candidate


@pytest.mark.parametrize(
    "lacking", [{"area": 0.02}, {"support": 4}, {"side": 0.9}, {"shift": 0.02j}, {"growth": 0.015}]
)
def test_a_candidate_needs_every_kind_of_evidence(lacking: dict) -> None:
    assert not watched((5, replace(CLEAR, **lacking))).confirmed


def test_a_subject_is_confirmed_after_a_second_and_may_then_pause_but_not_stream_past() -> None:
    assert not watched((0.9, CLEAR)).confirmed and watched((1.4, CLEAR)).confirmed
    assert watched((2, CLEAR), (5, replace(CLEAR, support=0))).confirmed
    assert watched((2, CLEAR), (3, replace(CLEAR, shift=0.03j))).rejected


@pytest.mark.slow
def test_without_anything_in_front_there_is_none() -> None:
    assert filmed(shaken(1, 0.2), shaken(2, 0.1), 0.0).subject is None


@pytest.mark.parametrize("spread", [0.0, 0.1, 1.0])
def test_matches_that_agree_on_nothing_show_none(spread: float) -> None:
    rng, follower = np.random.default_rng(4), SubjectFollower(GEOMETRY.half_extent, TIME_BASE)
    pair = PairMotion(PairStatus.OK, MotionModel.SIMILARITY, np.eye(3), flat_mesh((10, 17)), 0.5, 0.0)
    frames = [follower.push(FrameMotion(0, 1.0, None))]
    for i in range(40):
        prev, next_ = rng.uniform(-0.5, 0.5, (2, POINTS, 2)).astype(np.float32)
        matches = PairMatches(prev, spread * next_, np.ones(POINTS, np.float32))
        frames.append(follower.push(FrameMotion(i + 1, 1.0, pair, matches)))
    assert collect(frames, GEOMETRY, TIME_BASE).subject is None


@pytest.mark.slow
def test_a_subject_fades_out_smoothly() -> None:
    """It leaves the picture after two seconds."""

    def front(t: float) -> np.ndarray:
        return np.array([0, 0.03 * np.sin(9 * t) + 2 * max(t - 2, 0), 0])

    share = subject(filmed(shaken(1, 0.1), front, 0.4)).share
    assert share[RATE] > 0.1 and share[-1] < 0.01
    assert np.abs(np.diff(share)).max() < 0.2 * share.max()


@pytest.mark.slow
def test_a_cut_ends_what_was_followed() -> None:
    def front(t: float) -> np.ndarray:
        return np.asarray(shaken(5, 0.03)(t) + np.array([0, 0 if t < 2 else 9, 0]))

    share = subject(filmed(shaken(1, 0.2), front, 0.4, cuts=(59,))).share
    assert share[:60].min() > 0.1 and not share[60:].any()


@pytest.mark.parametrize(
    "name, share, duration_s",
    [("person-20", 0.15, 2.0), ("person-70", 0.65, 2.5), ("person-still", 0.2, 2.5)],
)
@pytest.mark.exhaustive
def test_a_person_in_generated_pictures_is_followed(name: str, share: float, duration_s: float) -> None:
    """By how the middle of the chest moves; the head and the arms have motions of their own."""
    spec = replace(CLIPS[name], duration_s=duration_s)
    colours = (np.ascontiguousarray(rgb) for _, rgb in generated_frames(spec))
    pictures = [np.asarray(cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY), np.uint8) for rgb in colours]
    found = subject(estimate_motion(enumerate(pictures), GEOMETRY, TIME_BASE, MotionConfig()))
    assert found.share[45:].mean() == pytest.approx(share, rel=0.25)
    true = truth(spec)
    chest = true.objects_px[:-1, 0]
    arrived = np.einsum("nij,nj->ni", true.H_next_prev_objects[:, 0], np.column_stack([chest, np.ones(len(chest))]))
    (x, y), (a, b, dx, dy) = GEOMETRY.to_unit(chest).T, found.step.T
    moved = GEOMETRY.to_px(np.stack([a * x - b * y + dx, b * x + a * y + dy], axis=1))
    assert np.median(np.linalg.norm(moved - arrived[:, :2] / arrived[:, 2:], axis=1)) < 1
