"""Divide a long shot into overlapping time windows, process them in parallel, and join the results.

This bounds the memory of one solve. A shot of up to WINDOW_FRAMES + OVERLAP_FRAMES frames is a single window.
"""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import numpy as np

from stabilize.core import Float
from stabilize.geometry.smoothing import smoothstep
from stabilize.runtime import heap
from stabilize.runtime.parallel import cores

# Distance between the starts of two windows. Larger windows exceed the CPU cache and need more solver iterations.
WINDOW_FRAMES = 3000
# Number of frames that neighbouring windows have in common. Their results are cross-faded there.
OVERLAP_FRAMES = 300


def shot_windows(shot: slice) -> list[slice]:
    """Return the frame ranges of the overlapping windows that cover a shot, as indices into the whole video."""
    starts = range(shot.start, max(shot.stop - OVERLAP_FRAMES, shot.start + 1), WINDOW_FRAMES)
    return [slice(start, min(start + WINDOW_FRAMES + OVERLAP_FRAMES, shot.stop)) for start in starts]


def relative_to_shot(window: slice, shot: slice) -> slice:
    """Convert a frame range of the video into indices that count from the first frame of the shot."""
    return slice(window.start - shot.start, window.stop - shot.start)


def map_windows(function: Callable[[slice], Float], windows: list[slice]) -> list[Float]:
    """Call a function for each window in a thread pool, and return the results in order."""

    def call(window: slice) -> Float:
        result = function(window)
        heap.trim()  # Return freed memory to the system; otherwise each window would enlarge the process.
        return result

    with ThreadPoolExecutor(max_workers=min(cores(), len(windows))) as pool:
        return list(pool.map(call, windows))


def cross_fade(parts: list[Float]) -> Float:
    """Join the per-frame results (m, ...) of all `shot_windows` of a shot into one array (n, ...).

    The crop constraints are convex, so a blend of two crop poses that lie inside the frame lies inside it too.
    """
    joined = np.concatenate([parts[0], *(part[OVERLAP_FRAMES:] for part in parts[1:])])
    fade_in = smoothstep(np.arange(OVERLAP_FRAMES, dtype=float), -1, OVERLAP_FRAMES)
    fade_in = fade_in.reshape(-1, *[1] * (joined.ndim - 1))
    for index, part in enumerate(parts[1:], start=1):
        overlap = joined[index * WINDOW_FRAMES :][:OVERLAP_FRAMES]
        overlap += fade_in * (part[:OVERLAP_FRAMES] - overlap)
    return joined
