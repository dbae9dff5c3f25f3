"""From pictures to weights, and from these to a video."""

import json
from pathlib import Path
from typing import Any

import cv2
import pytest

from tests.stabilize.training.textured_scene import texture

torch = pytest.importorskip("torch")


@pytest.fixture(autouse=True)
def _sets(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The folders `reds` and `pairs`, in the current one."""
    torch.set_num_threads(1)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    monkeypatch.setattr("stabilize.nets.weights.locations.BUNDLED_FOLDER", tmp_path / "nothing bundled")
    for constant in ("MEMORY_PROBE_PX", "TIME_PROBE_PX"):  # of the frames on which a forecast tries a network
        monkeypatch.setattr(f"stabilize.nets.frame_network.{constant}", 32)
    world = texture()
    for top in (0, 100):
        names = [*(f"reds/train_sharp/{top}/{i}.png" for i in range(5)), *(f"pairs/{top}_{eye}.png" for eye in "LR")]
        for left, name in enumerate(names):
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            cv2.imwrite(name, world[top : top + 100, left : left + 100])


@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    [
        "fill reds --pixel-shuffle --channels 8 --patch-size 32",
        "fill reds --net fusta-small --loss census=1",
        "fill reds --net difrint-small --yuv --patch-size 32",
        "interpolation reds --loss laplacian=1",
        "restore reds --yuv --no-pixel-shuffle",
        "restore pairs --net nafssr",
    ],
)
@pytest.mark.ci_cases(
    "fill reds --pixel-shuffle --channels 8 --patch-size 32",
    "fill reds --net difrint-small --yuv --patch-size 32",
    "interpolation reds --loss laplacian=1",
    "restore reds --yuv --no-pixel-shuffle",
    "restore pairs --net nafssr",
)
def test_what_is_trained_runs_and_teaches(words: str, cli: Any, clip: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("stabilize.training.frame_tasks.HELD_OUT_BATCHES", 1)
    monkeypatch.setattr("stabilize.cli.forecast.LONG_S", 0)
    short = ["train", *words.split(), "--steps", "1", "--batch-size", "2"]
    done = cli(*short, "-o", "own.pth")
    assert done.code == 0, done.err
    store, run = (part.split() for part in done.err.split("to use it: stabilize ")[1].split(", then stabilize "))
    use = [*run, clip, "-o", "out.mp4", "--end", "0.2"]
    refused = cli(*use)
    assert refused.code == 2 and "stabilize weights" in refused.err
    assert cli(*store).code == 0
    done = cli(*use)
    assert done.code == 0 and f"the network {run[-1]} will take about" in done.err, done.err
    assert (done.out + done.err).count("is deprecated") == run[-1].endswith("-small")
    taught = cli(*short, "-o", "student.pth", "--teacher", run[-1], "--json", "--bf16")
    assert 0 < json.loads(taught.out)["log"][-1]["losses"]["distillation"] < 0.1


@pytest.mark.slow
def test_resuming_accepts_a_default_value_and_a_new_teacher(cli: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("stabilize.training.frame_tasks.HELD_OUT_BATCHES", 1)
    train, small = ["train", "restore", "-o", "own.pth"], ["--channels", "8", "--patch-size", "32"]
    assert cli(*train, "reds", *small, "--steps", "1", "--batch-size", "2", "--seed", "5").code == 0
    assert cli("weights", "import", "sttn", "own.pth").code == 0
    done = cli(*train, "--resume", "--steps", "2", "--batch-size", "4", "--teacher", "sttn", "--json")
    assert "batch size is 4 instead of 2" in done.err and "seed" not in done.err
    assert "distillation" in json.loads(done.out)["log"][-1]["losses"]
    wider = cli("train", "restore", "reds", "-o", "wider.pth", "--init", "own.pth")
    assert wider.code == 3 and "own.pth: the weights are not for" in wider.err and "--channels" in wider.err


@pytest.mark.slow
@pytest.mark.parametrize("name", ["difrint", "fusta", "edvr", "flavr"])
@pytest.mark.ci_cases("edvr")
def test_a_network_of_the_published_shape_is_foretold(name: str, cli: Any) -> None:
    from benchmarks.networks.architectures import PUBLISHED
    from stabilize.nets.flow.raft import LARGE, Raft
    from stabilize.nets.weights.checkpoints import CHECKPOINTS, parts_of
    from stabilize.rendering.network_costs import network_costs
    from stabilize.settings import RenderConfig

    for part in parts_of(name):
        torch.save((Raft(LARGE) if part == "raft" else PUBLISHED[part]()).state_dict(), "random.pth")
        cli("weights", "import", next(one.name for one in CHECKPOINTS if one.network == part), "random.pth")
    settings: Any = {"slow": 2, {"edvr": "restore", "flavr": "between"}.get(name, "fill_net"): name}
    cost = network_costs(RenderConfig(device="cpu", **settings), (3840, 2160), 2)[name]
    assert cost.seconds > 0 and (name == "fusta" or cost.memory_bytes < 3.5e9)
    assert cost.tiles > 4 or "fill_net" in settings  # these see frames of 640 px


@pytest.mark.parametrize(
    "words, said",
    [
        ("fill reds --net film", "trains ovs"),
        ("fill pairs", "--net nafssr"),
        ("restore reds --net nafssr", "stereo pairs"),
        ("restore reds --loss gram=1", "--features FILE"),
        ("restore reds --loss distillation=1", "--teacher NAME"),
        ("restore reds --teacher rife", "edvr, sttn"),
        ("interpolation reds --teacher rife", "weights fetch rife"),
        ("interpolation reds --patch-size 96", "multiple of 64"),
        ("fill reds --net fusta-small --pixel-shuffle", "fixed upsampling"),
    ],
)
def test_what_cannot_work_is_refused(words: str, said: str, cli: Any) -> None:
    done = cli("train", *words.split(), "-o", "own.pth")
    assert done.code == 2 and said in done.err and not Path("own.pth").exists()


@pytest.mark.slow
def test_training_shows_the_logged_loss_and_psnr(cli: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("stabilize.training.frame_tasks.HELD_OUT_BATCHES", 1)
    train = ["train", "interpolation", "reds", "--steps", "2", "--batch-size", "1", "--patch-size", "64"]
    shown, logged = cli(*train, "-o", "a.pth"), cli(*train, "-o", "b.pth", "--json")
    log = json.loads(logged.out)["log"]
    assert len(log) == 3 and not logged.err
    for entry in log[1:]:
        assert 10 ** (-entry["psnr_db"] / 10) == pytest.approx((entry["held_out"] / 255) ** 2)
        assert f"{entry['losses']['total']:.4g}" in shown.err and f"{entry['psnr_db']:.2f} dB" in shown.err
