"""`--flow` and `export` with a checkpoint file that is not installed."""

import json
import os
from pathlib import Path

import numpy as np
import pytest

from stabilize.nets.weights import BUNDLED_FOLDER, load
from stabilize.nets.weights.checkpoints import BUNDLED
from stabilize.storage.motion_file import load_motion

torch = pytest.importorskip("torch")
pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    monkeypatch.chdir(tmp_path)
    torch.set_num_threads(1)


@pytest.mark.parametrize("file", ["My net.pth", "network-default.pytorch"])
def test_a_checkpoint_gives_the_motion_of_the_same_weights_by_name(cli, clip, file):
    torch.save({"state_dict": load("pwc-small-bundled"), "training": {"network": "pwc-small"}}, file)
    for flow, output in (("pwc-small", "name.npz"), (file, "file.npz")):
        done = cli("analyze", clip, "--end", "0.1", "--flow", flow, "-o", output, "--json")
        assert done.code == 0, done.err
    assert json.loads(done.out)["weights"] == [file] and not Path("weights").exists()
    np.testing.assert_array_equal(load_motion("file.npz")[0].H_next_prev, load_motion("name.npz")[0].H_next_prev)


def test_a_plain_state_dict_is_recognised_by_its_tensors():
    from stabilize.nets.network_file import load_network_file

    networks = ["raft-small", "pwc-small", "multigrid", "film"]
    for entry in (one for one in BUNDLED if one.network in networks):
        assert load_network_file(BUNDLED_FOLDER / entry.origin.file, networks)[0] == entry.network


def test_export_uses_the_weights_of_the_file(cli):
    onnx = pytest.importorskip("onnx")
    pytest.importorskip("onnxruntime")
    bias = torch.linspace(0, 0.1, 32)
    torch.save(load("dvs-bundled") | {"hidden.bias": bias}, "Mine.pth")
    assert json.loads(cli("export", "Mine.pth", "--json").out)["network"] == "dvs"
    tensors = map(onnx.numpy_helper.to_array, onnx.load("Mine.onnx").graph.initializer)
    assert any(np.array_equal(tensor, bias.numpy()) for tensor in tensors) and not Path("weights").exists()


class CreatesFolder:
    def __reduce__(self):
        return os.mkdir, ("executed",)


@pytest.mark.parametrize(
    "content, cause",
    [
        (CreatesFolder, "was not loaded"),
        (lambda: {"weight": torch.zeros(1)}, "fit no network"),
        (lambda: {"training": {"network": "film-own"}}, "checkpoint of film"),
        (lambda: {name: tensor * torch.nan for name, tensor in load("pwc-small-bundled").items()}, "NaN"),
    ],
)
def test_an_unusable_checkpoint_is_refused_with_the_cause(cli, clip, content, cause):
    torch.save(content(), "bad.pth")
    done = cli("analyze", clip, "--flow", "bad.pth", "-o", "motion.npz")
    assert done.code == 3 and "bad.pth" in done.err and cause in done.err
    assert not Path("executed").exists() and not Path("motion.npz").exists()
