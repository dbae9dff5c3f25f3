"""Networks against what their authors' own programs said of the same pictures, and against known flow."""

import json
import os
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from stabilize.errors import InputError, UsageError
from tests.recordings import NO_TEST_DATA, TEST_DATA

torch = pytest.importorskip("torch")

from stabilize.nets.flow import raft  # noqa: E402
from stabilize.nets.flow.estimator import NETWORKS, FlowEstimator  # noqa: E402
from stabilize.nets.flow.raft import raft_small  # noqa: E402
from stabilize.nets.weights.checkpoints import parts_of  # noqa: E402
from tests.stabilize.nets.formula import weights_by_formula  # noqa: E402
from tests.stabilize.nets.upstream import imported  # noqa: E402

NETS = TEST_DATA / "nets"
TORCHVISION_NAMES = Path(__file__).with_name("torchvision_names.txt")  # of its RAFT: network, tensor, shape
DIFFERENCE_MAX = 1e-3  # of the largest value
DEVICE = os.environ.get("STABILIZE_TEST_DEVICE", "cpu")
needs_vectors = pytest.mark.skipif(not NETS.exists(), reason=NO_TEST_DATA)


@pytest.fixture(autouse=True)
def _one_thread() -> None:
    torch.set_num_threads(1)  # those that wait for others by spinning starve the other tests


@pytest.fixture
def weights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A folder with the published file of the small RAFT."""
    from stabilize.nets.weights import store
    from stabilize.nets.weights.checkpoints import checkpoint

    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path))
    store(checkpoint("raft-small"), NETS / "raft-small.pth", exact=True)


def by_formula(network: str) -> dict[str, Any]:
    return weights_by_formula(json.loads((NETS / "state_dict_shapes.json").read_text())[network])


def pictures() -> list[Any]:
    with np.load(NETS / "vectors.npz") as data:
        return [torch.tensor(data[name]).permute(2, 0, 1)[None].float() for name in ("image1", "image2")]


def assert_same(found: Any, name: str) -> None:
    with np.load(NETS / "vectors.npz") as data:
        expected = data[name]
    assert np.abs(found[0].cpu().numpy() - expected).max() < DIFFERENCE_MAX * np.abs(expected).max()


@needs_vectors
@pytest.mark.parametrize("network, name", [("raft_small", "raft-small"), ("raft_large", "raft-things")])
@pytest.mark.parametrize("iterations", [1, 4])
def test_raft_says_what_the_original_says(network: str, name: str, iterations: int, tmp_path: Path) -> None:
    if DEVICE == "cuda" and not torch.cuda.is_available():
        pytest.skip("PyTorch finds no CUDA device")
    net: Any = imported(name, tmp_path, by_formula(network)).to(torch.device(DEVICE))
    flow = net.flow(*(net.encode(picture.to(DEVICE)) for picture in pictures()), iterations)
    assert_same(flow.cpu(), f"{network}_formula_iters{iterations}")


@needs_vectors
def test_raft_says_the_same_block_by_block(monkeypatch: pytest.MonkeyPatch) -> None:
    """As it compares pictures that are too large to be compared at once."""
    net: Any = raft_small(by_formula("raft_small"))
    monkeypatch.setattr(raft, "BLOCK_VALUES", 1 << 16)
    assert_same(net.flow(*map(net.encode, pictures()), 4), "raft_small_formula_iters4")


@pytest.mark.slow
@needs_vectors
def test_pwc_net_says_what_the_original_says(tmp_path: Path) -> None:
    net = imported("pwc-nvlabs", tmp_path, by_formula("pwc_net"))
    swapped = [picture.flip(1) for picture in pictures()]  # the vectors were made without BGR
    assert_same(net.quarter_flow(*map(net.encode, swapped)), "pwc_net_formula")


@pytest.mark.slow
@needs_vectors
def test_the_published_small_raft_says_what_it_said(weights: None) -> None:
    first, second = (picture[0].permute(1, 2, 0).byte().numpy() for picture in pictures())
    there, _ = FlowEstimator("raft-small")(first, second)
    assert_same([torch.tensor(there).permute(2, 0, 1)], "raft_small_published_iters12")


@pytest.mark.slow
@needs_vectors
def test_a_network_finds_a_shift_there_and_back_in_a_picture_of_any_size(weights: None) -> None:
    wide = pictures()[0][0].permute(1, 2, 0).byte().numpy()
    first, second = wide[4:165, 6:227], wide[2:163, 1:222]  # moves by 5 and 2 px
    there, back = FlowEstimator("raft-small")(first, second)
    assert there.shape == (161, 221, 2)
    inner = np.s_[15:-15, 15:-15]
    np.testing.assert_allclose(np.median(there[inner], axis=(0, 1)), (5, 2), atol=0.1)
    np.testing.assert_allclose(np.median(back[inner], axis=(0, 1)), (-5, -2), atol=0.1)


def test_files_of_torchvision_fit(tmp_path: Path) -> None:
    for network, published in (("raft_small", "raft-small-torchvision"), ("raft_large", "raft-large-torchvision")):
        rows = [line.split() for line in TORCHVISION_NAMES.read_text().splitlines()]
        state = {name: torch.zeros(*map(int, shape.split("x"))) for kind, name, shape in rows if kind == network}
        imported(published, tmp_path, {name: t.squeeze() if "tracked" in name else t for name, t in state.items()})


@needs_vectors
def test_files_of_sniklaus_fit(tmp_path: Path) -> None:
    shapes = json.loads((NETS / "zoo" / "difrint" / "shapes.json").read_text())["DIFNet2"]
    state = {name[4:]: torch.zeros(shape) for name, shape in shapes.items() if name.startswith("pwc.")}
    imported("pwc-sniklaus", tmp_path, state)


@pytest.mark.parametrize("name", NETWORKS)
def test_nothing_runs_without_weights(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path))
    if name not in ("pwc-small", "multigrid"):  # their weights are bundled
        with pytest.raises(UsageError, match=r"stabilize weights (fetch|import)"):
            FlowEstimator(name)
    with pytest.raises(InputError, match="do not match"):
        NETWORKS[name](*({} for _ in parts_of(name)))
