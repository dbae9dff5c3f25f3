"""Checkpoints that are a whole pickled module: their tensors are read, and nothing else happens."""

import io
from pathlib import Path
from typing import Any

import pytest

torch = pytest.importorskip("torch")

from stabilize.nets.weights import load, store  # noqa: E402
from stabilize.nets.weights.checkpoints import checkpoint  # noqa: E402
from stabilize.nets.weights.pickled_module import module_tensors  # noqa: E402
from tests.stabilize.nets.unsafe_pickle import Calling  # noqa: E402


def saved(content: Any, new_format: bool) -> bytes:
    file = io.BytesIO()
    torch.save(content, file, _use_new_zipfile_serialization=new_format)
    return file.getvalue()


@pytest.mark.parametrize("new_format", [True, False])
def test_a_pickled_module_gives_the_tensors_of_its_state(new_format: bool) -> None:
    inner = torch.nn.Sequential(torch.nn.Conv2d(3, 4, 3, bias=False), torch.nn.BatchNorm2d(4))
    module = torch.nn.ModuleDict({"inner": inner, "last": torch.nn.Linear(2, 3)})
    found, expected = module_tensors(saved(module, new_format)), module.state_dict()
    assert found.keys() == expected.keys()
    assert all(torch.equal(found[name], expected[name]) for name in expected)


@pytest.mark.parametrize("whole", [True, False])
def test_a_checkpoint_that_is_published_pickled_is_used_so_or_by_its_tensors(
    whole: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    module = torch.nn.Linear(2, 3)
    (tmp_path / "file.pth").write_bytes(saved(torch.nn.DataParallel(module) if whole else module.state_dict(), True))
    store(checkpoint("ca-udhn"), tmp_path / "file.pth", exact=False)
    assert torch.equal(load("ca-udhn")["weight"], module.weight)


def test_nothing_that_a_file_asks_for_is_called(tmp_path: Path) -> None:
    data = saved(Calling(tmp_path / "made"), True)
    assert module_tensors(data) == {}
    assert not (tmp_path / "made").exists()
    torch.load(io.BytesIO(data), weights_only=False)
    assert (tmp_path / "made").exists()
