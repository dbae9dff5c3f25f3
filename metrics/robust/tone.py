"""The tone curve of a colour grade: the output's gray level for each level of the input."""

from collections.abc import Iterable

import numpy as np

from stabilize.metrics.opencv import cv2
from stabilize.metrics.video import Gray

LEVELS = np.arange(256)
BIN_LEVELS = 4  # of the input, which share one point of the curve
BIN_PIXELS_MIN = 30
SLOPE_BINS = 4  # at each end of the levels that occur, from which the curve is continued
GRADE_LEVELS_MIN = 4.0  # mean change of the pixels; encoders and resampling give less than 2


def fit_tone_curve(aligned: Iterable[tuple[Gray, Gray, Gray]]) -> Gray | None:
    """Return the look-up table (256,) from the input's levels to the output's; None if they are the same.

    `aligned` has output frames, each with its warped input and a mask that is 255 where that has pixels. Each point of
    the curve is a median, so logos, borders and misaligned edges do not count.
    """
    joint = np.zeros((256, 256))
    for out, warped, inside in aligned:
        # At half the size, sharpening and noise hardly change a pixel.
        pair, mask = [cv2.pyrDown(warped), cv2.pyrDown(out)], cv2.inRange(cv2.pyrDown(inside), 255, 255)
        joint += cv2.calcHist(pair, [0, 1], mask, [256, 256], [0, 256, 0, 256])
    of_input = joint.sum(axis=1)
    bins = joint.reshape(-1, BIN_LEVELS, 256).sum(axis=1)
    counts = bins.sum(axis=1)
    is_known = counts >= BIN_PIXELS_MIN
    if is_known.sum() < 2:
        return None
    before = (of_input * LEVELS).reshape(-1, BIN_LEVELS).sum(axis=1)[is_known] / counts[is_known]
    medians = (bins.cumsum(axis=1) < counts[:, None] / 2).sum(axis=1)[is_known]
    after = (np.maximum.accumulate(medians) + np.minimum.accumulate(medians[::-1])[::-1]) / 2  # rises
    curve = np.interp(LEVELS, before, after)
    for end, beyond in (slice(SLOPE_BINS), before[0] > LEVELS), (slice(-SLOPE_BINS, None), before[-1] < LEVELS):
        slope = np.ptp(after[end]) / np.ptp(before[end])
        curve[beyond] += slope * (LEVELS - LEVELS.clip(before[0], before[-1]))[beyond]
    if np.average(np.abs(curve - LEVELS), weights=of_input) < GRADE_LEVELS_MIN:
        return None
    return np.asarray(np.rint(curve).clip(0, 255), np.uint8)


def is_fading(aligned: Iterable[tuple[Gray, Gray, Gray]], curve: Gray) -> bool:
    """Return whether the frames to which a curve was fitted disagree about it."""
    errors = [
        np.median((out.astype(np.int16) - cv2.LUT(warped, curve))[::4, ::4][inside[::4, ::4] > 0])
        for out, warped, inside in aligned
        if inside[::4, ::4].any()
    ]
    return bool(errors) and bool(np.ptp(errors) > 2 * GRADE_LEVELS_MIN)
