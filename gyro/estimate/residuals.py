"""Residuals of the feature matches under three motion models, and their Jacobians.

The gyro measures only rotation. To keep other motion from biasing the calibration, two of the models give each frame
pair two nuisance parameters of its own, which are re-estimated at every evaluation: a direction of translation, or a
*residual shift*. That is the part of a stabilising lens's motion that `Camera.ois` does not predict. It has a Gaussian
prior, whose variance is estimated from all pairs.

In shapes, k is the number of matches, and r the number of residuals per match: 1 with translation, otherwise 2. `sigma`
is the standard deviation of the tracking noise in pixels, which scales the robust loss.
"""

from dataclasses import dataclass, replace
from enum import StrEnum

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float, cross

from .model import INDEX, Camera, Normals, Observations, normals, normals_from_rotations, residual_derivatives
from .translation import (
    covariance_product,
    direction_changes,
    directions,
    loss_weight,
    noise_px,
    normal_std,
    tangents,
)
from .turning import GyroSpline
from .vectors import dot, unit

DIRECTION_REFINEMENTS = 2  # Gauss-Newton steps per evaluation
DIRECTION_STEP_MAX_RAD = 0.3  # largest change of a direction in one step
DIRECTION_DAMPING = 0.01  # damping of those steps, relative to the trace of the Hessian
SHIFT_ITERATIONS = 5  # reweighting steps for the robust mean shift
LENS_DIFFERENCE_STEP = 1e-4  # step of the finite differences for the lens parameters
ALL_FREE = np.ones(len(INDEX), bool)


class MotionModel(StrEnum):
    """What moves the image between two frames. The values are those of `SyncResult.kind` and of the JSON output."""

    ROTATION = "turns"
    """Only the rotation that the gyro measures."""
    TRANSLATION = "moves"
    """The rotation, and a translation of the camera, which causes parallax."""
    LENS_SHIFT = "shifts"
    """The rotation, and a residual shift. `SyncResult.kind` has this value for every camera with unlogged OIS."""


@dataclass(frozen=True, slots=True)
class Residuals:
    """The residuals for one set of camera parameters, with the nuisance parameters that minimise them."""

    kind: MotionModel
    camera: Camera
    geometry: Normals
    error_px: Float
    """(r, k) residuals in pixels."""
    pair_direction: Float | None = None
    """(3, pairs) unit direction of translation of each pair, in world axes. Only the translation model has it."""
    direction: Float | None = None
    """(3, k) unit direction of translation at the exposure time of each match."""
    direction_offset: Float | None = None
    """(3, k) what is added to the pair's direction to get that of each match."""
    shift: Float | None = None
    """(2, pairs) residual shift of each pair, in pixels. Only the lens-shift model has it."""
    shift_information: float = 0.0
    """Inverse variance of that shift's prior, in 1 / px^2."""

    @property
    def shift_cost(self) -> float:
        """The penalty of the residual shifts' prior."""
        return 0.0 if self.shift is None else self.shift_information * float(np.sum(self.shift**2))

    def with_pair_step(self, step: Float | None) -> Residuals:
        """Update the nuisance parameters by `step` (2, pairs), as a start for `evaluate`. `error_px` stays as is."""
        if step is None:
            return self
        pair_direction = None if self.pair_direction is None else _step_directions(self.pair_direction, step)
        shift = None if self.shift is None else np.asarray(self.shift + step)
        return replace(self, pair_direction=pair_direction, shift=shift)


def evaluate(
    obs: Observations, log: GyroSpline, camera: Camera, kind: MotionModel, previous: Residuals | None = None
) -> Residuals:
    """Compute the residuals of a camera under a motion model. The nuisance parameters start from `previous`."""
    geometry = normals(obs, log, camera)
    if kind == MotionModel.TRANSLATION:
        return _evaluate_translation(obs, camera, geometry, previous)
    displacement = residual_px(geometry, None)
    if kind == MotionModel.ROTATION:
        return Residuals(kind, camera, geometry, displacement)
    sigma = noise_px(displacement if previous is None else previous.error_px)
    start, information = (None, 0.0) if previous is None else (previous.shift, previous.shift_information)
    shift = _fit_shifts(obs, displacement, sigma, start, information)
    error_px = displacement - obs.pairs.spread(shift)
    return Residuals(kind, camera, geometry, error_px, shift=shift, shift_information=information)


def _evaluate_translation(
    obs: Observations, camera: Camera, geometry: Normals, previous: Residuals | None
) -> Residuals:
    """Estimate each pair's direction of translation, and return the epipolar residuals."""
    if previous is None or previous.pair_direction is None or previous.direction_offset is None:
        pair_direction = directions(geometry.normal, geometry.normal_per_px, obs.pairs)
        sigma = noise_px(residual_px(geometry, obs.pairs.spread(pair_direction)))
        direction_offset = _direction_offsets(obs, camera, pair_direction)
    else:
        sigma = noise_px(previous.error_px)
        pair_direction, direction_offset = previous.pair_direction, previous.direction_offset
    residuals = _translation_residuals(obs, camera, geometry, pair_direction, direction_offset)
    for _ in range(DIRECTION_REFINEMENTS):
        residuals = _translation_residuals(
            obs, camera, geometry, _refine_directions(obs, residuals, sigma), direction_offset
        )
    return residuals


def _translation_residuals(
    obs: Observations, camera: Camera, geometry: Normals, pair_direction: Float, direction_offset: Float
) -> Residuals:
    """Return the epipolar residuals for given directions (3, pairs) and per-match offsets (3, k)."""
    direction = unit(obs.pairs.spread(pair_direction) + direction_offset)
    return Residuals(
        MotionModel.TRANSLATION,
        camera,
        geometry,
        residual_px(geometry, direction),
        pair_direction,
        direction,
        direction_offset,
    )


def _direction_offsets(obs: Observations, camera: Camera, pair_direction: Float) -> Float:
    """Return how the direction of translation at each match differs from that of its pair, as (3, k).

    A walking camera changes its course during the readout of one frame. The direction is therefore extrapolated
    linearly from the middle line to the line of the match.
    """
    delay_frames = np.tensordot(camera.readout_s, obs.line.mean(axis=1), 1) / obs.interval_s
    return np.asarray(obs.pairs.spread(direction_changes(pair_direction, obs.neighbours)) * delay_frames)


def update_direction_offsets(obs: Observations, residuals: Residuals) -> Residuals:
    """Recompute the per-match direction offsets, and the residuals, from the current directions and readout time.

    The solver calls this only between iterations. The offsets are noisy and proportional to the readout time, so if
    they changed between two costs that are compared, a shorter readout would always seem to fit better.
    """
    if residuals.pair_direction is None:
        return residuals
    return _translation_residuals(
        obs,
        residuals.camera,
        residuals.geometry,
        residuals.pair_direction,
        _direction_offsets(obs, residuals.camera, residuals.pair_direction),
    )


def update_shift_prior(obs: Observations, residuals: Residuals, sigma: float) -> Residuals:
    """Estimate the variance of the residual shifts again. It is at least the variance with which they are measured."""
    if residuals.shift is None:
        return residuals
    variance = np.mean(residuals.shift**2) + sigma**2 / obs.pairs.matches.mean()
    return replace(residuals, shift_information=float(1 / variance))


def _fit_shifts(obs: Observations, displacement: Float, sigma: float, start: Float | None, information: float) -> Float:
    """Return the robust mean displacement (2, pairs) of each pair, from `start` or else the median.

    A prior with the inverse variance `information` draws it towards zero.
    """
    if start is None:
        edges = np.cumsum(obs.pairs.matches)[:-1]
        start = np.stack([np.median(part, axis=1) for part in np.split(displacement, edges, axis=1)], axis=1)
    shift = start
    for _ in range(SHIFT_ITERATIONS):
        weight = loss_weight(np.sum((displacement - obs.pairs.spread(shift)) ** 2, axis=0), sigma)
        total = np.maximum(obs.pairs.sum(weight) + information * sigma**2, 1e-9)
        shift = obs.pairs.sum(weight * displacement) / total
    return np.asarray(shift)


def _refine_directions(obs: Observations, residuals: Residuals, sigma: float) -> Float:
    """Return the directions after one Gauss-Newton step on the cost that the solver minimises."""
    J_pair = pair_jacobian(obs, residuals)
    assert residuals.pair_direction is not None and J_pair is not None
    J, error_px = J_pair[:, 0], residuals.error_px
    weight = loss_weight(error_px[0] ** 2, sigma)
    hessian = obs.pairs.sum(weight * J[:, None] * J)
    gradient = obs.pairs.sum(weight * error_px * J)
    return _step_directions(residuals.pair_direction, -solve_pairs(hessian, gradient, DIRECTION_DAMPING))


def _step_directions(pair_direction: Float, step: Float) -> Float:
    """Move unit directions (3, pairs) within their tangent planes by `step` (2, pairs), in radians, up to a limit."""
    step = step * np.minimum(1, DIRECTION_STEP_MAX_RAD / np.maximum(np.hypot(*step), 1e-12))
    return unit(pair_direction + np.einsum("iak,ak->ik", tangents(pair_direction), step))


def solve_pairs(C: Float, h: Float, damping: float) -> Float:
    """Solve the symmetric 2x2 system C x = h of every pair, for C (2, 2, pairs) and h (2, ..., pairs).

    `damping` times the trace of C is added to its diagonal.
    """
    ridge = damping * (C[0, 0] + C[1, 1]) + 1e-12
    a, b, d = C[0, 0] + ridge, C[0, 1], C[1, 1] + ridge
    return np.asarray(np.stack([d * h[0] - b * h[1], a * h[1] - b * h[0]]) / (a * d - b * b))


def residual_px(geometry: Normals, direction: Float | None) -> Float:
    """Convert epipolar normals to residuals in pixels.

    Given directions of translation (3, k), the result is the first-order (Sampson) distance (1, k) of each match from
    its epipolar line, with all noise attributed to the next frame. Given None, it is the displacement (2, k) in the
    next frame that the rotation does not explain.
    """
    if direction is not None:
        return np.asarray(dot(geometry.normal, direction) / normal_std(geometry.normal_per_px, direction))[None]
    return dot(_px_per_normal(geometry), geometry.normal[:, None])


def _px_per_normal(geometry: Normals) -> Float:
    """Return the vectors (3, 2, k) whose dot products with a normal give the displacement in pixels along x and y.

    They invert `normal_per_px`: they are its dual basis in the plane orthogonal to the previous ray.
    """
    x, y, ray = geometry.normal_per_px[:, 0], geometry.normal_per_px[:, 1], geometry.rays[:, 0]
    return np.asarray(np.stack([cross(y, ray), cross(ray, x)], axis=1) / dot(cross(x, y), ray))


def jacobian(obs: Observations, residuals: Residuals, free: NDArray[np.bool_] = ALL_FREE) -> Float:
    """Return the derivatives (19, r, k) of the residuals with respect to the camera parameters.

    Focal length and distortion use finite differences of the whole residual, because they also change the angle that a
    pixel spans. If that were ignored, a longer focal length would appear to reduce the noise.
    Finite differences take time, so only the rows of the `free` (19,) parameters are valid.
    """
    geometry, direction = residuals.geometry, residuals.direction
    displacement = (
        residuals.error_px if residuals.shift is None else residuals.error_px + obs.pairs.spread(residuals.shift)
    )
    # Each residual is the dot product of `along` with the epipolar normal. Subtracting `correction_px` from the point
    # in the next frame would make that product zero.
    if direction is None:
        along, correction_px = _px_per_normal(geometry), displacement
    else:
        std = normal_std(geometry.normal_per_px, direction)
        along = (direction / std)[:, None]
        correction_px = displacement * dot(geometry.normal_per_px, direction[:, None]) / std
    J = residual_derivatives(obs, residuals.camera, geometry, along, correction_px, free=free)
    for name in (name for name in ("log_focal", "k1") if free[INDEX[name]]):
        perturbed = replace(residuals.camera, **{name: getattr(residuals.camera, name) + LENS_DIFFERENCE_STEP})
        perturbed_geometry = normals_from_rotations(obs, geometry.rotations, perturbed)
        J[INDEX[name]] = (residual_px(perturbed_geometry, direction) - displacement) / LENS_DIFFERENCE_STEP
    return np.asarray(J)


def pair_jacobian(obs: Observations, residuals: Residuals) -> Float | None:
    """Return the derivatives (2, r, k) of the residuals with respect to their pair's nuisance parameters, if any."""
    if residuals.shift is not None:
        return np.broadcast_to(-np.eye(2)[:, :, None], (2, *residuals.error_px.shape))
    if residuals.pair_direction is None or residuals.direction is None:
        return None
    # The Sampson distance is (normal . direction) / std, where std is the standard deviation of the numerator for one
    # pixel of noise. Both change as the direction moves along its tangents, hence the quotient rule.
    geometry, direction = residuals.geometry, residuals.direction
    basis = obs.pairs.spread(tangents(residuals.pair_direction))
    std = normal_std(geometry.normal_per_px, direction)
    numerator_change = dot(geometry.normal[:, None], basis) / std
    relative_std_change = dot(covariance_product(geometry.normal_per_px, direction)[:, None], basis) / std**2
    return np.asarray((numerator_change - residuals.error_px * relative_std_change)[:, None])
