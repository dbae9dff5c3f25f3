"""Template matching with a prior on the position, and a measure of how distinct the best match is."""

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float, Float32, UInt8
from stabilize.motion.parameters import PARAMETERS, MotionParameters

VARIANCE_MIN = 1.0  # gray levels squared: less is noise


@dataclass(frozen=True, slots=True)
class Peak:
    """The best match of a template."""

    at: Float
    """(2,) px."""
    score: float
    """Up to 1, for the same image."""
    margin: float
    """By how much it beats the best rival, without the prior: about 0 on an edge and in a repeating pattern."""


def patch(gray: UInt8, at: Float, size: tuple[int, int]) -> Float32:
    """The (width, height) pixels around a subpixel position; the frame's edge is repeated."""
    x, y = map(float, at)
    return np.asarray(cv2.getRectSubPix(gray, size, (x, y), patchType=cv2.CV_32F), np.float32)


def best_match(
    gray: UInt8, template: Float32, predictions: Float, reach: float, parameters: MotionParameters = PARAMETERS
) -> Peak:
    """Search within `reach` px of the predicted positions (k, 2), and prefer what is near one of them.

    The template's sides are odd. Its centre stays inside the frame.
    """
    thresholds = parameters.box_track
    last = np.array(gray.shape[::-1]) - 1
    low = np.rint(predictions.min(axis=0) - reach).clip(0, last).astype(int)
    high = np.rint(predictions.max(axis=0) + reach).clip(0, last).astype(int)
    width, height = (high - low + template.shape[::-1]).tolist()
    scores = _likeness(patch(gray, (low + high) / 2, (width, height)), template, parameters)
    xs, ys = (np.arange(low[axis], high[axis] + 1, dtype=np.float32) for axis in (0, 1))
    squares = np.minimum.reduce([(xs - x) ** 2 + (ys[:, None] - y) ** 2 for x, y in predictions.tolist()])
    # Only local maxima compete: the prior chooses among them, and must not pull a broad peak aside.
    is_peak = scores >= cv2.dilate(scores, np.ones((3, 3), np.uint8))
    ranked = np.where(
        is_peak, scores - thresholds.distance_penalty * squares / (squares + thresholds.half_penalty_px**2), -np.inf
    )
    row, col = map(int, np.unravel_index(int(ranked.argmax()), scores.shape))
    is_rival = (xs - xs[col]) ** 2 + (ys[:, None] - ys[row]) ** 2 > (thresholds.rival_sides * min(template.shape)) ** 2
    score = float(scores[row, col])
    at = low + np.array([col + _vertex(scores[row], col), row + _vertex(scores[:, col], row)])
    return Peak(at, score, score - float(scores.max(where=is_rival, initial=0)))


def _likeness(image: Float32, template: Float32, parameters: MotionParameters) -> Float32:
    """How much each window of an image is like the template, by what is near its middle: twice the covariance over the
    sum of both variances (the last two factors of SSIM, Wang et al. 2004), 1 where they are the same.

    Unlike a correlation it tells the object from a faint cloud of its shape.
    """
    down, across = (
        cv2.getGaussianKernel(side, side * parameters.box_track.template_sigma_sides, cv2.CV_32F)
        for side in template.shape
    )
    top, left = len(down) // 2, len(across) // 2
    weight = down @ across.T

    def mean(values: Float32) -> Float32:
        return np.asarray(cv2.sepFilter2D(values, -1, across, down)[top:-top, left:-left])

    image = image - image.mean()  # for the precision of the squares
    contrast = template - (weight * template).sum()
    covariance = cv2.matchTemplate(image, weight * contrast, cv2.TM_CCORR)
    variance = mean(image**2) - mean(image) ** 2 + (weight * contrast**2).sum()
    return np.asarray(2 * covariance / np.maximum(variance, VARIANCE_MIN))


def _vertex(line: Float32, at: int) -> float:
    """The offset from a maximum of the top of the parabola through it and its neighbours."""
    if not 0 < at < len(line) - 1:
        return 0.0
    before, here, after = map(float, line[at - 1 : at + 2])
    bend = before - 2 * here + after
    return 0.5 * (before - after) / bend if bend < 0 else 0.0
