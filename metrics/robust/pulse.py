"""The pulse: how much the sharpness changes from frame to frame, as it does when shake blurs each frame differently."""

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.series import Signal, usual_interval_s
from stabilize.metrics.video import Gray

SMOOTHING_PX = 0.7  # sigma of the filter that keeps noise out of the gradients
NOISE_ENERGY, NOISE_VARIANCE = 0.05, 25.0  # in squared levels; they keep a plain or black frame from counting much
MEDIAN_REACH_S = 0.24  # on either side of a frame; a change that lasts longer is no pulse
MEDIAN_REACH_MAX = 60  # frames, whatever the timestamps say
SOFT_DEVIATION = -0.3  # a frame that has lost this much, a quarter of its gradient energy, looks soft


def sharpness_levels(gray: Gray) -> tuple[float, float]:
    """Return the logarithms of the gradient energy along x and y, over the variance, so that the light cancels."""
    image = cv2.GaussianBlur(gray.astype(np.float32), (5, 5), SMOOTHING_PX)
    variance = cv2.meanStdDev(gray)[1].item() ** 2 + NOISE_VARIANCE
    across, down = (
        float(np.log((cv2.norm(one, other, cv2.NORM_L2SQR) / image.size + NOISE_ENERGY) / variance))
        for one, other in ((image[:, 1:], image[:, :-1]), (image[1:], image[:-1]))
    )
    return across, down


def sharpness_deviations(t_s: Signal, levels: Signal, starts_shot: NDArray[np.bool_]) -> Signal:
    """Return the `sharpness_levels` (n, 2) of frames at the times (n,), less their running median within each shot."""
    if len(t_s) < 2:
        return np.zeros((0, 2))
    reach = int(np.clip(round(MEDIAN_REACH_S / usual_interval_s(t_s)), 1, MEDIAN_REACH_MAX))
    deviations = []
    for shot in np.split(levels, np.flatnonzero(starts_shot[1:]) + 1):
        padded = np.pad(shot, ((reach, reach), (0, 0)), "symmetric")
        deviations.append(shot - np.median(sliding_window_view(padded, 2 * reach + 1, axis=0), axis=-1))
    return np.concatenate(deviations)
