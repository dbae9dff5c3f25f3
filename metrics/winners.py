"""Decide whether one method is significantly better than another."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np

Sample = Mapping[Any, tuple[float | None, float | None]]
"""The value of a score and its uncertainty, by clip."""
UNCERTAINTY_MIN = 5e-4  # in the score's unit: a smaller difference is never significant


def beats(first: Sample, second: Sample, better: str) -> bool:
    """Return whether the first method is better on the clips that both have values for, with a confidence of 95 %.

    The mean difference must exceed the uncertainty of the measurements, and pass a paired t-test over the clips. A
    single clip has no such test, so it needs both uncertainties, and the result then holds only for that clip.
    """
    pairs = np.array([(first[clip], second[clip]) for clip in first if clip in second], float).reshape(-1, 2, 2)
    values, uncertainties = pairs[np.isfinite(pairs[:, :, 0]).all(axis=1)].T
    gain = (values[0] - values[1]) * {"higher": 1, "lower": -1}.get(better, 0)
    if not len(gain) or (len(gain) == 1 and np.isnan(uncertainties).any()):
        return False
    margin = np.linalg.norm(np.fmax(uncertainties, UNCERTAINTY_MIN)) / len(gain)
    if len(gain) > 1:
        from scipy.special import stdtrit

        margin = max(margin, stdtrit(len(gain) - 1, 0.975) * gain.std(ddof=1) / np.sqrt(len(gain)))
    return bool(gain.mean() > margin)
