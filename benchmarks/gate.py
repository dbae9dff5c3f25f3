"""The quality gate of CI. It compares three groups of cases with gate_baseline.json.

Its core is generated clips, whose true points are carried through the warp fields. Real clips of the corpus are scored
in the same way, by tracked and by withheld points. Short runs with other options and inputs are measured on their
rendered pixels. The limits are tight for the means of a group, and wide for single clips. A few cases of the robustness
benchmark must pass too. Without the test data, it runs the cases on generated clips, and lists the others at the end.
"""

import argparse
import io
import json
import os
import sys
import tempfile
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import redirect_stderr
from functools import partial
from multiprocessing import get_context
from pathlib import Path

import numpy as np

from stabilize.cli.boundary import run
from stabilize.runtime.parallel import prepare_process
from tests.recordings import HOW_TO_GET, IncompleteDataError, has_test_data

from . import judge
from .gate_cases import (
    CASES,
    CORPUS_SAMPLE,
    DISTURBED,
    GENERATED_CASES,
    GENERATED_DISTURBED,
    MORE_DISTURBED,
    REPEATED_CASES,
)
from .peers import Encoder, PeerError, ours, run_arguments
from .quality import robustness
from .quality.corpus.clips import RESERVED, TUNING
from .quality.corpus.comparing import METRICS, Results, comparison_table, regressions
from .quality.corpus.measuring import Version, measure_clips
from .quality.corpus.scores import Scores
from .quality.ground_truth import TRUE_CLIPS, measure_true_clip, run_names
from .tracks import acceleration_of, region_frames, speeds_of, three_frame_tracks

BASELINE = Path(__file__).with_name("gate_baseline.json")
ENCODER = Encoder("ultrafast", 0)  # lossless, so that the same code always gives the same result
VIEW_EVERY = 15  # frames
CORPUS = (*TUNING, *RESERVED)
ALL_CASES = (*TRUE_CLIPS, *CORPUS, *CASES)
DEFAULT_CASES = (*TRUE_CLIPS, *CORPUS_SAMPLE, *(name for name in CASES if name not in REPEATED_CASES))
TRUE_RUNS = tuple(run for name in TRUE_CLIPS for run in run_names(name))
LEGEND = """Changes are relative to the baseline. A ratio above 1 is worse, and so is a signed difference below 0.
benchmarks/README.md defines the metrics and their units.
"""


def _stabilise(source: Path, output: Path, options: Sequence[str]) -> None:
    """Run the command line in this process, because starting one would add half to its time. Raises PeerError."""
    if "STABILIZE_COMMAND" in os.environ:
        ours(source, output, ENCODER, options)
        return
    with redirect_stderr(io.StringIO()) as messages:
        code = run(run_arguments(source, output, ENCODER, options))
    if code:
        raise PeerError(f"stabilize run ended with {code}: {messages.getvalue()}")


def measure(name: str, crf: float = 16) -> Scores:
    """Build the input of a case, stabilise it and measure the output."""
    case = CASES[name]
    with tempfile.TemporaryDirectory() as folder:
        source, output = case.scene.write(Path(folder, "input.mp4"), crf), Path(folder, "output.mp4")
        log = () if case.write_log is None else ("--gyro", str(case.write_log(Path(folder, "rates.csv"))))
        _stabilise(source, output, ("--no-cache", *log, *case.options))
        images = list(region_frames(output, case.region, slice(case.measured_from, None)))
        tracks, fps = acceleration_of(three_frame_tracks(images)), judge.frame_rate(output)
        views = [judge.visible_share(H) for H in judge.placements(source, output, VIEW_EVERY)]
        if not tracks.tracked or not views:
            return dict.fromkeys(METRICS, np.nan)
        speeds = speeds_of(images, fps)
        return {
            "acceleration": tracks.mean_px,
            "worst_jerk": tracks.worst_px,
            "shake": tracks.jitter_px(fps),
            "cropping_ratio": float(np.median(views)),
            "tracked": tracks.tracked,
            "rest": float(np.nanmean(speeds.rest)),
            "travel": judge.LONG_SIDE * float(np.nanmean(speeds.travel)),
            "zoom_speed": 100 * float(np.nanmean(speeds.zoom_speed)),
        }


def _measure_all[T](measure_one: Callable[[str], T], names: Sequence[str], jobs: int) -> Iterator[T]:
    """Measure some cases in several processes, and print a dot for each."""
    # Not forked: the scenes have started OpenCV's threads, and a forked child may wait for them forever.
    with ProcessPoolExecutor(jobs, get_context("spawn"), prepare_process) as pool:
        for result in pool.map(measure_one, names):
            print(".", end="", file=sys.stderr, flush=True)
            yield result
    print(file=sys.stderr)


def _measure_true(names: Sequence[str], jobs: int) -> Results:
    clips = _measure_all(partial(measure_true_clip, version=Version()), names, jobs)
    return {run: scores for runs in clips for run, scores in runs.items()}


def _measure_rendered(names: Sequence[str], jobs: int) -> Results:
    return dict(zip(names, _measure_all(measure, names, jobs), strict=True))


def _save(baseline: Results) -> None:
    """Write the measured scores of today's cases, except for their time, which depends on the machine."""
    lines = []
    for name in filter(baseline.__contains__, (*TRUE_RUNS, *CORPUS, *CASES)):
        scores = {
            key: round(value, 3) for key, value in baseline[name].items() if key != "cpu_s" and np.isfinite(value)
        }
        lines.append(f" {json.dumps(name)}: {json.dumps(scores)}")
    BASELINE.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def _passes_disturbed(cases: Sequence[robustness.Case], jobs: int) -> bool:
    results = list(robustness.run_cases(cases, jobs))
    print(*results, sep="\n")
    return all(result.passed for result in results)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.gate", description=__doc__)
    select = parser.add_mutually_exclusive_group().add_argument
    select("--cases", nargs="+", choices=ALL_CASES, metavar="NAME", help="only these, such as true_walk or dog")
    select("--core", dest="cases", action="store_const", const=list(TRUE_CLIPS), help="only the ground truth")
    select("--all", action="store_true", help=f"all {len(CORPUS)} clips of the corpus, and more of the other cases")
    parser.add_argument("--update", action="store_true", help="write the results to the baseline")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="cases at a time (default: %(default)s)")
    return parser


def _passes_baseline(names: Sequence[str], jobs: int, *, update: bool) -> bool:
    """Measure some cases, print their changes, and return whether they keep the limits or become the new baseline."""
    baseline = json.loads(BASELINE.read_text())
    failed: list[str] = []
    groups: dict[str, tuple[Collection[str], Callable[[Sequence[str], int], Results]]] = {
        "ground truth": (TRUE_CLIPS, _measure_true),
        "corpus": (CORPUS, partial(measure_clips, Version())),
        "rendered": (CASES, _measure_rendered),
    }
    for group, (members, measure_group) in groups.items():
        if not (chosen := [name for name in names if name in members]):
            continue
        print(group, flush=True)
        results = measure_group(chosen, jobs)
        failed += [f"{name} has no baseline" for name in results if name not in baseline]
        if known := {name: scores for name, scores in results.items() if name in baseline}:
            print(f"{comparison_table(baseline, known)}\n", flush=True)
            failed += [f"{group}, {line}" for line in regressions(baseline, known)]
        baseline |= {name: scores for name, scores in results.items() if np.isfinite(scores["acceleration"])}
    if update:
        _save(baseline)
    if failed:
        print("\n".join(failed))
        advice = "" if update else "If this is intended, run again with --update. "
        print(f"{advice}The commit that changes the baseline must say why it gets worse.")
    return update or not failed


def _print_left_out(names: Sequence[str]) -> None:
    disturbed = len(DISTURBED) - len(GENERATED_DISTURBED)
    print(f"\nOnly generated clips were checked. Left out for lack of the test data: {disturbed} disturbed clips, and")
    print(f"{len(names)} cases with a baseline ({', '.join(names)}).")
    print(f"To run them, {HOW_TO_GET}.")


def main(arguments: Sequence[str]) -> int:
    """Exit code 0: nothing is worse; 1: something is; 2: the test data is incomplete, or a named case lacks it."""
    args = _parser().parse_args(arguments)
    try:
        has_data = has_test_data()
    except IncompleteDataError as error:
        print(error, file=sys.stderr)
        return 2
    available = ALL_CASES if has_data else (*TRUE_CLIPS, *GENERATED_CASES)
    wanted = args.cases or (ALL_CASES if args.all else DEFAULT_CASES)
    names = [name for name in wanted if name in available]
    unavailable = [name for name in wanted if name not in available]
    if unavailable and args.cases:
        print(f"The test data is needed for {', '.join(unavailable)}: {HOW_TO_GET}.", file=sys.stderr)
        return 2
    print(LEGEND)
    passed = _passes_baseline(names, args.jobs, update=args.update)
    if not args.cases:
        disturbed = DISTURBED + MORE_DISTURBED if args.all else DISTURBED
        passed &= _passes_disturbed(disturbed if has_data else GENERATED_DISTURBED, args.jobs)
        if not has_data:
            _print_left_out(unavailable)
    scope = f" on the {len(names)} selected of its {len(ALL_CASES)} cases" if args.cases else ""
    print(f"The quality gate {'passed' if passed else 'FAILED'}{scope}.")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
