"""Each suggestion appears with its evidence, and only if the run could follow it."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize import analyse
from stabilize.cli.summary import show_path
from stabilize.config import Config, with_settings
from stabilize.core import MATCH_PARTS
from stabilize.pipeline.route import solve_motion
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.stabilize.path.jittering_camera import FRAMES, PX, SHIFT, motion_of

CELLS = (FRAMES - 1, *MATCH_PARTS, 2)
JITTER = np.random.default_rng(1).normal(0, 0.4 * PX, CELLS).astype(np.float16)
SWAY = SHIFT + np.outer(np.diff(0.2 * np.sin(np.arange(FRAMES) / 8)), (0, 1))
EVEN_CONTRAST = np.full(FRAMES - 1, 0.2, np.float32)


def flicker(shift, blurred=6):
    """The sharpness of each frame: 10, or `blurred` where the camera is faster than just before and after."""
    speed = np.convolve(np.linalg.norm(shift, axis=1), (0.5, 0.5))
    return np.where(speed > np.convolve(speed, np.full(5, 0.2), "same"), blurred, 10).astype(np.float32)


def soft_every(frames):
    """The sharpness of each frame: 10, and 7 once in so many frames, whatever the camera does."""
    return np.where(np.arange(FRAMES) % frames == 2, 7, 10).astype(np.float32)


def kinds(motion, *settings):
    notes = solve_motion(motion, with_settings(Config(), settings)).evidence.notes
    return [note.kind for note in notes if note.severity == "note"]


def parallax(hz=2, direction=(0, 1)):
    """A mesh whose lower half oscillates by 3 px against the upper one."""
    mesh = np.zeros_like(motion_of().mesh)
    velocity = np.diff(3 * PX * np.sin(2 * np.pi * hz * np.arange(FRAMES) / 30))
    mesh[:, 5:] = velocity[:, None, None, None] * direction
    return mesh


@pytest.mark.slow
def test_bob_suggests_high_quality_and_tracking_noise_or_vibration_does_not():
    assert kinds(motion_of(mesh=parallax())) == ["near_objects_bob"]
    noise = np.random.default_rng(2).normal(0, PX, parallax().shape).astype(np.float16)
    for mesh in (parallax() / 4, parallax(hz=5), parallax(direction=(1, 0.7)), noise):
        assert kinds(motion_of(mesh=mesh)) == []
    assert kinds(motion_of(match_residual=JITTER)) == []
    assert kinds(motion_of(0 * SHIFT, match_residual=JITTER)) == []  # leaves before a tripod


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["path.solver=online", "fuse.wobble_limit=0"])
def test_high_quality_is_not_suggested_where_it_would_be_refused(setting):
    assert kinds(motion_of(mesh=parallax()), setting) == []


@pytest.mark.slow
def test_flickering_sharpness_suggests_deblurring_and_a_change_of_focus_does_not():
    assert kinds(motion_of(sharpness=flicker(SHIFT))) == ["sharpness_flickers"]
    assert kinds(motion_of(sharpness=flicker(SHIFT)), "render.deblur=true") == []
    assert kinds(motion_of(sharpness=np.geomspace(10, 1, FRAMES, dtype=np.float32))) == []


@pytest.mark.slow
def test_a_pulse_is_reported_with_its_fraction_even_if_the_camera_has_removed_the_motion_that_caused_it():
    motion = motion_of(sharpness=soft_every(5), contrast=EVEN_CONTRAST)
    (note,) = (one for one in solve_motion(motion, Config()).evidence.notes if "--deblur" in one)
    assert "20 %" in note
    assert kinds(replace(motion, sharpness=soft_every(5) + 20)) == []  # as little as a codec's predicted frames lose
    assert kinds(replace(motion, sharpness=soft_every(20))) == []


@pytest.mark.slow
def test_an_old_motion_without_contrast_has_a_pulse_only_if_it_follows_the_speed():
    """Otherwise the light may be flashing."""
    assert kinds(motion_of(sharpness=soft_every(5), contrast=None)) == []
    assert kinds(motion_of(sharpness=flicker(SHIFT), contrast=None)) == ["sharpness_flickers"]


@pytest.mark.slow
def test_flashing_light_is_no_pulse():
    sharpness = flicker(SHIFT)
    assert kinds(motion_of(sharpness=sharpness, contrast=sharpness[1:] / 50)) == []
    assert kinds(motion_of(sharpness=sharpness, contrast=EVEN_CONTRAST)) == ["sharpness_flickers"]


@pytest.mark.slow
def test_streaks_that_add_gradients_get_no_suggestion():
    assert kinds(motion_of(sharpness=flicker(SHIFT, blurred=16), match_residual=JITTER)) == []


@pytest.mark.slow
def test_a_binding_crop_limit_suggests_the_full_frame_which_is_steadier():
    assert kinds(motion_of(SWAY)) == ["crop_limit_binds"]
    assert kinds(motion_of(SWAY), "path.solver=online") == []
    cropped, filled = (
        solve_motion(motion_of(SWAY), with_settings(Config(), settings)).evidence
        for settings in ([], ["path.border=fill"])
    )
    assert filled.shake_after.shift_percent < 0.75 * cropped.shake_after.shift_percent and not filled.notes


@pytest.mark.slow
@pytest.mark.skipif(not (TEST_DATA / "clips/slowrot.mp4").exists(), reason=NO_TEST_DATA)
@pytest.mark.parametrize(("max_borrow", "suffices"), [(0, True), (0.04, False)])
def test_less_crop_is_offered_where_more_does_not_pay(max_borrow, suffices):
    motion, borrowing = analyse(TEST_DATA / "clips/slowrot.mp4", end=8), f"path.max_borrow={max_borrow}"
    assert ("smaller_crop_suffices" in kinds(motion, borrowing)) == suffices
    assert "crop_limit_binds" not in kinds(motion, borrowing)
    smaller, usual = (
        solve_motion(motion, with_settings(Config(), [f"path.max_crop={limit}", borrowing])).evidence
        for limit in (0.1, 0.2)
    )
    assert (smaller.shake_after.shift_percent < 1.05 * usual.shake_after.shift_percent) == suffices
    assert smaller.crop_kept > usual.crop_kept + 0.1


@pytest.mark.slow
def test_one_object_in_an_empty_frame_suggests_a_subject():
    residual = np.full(CELLS, np.nan, np.float16)
    residual[:, 2:4, 3:5] = 0
    little = np.full(FRAMES - 1, 0.05, np.float32)
    assert kinds(motion_of(match_residual=residual, texture=little, coverage=little)) == ["single_object"]
    residual[:, -1] = 0  # the ground below it
    assert kinds(motion_of(match_residual=residual, texture=little, coverage=little)) == []


@pytest.mark.slow
def test_at_most_two_options_are_suggested():
    everything = motion_of(2 * SHIFT + SWAY, mesh=parallax(), sharpness=flicker(2 * SHIFT + SWAY))
    assert kinds(everything) == ["crop_limit_binds", "sharpness_flickers"]
    assert kinds(replace(everything, sharpness=np.ones(FRAMES, np.float32))) == ["crop_limit_binds", "near_objects_bob"]


@pytest.mark.slow
@pytest.mark.parametrize("quiet", [False, True])
def test_an_option_is_suggested_once_and_not_when_quiet(quiet, capsys, tmp_path):
    show_path(solve_motion(motion_of(SWAY), Config()), tmp_path / "in", tmp_path / "out", quiet, as_json=False)
    assert "".join(capsys.readouterr()).count("--max-crop") == (not quiet)
