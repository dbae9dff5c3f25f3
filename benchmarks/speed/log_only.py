"""Time `--flow none` beside a transcode, and its check of the log beside a default run on three seconds of video."""

from pathlib import Path
from statistics import median

from stabilize.gyro.readers import read_log
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_run
from stabilize.settings.options.calls import with_options

from ..gyro.excerpts import phone_tracks, write_profile
from ..gyro.ois_clips import PHONE, PHONE_LOG
from ..study import Results, Study
from .runs import CASES, as_columns, measure, median_ratio

CASE = "1080p-log-only"
OPTIONS = {"checked": ("--set", "gyro.check=true"), "unchecked": ()}  # added to the options of the case
ROUNDS = 5
PHONE_START_S = 9.952  # of `walk301` in its log


def measure_case(case: str, folder: Path) -> object:
    """Time the run and the transcode in turns, or the check and the short run."""
    return as_columns(measure(CASES[CASE], ROUNDS, OPTIONS[case])) if case in OPTIONS else _check_ratios(folder)


def _check_ratios(folder: Path) -> list[float]:
    """Return for each round the time of the check, over that of analysing and synchronising three seconds."""
    profile = write_profile(phone_tracks("walk801t"), read_log(PHONE_LOG), folder / "phone.toml")
    known = with_options(None, lens=profile, gyro_start=PHONE_START_S)
    configs = with_options(known, flow="none"), with_options(known, duration=3)
    ratios = []
    for _ in range(ROUNDS):
        runs = (solve_run(Run(plan_run(PHONE / "walk301.mp4", one, RunRequest(gyro=PHONE_LOG)))) for one in configs)
        check_s, short_s = (run.visual.duration_s + run.gyro.duration_s for run in runs)
        ratios.append(check_s / short_s)
    return ratios


def sentence(results: Results) -> str:
    """Write the median ratios to the transcode, and to the short run."""
    wall, cpu = (
        [median_ratio(results[case], "ours", key=key) for case in OPTIONS] for key in ("wall_s", "processor_s")
    )
    return (
        f"With a gyro log and `--flow none`, the 1080p clip at `veryfast` has a wall time ratio of {wall[0]:.2f} "
        f"and a CPU time ratio of {cpu[0]:.2f}; without the check of the log, {wall[1]:.2f} and {cpu[1]:.2f}. On "
        f"`walk301`, the check and its three seeks take {median(results['phone']):.2f} times as long as analysing and "
        f"synchronising three seconds. All are medians of {ROUNDS} rounds."
    )


STUDY = Study([*OPTIONS, "phone"], measure_case, {"log-only-speed": sentence}, timed=True)
