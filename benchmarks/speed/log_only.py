"""Time `--flow none` beside a transcode."""

from __future__ import annotations

from pathlib import Path

from ..study import Results, Study
from .runs import CASES, as_columns, measure, median_ratio

CASE = "1080p-log-only"
ROUNDS = 5


def measure_case(case: str, _: Path) -> dict[str, dict[str, list[float]]]:
    """Time the run and the transcode in turns."""
    return as_columns(measure(CASES[case], ROUNDS))


def sentence(results: Results) -> str:
    """Write the median ratios to the transcode."""
    wall, cpu = (median_ratio(results[CASE], "ours", key=key) for key in ("wall_s", "processor_s"))
    return (
        f"With a gyro log and `--flow none`, the 1080p clip at `veryfast` has a wall time ratio of {wall:.2f} "
        f"and a CPU time ratio of {cpu:.2f}, in {ROUNDS} rounds."
    )


STUDY = Study([CASE], measure_case, {"log-only-speed": sentence}, timed=True)
