"""Measure the time needed to solve the camera path of a long recording.

The motion is synthetic: hand tremor and slow swings at 60 fps, with wobble at every mesh node.
"""

from fractions import Fraction
from time import perf_counter

import numpy as np
from scipy.signal import butter, sosfilt

from stabilize.core import CameraPath, Float16, FrameGeometry, Timeline
from stabilize.path.crop_solver.solve import solve_path
from stabilize.runtime import spool
from stabilize.settings import PathConfig

from ..arguments import make_parser

FPS = 60
BAND_HZ = (0.3, 6.0)
SHAKE = (0.01, 0.003, 0.03, 0.03)  # RMS of roll (radians), log scale, x and y (units of half the long side)
WOBBLE_UNITS = 0.002
MESH = (10, 17)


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


def main() -> None:
    """Print the wall time of the solver."""
    parser = make_parser("speed.long_path", __doc__)
    parser.add_argument("--minutes", type=float, default=60.0, help="duration (default: %(default)g)")
    camera = camera_path(round(parser.parse_args().minutes * 60 * FPS))
    start_s = perf_counter()
    solve_path(camera, PathConfig())
    print(f"{perf_counter() - start_s:.2f} s")


if __name__ == "__main__":
    main()
