"""Without a terminal, progress is a plain line with the speed and the remaining time."""

import subprocess
import sys

import pytest

from stabilize.terminal.progress import StageDisplay

CASES = {  # seconds, stage, done and total at each line; the last line
    "steady": ([(5, "x", 40, 200), (10, "x", 80, 200)], "x: 80 of 200 frames, 8.0 fps, 0:15 left"),
    "no step yet": ([(5, "x", 0, 42)], "x: 0 of 42 frames"),
    "no total": ([(5, "x", 1, 0), (10, "x", 51, 0)], "x: 51 frames, 10.0 fps"),
    "total too low": ([(5, "x", 50, 42)], "x: 50 of 50 frames"),
    "slow start-up": (
        [(5, "x", 0, 121), (100, "x", 1, 121), (105, "x", 51, 121)],
        "x: 51 of 121 frames, 10.0 fps, 0:07 left",
    ),
    "next stage": ([(5, "x", 90, 90), (10, "y", 10, 90), (15, "y", 20, 90)], "y: 20 of 90 frames, 2.0 fps, 0:35 left"),
    "download": ([(5, "download a", 10, 0), (10, "download a", 60, 0)], "download a: 60 kB, 10.0 kB/s"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_line_has_the_speed_of_its_own_stage(case, capsys, monkeypatch):
    steps, expected = CASES[case]
    stages, now_s = StageDisplay(), [0]
    monkeypatch.setattr("rich.console.monotonic", lambda: now_s[0])
    for now_s[0], *counts in steps:
        stages.report(*counts)
        stages.print_line()
    lines = capsys.readouterr().err.splitlines()
    assert len(lines) == len(steps) and lines[-1] == expected


def test_short_work_without_a_terminal_does_not_load_rich():
    program = (
        "import sys; from stabilize.terminal.progress import progress\n"
        "with progress(True) as report: report('x', 1, 2)\n"
        "sys.exit('rich' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, check=False).returncode == 0
