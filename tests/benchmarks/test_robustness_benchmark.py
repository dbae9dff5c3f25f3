"""The robustness benchmark's ground truth agrees with the pixels of its disturbed frames."""

from collections import Counter
from dataclasses import replace

import cv2
import numpy as np
import pytest

from benchmarks.quality.disturbances import DISTURBANCES, Footage, interpolate_frames
from benchmarks.quality.jerk import jerks
from benchmarks.quality.robustness import CLIPS, analyse_encoded, apply_assignment, draw_cases, encode, warped_tracks
from benchmarks.quality.true_motion import true_motion, with_encoder_motion
from benchmarks.tracks import three_frame_tracks
from stabilize.geometry.visual_motion import moved_points
from stabilize.motion.parameters import PARAMETERS

FRAMES = 45
NOISE = np.random.default_rng(0).integers(0, 255, (2, 22, 40), np.uint8)
WORLD, OTHER = (cv2.resize(noise, (320, 176), interpolation=cv2.INTER_CUBIC) for noise in NOISE)


def disturbed(name, seed=0, factor=1):
    count = (FRAMES - 1) * factor + 1
    clean = Footage.of([WORLD] * count, [OTHER] * count, np.zeros((count, 2)), factor)
    return DISTURBANCES[name](clean, np.random.default_rng(seed))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["bump", "row_vibration"])
def test_warped_tracks_are_those_of_the_warped_frames(name):
    clip, [still] = disturbed(name), three_frame_tracks([WORLD] * 3)
    expected = jerks(list(warped_tracks([still] * (FRAMES - 2), clip)))
    measured = jerks(list(three_frame_tracks(clip.images)))
    assert np.nanmax(expected) > 1
    assert measured == pytest.approx(expected, rel=0.25, abs=0.05, nan_ok=True)


@pytest.mark.slow
@pytest.mark.parametrize("name", DISTURBANCES)
def test_a_disturbance_is_seeded_and_changes_the_clip(name):
    clip, again = disturbed(name), disturbed(name)
    assert np.array_equal(clip.images, again.images) and clip.crf == again.crf
    assert clip.crf > 18 or not np.array_equal(clip.images, [WORLD] * FRAMES)
    assert len(clip.frame) == FRAMES and clip.frame[-1] < len(clip.images)


@pytest.mark.parametrize("name", sorted({*DISTURBANCES} - {"noise", "duplicates"}))  # those two are drawn per frame
@pytest.mark.exhaustive
def test_a_disturbance_keeps_its_timing_at_a_higher_frame_rate(name):
    assert np.array_equal(disturbed(name, factor=2).images[::2], disturbed(name).images)


@pytest.mark.slow
def test_the_true_motion_is_that_of_the_disturbed_frames():
    clip = DISTURBANCES["duplicates"](disturbed("bump"), np.random.default_rng(0))
    clean, measured = (
        analyse_encoded(encode(one, 30), PARAMETERS) for one in (replace(clip, images=[WORLD] * FRAMES), clip)
    )
    centres = np.zeros((len(clip.images) - 1, 1, 2))
    true_px, measured_px = (
        160 * moved_points(one, slice(None), centres) for one in (true_motion(clean, clip, measured.timeline), measured)
    )
    assert np.abs(true_px).max() > 1
    assert true_px == pytest.approx(measured_px, abs=0.25)


def test_the_shift_of_each_decoded_frame_is_measured():
    clip = Footage.of([WORLD[:, 1:]] * 2, [], np.zeros((2, 2)))
    [warp] = with_encoder_motion(clip, [WORLD[:, 1:], WORLD[:, :-1]]).warps
    assert [*warp(np.full(2, 80), 0), *warp(np.full(2, 80), 1)] == pytest.approx([0, 0, 1, 0], abs=0.05)


def test_a_pan_has_no_jerk_across_a_duplicate_unless_it_stops_there():
    even, stopping = (np.tile(np.reshape(x, (3, 1, 1)) * [1, 0], (1, 50, 1)) for x in ([0, 4, 12], [0, 4, 8]))
    assert [jerks([tracks], np.array([1, 2]))[1] for tracks in (even, stopping)] == [0, 2]


def test_interpolated_frames_divide_the_motion_evenly():
    expected = np.array([WORLD[:, shift : shift + 200] for shift in range(5)])
    assert np.abs(interpolate_frames([expected[0], expected[4]], 4) - expected.astype(int)).mean() < 1


def test_frames_of_the_other_shot_are_not_judged():
    clip = disturbed("transition")
    assert clip.absent.any() and not (clip.absent & ~clip.hidden).any()
    assert [np.array_equal(image, WORLD) for image in clip.images] == (~clip.hidden).tolist()


@pytest.mark.slow
def test_cases_cover_each_disturbance_alone_and_in_pairs_on_separate_clips():
    cases = draw_cases(CLIPS["tuning"], 4 * len(DISTURBANCES), 0)
    assert Counter(one.disturbances for one in cases if len(one.disturbances) == 1) == {(n,): 2 for n in DISTURBANCES}
    assert sum(len(one.disturbances) == 2 for one in cases) == len(cases) / 2
    assert not set(CLIPS["tuning"]) & set(CLIPS["published"])


def test_an_assignment_changes_one_parameter_and_keeps_its_type():
    assert apply_assignment(PARAMETERS, "inlier_px=1.5") == replace(PARAMETERS, inlier_px=1.5)
    expected = replace(PARAMETERS, classifier=replace(PARAMETERS.classifier, apart_range=(8.0, 16.0)))
    assert repr(apply_assignment(PARAMETERS, "classifier.apart_range=8,16")) == repr(expected)


@pytest.mark.parametrize(
    ("assignment", "message"),
    [
        ("nothing=1", "choose from inlier_px"),
        ("mesh=1", "choose from stiffness"),
        ("inlier_px.x=1", "not a group"),
        ("inlier_px", "like 0.8"),
        ("homography.hypotheses=1.5", "like 32"),
    ],
)
def test_a_wrong_assignment_is_explained(assignment, message):
    with pytest.raises(ValueError, match=message):
        apply_assignment(PARAMETERS, assignment)
