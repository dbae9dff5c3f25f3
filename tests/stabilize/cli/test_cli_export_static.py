"""Static ONNX graphs: `export --size` and `--opset`, and the DVS network with its recurrent state."""

import json
from pathlib import Path

import numpy as np
import pytest

from stabilize.cli.boundary import run
from stabilize.errors import InputError
from stabilize.nets.onnx_runtime import ExportedFlow, open_session
from stabilize.nets.weights import load
from stabilize.path.learned.dvs_narrow import BORDER
from tests.stabilize.training.textured_scene import texture

torch = pytest.importorskip("torch")
onnx = pytest.importorskip("onnx")
pytest.importorskip("onnxruntime")

from stabilize.nets.path import dvs  # noqa: E402


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    monkeypatch.chdir(tmp_path)
    torch.set_num_threads(1)


def assert_static(file, opset):
    model = onnx.load(file)
    onnx.checker.check_model(model)
    assert [(one.domain, one.version) for one in model.opset_import] == [("", opset)]
    assert not {"Shape", "If", "Loop"} & {node.op_type for node in model.graph.node}
    for tensor in (*model.graph.input, *model.graph.output):
        assert all(axis.dim_value > 0 for axis in tensor.type.tensor_type.shape.dim)


@pytest.mark.slow
def test_a_static_flow_graph_finds_a_shift_in_frames_that_fit(cli, monkeypatch):
    monkeypatch.setattr("stabilize.nets.flow.pwc_fine.LEVELS", 2)  # further levels only repeat nodes
    done = cli("export", "pwc-small", "--size", "190x100", "--opset", "17", "--json")
    assert done.code == 0, done.err
    assert json.loads(done.out)["size"] == [192, 128]
    assert_static("pwc-small.onnx", 17)
    flow, world = ExportedFlow(Path("pwc-small.onnx")), texture()
    forward, _ = flow(world[:90, 2:102], world[:90, :100])
    assert np.median(forward, axis=(0, 1)) == pytest.approx([2, 0], abs=0.3)
    with pytest.raises(InputError, match="--size 100x150"):
        flow(world[:150, :100], world[:150, :100])


def exported_dvs_steps(cli, sequence):
    """Export DVS and yield its output for each set of inputs, feeding back the state."""
    done = cli("export", "dvs", "--opset", "13")
    assert done.code == 0, done.err
    assert_static("dvs.onnx", 13)
    session = open_session(Path("dvs.onnx").read_bytes(), "dvs")
    hidden = cell = np.zeros(session.get_inputs()[0].shape, np.float32)
    for inputs in sequence:
        feed = {name: value[None].astype(np.float32) for name, value in inputs.items()}
        output, hidden, cell = session.run(None, {"hidden": hidden, "cell": cell, **feed})
        yield output[0]


@pytest.mark.slow
def test_the_bundled_dvs_follows_the_solver_network_over_a_sequence(cli):
    rng, network = np.random.default_rng(0), dvs.NarrowDvs(load("dvs-bundled"))
    shapes = {"poses": (19, 3), "recorded": 19, "velocity": 3, "slopes": (len(BORDER), 3), "used": (9, len(BORDER))}
    sequence = [
        {name: rng.normal(0, spread, shape) for name, shape in shapes.items()} | {"recorded": np.ones(19)}
        for spread in np.geomspace(0.01, 2, 50)
    ]
    expected = [network(*inputs.values()) for inputs in sequence]
    np.testing.assert_allclose(list(exported_dvs_steps(cli, sequence)), expected, atol=2e-5)


@pytest.mark.slow
@pytest.mark.parametrize("features, shapes", [(92, {}), (94, {"shift": 2}), (156, {"flow": (4, 270, 480)})])
def test_the_published_dvs_layout_follows_the_solver_network(cli, features, shapes):
    torch.manual_seed(0)
    state = dvs.RotationNet(features, 16).state_dict()
    encoder = dvs.FlowCode().state_dict() if "flow" in shapes else None
    torch.save({"state_dict": state, "unet": encoder}, "own.pth")
    assert cli("weights", "import", "dvs", "own.pth").code == 0
    rng, network = np.random.default_rng(0), dvs.Dvs(state, encoder)
    sequence = [{name: rng.normal(size=shape) for name, shape in {"poses": 92, **shapes}.items()} for _ in range(3)]
    expected = [network(inputs["poses"], list(inputs.values())[-1].copy) for inputs in sequence]
    np.testing.assert_allclose(list(exported_dvs_steps(cli, sequence)), expected, atol=1e-5)


@pytest.mark.parametrize(
    "line",
    [
        *(f"film --size {size}" for size in ("640", "0x360", "640x4097")),
        *("film --opset 21", "dvs --size 640x360", "dvs --int8"),
    ],
)
def test_an_impossible_graph_is_refused(cli, line):
    done = cli("export", *line.split())
    assert done.code == 2 and line.split()[1] in done.err
    assert not done.out and not list(Path().glob("*.onnx"))


@pytest.mark.slow
def test_an_operator_set_that_is_too_old_gives_an_error_and_no_graph_dump(capfd):
    assert run(["export", "sttn", "--opset", "16", "--json"]) == 2
    printed = capfd.readouterr()
    assert "--opset 16" in printed.err and "%frames" not in printed.out + printed.err
