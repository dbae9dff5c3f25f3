"""Published networks against what their authors' own programs said of the same pictures.

In the test data, nets/zoo has a folder for each: the names and shapes of its tensors, and sample inputs and outputs.
The weights reach each network through `weights import`, from a file in its authors' format.
"""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tests.recordings import NO_TEST_DATA

torch = pytest.importorskip("torch")

from tests.stabilize.nets.formula import weights_by_formula  # noqa: E402
from tests.stabilize.nets.upstream import imported  # noqa: E402
from tests.stabilize.nets.zoo_cases import CASES, PAIR, ROOT, ZOO, Case, pictures  # noqa: E402

DIFFERENCE_MAX = 1e-3  # of the largest value
pytestmark = pytest.mark.skipif(not ZOO.exists(), reason=NO_TEST_DATA)


CHECKPOINT_NAMES = {  # by the name of a case, unless it is that of the folder
    **{f"FlowNet2{part}": f"flownet2-{part.lower()}" for part in ("S", "SD", "C")},
    **{"RFDet": "dut-keypoints", "MotionPro": "dut-propagation", "Smoother": "dut-smoother"},
    **{"EDVR_M_x4": "edvr-x4", "EDVR_M_hrin_predeblur": "edvr-deblur"},
    **{"n_outputs1": "flavr-2x", "n_outputs3": "flavr-4x", "T_4x": "nafssr-t-2x", "S_2x": "nafssr-s-2x"},
    **dict.fromkeys(("v4.25", "v4.25.lite", "v4.26.heavy"), "rife-4.25"),
}
# Files of 650 and 168 MB take seconds, so these import only their names and shapes. Smaller variants share the format.
LARGE_VARIANTS = {"FlowNet2", "n_outputs3"}


@pytest.mark.parametrize(
    "case",
    [pytest.param(case, id=case.name, marks=[pytest.mark.slow] if case.slow else []) for case in CASES],
)
@pytest.mark.ci_cases(
    "FlowNet2",
    "resnet34",
    "DIFNet2",
    "AdaCoFNet",
    "stabNet",
    "EDVR_M_x4",
    "EDVR_M_hrin_predeblur",
    "Net",
    "n_outputs1",
    "v4.25",
    "v4.26.heavy",
)
def test_a_network_takes_all_weights_and_says_what_the_original_says(case: Case, tmp_path: Path) -> None:
    torch.set_num_threads(1)  # those that wait for others by spinning starve the other tests
    shapes = json.loads((ZOO / case.folder / "shapes.json").read_text())[case.name]
    weights = weights_by_formula(shapes, case.gain)
    case.change(weights)
    published = CHECKPOINT_NAMES.get(case.name, case.folder)
    if case.name in LARGE_VARIANTS:
        imported(published, tmp_path, {name: torch.zeros(()).expand(shape) for name, shape in shapes.items()})
        net = case.build(weights)
    else:
        net = imported(published, tmp_path, weights)
    used = {name: tensor for name, tensor in weights.items() if case.unused is None or case.unused not in name}
    assert _contents(net.state_dict()) == _contents(used)
    with np.load(ZOO / case.folder / "vectors.npz") as vectors, torch.inference_mode():
        for name, found in case.answers(net, vectors):
            expected = vectors[name]
            difference = np.abs(np.asarray(found) - expected).max() / np.abs(expected).max()
            assert found.shape == expected.shape and difference < DIFFERENCE_MAX, name


def _contents(weights: Mapping[str, Any]) -> list[tuple[Any, ...]]:
    """Tensors, whatever they are called: each is of other random numbers."""
    return sorted((tuple(tensor.shape), float(tensor.numpy().sum(dtype=np.float64))) for tensor in weights.values())


@pytest.mark.slow
def test_the_two_parts_of_super_slomo_say_what_the_original_says(tmp_path: Path) -> None:
    torch.set_num_threads(1)
    parts = json.loads((ZOO / "superslomo" / "shapes.json").read_text())
    weights = [weights_by_formula(parts[part], lambda name: ROOT) for part in ("state_dictFC", "state_dictAT")]
    for part in weights:
        part["conv3.weight"] *= 4
    net = imported("superslomo", tmp_path, *weights)
    with np.load(ZOO / "superslomo" / "vectors.npz") as vectors, torch.inference_mode():
        first, second = (pictures(vectors[name][None]) / 255 for name in PAIR)
        for time in (0.25, 0.5):
            expected = vectors[f"out_t{time}"]
            found = net(first, second, time).numpy()
            assert np.abs(found - expected).max() < DIFFERENCE_MAX
