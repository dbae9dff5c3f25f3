"""`--track-region` and `--ignore` choose the layer whose motion is measured."""

import json

import numpy as np
import pytest
from typer.testing import CliRunner

from stabilize.metrics.errors import UsageError
from stabilize.metrics.robust.common_motion import fit_common_motion
from stabilize.metrics.robust.layers import SUPPORT_MIN, competing_ranges
from stabilize.metrics.robust.selection import select
from tests.metrics import scenes
from tests.metrics.commandline import app


@pytest.mark.slow
def test_a_smooth_pan_is_measured_beside_a_larger_jerking_object(tmp_path):
    def frame(index):
        train, scene = (scenes.view(scenes.similarity(dx)) for dx in (500 - 4 * index + 2 * (index % 2), index))
        return np.hstack([train[:, :252], scene[:, 252:]])

    clip = str(scenes.write(tmp_path / "a.mkv", map(frame, range(6))))

    def jerk(*words):
        return json.loads(CliRunner().invoke(app(), ["metrics", clip, "--json", *words]).stdout)["scores"]["worst_jerk"]

    assert jerk()["value"] > 0.8
    assert jerk("--track-region", "80%,0,20%,100%")["value"] < 0.1
    compared = jerk("--ref", clip, "--ignore", "0,0,99,192;99,0,99,192", "--ignore", "198,0,58,192")
    assert max(compared["value"], compared["input"]) < 0.1


@pytest.mark.parametrize("text", ["1,2,3", "mask.png", "0,0,0,9", "0,0,0.5,0.5", "320,0,9,9", "0,0,100%,100%"])
def test_an_unusable_region_is_refused(text):
    with pytest.raises(UsageError, match="--ignore"):
        select((), [text], (320, 192))


@pytest.mark.slow
def test_a_passing_object_gives_a_warning_until_it_is_ignored(tmp_path):
    def frame(index):
        train, scene = (scenes.view(scenes.similarity(dx)) for dx in (500 - 6 * index, index))
        return np.vstack([scene[:35], train[35:157], scene[157:]])

    clip = str(scenes.write(tmp_path / "a.mkv", map(frame, range(24))))
    warned, selected = (
        CliRunner().invoke(app(), ["metrics", clip, *words]) for words in ([], ["--ignore=0,35,320,122"])
    )
    assert "--track-region" in warned.stderr and "--ignore" in warned.stderr
    assert selected.exit_code == 0 and "--track-region" not in selected.stderr


@pytest.mark.slow
@pytest.mark.parametrize(("passes", "top", "bottom"), [(True, 35, 157), (True, 75, 192), (False, 35, 157)])
@pytest.mark.ci_cases("True-35-157", "False-35-157")
def test_the_scene_is_measured_around_a_train_and_inside_a_rattling_window(tmp_path, passes, top, bottom):
    def frame(index):
        jolt = 3 * (index % 2)
        shifts = (500 - 12 * index + jolt, index) if passes else (500 + index, index + 2 * jolt)
        inner, outer = (scenes.view(scenes.similarity(dx)) for dx in shifts)
        return np.vstack([outer[:top], inner[top:bottom], outer[bottom:]])

    clip = str(scenes.write(tmp_path / "a.mkv", map(frame, range(24))))
    scores = json.loads(CliRunner().invoke(app(), ["metrics", clip, "--json"]).stdout)["scores"]
    assert scores["worst_jerk"]["value"] < 0.3  # 1.9 or more for the other layer


def test_neither_parallax_nor_an_object_that_is_not_followed_competes():
    points = np.random.default_rng(0).uniform((-320, -180), (320, 180), (250, 2)).astype(np.float32)
    inverse_depth = np.abs(points / (320, 180)).max(axis=1, keepdims=True)  # of the walls of a corridor

    def competes(flow):
        tracks = np.column_stack([np.add(points, (320, 180)), np.add(flow, (1, 0)), np.ones(len(points))])
        return fit_common_motion(np.arange(2) / 30, tracks[None], np.zeros(1, bool), (640, 360)).support < SUPPORT_MIN

    assert not competes(0.04 * inverse_depth * points)
    assert not competes((np.abs(points[:, 1:]) < 60) * (8, 0))
    assert competes((np.abs(points[:, 1:]) < 130) * (8, 0))


@pytest.mark.parametrize("fps", [10, 60])
def test_only_a_lasting_competition_is_reported_with_its_times(fps):
    t_s = np.arange(10 * fps + 1) / fps
    competes = ((t_s >= 2) & (t_s < 4)) | ((t_s >= 7) & (t_s < 7.3))
    assert competing_ranges(t_s, competes[:-1]) == [(2, 4)]
