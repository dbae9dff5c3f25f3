"""The stream: frame by frame or all at once, it gives the same, and nothing later than it declares."""

from collections.abc import Callable, Sequence
from fractions import Fraction
from functools import cache
from itertools import pairwise

import cv2
import numpy as np
import pytest

from stabilize.core import FrameGeometry, Motion, MotionModel
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.observation import FrameMotion
from stabilize.motion.sources import SOURCES, DenseField, MotionSource, Needs, PicturePair, PointMatches
from stabilize.motion.stream import MotionStream, picture_size
from stabilize.motion.tracking.lucas_kanade import WINDOW_PX
from stabilize.motion.tracking.tracks import follow_views
from stabilize.motion.tracking.view import prepare_view
from stabilize.settings import MotionConfig
from tests.short_clips import small_pictures

GEOMETRY, TIME_BASE = FrameGeometry(320, 180), Fraction(1, 30)
type Shown = tuple[int, np.ndarray]
CONFIGS = {
    "klt": MotionConfig(),
    "dis": MotionConfig(flow="dis"),
    "reference": MotionConfig(reference=True),
}


@cache
def clip() -> tuple[Shown, ...]:
    """Hand-held with a stand in the middle, a cut, and black frames."""
    shaken, other = (
        [cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY) for rgb in small_pictures(name, count, (320, 180))]
        for name, count in (("handheld", 25), ("walk", 8))
    )
    frames = [*shaken[:5], np.zeros_like(shaken[0]), *shaken[5:20], *[shaken[20]] * 16, *shaken[20:25], *other]
    return tuple((i, frame) for i, frame in enumerate(frames))


def whole(config: MotionConfig) -> Motion:
    return estimate_motion(clip(), GEOMETRY, TIME_BASE, config, keep=lambda _: True)


def same_as_whole(frames: Sequence[FrameMotion], motion: Motion) -> None:
    assert [frame.pts for frame in frames] == motion.timeline.pts.tolist()
    assert frames[0].motion is None
    for i, frame in enumerate(frames[1:]):
        assert frame.motion is not None and frame.matches is not None
        for name in ("H_next_prev", "mesh", "status", "model"):
            np.testing.assert_array_equal(getattr(motion, name)[i], getattr(frame.motion, name))
        here = motion.matches.pair == i
        for name in ("prev_unit", "next_unit", "weight"):
            np.testing.assert_array_equal(getattr(motion.matches, name)[here], getattr(frame.matches, name))


@pytest.mark.slow
@pytest.mark.parametrize("name", CONFIGS)
@pytest.mark.ci_cases("klt", "reference")
def test_frame_by_frame_is_the_same_as_all_at_once(name: str) -> None:
    stream = MotionStream(GEOMETRY, TIME_BASE, CONFIGS[name], keep=lambda _: True)
    frames = [frame for shown in clip() for frame in stream.push(shown)] + stream.finish()
    motion = whole(CONFIGS[name])
    assert len(motion.shots) == 2  # the cut is in it,
    assert name == "reference" or (motion.model == MotionModel.STILL).sum() >= 15  # and the stand
    same_as_whole(frames, motion)


@pytest.mark.slow
@pytest.mark.parametrize("most", [None, 7, *(pytest.param(most, marks=pytest.mark.slow) for most in (0, 1, 60))])
def test_no_frame_lags_more_than_is_declared(most: int | None) -> None:
    stream = MotionStream(GEOMETRY, TIME_BASE, MotionConfig(mesh=False), look_ahead_max=most)
    done = 0
    for i, shown in enumerate(clip()):
        done += len(stream.push(shown))
        assert done >= i + 1 - stream.look_ahead
    assert done + len(stream.finish()) == len(clip())
    assert most is None or stream.look_ahead <= most


def test_the_mesh_has_more_nodes_along_the_longer_side() -> None:
    turned = [(pts, np.ascontiguousarray(picture.T)) for pts, picture in clip()[:4]]
    upright = estimate_motion(turned, FrameGeometry(180, 320), TIME_BASE, MotionConfig())
    assert upright.mesh_shape == (17, 10)
    across = estimate_motion(clip()[:4], GEOMETRY, TIME_BASE, MotionConfig())
    assert across.mesh_shape == (10, 17)
    np.testing.assert_allclose(upright.mesh[..., ::-1].swapaxes(1, 2), across.mesh, atol=2e-3)


@pytest.mark.slow
def test_matches_are_few_well_spread_and_only_where_they_are_wanted() -> None:
    motion = estimate_motion(clip(), GEOMETRY, TIME_BASE, MotionConfig(), keep=lambda time_s: 0.2 < time_s < 0.4)
    assert set(motion.matches.pair.tolist()) == set(range(6, 11))  # the pairs that end in frames 7 to 11
    first = motion.matches.pair == 6
    assert 60 < first.sum() <= 240
    spread = np.ptp(motion.matches.prev_unit[first], axis=0) / (2 * np.array(GEOMETRY.half_extent))
    assert (spread > 0.8).all()
    assert not len(estimate_motion(clip()[:3], GEOMETRY, TIME_BASE, MotionConfig()).matches)


# A second client of the contract: a dense source with a confidence of its own, which wants colour and several pairs.
SHIFT_PX = np.array([3.0, -2.0], np.float32)


def known_field(pair: PicturePair) -> DenseField:
    """On half the size: the true shift, but nonsense where a quarter of the picture says that it is not sure."""
    height, width = pair.prev.gray.shape
    flow = np.broadcast_to(SHIFT_PX, (height // 2, width // 2, 2)).copy()
    confidence = np.ones(flow.shape[:2], np.float32)
    unsure = np.s_[:, : width // 4]
    flow[unsure], confidence[unsure] = (11, 5), 0.05
    return DenseField(flow, confidence)


@pytest.fixture
def own_source(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """In place of `dis`: settings know no other names. Gives the sizes of the batches."""
    batches: list[int] = []

    def load(device: str) -> Callable[[Sequence[PicturePair]], list[DenseField]]:
        assert device == "cpu"

        def follow(pairs: Sequence[PicturePair]) -> list[DenseField]:
            assert all(pair.next.rgb is not None and pair.next.rgb.shape == (90, 160, 3) for pair in pairs)
            batches.append(len(pairs))
            return [known_field(pair) for pair in pairs]

        return follow

    needs = Needs(pixels="rgb", long_side_px=160, batch=4)
    monkeypatch.setitem(SOURCES, "dis", MotionSource(load, needs))
    return batches


def test_a_source_with_confidence_of_its_own_is_believed_where_it_is_sure(own_source: list[int]) -> None:
    config = MotionConfig(flow="dis", device="cpu")
    assert picture_size(GEOMETRY, config) == (160, 90)
    rng = np.random.default_rng(0)
    base = cv2.GaussianBlur(rng.integers(0, 255, (90, 160, 3), dtype=np.uint8), (5, 5), 0)
    pictures = [(i, np.asarray(np.roll(base, (-2 * i, 3 * i), axis=(0, 1)), np.uint8)) for i in range(10)]
    motion = estimate_motion(pictures, GEOMETRY, TIME_BASE, config, keep=lambda _: True)
    assert motion.measured.all()
    T = FrameGeometry(160, 90).T_px_unit
    for H in motion.H_next_prev:
        moved = T @ H @ np.linalg.inv(T) @ [79.5, 44.5, 1]
        np.testing.assert_allclose(moved[:2] / moved[2] - [79.5, 44.5], SHIFT_PX, atol=0.02)
    assert (np.abs(motion.mesh) < 1e-3).all()
    sure = motion.matches.prev_unit[:, 0] > -0.5
    assert len(sure) > 100 and sure.all()
    assert own_source == [3, 4, 2]


def test_a_doubtful_match_pulls_less(own_source: list[int], monkeypatch: pytest.MonkeyPatch) -> None:
    """Weights between nothing and one count as far as they go."""
    found = {}
    for weight in (0.15, 1.0):

        def field(pair: PicturePair, weight: float = weight) -> DenseField:
            known = known_field(pair)
            flow, confidence = np.zeros_like(known.flow) + SHIFT_PX, np.ones_like(known.confidence)
            flow[:, : flow.shape[1] // 2] += (0.1, 0)
            confidence[:, : flow.shape[1] // 2] = weight
            return DenseField(flow, confidence)

        source = MotionSource(lambda _: lambda pairs: [field(pair) for pair in pairs], Needs())
        monkeypatch.setitem(SOURCES, "dis", source)
        motion = estimate_motion(clip()[:3], GEOMETRY, TIME_BASE, MotionConfig(flow="dis", mesh=False))
        found[weight] = float(motion.H_next_prev[0, 0, 2]) * 160
    assert abs(found[0.15] - 3) < abs(found[1.0] - 3)


def test_tracks_continue_and_keep_no_memory_of_frames_before_a_restart() -> None:
    views = [prepare_view(shown) for shown in clip()[6:14]]
    whole = list(follow_views(views, SOURCES["klt"], restarts=lambda _, pts: pts == views[3].pts))
    for one, other in zip(whole[4:], list(follow_views(views[3:], SOURCES["klt"]))[1:], strict=True):
        np.testing.assert_array_equal(one.matches.points, other.matches.points)
    for before, view in pairwise(whole[3:]):
        origin = view.corners.origin[view.corners.cell]
        arrived = view.matches.points[np.searchsorted(before.corners.cell, origin[origin >= 0])]
        assert np.abs(view.corners.points[origin >= 0] - arrived).max() < WINDOW_PX / 2
        assert np.mean(origin >= 0) > 0.5


def test_tracking_in_batches_does_not_depend_on_where_it_starts() -> None:
    views = [prepare_view(shown) for shown in clip()[6:16]]
    source = MotionSource(SOURCES["klt"].open, Needs(batch=3))
    whole, late = list(follow_views(views, source)), list(follow_views(views[2:], source))
    for one, other in zip(whole[3:], late[1:], strict=True):
        np.testing.assert_array_equal(one.matches.points, other.matches.points)


@pytest.mark.parametrize("spoilt", ["points", "weight", "error_px"])
def test_matches_of_a_source_that_are_not_finite_are_dropped(spoilt: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def matches(pair: PicturePair) -> PointMatches:
        ones = np.ones(len(pair.points), np.float32)
        found = PointMatches(pair.points + np.float32([3, 0]), ones, 0.1 * ones)
        getattr(found, spoilt)[::5] = np.nan
        return found

    monkeypatch.setitem(SOURCES, "dis", MotionSource(lambda _: lambda pairs: [matches(pair) for pair in pairs]))
    motion = estimate_motion(clip()[6:10], GEOMETRY, TIME_BASE, MotionConfig(flow="dis"))
    assert motion.H_next_prev[:, 0, 2] * 160 == pytest.approx(3, abs=0.01)


@pytest.mark.parametrize("flow", ["auto", "dis"])
def test_the_step_into_a_flat_frame_is_not_measured(flow: str) -> None:
    frames = [*clip()[:3], (3, np.full_like(clip()[0][1], 128))]
    motion = estimate_motion(frames, GEOMETRY, TIME_BASE, MotionConfig(flow=flow))
    assert motion.measured.tolist() == [True, True, False]
