"""Interpolate missing values smoothly from known ones (push-pull, Gortler et al. 1996)."""

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import kernels
from stabilize.core import Float, Float32

KNOWN = 1e-6  # the least weight at which a value counts as known


def push_pull(values: Float | Float32, weight: Float | Float32) -> Float32:
    """Inpaint `values` (rows, cols, channels) where their `weight` (rows, cols), from 0 to 1, is low.

    Known values are kept in proportion to their weight. The rest is interpolated from the nearest known values, more
    smoothly at a greater distance. If all weights are 0, the result is 0.
    """
    if kernels.USED:
        planes = np.ascontiguousarray(values.transpose(2, 0, 1), np.float32).reshape(-1, weight.shape[1])
        out = np.empty_like(planes)
        kernels.compiled.push_pull(planes, np.ascontiguousarray(weight, np.float32), out, KNOWN)
        return out.reshape(-1, *weight.shape).transpose(1, 2, 0)
    weighted = values * weight[..., None]
    around: NDArray[Any]
    if min(weight.shape) <= 2:
        total = float(weight.sum())
        around = weighted.sum(axis=(0, 1)) / total if total > KNOWN else np.zeros(values.shape[2], np.float32)
    else:
        size = weight.shape[1], weight.shape[0]
        half = (size[0] + 1) // 2, (size[1] + 1) // 2
        small_weight = cv2.resize(weight, half, interpolation=cv2.INTER_AREA)
        sums = cv2.resize(weighted, half, interpolation=cv2.INTER_AREA).reshape(half[1], half[0], -1)
        means = sums / np.maximum(small_weight, KNOWN)[..., None]
        coarse = push_pull(means, np.minimum(2 * small_weight, 1).astype(np.float32))
        around = cv2.resize(coarse, size, interpolation=cv2.INTER_LINEAR).reshape(values.shape)
    return np.asarray(weighted + (1 - weight[..., None]) * around, np.float32)
