"""Which layer is the world. The frames are cut from two images at known offsets, in px."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

from stabilize.core import FrameGeometry
from stabilize.geometry.visual_motion import moved_points
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.layers.assignment import LayerAssigner
from stabilize.motion.layers.coherence_meter import CoherenceMeter
from stabilize.motion.parameters import PARAMETERS
from stabilize.motion.sources import SOURCES
from stabilize.motion.stage import Chain, push_all
from stabilize.motion.tracking.tracks import follow_views
from stabilize.motion.tracking.view import prepare_view
from stabilize.settings import MotionConfig
from tests.stabilize.motion.covered_scene import PAGE, STRUT, X, Y, film, hand, rattle, still
from tests.stabilize.motion.overlay_scene import HEIGHT, PANEL, WIDTH, WORLD

pytestmark = pytest.mark.slow
DROPS = np.hypot(X % 64 - 32, Y % 64 - 32) < 24


def errors_px(frames, steps, fps=30, **keywords):
    motion = estimate_motion(
        enumerate(frames), FrameGeometry(WIDTH, HEIGHT), Fraction(1, fps), MotionConfig(), **keywords
    )
    return np.linalg.norm(motion.H_next_prev[:, :2, 2] * WIDTH / 2 - steps, axis=1)


def assigned(frames):
    views = list(follow_views(map(prepare_view, enumerate(frames)), SOURCES["klt"]))
    stages = Chain([CoherenceMeter(1 / 30, PARAMETERS), LayerAssigner(1 / 30, PARAMETERS, live=False)])
    return push_all(stages, views, True)[1:]


@pytest.mark.parametrize("fps", [30, 90])
@pytest.mark.parametrize("cover", [DROPS, STRUT], ids=["drops", "strut"])
@pytest.mark.ci_cases("strut-30")
def test_a_rattling_layer_is_never_the_background(cover, fps):
    assert errors_px(*film(hand, rattle, cover, fps), fps).max() < 0.5  # the layers differ by about 2 px


def test_live_video_leaves_a_rattling_layer_within_two_seconds():
    assert errors_px(*film(hand, rattle, STRUT, seconds=3), look_ahead_max=0)[60:].max() < 0.4


def test_a_tripod_does_not_follow_an_object_that_is_waved_across_half_of_the_frame():
    assert errors_px(*film(still, hand, X > 0.5 * WIDTH)).max() < 0.2


@pytest.mark.parametrize(("near", "cover", "is_ambiguous"), [(still, PAGE, True), (rattle, DROPS, False)])
def test_a_shaky_video_in_a_still_page_is_ambiguous(near, cover, is_ambiguous):
    views = assigned(film(hand, near, cover)[0])
    assert {view.assignment.ambiguity > 0.5 for view in views} == {is_ambiguous}


def test_parts_of_the_scene_that_share_their_shake_keep_their_weight():
    frames, _ = film(hand, lambda time_s: hand(time_s) + time_s * (9, 0), STRUT)
    assert all(view.assignment.rider.mean() < 0.05 and view.assignment.ambiguity < 0.5 for view in assigned(frames))


def test_the_world_is_found_behind_both_a_dashboard_and_drops():
    frames, steps = film(hand, rattle, DROPS)
    for frame in frames:
        frame[-40:] = PANEL[:40, :WIDTH]
    assert errors_px(frames, steps).max() < 0.4


def test_a_tripod_does_not_follow_scattered_leaves_in_the_wind():
    leaves = np.hypot(X % 100 - 50, Y % 100 - 50) < 15
    assert errors_px(*film(still, lambda time_s: 0.4 * hand(time_s), leaves)).max() < 0.2


def test_a_vibrating_camera_does_not_follow_tickers():
    tickers = np.abs(Y / HEIGHT - 0.5) > 0.38
    assert np.median(errors_px(*film(rattle, lambda time_s: (time_s - 1.25) * (36, 0), tickers))) < 0.2


def test_the_view_from_a_rattling_cockpit_is_the_world():
    assert errors_px(*film(hand, rattle, PAGE)).max() < 0.4


def test_a_page_that_scrolls_below_a_toolbar_is_not_the_world():
    def wheel(time_s):
        frame = np.rint(30 * time_s)
        return (0, 4) * np.cumsum(np.isin(frame % 12, (3, 4, 5)) * np.where(frame < 36, 1, -1), axis=0)

    frames, steps = film(wheel, still, Y < 0.15 * HEIGHT)
    assert errors_px(frames, 0 * steps).max() < 0.2


def other_rattle(time_s):
    return rattle(1.2 * time_s + 1)


def test_of_two_halves_that_both_only_rattle_the_one_behind_the_outline_is_the_world():
    assert np.median(errors_px(*film(other_rattle, rattle, STRUT))) < 0.2


def sway(time_s):
    return 6 * np.sin(time_s * (2.3, 1.7)) + 1.5 * np.sin(time_s * (9, 11))


def slow_pan(time_s):
    return 30 * np.sin(time_s * (2, 0.7))


@pytest.mark.parametrize(("camera", "video"), [(sway, hand), (still, slow_pan), (still, hand)])
def test_a_screen_with_most_of_the_corners_is_not_the_world(camera, video):
    """The stage is the layer in front, and the screen shows the camera's shake together with its own."""
    frames, _ = film(lambda time_s: camera(time_s) + video(time_s), camera, PAGE)
    steps = np.diff(camera(np.arange(len(frames))[:, None] / 30), axis=0)
    assert errors_px(frames, steps).max() < 0.4


def test_a_screen_is_no_subject_but_an_object_that_moves_like_its_image_is():
    def follow(time_s):
        return sway(time_s) + slow_pan(time_s)

    is_inside = (np.abs(X / WIDTH - 0.5) < 0.2) & (np.abs(Y / HEIGHT - 0.5) < 0.3)
    videos = film(follow, sway, ~is_inside, seconds=5)[0], film(sway, follow, is_inside)[0]
    geometry = FrameGeometry(WIDTH, HEIGHT)
    screen, thing = (estimate_motion(enumerate(one), geometry, Fraction(1, 30), MotionConfig()) for one in videos)
    assert screen.subject is None
    assert thing.subject.share.max() > 0.1


def test_slowly_swaying_plants_do_not_bend_the_still_scene_above_them():
    frames, _ = film(still, lambda time_s: np.sin(5 * time_s) * (3, 0), Y > 0.6 * HEIGHT)
    motion = estimate_motion(enumerate(frames), FrameGeometry(WIDTH, HEIGHT), Fraction(1, 30), MotionConfig())
    above = np.tile([[-0.5, -0.1], [0, -0.1], [0.5, -0.1]], (len(frames) - 1, 1, 1))
    displacement_px = np.cumsum(moved_points(motion, slice(None), above) - above, axis=0) * WIDTH / 2
    assert np.ptp(displacement_px, axis=0).max() < 0.3  # the plants move by 6 px


@pytest.mark.parametrize("rate", [5, 20])
def test_a_large_object_that_swings_before_a_shaking_scene_is_not_followed(rate):
    def swing(time_s):
        return sway(time_s) + np.sin(rate * time_s) * (14, 0)

    frames, steps = film(sway, swing, np.abs(X / WIDTH - 0.5) < 0.3)
    assert errors_px(frames, steps).mean() < 0.15  # the layers differ by 1.5 or 6 px


@pytest.mark.parametrize(("near", "area"), [(rattle, 0.55), (still, 0)])
def test_the_motion_records_the_area_that_rattles(near, area):
    frames, _ = film(hand, near, STRUT, seconds=1.5)
    motion = estimate_motion(enumerate(frames), FrameGeometry(WIDTH, HEIGHT), Fraction(1, 30), MotionConfig())
    assert motion.rattle == pytest.approx(area, abs=0.1)


def test_a_tripod_does_not_follow_a_rattling_net_that_has_most_of_the_corners():
    net = (np.minimum(X % 28, Y % 28) < 2).astype(np.float32)
    scene = cv2.GaussianBlur(WORLD, (0, 0), 1.2)[:HEIGHT, :WIDTH]
    offsets = rattle(np.arange(75)[:, None] / 30) - 50
    wires = (cv2.warpAffine(net, np.c_[np.eye(2), offset], (WIDTH, HEIGHT)) for offset in offsets)
    frames = [np.uint8(scene * (1 - 0.3 * opacity)) for opacity in wires]
    assert np.median(errors_px(frames, 0)) < 0.4  # the net moves by 1.8 px


def test_a_short_shot_whose_frame_rate_rises_is_measured():
    timestamps = np.cumsum([8] * 8 + [1] * 8).tolist()
    frames = zip(timestamps, film(hand, still, X < -99, seconds=1)[0], strict=False)
    assert estimate_motion(frames, FrameGeometry(WIDTH, HEIGHT), Fraction(1, 240), MotionConfig()).measured.all()
