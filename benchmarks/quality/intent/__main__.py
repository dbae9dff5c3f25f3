"""Score the stabiliser against the intended camera move. benchmarks/README.md defines the cases and the scores."""

import argparse
import sys
from dataclasses import replace
from pathlib import Path

from stabilize.charts.panels import render_image
from stabilize.config import Config, with_settings
from stabilize.errors import StabilizeError

from .cases import FRAME_RATES, MOVES, RENDERED_CASES, Case, make_shot, standard_cases
from .paths import solve_shot
from .rendered import MeasurementError, stabilise_video
from .report import Result, frame_rate_lines, score_table, velocity_chart
from .scores import score
from .shake import SHAKES, shake_source


def parse_arguments(argv: list[str] | None) -> argparse.Namespace:
    """Parse and check the command line."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.quality.intent", description=__doc__)
    add = parser.add_argument
    add("--quick", action="store_true", help="run a small set of cases")
    add("--seed", type=int, default=0, help="seed of the moves, the shake and the duplicates (default: 0)")
    add("--move", nargs="+", choices=MOVES, default=MOVES, help="run only these moves")
    add("--shake", nargs="+", choices=SHAKES, default=SHAKES, help="run only these levels of shake")
    add("--fps", nargs="+", type=int, choices=FRAME_RATES, help="run every case at these frame rates")
    add("--seconds", nargs="+", type=float, help="run every case at these lengths, from 2 to 60")
    add("--duplicates", action=argparse.BooleanOptionalAction, help="put duplicate frames into every case, or none")
    add("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting, such as path.solver=online")
    add("--render", type=int, choices=(320, 640, 1280, 1920, 3840), help="measure on videos of this width")
    add("--each", action="store_true", help="print a row for each case")
    add("--plot", type=Path, metavar="PNG", help="plot the velocities of the cases")
    add("--overwrite", action="store_true", help="replace an existing plot")
    args = parser.parse_args(argv)
    if args.seed < 0:
        parser.error("--seed must be 0 or more")
    if not all(2 <= seconds <= 60 for seconds in args.seconds or ()):
        parser.error("--seconds must be from 2 to 60")
    if args.plot and (args.plot.suffix.lower() != ".png" or not args.plot.parent.is_dir()):
        parser.error(f"--plot must name a .png file in an existing folder, not {args.plot}")
    if args.plot and args.plot.exists() and not args.overwrite:
        parser.error(f"{args.plot} exists: choose another name or add --overwrite")
    return args


def select_cases(args: argparse.Namespace) -> list[Case]:
    """Return the standard cases of the chosen moves and levels, with the chosen rates, lengths and duplicates."""
    cases = [
        replace(case, fps=fps, seconds=seconds)
        for case in (RENDERED_CASES if args.render and args.quick else standard_cases(args.quick))
        if case.move in args.move and case.shake in args.shake
        for fps in args.fps or [case.fps]
        for seconds in args.seconds or [case.seconds]
    ]
    if args.duplicates is not None:
        cases = [replace(case, duplicates=args.duplicates) for case in cases]
    return list(dict.fromkeys(cases))


def main(argv: list[str] | None = None) -> None:
    """Run the chosen cases and print their scores."""
    args = parse_arguments(argv)
    config = with_settings(Config(), args.set)
    if not isinstance(config.path.max_crop, int | float):
        sys.exit("error: this benchmark needs one number for path.max_crop, not keyframes")
    cases = select_cases(args)
    if not cases:
        sys.exit("error: the quick set has no case with this move and shake: leave out --quick")
    print(f"{len(cases)} cases with seed {args.seed} and {shake_source()}. Lengths are px at 640x360.", flush=True)
    results = []
    for case in cases:
        shot = make_shot(case, args.seed)
        output, cpu_s = stabilise_video(shot, config, args.render) if args.render else solve_shot(shot, config)
        results.append(Result(case, shot, output, score(shot, output, config.path.max_crop), cpu_s))
        print(".", end="", file=sys.stderr, flush=True)
    print(file=sys.stderr)
    print(score_table(results, args.each), *frame_rate_lines(results), sep="\n")
    if args.plot:
        args.plot.write_bytes(render_image(velocity_chart(results)))


if __name__ == "__main__":
    try:
        main()
    except (StabilizeError, MeasurementError) as error:
        sys.exit(f"error: {error}")
