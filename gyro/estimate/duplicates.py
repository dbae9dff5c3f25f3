"""Duplicate frames: images that a video stores more than once, as cameras do in low light and converters do to raise
the frame rate.

A duplicate is a pair without motion between pairs that move. A camera that really stopped for one frame is taken for
one too, which is harmless: it did not rotate in that time.
"""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.log import Float

from .tracks import Int, Tracks

type Mask = NDArray[np.bool_]
# Lengths are fractions of the frame's long side.
STILL_MAX = 0.1 / 640  # what compression noise moves between two copies of an image
MOVING_MIN = 0.3 / 640
MOVING_SIGMAS = 3.0  # standard errors from which a motion breaks a cadence; in blur, a duplicate seems to move a little
STILL_RATIO_MAX = 0.15  # of the motion before and after
FREEZE_S_MAX = 0.5  # a longer time without motion is a camera at rest
PERIOD_MAX = 8  # frames; 25 frames per second stored as 30 have a period of 6
CADENCE_REPEATS_MIN, CADENCE_FRACTION_MIN = 5, 0.7  # spacings of duplicates that must equal the period


def without_duplicates(tracks: Tracks) -> tuple[Tracks, Int]:
    """Return the tracks between distinct images, and the index of the image that each frame (n,) shows.

    An image keeps the timestamp of its first frame. Tracks without `image_motion_px` are taken to have no duplicates.
    """
    motion_px = tracks.image_motion_px
    if motion_px is None:
        return tracks, np.arange(len(tracks.time_s))
    long_side_px = max(tracks.width, tracks.height)
    error_px = np.zeros(len(motion_px)) if tracks.image_error_px is None else tracks.image_error_px
    run_max = max(round(FREEZE_S_MAX / tracks.interval_s), 1)
    repeated = duplicate_pairs(np.linalg.norm(motion_px, axis=1) / long_side_px, run_max, error_px / long_side_px)
    image = np.append(0, np.cumsum(~repeated))
    if not repeated.any():
        return tracks, image
    kept = ~repeated[tracks.pair]
    distinct = replace(
        tracks,
        time_s=tracks.time_s[np.append(True, ~repeated)],
        pair=image[tracks.pair[kept]],
        prev_px=tracks.prev_px[kept],
        next_px=tracks.next_px[kept],
        image_motion_px=motion_px[~repeated],
        image_error_px=error_px[~repeated],
    )
    return distinct, image


def duplicate_pairs(speed: Float, run_max: int, error: Float | float = 0.0) -> Mask:
    """Return which pairs (m,) show one image twice, at most `run_max` in a row.

    `speed` (m,) is NaN where it was not measured, and `error` is its standard error.
    """
    edges = np.flatnonzero(np.diff(speed < STILL_MAX, prepend=False, append=False))
    padded = np.pad(speed, 1, constant_values=np.nan)
    repeated = np.zeros(len(speed), bool)
    for start, stop in edges.reshape(-1, 2):
        around = np.fmin(padded[start], padded[stop + 1])
        if stop - start <= run_max and around > max(MOVING_MIN, speed[start:stop].max() / STILL_RATIO_MAX):
            repeated[start:stop] = True
    is_moving = speed > np.maximum(MOVING_MIN, MOVING_SIGMAS * error)
    return _with_cadence(repeated, decided=repeated | is_moving)


def _with_cadence(repeated: Mask, decided: Mask) -> Mask:
    """Continue a regular pattern of duplicates through pairs that are too dark or too slow to show it."""
    spacing = np.diff(np.flatnonzero(np.diff(repeated.astype(np.int8), prepend=0) > 0))
    counts = np.bincount(spacing[spacing <= PERIOD_MAX], minlength=1)
    period = int(counts.argmax())
    if counts[period] < max(CADENCE_REPEATS_MIN, CADENCE_FRACTION_MIN * len(spacing)):
        return repeated
    continued = repeated.copy()
    for phase in range(period):
        pairs = np.arange(phase, len(repeated), period)
        known = pairs[decided[pairs]]
        if len(known):
            continued[pairs] = np.interp(pairs, known, repeated[known]) > 0.5
    return continued
