"""Divide a long shot into overlapping time windows, process them in parallel, and join the results.

This bounds the memory of one solve. A shot of up to about 110 s is a single window.
"""

from collections.abc import Callable

import numpy as np

from stabilize.core import Float
from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S, rate_factor
from stabilize.geometry.smoothing import smoothstep
from stabilize.runtime import heap
from stabilize.runtime.parallel import cores, map_in_order

# Distance between the starts of two windows. Larger windows exceed the CPU cache and need more solver iterations.
WINDOW_FRAMES = 3000
# Number of frames that neighbouring windows have in common. Their results are cross-faded there.
OVERLAP_FRAMES = 300


def shot_windows(shot: slice, interval_s: float = REFERENCE_INTERVAL_S) -> list[slice]:
    """Return the frame ranges of the overlapping windows that cover a shot, as indices into the whole video."""
    multiple = round(rate_factor(interval_s))  # keeps the duration of a cross-fade at high frame rates
    stride, overlap = multiple * WINDOW_FRAMES, multiple * OVERLAP_FRAMES
    starts = range(shot.start, max(shot.stop - overlap, shot.start + 1), stride)
    return [slice(start, min(start + stride + overlap, shot.stop)) for start in starts]


def map_windows(function: Callable[[slice], Float], windows: list[slice]) -> list[Float]:
    """Call a function for each window in a thread pool, and return the results in order."""

    def call(window: slice) -> Float:
        result = function(window)
        heap.trim()  # Return freed memory to the system; otherwise each window would enlarge the process.
        return result

    return list(map_in_order(call, windows, cores()))


def cross_fade(parts: list[Float]) -> Float:
    """Join the per-frame results (m, ...) of all `shot_windows` of a shot into one array (n, ...)."""
    multiple = len(parts[0]) // (WINDOW_FRAMES + OVERLAP_FRAMES)  # The first of several windows has the full length.
    stride, overlap = multiple * WINDOW_FRAMES, multiple * OVERLAP_FRAMES
    joined = np.concatenate([parts[0], *(part[overlap:] for part in parts[1:])])
    fade_in = smoothstep(np.arange(overlap, dtype=float), -1, overlap).reshape(-1, *[1] * (joined.ndim - 1))
    for index, part in enumerate(parts[1:], start=1):
        shared = joined[index * stride :][:overlap]
        shared += fade_in * (part[:overlap] - shared)
    return joined
