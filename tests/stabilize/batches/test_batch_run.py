"""Many clips: which they are, what is remembered of them, and that neither a broken clip nor a killed process loses or
repeats any work."""

import json
import os
import signal
import subprocess
import sys
import time
from collections import Counter
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import av
import psutil
import pytest

from stabilize import Config, stabilize_video
from stabilize.batches.jobs import LEDGER, Job, find_jobs
from stabilize.batches.ledger import DONE, STARTED, open_ledger
from stabilize.batches.memory import memory_bytes
from stabilize.batches.receipts import write_receipt
from stabilize.batches.run import PAGE, batch
from stabilize.batches.watch import arriving
from stabilize.cli.batch import _show
from stabilize.config import with_settings
from stabilize.errors import InputError, OutputError, UsageError
from tests.stabilize.video import clipmaker
from tests.stabilize.video.disk import full_beyond

ROOT = Path(__file__).parents[3]


@pytest.fixture
def card(tmp_path: Path) -> Path:
    """Three clips in two folders, and what is none."""
    return _card(tmp_path / "card")


def _card(card: Path) -> Path:
    for name in ("day1", "day2", ".trash"):
        (card / name).mkdir(parents=True)
    clipmaker.write(card / "day1" / "a.mp4")
    for copy in ("day1/b.MP4", "day2/a.mp4", ".trash/c.mp4", "day1/._a.mp4"):
        (card / copy).write_bytes((card / "day1" / "a.mp4").read_bytes())
    (card / "day1" / "notes.txt").write_text("none")
    return card


def _targets(jobs: list[Job], folder: Path) -> list[str]:
    return [str(job.target.relative_to(folder)) for job in jobs]


def test_results_lie_as_the_clips_do(card: Path) -> None:
    inside = card / "steady"  # the results' own folder is no source
    inside.mkdir()
    (inside / "a.mp4").write_bytes(b"x")
    assert _targets(find_jobs([card], inside, Config()), inside) == ["day1/a.mp4", "day1/b.MP4", "day2/a.mp4"]


def test_two_clips_never_share_an_output(card: Path, tmp_path: Path) -> None:
    clips = [card / "day1" / "a.mp4", card / "day2" / "a.mp4"]
    assert _targets(find_jobs(clips, tmp_path, Config()), tmp_path) == ["day1/a.mp4", "day2/a.mp4"]
    with pytest.raises(UsageError, match="both be written"):
        find_jobs([clips[0], clips[0]], tmp_path, Config())
    (tmp_path / "empty").mkdir()
    with pytest.raises(InputError, match="no videos"):
        find_jobs([tmp_path / "empty"], card, Config())


def test_a_manifest_has_settings_for_each_clip(card: Path, tmp_path: Path) -> None:
    manifest = card / "clips.csv"
    manifest.write_text("source,gyro,path.smoothness_s,output\nday1/a.mp4,log.csv,2.5,x/one.mkv\nday2/a.mp4,,,\n")
    one, two = find_jobs([manifest], tmp_path, Config())
    assert (one.gyro, one.target, one.config.path.smoothness_s) == (card / "log.csv", tmp_path / "x" / "one.mkv", 2.5)
    assert (two.gyro, two.target, two.config) == (None, tmp_path / "a.mp4", Config())
    manifest.write_text("source,path.smoothnes\nday1/a.mp4,2\n")
    with pytest.raises(UsageError, match=r"line 2.*smoothness"):
        find_jobs([manifest], tmp_path, Config())


def test_a_ledger_that_was_cut_off_is_read_and_goes_on(card: Path, tmp_path: Path) -> None:
    one, two, three = (Job(card, tmp_path / name, Config()) for name in ("one", "two", "three"))
    one.target.touch()
    with open_ledger(tmp_path) as ledger:
        ledger.write(one, "key", DONE, report=None, verdict="")
        ledger.write(two, "key", STARTED)
        ledger.write(three, "key", STARTED)
    two.target.touch()
    write_receipt(two.target, two.target)
    with (tmp_path / LEDGER).open("ab") as file:
        file.write(b'{"status": "do')
    with open_ledger(tmp_path) as ledger:
        assert ledger.is_done(one, "key")
        assert ledger.is_done(two, "key"), "its receipt shows that it was complete"
        assert not ledger.is_done(three, "key")
        assert not ledger.is_done(one, "another key")
        three.target.touch()
        ledger.write(three, "key", DONE, report=None, verdict="")
        with pytest.raises(OutputError, match="another batch"), open_ledger(tmp_path):
            pass
    with open_ledger(tmp_path) as ledger:
        assert ledger.is_done(three, "key")


@pytest.mark.slow
def test_a_clip_that_fails_does_not_end_the_others_and_nothing_is_made_twice(card: Path, tmp_path: Path) -> None:
    out = tmp_path / "steady"
    (card / "day2" / "a.mp4").write_bytes(b"no video")
    (out / "day1").mkdir(parents=True)
    (out / "day1" / "a.mp4").write_bytes(b"of the user")

    def states() -> dict[str, str]:
        results = list(batch(find_jobs([card], out, Config()), out, 2))
        return {str(result.job.source.relative_to(card)): result.status for result in results}

    assert states() == {"day1/a.mp4": "failed", "day1/b.MP4": "done", "day2/a.mp4": "failed"}
    assert states() == {"day1/a.mp4": "failed", "day1/b.MP4": "kept", "day2/a.mp4": "failed"}
    assert (out / "day1" / "a.mp4").read_bytes() == b"of the user"
    (out / "day1" / "a.mp4").unlink()
    assert states() == {"day1/a.mp4": "done", "day1/b.MP4": "kept", "day2/a.mp4": "failed"}
    (card / "day2" / "a.mp4").unlink()
    assert set(states().values()) == {"kept"}


@pytest.mark.slow
def test_other_settings_replace_what_the_batch_made_and_nothing_else(
    card: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = Job(card / "day1" / "a.mp4", tmp_path / "a.mp4", Config())
    other = replace(job, config=with_settings(Config(), ["path.smoothness_s=2"]))
    assert [next(batch([one], tmp_path)).status for one in (job, other, other)] == ["done", "done", "kept"]
    monkeypatch.chdir(tmp_path)  # from another folder it is the same batch
    assert next(batch([replace(other, target=Path("a.mp4"))], Path())).status == "kept"
    job.target.write_bytes(b"cut by the user")
    assert next(batch([job], tmp_path)).status == "failed"
    assert job.target.read_bytes() == b"cut by the user"


@pytest.mark.slow
def test_a_clip_whose_process_is_killed_fails_and_the_next_one_is_done(card: Path, tmp_path: Path) -> None:
    jobs = [Job(card / "day1" / name, tmp_path / name, Config()) for name in ("a.mp4", "b.MP4")]
    unrelated = set(psutil.Process().children())  # such as the servers of fixtures that later tests use

    def kill_the_first(job: Job, stage: str, done: int, total: int) -> None:
        if job is jobs[0]:
            for child in set(psutil.Process().children()) - unrelated:
                child.kill()

    first, second = batch(jobs, tmp_path, 1, kill_the_first)
    assert (first.status, second.status) == ("failed", "done")
    assert "signal 9" in first.error
    assert not jobs[0].target.exists()


@pytest.mark.slow
def test_the_page_shows_names_as_they_are(card: Path, tmp_path: Path) -> None:
    source = card / "day1" / "<b>&'%.mp4"
    source.write_bytes((card / "day1" / "a.mp4").read_bytes())
    jobs = [Job(source, tmp_path / source.name, Config()), Job(card / "<i>", tmp_path / "x.mp4", Config())]
    assert [result.status for result in batch(jobs, tmp_path, 1)] == ["done", "failed"]
    text = (tmp_path / PAGE).read_text()
    assert "<b>" not in text
    assert "<i>" not in text
    assert "&lt;b&gt;&amp;" in text
    assert 'href="%3Cb%3E%26%27%25.mp4"' in text
    assert text.index("&lt;i&gt;") < text.index("&lt;b&gt;"), "what failed comes first"


def _started(card: Path, out: Path) -> subprocess.Popen[bytes]:
    words = ["batch", str(card), "-o", str(out), "-q", "--jobs", "2"]
    return subprocess.Popen([sys.executable, "-m", "stabilize", *words], cwd=ROOT, start_new_session=True)


def _pictures(folder: Path) -> dict[str, list[bytes]]:
    """All pixels of all results."""
    out = {}
    for file in sorted(folder.rglob("*.[mM][pP]4")):
        with av.open(str(file)) as container:
            out[str(file.relative_to(folder))] = [f.to_ndarray().tobytes() for f in container.decode(video=0)]
    return out


@pytest.mark.slow
def test_a_killed_batch_goes_on_where_it_was(card: Path, tmp_path: Path) -> None:
    out = tmp_path / "steady"
    killed = _started(card, out)
    while not (out / LEDGER).exists() or f'"{DONE}"' not in (out / LEDGER).read_text():
        assert killed.poll() is None
        time.sleep(0.02)
    killed.send_signal(signal.SIGKILL)
    killed.wait()
    _wait_for_session(killed.pid)
    assert _started(card, out).wait(120) == 0
    stabilize_video(card / "day1" / "a.mp4", tmp_path / "alone.mp4")
    undisturbed = _pictures(tmp_path)["alone.mp4"]
    assert _pictures(out) == dict.fromkeys(("day1/a.mp4", "day1/b.MP4", "day2/a.mp4"), undisturbed)
    assert not list(out.rglob("*.part"))
    lines = [json.loads(line) for line in (out / LEDGER).read_text().splitlines()]
    assert max(Counter(line["target"] for line in lines if line["status"] == DONE).values()) == 1


@pytest.mark.slow
@pytest.mark.parametrize("delay_s", [2.0, pytest.param(1.2, marks=pytest.mark.slow)])
@pytest.mark.ci_cases("2.0")
def test_ctrl_c_leaves_nothing_behind(card: Path, tmp_path: Path, delay_s: float) -> None:
    """It reaches the clips twice: from the terminal, and from their batch."""
    stopped = _started(card, tmp_path / "steady")
    time.sleep(delay_s)
    os.killpg(stopped.pid, signal.SIGINT)
    assert stopped.wait(60) in {0, 130}  # 0: it was done by then
    _wait_for_session(stopped.pid)
    assert not list(tmp_path.rglob("*.part"))


def _wait_for_session(session: int) -> None:
    """Until the clips of a killed batch have ended, too."""
    for _ in range(300):
        try:
            os.killpg(session, 0)
        except ProcessLookupError:
            return
        time.sleep(0.1)
    pytest.fail("clips go on without their batch")


def _batch(card: Path, out: Path, *words: str, **options: Any) -> subprocess.CompletedProcess[str]:
    program = [sys.executable, "-m", "stabilize", "batch", str(card), "-o", str(out), *words]
    return subprocess.run(program, cwd=ROOT, capture_output=True, text=True, check=False, **options)


@pytest.mark.exhaustive
def test_a_full_disk_leaves_nothing_half_written(card: Path, tmp_path: Path) -> None:
    out, large = tmp_path / "steady", ("-q", "--codec", "ffv1")
    done = _batch(card / "day1", out, *large, **full_beyond(10_000))
    assert done.returncode == 7
    assert done.stderr.count("failed: ") == 2
    assert {file.name for file in out.rglob("*") if file.is_file()} == {LEDGER, PAGE}
    assert _batch(card / "day1", out, *large).returncode == 0
    assert len(list(out.rglob("*.mkv"))) == 2


@pytest.mark.slow
@pytest.mark.skipif(not Path("/proc/self").exists(), reason="this system has no folder where nobody may write")
def test_an_output_folder_that_is_read_only_is_refused_before_any_work(card: Path) -> None:
    done = _batch(card, Path("/proc/steady"))
    assert (done.returncode, done.stdout) == (4, "")
    assert "/proc/steady" in done.stderr


@pytest.mark.slow
def test_clips_wait_for_memory(card: Path, tmp_path: Path) -> None:
    """All need as much as allowed: one runs after the other."""
    running: list[str] = []

    def note(job: Job, stage: str, done: int, total: int) -> None:
        if job.source.name + str(job.target) not in running:
            running.append(job.source.name + str(job.target))

    jobs = find_jobs([card / "day1"], tmp_path, Config())
    ended = []
    for result in batch(jobs, tmp_path, 3, note, memory_max_bytes=memory_bytes(jobs[0])):
        ended.append(result.status)
        assert len(running) <= len(ended), "the next one started before this one had ended"
    assert ended == ["done"] * 2


def test_results_of_an_earlier_batch_are_no_sources(card: Path, tmp_path: Path) -> None:
    with open_ledger(card / "steady"):
        (card / "steady" / "old.mp4").write_bytes((card / "day1" / "a.mp4").read_bytes())
    assert len(find_jobs([card], tmp_path, Config())) == 3


@pytest.mark.slow
def test_run_with_several_videos_is_a_batch(card: Path, tmp_path: Path) -> None:
    videos = [str(card / "day1" / name) for name in ("a.mp4", "b.MP4")]
    program = [sys.executable, "-m", "stabilize", "run", *videos]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    done = subprocess.run(program, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0
    assert {file.name for file in (tmp_path / "stabilized").iterdir()} == {"a.mp4", "b.MP4", LEDGER, PAGE}
    refused = subprocess.run(
        [*program, "--gyro", "x.csv"], cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
    )
    assert refused.returncode == 2
    assert "need a single video" in refused.stderr


def test_watching_takes_each_clip_once_when_it_is_copied(tmp_path: Path) -> None:
    """A copy grows between two looks; a clip that is changed later comes again."""
    card, late = tmp_path / "card", tmp_path / "card" / "late.mp4"
    card.mkdir()
    events = [
        lambda: (card / "first.mp4").write_bytes(b"whole"),
        lambda: late.write_bytes(b"ha"),
        lambda: late.write_bytes(b"half"),
        lambda: None,
        lambda: late.write_bytes(b"changed"),
        lambda: None,
    ]

    def pause(_: float) -> None:
        events.pop(0)()

    rounds = arriving(lambda: find_jobs([card], tmp_path / "out", Config()), pause)
    names = [[job.source.name for job in next(rounds)] for _ in range(3)]
    assert names == [["first.mp4"], ["late.mp4"], ["late.mp4"]] and not events


@pytest.mark.parametrize("error", ["no device", "a.mp4: no device"])
def test_a_failure_line_names_its_clip_once(error: str, capsys: pytest.CaptureFixture[str]) -> None:
    result: Any = SimpleNamespace(status="failed", error=error, job=SimpleNamespace(source=Path("a.mp4")))
    _show(result, quiet=True, as_json=False)
    assert capsys.readouterr().err.endswith("failed: a.mp4: no device\n")
