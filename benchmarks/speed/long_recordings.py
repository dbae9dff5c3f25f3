"""Measure the time and the memory that long recordings need."""

import sys
from pathlib import Path

from ..peers import Encoder, cost, our_command
from ..study import TEXT, Results, Study, table
from .inputs import SELFIE, repeated, scaled

RUN_MINUTES = {"1min": 1, "10min": 10}
TITLES = {
    "1min": "stabilising 1 minute of 360p, with x264's `ultrafast`",
    "10min": "the same for 10 minutes",
    "solve-1h": "solving the path of one hour at 60 fps",
}


def measure(case: str, folder: Path) -> dict[str, float]:
    """Run one case in a process of its own."""
    if case in RUN_MINUTES:
        source = repeated(scaled(SELFIE, 360, 300), RUN_MINUTES[case])
        used = cost(our_command(source, folder / "output.mp4", Encoder("ultrafast", 30)))
        return {"wall_s": used.wall_s, "peak_mb": used.peak_mb}
    used = cost(["env", "OPENBLAS_NUM_THREADS=1", sys.executable, "-m", "benchmarks.speed.long_path"])
    return {"wall_s": float(used.printed.split()[0]), "peak_mb": used.peak_mb}


def costs(results: Results) -> str:
    """Write a row for each case."""
    rows = ([TITLES[case], one["wall_s"], one["peak_mb"]] for case, one in results.items())
    return table({"case": TEXT, "wall time (s)": 0, "peak memory (MB)": 0}, rows)


STUDY = Study(list(TITLES), measure, {"long-recordings": costs}, timed=True)
