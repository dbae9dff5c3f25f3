"""The weights that ship with the package: their size, their precedence, and their name in the summary."""

import json

import pytest

from pretraining.recipes import RECIPES
from stabilize import Config, find_jobs
from stabilize.cli.boundary import run_process
from stabilize.config import with_settings
from stabilize.nets import weights
from stabilize.nets.weights.checkpoints import BUNDLED
from stabilize.path.solvers import ignored_settings
from stabilize.settings import PathConfig
from tests.short_clips import write_small


@pytest.fixture(autouse=True)
def _empty_store(tmp_path, monkeypatch):
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    monkeypatch.chdir(tmp_path)


def test_every_bundled_file_has_a_recipe_and_all_fit_in_6_mb():
    files = set(weights.BUNDLED_FOLDER.iterdir())
    assert files == {weights.find(entry) for entry in BUNDLED}
    assert {file.stem for file in files} == {*RECIPES, "dvs"}  # `pretraining.online` trains that one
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


def test_a_missing_own_checkpoint_points_to_the_bundled_one(capfd):
    assert run_process(["weights", "path", "ovs"]) == 2
    assert "ovs-bundled comes with the package" in capfd.readouterr().err


def test_a_batch_key_changes_with_the_weights_in_use(tmp_path):
    clip = write_small("walk", tmp_path / "in.mp4", 1, (64, 36))
    configs = Config(), with_settings(Config(), ["path.solver=yu2020"])
    jobs = [find_jobs([clip], tmp_path / "out", config)[0] for config in configs]
    before = [job.key() for job in jobs]
    (weights.make_folder() / "yu2020.pth").write_bytes(b"other weights")
    assert [job.key() == key for job, key in zip(jobs, before, strict=True)] == [True, False]


@pytest.mark.parametrize(
    "solver, ignored", [("yu2020", "ignores --tripod:"), ("dvs", "ignores --tripod and --horizon:"), ("rotation", None)]
)
def test_a_learned_solver_warns_of_the_settings_that_it_ignores(solver, ignored):
    assert ignored_settings(PathConfig(solver=solver)) == ()
    warned = ignored_settings(PathConfig(solver=solver, tripod=True, horizon_deg=None if solver == "yu2020" else 0))
    assert ignored in warned[0] if ignored else not warned


@pytest.mark.slow
def test_fine_tuning_starts_from_a_name_and_resumes_without_the_network(capfd):
    pytest.importorskip("torch")
    start = ["--net", "yu2020", "--init", "yu2020-bundled"]
    assert run_process(["train", "path", *start, "-o", "a.pth", "--steps", "1", "-q"]) == 0
    capfd.readouterr()
    assert run_process(["train", "path", "-o", "a.pth", "--resume", "--steps", "2", "--json"]) == 0
    result = json.loads(capfd.readouterr().out)
    assert result["network"] == "yu2020" and result["log"][-1]["round"] == 2
    assert result["log"][0]["held_out"] < 0.5  # 1 when untrained
