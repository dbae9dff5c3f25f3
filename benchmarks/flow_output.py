"""`python -m benchmarks.flow_output [--clips NAME...] [--flows NAME...] [--keep] [--json FILE]`: what `--flow` makes of
hard clips.

Stretches of 45 frames (`flow_clips.py`), through `stabilize analyse`, `solve` and `render` in fresh processes, on one
thread where networks are concerned. Accel, jitter, breathing and field of view are as in README.md, px of a long side
of 640: of the shared clips by the judge, over the pairs that it could judge in all versions; of the generated ones by
the output's path and the true camera. Beside them:

- measured: share of the pairs with a measured motion
- step_px, path_px: distance of the estimated camera from the true one, pair by pair and summed
- analyse_s, total_s: processor time of the analysis, and of all three commands

With `--keep`, outputs that an earlier run left in `work/flow` are judged as they are.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import sys
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import date
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from rich.console import Console
from rich.table import Table

from stabilize.path.similarity import SimilarityPath
from stabilize.storage.motion_file import load_motion
from stabilize.storage.path_file import load_path

from . import judge
from .flow_clips import GENERATED, NAMES, output_steps, path_errors, write
from .measured import measure, score_together
from .peers import WORK, PeerError, call, machine

FLOWS = ("klt", "dis", "raft-small", "gmflow", "auto")
LOWER_IS_BETTER = ("accel", "jitter", "breathing", "step_px", "path_px")


@dataclass(frozen=True, slots=True)
class Row:
    """A clip by one way to follow points, or the clip itself."""

    clip: str
    accel: float
    jitter: float
    breathing: float
    fov: float
    flow: str = "input"
    measured: float = np.nan
    step_px: float = np.nan
    path_px: float = np.nan
    analyse_s: float = np.nan
    total_s: float = np.nan


def processor_s(words: Sequence[str]) -> float:
    """Run a command of ours to its end. Raises PeerError."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    call([sys.executable, "-m", "stabilize", *words, "--overwrite", "--quiet"])
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def stem(source: Path, flow: str) -> Path:
    """Of the files of a clip and a way."""
    return source.with_name(f"{source.stem}-{flow}")


def make(source: Path, flow: str) -> None:
    """Motion, path, output, and the processor time of each."""
    files = [f"{stem(source, flow)}{ending}" for ending in ("-motion.npz", "-path.npz", ".mp4")]
    encode = ("--codec", "h264", "--set", "encode.crf=18")
    commands = (
        ("analyse", str(source), "--flow", flow, "-o", files[0]),
        ("solve", files[0], "-o", files[1]),
        ("render", str(source), "--path", files[1], "-o", files[2], *encode),
    )
    seconds = [processor_s(words) for words in commands]
    stem(source, flow).with_suffix(".json").write_text(json.dumps(seconds))


def rows_of(clip: str, flows: Sequence[str], keep: bool) -> list[Row]:
    """The clip itself, then each way."""
    source = write(clip)
    for flow in flows:
        if not (keep and stem(source, flow).with_suffix(".json").exists()):
            make(source, flow)
    if clip in GENERATED:
        return [_known(clip, None), *(_known(clip, stem(source, flow)) for flow in flows)]
    versions = [measure(source, None), *(measure(source, Path(f"{stem(source, flow)}.mp4")) for flow in flows)]
    files = [None, *(stem(source, flow) for flow in flows)]
    return [
        Row(clip, score.accel, score.jitter, score.breathing, score.fov, **_facts(one))
        for one, score in zip(files, score_together(versions), strict=True)
    ]


def _known(clip: str, files: Path | None) -> Row:
    """A generated clip, whose camera tells more than a judge can see."""
    path = None if files is None else path_of(files)
    steps = output_steps(clip, path)
    shake = judge.shake(steps, steps.found)
    fov = 1.0 if path is None else float((path.width_share**2).mean())
    errors: dict[str, Any] = (
        {} if path is None else dict(zip(("step_px", "path_px"), path_errors(clip, path.camera.step), strict=True))
    )
    return Row(clip, shake.accel_px, shake.jitter_px, shake.breathing, fov, **errors, **_facts(files))


def path_of(files: Path) -> SimilarityPath:
    """The solved path."""
    path = load_path(f"{files}-path.npz")[0]
    if not isinstance(path, SimilarityPath):
        raise PeerError(f"{files.name}: not a path of similarities")
    return path


def _facts(files: Path | None) -> dict[str, Any]:
    """What the files themselves tell; of the input nothing."""
    if files is None:
        return {}
    seconds = json.loads(files.with_suffix(".json").read_text())
    measured = float(load_motion(f"{files}-motion.npz")[0].measured.mean())
    flow = files.name.split("-", 2)[2]
    return {"flow": flow, "measured": measured, "analyse_s": seconds[0], "total_s": sum(seconds)}


def table(rows: Sequence[Row]) -> Table:
    """All figures."""
    out = Table("clip", "flow", title=machine(), box=None, pad_edge=False)
    names = ("accel", "jitter", "breathing", "fov", "measured", "step_px", "path_px", "analyse_s", "total_s")
    for name in names:
        out.add_column(name, justify="right")
    for row in rows:
        out.add_row(row.clip, row.flow, *(f"{getattr(row, name):.3g}" for name in names))
    return out


def medians(rows: Sequence[Row]) -> Table:
    """Over the clips, each figure over that by the first way."""
    flows = list(dict.fromkeys(row.flow for row in rows if row.flow != "input"))
    by = {(row.clip, row.flow): row for row in rows}
    clips = list(dict.fromkeys(row.clip for row in rows))
    names = (*LOWER_IS_BETTER, "analyse_s", "total_s")
    out = Table("flow", *names, "fov +", title=f"median ratio to {flows[0]}", box=None, pad_edge=False)
    for flow in flows:
        pairs = [(by[clip, flow], by[clip, flows[0]]) for clip in clips]
        ratios = [np.nanmedian([getattr(a, name) / getattr(b, name) for a, b in pairs]) for name in names]
        wider = np.median([a.fov - b.fov for a, b in pairs])
        out.add_row(flow, *(f"{ratio:.3f}" for ratio in ratios), f"{wider:+.3f}")
    return out


def main() -> int:
    """Exit code 0: it was measured."""
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.flow_output", description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("--clips", nargs="+", default=list(NAMES), choices=NAMES, metavar="NAME")
    parser.add_argument("--flows", nargs="+", default=list(FLOWS), metavar="NAME", help="(default: %(default)s)")
    parser.add_argument("--keep", action="store_true", help="judge the outputs that are there")
    parser.add_argument("--json", type=Path, default=WORK / "flow_output.json", help="(default: %(default)s)")
    args, console = parser.parse_args(), Console(width=160)
    os.environ |= {"OMP_NUM_THREADS": "1", "OMP_WAIT_POLICY": "PASSIVE"}  # of the commands
    cv2.setNumThreads(1)
    rows = []
    for clip in args.clips:
        rows += rows_of(clip, args.flows, args.keep)
        console.print(table(rows[-len(args.flows) - 1 :]))
    console.print(medians(rows))
    record = {"date": date.today().isoformat(), "machine": machine(), "rows": [asdict(row) for row in rows]}
    args.json.write_text(json.dumps(record, indent=1) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
