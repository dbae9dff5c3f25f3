"""Compare the DVS network with the online solver on real gyro recordings, at equal look-ahead and equal crop.

`online` sees 0.4 s ahead and may crop 20 %. The networks get its mean crop as their limit, with a static zoom, so no
frame of theirs is cropped more than that.
Lengths are px at a long side of 640:

- acceleration: RMS second difference of the output's centre, by the tracked motion, so with parallax and log errors
- jitter: RMS distance of that centre from its Gaussian mean over 0.5 s
- track acceleration (`--render`): measured on the output pixels by `tracks.py`, which shares no code with the solvers

The exit code is 1 if the acceleration of `dvs` exceeds 1.5 times that of `online`, as a geometric mean.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

import cv2
import numpy as np

from stabilize import pipeline
from stabilize.config import Config, with_settings
from stabilize.core import Float, Motion
from stabilize.fields.rotation import CameraRotation
from stabilize.nets import weights
from stabilize.nets.weights.checkpoints import checkpoint
from stabilize.path.measure import SolvedPath
from stabilize.path.residual import residual_motion

from ..arguments import make_parser
from ..gyro import recordings as gyro_real
from ..quality.paths import motion_of
from ..tracks import Acceleration, track_acceleration

RECORDINGS = ("walk301", "walk801t", "neon", "hero7_dark", "hero5")
METRICS = ("acceleration (px)", "jitter (px)", "retained width", "track acceleration (px)")
LOOK_AHEAD_S, RATIO_MAX = 0.4, 1.5
PX_PER_UNIT = 320


def files_of(name: str) -> tuple[Path, Path]:
    """Return the video and the log of a recording."""
    return gyro_real.DATA / gyro_real.RECORDINGS[name].video, gyro_real.RECORDINGS[name].log_file


@contextmanager
def untrained_weights() -> Iterator[None]:
    """Install the network as it is before training, in a temporary folder."""
    import torch

    from stabilize.nets.path.dvs import NarrowNet

    with TemporaryDirectory() as folder, patch.dict(os.environ, {weights.FOLDER_VARIABLE: folder}):
        torch.save(NarrowNet().state_dict(), Path(folder) / "untrained")
        weights.store(checkpoint("dvs"), Path(folder) / "untrained", exact=False)
        yield


def solve_all(motion: Motion, rotation: CameraRotation | None) -> Iterator[tuple[str, SolvedPath]]:
    """Yield the path of each method, `online` first."""

    def solve(*settings: str) -> SolvedPath:
        return pipeline.solve(motion, with_settings(Config(), [f"path.{one}" for one in settings]), gyro=rotation)

    # `--look-ahead` counts one frame more than the solver sees.
    online = solve("solver=online", f"look_ahead={round(LOOK_AHEAD_S / motion.timeline.interval_s) + 1}")
    yield "online", online
    equal_crop = f"max_crop={1 - online.width_share.mean()}", "zoom=static"
    for name, solver in (("dvs", "dvs"), ("dvs-gyro", "dvs-gyro"), ("untrained", "dvs")):
        with untrained_weights() if name == "untrained" else nullcontext():
            path = solve(f"solver={solver}", *equal_crop)
        yield name, path
    yield "dvs, default crop", solve("solver=dvs")
    yield "default solver", solve()


def measure(motion: Motion, path: SolvedPath) -> list[float]:
    """Return the first three of `METRICS`."""
    step = PX_PER_UNIT * residual_motion(motion, path).step_after[:, 1]
    change = np.append(np.abs(np.diff(step)), np.nan)
    jitter = Acceleration(change, np.column_stack([step.real, step.imag])).jitter_px(1 / motion.timeline.interval_s)
    return [float(np.sqrt(np.nanmean(change**2))), jitter, float(path.width_share.mean())]


def measure_recording(name: str, render: bool) -> dict[str, list[float]]:
    """Return the metrics of each method."""
    video, log = files_of(name)
    motion, results = motion_of(video, Config()), {}
    for method, path in solve_all(motion, pipeline.rotation_of(video, motion, log)[0]):
        results[method] = measure(motion, path)
        if render:
            with TemporaryDirectory() as folder:
                pipeline.render(video, path, Path(folder) / "output.mp4", gyro_real.CONFIG)
                results[method].append(track_acceleration(Path(folder) / "output.mp4").mean_px)
    return results


def print_table(title: str, names: Sequence[str], rows: Mapping[str, Float]) -> dict[str, float]:
    """Print one metric as Markdown. Return the geometric mean of each method's ratio to `online`."""
    ratios = {method: float(np.exp(np.log(row / rows["online"]).mean())) for method, row in rows.items()}
    print(f"\n| {title} | {' | '.join(names)} | ratio to online |\n| --- {'| ---: ' * (len(names) + 1)}|")
    for method, row in rows.items():
        print(f"| {method} | {' | '.join(f'{value:.2f}' for value in (*row, ratios[method]))} |")
    return ratios


def main(arguments: Sequence[str]) -> int:
    parser = make_parser("networks.dvs", __doc__)
    parser.add_argument("--recordings", nargs="+", choices=(*RECORDINGS, "karma"), default=RECORDINGS, metavar="NAME")
    parser.add_argument("--render", action="store_true", help="also render each path and measure the pixels")
    args = parser.parse_args(arguments)
    cv2.setNumThreads(1)
    print(f"weights: {weights.weights_for('dvs')}")
    results = [measure_recording(name, args.render) for name in args.recordings]
    tables = {method: np.array([one[method] for one in results]).T for method in results[0]}
    ratios = [
        print_table(title, args.recordings, {method: table[index] for method, table in tables.items()})
        for index, title in enumerate(METRICS if args.render else METRICS[:-1])
    ]
    return int(ratios[0]["dvs"] > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
