"""Keyframed strength stabilises only a part: elsewhere, the output is the input."""

import av
import numpy as np
import pytest

import stabilize
from stabilize.core import field_nodes
from stabilize.path.fading import warp_weights
from stabilize.path.residual import residual_motion
from stabilize.path.shake import frame_shake, rms
from stabilize.settings import AxisStrength
from tests.generated import motion_of
from tests.stabilize.conftest import CLIPS

PART = "0:0,0.5:0,1:1"


def weights(strength, time_s, **options):
    return warp_weights(stabilize.with_options(strength=strength, **options).path, np.array(time_s, float))


def displacement_px(path, frame):
    source_px = path.field(frame, path.timeline.time_at(frame)).source_px
    rows, cols = source_px.shape[:2]
    nodes = np.meshgrid(field_nodes(cols, path.geometry.width), field_nodes(rows, path.geometry.height))
    return np.abs(source_px - np.stack(nodes, axis=-1)).max()


def test_the_option_takes_keyframes_for_all_axes_or_for_one():
    keys = ((0, 0), (2, 0), (2.5, 1))
    assert stabilize.with_options(strength="0:0,2:0,2.5:1").path.strength == AxisStrength(keys, keys, keys)
    assert stabilize.with_options(strength="x=0:0,2:0,2.5:1,roll=0.5").path.strength == AxisStrength(keys, 1, 0.5)


def test_the_warp_eases_between_the_keyframes_and_never_jumps():
    assert weights("2:0,4:0.3,6:0.3,8:0", [0, 2, 3, 4, 6, 7, 8, 9]) == pytest.approx([0, 0, 0.5, 1, 1, 0.5, 0, 0])
    assert weights("2:0,2.01:1", [2, 2.25, 2.5]) == pytest.approx([0, 0.5, 1])
    assert weights("x=0,y=0", [0, 1]).min() == weights("0:1,1:0.1", [0, 1]).min() == 1
    assert weights(0, [0, 1], aspect="9:16").min() == 1


@pytest.mark.slow_after_first
@pytest.mark.parametrize("options", [{}, {"solver": "online"}, {"solver": "rotation"}, {"zoom": "static"}])
def test_the_warp_is_the_identity_at_a_strength_of_0(handheld_motion, options):
    path = stabilize.solve(handheld_motion, strength=PART, **options)
    assert max(displacement_px(path, frame) for frame in range(16)) < 1e-3
    assert displacement_px(path, 45) > 2
    assert np.abs(np.diff(path.width_share, 2)).max() < 0.03 * path.crop.max()
    assert path.filled.max() < 1e-4 or path.borrows


def test_live_video_fades_as_a_file_does():
    frames = np.random.default_rng(0).integers(0, 255, (1, 72, 128), np.uint8).repeat(6, axis=0)
    shaken = [np.roll(frame, index % 3, axis=1) for index, frame in enumerate(frames)]
    assert np.array_equal(list(stabilize.live(shaken, look_ahead=2, strength="1:0,2:1")), shaken)


@pytest.mark.slow
def test_frames_outside_the_part_are_the_input(handheld, tmp_path):
    stabilize.stabilize_video(handheld, tmp_path / "part.mkv", strength=PART, codec="ffv1")
    with av.open(handheld) as source, av.open(tmp_path / "part.mkv") as output:
        pairs = zip(source.decode(video=0), output.decode(video=0), strict=True)
        is_same = [np.array_equal(first.to_ndarray(), second.to_ndarray()) for first, second in pairs]
    assert all(is_same[:16]) and not any(is_same[30:])


@pytest.mark.slow
@pytest.mark.parametrize("name", ["walk", "handheld"])
def test_the_part_is_as_steady_as_in_a_run_on_it_alone(name):
    def shake(motion, path, pairs):
        steps = residual_motion(motion, path).step_after[pairs]
        return rms(frame_shake(steps, path.timeline.interval_s, None).shift)

    whole, alone = motion_of(CLIPS / f"{name}.mp4"), stabilize.analyse(CLIPS / f"{name}.mp4", start=2.5, end=5)
    keyed = stabilize.solve(whole, strength="2:0,2.5:1,5:1,5.5:0")
    assert shake(whole, keyed, slice(75, 149)) < 1.2 * shake(alone, stabilize.solve(alone), slice(None))


@pytest.mark.slow
def test_the_easing_zoom_is_no_failed_lock(handheld, tmp_path):
    report = stabilize.stabilize_video(handheld, tmp_path / "locked.mp4", strength=PART, tripod=True)
    assert not report.warnings
