"""Image fidelity: PSNR of consecutive frames, and sharpness relative to the warped input."""

from __future__ import annotations

import numpy as np

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.geometry import project
from stabilize.metrics.robust.motion import Matrix
from stabilize.metrics.video import Gray

QUANTISATION_MSE = 1 / 12  # rounding error of 8 bits; limits PSNR to 58.9 dB
BLACK_MAX = 6  # gray level of the output up to which it was blacked out,
LIT_MIN = 24  # where the warped input has at least this one
MIN_MASK_SHARE = 0.02  # of the frame; comparisons over less overlap have no value


def psnr_db(mse: float) -> float:
    """Return the peak signal-to-noise ratio of 8-bit images in dB; at most 58.9, for equal images."""
    return float(10 * np.log10(255**2 / max(mse, QUANTISATION_MSE)))


def itf_db(prev: Gray, following: Gray) -> float:
    """Return the PSNR of two consecutive frames, whose mean is the inter-frame fidelity (ITF)."""
    return psnr_db(cv2.norm(prev, following, cv2.NORM_L2SQR) / prev.size)


def aligned_itf_db(prev: Gray, following: Gray, H_next_prev: Matrix) -> float | None:
    """Return the PSNR of two consecutive frames after warping the first onto the second, where they overlap."""
    h, w = following.shape
    moved = cv2.warpPerspective(prev, H_next_prev, (w, h))
    mask = frame_mask(prev.shape, H_next_prev, following.shape)
    count = cv2.countNonZero(mask)
    if count < MIN_MASK_SHARE * mask.size:
        return None
    return psnr_db(cv2.norm(moved, following, cv2.NORM_L2SQR, mask) / count)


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


def blackened_pixels(out: Gray, warped_in: Gray) -> tuple[Gray, Gray]:
    """Return two masks: where the output is black although the warped input is lit, and where the latter is lit."""
    lit = cv2.inRange(warped_in, LIT_MIN, 255)
    black = cv2.bitwise_and(cv2.inRange(out, 0, BLACK_MAX), lit)
    return cv2.morphologyEx(black, cv2.MORPH_OPEN, np.ones((3, 3), np.uint8)), lit  # specks are noise


def sharpness(out: Gray, warped_in: Gray, mask: Gray) -> float | None:
    """Return how much of the warped input's gradient the output has, where both have pixels; 1: equally sharp.

    It is the output's gradient projected on the input's: jagged edges and noise, which have gradients of their own,
    count for nothing.
    """
    inner = cv2.erode(mask, np.ones((5, 5), np.uint8))
    if cv2.countNonZero(inner) < MIN_MASK_SHARE * inner.size:
        return None
    shared = energy = 0.0
    for later, earlier in ((np.s_[1:, :], np.s_[:-1, :]), (np.s_[:, 1:], np.s_[:, :-1])):
        own, reference = (cv2.subtract(gray[later], gray[earlier], dtype=cv2.CV_32F) for gray in (out, warped_in))
        reference *= inner[later] > 0
        shared += float(np.vdot(own, reference))
        energy += float(np.vdot(reference, reference))
    return shared / energy if energy > 0 else None
