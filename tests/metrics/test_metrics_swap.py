"""`metrics` and `score` ask whether their arguments are swapped, in every mode."""

import json

import pytest
from typer.testing import CliRunner

from stabilize.metrics.judging import judge
from stabilize.metrics.swap import SWAPPED_NOTE
from tests.metrics import scenes
from tests.metrics.commandline import app

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("cached_sift")]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    root, at = tmp_path_factory.mktemp("swap"), scenes.shake(1.0)
    for name, shake, zoom in (("shaky_wide", 1, 1), ("steady_tight", 0.1, 0.9), ("steady_wide", 0.1, 1)):
        cameras = (scenes.similarity(*(shake * px for px in at(i / 30)), zoom=zoom) for i in range(36))
        (root / name).mkdir()
        scenes.write(root / name / "a.mkv", map(scenes.small_view, cameras))
    return root


@pytest.mark.parametrize("mode", ["robust", "difrint", "nndvs"])
@pytest.mark.parametrize(
    "out, ref, is_swapped",
    [("shaky_wide", "steady_tight", True), ("shaky_wide", "steady_wide", False), ("steady_tight", "shaky_wide", False)],
)
@pytest.mark.ci_cases("shaky_wide-steady_wide-False-difrint")
def test_only_a_shakier_and_wider_output_is_suspect(out, ref, is_swapped, mode, folder):
    assert (SWAPPED_NOTE in judge(folder / out / "a.mkv", folder / ref / "a.mkv", mode).notes) == is_swapped


@pytest.mark.usefixtures("score_in_process")
def test_each_command_asks_once_for_all_its_modes(folder, tmp_path):
    wide, tight, modes = folder / "shaky_wide", folder / "steady_tight", ["--mode", "robust", "--mode", "DIFRINT"]
    for command in (["metrics", wide / "a.mkv", "--ref", tight / "a.mkv"], ["score", tight, wide, "-o", tmp_path]):
        done = CliRunner().invoke(app(), [*map(str, command), *modes, "--json"])
        assert done.exit_code == 0 and done.stderr.count("swapped?") == 1
        assert [result["mode"] for result in json.loads(done.stdout)] == ["robust", "difrint"]
    assert len(list(tmp_path.glob("*_summary.tex"))) == len(list(tmp_path.glob("finished/*"))) == 2
