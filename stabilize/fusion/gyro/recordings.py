"""Gyroscope logs as examples of how cameras turn."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import Float
from stabilize.errors import InputError
from stabilize_gyro.errors import GyroError, NoLogError
from stabilize_gyro.estimate.integrate import integrate
from stabilize_gyro.readers import read_log
from stabilize_gyro.readers.folders import folder_log, walk

REPEATS_MAX = 3  # of a short log in one recording; clips of the DVS dataset last as little as 10 s


def recorded_turns(folder: Path, step_s: float, steps_min: int, complain: Callable[[str], None]) -> list[Float]:
    """Orientations (n, 4) at even times of all logs in a folder that are long enough: quaternions of R_body_world.
    Those with fewer than `steps_min` steps are extended to that many.

    Files that are no logs are passed over, with a word to `complain` unless they are the other files in the folder of
    a recording, such as its video. Raises InputError where there is none left.
    """
    found = []
    for file in sorted(place / name for place, names in walk(folder) for name in names):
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
        found.append(_extended(track.evaluate(times_s), steps_min).inv().as_quat())
    if not found:
        raise InputError(f"{folder}: no gyroscope log in this folder is long enough for training")
    return found


def _extended(R_world_body: Rotation, count: int) -> Rotation:
    """Extend orientations to `count` by mirroring their angular rates in time, which keeps the rates continuous."""
    if len(R_world_body) >= count:
        return R_world_body
    steps = R_world_body[:-1].inv() * R_world_body[1:]
    orientations = [R_world_body[0]]
    for i in np.pad(np.arange(len(steps)), (0, count - len(R_world_body)), mode="symmetric"):
        orientations.append(orientations[-1] * steps[i])
    return Rotation.concatenate(orientations)
