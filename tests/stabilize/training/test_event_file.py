"""TensorBoard reads the log of a training run, with each step once."""

import sys

import pytest

torch = pytest.importorskip("torch")
event_accumulator = pytest.importorskip("tensorboard.backend.event_processing.event_accumulator")

from stabilize.cli.boundary import run  # noqa: E402
from stabilize.training.checkpoint_file import read_history  # noqa: E402
from stabilize.training.task import Task  # noqa: E402

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _small_task(monkeypatch, tmp_path):
    def error(network, batch):
        return network(batch[0]).square().mean()

    batch = (torch.ones(1),)
    task = Task(
        name="dvs",
        network=lambda: torch.nn.Linear(1, 1),
        batch=lambda _: batch,
        losses=lambda *given: {"square": error(*given)},
        weights={"square": 2.0},
        held_out=(batch,),
        val_metric=error,
        val_metric_name="error",
        psnr_peak=255,
    )
    monkeypatch.setattr("stabilize.training.recipes.build_task", lambda *_: task)
    monkeypatch.chdir(tmp_path)


def train(options):
    return run(f"train path -q {options}".split())


def assert_shows_log_of(checkpoint, folder):
    events, log = event_accumulator.EventAccumulator(folder).Reload(), read_history(checkpoint)[1]
    assert [event.step for event in events.Scalars("validation/PSNR, dB")] == [entry.round for entry in log]
    expected = {f"loss/{name}": [entry.losses[name] for entry in log[1:]] for name in ("total", "square")}
    expected["validation/error"] = [entry.held_out for entry in log]
    for tag, values in expected.items():
        assert [event.value for event in events.Scalars(tag)] == pytest.approx(values)


def test_resuming_completes_the_file_that_tensorboard_has_open(tmp_path):
    assert train("-o a.pth --steps 2 --tensorboard runs/a") == 0
    [file] = (tmp_path / "runs/a").iterdir()
    file.write_bytes(file.read_bytes()[:-9])  # as if training had been killed while writing
    with file.open("rb") as opened:
        assert train("-o a.pth --steps 3 --resume") == 0
        assert train("-o a.pth --steps 5 --resume --tensorboard runs/a") == 0
        assert opened.read() == file.read_bytes()
    assert_shows_log_of(tmp_path / "a.pth", "runs/a")


def test_the_log_of_another_run_is_replaced_only_on_request(tmp_path):
    assert train("-o a.pth --steps 4 --tensorboard logs") == 0
    assert train("-o b.pth --steps 1 --tensorboard logs") == 4
    assert train("-o b.pth --steps 1 --seed 1") == 0
    assert train("-o b.pth --steps 2 --resume --tensorboard logs") == 4
    assert_shows_log_of(tmp_path / "a.pth", "logs")
    assert train("-o b.pth --steps 2 --resume --tensorboard logs --overwrite") == 0
    assert_shows_log_of(tmp_path / "b.pth", "logs")


def test_a_bad_folder_or_a_missing_package_is_reported_before_any_work(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("stabilize.training.recipes.build_task", lambda *_: pytest.fail("training has started"))
    (tmp_path / "file").touch()
    assert train("-o a.pth --tensorboard file") == 4
    assert train("-o a.pth --tensorboard a.pth") == 2
    capsys.readouterr()
    monkeypatch.setitem(sys.modules, "tensorboard", None)
    assert train("-o a.pth --tensorboard logs") == 2
    assert "install tensorboard" in capsys.readouterr().err
    assert [file.name for file in tmp_path.iterdir()] == ["file"]
