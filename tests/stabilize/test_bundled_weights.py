"""The weights that ship with the package: their size, their precedence, and their name in the summary."""

import json

import pytest

from pretraining.recipes import RECIPES
from stabilize.cli.boundary import run_process
from stabilize.nets import weights
from stabilize.nets.weights.checkpoints import BUNDLED
from tests.short_clips import write_small


@pytest.fixture(autouse=True)
def _empty_store(tmp_path, monkeypatch):
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    monkeypatch.chdir(tmp_path)


def test_every_bundled_file_has_a_recipe_and_all_fit_in_6_mb():
    files = set(weights.BUNDLED_FOLDER.iterdir())
    assert files == {weights.find(entry) for entry in BUNDLED}
    assert {file.stem for file in files} == set(RECIPES)
    assert sum(file.stat().st_size for file in files) < 6e6


def test_bundled_weights_cannot_be_replaced(capfd):
    file = weights.path_of("film-bundled")
    before = file.read_bytes()
    assert run_process(["weights", "import", "film-bundled", str(weights.path_of("sttn-bundled"))]) == 2
    assert "film-own" in capfd.readouterr().err
    assert file.read_bytes() == before and not weights.folder().exists()


@pytest.mark.slow
def test_imported_weights_take_precedence_and_each_stage_names_its_own(tmp_path, capfd):
    pytest.importorskip("torch")
    write_small("walk", tmp_path / "in.mp4", 4, (128, 72))

    def named(line):
        capfd.readouterr()
        assert run_process([*line.split(), "--json", "--overwrite"]) == 0
        return json.loads(capfd.readouterr().out)["weights"]

    assert named("analyse in.mp4 -o motion.npz --flow pwc-small") == ["pwc-small-bundled"]
    assert run_process(["weights", "import", "pwc-small", str(weights.path_of("pwc-small-bundled"))]) == 0
    assert named("run in.mp4 --flow pwc-small --solver yu2020") == ["pwc-small", "yu2020-bundled"]
    assert named("solve motion.npz -o path.npz --video in.mp4 --solver yu2020") == ["yu2020-bundled"]
    assert named("render in.mp4 --path path.npz --restore sttn") == ["sttn-bundled"]
    assert named("run in.mp4") == []
