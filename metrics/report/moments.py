"""The worst moments of a video, where a viewer should look first."""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.metrics.model import Judgement, Series
from stabilize.metrics.names import label
from stabilize.metrics.robust.departure import SMOOTH_S, smoothed
from stabilize.metrics.robust.series import true_runs

MIN_SEPARATION_S = 1.0  # between two shake moments
MAX_SHAKE_MOMENTS = 4
MIN_FRAMES = 5  # of a path that can be smoothed
MIN_SHAKE_PX = 1.0  # at 1920
PX_PER_PERCENT = 19.2  # of the long side
MIN_EMPTY_SHARE = 0.005


@dataclass(frozen=True)
class Moment:
    """A time at which something is wrong."""

    t_s: float
    """Seconds since the first frame."""
    what: str
    """What is wrong, in words."""
    size_percent: float = 0.0
    """Of a shake or a jerk, in % of the long side; 0 for a fault of the crop."""
    is_worst: bool = False
    """Whether it is the largest shake or jerk of its video."""


def worst_moments(judgement: Judgement) -> tuple[Moment, ...]:
    """Return the strongest shakes, the worst jerks, the tightest crop and the largest border, in order of time."""
    frames = judgement.frames
    t_s = frames["t_s"]
    if len(t_s) < MIN_FRAMES:
        return ()
    shake = _shake(t_s, frames["x_out_px"], frames["y_out_px"])
    percent = shake / PX_PER_PERCENT
    moments = [
        Moment(float(t_s[i]), f"shake of {percent[i]:.2f} % of the long side", float(percent[i]))
        for i in _peaks(t_s, shake, MAX_SHAKE_MOMENTS)
        if shake[i] > MIN_SHAKE_PX
    ]
    jerks = {
        judgement[f"{key}_time"].value: (label(key), judgement[key].value or 0)
        for key in ("worst_jerk", "added_jerk")
        if f"{key}_time" in judgement
    }
    moments += [
        Moment(at_s, f"{name}, {size:.2f} % of the long side", size)
        for at_s, (name, size) in jerks.items()
        if at_s is not None
    ]
    largest = max(moments, key=lambda moment: moment.size_percent, default=None)
    moments = [replace(moment, is_worst=moment is largest) for moment in moments]
    if "visible" in frames and np.isfinite(frames["visible"]).any():
        i = int(np.nanargmin(frames["visible"]))
        moments.append(Moment(float(t_s[i]), f"minimum cropping ratio, {frames['visible'][i]:.2f}"))
        j = int(np.nanargmax(frames["empty"]))
        if frames["empty"][j] > MIN_EMPTY_SHARE:
            # Only a black border is a fault in itself. Another one may be faultless, but is worth a look.
            is_black = (judgement["black_max"].value or 0) > frames["empty"][j] / 2
            border = "black border" if is_black else "borrowed strip or filled border"
            moments.append(Moment(float(t_s[j]), f"{border} on {100 * frames['empty'][j]:.1f} % of the frame"))
    return tuple(sorted(moments, key=lambda m: m.t_s))


def _shake(t_s: Series, x: Series, y: Series) -> Series:
    """Return the distance (N,) in px of each measured part of the path from its smoothed version; 0 in the gaps."""
    path, distance = np.stack([x, y], axis=1), np.zeros(len(t_s))
    for start, stop in true_runs(np.isfinite(x) & np.isfinite(y)):
        if stop - start >= MIN_FRAMES:
            part = slice(start, stop)
            distance[part] = np.linalg.norm(path[part] - smoothed(t_s[part], path[part], SMOOTH_S), axis=1)
    return distance


def _peaks(t_s: Series, values: Series, count: int) -> list[int]:
    chosen: list[int] = []
    for i in np.argsort(values, kind="stable")[::-1]:
        if all(abs(t_s[i] - t_s[j]) >= MIN_SEPARATION_S for j in chosen):
            chosen.append(int(i))
        if len(chosen) == count:
            break
    return chosen
