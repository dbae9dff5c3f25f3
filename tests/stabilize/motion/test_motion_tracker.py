"""An object that is pointed at, in drawn pictures of which every motion is known."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest

from samples import CLIPS
from samples.truth import truth
from stabilize import Config
from stabilize.config import with_settings
from stabilize.core import FrameGeometry, Motion, PairStatus, UInt8
from stabilize.errors import UsageError
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.objects import frame_stack
from stabilize.motion.objects.tracker import ObjectTracker, check_point, lost_notes, point_unit
from stabilize.motion.observation import SubjectObservation, unmeasured
from stabilize.pipeline import solve
from stabilize.settings import MotionConfig, SubjectPoint
from stabilize.video.stereo_packing import Packing
from tests.generated import generated_frames

WIDTH, HEIGHT, RATE = 240, 136, 30
GEOMETRY = FrameGeometry(WIDTH, HEIGHT)


def texture(seed: int, width: int, height: int, contrast: float) -> np.ndarray:
    noise = cv2.GaussianBlur(np.random.default_rng(seed).normal(0, 1, (height, width)), (0, 0), 2)
    return np.asarray(128 + contrast * noise / noise.std())


BEHIND, OBJECT = texture(1, 2 * WIDTH, 2 * HEIGHT, 15), texture(2, 15, 11, 50)


def place(frame: int) -> np.ndarray:
    """Where the object's middle is: it flies to the right, and the camera shakes."""
    t = frame / RATE
    return np.array([70 + 30 * t + 5 * np.sin(11 * t), 60 + 4 * np.cos(17 * t)])


def drawn(frame: int, hidden: bool = False) -> UInt8:
    t = frame / RATE
    shift = np.array([[1, 0, -60 + 5 * np.sin(11 * t)], [0, 1, -40 + 4 * np.cos(17 * t)]])
    picture = cv2.warpAffine(BEHIND, shift, (WIDTH, HEIGHT))
    if not hidden:
        x, y = place(frame) - (np.array(OBJECT.shape[::-1]) - 1) / 2
        onto = np.array([[1, 0, x], [0, 1, y]])
        opaque = cv2.warpAffine(np.ones_like(OBJECT), onto, (WIDTH, HEIGHT))
        picture = (1 - opaque) * picture + cv2.warpAffine(OBJECT, onto, (WIDTH, HEIGHT))
    return np.asarray(picture.clip(0, 255).round(), np.uint8)


def followed(frames: int, hidden: range = range(0), begin_s: float = 0.0) -> list[SubjectObservation]:
    x, y = place(round(begin_s * RATE)).tolist()
    tracker = ObjectTracker(GEOMETRY, SubjectPoint(x, y, begin_s))
    return [tracker.push(drawn(i, i in hidden), i / RATE) for i in range(frames)]


def off_px(one: SubjectObservation, frame: int) -> float:
    return float(np.linalg.norm(GEOMETRY.to_px(one.centre) - place(frame)))


@pytest.mark.slow
def test_it_is_followed_to_a_fraction_of_a_pixel() -> None:
    found = followed(60)
    assert all(one.weight > 0.7 for one in found[1:])
    assert max(off_px(one, i) for i, one in enumerate(found)) < 0.5
    for i in range(1, 60):
        moved = found[i].step[2:] * GEOMETRY.half_long_px
        assert np.linalg.norm(moved - (place(i) - place(i - 1))) < 0.3


@pytest.mark.slow
def test_hidden_for_a_second_it_is_lost_and_found_again() -> None:
    found = followed(75, range(30, 60))
    assert not any(one.share or one.weight for one in found[30:60])
    assert found[60].weight == 0, "finding it again is not a step"
    assert all(one.weight for one in found[63:])
    assert max(off_px(one, i) for i, one in enumerate(found) if i not in range(30, 60)) < 0.7


def test_live_it_is_followed_from_the_given_time_on() -> None:
    found = followed(40, begin_s=0.5)
    assert not any(one.share for one in found[:15])
    assert all(one.share for one in found[15:]) and off_px(found[-1], 39) < 0.5


@pytest.mark.parametrize("rotation, shown", [(0, (50, 20)), (90, (115, 50)), (180, (189, 115)), (270, (20, 189))])
def test_a_point_is_one_of_the_picture_as_shown(rotation: int, shown: tuple[float, float]) -> None:
    """Stored at (50, 20) of 240x136: shown where the picture, turned clockwise, has it."""
    turned = replace(GEOMETRY, rotation=rotation)
    assert turned.to_px(point_unit(turned, SubjectPoint(*shown, time_s=0))) == pytest.approx((50, 20))


def test_a_point_outside_the_picture_is_refused() -> None:
    check_point(replace(GEOMETRY, rotation=90), SubjectPoint(100, 200, 0))
    with pytest.raises(UsageError, match="100,200 lies outside the frame, which is 240x136"):
        check_point(GEOMETRY, SubjectPoint(100, 200, 0))


def measured(config: MotionConfig, frames: int, hidden: range = range(0)) -> Motion:
    pictures = ((i, drawn(i, i in hidden)) for i in range(frames))
    return estimate_motion(pictures, GEOMETRY, Fraction(1, RATE), config)


@pytest.mark.slow
def test_it_is_the_subject_of_the_motion_and_a_note_says_when_it_was_lost() -> None:
    config = MotionConfig(mesh=False, subject="70,64")
    point = config.subject_point
    assert point is not None
    motion = measured(config, 50, range(5, 44))
    assert motion.subject is not None and motion.subject.weight[:4].all() and not motion.subject.weight[4:44].any()
    (note,) = lost_notes(motion, point)
    assert note.kind == "subject_lost" and note.ranges_s[0] == pytest.approx((0.13, 1.57), abs=0.01)
    late = replace(point, time_s=9)
    assert lost_notes(motion, late)[0].kind == "subject_not_found"


def clicked(frame: int) -> MotionConfig:
    x, y = place(frame)
    return MotionConfig(mesh=False, subject=f"{x:.2f},{y:.2f}@{frame / RATE:.6f}")


def step_errors_px(motion: Motion) -> np.ndarray:
    true = np.diff([place(i) for i in range(len(motion.timeline))], axis=0)
    return np.linalg.norm(motion.subject.step[:, 2:] * GEOMETRY.half_long_px - true, axis=1)


@pytest.mark.slow
@pytest.mark.parametrize("frame", [12, 19])
def test_it_is_tracked_backwards_too(frame: int) -> None:
    motion = measured(clicked(frame), 20)
    assert motion.subject.weight.all() and step_errors_px(motion).max() < 0.3
    assert np.abs(GEOMETRY.to_px(motion.subject.centre[1:]) - [place(i) for i in range(1, 20)]).max() < 0.5
    assert lost_notes(motion, clicked(frame).subject_point) == ()


def test_the_online_solver_knows_nothing_before_the_click() -> None:
    pictures = ((i, drawn(i)) for i in range(16))
    motion = estimate_motion(pictures, GEOMETRY, Fraction(1, RATE), clicked(12), look_ahead_max=2)
    assert not motion.subject.weight[:12].any() and motion.subject.weight[12:].all()
    assert lost_notes(motion, clicked(12).subject_point, backwards=False) == ()


def test_in_stereo_it_is_the_left_eye_that_counts() -> None:
    """The right eye shows only background there, and the left eye's camera motion is not always the better one."""
    pictures = ((i, np.hstack([drawn(i), drawn(i, hidden=True)])) for i in range(12))
    motion = estimate_motion(pictures, GEOMETRY, Fraction(1, RATE), clicked(6), eyes=Packing(True))
    assert motion.subject.weight.all() and step_errors_px(motion).max() < 0.3


def test_tracking_stops_at_cuts_in_both_directions() -> None:
    tracker, cut = ObjectTracker(GEOMETRY, clicked(7).subject_point, backwards=True), unmeasured(PairStatus.CUT, (2, 2))
    found = [tracker.push(drawn(i), i / RATE, cut if i in (4, 10) else None) for i in range(14)]
    assert [one.weight > 0 for one in found[7].backwards] == [True] * 3  # the steps into frames 7, 6 and 5
    assert found[9].weight and not any(one.share or one.weight for one in found[10:])


def test_a_jump_to_a_twin_is_never_a_step() -> None:
    """From frame 10 on the object is hidden, and its copy is 20 px away."""
    frames = [drawn(i, hidden=i >= 10) for i in range(20)]
    for i in range(10, 20):
        x, y = np.rint(place(i)).astype(int)
        frames[i][y + 15 : y + 26, x - 7 : x + 8] = drawn(i)[y - 5 : y + 6, x - 7 : x + 8]
    motion = estimate_motion(enumerate(frames), GEOMETRY, Fraction(1, RATE), clicked(0))
    assert motion.subject.weight[:9].all() and motion.subject.weight[9] == 0
    assert step_errors_px(motion)[motion.subject.weight > 0].max() < 1.5


def test_on_a_straight_edge_nothing_is_measured_and_a_note_says_so() -> None:
    rng = np.random.default_rng(0)
    edge = cv2.GaussianBlur(np.repeat([60.0, 180.0], HEIGHT // 2)[:, None] * np.ones(WIDTH), (0, 0), 1)
    pictures = ((i, (edge + rng.normal(0, 2, edge.shape)).astype(np.uint8)) for i in range(6))
    config = MotionConfig(mesh=False, subject="120,68")
    motion = estimate_motion(pictures, GEOMETRY, Fraction(1, RATE), config)
    assert not motion.subject.weight.any()
    assert lost_notes(motion, config.subject_point)[0].kind == "subject_not_found"


@pytest.mark.parametrize("rotation, box", [(0, "70,38,100,60"), (90, "38,70,60,100")])
def test_a_box_has_its_real_size_as_the_object_grows(rotation: int, box: str) -> None:
    tracker = ObjectTracker(replace(GEOMETRY, rotation=rotation), MotionConfig(subject=box).subject_point)
    scene = texture(3, WIDTH, HEIGHT, 40).clip(0, 255).astype(np.uint8)
    for i in range(12):
        zoom = cv2.getRotationMatrix2D((119.5, 67.5), 0, 1.01**i)
        one = tracker.push(cv2.warpAffine(scene, zoom, (WIDTH, HEIGHT)), i / RATE)
        assert one.share == pytest.approx(100 * 60 / (WIDTH * HEIGHT) * 1.01 ** (2 * i), rel=0.04)
        assert np.linalg.norm(one.centre) * GEOMETRY.half_long_px < 1


@pytest.mark.parametrize(
    "text, point",
    [
        ("10,20", SubjectPoint(10, 20, 0)),
        ("10.5,20@83.5", SubjectPoint(10.5, 20, 83.5)),
        ("10,20@1:23.5", SubjectPoint(10, 20, 83.5)),
        ("10,20,5,9@1:01:05", SubjectPoint(12, 24, 3665, (5, 9))),
    ],
)
def test_points_boxes_and_clock_times_are_read(text: str, point: SubjectPoint) -> None:
    assert with_settings(Config(), [f"motion.subject={text}"]).motion.subject_point == point


@pytest.mark.parametrize("text", ["10,20,30", "10,20,0,5", "10,20@1:75", "10,20@1.5:20", "10,20@"])
def test_other_text_is_refused_with_examples(text: str) -> None:
    with pytest.raises(UsageError, match="600,160,80,120@1:23"):
        with_settings(Config(), [f"motion.subject={text}"])


def test_the_frame_stack_returns_the_latest_frames_in_reverse(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(frame_stack, "BLOCK_BYTES", 40_000)
    monkeypatch.setattr(frame_stack, "BLOCKS_MAX", 3)
    stack = frame_stack.FrameStack()
    for i in range(30):
        stack.push(drawn(i), np.array([i, 0.5]))
    read = list(stack.drain())
    assert 3 < len(read) < 30
    for i, (gray, numbers) in zip(range(29, 0, -1), read, strict=False):
        assert numbers.tolist() == [i, 0.5] and cv2.absdiff(gray, drawn(i)).mean() < 1.5


@pytest.mark.slow
@pytest.mark.exhaustive
def test_a_bird_is_held() -> None:
    """Its true place in the output shakes at most .3 as much as in the input."""
    spec = replace(CLIPS["bird"], duration_s=2.5)
    grays = [cv2.cvtColor(np.ascontiguousarray(rgb), cv2.COLOR_RGB2GRAY) for _, rgb in generated_frames(spec)]
    geometry, at = FrameGeometry(spec.width, spec.height), truth(spec).objects_px[:, 0]
    config = Config(motion=MotionConfig(subject=f"{at[0, 0]:.0f},{at[0, 1]:.0f}"))
    pictures = enumerate(np.asarray(gray, np.uint8) for gray in grays)
    path = solve(estimate_motion(pictures, geometry, Fraction(1, 30), config.motion), config)
    a, b, x, y = path.crop_pose.T  # type: ignore[attr-defined]
    unit = geometry.to_unit(at)
    shown = (unit @ [1, 1j] - x - 1j * y) / (a + 1j * b) * geometry.half_long_px
    assert shake(shown) < 0.3 * shake(at @ np.array([1, 1j]))


def shake(path: np.ndarray) -> float:
    """RMS distance from the mean of the second around."""
    smooth = np.convolve(path, np.full(31, 1 / 31), "valid")
    return float(np.sqrt(np.mean(np.abs(path[15:-15] - smooth) ** 2)))
