"""Locks exclude each other and leave no files; writing works without locks, and by the rules of Windows."""

import errno
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from stabilize.batches.jobs import LEDGER
from stabilize.batches.ledger import open_ledger
from stabilize.errors import OutputError
from stabilize.files import WriteError, locks, pending_file, write_text
from stabilize.files.leftovers import remove_abandoned
from stabilize.files.locks import acquire_lock, retry_while_busy, try_lock
from stabilize.files.recording import Recording


def refuse_locks(monkeypatch, code=errno.ENOLCK):
    def refuse(*_):
        raise OSError(code, os.strerror(code))

    fcntl = pytest.importorskip("fcntl", reason="not applicable: Windows has no flock")
    monkeypatch.setattr(fcntl, "flock", refuse)


def test_holders_take_turns_although_each_removes_the_file(tmp_path):
    def count(_):
        with acquire_lock(tmp_path / "lock"):
            (tmp_path / "count").write_text(str(int((tmp_path / "count").read_text()) + 1))

    (tmp_path / "count").write_text("0")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(count, range(100)))
    assert (tmp_path / "count").read_text() == "100" and os.listdir(tmp_path) == ["count"]


def test_data_files_are_not_locked(tmp_path):
    with pending_file(tmp_path / "out") as pending, open_ledger(tmp_path):
        for file in (pending, tmp_path / LEDGER):
            lock = try_lock(file)
            assert lock is not None
            lock.release(keep_file=True)


def test_a_second_batch_is_refused_and_no_lock_file_stays(tmp_path):
    with open_ledger(tmp_path):
        for _ in range(2):  # the refused one leaves the lock alone
            with pytest.raises(OutputError, match="another batch is writing there"), open_ledger(tmp_path):
                pass
    assert os.listdir(tmp_path) == [LEDGER]


@pytest.mark.parametrize("code", [errno.ENOLCK, errno.ENOSYS, errno.EOPNOTSUPP])
def test_a_batch_runs_without_lock_support(code, tmp_path, monkeypatch):
    refuse_locks(monkeypatch, code)
    with open_ledger(tmp_path):
        write_text(tmp_path / "out", "x")
    assert sorted(os.listdir(tmp_path)) == ["out", LEDGER]


@pytest.mark.parametrize("without_locks", ["writer", "cleaner"])
def test_a_live_file_stays_if_one_side_has_no_locks(without_locks, tmp_path, monkeypatch):
    if without_locks == "writer":
        refuse_locks(monkeypatch)
    with pending_file(tmp_path / "out") as pending:
        monkeypatch.undo() if without_locks == "writer" else refuse_locks(monkeypatch)
        remove_abandoned(tmp_path)
        assert pending.exists()
    assert os.listdir(tmp_path) == ["out"]


def test_an_existing_file_is_replaced_only_on_request(tmp_path):
    with pytest.raises(WriteError, match="created by another program"), pending_file(tmp_path / "out"):
        (tmp_path / "out").write_text("theirs")
    assert (tmp_path / "out").read_text() == "theirs"
    write_text(tmp_path / "out", "ours", overwrite=True)
    assert (tmp_path / "out").read_text() == "ours" and os.listdir(tmp_path) == ["out"]


@pytest.mark.parametrize("named_at_once", sorted({locks.IS_WINDOWS, True}))
@pytest.mark.parametrize("content", [b"", b"frames"])
def test_a_failed_recording_is_kept_only_with_content(content, named_at_once, tmp_path, monkeypatch):
    monkeypatch.setattr("stabilize.files.recording.IS_WINDOWS", named_at_once)
    with pytest.raises(KeyError), Recording(tmp_path / "out") as recording, recording.path.open("wb", 0) as muxer:
        for data in (b"header", content):
            muxer.write(data)
            recording.checkpoint()
        raise KeyError
    assert [file.read_bytes() for file in tmp_path.iterdir()] == ([b"headerframes"] if content else [])


@pytest.mark.parametrize("named_at_once", sorted({locks.IS_WINDOWS, True}))
@pytest.mark.parametrize("content", [b"", b"frames"])
def test_a_recording_replaces_a_file_only_once_it_has_content(content, named_at_once, tmp_path, monkeypatch):
    monkeypatch.setattr("stabilize.files.recording.IS_WINDOWS", named_at_once)
    (tmp_path / "out").write_bytes(b"earlier")
    recording = Recording(tmp_path / "out", overwrite=True)
    with pytest.raises(KeyError), recording, recording.path.open("wb", 0) as muxer:
        for data in (b"header", content):
            remove_abandoned(tmp_path)
            assert b"earlier" in [file.read_bytes() for file in tmp_path.glob("out*")]  # if it is killed now
            muxer.write(data)
            recording.checkpoint()
        raise KeyError
    assert [file.read_bytes() for file in tmp_path.iterdir()] == [b"headerframes" if content else b"earlier"]


@pytest.mark.parametrize("name", ["ab:cd.mp4", "why?.mp4"])
def test_windows_refuses_a_name_that_no_file_can_have(name, tmp_path, monkeypatch):
    monkeypatch.setattr("stabilize.files.writing.IS_WINDOWS", True)
    with pytest.raises(WriteError, match="a file name on Windows cannot contain"):
        write_text(tmp_path / name, "x")
    assert os.listdir(tmp_path) == []


def test_windows_waits_for_a_file_that_is_briefly_open(monkeypatch):
    monkeypatch.setattr(locks, "IS_WINDOWS", True)
    attempts = []

    def rename() -> Path:
        attempts.append(None)
        if len(attempts) < 3:
            raise PermissionError
        return Path("done")

    assert retry_while_busy(rename) == Path("done")


def test_a_lock_creates_no_folder(tmp_path):
    with pytest.raises(FileNotFoundError):
        try_lock(tmp_path / "mistyped" / "lock")
    assert os.listdir(tmp_path) == []


def test_a_kept_lock_file_has_its_text_once(tmp_path):
    for _ in range(2):
        try_lock(tmp_path / "lock", b"explanation").release(keep_file=True)
    assert (tmp_path / "lock").read_bytes() == b"explanation"


def test_a_folder_in_which_every_lock_is_refused_is_an_error(tmp_path, monkeypatch):
    refuse_locks(monkeypatch, errno.EWOULDBLOCK)
    with pytest.raises(WriteError, match="no new file can be locked"):
        write_text(tmp_path / "out", "x")
    assert os.listdir(tmp_path) == []
