"""Measure wall time, CPU time and memory against a plain transcode.

The programs run in alternating order for several rounds. A ratio is the median, over the rounds, of a program's time
divided by that of the transcode in the same round. Arguments after `--` go to `stabilize run`.

The case `1080p-no-encoder` adds up the CPU time of the other stages (`stages.py`). Its target is a ratio to
release 0b6750e: give `--before` a checkout of that commit, with its kernels built in place.
"""

import json
import math
import sys
from collections.abc import Callable, Iterable, Sequence
from dataclasses import asdict, dataclass
from datetime import date
from functools import partial
from pathlib import Path
from statistics import median

from .. import peers
from ..arguments import make_parser, split_options
from ..peers import ROOT, WORK, Cost, Encoder
from ..study import TEXT, Results, Study, table
from .inputs import (
    DRONE,
    LAWN,
    PUPPY,
    ROADRUN,
    ROVER,
    SELFIE,
    SNOWBOARD,
    WALK,
    in_phone_format,
    log_only_options,
    reduced,
    reformatted,
    repeated,
    scaled,
)

IMPORTS = (sys.executable, "-c", "import numpy, cv2, av, typer")
NO_ENCODER, NO_ENCODER_RATIO_MAX = "1080p-no-encoder", 2 / 3


@dataclass(frozen=True, slots=True)
class Case:
    """A clip, the options of its run, and its targets."""

    source: Callable[[], Path]
    preset: str = "medium"
    ratio_max: float = math.inf
    """Of the wall time to that of the plain transcode."""
    beyond_imports_max_s: float = math.inf
    imports_ratio_max: float = math.inf
    """Of the wall time to that of `IMPORTS`."""
    main_thread_max: float = math.inf
    """Of the main thread's CPU time to the wall time of the plain transcode."""
    options: tuple[str, ...] = ()
    is_log_only: bool = False
    """Whether the run uses a gyro log without an analysis."""


CASES = {
    "1080p": Case(partial(scaled, SELFIE, 1080, 300), ratio_max=1.25),
    "1080p-veryfast": Case(partial(scaled, SELFIE, 1080, 300), "veryfast", 1.35, main_thread_max=0.15),
    "1080p-log-only": Case(
        partial(scaled, SELFIE, 1080, 300), "veryfast", 1.2, options=("--set", "gyro.check=false"), is_log_only=True
    ),
    "1080p-full-frame": Case(partial(scaled, SELFIE, 1080, 300), "veryfast", 2.3, options=("--full-frame",)),
    "1080p-high": Case(partial(scaled, SELFIE, 1080, 300), "veryfast", options=("--quality", "high")),
    "4k-veryfast": Case(partial(scaled, SELFIE, 2160, 120), "veryfast", 1.8),
    "4k-hevc": Case(partial(in_phone_format, LAWN, 60), "veryfast", 1.45),
    "sphere": Case(partial(reduced, DRONE, 3840, 150), "veryfast", 2.0, options=("--projection", "equirect")),
    "720p-full-frame": Case(lambda: PUPPY, "veryfast", 2.0, options=("--full-frame",)),
    "640": Case(partial(reduced, ROADRUN, 640, 240), "veryfast", 2.1),
    "640-full-frame": Case(partial(reduced, ROADRUN, 640, 240), "veryfast", 4.0, options=("--full-frame",)),
    "640-high": Case(partial(reduced, ROADRUN, 640, 240), "veryfast", 5.0, options=("--quality", "high")),
    "portrait": Case(partial(reformatted, ROVER, 576, 768, 30, 420), "veryfast", 1.8),
    "60fps": Case(partial(reformatted, SNOWBOARD, 960, 540, 60, 480), "veryfast", 1.7),
    "lawn": Case(lambda: LAWN, "veryfast", 1.35),
    "walk-veryfast": Case(lambda: WALK, "veryfast", 2.8),
    "eight-frames": Case(partial(reduced, ROADRUN, 640, 8), "veryfast", imports_ratio_max=3),
    "1080p-walk": Case(partial(scaled, WALK, 1080, 240), options=("--gyro", str(WALK.with_suffix(".csv")))),
    "1080p-walk-no-log": Case(partial(scaled, WALK, 1080, 240)),
    "5min-veryfast": Case(lambda: repeated(scaled(SELFIE, 1080, 300), 5), "veryfast", 1.6),
    "walk": Case(lambda: WALK, ratio_max=2.0),
    "walk-no-log": Case(lambda: WALK, options=("--set", "gyro.use=off")),
    "second": Case(partial(scaled, WALK, 360, 30), beyond_imports_max_s=1),
}
PUBLISHED = {
    "1080p": "1080p, 10 s",
    "1080p-veryfast": "1080p, 10 s",
    "1080p-full-frame": "the same with `--full-frame`",
    "1080p-high": "the same with `--quality high`",
    "4k-veryfast": "4K, 4 s",
    "sphere": "360-degree video at 3840x1920, 5 s",
    "walk": "`walk` at 640x360, 8 s, with its gyro log",
}
ROUNDS = 3


def measure(
    case: Case, rounds: int, options: Sequence[str] = (), *, before: Path | None = None, vidstab: bool = False
) -> dict[str, list[Cost]]:
    """What each program takes, round by round."""
    WORK.mkdir(exist_ok=True)
    job = case.source(), WORK / "speed.mp4", Encoder(case.preset)
    log_options = log_only_options(job[0]) if case.is_log_only else ()
    command = peers.our_command(*job, ["--json", *case.options, *log_options, *options])
    programs: dict[str, Callable[[], Cost]] = {
        "imports": partial(peers.cost, IMPORTS),
        "ours": partial(peers.cost, command),
        "transcode": partial(peers.transcode, *job),
    }
    if before:
        programs["before"] = partial(peers.cost, command, before.resolve())
    if vidstab:
        programs["vid.stab"] = lambda: Cost(peers.timed(partial(peers.vidstab, *job)), 0, 0, "")
    return alternate(programs, rounds)


def alternate(programs: dict[str, Callable[[], Cost]], rounds: int) -> dict[str, list[Cost]]:
    """Run the programs in each round, in reverse order in every second one."""
    costs: dict[str, list[Cost]] = {name: [] for name in programs}
    for index in range(rounds):
        for name in reversed(programs) if index % 2 else programs:
            costs[name].append(programs[name]())
    return costs


def describe_ratios(values: Iterable[float], references: Iterable[float]) -> tuple[float, str]:
    """Return the median of the ratios in each round, and a text with it and their range."""
    each = [value / reference for value, reference in zip(values, references, strict=True)]
    return median(each), f"{median(each):5.2f}x ({min(each):.2f} to {max(each):.2f})"


def report(case: Case, costs: dict[str, list[Cost]]) -> bool:
    """Print a line for each program; returns whether ours is within the limits."""
    wall_s = {name: [one.wall_s for one in rounds] for name, rounds in costs.items()}
    cpu_s = {name: [one.processor_s for one in rounds] for name, rounds in costs.items()}
    ratio, main_thread = {}, {}
    for name, (*_, last) in costs.items():
        ratio[name], wall_text = describe_ratios(wall_s[name], wall_s["transcode"])
        _, cpu_text = describe_ratios(cpu_s[name], cpu_s["transcode"])
        main_thread[name], _ = describe_ratios((one.main_thread_s for one in costs[name]), wall_s["transcode"])
        stages = json.loads(last.printed)["seconds"] if last.printed else {}
        print(
            f"  {name:10} wall{median(wall_s[name]):7.2f} s {wall_text}",
            f" CPU{median(cpu_s[name]):7.2f} s {cpu_text} {last.peak_mb:5.0f} MB" if last.peak_mb else "",
            f" main thread {main_thread[name]:.2f}x " if last.main_thread_s else "",
            *(f"{stage} {seconds:.2f}" for stage, seconds in stages.items()),
        )
    beyond_imports_s = median(wall_s["ours"]) - median(wall_s["imports"])
    is_fast = ratio["ours"] <= case.ratio_max and beyond_imports_s <= case.beyond_imports_max_s
    is_fast &= median(wall_s["ours"]) <= case.imports_ratio_max * median(wall_s["imports"])
    return verdict(is_fast and main_thread["ours"] <= case.main_thread_max)


def measure_stages(rounds: int, before: Path | None = None) -> dict[str, list[Cost]]:
    """Run each checkout's own `benchmarks.speed.stages` without an encoder, round by round."""

    def cost(checkout: Path) -> Cost:
        module = "benchmarks.speed.stages" if (checkout / "benchmarks/speed").is_dir() else "benchmarks.stages"
        return peers.cost([sys.executable, "-m", module, str(CASES["1080p"].source()), "--encoders"], checkout)

    checkouts = {"ours": ROOT} | ({"before": before.resolve()} if before else {})
    return alternate({name: partial(cost, folder) for name, folder in checkouts.items()}, rounds)


def stage_times_ms(run: Cost) -> dict[str, float]:
    """Parse the output of `stages.py`."""
    return {stage: float(time_ms) for stage, time_ms in (line.rsplit(maxsplit=1) for line in run.printed.splitlines())}


def report_stages(costs: dict[str, list[Cost]]) -> bool:
    """Print the CPU time per frame of each checkout; returns whether ours is within the limit, if it has a pair."""
    total_ms = {}
    for name, rounds in costs.items():
        each = [stage_times_ms(one) for one in rounds]
        total_ms[name] = [sum(stages.values()) for stages in each]
        parts = (f"{stage} {median(stages[stage] for stages in each):.1f}" for stage in each[0])
        print(f"  {name:10} CPU{median(total_ms[name]):7.1f} ms per frame:", "; ".join(parts))
    if "before" not in costs:
        print("  not judged: the target needs --before", flush=True)
        return True
    ratio, text = describe_ratios(total_ms["ours"], total_ms["before"])
    print(f"  ours to before {text}")
    return verdict(ratio <= NO_ENCODER_RATIO_MAX)


def verdict(passed: bool) -> bool:
    """Print whether a case has met its target, and return that."""
    print("  pass" if passed else "  FAIL", flush=True)
    return passed


def as_columns(costs: dict[str, list[Cost]]) -> dict[str, dict[str, list[float]]]:
    """Return the times and the memory of each program, round by round."""
    keys = ("wall_s", "processor_s", "peak_mb")
    return {name: {key: [getattr(one, key) for one in rounds] for key in keys} for name, rounds in costs.items()}


def median_ratio(result: Results, program: str, reference: str = "transcode", key: str = "wall_s") -> float:
    """Return the median over the rounds of one program's time over another's, from the result of `as_columns`."""
    return describe_ratios(result[program][key], result[reference][key])[0]


def measure_published(case: str, _: Path) -> dict[str, dict[str, list[float]]]:
    """Time a case of `PUBLISHED`."""
    return as_columns(measure(CASES[case], ROUNDS, vidstab=case == "1080p"))


def runs_table(results: Results) -> str:
    """Write a row for each case, and one for vid.stab."""
    rows: list[list[str | float]] = []
    for case, one in results.items():
        setting: list[str | float] = [CASES[case].preset, median(one["transcode"]["wall_s"])]
        ratios = median_ratio(one, "ours"), median_ratio(one, "ours", key="processor_s")
        rows.append(
            [PUBLISHED[case], *setting, *ratios, *(max(one[name]["peak_mb"]) for name in ("ours", "transcode"))]
        )
        if "vid.stab" in one:
            rows.append(["the same by vid.stab, both passes", *setting, median_ratio(one, "vid.stab"), "", "", ""])
    columns = {"clip": TEXT, "x264 preset": TEXT, "transcode (s)": 1, "wall time ratio": 2, "CPU time ratio": 2}
    return table(columns | {"peak memory (MB)": 0, "transcode memory (MB)": 0}, rows)


STUDY = Study(list(PUBLISHED), measure_published, {"speed": runs_table}, timed=True)


def main(arguments: Sequence[str]) -> int:
    """Exit code 0: all cases are within their limits; 1: they are not."""
    own_arguments, options = split_options(arguments)
    parser = make_parser("speed", __doc__)
    names = [*CASES, NO_ENCODER]
    parser.add_argument("--cases", nargs="+", choices=names, default=[name for name in names if "min" not in name])
    parser.add_argument("--rounds", type=int, default=ROUNDS, help="repetitions (default: %(default)s)")
    parser.add_argument("--vidstab", action="store_true", help="also measure vid.stab")
    parser.add_argument("--before", type=Path, help="also measure this checkout of the project")
    parser.add_argument(
        "--json", type=Path, default=WORK / "speed.json", help="file for the results (default: %(default)s)"
    )
    args = parser.parse_args(own_arguments)
    WORK.mkdir(exist_ok=True)
    costs, passed = {}, True
    for name in args.cases:
        print(name)
        if name == NO_ENCODER:
            costs[name] = measure_stages(args.rounds, args.before)
            passed &= report_stages(costs[name])
        else:
            costs[name] = measure(CASES[name], args.rounds, options, before=args.before, vidstab=args.vidstab)
            passed &= report(CASES[name], costs[name])
    record = {"date": date.today().isoformat(), "machine": peers.machine(), "ffmpeg": peers.ffmpeg_version()}
    args.json.write_text(json.dumps(record | {"options": options, "cases": costs}, indent=1, default=asdict) + "\n")
    return 0 if passed else 1
