"""Load a folder of gyro logs as training data for networks that smooth the camera's rotation."""

from collections.abc import Callable
from pathlib import Path

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import Float
from stabilize.errors import InputError
from stabilize.gyro.errors import GyroError, NoLogError
from stabilize.gyro.estimate.integrate import integrate
from stabilize.gyro.estimate.quaternions import accumulate
from stabilize.gyro.readers import read_log
from stabilize.gyro.readers.folders import folder_log, walk

# A short log is extended to at most this multiple of its length. Clips of the DVS dataset (Shi et al. 2022) last as
# little as 10 s.
REPEATS_MAX = 3


def load_orientations(folder: Path, step_s: float, steps_min: int, complain: Callable[[str], None]) -> list[Float]:
    """Integrate every gyro log in a folder and its subfolders to evenly spaced orientations.

    Args:
        folder: The folder to search.
        step_s: Time between two orientations.
        steps_min: Fewest orientations per log. A shorter log is extended, or skipped if it is much too short.
        complain: Called with a message for each skipped file, except for those that accompany a log, such as its video.

    Returns:
        For each log, the quaternions (n, 4) of `R_body_world`, from world to sensor axes, in the order x, y, z, w.

    Raises:
        InputError: No log is usable.
    """
    recordings = []
    for file in sorted(directory / name for directory, names in walk(folder) for name in names):
        try:
            track = integrate(read_log(file), use_accel=False)
        except GyroError as error:
            if not isinstance(error, NoLogError) or folder_log(file.parent) in (None, file):
                complain(f"skipped: {error}")
            continue
        times_s = np.arange(track.time_s[0], track.time_s[-1], step_s)
        if len(times_s) < max(steps_min / REPEATS_MAX, 2):
            complain(f"skipped: {file}: the log is shorter than {steps_min * step_s / REPEATS_MAX:.1f} s")
            continue
        recordings.append(_extend_by_mirroring(track.evaluate(times_s), steps_min).inv().as_quat())
    if not recordings:
        raise InputError(f"{folder}: no gyroscope log in this folder is long enough for training")
    return recordings


def _extend_by_mirroring(R_world_body: Rotation, count: int) -> Rotation:
    """Extend orientations to `count` by mirroring their angular rates in time, which keeps the rates continuous."""
    if len(R_world_body) >= count:
        return R_world_body
    step_rad = (R_world_body[:-1].inv() * R_world_body[1:]).as_rotvec()
    return R_world_body[0] * accumulate(np.pad(step_rad, ((0, count - len(R_world_body)), (0, 0)), "symmetric"))
