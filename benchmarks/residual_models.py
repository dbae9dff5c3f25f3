"""Explain the second differences of one frame's tracks by nested models, without ground truth.

Every residual is a leave-one-out prediction error, so a model gains nothing by fitting noise.
"""

from __future__ import annotations

import cv2
import numpy as np
from numpy.polynomial.legendre import legvander

from .judge import LONG_SIDE, Bool, Float

STAGES = ("total", "whole frame", "parallax", "rolling shutter", "other smooth")
REWEIGHTINGS = 5
READOUT_DEGREE = 4
EPIPOLAR_PX = 1.5  # over two frame intervals
PLANE_PX = 1.0
EPIPOLE_DAMPING = 0.01  # near the epipole the flow says nothing about depth
# Neighbours nearer than the tracker's window share its noise. The reach is about a cell of the default mesh.
NEIGHBOUR_MIN_PX, NEIGHBOUR_SIGMA_PX = 16.0, 30.0
NEIGHBOUR_PRIOR = 1.0  # the weight of "no acceleration", in neighbours


def remaining_px(tracks_px: Float, readout_axis: int) -> Float:
    """Return the median length of the second differences, at first and after each model of `STAGES` is removed.

    Args:
        tracks_px: (3, k, 2) positions in three consecutive frames.
        readout_axis: 1 if the sensor is read out row by row, 0 if column by column.
    """
    second = np.diff(tracks_px, 2, axis=0)[0]
    unit = (tracks_px[1] - tracks_px[1].mean(axis=0)) / (LONG_SIDE / 2)
    along_x, along_y = np.broadcast_to(np.eye(2)[:, None], (2, *unit.shape))
    nearness = _relative_inverse_depth(tracks_px, unit)[:, None]
    lines = legvander(unit[:, readout_axis] / np.abs(unit[:, readout_axis]).max(), READOUT_DEGREE).T[1:, :, None]
    models = (
        [along_x, along_y, unit, unit[:, ::-1] * [-1, 1]],
        [nearness * along_x, nearness * along_y, nearness * unit],
        [*(lines * along_x), *(lines * along_y)],
    )
    residuals, basis = [second], []
    for model in models:
        basis += model
        residuals.append(_prediction_errors(np.stack(basis, axis=-1), second))
    residuals.append(_minus_neighbours(tracks_px[1], residuals[-1]))
    return np.asarray(np.median(np.linalg.norm(residuals, axis=2), axis=1))


def rigid_tracks(tracks_px: Float) -> Bool:
    """Return which tracks (3, k, 2) fit one epipolar geometry. Motion along an epipolar line passes as rigid."""
    inliers = cv2.findFundamentalMat(tracks_px[0], tracks_px[2], cv2.USAC_MAGSAC, EPIPOLAR_PX, 0.999, 2000)[1]
    return np.ones(tracks_px.shape[1], bool) if inliers is None or not inliers.any() else inliers.ravel() > 0


def _relative_inverse_depth(tracks_px: Float, unit: Float) -> Float:
    """Plane plus parallax: relative to a plane, a static point moves towards the epipole by its inverse depth."""
    H = cv2.findHomography(tracks_px[0], tracks_px[2], cv2.USAC_MAGSAC, PLANE_PX)[0]
    if H is None:
        return np.zeros(len(unit))
    parallax = tracks_px[2] - cv2.perspectiveTransform(tracks_px[:1], H)[0]
    lines = np.cross(np.column_stack([unit, np.ones(len(unit))]), np.pad(parallax, ((0, 0), (0, 1))))
    weights = 1 / np.maximum(np.hypot(*parallax.T), PLANE_PX)
    epipole = np.linalg.svd(lines * weights[:, None], full_matrices=False)[2][-1]
    direction = epipole[:2] - epipole[2] * unit
    return np.asarray((parallax * direction).sum(axis=1) / ((direction**2).sum(axis=1) + EPIPOLE_DAMPING))


def _cauchy_weights(residuals: Float) -> Float:
    length = np.hypot(*residuals.T)
    return np.asarray(1 / (1 + (length / (2 * np.median(length) + 1e-9)) ** 2))


def _prediction_errors(basis: Float, values: Float) -> Float:
    """Fit vectors (k, 2) robustly by a basis (k, 2, parameters), and return the leave-one-out errors."""
    design, residuals = basis.reshape(values.size, -1), values - np.median(values, axis=0)
    for _ in range(REWEIGHTINGS):
        weighted = design.T * np.repeat(_cauchy_weights(residuals), 2)
        solver = np.linalg.pinv(weighted @ design, rcond=1e-10, hermitian=True) @ weighted
        residuals = values - basis @ (solver @ values.ravel())
    leverage = (design * solver.T).sum(axis=1).reshape(values.shape)
    return np.asarray(residuals / np.maximum(1 - leverage, 0.05))


def _minus_neighbours(xy_px: Float, residuals: Float) -> Float:
    distance = np.linalg.norm(xy_px[:, None] - xy_px, axis=2)
    weights = np.exp(-0.5 * (distance / NEIGHBOUR_SIGMA_PX) ** 2) * (distance >= NEIGHBOUR_MIN_PX)
    weights *= _cauchy_weights(residuals)
    return np.asarray(residuals - weights @ residuals / (weights.sum(axis=1, keepdims=True) + NEIGHBOUR_PRIOR))
