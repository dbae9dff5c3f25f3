"""Compare the path solvers on the same camera motion.

The motion comes from the test clips or from synthetic cameras that only rotate, with a known focal length. The metrics
are computed from the paths, in px at a long side of 640. With `--judge SECONDS`, the start of each clip is rendered and
scored by `metrics` instead. Solvers without installed weights are skipped, and the weights of the others are named.
"""

from __future__ import annotations

import hashlib
import os
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from unittest import mock

import numpy as np
from rich.console import Console
from rich.table import Table

import samples
from localfiles.writing import write_text
from metrics import judge
from stabilize import Config, render, solve
from stabilize.config import with_settings
from stabilize.core import FrameGeometry, Motion, MotionModel, PairStatus, Timeline
from stabilize.errors import UsageError
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.nets import weights
from stabilize.nets.weights.checkpoints import checkpoint
from stabilize.nets.weights.entries import Bundled
from stabilize.path.measure import SolvedPath
from stabilize.path.solvers import FRAME_SOLVERS, NETWORKS, check_solver
from stabilize.reporting.path_plot import acceleration_px, path_page
from stabilize.video.probe import MediaInfo, probe

from ..arguments import make_parser
from ..peers import CLIPS, WORK, call
from ..quality.paths import motion_of

UNTRAINED = ", untrained"  # the weights that training starts from
SOLVERS: Mapping[str, tuple[str, ...]] = {
    "l1": (),
    "online, 30 ahead": ("path.solver=online", "path.look_ahead=30"),
    "online, 13 ahead": ("path.solver=online", "path.look_ahead=13"),
    "online, 0 ahead": ("path.solver=online", "path.look_ahead=0"),
    "rotation": ("path.solver=rotation",),
    "dvs": ("path.solver=dvs",),
    "dvs-compat": ("path.solver=dvs-compat",),
    **{name: (f"path.solver={name}",) for name in ("dut", "stabnet", "xu2018", "yu2020")},
    **{name + UNTRAINED: (f"path.solver={name}",) for name in ("xu2018", "yu2020")},
}
MOTIONS = ("handheld", "walk", "action", "pan", "strong")
SEEDS = 3
FOCAL_PX, DURATION_S = 504.0, 20.0  # of a phone's picture of 640 px
LONG_SIDE_PX = 640
TITLES = ("accel in", "accel", "ratio to input", "retained width", "minimum")
SCORES = ("stability", "shake", "vibration", "acceleration", "wobble", "distortion", "visible", "empty_max")
Row = tuple[str, str, tuple[float, ...]]  # motion, solver, figures


def turning(name: str, seed: int) -> Motion:
    """The motion of a generated camera, without its steps aside."""
    moving = replace(samples.MOTIONS[name], tremor_m=0.0, bob_m=0.0, sway_m=0.0, velocity_m_s=(0.0, 0.0, 0.0))
    spec = samples.ClipSpec(name, motion=moving, seed=seed, duration_s=DURATION_S, lens=samples.Lens(FOCAL_PX))
    geometry, true = FrameGeometry(spec.width, spec.height), samples.truth(spec)
    H = np.linalg.inv(geometry.T_px_unit) @ true.H_next_prev @ geometry.T_px_unit
    pairs = len(H)
    return Motion(
        Timeline(np.arange(pairs + 1, dtype=np.int64), Fraction(1, 30)),
        geometry,
        H / H[:, 2:, 2:],
        np.zeros((pairs, *mesh_shape(geometry.half_extent), 2), np.float16),
        np.full(pairs, PairStatus.OK, np.uint8),
        np.full(pairs, MotionModel.HOMOGRAPHY, np.uint8),
        np.ones(pairs, np.float32),
        np.zeros(pairs, np.float32),
    )


def motions(clips: Sequence[str], names: Sequence[str]) -> Iterator[tuple[str, Motion, tuple[str, ...]]]:
    """Name, motion and settings of each."""
    for clip in clips:
        yield clip, motion_of(next(CLIPS.glob(f"{clip}.*")), Config()), ()
    for name in names:
        for seed in range(SEEDS):
            yield f"{name} {seed}", turning(name, seed), (f"gyro.focal_px={FOCAL_PX}",)


def figures(path: SolvedPath) -> tuple[float, ...]:
    """As in TITLES."""
    before, after = (px * LONG_SIDE_PX / max(path.geometry.width, path.geometry.height) for px in acceleration_px(path))
    width = path.width_share
    return before, after, after / before, float(width.mean()), float(width.min())


def usable(names: Sequence[str]) -> Iterator[str]:
    """The solvers that can run. Prints which weights they have."""
    for name in names:
        solver = with_settings(Config(), SOLVERS[name]).path.solver
        try:
            check_solver(solver)
        except UsageError as error:
            print(f"{name}: skipped: {error}")
            continue
        if solver in NETWORKS and not name.endswith(UNTRAINED):
            entry = checkpoint(weights.weights_for(NETWORKS[solver]))
            origin = "published" if entry.hash_from and weights.is_here(entry) else "trained or imported locally"
            origin = "bundled" if isinstance(entry.origin, Bundled) else origin
            print(f"{name}: {entry.name}, {origin}, sha256 {hashlib.sha256(weights.read(entry.name)).hexdigest()[:8]}")
        yield name


@contextmanager
def untrained_weights(solver: str) -> Iterator[None]:
    """Install the initial weights of a network in a temporary folder."""
    import torch

    from .cost import built

    torch.manual_seed(0)
    with tempfile.TemporaryDirectory() as folder, mock.patch.dict(os.environ, STABILIZE_WEIGHTS=folder):
        torch.save(built(solver).state_dict(), file := Path(folder) / "untrained")
        weights.store(checkpoint(solver), file, exact=False)
        yield


def solved(motion: Motion, name: str, settings: Sequence[str] = (), video: MediaInfo | None = None) -> SolvedPath:
    """Solve with an entry of SOLVERS."""
    config = with_settings(Config(), [*settings, *SOLVERS[name]])
    with untrained_weights(config.path.solver) if name.endswith(UNTRAINED) else nullcontext():
        return solve(motion, config, video=video)


def by_paths(clips: Sequence[str], cameras: Sequence[str], solvers: Sequence[str], page: bool) -> Iterator[Row]:
    """As in TITLES, of the solvers that need no frames."""
    names = [name for name in solvers if name.removesuffix(UNTRAINED) not in FRAME_SOLVERS]
    for title, motion, settings in motions(clips, cameras):
        paths = {name: solved(motion, name, settings) for name in names}
        yield from ((title, name, figures(path)) for name, path in paths.items())
        if page:
            write_text(WORK / "solvers" / f"{title.replace(' ', '-')}.html", path_page(paths), overwrite=True)


def by_metrics(clips: Sequence[str], solvers: Sequence[str], seconds: float) -> Iterator[Row]:
    """As in SCORES, and the same of the input."""
    for clip in clips:
        source, whole = WORK / "solvers" / f"{clip}-{seconds:g}.mp4", next(CLIPS.glob(f"{clip}.*"))
        if not source.exists():
            call(["ffmpeg", "-v", "error", "-i", str(whole), "-t", str(seconds), "-an", "-crf", "14", str(source)])
        motion = motion_of(source, Config())
        for name in solvers:
            config = with_settings(Config(), [*SOLVERS[name], "encode.overwrite=true", "encode.preset=ultrafast"])
            target = source.with_name(f"{clip} {name}.mp4")
            render(source, solved(motion, name, video=probe(source)), target, config)
            scores = {score.name: score for score in judge(target, source).scores}
            before, after = np.array([(scores[one].input, scores[one].value) for one in SCORES], float).T
            if name == solvers[0]:
                yield clip, "input", tuple(before)
            yield clip, name, tuple(after)


def main(words: Sequence[str] | None = None) -> int:
    parser = make_parser("networks.solvers", __doc__)
    parser.add_argument("--clips", nargs="*", default=[], metavar="NAME", help="test clips")
    parser.add_argument("--motions", nargs="*", default=MOTIONS, metavar="NAME", help="synthetic cameras")
    parser.add_argument("--solvers", nargs="+", default=list(SOLVERS), metavar="NAME")
    parser.add_argument("--page", action="store_true", help="write a page for each motion to work/solvers")
    parser.add_argument("--judge", type=float, metavar="SECONDS", help="render and score this much of each clip")
    given = parser.parse_args(words)
    (WORK / "solvers").mkdir(parents=True, exist_ok=True)
    solvers = list(usable(given.solvers))
    if given.judge:
        titles, measured = list(SCORES), by_metrics(given.clips, solvers, given.judge)
    else:
        titles, measured = list(TITLES), by_paths(given.clips, given.motions, solvers, given.page)
    rows: dict[str, list[tuple[float, ...]]] = {}
    for title, name, row in measured:
        rows.setdefault(name, []).append(row)
        print(f"{title:12} {name:18}", *(f"{figure:8.3f}" for figure in row), flush=True)
    table = Table(title="medians", box=None)
    for column in ("", *titles):
        table.add_column(column, justify="right")
    for name, found in rows.items():
        table.add_row(name, *(f"{value:.3f}" for value in np.median(found, axis=0)))
    Console(width=120).print(table)
    return 0


if __name__ == "__main__":
    sys.exit(main())
