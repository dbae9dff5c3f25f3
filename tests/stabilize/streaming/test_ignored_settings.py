"""The functions that yield arrays ignore, with a warning, the settings that they cannot follow."""

import json

import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from tests.released.saved import SAVED
from tests.short_clips import small_pictures, write_small

FOLDER = SAVED / "5eb91fd"
IGNORED_LIVE = [
    "path.solver=rotation",
    "path.max_fill=0.1",
    "path.lens_correction=1",
    "path.horizon_deg=0",
    "render.deblur=true",
    "render.restore=sttn",
    "render.fill_net=ovs",
    "render.no_enlarge=true",
    "render.slow=2",
    "render.speed=2",
    "render.fps=60",
    "render.hyperlapse=2",
    "render.variable_rate=true",
]


def kinds(warned):
    assert {warning.filename for warning in warned} == {__file__}
    return [warning.message.args[0].kind for warning in warned]


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "settings", [*([one] for one in IGNORED_LIVE), ["render.slow=2", "path.horizon_deg=0"]], ids=str
)
@pytest.mark.ci_cases("['path.max_fill=0.1']", "['render.deblur=true']", "['render.slow=2', 'path.horizon_deg=0']")
def test_live_warns_of_a_setting_that_it_cannot_follow_and_ignores_it(settings):
    frames, plain = list(small_pictures("walk", 3, (96, 54))), with_settings(Config(), ["path.max_crop=0.1"])
    config = with_settings(plain, settings)
    with pytest.warns(UserWarning) as warned:
        result = list(stabilize.live(frames, config))
        assert len(list(stabilize.stabilize_frames(frames, config))) == 3
    assert kinds(warned) == ["ignored_setting"] * 2 * len(settings)
    assert all(setting.partition("=")[0] in str([one.message for one in warned]) for setting in settings)
    np.testing.assert_array_equal(result, list(stabilize.live(frames, plain)))


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["render.between=rife", "render.fill_net=ovs"])
def test_stabilize_frames_warns_of_a_network_that_has_nothing_to_do_and_ignores_it(setting):
    clip, plain = FOLDER / "small.mp4", with_settings(Config(), ["part.end_s=0.1"])
    with pytest.warns(UserWarning) as warned:
        result = [image for _, image in stabilize.stabilize_frames(clip, with_settings(plain, [setting]))]
    assert kinds(warned) == ["ignored_setting"]
    np.testing.assert_array_equal(result, [image for _, image in stabilize.stabilize_frames(clip, plain)])


@pytest.mark.slow
@pytest.mark.parametrize("is_moving", [False, True])
def test_a_list_of_frames_is_unchanged_without_any_crop(is_moving):
    frames, config = list(small_pictures("walk", 10, (160, 90))), with_settings(Config(), ["path.max_crop=0"])
    frames = frames if is_moving else frames[:1] * 10
    np.testing.assert_array_equal([image for _, image in stabilize.stabilize_frames(frames, config)], frames)
    assert stabilize.stabilize_array(frames, config=config).report.crop_kept == pytest.approx(1, abs=1e-9)


@pytest.mark.slow
@pytest.mark.parametrize(("smoothness", "warnings"), [("60", 1), ("8", 0), ("[[0,0.05],[1,20]]", 2)])
def test_a_smoothing_time_beyond_the_online_solvers_range_is_named(smoothness, warnings, tmp_path, capfd, recwarn):
    clip = write_small("walk", tmp_path / "clip.mp4", 4, (96, 54))
    setting = f"path.smoothness_s={smoothness}"
    for command in (["live"], ["run", "--solver", "online"]):
        words = [str(clip), "-o", str(tmp_path / "out.mkv"), "-y", "--set", setting, "--json"]
        assert run([*command, *words]) == 0
        notes = json.loads(capfd.readouterr().out)["notes"]
        assert [note["kind"] for note in notes].count("ignored_setting") == warnings
    recwarn.clear()
    stabilize.LiveStabilizer(with_settings(Config(), [setting]))
    assert [warning.message.args[0].kind for warning in recwarn] == ["ignored_setting"] * warnings
