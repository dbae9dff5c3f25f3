"""The folder of checkpoints, and which tasks complete a stage from it."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field

import pytest

from stabilize.batches.jobs import find_jobs
from stabilize.cli import boundary
from stabilize.config import Config
from stabilize.errors import OutputError
from stabilize.files.leftovers import remove_abandoned
from stabilize.pipeline.checkpoints.resume import Workers, complete_stage
from stabilize.runtime import signals
from stabilize.storage.checkpoints import DISCARDED_NOTE, CheckpointFolder, Checkpoints, Defects, resume_folder

KEY, OTHER_KEY = "a" * 32, "b" * 32


def save(checkpoints, number, **defects):
    checkpoints.file(number).write_bytes(b"data %d" % number)
    checkpoints.commit(number, Defects(**defects))


def interrupt(target, numbers, error=None):
    error = error or KeyboardInterrupt()
    with pytest.raises(type(error)), CheckpointFolder(target) as folder:
        checkpoints = folder.stage("render", KEY, 4)
        for number in numbers:
            save(checkpoints, number)
        raise error
    return checkpoints


@pytest.mark.parametrize("name", ["out.mp4", "é" * 125 + ".mp4"], ids=["short", "longest"])
def test_finished_work_stays_after_an_interruption_and_goes_after_success(tmp_path, name):
    interrupt(tmp_path / name, [0, 1])
    remove_abandoned(tmp_path)
    with CheckpointFolder(tmp_path / name) as folder:
        assert list(folder.stage("render", KEY, 4).finished()) == [0, 1]
    assert list(tmp_path.iterdir()) == []


def test_a_run_that_needs_no_checkpoints_creates_no_folder_and_removes_an_old_one(tmp_path):
    with CheckpointFolder(tmp_path / "out.mp4"):
        assert list(tmp_path.iterdir()) == []
    interrupt(tmp_path / "out.mp4", [0])
    with CheckpointFolder(tmp_path / "out.mp4"):
        pass
    assert list(tmp_path.iterdir()) == []


def test_errors_say_how_to_continue_only_if_there_is_finished_work(tmp_path, capfd):
    empty, full, stopped = OutputError("the disk is full"), OutputError("the disk is full"), signals.Interrupted(2)
    interrupt(tmp_path / "out.mp4", [], empty)
    assert list(tmp_path.iterdir()) == []
    assert boundary.describe(empty, False)[0] == "the disk is full"
    interrupt(tmp_path / "out.mp4", [0], full)
    assert boundary.describe(full, False)[0].startswith("the disk is full; run the same command again to resume")
    interrupt(tmp_path / "out.mp4", [1], stopped)
    signals.report(stopped)
    assert capfd.readouterr().err.startswith("stabilize: stopped by SIGINT; run the same command again to resume")


def test_damaged_checkpoints_and_those_of_another_key_are_discarded(tmp_path):
    old = interrupt(tmp_path / "out.mp4", range(4))
    old.file(0).write_bytes(b"data 9")
    old.file(1).unlink()
    old.file(2).with_suffix(".json").write_text("{")
    with CheckpointFolder(tmp_path / "out.mp4") as folder:
        assert folder.stage("analyse", OTHER_KEY, 4).finished() == {}
        assert list(folder.stage("render", KEY, 4).finished()) == [3]
        assert folder.notes == ()
        assert folder.stage("render", OTHER_KEY, 4).finished() == {}
        assert folder.notes == (DISCARDED_NOTE,)
        assert not old.file(3).exists()


@pytest.mark.parametrize("key, saved", [(KEY, []), (OTHER_KEY, []), (OTHER_KEY, [0])])
def test_an_interrupted_run_says_that_it_deleted_earlier_work(tmp_path, capfd, key, saved):
    interrupt(tmp_path / "out.mp4", [0])
    with pytest.raises(signals.Interrupted) as stopped, CheckpointFolder(tmp_path / "out.mp4") as folder:
        checkpoints = folder.stage("render", key, 4)
        for number in saved:
            save(checkpoints, number)
        raise signals.Interrupted(2)
    signals.report(stopped.value)
    message = capfd.readouterr().err
    assert ("was deleted" in message, "to resume" in message) == (key != KEY, key == KEY or bool(saved))


@pytest.mark.parametrize("key, is_finished", [(KEY, False), (KEY, True), (OTHER_KEY, False)])
def test_an_interrupted_batch_says_that_a_clip_deleted_earlier_work(tmp_path, monkeypatch, key, is_finished):
    def stopped_batch(jobs, *_, **__):
        with suppress(KeyboardInterrupt), CheckpointFolder(jobs[0].target) as folder:
            folder.stage("render", key, 4)
            if not is_finished:
                raise KeyboardInterrupt
            jobs[0].target.touch()
        raise signals.Interrupted(2)

    monkeypatch.setattr("stabilize.batches.run.batch", stopped_batch)
    (tmp_path / "in.mp4").touch()
    (tmp_path / "out").mkdir()
    interrupt(tmp_path / "out" / "in.mp4", [0])
    with pytest.raises(signals.Interrupted) as stopped:
        boundary.run(["batch", str(tmp_path / "in.mp4"), "-o", str(tmp_path / "out"), "-q"])
    assert any("was deleted" in note for note in getattr(stopped.value, "__notes__", ())) == (key != KEY)


def test_nothing_of_the_user_is_deleted(tmp_path):
    interrupt(tmp_path / "a.mp4", [0])
    own = resume_folder(tmp_path / "a.mp4") / "render-notes.json"
    own.write_text("mine")
    resume_folder(tmp_path / "b.mp4").write_text("mine")
    for name in ("a.mp4", "b.mp4"):
        with CheckpointFolder(tmp_path / name) as folder:
            save(folder.stage("render", OTHER_KEY, 1), 0)
    assert sorted(path for path in tmp_path.rglob("*") if path.is_file()) == [own, resume_folder(tmp_path / "b.mp4")]


def test_a_concurrent_run_leaves_the_checkpoints_alone(tmp_path):
    with CheckpointFolder(tmp_path / "out.mp4") as first:
        checkpoints = first.stage("render", KEY, 2)
        save(checkpoints, 0)
        with CheckpointFolder(tmp_path / "out.mp4") as second:
            save(second.stage("render", OTHER_KEY, 2), 1)
        assert list(checkpoints.finished()) == [0]
    assert list(tmp_path.iterdir()) == []


def test_a_batch_takes_no_checkpoint_for_a_clip(tmp_path):
    (tmp_path / "in.mp4").write_bytes(b"video")
    interrupt(tmp_path / "out.mp4", [0])
    assert [job.source.name for job in find_jobs([tmp_path], tmp_path / "steady", Config())] == ["in.mp4"]


@dataclass
class Recorder:
    """A task on an input whose timestamps restart in the checkpoint `restart`."""

    checkpoints: Checkpoints
    restart: int = 99
    calls: list = field(default_factory=list)

    def __call__(self, numbers, seek, progress):
        self.calls.append((numbers.start, numbers.stop, seek))
        is_seen = not seek or self.restart in numbers
        for number in numbers:
            is_repaired = is_seen and number >= self.restart
            save(self.checkpoints, number, has_warnings=is_repaired, has_repaired_pts=is_repaired)
        return ("repaired",) if is_seen and self.restart < numbers.stop else ()


@pytest.mark.parametrize(
    "finished, restart, workers, calls",
    [
        ([], 99, 0, [(0, 6, False)]),
        ([0, 1], 99, 0, [(2, 6, True)]),
        ([0, 3], 99, 0, [(1, 3, True), (4, 6, True)]),
        (range(6), 99, 0, []),
        ([], 99, 2, [(0, 3, True), (3, 6, True)]),
        ([0, 3], 99, 2, [(1, 3, True), (4, 6, True)]),
        ([0, 1], 1, 2, [(2, 6, False)]),
        ([0, 1], 4, 0, [(2, 6, True), (6, 6, False)]),
        ([], 1, 2, [(0, 3, True), (3, 6, True), (3, 6, False)]),
    ],
)
def test_only_missing_checkpoints_are_computed(tmp_path, finished, restart, workers, calls):
    task, steps = Recorder(Checkpoints(tmp_path, "render", KEY, 6), restart), []
    for number in finished:
        save(task.checkpoints, number, has_warnings=number >= restart, has_repaired_pts=number >= restart)
    with ThreadPoolExecutor(1) as pool:
        pool_of = Workers(pool, workers) if workers else None
        warnings = complete_stage(task.checkpoints, task, 60, pool_of, lambda *step: steps.append(step))
    assert task.calls == calls
    assert warnings == (("repaired",) if restart < 6 else ())
    assert [step for step in steps if step[0] != "render"] == [("resume render", 10 * len(finished), 60)][
        : len(finished)
    ]
