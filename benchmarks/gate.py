"""`python -m benchmarks.gate [--cases NAME...] [--update [--noise]]`: the quality gate of CI.

It runs `stabilize run` on short cuts of real clips, measures the output pixels, and fails if a result is worse than
gate_baseline.json by more than its tolerance. Without `--cases`, a few cases of the robustness benchmark must pass too.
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

from . import judge
from .gate_cases import CASES, DISTURBED
from .peers import CLIPS, Encoder, PeerError, ours, run_arguments
from .quality.robustness import run_cases
from .tracks import track_acceleration

Results = dict[str, float]
"""By metric."""
Baseline = dict[str, dict[str, list[float]]]
"""By case and metric: the value and its tolerance."""

BASELINE = Path(__file__).with_name("gate_baseline.json")
ENCODER = Encoder("ultrafast", 0)  # lossless, so that the same code always gives the same result
INPUT_CRF, NOISE_CRFS = 16, (15, 17)
NOISE_FACTOR = 2.0  # times the largest change that re-encoding the input causes
VIEW_EVERY = 15  # frames
HIGHER_IS_BETTER = {"view", "tracked"}
# Two re-encodings can agree by chance, so a tolerance is at least (fraction of the value, absolute value).
TOLERANCES_MIN = {
    "acceleration": (0.05, 0.02),
    "worst_jerk": (0.10, 0.3),
    "jitter": (0.05, 0.1),
    "view": (0.0, 0.01),
    "tracked": (0.0, 0.05),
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


def measure(name: str, crf: int = INPUT_CRF) -> Results:
    """Build the input of a case, stabilise it and measure the output."""
    case = CASES[name]
    with tempfile.TemporaryDirectory() as folder:
        source, output = case.scene.write(Path(folder, "input.mp4"), crf), Path(folder, "output.mp4")
        _stabilise(source, output, ("--no-cache", *case.options))
        tracks = track_acceleration(output, case.region, slice(case.measured_from, None))
        views = [judge.visible_share(H) for H in judge.placements(source, output, VIEW_EVERY)]
        if not tracks.tracked or not views:
            return dict.fromkeys(TOLERANCES_MIN, np.nan)
        return {
            "acceleration": tracks.mean_px,
            "worst_jerk": tracks.worst_px,
            "jitter": tracks.jitter_px(judge.frame_rate(output)),
            "view": float(np.median(views)),
            "tracked": tracks.tracked,
        }


def regressions(results: Results, baseline: dict[str, list[float]]) -> Iterator[str]:
    """A line for each metric that is worse than its baseline allows, or could not be measured."""
    for metric, (value, tolerance) in baseline.items():
        loss = value - results[metric] if metric in HIGHER_IS_BETTER else results[metric] - value
        if not loss <= tolerance:
            yield f"{metric} is {results[metric]:.3f}; the baseline is {value:.3f} with a tolerance of {tolerance:.3f}"


def tolerances(results: Results, reencoded: Sequence[Results]) -> Results:
    """From the results for the same input, encoded differently."""
    return {
        metric: max(
            fraction * results[metric],
            least,
            *(NOISE_FACTOR * abs(other[metric] - results[metric]) for other in reencoded),
        )
        for metric, (fraction, least) in TOLERANCES_MIN.items()
    }


def _updated(name: str, results: Results, old: dict[str, list[float]] | None) -> dict[str, list[float]]:
    """The baseline of a case; its noise is measured unless it has `old` tolerances."""
    if old is None:
        allowed = tolerances(results, [measure(name, crf) for crf in NOISE_CRFS])
    else:
        allowed = {metric: tolerance for metric, (_, tolerance) in old.items()}
    return {metric: [round(value, 3), round(allowed[metric], 3)] for metric, value in results.items()}


def _save(baseline: Baseline) -> None:
    lines = (f" {json.dumps(name)}: {json.dumps(baseline[name])}" for name in CASES if name in baseline)
    BASELINE.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def _passes_disturbed(jobs: int) -> bool:
    results = list(run_cases(DISTURBED, jobs))
    print(*results, sep="\n")
    return all(result.passed for result in results)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.gate", description=__doc__)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES), metavar="NAME", help="default: all")
    parser.add_argument("--update", action="store_true", help="write the results to the baseline")
    parser.add_argument("--noise", action="store_true", help="with --update: measure the tolerances again")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="cases at a time (default: %(default)s)")
    return parser


def main(arguments: Sequence[str]) -> int:
    """Exit code 0: nothing is worse; 1: something is; 2: the clips are missing."""
    args = _parser().parse_args(arguments)
    if not CLIPS.is_dir():
        print(f"{CLIPS} is missing: the quality gate needs the real clips")
        return 2
    baseline: Baseline = json.loads(BASELINE.read_text())
    failed, measured = [], []
    print(f"{'case':22}" + "".join(f"{metric:>13}" for metric in TOLERANCES_MIN))
    # Not forked: the scenes have started OpenCV's threads, and a forked child may wait for them forever.
    with ProcessPoolExecutor(args.jobs, get_context("spawn"), prepare_process) as pool:
        for name, results in zip(args.cases, pool.map(measure, args.cases), strict=True):
            print(f"{name:22}" + "".join(f"{value:13.3f}" for value in results.values()), flush=True)
            worse = list(regressions(results, baseline[name])) if name in baseline else ["has no baseline"]
            failed += [f"{name}: {line}" for line in worse]
            measured.append(results)
        if args.update:
            old = [None if args.noise else baseline.get(name) for name in args.cases]
            _save(baseline | dict(zip(args.cases, pool.map(_updated, args.cases, measured, old), strict=True)))
    if failed:
        print("\n".join(failed))
        advice = "" if args.update else "If this is intended, run again with --update. "
        print(f"{advice}The commit that changes the baseline must say why it gets worse.")
    is_robust = args.cases != list(CASES) or _passes_disturbed(args.jobs)
    return int((bool(failed) and not args.update) or not is_robust)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
