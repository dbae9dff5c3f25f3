"""Compare two versions or sets of parameters on the real clips. benchmarks/README.md defines the metrics.

A version is described by any of these words, and without any it is this clone with its defaults:

  FOLDER                  another checkout, with its kernels built in place
  preset=NAME             a preset
  KEY=VALUE               a setting, such as path.max_crop=0.3
  parameters.NAME=VALUE   a field of stabilize.Parameters, such as parameters.path.objective.crop_price=30
"""

import argparse
import os
import sys
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from tests.recordings import HOW_TO_GET, IncompleteDataError, has_test_data

from ...peers import ROOT, PeerError
from .clips import CRFS, RESERVED, TUNING
from .comparing import WORST_CLIPS, comparison_table
from .measuring import Version, measure_clips

GROUPS = {"tuning": TUNING, "reserved": RESERVED, "all": TUNING + RESERVED}
STABLE_RANGE = 0.03  # of the cropping ratio over the encodings of a clip


def parse_version(words: Sequence[str], *, withholds: bool = True) -> Version:
    """Return the version that some words of the command line describe."""
    checkout = next((Path(word).resolve() for word in words if "=" not in word), ROOT)
    if not (checkout / "stabilize" / "__init__.py").is_file():
        raise PeerError(f"{checkout} is not a checkout of this project")
    values = dict(word.split("=", 1) for word in words if "=" in word)
    preset, prefix = values.pop("preset", None), "parameters."
    settings = [f"{key}={value}" for key, value in values.items() if not key.startswith(prefix)]
    parameters = {key.removeprefix(prefix): value for key, value in values.items() if key.startswith(prefix)}
    return Version(checkout, preset, settings, parameters, withholds)


def print_encoding_spread(version: Version, names: Sequence[str], jobs: int) -> None:
    """Print how much a version's cropping ratios change when the clips are encoded again."""
    encodings = [measure_clips(version, names, jobs, crf) for crf in CRFS]
    spread = {name: float(np.ptp([results[name]["cropping_ratio"] for results in encodings])) for name in names}
    stable = sum(value <= STABLE_RANGE for value in spread.values())
    print(f"The cropping ratio of {stable} of {len(names)} clips stays within {STABLE_RANGE}. The widest ranges:")
    print(
        ", ".join(f"{name} {spread[name]:.3f}" for name in sorted(names, key=lambda name: -spread[name])[:WORST_CLIPS])
    )


def main() -> None:
    """Measure and print the comparison that the command line asks for."""
    parser = argparse.ArgumentParser(
        "python -m benchmarks.quality.corpus", description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    add = parser.add_argument
    add("--before", nargs="+", default=[], metavar="WORD", help="the reference version")
    add("--after", nargs="+", default=[], metavar="WORD", help="the version to assess")
    add(
        "--clips",
        nargs="+",
        default=["tuning"],
        choices=[*GROUPS, *GROUPS["all"], "racetrack"],
        metavar="NAME",
        help="clips, or tuning (default), reserved or all; never choose anything by the reserved clips",
    )
    add("--each", action="store_true", help="also print the scores of each clip")
    add("--see-all", action="store_true", help="withhold no points; such scores cannot judge a local warp")
    add("--encodings", action="store_true", help="instead, compare five encodings of the clips under --after")
    add("--jobs", type=int, default=os.cpu_count() or 1, help="processes (default: %(default)s)")
    args = parser.parse_args()
    if not has_test_data():
        parser.error(f"the test data is needed: {HOW_TO_GET}")
    names = list(dict.fromkeys(name for word in args.clips for name in GROUPS.get(word, [word])))
    withholds = not (args.see_all or args.encodings)
    versions = [parse_version(words, withholds=withholds) for words in (args.before, args.after)]
    if args.encodings:
        print_encoding_spread(versions[1], names, args.jobs)
        return
    before, after = (measure_clips(version, names, args.jobs) for version in versions)
    for name in names if args.each else ():
        changes = (f"{metric} {before[name][metric]:.2f} -> {value:.2f}" for metric, value in after[name].items())
        print(f"{name}: {', '.join(changes)}")
    print(comparison_table(before, after))


if __name__ == "__main__":
    try:
        main()
    except (PeerError, IncompleteDataError) as error:
        sys.exit(f"error: {error}")
