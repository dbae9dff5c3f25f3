"""`stabilize weights`: what it prints, and its exit codes."""

import json
import sys
from pathlib import Path

import pytest

from stabilize.errors import UsageError
from stabilize.nets.weights import require_weights


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    return tmp_path / "weights"


@pytest.fixture
def own(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A file that is no published one. PyTorch is hidden, so it is installed without validation."""
    monkeypatch.setitem(sys.modules, "torch", None)
    (tmp_path / "own.pth").write_bytes(b"\x80 my weights")
    return tmp_path / "own.pth"


def test_an_import_is_found_again(cli, home, own):
    done = cli("weights", "import", "raft-small", own)
    assert done.code == 0 and "warning" in done.err and "12 bytes instead of 3984814" in done.err
    assert "was not validated" in done.err
    assert Path(done.out.strip()) == home / "raft-small.pth"
    assert cli("weights", "path", "raft-small").out == done.out
    known = json.loads(cli("weights", "list", "--json").out)["weights"]
    assert {entry["name"] for entry in known if entry["path"] and "bundled" not in entry["name"]} == {"raft-small"}


def test_where_no_hash_is_known_the_first_import_counts(cli, home, own):
    assert "no hash" in cli("weights", "import", "pwc-sniklaus", own).err
    assert json.loads(cli("weights", "verify", "--json").out) == {"pwc-sniklaus": "intact"}


def test_verify_notices_a_change(cli, home, own):
    assert cli("weights", "verify").code == 0  # nothing is here
    cli("weights", "import", "raft-small", own)
    cli("weights", "import", "gmflow", own)
    assert "not the published file" in cli("weights", "verify", "gmflow").out
    (home / "gmflow.pth").write_bytes(b"\x80 no weights")
    assert cli("weights", "verify", "raft-small").code == 0
    done = cli("weights", "verify")
    assert done.code == 3 and "gmflow" in done.err and "raft-small" not in done.err


@pytest.mark.parametrize(
    "words, code, message",
    [
        (["path", "raft-small"], 2, "stabilize weights fetch raft-small"),
        (["verify", "raft-small"], 2, "stabilize weights import raft-small FILE"),
        (["path", "raft-smal"], 2, "did you mean raft-small?"),
        (["import", "raft", "my.pth"], 2, ": raft-things, raft-sintel, raft-large-torchvision\n"),
        (["path", "zzz"], 2, "stabilize weights list"),
        (["remove", "raft-small"], 2, "not installed"),
        (["remove", "dvs-bundled"], 2, "part of the package"),
        (["fetch", "pwc-nvlabs"], 2, "CC BY-NC-SA 4.0"),
        (["fetch", "pwc-sniklaus", "--accept-licence"], 2, "not encrypted"),
        (["import", "raft-small", "missing.pth"], 3, "missing.pth"),
        (["import", "raft-small", "https://{host}/raft.pth"], 3, "only local files"),
    ],
)
@pytest.mark.usefixtures("downloads")
def test_what_cannot_be_done_says_what_to_do(cli, home, words, code, message, forbidden_host, monkeypatch):  # noqa: PLR0917 - fixtures
    monkeypatch.setenv("https_proxy", f"http://{forbidden_host}")  # no case may reach a publisher
    monkeypatch.setenv("http_proxy", f"http://{forbidden_host}")
    done = cli("weights", *(word.format(host=forbidden_host) for word in words))
    assert done.code == code and message in done.err and done.out == ""
    assert not home.exists() or not any(home.iterdir())


def test_replaced_trained_weights_are_kept(cli, home, own):
    name = "dvs"  # is published, but also what `train path` makes
    for content in (b"\x80 one", b"\x80 one", b"\x80 two", b"\x80 three"):
        own.write_bytes(content)
        done = cli("weights", "import", name, own)
    assert done.code == 0 and f"kept as {home / name}.backup2.pth" in done.err
    stored = {file.name.removeprefix(name): file.read_bytes()[2:] for file in home.glob("*.pth")}
    assert stored == {".backup1.pth": b"one", ".backup2.pth": b"two", ".pth": b"three"}


@pytest.mark.parametrize("published", [False, True])
def test_remove_returns_to_the_bundled_weights_and_keeps_what_cannot_be_fetched(cli, home, own, monkeypatch, published):
    if published:
        monkeypatch.setattr("stabilize.nets.weights.entries.Checkpoint.difference", lambda *_: None)
    cli("weights", "import", "dvs", own)
    done = cli("weights", "remove", "dvs")
    assert done.code == 0 and "dvs-bundled" in done.out
    kept = {file.name: file.read_bytes() for file in home.iterdir()}
    assert kept == ({} if published else {"dvs.backup1.pth": own.read_bytes()})


def test_missing_weights_point_to_a_bundled_variant():
    with pytest.raises(UsageError, match=r"fetch pwc-nvlabs.*pwc-small"):
        require_weights("pwc")


def test_the_list_has_one_row_for_each_network_unless_all_checkpoints_are_asked_for(cli):
    known = json.loads(cli("weights", "list", "--json").out)["weights"]
    for words, key in (((), "network"), (("--all",), "name")):
        rows = [line.split()[0] for line in cli("weights", "list", *words).out.splitlines() if line.startswith("  ")]
        assert sorted(rows) == sorted({entry[key] for entry in known})
