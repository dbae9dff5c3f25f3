"""`weights import` installs what its network can use, and refuses anything else without replacing a file.

The conformance tests import a file in its authors' format for each network that they cover; the others are here.
"""

import argparse
import datetime
import os
import sys
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

torch = pytest.importorskip("torch")

from stabilize.errors import InputError, UsageError  # noqa: E402
from stabilize.nets import weights  # noqa: E402
from stabilize.nets.flow.gmflow import GmFlow  # noqa: E402
from stabilize.nets.flow.raft import LARGE, SMALL, Raft  # noqa: E402
from stabilize.nets.interpolation.film import Film  # noqa: E402
from stabilize.nets.validation import check_content  # noqa: E402
from stabilize.nets.weights import download  # noqa: E402
from stabilize.nets.weights.checkpoints import BUNDLED, CHECKPOINTS, Address, Trained, checkpoint  # noqa: E402
from stabilize.nets.weights.file_format import UnreadableError  # noqa: E402
from stabilize.nets.weights.importing import import_file  # noqa: E402
from tests.stabilize.nets import upstream  # noqa: E402
from tests.stabilize.nets.unsafe_pickle import Calling  # noqa: E402
from tests.stabilize.nets.weights.weights_server import serving  # noqa: E402

NAME = "raft-small"
FIRST = "fnet.conv1.weight"


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    torch.set_num_threads(1)
    return tmp_path / "weights"


@pytest.fixture(scope="module")
def state() -> dict[str, Any]:
    return Raft(SMALL).state_dict()


def saved(content: Any, folder: Path) -> Path:
    torch.save(content, folder / "given.pth")
    return folder / "given.pth"


def test_every_published_checkpoint_has_a_format_and_every_network_a_builder() -> None:
    published = {entry.name for entry in CHECKPOINTS if not isinstance(entry.origin, Trained)}
    assert published - {"people"} == set(upstream.FORMATS)
    for entry in {entry.network: entry for entry in CHECKPOINTS if entry.name != "people"}.values():
        with pytest.raises(UnreadableError, match="is missing"):
            check_content(entry, {"other": torch.zeros(1)})


def test_bundled_weights_pass_the_validation_of_an_import() -> None:
    for entry in filter(weights.find, BUNDLED):
        import_file(checkpoint(weights.weights_name(entry.network)), weights.path_of(entry.name))
        assert weights.weights_for(entry.network) != entry.name


@pytest.mark.parametrize(
    "spoil, cause",
    [
        (lambda state: {k: v for k, v in state.items() if k != FIRST}, f"1 of 106 .* {FIRST}, which is missing"),
        (lambda state: state | {FIRST: torch.zeros(3)}, r"has the shape \(3,\) instead of \(32, 3, 7, 7\)"),
        (lambda state: state | {FIRST: state[FIRST] * torch.nan}, f"NaN or infinity, first in {FIRST}"),
        (lambda state: Raft(LARGE).state_dict(), "not for Raft"),
        (lambda state: {"state_dict": state, "training": {"network": "sttn"}}, "a checkpoint of sttn, not of raft"),
        (lambda state: list(state.values()), "contains no state dict"),
        (lambda state: {"state_dict": state, "log": Path("runs")}, r"refers to 'pathlib\..*was not loaded"),
    ],
    ids=["missing", "shape", "nan", "other network", "other training", "list", "unknown type"],
)
def test_unusable_weights_replace_nothing(
    state: dict[str, Any], spoil: Callable[[Any], Any], cause: str, home: Path, tmp_path: Path
) -> None:
    weights.install(checkpoint(NAME), b"\x80 earlier")
    with pytest.raises(InputError, match=rf"given\.pth: .*{cause}.*not installed.*weights fetch {NAME}"):
        import_file(checkpoint(NAME), saved(spoil(state), tmp_path))
    assert weights.read(NAME) == b"\x80 earlier" and len(list(home.iterdir())) == 2


@pytest.mark.parametrize("save", [upstream.save_zip, upstream.save_legacy, upstream.save_safetensors])
def test_an_incomplete_download_is_refused(state: dict[str, Any], save: Callable[..., None], tmp_path: Path) -> None:
    save(state, file := tmp_path / "given.pth")
    os.truncate(file, file.stat().st_size // 2)
    with pytest.raises(InputError, match="damaged or incomplete"):
        import_file(checkpoint(NAME), file)


def test_shapes_from_which_no_network_can_be_built_are_refused(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="do not fit the network nafssr"):
        import_file(checkpoint("nafssr-t-2x"), saved({"intro.bias": torch.tensor(1.0)}, tmp_path))


def test_person_segmentation_accepts_only_the_published_file(state: dict[str, Any], tmp_path: Path) -> None:
    """Every run would load it, and fail."""
    with pytest.raises(InputError, match="is not the published file"):
        import_file(checkpoint("people"), saved(state, tmp_path))


@pytest.mark.parametrize("save", [upstream.save_zip, upstream.save_legacy])
def test_metadata_is_skipped_and_allows_nothing_else(
    state: dict[str, Any], save: Callable[..., None], tmp_path: Path
) -> None:
    file = tmp_path / "given.pth"
    content = {"time": datetime.datetime.now(), "psnr": np.float64(30), "args": argparse.Namespace(lr=0.1)}
    save(content | {"state_dict": state}, file)
    import_file(checkpoint(NAME), file)
    torch.testing.assert_close(weights.load(NAME), dict(state))
    assert datetime.datetime not in torch.serialization.get_safe_globals()
    save(content | {"state_dict": state, "more": Calling(tmp_path / "made")}, file)
    with pytest.raises(InputError, match="mkdir"):
        import_file(checkpoint(NAME), file)
    assert not (tmp_path / "made").exists()


def test_only_weights_of_unknown_origin_get_a_warning(state: dict[str, Any], tmp_path: Path) -> None:
    (warning,) = import_file(checkpoint(NAME), saved(state, tmp_path))
    assert warning.startswith("warning: ") and f"not the published {NAME}" in warning
    assert import_file(checkpoint(NAME), saved({"state_dict": state, "training": {"network": NAME}}, tmp_path)) == []


def test_without_pytorch_published_weights_are_installed_unvalidated(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "torch", None)
    (file := tmp_path / "given.pth").write_bytes(b"\x80")
    assert "was not validated" in import_file(checkpoint("rrin"), file)[0] and weights.read("rrin") == b"\x80"
    known = replace(checkpoint("dvs"), size=1, git_blob="5416677bc7dab0c8bec3f5bf44d7d28b4ff73b13")  # of this byte
    assert import_file(known, file) == []
    with pytest.raises(UsageError, match="needs PyTorch"):
        import_file(checkpoint("sttn"), file)


def test_a_download_without_a_known_hash_is_validated_and_replaces_an_import(
    state: dict[str, Any], home: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.delenv("STABILIZE_DOWNLOADS")
    monkeypatch.setattr(download, "_is_encrypted", lambda address: True)  # the test's server has no certificate
    weights.install(checkpoint(NAME), b"\x80 earlier")
    with serving(b"\x80 no weights") as server:
        entry = replace(checkpoint(NAME), origin=Address(server.url), size=None, sha256=None)
        with pytest.raises(InputError, match="not a checkpoint"):
            download.fetch(entry)
        assert weights.read(NAME) == b"\x80 earlier"
        server.content = saved(state, tmp_path).read_bytes()
        download.fetch(entry)
    assert weights.read(NAME) == server.content and len(weights.backups(entry)) == 1


def test_gmflow_runs_from_its_wheel(tmp_path: Path) -> None:
    network = upstream.imported("gmflow", tmp_path, GmFlow().state_dict())
    first, second = map(network.encode, 255 * torch.rand(2, 1, 3, 64, 64))
    assert network.flow(first, second).isfinite().all()


def test_film_runs_from_torchscript_without_running_its_code(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As in the releases of dajes/frame-interpolation-pytorch, but narrower."""
    monkeypatch.setattr(torch._C, "import_ir_module_from_buffer", lambda *_: pytest.fail("TorchScript was loaded"))
    original, frames = Film(8, False).half().float().eval(), torch.rand(1, 2, 3, 64, 64)
    theirs = {name.replace(".conv.", ".0."): tensor.half() for name, tensor in original.state_dict().items()}
    saved_as = upstream.Format(upstream.module_of, upstream.save_torchscript)
    torch.testing.assert_close(upstream.imported("film", tmp_path, theirs, saved_as=saved_as)(frames), original(frames))
