"""The documents: every command is valid, the tutorial and the how-to pages run, and no link is dead."""

import contextlib
import io
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
import pytest

from stabilize.cli.app import command
from stabilize.cli.boundary import run
from stabilize.config import Config, load_config
from stabilize.pipeline.plan import with_output_rate
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.rules import check_rules
from tests.documented_commands import commands
from tests.flat_scenes import write_masks
from tests.pasted import ROOT, blocks, run_page, write_stand_ins
from tests.short_clips import CLIPS, write_small

PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
NUMBER = re.compile(r"\d+(?:\.\d+)?")
SMALLEST = 6, (128, 72)  # frames, and their size
LIVE_PAGE = ROOT / "docs/guide/live.md"
HOW_TO_PAGES = ["index", *(f"guide/{name}" for name in ("smoothing", "footage", "effects", "long-videos", "editors"))]


@pytest.fixture
def clips(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder with stand-ins for the sample clips."""
    monkeypatch.setenv("STABILIZE_MOTIONS", str(tmp_path / "motions"))  # users have the analysis cache
    write_stand_ins(tmp_path)
    return tmp_path


def validate(words: list[str]) -> None:
    """Raise what the program would for an unknown word or an invalid setting. Writes to the current folder."""
    if words[0].startswith("-") or {"-h", "--help", "--help-all"} & {*words}:
        with contextlib.redirect_stdout(io.StringIO()):
            assert words == ["--install-completion"] or not command().main(words, standalone_mode=False)
        return
    group: Any = command()
    context = group.make_context("stabilize", list(words))
    while hasattr(group, "resolve_command"):
        name, group, rest = group.resolve_command(context, [*context._protected_args, *context.args])
        context = group.make_context(name, rest, parent=context)
    if "print_config" not in context.params:
        return
    if context.params["config"]:
        Path(context.params["config"]).write_text("[path]\n")
    with open("resolved.toml", "w") as file, contextlib.redirect_stdout(file):
        command().main([*words, "--print-config"], standalone_mode=False)
    if words[0] == "run":
        check_rules(with_output_rate(load_config(Path("resolved.toml"), Config())), RunRequest(None))


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_every_command_is_valid(page: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for words in commands(page):
        validate(words)


@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("stabilize runn a.mp4", "no such command"),
        ("$ stabilize run a.mp4 --no-such", "No such option"),
        ("cat a | stabilize gyro sink | cat", "No such command"),
        ("stabilize run a.mp4 \\\n  --max-crop 20  # percent", "--max-crop"),
        ("stabilize batch card --set path.smoothnes=1 > log", "smoothnes"),
        ("stabilize run a.mp4 --hyperlapse 8 --slow 2", "--hyperlapse"),
    ],
)
def test_an_invalid_command_is_found(line: str, error: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("page.md").write_text(f"```\n{line}\n```\n")
    (words,) = commands(Path("page.md"))
    with pytest.raises(Exception, match=f"(?i){error}"):
        validate(words)


@pytest.mark.exhaustive
def test_the_tutorial_runs_and_prints_what_it_shows(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    page, folder = ROOT / "docs/guide/tutorial.md", shutil.copytree(CLIPS, tmp_path / "clips")
    monkeypatch.setenv("STABILIZE_MOTIONS", str(tmp_path / "motions"))
    assert run_page(page, folder) == commands(page)

    capsys.readouterr()
    assert run(["run", str(folder / "handheld.mp4"), "--overwrite"]) == 0
    (shown,) = (text for kind, text in blocks(page) if kind == "text")
    printed = "".join(capsys.readouterr().out.splitlines(keepends=True)[1 : 1 + shown.count("\n")])
    assert NUMBER.sub("#", printed) == NUMBER.sub("#", shown)
    assert [*map(float, NUMBER.findall(printed))] == pytest.approx([*map(float, NUMBER.findall(shown))], rel=0.1)


@pytest.mark.slow
@pytest.mark.parametrize("name", HOW_TO_PAGES)
@pytest.mark.ci_cases("index", "guide/smoothing", "guide/editors")
def test_a_how_to_page_runs(name: str, tmp_path: Path) -> None:
    """None of them needs a gyro log, so a few frames are enough."""
    if name == "guide/editors":
        otio = pytest.importorskip("opentimelineio")
        used = otio.opentime.TimeRange(otio.opentime.RationalTime(1, 30), otio.opentime.RationalTime(4, 30))
        clip = otio.schema.Clip("a.mp4", otio.schema.ExternalReference("card/a.mp4"), used)
        timeline = otio.schema.Timeline("cut", [otio.schema.Track(children=[clip])])
        for file in ("cut.otio", "cut.edl"):
            otio.adapters.write_to_file(timeline, str(tmp_path / file))
    page = ROOT / "docs" / f"{name}.md"
    for clip in ("walk.mp4", "clip.mp4", "dive.mp4", "GX010123.MP4", "GX020123.MP4"):
        if clip in page.read_text(encoding="utf-8"):
            frames, size = {"guide/effects": (16, (128, 72)), "guide/editors": (12, (256, 144))}.get(name, SMALLEST)
            write_small("handheld", tmp_path / clip, frames, size)
    mask = np.zeros((72, 128), np.uint8)
    mask[:8, :24] = 255
    cv2.imwrite(str(tmp_path / "mask.png"), mask)
    write_masks(tmp_path / "matte.mp4", [mask] * 6)
    cv2.imwrite(str(tmp_path / "logo.png"), mask[:16, :32])
    (tmp_path / "grade.cube").write_text("LUT_1D_SIZE 2\n0 0 0\n1 0.9 0.8\n")
    (tmp_path / "card").mkdir()
    write_small("handheld", tmp_path / "card" / "a.mp4", 6, (128, 72))
    local_commands = [words for words in commands(page) if "--scheduler" not in words]
    assert run_page(page, tmp_path) == local_commands != []


@pytest.mark.exhaustive
def test_the_page_on_inspection_runs(tmp_path: Path) -> None:
    page = ROOT / "docs/guide/inspect.md"
    write_small("handheld", tmp_path / "clip.mp4", 8, (128, 72))
    assert run_page(page, tmp_path) == [words for words in commands(page) if words[0] != "tune"]
    assert len(list(tmp_path.glob("flow/*.flo"))) == 7


@pytest.mark.slow
def test_the_python_page_runs(clips: Path) -> None:
    script = "\n".join(text for kind, text in blocks(ROOT / "docs/guide/python.md") if kind == "python")
    done = subprocess.run(
        [sys.executable, "-"], input=script, capture_output=True, text=True, check=False, cwd=clips, timeout=1200
    )
    assert done.returncode == 0, done.stderr[-2000:]
    written = {file.stem for file in clips.glob("*.mp4")}
    assert {"steady", "steps", "fused", "closer", "bright", "own"} <= written
    assert "\nTrue (" in done.stdout, "the separate stages use the gyro log"


@pytest.mark.slow
def test_the_notebook_runs(clips: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(clips)
    cells = json.loads((ROOT / "docs" / "paths.ipynb").read_text())["cells"]
    exec("\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"), {})
    assert (clips / "smoother.mp4").exists()


def anchors(page: Path) -> set[str]:
    """The anchors that GitHub gives to the headings of a page."""
    headings = re.findall(r"^#+ (.*)", page.read_text("utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in headings}


@pytest.mark.parametrize(
    "page",
    [*PAGES, ROOT / "CHANGELOG.md", ROOT / "CONTRIBUTING.md", ROOT / "benchmarks/README.md"],
    ids=lambda page: str(page.relative_to(ROOT)),
)
def test_links_work_without_the_site(page: Path) -> None:
    prose = re.sub(r"```.*?```", "", page.read_text("utf-8"), flags=re.DOTALL)
    for name, anchor in re.findall(r"\]\(([\w./-]*)(?:#([\w-]+))?\)", prose):
        target = page.parent / name if name else page
        assert target.exists() and (not anchor or anchor in anchors(target)), f"{name}#{anchor}"


@pytest.fixture(scope="module")
def calibrated(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with the clip, the log and the profile of the guide to live video."""
    folder = tmp_path_factory.mktemp("live")
    write_small("walk", folder / "walk.mp4", 60, (256, 144))
    shutil.copy(ROOT / "samples/clips/walk.csv", folder)
    calibration = "-m stabilize gyro sync walk.mp4 --gyro walk.csv --save-profile camera.toml"
    assert calibration.removeprefix("-m ") in LIVE_PAGE.read_text()
    subprocess.run([sys.executable, *calibration.split()], check=True, capture_output=True, cwd=folder)
    return folder


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("mkfifo") or sys.platform == "win32", reason="needs named pipes")
@pytest.mark.skipif(not shutil.which("ffmpeg"), reason="ffmpeg is not installed")
def test_the_named_pipes_of_live_video_run(calibrated: Path) -> None:
    (example,) = (text for _, text in blocks(LIVE_PAGE) if "mkfifo" in text)
    script = f'stabilize() {{ "$0" -m stabilize "$@" --json; }}\n{example}\nwait'
    done = subprocess.run(["sh", "-ec", script, sys.executable], capture_output=True, check=True, cwd=calibrated)
    assert json.loads(done.stdout)["gyro_fraction"] > 0
    with av.open(str(calibrated / "received.ts")) as received:
        assert sum(1 for _ in received.decode(video=0)) == 60


@pytest.mark.slow
def test_the_python_example_of_live_video_runs(calibrated: Path) -> None:
    script = "\n".join(text for kind, text in blocks(LIVE_PAGE) if kind == "python")
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True, cwd=calibrated)
    assert float(done.stdout.split()[-1]) == pytest.approx(1, abs=0.005), "the log begins a second before the clip"
