"""The documents: every command in them is one, every line of Python runs, and the site has no dead link."""

from __future__ import annotations

import json
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from stabilize.cli.app import command
from tests.fuzz.server import Server
from tests.pasted import run_pasted
from tests.short_clips import SMALL, TWO_SECONDS, write_small

ROOT = Path(__file__).parents[1]
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").glob("*.md"))]
KINDS = {"sh", "python", "toml", "dockerfile", ""}  # without a name: a drawing, a table
PASTED = ("tutorial.md",)  # pages whose commands are run one after the other


def blocks(page: Path) -> list[tuple[str, str]]:
    """Kind and text of each block of code."""
    return re.findall(r"^```(\w*)\n(.*?)^```$", page.read_text(), re.MULTILINE | re.DOTALL)


def commands(page: Path) -> list[list[str]]:
    """The words of each call of the program."""
    lines = [line for kind, text in blocks(page) if kind == "sh" for line in text.replace("\\\n", " ").splitlines()]
    parts = [part.strip() for line in lines for part in re.split(r"\||&&|;", line.split(" #")[0])]
    return [shlex.split(part)[1:] for part in parts if part.startswith("stabilize ")]


@pytest.fixture
def clips(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The committed clips, two seconds of each in small frames, with their logs."""
    monkeypatch.setenv("STABILIZE_MOTIONS", str(tmp_path / "motions"))  # users have the cache of analyses
    for clip in (ROOT / "samples" / "clips").glob("*.mp4"):
        write_small(clip.stem, tmp_path / clip.name, TWO_SECONDS, SMALL)
        shutil.copy(clip.with_suffix(".csv"), tmp_path)
    return tmp_path


def parse(words: list[str]) -> None:
    """Raise what the program would for words that it does not know, without doing anything."""
    group: Any = command()
    context = group.make_context("stabilize", list(words))
    while hasattr(group, "resolve_command"):
        name, group, rest = group.resolve_command(context, [*context._protected_args, *context.args])
        context = group.make_context(name, rest, parent=context)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_every_command_is_one(page: Path) -> None:
    assert {kind for kind, _ in blocks(page)} <= KINDS
    for words in commands(page):
        parse(words)


@pytest.mark.parametrize("words", [["runn", "a.mp4"], ["run", "a.mp4", "--no-such"], ["gyro", "sink"]])
def test_this_test_would_see_a_wrong_one(words: list[str]) -> None:
    with pytest.raises(Exception, match=r"(?i)no such"):
        parse(words)


@pytest.mark.slow
@pytest.mark.parametrize("page", PASTED)
def test_commands_can_be_pasted(page: str, clips: Path) -> None:
    for name in ("walk", "handheld"):  # filling the frame takes long, and no command here needs a log
        write_small(name, clips / f"{name}.mp4", 20, SMALL)
    script = "\n".join(text for kind, text in blocks(ROOT / "docs" / page) if kind == "sh")
    with Server() as server:
        run_pasted(script.replace("stabilize run ", "stabilize run -y "), clips, server)


@pytest.mark.slow
def test_the_python_page_runs(clips: Path) -> None:
    script = "\n".join(text for kind, text in blocks(ROOT / "docs" / "python.md") if kind == "python")
    done = subprocess.run(
        [sys.executable, "-"], input=script, capture_output=True, text=True, check=False, cwd=clips, timeout=1200
    )
    assert done.returncode == 0, done.stderr[-2000:]
    assert {"steady.mp4", "steps.mp4", "closer.mp4", "bright.mp4", "own.mp4"} <= {file.name for file in clips.iterdir()}


@pytest.mark.slow
def test_the_notebook_runs(clips: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(clips)
    cells = json.loads((ROOT / "docs" / "paths.ipynb").read_text())["cells"]
    exec("\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"), {})
    assert (clips / "smoother.mp4").exists()


@pytest.mark.slow
def test_the_site_is_built_without_a_dead_link(tmp_path: Path) -> None:
    pytest.importorskip("mkdocs")
    words = [sys.executable, "-m", "mkdocs", "build", "--strict", "--quiet", "--site-dir", str(tmp_path / "site")]
    done = subprocess.run(words, capture_output=True, text=True, check=False, cwd=ROOT)
    assert done.returncode == 0, done.stderr
    assert "https://fonts" not in (tmp_path / "site" / "index.html").read_text()
