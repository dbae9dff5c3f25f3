"""Measure the wall time of `stabilize metrics` and `stabilize score`.

`metrics --ref` is compared with the default `stabilize run` that wrote its video. `score --mode dvs` on two clips and
three methods is compared with release 5eb91fd: give `--before` a checkout of that commit. The programs run in
alternating order, and a ratio is the median of those in each round.
"""

import shutil
import sys
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from statistics import median

from .. import peers
from ..arguments import make_parser
from ..peers import CLIPS, FFMPEG, ROOT, WORK, Cost
from .inputs import SELFIE, WALK, scaled
from .runs import ROUNDS, alternate, describe_ratios, verdict

STABILIZE = (sys.executable, "-m", "stabilize")
METRICS_RATIO_MAX, SCORE_RATIO_MAX = 0.7, 0.5
METRICS_CASES: dict[str, Callable[[], Path]] = {
    "metrics-360p": lambda: WALK,
    "metrics-1080p": partial(scaled, SELFIE, 1080, 120),
}
SCORE_CASE = "score-dvs"
SCORE_CLIPS, SCORE_FRAMES = (CLIPS / "corridor.mp4", CLIPS / "hippo.mp4"), 40
METHODS = {"default": (), "tight": ("--max-crop", "0.05"), "tripod": ("--tripod",)}


def run_command(source: Path, target: Path, options: Sequence[str] = ()) -> list[str]:
    """Return the command that stabilises a clip."""
    return [*STABILIZE, "run", str(source), "-o", str(target), "--overwrite", "--quiet", *options]


def measure_metrics(source: Path, folder: Path, before: Path | None, rounds: int) -> dict[str, list[Cost]]:
    """Time a run and the measurement of its output. The run is first, so the output exists."""
    output = folder / "stabilized.mp4"
    command = [*STABILIZE, "metrics", str(output), "--ref", str(source), "--quiet"]
    programs: dict[str, Callable[[], Cost]] = {
        "run": partial(peers.cost, run_command(source, output)),
        "ours": partial(peers.cost, command),
    }
    if before:
        programs["before"] = partial(peers.cost, command, before)
    return alternate(programs, rounds)


def write_dataset(folder: Path) -> Path:
    """Write the clips, each method's results and a manifest of them; return the manifest."""
    rows = ["method,category,clip,input,output"]
    for clip in SCORE_CLIPS:
        source = folder / clip.name
        peers.call([*FFMPEG, "-i", str(clip), "-frames:v", str(SCORE_FRAMES), "-crf", "16", "-an", str(source)])
        for method, options in METHODS.items():
            output = folder / f"{clip.stem}_{method}.mp4"
            peers.cost(run_command(source, output, options))
            rows.append(f"{method},real,{clip.stem},{source.name},{output.name}")
    manifest = folder / "manifest.csv"
    manifest.write_text("\n".join(rows) + "\n")
    return manifest


def measure_score(folder: Path, before: Path | None, rounds: int) -> dict[str, list[Cost]]:
    """Time `score` in each checkout, without cached scores."""
    scores = folder / "scores"
    command = [*STABILIZE, "score", str(write_dataset(folder)), "--mode", "dvs", "-o", str(scores), "--quiet"]

    def cost(checkout: Path) -> Cost:
        shutil.rmtree(scores, ignore_errors=True)
        return peers.cost(command, checkout)

    checkouts = {"ours": ROOT} | ({"before": before} if before else {})
    return alternate({name: partial(cost, checkout) for name, checkout in checkouts.items()}, rounds)


def report(costs: dict[str, list[Cost]], reference: str, ratio_max: float) -> bool:
    """Print a line for each program; return whether ours is within the limit, if its reference was measured."""
    ratio, references = {}, costs.get(reference, costs["ours"])
    for name, rounds in costs.items():
        wall_s, cpu_s = [one.wall_s for one in rounds], [one.processor_s for one in rounds]
        ratio[name], wall_text = describe_ratios(wall_s, (one.wall_s for one in references))
        _, cpu_text = describe_ratios(cpu_s, (one.processor_s for one in references))
        print(
            f"  {name:7} wall{median(wall_s):7.2f} s {wall_text}  CPU{median(cpu_s):7.2f} s {cpu_text}",
            f"{rounds[-1].peak_mb:5.0f} MB",
        )
    if reference not in costs:
        print("  not judged: the target needs --before", flush=True)
        return True
    return verdict(ratio["ours"] <= ratio_max)


def main(arguments: Sequence[str]) -> int:
    """Exit code 0: all cases are within their limits; 1: they are not."""
    parser = make_parser("speed.scoring", __doc__)
    names = [*METRICS_CASES, SCORE_CASE]
    parser.add_argument("--cases", nargs="+", choices=names, default=names)
    parser.add_argument("--rounds", type=int, default=ROUNDS, help="repetitions (default: %(default)s)")
    parser.add_argument("--before", type=Path, help="also measure this checkout of the project")
    args = parser.parse_args(arguments)
    before, passed = args.before and args.before.resolve(), True
    WORK.mkdir(exist_ok=True)
    for name in args.cases:
        print(name, flush=True)
        with tempfile.TemporaryDirectory(dir=WORK) as folder:
            if name == SCORE_CASE:
                passed &= report(measure_score(Path(folder), before, args.rounds), "before", SCORE_RATIO_MAX)
            else:
                costs = measure_metrics(METRICS_CASES[name](), Path(folder), before, args.rounds)
                passed &= report(costs, "run", METRICS_RATIO_MAX)
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
