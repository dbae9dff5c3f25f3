"""From `train` by way of `weights import` and `export` to a run."""

import csv
import json
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from stabilize import Config, solve
from stabilize.cli.boundary import run_process
from stabilize.cli.export import FLOWS, PICTURES
from stabilize.config import with_settings
from stabilize.inspection.path_plot import acceleration_px
from stabilize.storage.motion_file import load_motion
from stabilize.video.probe import probe
from tests.generated import motion_of
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.short_clips import write_small

torch = pytest.importorskip("torch")
RAFT_SMALL = TEST_DATA / "nets" / "raft-small.pth"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    monkeypatch.chdir(tmp_path)
    torch.set_num_threads(1)


@pytest.fixture(scope="module")
def clip(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return write_small("walk", tmp_path_factory.mktemp("clip") / "walk.mp4", 45, (240, 136))


@pytest.fixture
def with_onnx(monkeypatch: pytest.MonkeyPatch) -> None:
    from stabilize.nets.flow.raft import Raft
    from stabilize.nets.frame_network import KINDS

    for package in ("onnx", "onnxruntime"):
        pytest.importorskip(package)
    monkeypatch.setattr("stabilize.nets.onnx_runtime.cores", lambda: 1)  # idle threads would spin
    monkeypatch.setattr("stabilize.nets.export.TRIED_PX", (200, 136))
    # Tracing slows down with the size of the graph, and further iterations or neighbours only repeat its nodes.
    monkeypatch.setattr(Raft.flow, "__defaults__", (3,))
    monkeypatch.setattr("stabilize.nets.flow.pwc_fine.LEVELS", 2)
    monkeypatch.setitem(KINDS, "fusta-small", replace(KINDS["fusta-small"], frames=3))


def run(line: str, *more: object) -> int:
    return run_process([*line.split(), *map(str, more)])


def store(name: str, network) -> None:
    torch.save(network.state_dict(), "any.pth")
    assert run(f"weights import {name} any.pth") == 0


@pytest.mark.exhaustive
def test_a_resumed_training_gives_a_solver_that_steadies(clip: Path, capfd, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("stabilize.training.yu2020.FRAMES", 8)
    training = "train path --net yu2020 -o a.pth --history a.csv --plot a.html --lr 0.03"
    assert run(training, "--steps", 4) == 0
    assert run(training, "--steps", 80) == 4
    capfd.readouterr()
    assert run(training, "--steps", 80, "--resume", "--json") == 0
    rounds = [line["round"] for line in json.loads(capfd.readouterr().out)["log"]]
    assert rounds[:6] == [0, 1, 2, 3, 4, 8] and rounds[-1] == 80
    assert [int(row["round"]) for row in csv.DictReader(Path("a.csv").read_text().splitlines())] == rounds
    assert Path("a.html").read_text().count('class="line"') == 6  # held out, the total and four losses
    assert run("weights import yu2020 a.pth") == 0
    before, after = acceleration_px(solve(motion_of(clip), with_settings(Config(), ["path.solver=yu2020"])))
    assert after < 0.4 * before


@pytest.mark.slow
def test_the_output_stays_inside_the_frame_whatever_xu2018_says(clip: Path) -> None:
    from stabilize.nets.path.xu2018 import Xu2018

    torch.manual_seed(0)
    wild = Xu2018()
    torch.nn.init.constant_(wild.mix, -3)
    store("xu2018", wild)
    path = solve(motion_of(clip), with_settings(Config(), ["path.solver=xu2018"]), video=probe(clip))
    shown = np.array([path.field(frame, time_s).source_px for frame, time_s in enumerate(path.timeline.time_s)])
    assert (shown > -0.51).all() and (shown < (239.51, 135.51)).all() and path.width_share.min() < 0.9


@pytest.mark.parametrize(
    "line, code, said",
    [
        ("train path -o a.pth", 2, "dvs is trained on gyro logs"),
        ("train flow -o a.pth --minutes nan", 2, "above 0"),
        ("train flow -o a.pth --plot a.pth", 2, "different files"),
        ("train path --net yu2020 -o a.pth --init", 3, "is not a checkpoint"),
        ("export gmflow --clip", 2, "choose one of pwc-small"),
        ("export pwc-small --int8 -o", 2, "--clip"),
    ],
)
def test_what_is_wrong_is_said(line: str, code: int, said: str, clip: Path, capfd: pytest.CaptureFixture[str]) -> None:
    assert run(line, clip) == code
    assert said in capfd.readouterr().err and not list(Path().iterdir())


@pytest.mark.usefixtures("with_onnx")
def test_a_file_that_is_no_network_is_named(clip: Path, capfd: pytest.CaptureFixture[str]) -> None:
    Path("my net.ONNX").write_text("<html>")
    assert run("analyse -o a.npz", clip, "--flow", "./my net.ONNX") == 3
    assert "my net.ONNX: cannot be loaded as an ONNX model" in capfd.readouterr().err


@pytest.mark.slow
@pytest.mark.usefixtures("with_onnx")
@pytest.mark.skipif(not RAFT_SMALL.exists(), reason=NO_TEST_DATA)
def test_a_flow_in_int8_finds_the_motion_without_pytorch(clip: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in {"CALIBRATIONS": 3, "COMPARISONS": 1, "COMPARED_PX": (192, 256)}.items():
        monkeypatch.setattr(f"stabilize.cli.export.{name}", value)
    assert run("weights import raft-small", RAFT_SMALL) == run("export raft-small --int8 --clip", clip) == 0
    assert Path("raft-small.onnx").stat().st_size < 0.6 * RAFT_SMALL.stat().st_size
    program = "import sys; sys.modules['torch'] = None; from stabilize.cli import main; main()"
    words = ["analyse", str(clip), "--end", "0.13", "--flow", "raft-small.onnx", "-o", "a.npz"]
    subprocess.run([sys.executable, "-c", program, *words], check=True)
    found = load_motion("a.npz")[0].H_next_prev[:, :2, 2]
    tracked = motion_of(clip).H_next_prev[: len(found), :2, 2]
    assert np.abs(found - tracked).mean() < 0.25 * np.abs(tracked).mean()


@pytest.mark.slow
@pytest.mark.usefixtures("with_onnx")
@pytest.mark.parametrize("name", [name for name in FLOWS + PICTURES if name not in ("raft-small", "rife")])
@pytest.mark.ci_cases("raft", "film", "sttn", "difrint-small")
def test_an_exported_network_says_the_same_at_another_size(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    from stabilize.nets import export
    from stabilize.nets.flow import pwc, pwc_fine, raft
    from stabilize.nets.weights.checkpoints import CHECKPOINTS
    from stabilize.training.frame_tasks import network_factory

    torch.manual_seed(0)
    flows: dict[str, Any] = {"pwc-small": pwc_fine.PwcFine, "pwc": pwc.Pwc, "raft": lambda: raft.Raft(raft.LARGE)}
    made = (flows.get(name) or network_factory(name, None, None, False))()
    for weight in made.parameters():
        if not weight.any():  # a last layer of zeros would hide all others
            torch.nn.init.normal_(weight, std=0.02)
    store(next(entry.name for entry in CHECKPOINTS if entry.network == name), made)
    comparisons, compare = [], export.compare

    def watched(*arguments):
        comparisons.append(compare(*arguments))
        return comparisons[-1]

    monkeypatch.setattr(export, "compare", watched)  # the export tries its file at TRIED_PX
    network = export.exportable(name)
    model = export.to_onnx(network)
    if name == "nafssr":  # its pooling window is wider than this frame
        watched(network, model, [export.pattern(network, (128, 128))])
    assert comparisons and all(one.error < 0.01 for one in comparisons)


def test_export_names_a_missing_package_of_the_networks(cli: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("stabilize.nets.devices.find_spec", lambda name: None if name == "kornia" else name)
    done = cli("export", "sttn")
    assert done.code == 2 and "export needs kornia" in done.err


@pytest.mark.usefixtures("with_onnx")
@pytest.mark.parametrize("onnx_ms", [5, 20])
def test_int8_gets_a_note_only_if_it_is_slower(onnx_ms: int, cli: Any, clip: Path, monkeypatch) -> None:
    from stabilize.cli import export
    from stabilize.nets.export import Comparison

    result = export._Result(b"model", Comparison(0.1, onnx_ms, torch_ms=10), "px")
    monkeypatch.setattr(export, "_export_frames", lambda *_, **__: result)
    done = cli("export", "pwc-small", "--int8", "--clip", clip)
    assert done.code == 0 and ("--int8" in done.err) == (onnx_ms > 10)
