"""Every benchmark script starts, and benchmarks/README.md lists it."""

from __future__ import annotations

import runpy
import sys
from pathlib import Path

import pytest

FOLDER = Path(__file__).parents[1] / "benchmarks"
SCRIPTS = sorted(
    ".".join(file.relative_to(FOLDER).with_suffix("").parts).removesuffix(".__main__")
    for file in FOLDER.rglob("*.py")
    if '"__main__"' in file.read_text()
)


def test_the_readme_lists_every_script():
    listed = (FOLDER / "README.md").read_text()
    assert SCRIPTS
    assert [name for name in SCRIPTS if f"`{name}`" not in listed] == []


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*found in sys.modules:RuntimeWarning")
@pytest.mark.parametrize("name", SCRIPTS)
def test_a_script_shows_its_help(name, monkeypatch, capsys):
    monkeypatch.setattr(sys, "argv", [name, "--help"])
    with pytest.raises(SystemExit) as ended:
        runpy.run_module(f"benchmarks.{name}", run_name="__main__")
    assert ended.value.code == 0
    assert f"usage: python -m benchmarks.{name} " in capsys.readouterr().out
