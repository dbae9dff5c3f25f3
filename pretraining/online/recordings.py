"""The real camera motion that the policy learns from. It never sees an image.

The recordings on which the benchmarks judge the policy and the DVS network are left out: those of `quality.online`,
`quality.intent`, `quality.published`, `networks.solvers` and `networks.dvs`.
"""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
from scipy.interpolate import CubicSpline

import stabilize
from stabilize.config import Config, with_settings
from stabilize.core import Float
from stabilize.fusion.camera_path import camera_path
from stabilize.gyro import read_log
from tests.recordings import TEST_DATA

RATE_HZ = 120  # of every path
SHOT_MIN_S, FRAME_RATE_MIN_HZ = 2.5, 19
CLIPS = {
    "clips": "brickpath citywalk cup dog flamingos plaza rotated180 selfie snowboard",
    "everyday": "airshow bedroom cityride cutlery dogwalk drawers dune housetour kitchen robotrocks roll sheep ski "
    "snowmobile sofa subway swimdog toydrone traffic zoomout",
    "hard": "hallway hillpan palawan runselfie whip",
    "violent": "racetrack",
}
LOGS = (
    *("real_gyro/logs/android_boot_ns.txt", "real_gyro/logs/video_meta.pb3", "real_gyro/gopro/hero7_hypersmooth.LRV"),
    *("real_gyro/gopro/hero8.mp4", "gyro/hero7_eis.mp4", "gyro/euroc_imu.csv", "gyro/karma.mp4"),
)
FOCAL_UNITS = 1.5  # a horizontal field of view of 67 degrees


def recorded_paths(cache: Path) -> list[Float]:
    """Return the path (n, 4) of each shot and log: x and y in units, roll and log scale, at `RATE_HZ`."""
    if not cache.exists():
        files = [next((TEST_DATA / folder).glob(f"{name}.*")) for folder in CLIPS for name in CLIPS[folder].split()]
        paths = [path for file in files for path in _shot_paths(file)]
        np.savez(cache, *paths, *(_log_path(TEST_DATA / name) for name in LOGS))
    with np.load(cache) as stored:
        return [stored[name] for name in stored.files if len(stored[name]) > SHOT_MIN_S * RATE_HZ]


def _shot_paths(video: Path) -> Iterator[Float]:
    config = with_settings(Config(), ["path.solver=online", "path.look_ahead=3"])
    camera = camera_path(stabilize.analyse(video, config), config.fuse)
    interval_s = camera.timeline.interval_s
    for shot in camera.shots:
        if (shot.stop - shot.start) * interval_s > SHOT_MIN_S and 1 / interval_s > FRAME_RATE_MIN_HZ:
            cosine, sine, x, y = camera.step[shot.start : shot.stop - 1].T
            path = np.column_stack([x, y, np.arctan2(sine, cosine), np.log(np.hypot(cosine, sine))]).cumsum(axis=0)
            yield _resampled(interval_s * np.arange(len(path), dtype=np.float64), path)


def _log_path(file: Path) -> Float:
    """Not every log names its axes, so the one that turns least is taken for the roll."""
    log = read_log(file)
    angles = (log.gyro_rad_s * np.gradient(log.time_s)[:, None]).cumsum(axis=0)
    roll, pitch, yaw = angles.T[np.argsort(log.gyro_rad_s.std(axis=0))]
    return _resampled(log.time_s, np.column_stack([FOCAL_UNITS * yaw, FOCAL_UNITS * pitch, roll, 0 * roll]))


def _resampled(time_s: Float, path: Float) -> Float:
    """A spline keeps the tremor, which linear interpolation would weaken."""
    return np.asarray(CubicSpline(time_s, path)(np.arange(time_s[0], time_s[-1], 1 / RATE_HZ)))
