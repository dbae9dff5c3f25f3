"""Measure the published figures, save them in benchmarks/results, and generate the tables of the documentation.

Run it on an idle machine. An interrupted run continues where it stopped, as long as the code has not changed.
"""

import os
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from pathlib import Path

from .pages import write_pages
from .peers import CLIPS, ROOT, PeerError
from .records import save_record
from .runner import CodeChangedError, Runner
from .study import STUDIES, load_study

GROUPS = tuple(dict.fromkeys(name.split(".")[0] for name in STUDIES))
HELD_OUT = "quality.unseen"  # It runs only if it is named, so that nobody develops on its clips by accident.


def select_cases(names: Sequence[str], cases: Sequence[str] | None) -> dict[str, list[str]]:
    """Return the cases of each study among the named groups and studies. Raises ValueError for an unknown name."""
    if unknown := set(names) - {*GROUPS, *STUDIES}:
        raise ValueError(f"unknown group or study: {', '.join(sorted(unknown))}; --help lists them")
    in_groups = {name for name in STUDIES if not names or name.split(".")[0] in names} - {HELD_OUT}
    chosen = {name: load_study(name).cases for name in STUDIES if name in in_groups or name in names}
    known = dict.fromkeys(case for own in chosen.values() for case in own)
    if unknown := set(cases or ()) - set(known):
        raise ValueError(f"unknown case: {', '.join(sorted(unknown))}; choose from {', '.join(known)}")
    selected = {name: [case for case in own if not cases or case in cases] for name, own in chosen.items()}
    return {name: own for name, own in selected.items() if own}


def measure(selected: dict[str, list[str]], root: Path, jobs: int) -> list[str]:
    """Measure and save each study, and return the names of those that failed. Raises CodeChangedError."""
    runner, failed = Runner.for_this_clone(jobs), []
    for name, cases in selected.items():
        print(name, flush=True)
        try:
            results = runner.run(name, cases)
            save_record(root, name, runner.source(name, cases), results)
        except PeerError as error:
            print(error, file=sys.stderr)
            failed.append(name)
    return failed


def _parse(arguments: Sequence[str]) -> tuple[Namespace, dict[str, list[str]]]:
    parser = ArgumentParser(prog="python -m benchmarks", description=__doc__, epilog=f"Studies: {', '.join(STUDIES)}")
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"{', '.join(GROUPS)} or a study (default: all)")
    parser.add_argument("--tables", action="store_true", help="only generate the tables from the saved results")
    parser.add_argument("--trial", type=Path, metavar="FOLDER", help="write results and pages here, not into the clone")
    parser.add_argument("--cases", nargs="+", metavar="CASE", help="with --trial: measure only these, such as hippo")
    parser.add_argument(
        "--jobs", type=int, default=os.cpu_count(), help="untimed cases at a time (default: %(default)s)"
    )
    args = parser.parse_args(arguments)
    if args.cases and (not args.trial or args.trial.resolve() == ROOT.resolve()):
        parser.error("--cases needs --trial with a folder of its own, because published results cover all cases")
    if args.jobs < 1:
        parser.error("--jobs must be at least 1")
    if not args.tables and not CLIPS.is_dir():
        parser.error(f"{CLIPS} is missing: measuring needs the real clips (see CONTRIBUTING.md)")
    try:
        return args, select_cases(args.names, args.cases)
    except ValueError as error:
        parser.error(str(error))


def main(arguments: Sequence[str]) -> int:
    """Exit code 0: everything was measured; 1: a study failed or the code changed; 130: interrupted."""
    args, selected = _parse(arguments)
    root = args.trial or ROOT
    try:
        failed = [] if args.tables else measure(selected, root, args.jobs)
    except CodeChangedError as error:
        print(f"Stopped: {error}.", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("Interrupted. Run the same command to continue.", file=sys.stderr)
        return 130
    finally:
        for file in write_pages(root):
            print(f"wrote {file}")
    if failed:
        print(f"Failed, and not saved: {', '.join(failed)}", file=sys.stderr)
    return int(bool(failed))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
