"""Which clips a batch has and how it shows them: any name, lists as people save them, several cards, late logs."""

import io
import os
import shutil
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import rich.console

from stabilize import Config
from stabilize.batches import page
from stabilize.batches.jobs import Job, find_jobs
from stabilize.batches.ledger import DONE, FAILED
from stabilize.batches.logs import list_of_logs
from stabilize.batches.run import PAGE, Result, batch
from stabilize.batches.watch import arriving
from stabilize.cli import batch as command
from stabilize.cli.boundary import run
from stabilize.errors import InputError, UsageError
from stabilize.files.videos import open_video
from stabilize.fusion.sync.folder import FoundLog
from stabilize.pipeline.plan import with_output_rate
from tests.stabilize.video import clipmaker

HOSTILE = "\x1b]0;title\x07[red]x.mp4"
NOT_UTF_8 = os.fsdecode(b"Z\xfcrich.mp4")
LOG = "t_s,gx,gy,gz\n" + "".join(f"{n / 100},{n % 7},{n % 5},{n % 3}\n" for n in range(50))


@pytest.fixture
def cards(tmp_path: Path) -> list[Path]:
    """Two cards of cameras that count alike."""
    places = [tmp_path / name / "DCIM" for name in ("card1", "card2")]
    for place in places:
        place.mkdir(parents=True)
        (place / "0001.mp4").touch()
    return places


def targets(sources: list[Path], folder: Path) -> list[str]:
    return [str(job.target.relative_to(folder)) for job in find_jobs(sources, folder, Config())]


def test_clips_of_two_cards_lie_apart(cards: list[Path], tmp_path: Path) -> None:
    apart = ["card1/DCIM/0001.mp4", "card2/DCIM/0001.mp4"]
    assert targets(cards, tmp_path / "out") == apart
    assert targets([card / "0001.mp4" for card in cards], tmp_path / "out") == apart
    listing = tmp_path / "list.csv"
    listing.write_text(list_of_logs([card / "0001.mp4" for card in cards], [None, None], tmp_path))
    assert targets([listing], tmp_path / "out") == apart
    (cards[1] / "0001.mp4").rename(cards[1] / "0002.mp4")
    assert targets(cards, tmp_path / "out") == ["0001.mp4", "0002.mp4"], "where no two are the same, as ever"


def test_logs_are_looked_for_on_two_cards(
    cards: list[Path], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "logs").mkdir()
    (tmp_path / "logs" / "a.csv").write_text(LOG)
    listing = tmp_path / "list.csv"
    words = ["gyro", "match", *map(str, cards), "--logs", str(tmp_path / "logs"), "-o", str(listing)]
    assert run(words) == 0
    assert capsys.readouterr().out.count("no matching log") == 2
    assert [job.source for job in find_jobs([listing], tmp_path / "out", Config())] == [c / "0001.mp4" for c in cards]


def test_outputs_that_a_list_gives_twice_are_refused(cards: list[Path], tmp_path: Path) -> None:
    (tmp_path / "list.csv").write_text("source,output\ncard1/DCIM/0001.mp4,a.mp4\ncard2/DCIM/0001.mp4,a.mp4\n")
    with pytest.raises(UsageError, match="both be written"):
        find_jobs([tmp_path / "list.csv"], tmp_path, Config())


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_a_list_for_a_batch_as_excel_saves_it(encoding: str, tmp_path: Path) -> None:
    (tmp_path / "Zürich.mp4").touch()
    text = "My clips\r\n\r\nSource ;Gyro;path.smoothness_s\r\nZürich.mp4;a.csv;2,5\r\n;;\r\n"
    (tmp_path / "list.csv").write_bytes(text.encode(encoding))
    (job,) = find_jobs([tmp_path / "list.csv"], tmp_path / "out", Config())
    assert job.source == tmp_path / "Zürich.mp4" and job.source.exists()
    assert (job.gyro, job.config.path.smoothness_s) == (tmp_path / "a.csv", 2.5)


def test_the_frame_rate_in_a_list_overrides_that_of_the_batch(tmp_path: Path) -> None:
    for name in ("a.mp4", "b.mp4"):
        (tmp_path / name).touch()
    (tmp_path / "list.csv").write_text("source,decode.fps\na.mp4,10\nb.mp4,\n")
    jobs = find_jobs([tmp_path / "list.csv"], tmp_path / "out", fps=15)
    assert [with_output_rate(job.config).render.fps for job in jobs] == [10, 15]


def test_a_listed_or_tuned_output_rate_overrides_the_fps_option(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name in ("a.mp4", "b.mp4", "c.mp4"):
        Path(name).touch()
    Path("list.csv").write_text("source,render.fps\na.mp4,\nb.mp4,12\nc.mp4,\n")
    Path("out").mkdir()
    Path("out/stabilize-tuned.json").write_text('{"a.mp4": {"render.fps": 24}}')
    started = []
    monkeypatch.setattr("stabilize.batches.run.batch", lambda jobs, *_, **__: started.extend(jobs) or ())
    assert run(["batch", "list.csv", "-o", "out", "--fps", "15", "-q"]) == 0
    assert [with_output_rate(job.config).render.fps for job in started] == [24, 12, 15]


@pytest.mark.parametrize("source", ["a.mp4", ".", "list.csv"])
def test_a_job_has_the_settings_that_the_caller_gave(source: str, tmp_path: Path) -> None:
    (tmp_path / "a.mp4").touch()
    (tmp_path / "list.csv").write_text("source\na.mp4\n")
    (job,) = find_jobs([tmp_path / source], tmp_path / "out", fps=15)
    assert (job.config.decode.fps, job.config.render.fps) == (15, None)


def test_two_rates_for_a_video_are_refused_before_the_batch_starts(tmp_path: Path) -> None:
    (tmp_path / "a.mp4").touch()
    assert run(["batch", str(tmp_path), "-o", str(tmp_path / "out"), "--fps", "15", "--output-fps", "30"]) == 2
    assert not (tmp_path / "out").exists()


def test_a_list_without_clips_says_what_is_missing(tmp_path: Path) -> None:
    (tmp_path / "list.csv").write_text("clip\na.mp4\n")
    with pytest.raises(UsageError, match="`source`"):
        find_jobs([tmp_path / "list.csv"], tmp_path, Config())
    (tmp_path / "list.csv").write_text("source,gyro\na.mp4,b,c\n")
    with pytest.raises(InputError, match="line 2"):
        find_jobs([tmp_path / "list.csv"], tmp_path, Config())


def test_a_name_that_no_file_can_have_is_one_failed_clip(tmp_path: Path) -> None:
    (tmp_path / "list.csv").write_text("source\na\0b.mp4\n" + "n" * 300 + ".mp4\n")
    jobs = find_jobs([tmp_path / "list.csv"], tmp_path / "out", Config())
    assert [result.status for result in batch(jobs, tmp_path / "out")] == ["failed", "failed"]


def test_a_list_of_names_in_any_bytes_is_read_again(tmp_path: Path) -> None:
    videos = [tmp_path / "day, 1.mp4", tmp_path / "Zürich.mp4", tmp_path / NOT_UTF_8]
    for video in videos:
        video.touch()
    logs = [FoundLog(tmp_path / "a.csv", 0.0, True), None, None]
    (tmp_path / "list.csv").write_bytes(os.fsencode(list_of_logs(videos, logs, tmp_path)))
    jobs = find_jobs([tmp_path / "list.csv"], tmp_path / "out", Config())
    assert [job.source for job in jobs] == videos
    assert jobs[0].gyro == tmp_path / "a.csv"


def test_the_page_lists_poorly_tracked_clips_before_the_measured_ones(tmp_path: Path) -> None:
    def record(name: str, shift_percent: float, **more: str) -> dict[str, Any]:
        report = {"shake_after": {"shift_percent": shift_percent}, "warnings": []} | more
        return {"status": DONE, "source": name, "target": name, "verdict": "", "report": report}

    records = [record("steady", 0.1), record("shaky", 2.0), record("dark", 0.0, shake_unknown="untracked")]
    records += [record("brief", 5.0, shake_unknown="short"), record("broken", 0.0) | {"status": "failed"}]
    records += [record("logged", 5.0, shake_unknown="imprecise")]  # It is stabilised, only without a prediction.
    text = page.page(records, tmp_path)
    order = ["broken", "dark", "shaky", "steady", "brief", "logged"]
    assert sorted(order, key=lambda name: text.index(f">{name}<")) == order
    assert text.index("2.00 %") < text.index("0.10 %") and "5.00 %" not in text  # the values of that order


def test_the_page_links_names_that_are_not_utf_8(tmp_path: Path) -> None:
    record = {"status": DONE, "source": "x", "target": NOT_UTF_8, "verdict": "", "report": None}
    assert 'href="Z%FCrich.mp4"' in page.page([record], tmp_path)


@pytest.mark.slow
def test_a_clip_whose_name_is_not_utf_8_is_steadied_and_shown(tmp_path: Path) -> None:
    try:
        clipmaker.write(tmp_path / "x.mp4").rename(tmp_path / NOT_UTF_8)
    except OSError:
        pytest.skip("this file system has names in UTF-8 only")
    out = tmp_path / "out"
    assert [result.status for result in batch(find_jobs([tmp_path / NOT_UTF_8], out, Config()), out)] == ["done"]
    text = (out / PAGE).read_text()
    assert 'href="Z%FCrich.mp4"' in text and r"Z\udcfcrich.mp4" in text


def test_a_log_that_comes_later_makes_a_clip_anew(tmp_path: Path) -> None:
    clip = tmp_path / "a.mp4"
    clip.write_bytes(b"video")
    job = Job(clip, tmp_path / "out" / "a.mp4", Config())
    before = job.key()
    rounds = arriving(lambda: [job], lambda _: None)
    assert next(rounds) == [job]
    (tmp_path / "a.txt").write_text("not a log")
    assert job.key() == before
    (tmp_path / "a.csv").write_text(LOG)
    assert job.key() != before
    assert next(rounds) == [job]


def test_the_page_takes_each_picture_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A batch that watches a folder writes it again for each clip that arrives."""
    opened: list[Path] = []

    def noted(video: Path) -> Any:
        opened.append(video)
        return open_video(video)

    monkeypatch.setattr(page, "open_video", noted)
    first = clipmaker.write(tmp_path / "a.mp4")
    record = {"status": DONE, "source": "x", "verdict": "", "report": None}
    text = page.page([record | {"target": "a.mp4"}], tmp_path)
    shutil.copy(first, tmp_path / "b.mp4")
    again = page.page([record | {"target": name} for name in ("a.mp4", "b.mp4")], tmp_path)
    assert opened == [first, tmp_path / "b.mp4"]
    assert (text.count("<img"), again.count("<img")) == (1, 2)


def test_the_page_shows_control_characters_as_escapes(tmp_path: Path) -> None:
    text = page.page([{"status": FAILED, "source": HOSTILE, "target": "x", "error": HOSTILE}], tmp_path)
    assert "\x1b" not in text and text.count(r"\x1b]0;title") == 2


def test_the_progress_bar_shows_names_as_they_are(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Neither escape sequences nor rich's markup."""
    terminal = io.StringIO()
    console = partial(rich.console.Console, file=terminal, force_terminal=True, width=200)
    monkeypatch.setattr("rich.console.Console", lambda stderr: console())
    monkeypatch.setattr(command, "on_terminal", lambda: True)
    job = Job(tmp_path / HOSTILE, tmp_path / "out", Config())
    with command._progress(1, True) as (step, clip_done):
        assert step
        step(job, "analyse", 1, 2)
        clip_done(Result(job, "done"))
        step(job, "render", 1, 2)
    assert r"\x1b]0;title\x07[red]x.mp4: render" in terminal.getvalue()
    assert "\x1b]0" not in terminal.getvalue()


@pytest.mark.parametrize("setting", ["lens", "ois"])
def test_the_files_of_a_list_are_never_taken_from_the_working_folder(setting, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("card").mkdir()
    for file in ("values", "card/values", "card/off"):
        Path(file).write_text("1")
    Path("card/list.csv").write_text(f"source,gyro.{setting}\na.mp4,values\nb.mp4,off\n")
    named, off = (getattr(job.config.gyro, setting) for job in find_jobs([Path("card/list.csv")], Path("out")))
    assert Path(named) == Path("card/values")
    assert (off == "off") == (setting == "ois")


def test_a_folder_gives_the_footage_of_broadcast_cameras_and_discs_but_no_proxies(tmp_path):
    card = tmp_path / "card"
    card.mkdir()
    footage = ["A001.MXF", "VTS_01_1.VOB", "tape.dv"]
    for name in (*footage, "GL010123.LRV", "A001M01.XML"):
        (card / name).touch()
    assert sorted(job.source.name for job in find_jobs([card], tmp_path / "out", Config())) == footage
