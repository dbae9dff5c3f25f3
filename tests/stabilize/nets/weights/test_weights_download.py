"""Weights: what is stored is what was published, whatever servers, files and users do."""

import hashlib
import io
import os
import pickle
import re
import sys
import threading
import time
import zipfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from stabilize.errors import InputError, OutputError, UsageError
from stabilize.nets import weights
from stabilize.nets.weights import importing
from stabilize.nets.weights.checkpoints import CHECKPOINTS, Address, Checkpoint, Page, Trained, checkpoint
from stabilize.nets.weights.download import fetch
from tests.stabilize.nets.weights.weights_server import FileServer, serving

pytestmark = pytest.mark.usefixtures("downloads")
CONTENT = b"\x80" + np.random.default_rng(12).bytes(299_999)  # begins as a checkpoint does
NAME = "raft-small"


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder of the weights, not made yet."""
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "cache" / "weights"))
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    return tmp_path / "cache" / "weights"


@pytest.fixture
def server() -> Iterator[FileServer]:
    with serving(CONTENT) as running:
        yield running


def published(server: FileServer, member: str | None = None, **other: Any) -> Checkpoint:
    """A checkpoint of the table, as if it were CONTENT and published by this server."""
    known: dict[str, Any] = {"size": len(CONTENT), "sha256": hashlib.sha256(CONTENT).hexdigest()} | other
    return replace(checkpoint(NAME), origin=Address(server.url, member), **known)


def zipped(**members: bytes) -> bytes:
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        for name, data in members.items():
            archive.writestr(name, data)
    return file.getvalue()


def files(folder: Path) -> set[str]:
    return {file.name for file in folder.iterdir()}


def test_a_download_is_stored_once_with_its_hash(server: FileServer, home: Path) -> None:
    seen: list[tuple[int, int]] = []
    for _ in range(2):
        fetch(published(server), progress=lambda done, total: seen.append((done, total)))
    assert weights.read(NAME) == CONTENT
    assert files(home) == {"raft-small.pth", "raft-small.pth.sha256"}
    assert seen[-1] == (len(CONTENT), len(CONTENT)) and seen == sorted(seen)
    assert server.requests == 1  # the second time it was here


def test_another_file_than_the_published_one_is_not_stored(server: FileServer, home: Path) -> None:
    server.content = CONTENT[:-1] + b"!"
    with pytest.raises(InputError, match="its sha256 is"):
        fetch(published(server))
    assert files(home) == set()


def test_a_download_that_is_stopped_leaves_nothing_behind(server: FileServer, home: Path) -> None:
    def stop(done: int, total: int) -> None:
        assert files(home)
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        fetch(published(server), progress=stop)
    assert files(home) == set()


@pytest.mark.parametrize("is_chunked", [False, True])
def test_a_broken_transfer_leaves_nothing_and_can_be_repeated(server: FileServer, home: Path, is_chunked: bool) -> None:
    server.breaks_after, server.is_chunked = [100_000], is_chunked
    with pytest.raises(InputError, match="cannot be downloaded"):
        fetch(published(server))
    assert files(home) == set()
    fetch(published(server))
    assert weights.read(NAME) == CONTENT


@pytest.mark.slow_after_first
@pytest.mark.parametrize("states_length", [True, False])
def test_no_more_is_read_than_the_file_may_have(server: FileServer, home: Path, states_length: bool) -> None:
    server.content, server.states_length = CONTENT + bytes(1 << 26), states_length
    with pytest.raises(InputError, match="larger than 300000 bytes"):
        fetch(published(server))
    assert files(home) == set()
    assert server.sent < 1 << 25  # what fits into the buffers of the connection


@pytest.mark.parametrize("target", ["{file}", "ftp://{host}/x", "data:,x"])
def test_a_redirect_leads_to_the_web_only(
    server: FileServer, home: Path, target: str, tmp_path: Path, forbidden_host: str
) -> None:
    local_copy = tmp_path / "local.pth"
    local_copy.write_bytes(CONTENT)  # it would pass the check of the hash
    server.redirect = target.format(file=local_copy.as_uri(), host=forbidden_host)
    with pytest.raises(InputError, match=re.escape(server.redirect)):
        fetch(published(server))
    assert files(home) == set()


def test_a_server_that_is_not_there(home: Path) -> None:
    with serving(CONTENT) as gone:
        entry = published(gone)
    with pytest.raises(InputError, match=r"cannot be downloaded.*weights import raft-small FILE"):
        fetch(entry)


def test_a_folder_that_cannot_be_made(server: FileServer, home: Path) -> None:
    home.parent.write_text("a file")
    with pytest.raises(OutputError, match="STABILIZE_WEIGHTS"):
        fetch(published(server))


def test_a_member_of_an_archive_is_fetched_and_imported_alike(server: FileServer, home: Path, tmp_path: Path) -> None:
    server.content = zipped(other=b"1", wanted=CONTENT)
    entry = published(server, member="wanted")
    fetch(entry)
    assert weights.read(NAME) == CONTENT
    (home / "raft-small.pth").unlink()
    (tmp_path / "models.zip").write_bytes(server.content)
    assert weights.store(entry, tmp_path / "models.zip", exact=False) is None
    assert weights.read(NAME) == CONTENT


def test_a_damaged_archive_is_refused(server: FileServer, home: Path) -> None:
    archive = zipped(wanted=CONTENT)
    server.content = archive[:1000] + b"damage" + archive[1006:]
    with pytest.raises(InputError, match="archive is damaged"):
        fetch(published(server, member="wanted"))
    assert files(home) == set()


def test_missing_weights_name_an_installed_smaller_network(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("STABILIZE_DOWNLOADS", "off")
    with pytest.raises(UsageError) as missing:
        weights.require_weights("raft")
    assert NAME not in str(missing.value)
    weights.install(checkpoint(NAME), CONTENT)
    with pytest.raises(UsageError, match=NAME):
        weights.require_weights("raft")


@pytest.mark.parametrize("name", ["raft-things", "raft-small-torchvision"])
def test_the_published_file_of_another_checkpoint_is_recognised(
    name: str, server: FileServer, home: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(importing, "CHECKPOINTS", [published(server)])
    (tmp_path / "file.pth").write_bytes(CONTENT)
    with pytest.raises(InputError, match=f"weights import {NAME} FILE"):
        importing.import_file(checkpoint(name), tmp_path / "file.pth")
    assert files(home) == set()


def test_a_page_in_place_of_the_file_is_refused(home: Path, tmp_path: Path) -> None:
    (tmp_path / "raft-small.pth").write_text("<!DOCTYPE html><title>Sign in</title>")
    with pytest.raises(InputError, match="not a PyTorch checkpoint"):
        weights.store(checkpoint(NAME), tmp_path / "raft-small.pth", exact=False)
    assert not home.exists()


def test_without_encryption_and_hash_nothing_is_fetched(server: FileServer) -> None:
    with pytest.raises(UsageError, match="weights import raft-small FILE"):
        fetch(published(server, sha256=None))
    assert server.requests == 0


def test_a_licence_must_be_accepted_first(server: FileServer) -> None:
    entry = published(server, commercial=False, licence="CC BY-NC-SA 4.0")
    with pytest.raises(UsageError, match=r"CC BY-NC-SA 4\.0.*--accept-licence"):
        fetch(entry)
    assert server.requests == 0
    fetch(entry, accept_licence=True)
    assert weights.read(NAME) == CONTENT


@pytest.mark.parametrize("entry", CHECKPOINTS, ids=lambda entry: entry.name)
def test_the_table_names_each_once_and_what_it_is_known_by(entry: Checkpoint) -> None:
    assert [other.name for other in CHECKPOINTS].count(entry.name) == 1
    assert entry.licence and entry.source
    assert entry.source.startswith("https://") or isinstance(entry.origin, Trained)  # then it may be a paper
    known = entry.sha256 or entry.git_blob
    assert (known is None) == (entry.hash_from is None)
    assert known is None or re.fullmatch("[0-9a-f]{64}" if entry.sha256 else "[0-9a-f]{40}", known)
    by_hand = isinstance(entry.origin, Page | Trained) or getattr(entry.origin, "url", "").startswith("http://")
    url = getattr(entry.origin, "url", "")
    assert known or by_hand or re.search("/raw/[0-9a-f]{40}/", url)  # a commit fixes the content too
    assert "/raw/" not in url or re.search("/raw/[0-9a-f]{7,40}/", url)


def test_what_only_a_browser_can_save_is_said_how_to_get(forbidden_host: str) -> None:
    page = f"https://{forbidden_host}/all"
    entry = replace(checkpoint(NAME), origin=Page(page, "small.pth"))
    with pytest.raises(UsageError, match=f"download small.pth from {page} .* import {NAME} FILE"):
        fetch(entry)
    with pytest.raises(UsageError, match=r"whole dataset .* extract models/freeze-mask-first-fintune\.pth, then"):
        fetch(checkpoint("ca-udhn"))


def test_git_names_content_as_git_does() -> None:
    entry = replace(checkpoint("pwc-nvlabs"), git_blob="ce013625030ba8dba906f756967f9e9ca394464a")
    assert entry.difference(b"hello\n") is None  # `echo hello | git hash-object --stdin`
    assert entry.difference(b"hello") is not None


@pytest.mark.parametrize(
    "given, expected",
    [("/var/caches", "/var/caches/stabilize/weights"), ("relative", "/home/me/.cache/stabilize/weights")],
)
@pytest.mark.skipif(sys.platform != "linux", reason="the folder for caches of Linux")
def test_the_folder_is_in_the_users_caches(given: str, expected: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("STABILIZE_WEIGHTS")
    monkeypatch.setenv("XDG_CACHE_HOME", given)
    monkeypatch.setenv("HOME", "/home/me")
    assert weights.folder() == Path(expected)


def test_the_first_checkpoint_of_the_table_that_is_here_is_used(tmp_path: Path) -> None:
    (tmp_path / "own.pth").write_bytes(b"\x80weights")
    with pytest.raises(UsageError, match=r"fetch raft-things.*import raft-things FILE"):
        weights.weights_for("raft")
    for name in ("raft-large-torchvision", "raft-sintel"):
        weights.store(checkpoint(name), tmp_path / "own.pth", exact=False)
        assert weights.weights_for("raft") == name


class Hostile:
    """Makes a folder when it is unpickled."""

    def __init__(self, folder: Path) -> None:
        self.folder = str(folder)

    def __reduce__(self) -> tuple[Callable[[str], None], tuple[str]]:
        return os.mkdir, (self.folder,)


def imported(tmp_path: Path, data: bytes) -> None:
    (tmp_path / "given.pth").write_bytes(data)
    weights.store(checkpoint(NAME), tmp_path / "given.pth", exact=False)


def test_a_hostile_checkpoint_runs_nothing(tmp_path: Path) -> None:
    torch = pytest.importorskip("torch")
    new, old = io.BytesIO(), io.BytesIO()
    torch.save({"a": Hostile(tmp_path / "harm")}, new)
    torch.save({"a": Hostile(tmp_path / "harm")}, old, _use_new_zipfile_serialization=False)
    for data in (new.getvalue(), old.getvalue(), pickle.dumps(Hostile(tmp_path / "harm"), protocol=2)):
        imported(tmp_path, data)
        with pytest.raises(InputError, match=r"was not loaded.*weights fetch raft-small"):
            weights.load(NAME)
    assert not (tmp_path / "harm").exists()
    pickle.loads(pickle.dumps(Hostile(tmp_path / "harm")))  # noqa: S301 (it would have done harm)
    assert (tmp_path / "harm").exists()


def test_damaged_checkpoints_are_errors_of_this_package(tmp_path: Path) -> None:
    torch = pytest.importorskip("torch")
    random = np.random.default_rng(3)
    for zipped_format in (True, False):
        file = io.BytesIO()
        torch.save({"a": torch.zeros(5)}, file, _use_new_zipfile_serialization=zipped_format)
        for _ in range(60):
            data = bytearray(file.getvalue())
            data[random.integers(4, min(len(data), 400))] = random.integers(256)
            imported(tmp_path, bytes(data[: random.integers(4, len(data) + 1)]))
            try:
                weights.load(NAME)
            except InputError:
                continue


@pytest.mark.parametrize("wrap", [lambda t: t, lambda t: {"state_dict": t, "epoch": 3}, lambda t: {"model": t}])
def test_tensors_have_the_same_names_however_they_were_saved(tmp_path: Path, wrap: Callable[[Any], Any]) -> None:
    torch = pytest.importorskip("torch")
    file = io.BytesIO()
    torch.save(wrap({"module.fnet.weight": torch.arange(4.0)}), file)
    imported(tmp_path, file.getvalue())
    loaded = weights.load(NAME)
    assert list(loaded) == ["fnet.weight"] and loaded["fnet.weight"].tolist() == [0, 1, 2, 3]


def test_what_holds_no_tensors_is_no_checkpoint(tmp_path: Path) -> None:
    torch = pytest.importorskip("torch")
    for content in ({}, {"a": 1}, [torch.zeros(1)], torch.zeros(1)):
        file = io.BytesIO()
        torch.save(content, file)
        imported(tmp_path, file.getvalue())
        with pytest.raises(InputError, match="contains no state dict"):
            weights.load(NAME)


def test_without_torch_the_message_says_what_to_install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "torch", None)
    imported(tmp_path, CONTENT)
    with pytest.raises(UsageError, match="pip install torch"):
        weights.load(NAME)


def test_two_that_fetch_the_same_both_succeed(server: FileServer, home: Path) -> None:
    """The second waits, and finds the file there."""
    fetching = threading.Barrier(2)

    def one(_: int) -> bytes:
        fetching.wait()
        fetch(published(server), progress=lambda done, total: time.sleep(0.02))
        return weights.read(NAME)

    with ThreadPoolExecutor(2) as pool:
        assert list(pool.map(one, range(2))) == [CONTENT] * 2
    assert server.requests == 1 and files(home) == {"raft-small.pth", "raft-small.pth.sha256"}
