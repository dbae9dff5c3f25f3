"""Decide whether one method is significantly better than another."""

from collections.abc import Mapping
from typing import Any

import numpy as np

from stabilize.notes.gain import ROTATION_RESOLUTION_DEG, SHAKE_RESOLUTION_PERCENT, VIBRATION_RESOLUTION_PX

type Sample = Mapping[Any, tuple[float | None, float | None]]
"""The value of a score and its uncertainty, by clip."""
# By unit, the smallest difference that means anything: about what encoding a video again changes.
RESOLUTIONS = {
    "share": 0.001,
    "% of the long side": SHAKE_RESOLUTION_PERCENT,
    "px at 1920": VIBRATION_RESOLUTION_PX,
    "deg": ROTATION_RESOLUTION_DEG,
}
DEFAULT_RESOLUTION = 0.01  # the last digit that tables print


def resolution_of(unit: str) -> float:
    """Return the difference between two scores of this unit below which they are tied."""
    return RESOLUTIONS.get(unit, DEFAULT_RESOLUTION)


def beats(first: Sample, second: Sample, better: str, unit: str) -> bool:
    """Return whether the first method is better on the clips that both have values for, with a confidence of 95 %.

    The mean difference must exceed the resolution and the uncertainty of the measurements, and pass a paired t-test
    over the clips. A single clip has no such test, so it needs both uncertainties, and the result then holds only for
    that clip.
    """
    pairs = np.array([(first[clip], second[clip]) for clip in first if clip in second], float).reshape(-1, 2, 2)
    values, uncertainties = pairs[np.isfinite(pairs[:, :, 0]).all(axis=1)].T
    gain = (values[0] - values[1]) * {"higher": 1, "lower": -1}.get(better, 0)
    if not len(gain) or (len(gain) == 1 and np.isnan(uncertainties).any()):
        return False
    margin = max(resolution_of(unit), float(np.linalg.norm(np.nan_to_num(uncertainties))) / len(gain))
    if len(gain) > 1:
        from scipy.special import stdtrit

        margin = max(margin, stdtrit(len(gain) - 1, 0.975) * gain.std(ddof=1) / np.sqrt(len(gain)))
    return bool(gain.mean() > margin)
