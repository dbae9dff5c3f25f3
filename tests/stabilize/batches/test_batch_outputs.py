"""Which existing files a batch replaces, keeps or refuses."""

import json
import os
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from stabilize import Config, batch, find_jobs
from stabilize.batches.jobs import LEDGER, Job
from stabilize.batches.run import PAGE
from stabilize.batches.worker import JobResult, run_job_in_subprocess
from stabilize.cli.boundary import run
from stabilize.config import with_overwrite, with_settings
from stabilize.errors import OutputError
from stabilize.files import write_bytes
from stabilize.settings import PartConfig
from stabilize.storage.checkpoints import checksum
from tests.stabilize.video import clipmaker

CLIP, OUT = Path("day1/C0001.MP4"), Path("out")
RESULT = OUT / CLIP.name
SMOOTHER = with_settings(Config(), ["path.smoothness_s=2"])


@pytest.fixture(autouse=True)
def copying_workers(tmp_path, monkeypatch):
    """The result of a clip is a copy of it."""

    def copy(job, **_):
        write_bytes(job.target, b"".join(map(Path.read_bytes, job.videos)), overwrite=job.config.encode.overwrite)
        return JobResult("done", None, "")

    monkeypatch.setattr("stabilize.batches.workers.run_job_in_subprocess", copy)
    monkeypatch.chdir(tmp_path)
    CLIP.parent.mkdir()
    clipmaker.write(CLIP)


def result_of(source=CLIP, config=None, folder=OUT):
    (result,) = batch(find_jobs([source], folder, config or Config()), folder)
    return result


def strip_ledger():
    """Leave the fields that version 0.3 wrote."""
    records = map(json.loads, (OUT / LEDGER).read_text().splitlines())
    later = {"footage", "crc32", "mtime_ns", "range_s", "videos"}
    old = ({name: one[name] for name in one.keys() - later} | {"source": str(CLIP)} for one in records)
    (OUT / LEDGER).write_text("".join(json.dumps(record) + "\n" for record in old))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("is_old", [False, True], ids=["today's ledger", "old ledger"])
@pytest.mark.parametrize("folder", ["day1", "day2"])
def test_the_result_of_other_footage_is_replaced_only_with_overwrite(folder, is_old):
    result_of()
    if is_old:
        strip_ledger()
    first, other = RESULT.read_bytes(), Path(folder) / CLIP.name
    other.parent.mkdir(exist_ok=True)
    clipmaker.write(other, frames=20)
    for _ in range(2):
        refused = result_of(other)
        assert refused.status == "failed" and str(CLIP) in refused.error
    assert RESULT.read_bytes() == first
    assert result_of(other, with_overwrite(Config())).status == "done"
    assert RESULT.read_bytes() == other.read_bytes()


@pytest.mark.slow_after_first
@pytest.mark.parametrize("has_ledger", [True, False])
def test_a_retry_is_suggested_only_for_clips_that_were_not_refused(capsys, has_ledger):
    result_of()
    clipmaker.write(CLIP, frames=11)
    if not has_ledger:
        (OUT / LEDGER).unlink()

    def errors(*names):
        Path("list.csv").write_text("\n".join(["source", *map(str, names)]))
        assert run(["batch", "list.csv", "-o", str(OUT), "-q"]) == 7
        return capsys.readouterr().err.splitlines()

    refusal, last = errors(CLIP)
    assert refusal.index("another output folder") < refusal.index("--overwrite")
    assert last.index("another output folder") < last.index("--overwrite") and "retry" not in last
    last = errors(CLIP, "missing.mp4")[-1]
    assert (
        "for the 1 " in last and "another output folder" in last and "--overwrite" in last and "retry the rest" in last
    )
    last = errors("missing.mp4")[-1]
    assert "another output folder" not in last and "--overwrite" not in last and "retry them" in last


def test_a_refusal_does_not_undo_the_finished_clip():
    result_of()
    assert result_of(clipmaker.write(Path(CLIP.name), frames=11)).status == "failed"
    assert result_of().status == "kept"
    assert 'class="failed"' not in (OUT / PAGE).read_text()


def test_an_old_ledger_tells_clips_of_one_length_by_their_recording_times():
    def record(day):
        clipmaker.write(CLIP, setup=lambda out, _: out.metadata.update(creation_time=f"2024-05-0{day}T10:00:00Z"))

    record(1)
    result_of()
    strip_ledger()
    first = shutil.copy(CLIP, CLIP.name)
    record(2)
    assert result_of().status == "failed"
    assert result_of(Path(first), SMOOTHER).status == "done"


def test_a_trimmed_result_in_an_old_ledger_is_not_called_other_footage():
    result_of()
    clipmaker.write(RESULT.with_stem("trimmed"), frames=4).replace(RESULT)
    strip_ledger()
    done = json.loads((OUT / LEDGER).read_text().splitlines()[-1])
    (OUT / LEDGER).write_text(json.dumps(done | {"bytes": RESULT.stat().st_size}) + "\n")
    error = result_of(CLIP, SMOOTHER).error
    assert "cannot be verified" in error and "other footage" not in error


def test_moved_folders_and_other_settings_need_no_overwrite():
    result_of()
    card, folder = CLIP.parent.rename("card"), OUT.rename("steady")
    os.utime(folder / CLIP.name, (1, 1))
    assert [result_of(card, config, folder).status for config in (None, SMOOTHER, SMOOTHER)] == ["kept", "done", "kept"]


@pytest.mark.slow
def test_more_of_the_same_footage_needs_no_overwrite_but_less_does():
    whole, second = os.urandom(3 << 20), clipmaker.write(CLIP.with_stem("C0002"))
    statuses = []
    for size, later in ((1000, ()), (2 << 20, ()), (None, ()), (1000, ()), (None, (second,)), (None, ())):
        CLIP.write_bytes(whole[:size])
        statuses += [result.status for result in batch([Job(CLIP, RESULT, Config(), None, later)], OUT)]
    assert statuses == ["done", "done", "done", "failed", "done", "failed"]


@pytest.mark.slow
@pytest.mark.parametrize("is_truncated", [True, False])
def test_a_changed_output_is_not_called_done(is_truncated):
    whole = os.urandom(3 << 20)
    CLIP.write_bytes(whole)
    result_of()
    middle = len(whole) // 2
    changed = whole[:middle] + (b"" if is_truncated else bytes(16) + whole[middle + 16 :])
    RESULT.write_bytes(changed)
    for config in (Config(), SMOOTHER):
        refused = result_of(CLIP, config)
        assert refused.status == "failed" and (str(middle) in refused.error) == is_truncated
    assert RESULT.read_bytes() == changed
    assert result_of(CLIP, with_overwrite(Config())).status == "done"
    assert RESULT.read_bytes() == whole


@pytest.mark.slow_after_first
@pytest.mark.parametrize("keeps_time", [False, True])
def test_an_input_that_was_edited_in_its_middle_is_done_again(keeps_time):
    whole = bytes(range(256)) * (3 << 12)
    CLIP.write_bytes(whole)
    os.utime(CLIP, (1, 1))
    result_of()
    middle = len(whole) // 2
    redacted = whole[:middle] + bytes(16) + whole[middle + 16 :]
    CLIP.write_bytes(redacted)
    if keeps_time:
        os.utime(CLIP, (1, 1))
    assert result_of().is_refused and RESULT.read_bytes() == whole
    assert result_of(config=with_overwrite(Config())).status == "done" and RESULT.read_bytes() == redacted
    assert result_of().status == "kept"


def test_a_copied_card_is_read_once_and_not_done_again(monkeypatch):
    result_of()
    copy, read = Path(shutil.copy(CLIP, CLIP.name)), []
    os.utime(copy, (1, 1))
    monkeypatch.setattr("stabilize.batches.video_states.checksum", lambda file: read.append(file) or checksum(file))
    assert [result_of(copy).status for _ in range(2)] == ["kept", "kept"]
    assert read == [copy]


@pytest.mark.slow
def test_the_ledger_and_the_page_hold_no_absolute_path(tmp_path, monkeypatch):
    monkeypatch.setattr("stabilize.batches.workers.run_job_in_subprocess", run_job_in_subprocess)
    CLIP.with_stem("broken").write_text("no video")
    folder = tmp_path / OUT
    results = batch(find_jobs([tmp_path / CLIP.parent], folder), folder, at_once=1)
    assert sorted(result.status for result in results) == ["done", "failed"]
    assert not any(tmp_path.name in (OUT / name).read_text() for name in (LEDGER, PAGE))
    done = next(one for one in map(json.loads, (OUT / LEDGER).read_text().splitlines()) if one["status"] == "done")
    assert (OUT / done["source"]).samefile(CLIP) and (OUT / done["report"]["target"]).samefile(RESULT)


def test_a_page_of_the_user_is_replaced_only_with_overwrite():
    OUT.mkdir()
    (OUT / PAGE).write_text("<!doctype html>\n<title>mine</title>")
    with pytest.raises(OutputError, match=PAGE):
        result_of()
    assert "mine" in (OUT / PAGE).read_text() and not RESULT.exists()
    assert result_of(CLIP, with_overwrite(Config())).status == "done"
    assert result_of().status == "kept"


@pytest.mark.parametrize(
    "head",
    ["", '<meta name="viewport" content="width=device-width, initial-scale=1">'],
    ids=["ba5d727", "0b6750e"],
)
def test_the_page_of_an_earlier_release_needs_no_overwrite(head):
    OUT.mkdir()
    (OUT / PAGE).write_text(f'<!doctype html>\n<html lang="en"><meta charset="utf-8">{head}<title>2 clips steadied')
    assert result_of().status == "done"
    assert CLIP.name in (OUT / PAGE).read_text()


def test_finished_clips_take_no_share_of_the_cores(monkeypatch):
    result_of()
    for name in ("C0002.MP4", "C0003.MP4"):
        shutil.copy(CLIP, CLIP.with_name(name))
    shares = []

    def fail(job, processes, **_):
        shares.append(processes)
        return JobResult("failed", None, "")

    monkeypatch.setattr("stabilize.batches.workers.run_job_in_subprocess", fail)
    list(batch(find_jobs([CLIP.parent], OUT, Config()), OUT, at_once=8))
    assert shares == [2, 2]


def interrupt_batch(monkeypatch, work):
    """Run a batch that is interrupted after a worker has done `work`, before the ledger records the result."""

    def interrupt(*_):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr("stabilize.batches.workers.run_job_in_subprocess", lambda job, **_: work(job))
        patch.setattr("stabilize.batches.run._handle_event", interrupt)
        result_of()


def test_a_file_that_appears_after_an_interruption_is_neither_done_nor_replaced(monkeypatch):
    interrupt_batch(monkeypatch, lambda job: None)
    RESULT.write_bytes(b"the user's")
    assert result_of().is_refused and result_of(config=SMOOTHER).is_refused
    assert RESULT.read_bytes() == b"the user's"


@pytest.mark.slow
def test_an_output_that_was_finished_but_not_recorded_is_known_by_its_content(monkeypatch):
    interrupt_batch(monkeypatch, lambda job: run_job_in_subprocess(job, lambda: False))
    edited, redone = (Path(shutil.copytree(OUT, name)) for name in ("edited", "redone"))
    (edited / CLIP.name).write_bytes(RESULT.read_bytes()[::-1])
    assert result_of().status == "kept"
    assert result_of(folder=edited).is_refused
    assert result_of(config=SMOOTHER, folder=redone).status == "done"
    for folder in (OUT, edited, redone):
        assert {file.name for file in folder.iterdir()} == {CLIP.name, LEDGER, PAGE}


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("old", "new", "is_replaced"),
    [
        ((0, None), (0, 0.1), False),
        ((0, None), (0.1, None), False),
        ((0, 0.1), (0.2, None), False),
        ((0.1, 0.3), (0, 0.2), False),
        ((0.1, 0.2), (0.1, 0.2), True),
        ((0.1, 0.2), (0, 0.3), True),
        ((0.1, 0.2), (0, None), True),
        ((0, None), (0, 100), True),
    ],
)
def test_a_result_is_replaced_only_by_a_time_range_that_contains_its_own(old, new, is_replaced):
    result_of(config=Config(part=PartConfig(*old)))
    config = replace(SMOOTHER, part=PartConfig(*new))
    for _ in range(2):
        assert result_of(config=config).is_refused != is_replaced
    assert result_of(config=with_overwrite(config)).status == ("kept" if is_replaced else "done")


def test_a_result_without_a_recorded_time_range_is_not_replaced_by_an_excerpt():
    result_of()
    strip_ledger()
    assert result_of(config=Config(part=PartConfig(0, 0.1))).is_refused
