"""Time runs on typical footage beside a transcode and vid.stab, all at x264's `veryfast`."""

from __future__ import annotations

import sys
from functools import partial
from pathlib import Path
from statistics import median

from ..peers import ROOT, call
from ..study import TEXT, Results, Study, table
from .runs import CASES, as_columns, measure, median_ratio

ROUNDS = 2  # one in each order of the programs
TITLES = {
    "640": "`roadrun` at 640 px, 240 frames",
    "640-full-frame": "the same with `--full-frame`",
    "640-high": "the same with `--quality high`",
    "walk-veryfast": "`walk` at 640x360, 8 s, with its gyro log",
    "portrait": "`rover` at 576x768, 14 s",
    "60fps": "`snowboard` at 960x540 and 60 fps, 8 s",
    "lawn": "`lawn` at 1080p, 164 frames",
}


def measure_case(case: str, _: Path) -> dict[str, dict[str, list[float]]]:
    """Time all programs on a case. Ours gets its bytecode first, as an installation has it."""
    call([sys.executable, "-m", "compileall", "-q", "-x", r"\.venv|tests", str(ROOT)])
    return as_columns(measure(CASES[case], ROUNDS, vidstab=True))


def footage_table(results: Results) -> str:
    """Write a row for each case."""
    rows: list[list[str | float]] = []
    for case, result in results.items():
        ratio, transcode_s = partial(median_ratio, result), median(result["transcode"]["wall_s"])
        ratios = ratio("ours"), ratio("vid.stab"), ratio("ours", key="processor_s")
        rows.append([TITLES[case], transcode_s, *ratios, max(result["ours"]["peak_mb"])])
    times = {"transcode (s)": 1, "wall time ratio": 2, "that of vid.stab": 2, "CPU time ratio": 2}
    return table({"clip": TEXT, **times, "peak memory (MB)": 0}, rows)


STUDY = Study(list(TITLES), measure_case, {"footage": footage_table}, timed=True)
