"""One Gauss-Newton step of the bundle adjustment, with the depths eliminated by the Schur complement.

A window has m frame pairs, k tracks, and s slots for matches in each pair. The unknowns are ordered as six per pair
(rotation vector, then translation), followed by the four intrinsics if they are estimated. The normal equations are
stored as one *augmented* matrix `[J r]^T [J r]` of the Jacobian J and the residuals r, so its last column is the
gradient. Each track's inverse distance is eliminated before the solve, and recovered afterwards.
"""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float, Float32
from stabilize.fusion.depth.structure.model import (
    State,
    Window,
    depth_factors,
    pose_jacobian,
    residuals,
    rotation_matrices,
    rotation_vectors,
)

ROTATION_RAD_STD = 0.1  # damping of one step's rotation; it only matters where the matches do not determine it
SCALE_STD = 1e-3  # relative change of the overall scale that one step is allowed
INTRINSICS_STEP = 0.01  # step of the finite differences for the intrinsics
# The limits of the intrinsics: log focal length, radial distortion, and the rolling shutter's readout along x and y.
INTRINSICS_MIN = np.array([np.log(0.5), -0.1, -1, -1])
INTRINSICS_MAX = np.array([np.log(16.0), 0.6, 1, 1])


@dataclass(frozen=True, slots=True)
class Fit:
    """An estimate for a window, and how well it explains the matches."""

    state: State
    """The poses, the inverse distances of the tracks, and the intrinsics."""
    inverse_depth: Float32
    """(m, s) inverse depth of each match along the optical axis of its earlier frame."""
    depth_slope: Float32
    """(m, s) derivative of `inverse_depth` by the inverse distance of the track."""
    error: Float32
    """(m, 2, s) residuals in units."""
    noise: float
    """Robust standard deviation of one coordinate of a match, in units."""
    weight: Float32
    """(m, s) robust weight of each match, from 0 for outliers and empty slots to 1."""


@dataclass(frozen=True, slots=True)
class Prior:
    """A Gaussian belief about the intrinsics."""

    mean: Float
    """(4,) expected intrinsics."""
    information: Float
    """(4, 4) inverse of the covariance."""


def gauss_newton_step(
    window: Window, fit: Fit, *, depths: bool = True, sideways: bool = True, prior: Prior | None = None
) -> tuple[State, Float]:
    """Improve an estimate by one step, with its robust weights held fixed.

    Args:
        window: The observations.
        fit: The current estimate.
        depths: Whether the inverse distances of the tracks are estimated.
        sideways: Whether the camera may move at right angles to its optical axis.
        prior: The prior on the intrinsics. Without one, they are fixed.

    Returns:
        The new state, and the window's information matrix (4, 4) about the intrinsics, which is 0 without a prior.
    """
    state = fit.state
    pose_count = 6 * len(window.track)
    J_augmented, J_distance = _weighted_jacobians(window, fit, with_intrinsics=prior is not None)
    system = _normal_equations(J_augmented)
    _add_pose_priors(system, window, state, sideways)
    if depths:
        coupling, root_diagonal = _depth_terms(window, fit, J_augmented, J_distance)
        system -= coupling @ coupling.T  # the Schur complement
        _fix_scale(system, state.translation)
    information = np.zeros((4, 4))
    if prior is not None:
        information = _intrinsics_information(system, pose_count)
        system[pose_count:-1, pose_count:-1] += prior.information
        system[pose_count:-1, -1] += prior.information @ (state.intrinsics - prior.mean)
    change = np.asarray(-np.linalg.solve(system[:-1, :-1], system[:-1, -1]), np.float64)

    inverse_distance, scale = state.inverse_distance, 1.0
    if depths:
        # Back-substitute, then rescale the scene so that its mean inverse distance is 1 again. The appended 1
        # multiplies the last row of `coupling`, which holds the gradient.
        inverse_distance = inverse_distance - np.append(change, 1) @ coupling / root_diagonal
        inverse_distance = inverse_distance.clip(0, window.parameters.bundle.inverse_distance_max)
        scale = max(float(np.average(inverse_distance, weights=window.sums(fit.weight))), 1e-3)
    intrinsics = state.intrinsics
    if prior is not None:
        intrinsics = (intrinsics + change[pose_count:]).clip(INTRINSICS_MIN, INTRINSICS_MAX)
    pose_change = change[:pose_count].reshape(-1, 6)
    R_next_prev = rotation_matrices(pose_change[:, :3]) @ state.R_next_prev
    translation = (state.translation + pose_change[:, 3:]) * scale
    return State(R_next_prev, translation, inverse_distance / scale, intrinsics), information


def _weighted_jacobians(window: Window, fit: Fit, with_intrinsics: bool) -> tuple[Float, Float]:
    """Linearise the residuals, and scale them by the square root of their weight over the noise.

    Returns:
        `[J r]` of each pair (m, c, 2, s), whose c columns are its own pose, the intrinsics if wanted, and the residual;
            and the derivatives (m, 2, s) with respect to the inverse distance of each match's track.
    """
    J_pose, J_depth = pose_jacobian(window, fit.state, fit.inverse_depth)
    columns = [window.whiten(J_pose)]
    if with_intrinsics:
        columns.append(_intrinsics_jacobian(window, fit))
    columns.append(fit.error[:, None])
    root_weight = (np.sqrt(fit.weight) / fit.noise)[:, None]
    J_augmented = (np.concatenate(columns, axis=1) * root_weight[:, None]).astype(np.float64)
    J_distance = window.whiten(J_depth[:, None])[:, 0] * fit.depth_slope[:, None] * root_weight
    return J_augmented, np.asarray(J_distance)


def _normal_equations(J_augmented: Float) -> Float:
    """Assemble the augmented matrix from `[J r]` (m, c, 2, s). All pairs share the columns after the first six."""
    pairs, columns = J_augmented.shape[:2]
    pose_count = 6 * pairs
    flat = J_augmented.reshape(pairs, columns, -1)
    blocks = flat @ flat.transpose(0, 2, 1)
    system = np.zeros((pose_count + columns - 6,) * 2)
    pose_index = np.arange(pose_count).reshape(pairs, 6)
    system[pose_index[:, :, None], pose_index[:, None]] = blocks[:, :6, :6]
    system[:pose_count, pose_count:] = blocks[:, :6, 6:].reshape(pose_count, -1)
    system[pose_count:, :pose_count] = system[:pose_count, pose_count:].T
    system[pose_count:, pose_count:] = blocks[:, 6:, 6:].sum(axis=0)
    return system


def _fix_scale(system: Float, translation: Float) -> None:
    """Add a penalty on scaling all translations (m, 3) together, in place.

    The matches do not determine the scale of the scene. A large step along it would not be linear, so the priors must
    not cause one.
    """
    gauge = np.hstack([np.zeros((len(translation), 3)), translation]).ravel()
    gauge /= SCALE_STD * max(float(gauge @ gauge), 1e-16)
    system[: len(gauge), : len(gauge)] += np.outer(gauge, gauge)


def _intrinsics_information(system: Float, pose_count: int) -> Float:
    """Return the inverse covariance (4, 4) of the intrinsics, with the poses marginalised out."""
    poses, intrinsics = slice(pose_count), slice(pose_count, -1)
    mixed = system[poses, intrinsics]
    return np.asarray(system[intrinsics, intrinsics] - mixed.T @ np.linalg.solve(system[poses, poses], mixed))


def _depth_terms(window: Window, fit: Fit, J_augmented: Float, J_distance: Float) -> tuple[Float, Float]:
    """Return the blocks of the normal equations that belong to the inverse distances, including their prior.

    Returns:
        The block that couples each row of the augmented matrix to each track, divided by the square root of the track's
            diagonal element; and those square roots (k + 1,). The last track stands for the empty slots.
    """
    state, pairs, tracks = fit.state, len(J_augmented), window.count + 1
    products = J_augmented[:, :, 0] * J_distance[:, None, 0] + J_augmented[:, :, 1] * J_distance[:, None, 1]
    coupling = np.zeros((6 * pairs + J_augmented.shape[1] - 6, tracks))
    coupling[np.arange(6 * pairs).reshape(pairs, 6, 1), window.track[:, None]] = products[:, :6]
    coupling[6 * pairs :] = [window.sums(column) for column in products[:, 6:].transpose(1, 0, 2)]
    diagonal = window.sums(J_distance[:, 0] ** 2 + J_distance[:, 1] ** 2)
    # The prior of an outlier is as weak as its matches, so that it can still find its depth and become an inlier.
    mean_weight = window.sums(fit.weight) / np.maximum(window.sums(window.valid), 1)
    prior = (mean_weight + 1e-12) / window.parameters.bundle.inverse_distance_std**2
    coupling[-1] += prior * (state.inverse_distance - 1)
    root_diagonal = np.sqrt(diagonal + prior)
    # A point at infinity is held fixed if the gradient would make its inverse distance negative.
    coupling[:, (state.inverse_distance == 0) & (coupling[-1] > 0)] = 0
    return coupling / root_diagonal, root_diagonal


def _add_pose_priors(system: Float, window: Window, state: State, sideways: bool) -> None:
    """Add the priors that the rotation is that of the gyro log and that the translation is small, in place."""
    parameters = window.parameters.bundle
    gyro_precision = np.repeat(window.gyro_weight[:, None] ** 2 / parameters.gyro_std_rad**2, 3, axis=1)
    translation_std = parameters.translation_std * np.maximum(window.intervals[:, None], 1)
    translation_precision = np.repeat(1 / translation_std**2, 3, axis=1)
    if not sideways:
        translation_precision[:, :2] *= 1e12  # a prior this strong holds x and y at zero
    from_gyro = rotation_vectors(state.R_next_prev) - window.gyro_rotvec
    index = np.arange(6 * len(gyro_precision))
    system[index, index] += np.hstack([gyro_precision + 1 / ROTATION_RAD_STD**2, translation_precision]).ravel()
    system[index, -1] += np.hstack([gyro_precision * from_gyro, translation_precision * state.translation]).ravel()


def _intrinsics_jacobian(window: Window, fit: Fit) -> Float32:
    """Return the derivatives (m, 4, 2, s) of the residuals by the intrinsics."""
    varied = [replace(fit.state, intrinsics=fit.state.intrinsics + step) for step in INTRINSICS_STEP * np.eye(4)]
    errors = [residuals(window, state, depth_factors(window, state)[0]) for state in varied]
    return np.asarray((np.stack(errors, axis=1) - fit.error[:, None]) / INTRINSICS_STEP)
