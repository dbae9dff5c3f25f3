"""`python -m benchmarks.gate [--cases NAME...] [--update [--noise]]`: the quality gate of CI.

It runs `stabilize run` on short cuts of clips, measures the output pixels, and fails if a result is worse than
gate_baseline.json by more than its tolerance. Without `--cases`, a few cases of the robustness benchmark must pass too.
Without the test data, it runs only the cases on generated clips, and lists the others at the end.

Rounding differs between processors, and can change a result as much as encoding the input again does. So a baseline
is the median over several encodings of the input, and a case fails only if that median is worse.
"""

from __future__ import annotations

import argparse
import io
import json
import os
import sys
import tempfile
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import redirect_stderr
from multiprocessing import get_context
from pathlib import Path

import numpy as np

from stabilize.cli.boundary import run
from stabilize.runtime.parallel import prepare_process
from tests.recordings import HOW_TO_GET, IncompleteDataError, has_test_data

from . import judge
from .gate_cases import CASES, DISTURBED, GENERATED_CASES, GENERATED_DISTURBED
from .peers import Encoder, PeerError, ours, run_arguments
from .quality import robustness
from .tracks import acceleration_of, region_frames, speeds_of, three_frame_tracks

Results = dict[str, float]
"""By metric."""
CaseBaseline = dict[str, list[float]]
"""By metric: the median over the encodings, its tolerance, and the result of the first encoding."""
Baseline = dict[str, CaseBaseline]

BASELINE = Path(__file__).with_name("gate_baseline.json")
ENCODER = Encoder("ultrafast", 0)  # lossless, so that the same code always gives the same result
INPUT_CRFS = (16, 14, 15, 17, 18)  # an odd number of encodings, so that there is always a majority
SENSITIVE_CRFS = (*INPUT_CRFS, 14.5, 15.5, 16.5, 17.5)
# A tolerance is this multiple of the median absolute deviation: two standard deviations of normal noise. Unlike the
# range, that measure ignores the encodings on which the stabiliser goes wrong.
NOISE_FACTOR = 3.0
VIEW_EVERY = 15  # frames
HIGHER_IS_BETTER = {"view", "tracked", "rest"}
# A few encodings can agree by chance, so a tolerance is at least (fraction of the value, absolute value).
TOLERANCES_MIN = {
    "acceleration": (0.05, 0.02),
    "worst_jerk": (0.10, 0.3),
    "jitter": (0.05, 0.1),
    "view": (0.0, 0.01),
    "tracked": (0.0, 0.05),
    "rest": (0.0, 0.15),  # One disturbed frame ends the rest for a ninth of a cut of 3 s.
    "travel": (0.05, 0.5),  # px/s; a third of the speed at which rest ends
    "zoom_speed": (0.10, 0.15),  # the mean, in %/s; likewise about a third
}


def _stabilise(source: Path, output: Path, options: Sequence[str]) -> None:
    """Run the command line in this process, because starting one would add half to its time. Raises PeerError."""
    if "STABILIZE_COMMAND" in os.environ:
        ours(source, output, ENCODER, options)
        return
    with redirect_stderr(io.StringIO()) as messages:
        code = run(run_arguments(source, output, ENCODER, options))
    if code:
        raise PeerError(f"stabilize run ended with {code}: {messages.getvalue()}")


def measure(name: str, crf: float) -> Results:
    """Build the input of a case, stabilise it and measure the output."""
    case = CASES[name]
    with tempfile.TemporaryDirectory() as folder:
        source, output = case.scene.write(Path(folder, "input.mp4"), crf), Path(folder, "output.mp4")
        _stabilise(source, output, ("--no-cache", *case.options))
        images = list(region_frames(output, case.region, slice(case.measured_from, None)))
        positions, fps = list(three_frame_tracks(images)), judge.frame_rate(output)
        tracks = acceleration_of(positions)
        views = [judge.visible_share(H) for H in judge.placements(source, output, VIEW_EVERY)]
        if not tracks.tracked or not views:
            return dict.fromkeys(TOLERANCES_MIN, np.nan)
        speeds = speeds_of(images, positions, fps)
        return {
            "acceleration": tracks.mean_px,
            "worst_jerk": tracks.worst_px,
            "jitter": tracks.jitter_px(fps),
            "view": float(np.median(views)),
            "tracked": tracks.tracked,
            "rest": float(np.nanmean(speeds.rest)),
            "travel": judge.LONG_SIDE * float(np.nanmean(speeds.travel)),
            "zoom_speed": 100 * float(np.nanmean(speeds.zoom_speed)),
        }


def _is_worse(metric: str, result: float, value: float, tolerance: float) -> bool:
    """Return whether a result is beyond the tolerance of a baseline value, or is NaN."""
    loss = value - result if metric in HIGHER_IS_BETTER else result - value
    return not loss <= tolerance


def regressions(results: Results, baseline: CaseBaseline) -> Iterator[str]:
    """A line for each metric that is worse than its baseline allows, or could not be measured."""
    for metric, (value, tolerance, _) in baseline.items():
        if _is_worse(metric, results[metric], value, tolerance):
            yield f"{metric} is {results[metric]:.3f}; the baseline is {value:.3f} with a tolerance of {tolerance:.3f}"


def measure_encodings(name: str, baseline: CaseBaseline | None) -> list[Results]:
    """Measure encodings of a case until a majority of all agree on its verdict; without a baseline, measure all.

    To save time, a case that is not sensitive stops after its first encoding if that is within the tolerance of its
    own recorded result.
    """
    is_sensitive = CASES[name].is_sensitive
    crfs = SENSITIVE_CRFS if is_sensitive else INPUT_CRFS
    majority = len(crfs) // 2 + 1
    encodings: list[Results] = []
    for crf in crfs:
        encodings.append(measure(name, crf))
        if baseline is None:
            continue
        failures = max(
            sum(_is_worse(metric, results[metric], value, tolerance) for results in encodings)
            for metric, (value, tolerance, _) in baseline.items()
        )
        passes = len(encodings) - failures
        is_first_worse = any(
            _is_worse(metric, encodings[0][metric], first, tolerance)
            for metric, (_, tolerance, first) in baseline.items()
        )
        is_in_doubt = is_sensitive or is_first_worse
        if max(passes, failures) >= majority or not is_in_doubt:
            break
    return encodings


def case_regressions(encodings: Sequence[Results], baseline: CaseBaseline) -> list[str]:
    """Return the `regressions` of the result of `measure_encodings`, which is a single encoding only if that passed."""
    return list(regressions(medians(encodings), baseline)) if len(encodings) > 1 else []


def medians(encodings: Sequence[Results]) -> Results:
    """Return the median of each metric. A result that could not be measured counts as infinitely bad."""
    found = {}
    for metric in encodings[0]:
        values = np.array([results[metric] for results in encodings])
        worst = -np.inf if metric in HIGHER_IS_BETTER else np.inf
        found[metric] = float(np.median(np.where(np.isnan(values), worst, values)))
    return found


def tolerances(encodings: Sequence[Results]) -> Results:
    """Derive the tolerance of each metric from its spread over the encodings."""
    allowed = {}
    for metric, median in medians(encodings).items():
        noise = np.nanmedian([abs(results[metric] - median) for results in encodings])
        fraction, least = TOLERANCES_MIN[metric]
        allowed[metric] = max(NOISE_FACTOR * float(noise), fraction * median, least)
    return allowed


def _new_baseline(encodings: Sequence[Results], old: CaseBaseline | None) -> CaseBaseline:
    """Return the baseline of a case, with the `old` tolerances of the metrics that have one."""
    allowed = tolerances(encodings) | {metric: entry[1] for metric, entry in (old or {}).items()}
    return {
        metric: [round(value, 3) for value in (median, allowed[metric], encodings[0][metric])]
        for metric, median in medians(encodings).items()
    }


def _save(baseline: Baseline) -> None:
    names = (name for name in CASES if name in baseline)
    lines = (f" {json.dumps(name)}: {json.dumps(baseline[name], allow_nan=False)}" for name in names)
    BASELINE.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def _passes_disturbed(cases: Sequence[robustness.Case], jobs: int) -> bool:
    results = list(robustness.run_cases(cases, jobs))
    print(*results, sep="\n")
    return all(result.passed for result in results)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.gate", description=__doc__)
    parser.add_argument("--cases", nargs="+", choices=CASES, metavar="NAME", help="default: all")
    parser.add_argument("--update", action="store_true", help="write the results to the baseline")
    parser.add_argument("--noise", action="store_true", help="with --update: measure the tolerances again")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="cases at a time (default: %(default)s)")
    return parser


def _passes_baseline(names: Sequence[str], jobs: int, *, update: bool, noise: bool) -> bool:
    """Measure and print some cases, and return whether none is worse than its baseline.

    With `update`, the results become the baseline and so pass. With `noise` as well, their tolerances are replaced.
    """
    baseline: Baseline = json.loads(BASELINE.read_text())
    failed: list[str] = []
    expected = [None if update else baseline.get(name) for name in names]
    print(f"{'case':22}" + "".join(f"{metric:>13}" for metric in (*TOLERANCES_MIN, "encodings")))
    # Not forked: the scenes have started OpenCV's threads, and a forked child may wait for them forever.
    with ProcessPoolExecutor(jobs, get_context("spawn"), prepare_process) as pool:
        for name, encodings in zip(names, pool.map(measure_encodings, names, expected), strict=True):
            results = medians(encodings)
            columns = "".join(f"{value:13.3f}" for value in results.values())
            print(f"{name:22}{columns}{len(encodings):13}", flush=True)
            worse = case_regressions(encodings, baseline[name]) if name in baseline else ["has no baseline"]
            failed += [f"{name}: {line}" for line in worse]
            if update:
                baseline[name] = _new_baseline(encodings, None if noise else baseline.get(name))
    if update:
        _save(baseline)
    if failed:
        print("\n".join(failed))
        advice = "" if update else "If this is intended, run again with --update. "
        print(f"{advice}The commit that changes the baseline must say why it gets worse.")
    return update or not failed


def _print_left_out() -> None:
    names = [name for name in CASES if name not in GENERATED_CASES]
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
    available = CASES if has_data else GENERATED_CASES
    names = args.cases or list(available)
    if unavailable := [name for name in names if name not in available]:
        print(f"The test data is needed for {', '.join(unavailable)}: {HOW_TO_GET}.", file=sys.stderr)
        return 2
    passed = _passes_baseline(names, args.jobs, update=args.update, noise=args.noise)
    if not args.cases:
        passed &= _passes_disturbed(DISTURBED if has_data else GENERATED_DISTURBED, args.jobs)
        if not has_data:
            _print_left_out()
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
