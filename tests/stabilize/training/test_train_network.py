"""A Python program trains with one call."""

import warnings
from types import SimpleNamespace

import pytest

torch = pytest.importorskip("torch")

from stabilize.errors import InputError, OutputError, UsageError  # noqa: E402
from stabilize.training.checkpoint_file import read_snapshot  # noqa: E402
from stabilize.training.job import TrainingJob  # noqa: E402
from stabilize.training.recipes import build_task  # noqa: E402
from stabilize.training.run import train_network  # noqa: E402
from stabilize.training.stored_options import options_of, with_stored_options  # noqa: E402


@pytest.fixture(autouse=True)
def _little_data(monkeypatch):
    monkeypatch.setattr("stabilize.training.yu2020.FRAMES", 4)
    for task in ("meshes", "yu2020"):
        monkeypatch.setattr(f"stabilize.training.{task}.HELD_OUT", 2)


@pytest.mark.slow
def test_one_call_trains_saves_and_resumes(tmp_path):
    options = {"output": f"{tmp_path}/a.pth", "history": f"{tmp_path}/a.csv", "loss": {"frequency": 0}}
    steps = []
    task, result = train_network(TrainingJob("yu2020", steps=2, **options), progress=lambda *step: steps.append(step))
    assert steps == [("train", 1, 2), ("train", 2, 2)]
    assert set(result.log[-1].losses) == {"total", "motion", "shake", "crop"}
    torch.testing.assert_close(read_snapshot(tmp_path / "a.pth", task.name).weights, result.weights)
    with pytest.raises(OutputError, match="already exists"):
        train_network(TrainingJob("yu2020", steps=3, **options))
    with pytest.warns(UserWarning, match="had already ended"):
        train_network(TrainingJob("yu2020", steps=2, resume=True, **options))
    assert len((tmp_path / "a.csv").read_text().splitlines()) == 1 + len(result.log)


@pytest.mark.parametrize(
    "net, options, said",
    [
        ("gmflow", {}, "cannot be trained"),
        ("sttn", {}, "needs training data"),
        ("yu2020", {"steps": 0}, "above 0"),
        ("yu2020", {"loss": {"motion": "much"}}, "losses are motion, frequency"),
    ],
)
def test_an_invalid_job_is_refused(net, options, said, tmp_path):
    with pytest.raises(UsageError, match=said):
        train_network(TrainingJob(net, tmp_path / "a.pth", **options))
    assert not list(tmp_path.iterdir())


def first_loss(net):
    return next(iter(build_task(TrainingJob(net, "unused.pth"), print, print, None).weights))


@pytest.mark.slow
def test_resuming_keeps_the_options_that_are_not_repeated(tmp_path):
    name = first_loss("multigrid")
    options = {"loss": {name: 7.0}, "lr": 1e-4, "seed": 3, "steps": 2}
    _, whole = train_network(TrainingJob("multigrid", tmp_path / "whole.pth", **options))

    def interrupt(stage, done, total):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        train_network(TrainingJob("multigrid", tmp_path / "a.pth", **options), progress=interrupt)
    warned = []
    task, resumed = train_network(TrainingJob("multigrid", tmp_path / "a.pth", resume=True), warn=warned.append)
    assert not warned and task.weights[name] == 7 and resumed.log[-1].round == 2
    torch.testing.assert_close(resumed.weights, whole.weights, rtol=0, atol=0)

    again = TrainingJob("multigrid", tmp_path / "a.pth", resume=True, steps=3, loss={name: "2"})
    task, _ = train_network(again, warn=warned.append)
    assert len(warned) == 1 and warned[0].endswith(f"other options than before: loss {name} is 2.0 instead of 7.0")
    assert task.learning_rate == 1e-4


def test_stored_options_restore_the_data_from_any_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    job = TrainingJob("sttn", "a.pth", ["clips"], minutes=5, yuv=True, channels=16, features="vgg.pth")
    stored = options_of(job, SimpleNamespace(weights={"census": 0.5}, learning_rate=0.01))
    monkeypatch.chdir(tmp_path.parent)
    resumed = with_stored_options(TrainingJob("sttn", "a.pth", steps=9), stored, pytest.fail)
    assert (resumed.data, resumed.features) == ((tmp_path.resolve() / "clips",), tmp_path.resolve() / "vgg.pth")
    assert (resumed.yuv, resumed.channels, resumed.loss, resumed.lr) == (True, 16, {"census": 0.5}, 0.01)
    assert (resumed.steps, resumed.minutes) == (9, None)
    with pytest.raises(InputError, match="options are damaged"):
        with_stored_options(job, stored | {"seed": "none"}, pytest.fail)
    with pytest.warns(UserWarning, match="without its training options"):
        assert with_stored_options(job, {}, warnings.warn) == job
