"""Compare the default run with other options (default: `--quality high`) in steadiness and distortion.

    python -m benchmarks.quality.depth hard walks
    python -m benchmarks.quality.depth near-lane dog --images -- --quality high --set SECTION.NAME=VALUE

Each cell is "default > other". Lengths are px at a long side of 640; docs/benchmarks/depth.md defines the metrics.
The default run is cached: give --refresh after changing it. The exit code is 1 if a target is missed.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from pathlib import Path

import cv2
import numpy as np

from stabilize.runtime.parallel import prepare_process

from .. import judge
from ..arguments import make_parser, split_options
from ..peers import CLIPS, PeerError
from ..tracks import track_acceleration
from .depth_images import depth_edges, slit_scans
from .depth_runs import HARD, Run, log_file, stabilise
from .depth_scores import score_warps
from .depth_truth import FOLDER, GENERATED, HELD_OUT, SHUTTER, TUNING, cached_tracks, clip_spec
from .distortion import percentile_95, rms
from .distortion_edges import edge_flex_px, warped_line_bends_px

Results = dict[str, float]
Pairs = dict[str, tuple[Results, Results]]
"""By clip: the results of the default run and of the other one."""

VERSION = 2  # of the metrics of real clips; cached results of another version are not used
OPTIONS = ("--quality", "high")
ACCELERATION_RATIO_MAX, JERK_RATIO_MAX, BOB_RATIO_MAX, VIEW_LOSS_MAX = 0.65, 0.6, 0.5, 0.02
# A result is worse beyond noise if it exceeds the default's by this (fraction, px).
NOISE = {
    "acceleration": (0.05, 0.02),  # as in the quality gate
    "worst_jerk": (0.1, 0.3),
    "pinhole": (0.1, 0.02),  # exact; the allowance is a choice
    "bend": (0.1, 0.02),
    "flex": (0.2, 0.01),  # with about 100 edges, it changes by up to 15 % with the way they are followed
}


def clip_groups() -> dict[str, Sequence[str]]:
    """Return the clips that each group name stands for."""
    others = sorted({file.stem for file in CLIPS.glob("*.*")} - set(HARD))
    walks = {"walks": (*TUNING, *HELD_OUT), "tuning": TUNING, "held-out": HELD_OUT}
    return {"hard": HARD, "others": others, **walks, "shutters": SHUTTER}


def measure_real(run: Run) -> Results:
    """Measure the output's pixels and the warp of the input's lines. The result is cached with the run."""
    store = run.output.with_suffix(f".{VERSION}.json")
    if not store.exists():
        tracks = track_acceleration(run.output)
        bends = warped_line_bends_px(run.input_frames(), run.warps, run.source_size[0])
        flex = edge_flex_px(list(judge.frames(run.output)))
        results = {
            "acceleration": tracks.mean_px,
            "worst_jerk": tracks.worst_px,
            "tracked": tracks.tracked,
            "view": float(np.median(run.warps.source_area_px()) / np.prod(run.source_size)),
            "bend": rms(bends),
            "bend_p95": percentile_95(bends),
            "flex": float(np.median(flex)) if len(flex) else np.nan,
            "edges": len(flex),
        }
        store.write_text(json.dumps(results))
    return dict(json.loads(store.read_text()))


def measure(name: str, run: Run, folder: Path) -> Results:
    """Measure a generated clip against its ground truth, and a real one by its pixels."""
    if name in GENERATED:
        spec = clip_spec(name)
        return asdict(score_warps(run.warps, spec, cached_tracks(spec, folder))) | {"cpu_s": run.processor_s}
    return measure_real(run) | {"cpu_s": run.processor_s}


def median_ratio(pairs: Pairs, metric: str) -> float:
    """Return the median over the clips of the other run's result over the default's."""
    ratios = [other[metric] / default[metric] for default, other in pairs.values() if default[metric] > 0]
    return float(np.median(ratios)) if ratios else np.nan


def missed_targets(pairs: Pairs) -> Iterator[str]:
    """Yield a line for each target that the measured clips miss."""
    if set(HARD) <= set(pairs):
        for metric, limit in (("acceleration", ACCELERATION_RATIO_MAX), ("worst_jerk", JERK_RATIO_MAX)):
            if not (ratio := median_ratio({name: pairs[name] for name in HARD}, metric)) <= limit:
                yield f"hard clips: {metric} is {ratio:.2f} of the default's in the median; the target is {limit}"
    for name, (default, other) in pairs.items():
        if name in (*TUNING, *HELD_OUT) and not (ratio := other["near_bob"] / default["near_bob"]) <= BOB_RATIO_MAX:
            yield f"{name}: near_bob is {ratio:.2f} of the default's; the target is {BOB_RATIO_MAX}"
        if default["view"] - other["view"] > VIEW_LOSS_MAX:
            yield f"{name}: view falls from {default['view']:.3f} to {other['view']:.3f}"
        for metric, (fraction, least) in NOISE.items():
            before = default.get(metric, np.nan)
            if np.isfinite(before) and not other[metric] <= before + max(fraction * before, least):
                yield f"{name}: {metric} rises from {before:.3f} to {other[metric]:.3f}"


def print_table(pairs: Pairs) -> None:
    """Print a Markdown table of clips that have the same metrics."""
    metrics = list(next(iter(pairs.values()))[0])
    rows = [["clip", *metrics], ["---"] * (len(metrics) + 1)]
    rows += [[name, *(f"{a[m]:.3g} > {b[m]:.3g}" for m in metrics)] for name, (a, b) in pairs.items()]
    rows.append(["median ratio", *(f"{median_ratio(pairs, metric):.2f}" for metric in metrics)])
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    print("\n".join("| " + " | ".join(map(str.ljust, row, widths)) + " |" for row in rows), end="\n\n")


def write_images(name: str, runs: Sequence[Run], folder: Path) -> None:
    """Write NAME-slits.png (rows: input, default, other) and NAME-edges.png (rows: default, other, three times)."""
    outputs = [list(judge.frames(run.output)) for run in runs]
    folder.mkdir(exist_ok=True)
    cv2.imwrite(str(folder / f"{name}-slits.png"), slit_scans([runs[0].input_frames(), *outputs]))
    cv2.imwrite(str(folder / f"{name}-edges.png"), depth_edges(outputs, [run.warps for run in runs]))


def main(arguments: Sequence[str]) -> int:
    """Exit code 0: all targets are met; 1: one is missed; 2: a run failed."""
    own, options = split_options(arguments)
    groups = clip_groups()
    parser = make_parser("quality.depth", __doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"clips, or {', '.join(groups)} (default: all)")
    parser.add_argument("--folder", type=Path, default=FOLDER, help="of generated clips, outputs and cached results")
    parser.add_argument("--gyro", action="store_true", help="give both runs the gyro log of a generated clip")
    parser.add_argument("--images", action="store_true", help="write slit scans and depth edges to FOLDER/images")
    parser.add_argument("--refresh", action="store_true", help="repeat the default run")
    parser.add_argument("--reuse", action="store_true", help="take the other run from the cache too")
    args = parser.parse_args(own)
    names = list(dict.fromkeys(clip for name in args.names or groups for clip in groups.get(name, [name])))
    prepare_process()
    pairs: Pairs = {}
    for name in names:
        log = ["--gyro", str(log_file(name, args.folder))] if args.gyro and name in GENERATED else []
        try:
            default = stabilise(name, log, args.folder, reuse=not args.refresh)
            other = stabilise(name, [*log, *(options or OPTIONS)], args.folder, reuse=args.reuse)
        except (PeerError, FileNotFoundError) as error:
            print(error, file=sys.stderr)
            return 2
        pairs[name] = measure(name, default, args.folder), measure(name, other, args.folder)
        if args.images:
            write_images(name, (default, other), args.folder / "images")
    for group in (HARD, [name for name in names if name not in (*HARD, *GENERATED)], (*TUNING, *HELD_OUT), SHUTTER):
        if measured := {name: pairs[name] for name in group if name in pairs}:
            print_table(measured)
    missed = list(missed_targets(pairs))
    print("\n".join(missed) or "All targets are met.")
    return int(bool(missed))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
