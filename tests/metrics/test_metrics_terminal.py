"""What is printed: readable at 80 columns, printable characters only, and progress of long work."""

import io
import sys
import time
from dataclasses import replace
from pathlib import Path

import pytest
from rich.cells import cell_len
from typer.testing import CliRunner

from stabilize.metrics import progress as progress_module
from stabilize.metrics.dataset.layout import Job
from stabilize.metrics.dataset.results import result_texts
from stabilize.metrics.dataset.run import Outcome
from stabilize.metrics.dataset.summary import TABLE_SCORES, terminal_table
from stabilize.metrics.progress import progress
from stabilize.metrics.tables import Table, print_table
from stabilize.terminal import progress as reporter
from tests.metrics.commandline import app

ESCAPES = "\x1b]52;c;cm0=\x07[red]x[/red]\x9b2J\u202e"  # writes the clipboard, rich markup, clears, turns the text
NAME = ESCAPES.replace("/", "")  # a file's
FORMULA = "=cmd|' /C calc'!A0"


def outcomes(methods: int = 2, clips: int = 3, error: str = "") -> list[Outcome]:
    def scores(clip: int) -> dict[str, dict[str, object]]:
        rest = {"input": 1.25, "unit": "share", "better": "higher", "failures": 3, "total": 240}
        return {name: {"value": 0.25 * (clip + 1), **rest} for name in TABLE_SCORES["robust"]}

    return [
        Outcome(
            Job(f"method{m}", "walk", f"clip{c}", Path("i"), Path("o")), None if error else {"scores": scores(c)}, error
        )
        for m in range(methods)
        for c in range(clips)
    ]


def test_names_of_outputs_in_a_heading_are_escaped(capsys: pytest.CaptureFixture[str]) -> None:
    print_table(Table("outputs", ("score", NAME), (("stability", "1"),)))
    text = capsys.readouterr().out
    assert "\x1b" not in text and "[red]x" in text


def test_the_summary_of_nus_is_one_table_of_80_columns(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    categories = ["Crowd", "Parallax", "QuickRotation", "Regular", "Running", "Zooming"]
    found = [replace(o, job=replace(o.job, category=category)) for category in categories for o in outcomes()]
    found[0] = Outcome(found[0].job, None, "broken")
    monkeypatch.setenv("COLUMNS", "80")
    print_table(terminal_table(found, "robust"))
    lines = capsys.readouterr().out.splitlines()
    assert max(map(cell_len, lines)) <= 80 and len(lines) <= 33
    rows = [line.split() for line in lines]
    assert rows[1] == ["category", "method", "stability", "distortion", "cropping", "shake", "swim", "jerk"]
    # The methods are equal on their common clips, so neither is marked.
    assert rows[3:5] == [["Crowd", "method0", *["0.6250"] * 6], ["method1", *["0.5000"] * 6]]
    assert rows[5] == ["(input)", *["1.2500"] * 6]
    assert [row[0] for row in rows[3:24:3]] == [*categories, "all"]
    assert "Clips scored: method0 17/18, method1 18/18." in lines


@pytest.mark.slow
def test_released_csv_columns_keep_their_positions() -> None:
    texts = result_texts(outcomes(), "robust")
    for kind in ("clips", "categories", "methods", "wins"):
        released = Path(__file__).parents[1] / f"released/0b6750e/batch/scores/robust_{kind}.csv"
        assert texts[released.name].startswith(released.read_text().splitlines()[0] + ",worst_jerk,")
        assert texts[released.name].splitlines()[0].endswith(",vibration,swim")
    assert ",3/240,0.2500," in texts["robust_clips.csv"].splitlines()[1]
    assert "| 0.2500 | 3/240 |\n" in texts["robust.md"]


def is_printable(text: str) -> bool:
    return all(c.isprintable() or c == "\n" for c in text)


@pytest.mark.slow
@pytest.mark.usefixtures("score_in_process")
def test_names_are_escaped_on_the_terminal_and_in_tables(
    walk_before: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "200")
    absent = f"{NAME}.mp4"
    rows = [f'{ESCAPES},"{FORMULA}",{ESCAPES},{walk_before},{walk_before}', f"b,c,d,{walk_before},{absent}"]
    manifest = tmp_path / f"{NAME}.csv"
    manifest.write_text("\n".join(["method,category,clip,input,output", *rows]))
    done = CliRunner().invoke(app(), ["score", str(manifest), "-o", str(tmp_path / "scores"), "-j", "1"])
    assert done.exit_code == 3
    assert "\\x1b]52;c;cm0=\\x07[red]x[/red]\\x9b2J\\u202e" in done.stdout
    assert "not scored: b/c/d" in done.stderr and "[red]x[red]" in done.stderr
    written = [p.read_text() for p in (tmp_path / "scores").glob("robust*")]
    assert len(written) == 10
    assert all(map(is_printable, [done.stdout, done.stderr, *written]))
    lines = (tmp_path / "scores" / "robust_clips.csv").read_text().splitlines()
    assert f',"\'{FORMULA}",' in lines[1]


@pytest.mark.slow
def test_a_video_is_shown_by_its_file_name(walk_before: Path, tmp_path: Path) -> None:
    video, page = tmp_path / f"{NAME}<b>.mkv", tmp_path / "page.html"
    video.write_bytes(walk_before.read_bytes())
    done = CliRunner().invoke(app(), ["metrics", str(video), "--ref", str(video), "--report", str(page)])
    assert done.exit_code == 0
    assert "\\x07[red]x[red]\\x9b2J\\u202e<b>.mkv" in done.stdout
    assert is_printable(done.stdout) and is_printable(done.stderr) and is_printable(page.read_text())
    assert "<b>" not in page.read_text()
    assert f"wrote {page}" in done.stderr


def test_results_of_hostile_names_keep_their_columns() -> None:
    job = Job(f"a|b{ESCAPES}", "c,d;\n", FORMULA, Path("i"), Path("o"))
    texts = result_texts([Outcome(job, None, "x\r\n=1")], "robust")
    assert all(map(is_printable, texts.values()))
    table = [line for line in texts["robust.md"].splitlines() if line.startswith("|")]
    assert len({line.replace("\\|", "").count("|") for line in table[:3]}) == 1


def test_markup_in_a_table_is_text(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    print_table(Table("[b]t[/b]", ("[i]h[/i]", "x"), (("[red]x[/red]", ":smile:"),), ("[link=x]y[/link]",)))
    out = capsys.readouterr().out
    assert all(text in out for text in ("[b]t[/b]", "[i]h[/i]", "[red]x[/red]", ":smile:", "[link=x]y[/link]"))


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize("stream", [io.StringIO, Terminal])
def test_long_work_shows_progress_before_its_first_step(
    stream: type[io.StringIO], monkeypatch: pytest.MonkeyPatch
) -> None:
    stderr = stream()
    monkeypatch.setattr(sys, "stderr", stderr)
    monkeypatch.setattr(progress_module, "BAR_DELAY_S", 0.01)
    monkeypatch.setattr(reporter, "LINE_INTERVAL_S", 0.01)
    monkeypatch.setenv("TERM", "xterm")
    end = time.monotonic() + 20
    with progress("judging [red]x[/red]\x1b]52;\x07", 40, True):
        while "judging" not in stderr.getvalue():
            assert time.monotonic() < end, "nothing was printed"
            time.sleep(0.01)
    assert "[red]x[/red]" in stderr.getvalue() and "\x1b]52" not in stderr.getvalue()


@pytest.mark.parametrize("stream", [io.StringIO, Terminal])
def test_short_work_shows_no_progress(stream: type[io.StringIO], monkeypatch: pytest.MonkeyPatch) -> None:
    stderr = stream()
    monkeypatch.setattr(sys, "stderr", stderr)
    monkeypatch.setenv("TERM", "xterm")
    with progress("judging x", 40, True) as tick:
        assert tick is not None
        tick(1)
    assert stderr.getvalue() == ""
