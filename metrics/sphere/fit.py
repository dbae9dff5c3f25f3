"""Fit a rotation to matched directions, of which a minority shows the operator, the mount or moving objects."""

import numpy as np

from stabilize.metrics.model import Series
from stabilize.metrics.opencv import cv2

HYPOTHESES = 48
ITERATIONS = 6
SIGMA_PER_MEDIAN = 1.4826  # of the absolute values of Gaussian noise
CUTOFF_SIGMAS = 4.0  # of Tukey's biweight
SIGMA_MIN_RAD = 1e-5  # identical frames have no noise


def consensus_rotation(before: Series, after: Series) -> tuple[Series, Series]:
    """Return the rotation (3, 3) from unit vectors (N, 3) to others, and the errors (N,) in radians.

    Each hypothesis fits three matches (Kabsch 1976), and the least median error wins (Rousseeuw 1984).
    """
    samples = np.random.default_rng(0).integers(len(before), size=(HYPOTHESES, 3))
    left, _, right = np.linalg.svd(after[samples].transpose(0, 2, 1) @ before[samples])
    left[:, :, 2] *= np.linalg.det(left @ right)[:, None]
    rotations = left @ right
    errors = np.linalg.norm(after @ rotations - before, axis=2)
    best = np.median(errors, axis=1).argmin()
    return rotations[best], errors[best]


def small_rotation(before: Series, after: Series) -> tuple[Series, float]:
    """Return the rotation (3, 3) between unit vectors (N, 3) that are aligned to about a degree, and its misfit.

    When the camera travels, near objects move along great circles through its direction of travel. The errors along
    and across those circles therefore get separate scales, so that parallax has little weight where there is any.
    The misfit is the upper quartile of the errors across them, in radians.
    """
    flow, rotation_vector, weight = after - before, np.zeros(3), np.ones(len(before))
    for _ in range(ITERATIONS):
        residual = flow - np.cross(rotation_vector, before)
        across = _unit(np.cross(_travel_direction(before, residual, weight), before))
        directions = np.array([across, np.cross(before, across)])
        errors = (directions * residual).sum(axis=2)
        sigmas = np.maximum(SIGMA_PER_MEDIAN * np.median(abs(errors), axis=1, keepdims=True), SIGMA_MIN_RAD)
        root_weight = np.maximum(1 - ((errors / (CUTOFF_SIGMAS * sigmas)) ** 2).sum(axis=0), 0)
        weight, scale = root_weight**2, root_weight / sigmas
        jacobian = np.cross(before, directions) * scale[..., None]
        rotation_vector += np.linalg.lstsq(jacobian.reshape(-1, 3), (errors * scale).ravel(), rcond=None)[0]
    misfit = max(float(np.quantile(abs(errors[0]), 0.75)), SIGMA_MIN_RAD)
    return np.asarray(cv2.Rodrigues(rotation_vector)[0], float), misfit


def _travel_direction(rays: Series, residual: Series, weight: Series) -> Series:
    """Return the direction that is closest to all great circles along the residuals. Long ones count no more."""
    normals = np.cross(rays, residual)
    lengths = np.linalg.norm(normals, axis=1, keepdims=True)
    normals = normals / np.maximum(lengths, max(float(np.median(lengths)), SIGMA_MIN_RAD))
    return np.asarray(np.linalg.eigh((normals.T * weight) @ normals)[1][:, 0], float)


def _unit(vectors: Series) -> Series:
    return np.asarray(vectors / np.maximum(np.linalg.norm(vectors, axis=1, keepdims=True), 1e-12))
