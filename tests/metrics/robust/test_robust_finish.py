"""A stabilised clip keeps its scores when another program finishes it."""

from functools import cache

import cv2
import numpy as np
import pytest

from stabilize.metrics.judging import judge
from stabilize.metrics.robust.lens import RadialMap
from stabilize.metrics.verdict import verdict
from stabilize.notes.note import kind_of
from tests.metrics.finishing import Finishing, random_finishing

SIZE, FRAMES = (400, 224), 50


def pose(shift, roll_deg=0.0, zoom=1.0):
    H = np.vstack([cv2.getRotationMatrix2D((np.array(SIZE) - 1) / 2, roll_deg, zoom), [0, 0, 1]])
    H[:2, 2] += shift
    return H


@cache
def shaky_clip(seed=0, brightness=1.0):
    """Return the input frames, and the warps that remove nine tenths of their shake."""
    rng = np.random.default_rng(seed)
    noise = rng.normal(size=(SIZE[1] + 120, SIZE[0] + 120)).astype(np.float32)
    world = (128 + 75 * sum(sigma * cv2.GaussianBlur(noise, (0, 0), sigma) for sigma in (1.5, 4, 12))).clip(0, 255)
    frames, warps = [], []
    for time_s in np.arange(FRAMES) / 30:
        x, y, roll = np.sin(np.array([13, 19, 11]) * time_s + 1) * (9, 7, 1)
        H_world_in = pose((60 + x, 60 + y), roll)
        frame = cv2.warpPerspective(world, H_world_in, SIZE, flags=cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP)
        frames.append((brightness * frame + rng.normal(0, 1, frame.shape)).clip(0, 255).astype(np.uint8))
        warps.append(np.linalg.inv(H_world_in) @ pose((60 + x / 10, 60 + y / 10), roll / 10, 0.85))
    return frames, warps


def measure(finishing, frames, warps):
    return judge([finishing.render(*pair) for pair in zip(frames, warps, strict=True)], frames)


def kinds(found):
    return {kind_of(note) for note in found.notes} & {"lens_corrected", "graded"}


@cache
def unfinished():
    return measure(Finishing(), *shaky_clip())


def test_an_ordinary_result_gets_no_note():
    assert not kinds(unfinished())


@pytest.mark.slow
def test_a_view_that_is_turned_through_a_fisheye_is_no_lens_correction():
    frames, _ = shaky_clip()
    centre, focal_px = (np.array(SIZE) - 1) / 2, 190
    angles = (np.stack(np.meshgrid(*map(np.arange, SIZE)), axis=-1) - centre) / (1.15 * focal_px)
    off_axis = np.linalg.norm(angles, axis=-1, keepdims=True)
    rays = np.dstack([angles * np.sinc(off_axis / np.pi), np.cos(off_axis)])
    outputs = []
    for number, frame in enumerate(frames[:24]):
        turned = rays @ cv2.Rodrigues(0.06 * np.array([np.sin(number / 2), np.cos(number / 3), 0]))[0]
        source = centre + focal_px * turned[..., :2] / np.sinc(np.arccos(turned[..., 2:]) / np.pi)
        outputs.append(cv2.remap(frame, source.astype(np.float32), None, cv2.INTER_CUBIC))
    assert not kinds(judge(outputs, frames[:24]))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(1, 13))
def test_a_random_finish_keeps_the_scores(seed):
    finishing, (frames, warps) = random_finishing(seed), shaky_clip()
    found = measure(finishing, frames, warps)
    retained = np.mean([finishing.retained_area(H, SIZE) for H in warps])
    assert found["visible"].failures == 0 and found["visible"].value == pytest.approx(retained, abs=0.02)
    assert found["distortion"].value == pytest.approx(1, abs=0.005)
    assert found["black_max"].value < 0.005
    assert ("lens_corrected" in kinds(found), "graded" in kinds(found)) == (bool(finishing.lens), finishing.is_graded)
    if not finishing.lens:
        assert found["stability"].value == pytest.approx(unfinished()["stability"].value, abs=0.03)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "finishing", [Finishing(), Finishing(contrast=0.8), Finishing("barrel", 0.4, is_before_warp=True)]
)
def test_a_real_border_is_found_in_dark_footage(finishing):
    frames, warps = shaky_clip(brightness=0.3)
    warps = [H @ pose((0, 0), zoom=1.3) for H in warps]
    inside = (cv2.inRange(finishing.source(H, SIZE), (0, 0), SIZE) for H in warps)
    largest = max(np.mean(mask == 0) for mask in inside)
    found = measure(finishing, frames, warps)
    assert 0.6 * largest < found["black_max"].value < 1.1 * largest
    assert found["empty_max"].value == pytest.approx(largest, abs=0.02)


def test_a_black_patch_inside_the_frame_is_no_border():
    frames, warps = shaky_clip()
    outputs = [Finishing().render(*pair) for pair in zip(frames[:12], warps, strict=False)]
    for output in outputs:
        output[20:60, 20:80] = 0
    assert judge(outputs, frames[:12])["black_max"].value == 0


@pytest.mark.slow
def test_each_shot_has_its_own_lens():
    shots = (Finishing("fisheye", 0.7), *shaky_clip()), (Finishing(), *shaky_clip(seed=1))
    outputs = [finishing.render(*pair) for finishing, *clip in shots for pair in zip(*clip, strict=True)]
    found = judge(outputs, [frame for _, frames, _ in shots for frame in frames])
    retained = [finishing.retained_area(H, SIZE) for finishing, _, warps in shots for H in warps]
    np.testing.assert_allclose(found.frames["visible"], retained, atol=0.02)


@pytest.mark.slow
def test_a_fade_is_not_taken_for_the_grade_of_its_shot():
    frames, warps = (3 * part for part in shaky_clip())
    outputs = [Finishing().render(*pair) for pair in zip(frames, warps, strict=True)]
    found = judge([(output * min(number / 45, 1)).astype(np.uint8) for number, output in enumerate(outputs)], frames)
    np.testing.assert_allclose(found.frames["visible"][60:], 0.85**2, atol=0.02)
    assert not kinds(found)


@pytest.mark.slow
def test_a_vignette_does_not_prevent_the_alignment():
    frames, warps = shaky_clip()
    x, y = np.meshgrid(*(np.linspace(-1, 1, side) for side in SIZE))
    gain = np.cos(0.65 * np.hypot(x, y)) ** 4
    found = judge(
        [(gain * Finishing().render(*pair)).astype(np.uint8) for pair in zip(frames, warps, strict=True)], frames
    )
    assert found["visible"].failures == 0 and found["visible"].value == pytest.approx(0.85**2, abs=0.02)


@pytest.mark.slow
def test_without_alignment_the_motion_is_still_compared(monkeypatch):
    monkeypatch.setattr("stabilize.metrics.robust.align.refine", lambda *_, **__: None)
    found = measure(Finishing(), *shaky_clip())
    assert found["visible"].value is None and found["vibration"].value == unfinished()["vibration"].value
    assert "x lower" in verdict(found) and "aligned" in verdict(found)


@pytest.mark.parametrize(("division", "cubic"), [(0, 0), (0.8, 0), (0.1, -0.3), (-0.1, 0.2)])
def test_a_radial_map_is_inverted(division, cubic):
    radial, points = RadialMap(SIZE, division, cubic), np.random.default_rng(0).uniform(0, SIZE, (100, 2))
    np.testing.assert_allclose(radial.invert(radial.apply(points)), points, atol=0.05)


@pytest.mark.slow
@pytest.mark.parametrize("bar_px", [0, 20])
def test_a_vignette_that_fades_to_black_is_no_border_and_hides_none(bar_px):
    frames, warps = (part[:16] for part in shaky_clip())
    x, y = np.meshgrid(*(np.linspace(-0.5, 0.5, side) * side for side in SIZE))
    gain = np.cos(1.35 * np.hypot(x, y) / np.hypot(x, y).max()) ** 4
    gain[:bar_px, 150:250] = 0
    outputs = [(gain * Finishing().render(*pair)).astype(np.uint8) for pair in zip(frames, warps, strict=True)]
    assert np.mean(outputs[0] < 6) > 0.05
    found, painted = judge(outputs, frames), np.mean(gain == 0)
    assert found["black_max"].value == pytest.approx(painted, abs=0.004)
    assert found["visible"].value == pytest.approx(0.85**2 * (1 - painted), abs=0.01)
