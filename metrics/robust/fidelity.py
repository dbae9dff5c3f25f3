"""Image fidelity: PSNR of consecutive frames, and sharpness relative to the warped input."""

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.geometry import project
from stabilize.metrics.robust.motion import Matrix
from stabilize.metrics.video import Gray

QUANTISATION_MSE = 1 / 12  # rounding error of 8 bits; limits PSNR to 58.9 dB
BLACK_MAX = 6  # gray level of the output up to which it was blacked out,
LIT_MIN = 24  # where the warped input has at least this one
# Beside a border, the output has the input's brightness. Where a vignette turns black, it has a quarter of it at most.
BORDER_GAIN_MIN = 0.33
BORDER_BLUR_PX, GAIN_WINDOW_PX = 2, 7  # The gain is measured so far from a border, in windows of this size.
SAMPLED_PIXELS = 25_000  # of a frame, which suffice for a mean that needs a warp
MIN_MASK_SHARE = 0.02  # of the frame; comparisons over less overlap have no value


def psnr_db(mse: float) -> float:
    """Return the peak signal-to-noise ratio of 8-bit images in dB; at most 58.9, for equal images."""
    return float(10 * np.log10(255**2 / max(mse, QUANTISATION_MSE)))


def itf_db(prev: Gray, following: Gray) -> float:
    """Return the PSNR of two consecutive frames, whose mean is the inter-frame fidelity (ITF)."""
    return psnr_db(cv2.norm(prev, following, cv2.NORM_L2SQR) / prev.size)


def aligned_itf_db(prev: Gray, following: Gray, H_next_prev: Matrix) -> float | None:
    """Return the PSNR of two consecutive frames after warping the first onto the second, where they overlap."""
    rows = _sampled_rows(following.shape)
    moved = _warp_rows(prev, H_next_prev, following.shape, rows, cv2.INTER_LINEAR)
    mask = frame_mask(prev.shape, H_next_prev, following.shape)[rows]
    count = cv2.countNonZero(mask)
    if count < MIN_MASK_SHARE * mask.size:
        return None
    return psnr_db(cv2.norm(moved, following[rows], cv2.NORM_L2SQR, mask) / count)


def frame_mask(shape: tuple[int, ...], H: Matrix, target: tuple[int, ...], margin_px: int = 2) -> Gray:
    """Return 255 where the frame of `shape` without its outermost pixels, warped by H, covers a pixel of `target`.

    Else 0; all 0 for an H that folds the frame.
    """
    left, right, bottom = margin_px, shape[1] - 1 - margin_px, shape[0] - 1 - margin_px
    inner = np.array([[left, left], [right, left], [right, bottom], [left, bottom]], float)
    mask = np.zeros(target, np.uint8)
    moved = project(H, inner)
    if moved is not None and np.abs(moved).max() < 1e5:
        cv2.fillConvexPoly(mask, moved.round().astype(np.int32), 255)
    return mask


def blackened_pixels(out: Gray, warped_in: Gray, black_level: int = 0) -> tuple[Gray, Gray]:
    """Return two masks: where the output has a black border although the warped input is lit, and where that is lit.

    A border is a black region that touches the output's edge, and begins abruptly. A grade may have raised its level
    to `black_level`. Where the output fades to black instead, as in a vignette, the input does not count as lit.
    """
    lit = cv2.inRange(warped_in, black_level + LIT_MIN, 255)
    # A frame of black around the image joins all borders, so that one flood fill finds them.
    black = cv2.copyMakeBorder(cv2.inRange(out, 0, black_level + BLACK_MAX), *[1] * 4, cv2.BORDER_CONSTANT, value=255)
    cv2.floodFill(black, None, (0, 0), 1)
    border = cv2.bitwise_and(cv2.inRange(black[1:-1, 1:-1], 1, 1), lit)
    border = cv2.morphologyEx(border, cv2.MORPH_OPEN, np.ones((3, 3), np.uint8))  # specks are noise
    if not cv2.countNonZero(border):
        return border, lit
    out_levels, in_levels = (cv2.subtract(gray, black_level) for gray in (out, warped_in))
    is_faded = (border > 0) & (_nearest_gain(out_levels, in_levels, border) < BORDER_GAIN_MIN)
    border[is_faded] = lit[is_faded] = 0
    return border, lit


def _nearest_gain(out: Gray, warped_in: Gray, border: Gray) -> NDArray[np.float32]:
    """Return the output's brightness (H, W) relative to the input's, at the nearest lit place outside the border."""
    is_usable = (cv2.dilate(border, None, iterations=BORDER_BLUR_PX) == 0) & (warped_in >= LIT_MIN)
    if not is_usable.any():
        return np.ones(out.shape, np.float32)
    window = GAIN_WINDOW_PX, GAIN_WINDOW_PX
    after, before = (cv2.boxFilter(gray * is_usable, cv2.CV_32F, window)[is_usable] for gray in (out, warped_in))
    # The labels count the usable pixels from 1, row by row.
    _, nearest = cv2.distanceTransformWithLabels(
        (~is_usable).astype(np.uint8), cv2.DIST_L2, 3, labelType=cv2.DIST_LABEL_PIXEL
    )
    gains = after / np.maximum(before, 1e-3)
    return np.asarray(gains[nearest - 1], np.float32)


def sharpness(out: Gray, ref: Gray, B_out_in: Matrix, inside: Gray | None = None) -> float | None:
    """Return how much of the warped input's gradient the output has, where both have pixels; 1: equally sharp.

    It is the output's gradient projected on the input's: jagged edges and noise, which have gradients of their own,
    count for nothing. `inside` is 255 where an input that has been warped already has pixels.
    """
    rows, rows_below = _sampled_rows(out.shape), _sampled_rows(out.shape, 1)
    is_inside = frame_mask(ref.shape, B_out_in, out.shape, margin_px=4)[rows] > 0
    if inside is not None:
        is_inside &= cv2.erode(inside, None, iterations=4)[rows] > 0
    if is_inside.mean() < MIN_MASK_SHARE:
        return None
    warped = (_warp_rows(ref, B_out_in, out.shape, one, cv2.INTER_CUBIC) for one in (rows, rows_below))
    own, reference = _gradient(out[rows], out[rows_below]), _gradient(*warped) * is_inside[:, :-1]
    energy = float(np.vdot(reference, reference))
    return float(np.vdot(own, reference)) / energy if energy > 0 else None


def _gradient(rows: Gray, rows_below: Gray) -> NDArray[np.float32]:
    """Return the differences (2, H, W - 1) to the next pixel on the right, and to that below."""
    here = rows[:, :-1].astype(np.float32)
    return np.array([rows[:, 1:] - here, rows_below[:, :-1] - here])


def _sampled_rows(shape: tuple[int, ...], offset: int = 0) -> slice:
    """Select evenly spaced rows, or those `offset` below them. An odd stride meets all rows of a codec's blocks."""
    stride = shape[0] * shape[1] // SAMPLED_PIXELS | 1
    return slice(stride // 2 + offset, shape[0] - 1 + offset, stride)


def _warp_rows(gray: Gray, H: Matrix, shape: tuple[int, ...], rows: slice, interpolation: int) -> Gray:
    """Return some rows of the frame of `shape` to which H warps `gray`."""
    to_rows = np.array([[1, 0, 0], [0, 1 / rows.step, -rows.start / rows.step], [0, 0, 1]])
    size = shape[1], len(range(shape[0])[rows])
    warped: Gray = cv2.warpPerspective(gray, to_rows @ H, size, flags=interpolation, borderMode=cv2.BORDER_REPLICATE)
    return warped
