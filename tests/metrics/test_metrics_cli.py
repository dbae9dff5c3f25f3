"""The commands, as a user calls them."""

import csv
import io
import json
import re
import subprocess
import sys
import time
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from stabilize.metrics.errors import MetricsError
from tests.metrics import scenes
from tests.metrics.commandline import app

RUNNER = CliRunner()


def strict_json(text: str) -> dict[str, object]:
    def refuse(constant: str) -> None:
        raise AssertionError(f"{constant} in JSON")

    return dict(json.loads(text, parse_constant=refuse))


@pytest.mark.slow
def test_the_table_has_the_main_metrics_and_the_others_on_request(walk_before: Path) -> None:
    command = ["metrics", str(walk_before), "--ref", str(walk_before), "-q"]
    main, explained, everything = (RUNNER.invoke(app(), command + more) for more in ([], ["--explain"], ["--all"]))
    assert main.exit_code == everything.exit_code == 0
    names = re.findall(r"^(.+) [↑↓] ", main.stdout, re.MULTILINE)
    assert names == ["stability", "distortion", "cropping ratio", "vibration", "residual shake", "swim", "worst jerk"]
    assert all(f"\n{name}: " in explained.stdout for name in names) and "--mode dvs" in explained.stdout
    assert not any(f"\n{name}: " in main.stdout for name in names)
    for name in (*names, "shake without pans", "border area", "wobble", "sharpness", "ITF", "left crop"):
        assert name in everything.stdout


def test_json_is_strict_and_complete_even_without_measurements(clips: Path) -> None:
    flat = scenes.write(clips / "flat_cli.mkv", (np.full((96, 160), 90, np.uint8) for _ in range(8)))
    done = RUNNER.invoke(app(), ["metrics", str(flat), "--ref", str(flat), "--json"])
    assert done.exit_code == 0
    scores = strict_json(done.stdout)["scores"]
    assert isinstance(scores, dict)
    assert scores["stability"]["value"] is None and scores["stability"]["note"]
    assert scores["visible"]["failures"] == 8
    assert "too few frames could be aligned" in str(strict_json(done.stdout)["verdict"])


@pytest.mark.slow
def test_csv_has_one_row_per_frame(walk_before: Path, tmp_path: Path) -> None:
    path = tmp_path / "frames.csv"
    arguments = ["metrics", str(walk_before), "--ref", str(walk_before), "--csv", str(path), "-q"]
    assert RUNNER.invoke(app(), arguments).exit_code == 0
    rows = list(csv.DictReader(io.StringIO(path.read_text())))
    assert len(rows) == scenes.WALK_FRAMES
    assert float(rows[-1]["t_s"]) == pytest.approx((scenes.WALK_FRAMES - 1) / 30, abs=0.002)
    assert float(rows[-1]["visible"]) == pytest.approx(1, abs=0.003)
    assert all(value != "nan" for row in rows for value in row.values())


USAGE, INPUT, OUTPUT = 2, 3, 4


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "arguments, message, code",
    [
        (["nowhere.mp4"], "no such file", INPUT),
        (["http://{host}/a.mp4"], "only local files are read", INPUT),
        (["{clip}", "--mode", "best"], "choose from", USAGE),
        (["{clip}", "--mode", "dvs", "--csv", "frames.csv"], "--ref", USAGE),
        (["{clip}", "--ref", "{clip}", "--no-ref"], "--no-ref", USAGE),
        (["{clip}", "--mode", "robust,best", "--ref", "{clip}"], "choose from", USAGE),
        (["{clip}", "--mode", "robust,dvs", "--ref", "{clip}", "--csv", "frames.csv"], "one mode", USAGE),
        (["{clip}", "--mode", "dvs", "--ref", "{clip}", "--report", "r.html"], "robust", USAGE),
        (["{clip}", "--csv", "x.out", "--report", "./x.out"], "different files", USAGE),
        (["{clip}", "--csv", "{clip}.none/x.csv", "-q"], "folder does not exist", OUTPUT),
        (["{clip}", "--csv", "/proc/x.csv", "-q"], "cannot be written", OUTPUT),
    ],
)
def test_errors_are_one_line(
    arguments: list[str], message: str, code: int, walk_before: Path, forbidden_host: str
) -> None:
    done = RUNNER.invoke(app(), ["metrics", *(a.format(clip=walk_before, host=forbidden_host) for a in arguments)])
    assert isinstance(done.exception, MetricsError)
    assert message in str(done.exception)
    assert "\n" not in str(done.exception)
    assert done.exception.exit_code == code


@pytest.mark.slow
def test_the_program_exits_with_the_code_of_the_error_and_no_traceback() -> None:
    done = subprocess.run(
        [sys.executable, "-m", "stabilize", "metrics", "nowhere.mp4"], capture_output=True, text=True, check=False
    )
    assert done.returncode == INPUT
    assert done.stderr.startswith("stabilize: nowhere.mp4")
    assert done.stderr.count("\n") == 1


def test_help_loads_no_heavy_library() -> None:
    code = "import sys, stabilize.cli.metrics; print([m for m in ('cv2', 'scipy', 'av', 'numpy') if m in sys.modules])"
    started = time.monotonic()
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == "[]"
    assert time.monotonic() - started < 20  # a hang, not a stopwatch: other work shares the machine


@pytest.mark.exhaustive
def test_the_same_call_gives_the_same_result(walk_before: Path) -> None:
    call = ["metrics", str(walk_before), "--ref", str(walk_before), "--json"]
    first, second = (RUNNER.invoke(app(), call) for _ in range(2))
    assert first.exit_code == second.exit_code == 0
    assert strict_json(first.stdout)["scores"] and first.stdout == second.stdout


@pytest.mark.slow
def test_the_public_names_of_metrics() -> None:
    code = "import metrics.judging; from metrics import *; assert callable(judge); print(sorted(MODES))"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == "['difrint', 'difrint-v0', 'dvs', 'flow', 'nndvs', 'robust']"
