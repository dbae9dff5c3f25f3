"""Measure the time and memory needed to solve the camera path of a long recording.

The motion is synthetic: hand tremor and slow swings at 60 fps, with wobble at every mesh node.
"""

from __future__ import annotations

import resource
from fractions import Fraction
from time import perf_counter, process_time

import numpy as np
from rich.console import Console
from scipy.signal import butter, sosfilt

from stabilize.core import CameraPath, Float16, FrameGeometry, Timeline
from stabilize.path.crop_solver.solve import solve_path
from stabilize.runtime import spool
from stabilize.settings import PathConfig

from ..arguments import make_parser
from ..peers import machine

FPS = 60
BAND_HZ = (0.3, 6.0)
SHAKE = (0.01, 0.003, 0.03, 0.03)  # RMS of roll (radians), log scale, x and y (units of half the long side)
WOBBLE_UNITS = 0.002
MESH = (10, 17)
TIME_MAX_S = 30.0


def camera_path(frames: int) -> CameraPath:
    """A hand-held recording in one shot."""
    rng = np.random.default_rng(1)
    noise = sosfilt(butter(2, BAND_HZ, "bandpass", fs=FPS, output="sos"), rng.standard_normal((frames, 4)), axis=0)
    roll, log_scale, x, y = np.diff(noise / noise.std(axis=0) * SHAKE, axis=0).T
    scale = np.exp(log_scale)
    step = np.stack([scale * np.cos(roll), scale * np.sin(roll), x, y], axis=1)
    timeline = Timeline(np.arange(frames), Fraction(1, FPS))
    return CameraPath(timeline, FrameGeometry(1920, 1080), step, _wobble(rng, frames), (slice(0, frames),))


def _wobble(rng: np.random.Generator, frames: int) -> Float16:
    """(frames, rows, cols, 2) a shear of each frame, as a rolling shutter leaves it."""
    wobble = spool.zeros((frames, *MESH, 2), np.float16)
    height = np.linspace(-1, 1, MESH[0])[:, None, None]
    for part in spool.chunks(frames, wobble):
        count = part.stop - part.start
        wobble[part] = WOBBLE_UNITS * rng.standard_normal((count, 1, 1, 2)) * height
    return wobble


def main() -> int:
    """Print wall time, processor time and memory."""
    parser = make_parser("speed.long_path", __doc__)
    parser.add_argument("--minutes", type=float, default=60.0, help="duration (default: %(default)g)")
    frames = round(parser.parse_args().minutes * 60 * FPS)
    camera = camera_path(frames)
    wall, processor = perf_counter(), process_time()
    solve_path(camera, PathConfig())
    wall, processor = perf_counter() - wall, process_time() - processor
    peak_mb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    console = Console()
    console.print(machine())
    console.print(f"{frames} frames: {wall:.1f} s, {processor:.1f} s of CPU time, peak memory {peak_mb:.0f} MB")
    return int(wall > TIME_MAX_S)


if __name__ == "__main__":
    raise SystemExit(main())
