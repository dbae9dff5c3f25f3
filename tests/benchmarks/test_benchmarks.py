"""The published tables agree with the saved results, a run resumes, and every tool starts."""

import json
import math
import re
import runpy
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import numpy as np
import pytest

from benchmarks import pages, runner
from benchmarks.__main__ import main, select_cases
from benchmarks.peers import ROOT, PeerError
from benchmarks.quality import comparison, unseen
from benchmarks.records import RESULTS, load_record, save_record, to_json
from benchmarks.speed import scaling
from benchmarks.study import STUDIES, load_study, range_table
from tests.source_tree import PACKAGES

FOLDER = ROOT / "benchmarks"
SCRIPTS = sorted(
    ".".join(file.relative_to(FOLDER).with_suffix("").parts).removesuffix(".__main__")
    for file in FOLDER.rglob("*.py")
    if file != FOLDER / "__main__.py" and '"__main__"' in file.read_text()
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


def test_the_pages_agree_with_the_saved_results():
    stale = [str(file) for file, text in pages.generate(ROOT).items() if (ROOT / file).read_text("utf-8") != text]
    assert not stale, "run `python -m benchmarks --tables`"


def test_every_generated_block_has_one_place_in_the_pages():
    marked = [name for page in pages.PAGES for name in pages.BLOCK.findall((ROOT / page).read_text("utf-8"))]
    generated = [block for name in STUDIES for block in load_study(name).blocks]
    assert sorted(marked) == sorted(generated)


def test_saved_results_cover_all_cases_of_a_study():
    for file in (ROOT / RESULTS).glob("*.json"):
        assert list(load_record(ROOT, file.stem)["cases"]) == list(load_study(file.stem).cases)


def test_results_replace_only_their_own_blocks(tmp_path):
    source = {"version": "9.9", "commit": "c0ffee1", "date": "2001-02-03", "machine": "an abacus"}
    save_record(
        tmp_path, "speed.live", source, json.loads(to_json({"live-0": {"median_ms": 4321.2, "p99_ms": math.nan}}))
    )
    files, page = pages.generate(tmp_path), Path("docs/internals/benchmarks/speed.md")
    old, new = (
        {one[1]: one[0] for one in pages.BLOCK.finditer(text)}
        for text in ((ROOT / page).read_text("utf-8"), files[page])
    )
    assert {name for name in old if old[name] != new[name]} == {"live"}
    assert "| 4321 |  |" in new["live"]
    assert source["commit"] in new["live"] and source["machine"] in new["live"]
    assert source["date"] not in files[page] and source["version"] not in new["live"]
    assert files[Path("README.md")] == (ROOT / "README.md").read_text("utf-8")


def test_the_comparison_counts_wins_in_each_metrics_direction_and_draws_every_setting():
    def clip(shake, view, distortion):
        peer = {"shake": 6.4, "roll": 1, "acceleration": 1, "cropping_ratio": 0.8, "distortion": 0.999}
        own = peer | {"shake": shake, "cropping_ratio": view, "distortion": distortion}
        versions = {f"vid.stab {frames}": peer for frames in comparison.SMOOTHINGS}
        return {"input": peer} | versions | {f"stabilize {name}": own for name in comparison.CROP_LIMITS}

    results = {"a": clip(1.6, 0.9, 0.99), "b": clip(3.2, 0.85, 0.99), "c": clip(12.8, 0.7, 1)}
    shake, _, _, view, distortion = (
        row.strip("| ").split(" | ")[1:] for row in comparison.summary(results).splitlines()[2:]
    )
    assert shake == ["1.00", "1.00", "0.50", "0.50 times", "2"]
    assert view[-2:] == ["+0.05", "2"] and distortion[-2:] == ["-0.009", "1"]
    lines = ElementTree.fromstring(comparison.chart(results)).findall(".//{*}polyline")
    own, peer, _ = (np.array([point.split(",") for point in line.get("points").split()], int) for line in lines)
    assert own.shape == (3, 2) and (own > peer).all()  # wider is further right, and steadier is further down


@pytest.mark.parametrize(("cropping_ratio", "expected"), [(0.95, 3 / 9), (0.8, 3 / 4), (0.7, 1), (0.5, 3.5 / 2)])
def test_the_comparison_at_equal_crop_interpolates_but_does_not_extrapolate(cropping_ratio, expected):
    points = {"input": (1, 10), "vid.stab 10": (0.9, 8), "vid.stab 30": (0.8, 4), "vid.stab 60": (0.6, 2)}
    points |= {"stabilize max crop 5 %": (0.99, 9), "stabilize 10 %": (0.7 if cropping_ratio < 0.7 else 0.98, 4)}
    points["stabilize default"] = cropping_ratio, 3
    clip = {name: {"cropping_ratio": ratio, "shake": shake} for name, (ratio, shake) in points.items()}
    equal = comparison.at_equal_crop(clip)
    assert equal[comparison.OURS]["shake"] / equal[comparison.PEER]["shake"] == pytest.approx(expected)


def test_nearly_equal_shake_is_a_win_for_neither_program():
    shakes = {"uncorrected": (1.0, 1.001), "steadier": (1.0, 1.1)}
    results = {
        clip: {"first": {"shake": first}, "second": {"shake": second}} for clip, (first, second) in shakes.items()
    }
    assert comparison.wins(results, "shake", "first", "second") == 1
    assert comparison.wins(results, "shake", "second", "first") == 0


def test_the_readmes_table_chart_and_counts_are_all_at_equal_crop():
    def score(view, shake):
        return {"cropping_ratio": view} | dict.fromkeys(unseen.METRICS, shake)

    def clip(shake):
        """At our cropping ratio of 0.8, vid.stab's shake is 12.8 px, or 2 %."""
        peer = {f"vid.stab {frames}": score(0.6, 6.4) for frames in comparison.SMOOTHINGS}
        own = {f"stabilize {name}": score(0.8, shake) for name in comparison.CROP_LIMITS}
        return {"input": score(1, 19.2)} | peer | own

    results = {"lost": clip(25.6), "won": clip(6.4), "close": clip(9.6), "unmeasured": clip(math.nan)}
    assert "| shake (%) | 3.00 | 2.00 | 1.50 | 2 | 1 |" in unseen.medians_table(results)
    bars = ElementTree.fromstring(unseen.chart(results)).findall("{*}line")
    lengths = np.array([int(bar.get("x2")) - int(bar.get("x1")) for bar in bars])
    assert lengths / lengths[-1] == pytest.approx(np.log2([0.5, 0.75, 2]), abs=0.01)


def test_a_table_of_ranges_leaves_out_what_was_not_measured():
    text = range_table({"a": 1, "b": 1}, [[value, math.nan] for value in (math.nan, 9, 1, 2)])
    assert text.splitlines()[2:] == ["| a | 1.0 | 2.0 | 9.0 |", "| b |  |  |  |"]


def test_the_code_digest_covers_sources_and_weights_but_not_results(tmp_path):
    def changes_digest(name):
        before = runner.code_digest(tmp_path)
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(before)
        return runner.code_digest(tmp_path) != before

    assert all(map(changes_digest, ["stabilize/a.py", "stabilize/a.py", "stabilize/b.so", "metrics/c/d.safetensors"]))
    assert all(changes_digest(f"{package}/a.py") for package in PACKAGES)
    assert not any(map(changes_digest, ["benchmarks/results/a.json", "benchmarks/work/b", "gyro/__pycache__/c.pyc"]))


@pytest.mark.slow
def test_the_projection_to_more_cores_sees_every_phase_of_a_run(tmp_path):
    run = ["run", "samples/demo.mp4", "--end", "0.3", "-o", tmp_path / "out.mp4", "--json"]
    command = [sys.executable, "-c", scaling.PROGRAM, "2", *run]
    printed = subprocess.check_output(command, cwd=ROOT, stdin=subprocess.DEVNULL, text=True)
    announced, brace, report = printed.partition("{")
    assert announced.split() == list(json.loads(brace + report)["seconds"])


@pytest.mark.slow
def test_a_run_repeats_only_unfinished_cases_and_keeps_nothing_of_changed_code(tmp_path, monkeypatch):
    def run(program, cases):
        monkeypatch.setattr(runner, "WORKER", f"import sys, pathlib; _, _, case, folder = sys.argv; {program}")
        return runner.Runner("code", tmp_path, 2).run("speed.live", cases)

    def returning(value):
        return f"pathlib.Path(folder, {runner.RESULT!r}).write_text('{value}')"

    monkeypatch.setattr(runner, "code_digest", lambda: "code")
    with pytest.raises(PeerError, match="broken"):
        run(f"assert case != 'a', 'broken'; {returning(1)}", "ab")
    assert run(returning(2), "ab") == {"a": 2, "b": 1}
    monkeypatch.setattr(runner, "code_digest", lambda: "edited")
    with pytest.raises(runner.CodeChangedError):
        run(returning(3), "c")
    monkeypatch.setattr(runner, "code_digest", lambda: "code")
    assert run(returning(4), "c") == {"c": 4}


@pytest.mark.parametrize(
    "words", [["--cases", "hippo"], ["--tables", "qualty"], ["--tables", "--trial", "x", "--cases", "hipo"]]
)
def test_the_command_refuses_unknown_names_and_partial_published_results(words):
    with pytest.raises(SystemExit, match="2"):
        main(words)


def test_the_unseen_clips_are_measured_only_on_request():
    assert ["quality.unseen" in select_cases(names, None) for names in ([], ["quality"], ["quality.unseen"])] == [
        0,
        0,
        1,
    ]


def test_the_tests_that_justify_a_mechanism_exist():
    tests = "".join(file.read_text(encoding="utf-8") for file in (ROOT / "tests").rglob("test_*.py"))
    page = (FOLDER / "README.md").read_text(encoding="utf-8")
    names = re.findall(r"`(test_\w+)`", page)
    assert names
    assert [name for name in names if f"def {name}(" not in tests] == []
