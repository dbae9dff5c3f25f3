"""Warn about the time ranges in which the output still shakes, and suggest an option that helps there.

An option that affects only the path is tested with another solve before it is suggested.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace

import numpy as np

from stabilize.config import Config
from stabilize.core import Float, Motion
from stabilize.errors import SolveError
from stabilize.fields.smoothing import gaussian_mean, in_frames
from stabilize.notes.path import other_layer_shakes, still_shakes
from stabilize.path.measure import AT_LIMIT_SHARE, SolvedPath
from stabilize.path.repair import excess_jerk, jerky_stretches
from stabilize.path.residual import Residual, residual_motion
from stabilize.path.sweeps import stretches
from stabilize.reporting.summary import larger_max_crop
from stabilize.settings import AxisStrength, PathConfig

WINDOW_S = 0.3  # standard deviation of the window in which jerks are averaged
SHAKY_UNITS = 2 / 320  # mean jerk that viewers see as shake: 2 px at a long side of 640
SHAKY_FRACTION = 0.6  # of the input's mean jerk
APART_FRACTION = 0.25  # of the frame's jerk, below which the background's is of another layer
DURATION_S_MIN = 0.5
HELPS = 0.75  # an option must reduce the jerk to this fraction


def advice(
    motion: Motion,
    config: Config,
    path: SolvedPath,
    residual: Residual,
    *,
    solve: Callable[[Config], SolvedPath] | None,
) -> tuple[str, ...]:
    """Return warnings about the time ranges that still shake.

    `solve` solves the same motion with other settings. It is None if the solver must not run again.
    """
    timeline, notes = motion.timeline, []
    poor = _poor_stretches(residual, timeline.interval_s)
    if solve is not None and config.path.strength == AxisStrength():  # a lower strength leaves shake on purpose
        for option, changed in _options(motion, config.path, path, poor):
            if not poor:
                break
            with suppress(SolveError):
                other = solve(replace(config, path=changed))
                if helped := _helped(poor, residual, residual_motion(motion, other)):
                    notes.append(still_shakes(timeline.ranges_s(helped), option))
                    poor = [part for part in poor if part not in helped]
    if disputed := [part for part in poor if _shakes_apart(residual, part, timeline.interval_s)]:
        notes.append(other_layer_shakes(timeline.ranges_s(disputed)))
    return tuple(notes)


def _poor_stretches(residual: Residual, interval_s: float) -> list[slice]:
    """Return the frame ranges in which most of a visible shake remains or the output has a new jerk."""
    sigma = in_frames(WINDOW_S, interval_s)
    before, after = (gaussian_mean(np.nan_to_num(jerk), sigma) for jerk in (residual.jerk_before, residual.jerk_after))
    shaky = after > np.maximum(SHAKY_UNITS, SHAKY_FRACTION * before)
    for part in jerky_stretches(excess_jerk(residual, interval_s), interval_s):
        shaky[part] = True
    return stretches(shaky)


def _options(
    motion: Motion, config: PathConfig, path: SolvedPath, poor: list[slice]
) -> Iterator[tuple[str, PathConfig]]:
    """Yield the options that could improve the `poor` ranges, each with the resulting settings."""
    subject, limit = motion.subject, config.max_crop
    if subject is not None and config.steady != "background" and any(subject.share[part].any() for part in poor):
        yield "--stabilize-on background", replace(config, steady="background")
    if path.border == "crop" and isinstance(limit, float) and larger_max_crop(limit) > limit:
        at_limit = path.crop >= AT_LIMIT_SHARE * limit
        if any(at_limit[part].any() for part in poor):
            yield f"--max-crop {larger_max_crop(limit):g}", replace(config, max_crop=larger_max_crop(limit))


def _helped(parts: list[slice], residual: Residual, other: Residual) -> list[slice]:
    def energy(jerk: Float, part: slice) -> float:
        return float(np.nansum(jerk[part] ** 2))

    return [part for part in parts if energy(other.jerk_after, part) < HELPS**2 * energy(residual.jerk_after, part)]


def _shakes_apart(residual: Residual, part: slice, interval_s: float) -> bool:
    """Return whether the tracked background is steady for at least a second while most of the input shakes."""
    background = np.abs(np.diff(residual.step_before[part, 1]))
    long_enough = np.isfinite(background).sum() * interval_s >= 2 * DURATION_S_MIN
    return bool(long_enough and np.nanmean(background) < APART_FRACTION * np.nanmean(residual.jerk_before[part]))
