"""Estimate the lens through which the camera turns, from how the perspective changes when the image shifts.

A turn bends the flow quadratically, in proportion to its shift. So the six quadratic coefficients of each pair's local
motion are regressed on its shift. Only sway counts: steady motion may be travel past a slanted scene, and vibration
bends the frame by its rolling shutter. A value is used as far as it is significant, so footage without perspective,
such as that of a long lens, a slider or a screen, gets none. A known lens is the prior of the same fit.
"""

import logging
from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16, Motion
from stabilize.core.view_lens import ViewLens
from stabilize.fusion.gyro.rotation_fields import within_lens
from stabilize.geometry.grid import node_points
from stabilize.geometry.parameters import PX
from stabilize.geometry.rotation import UnitLens
from stabilize.geometry.similarity import complex_points, real_points
from stabilize.geometry.smoothing import in_frames, mirrored_mean, running_sum
from stabilize.geometry.turn import flow_of_turn, view_lens
from stabilize.runtime import spool

logger = logging.getLogger(__name__)

ROW_SIZE = 8
LINEARISATIONS = 4  # The gains and the fourth-order terms are those of the previous estimate.
REWEIGHTINGS = 4
PROBE_ANGLE_RAD = 1e-3  # of the turns by which a known lens is converted
ZOOM_MAX = 30.0  # No lens zooms further, but the scale of a long walk does.


@dataclass(frozen=True)
class LensFitParameters:
    """Which motion shows the lens, and how certain a value must be."""

    band_s: tuple[float, float] = (0.1, 1.0)
    """Standard deviations of the two Gaussians between which motion is sway."""
    independent_per_s: float = 6.0
    """Number of independent residuals in a second of that band."""
    noise: float = 0.01 * PX
    """Smallest standard deviation of a residual at 30 fps, in units."""
    curvature_significance: float = 3.0
    """Number of standard errors at which half of the fitted curvature is used."""
    distortion_significance: float = 4.0
    """The same for the distortion, which bends lines if it is wrong."""
    typical_curvature: float = 0.5
    """Standard deviation of the prior of both values. Only clear evidence gives a very wide lens."""
    curvature_max: float = 4.0
    """That of a pinhole of 127 degrees."""
    distortion_max: float = 0.5
    """As a fraction of the curvature; that of an orthographic fisheye."""
    known_error: float = 0.03
    """Standard deviation of the values of a known lens, as a fraction of its curvature."""
    contradiction: float = 3.0
    """Number of standard errors by which the footage may differ from a known lens before that loses its weight."""
    outlier_medians: float = 3.0
    """Largest residual of a pair in the fit of one focal length for a whole video, as a multiple of the median."""
    settling_s: float = 0.15
    """Time constant with which the lens of a stream follows its estimate, so that the perspective does not jump."""
    memory_s: float = 8.0
    """Time constant with which a stream forgets its evidence."""


class LensFit:
    """The regression for one mesh. Its data are *rows* (m, 8): a shift, and the quadratic coefficients with it."""

    def __init__(self, mesh_shape: tuple[int, int], extent: tuple[float, float], parameters: LensFitParameters) -> None:
        self.nodes, self._parameters = node_points(mesh_shape, extent), parameters
        self._basis = _quadratic_basis(mesh_shape, extent)

    def rows(self, shift: Float, local: Float | Float16) -> Float:
        """Return the rows of m pairs with the shifts (m, 2) and the local motion (m, rows, cols, 2) around them."""
        return np.hstack([shift, local.reshape(len(shift), len(self._basis)) @ self._basis])

    def known_values(self, lens: UnitLens) -> Float:
        """Return the curvature and the distortion (2,) whose turns are nearest to those of any lens model."""
        points = within_lens(lens, self.nodes)
        rays = lens.rays(points)
        turned = rays + PROBE_ANGLE_RAD * np.cross([[[0, 1, 0]], [[-1, 0, 0]]], rays)
        flow = np.nan_to_num(lens.points(turned) - points)
        rows = self.rows(flow.mean(axis=1), flow)
        values = np.zeros(2)
        for _ in range(2 * LINEARISATIONS):
            solution = np.linalg.lstsq(*self._normal_equations(rows.T @ rows, values), rcond=None)[0]
            values = self._clip(np.asarray(solution, np.float64))
        return values

    def estimate(self, moments: Float, duration_s: float, known: Float | None, start: Float) -> Float:
        """Return the curvature and the distortion (2,), linearised at the values `start`.

        `moments` (8, 8) is the mean outer product of the rows of `duration_s` seconds, as displacements in 1/30 s.
        """
        parameters = self._parameters
        normal, target = self.evidence(moments, duration_s, start)
        normal += np.eye(2) / parameters.typical_curvature**2
        covariance = np.linalg.inv(normal)
        if known is not None:  # It may be wrong, as for a video that the camera has cropped.
            excess = ((covariance @ target) - known) ** 2 - parameters.contradiction**2 * covariance.diagonal()
            prior = 1 / ((parameters.known_error * known[0] + 1e-6) ** 2 + max(excess.max(), 0))
            return self._clip(np.linalg.solve(normal + prior * np.eye(2), target + prior * known))
        distortion = _significant((covariance @ target)[1], covariance[1, 1], parameters.distortion_significance)
        curvature = (target[0] - normal[0, 1] * distortion) / normal[0, 0]
        curvature = _significant(curvature, 1 / normal[0, 0], parameters.curvature_significance)
        return self._clip(np.array([curvature, distortion]))

    def evidence(self, moments: Float, duration_s: float, start: Float) -> tuple[Float, Float]:
        """Return the information matrix (2, 2) and vector (2,) of the data of `estimate`, without any prior."""
        parameters = self._parameters
        normal, target = self._normal_equations(moments, start)
        unexplained = np.trace(moments[2:, 2:]) - target @ np.linalg.solve(normal + 1e-30 * np.eye(2), target)
        # The few residuals of a short shot can be small by chance.
        count = parameters.independent_per_s * duration_s
        precision = count**2 / (count + parameters.independent_per_s) / (max(unexplained, 0) + parameters.noise**2)
        return precision * normal, precision * target

    def response(self, values: Float) -> Float:
        """Return the coefficients (2, 6) that a unit shift in x and in y has with a curvature and a distortion."""
        return np.asarray(np.tensordot(values, self._derivatives(values), 1))

    def _derivatives(self, values: Float) -> Float:
        """Return the part (2, 2, 6) of the `response` that is proportional to the curvature, and to the distortion."""
        points, (curvature, distortion) = complex_points(self.nodes), values
        squared_radius = np.abs(points) ** 2
        flow = flow_of_turn(points, curvature, distortion)
        gain = np.array([[flow[0].real.mean()], [flow[1].imag.mean()]])
        by_curvature = self.nodes.T * points / (1 + distortion * squared_radius)
        by_distortion = -np.array([[1], [1j]]) * squared_radius - 2 * (1 - distortion * squared_radius) * by_curvature
        return np.asarray(real_points(np.array([by_curvature, by_distortion]) / gain).reshape(2, 2, -1) @ self._basis)

    def _normal_equations(self, moments: Float, values: Float) -> tuple[Float, Float]:
        derivatives = self._derivatives(values)
        normal = np.einsum("iac,ab,jbc->ij", derivatives, moments[:2, :2], derivatives)
        return normal, np.einsum("iac,ac->i", derivatives, moments[:2, 2:])

    def _clip(self, values: Float) -> Float:
        curvature = min(max(values[0], 0.0), self._parameters.curvature_max)
        return np.array([curvature, min(max(values[1], 0.0), self._parameters.distortion_max * curvature)])


def fit_lens(  # noqa: PLR0917
    motion: Motion,
    step: Float,
    local: Float16,
    is_known: NDArray[np.bool_],
    known: UnitLens | None,
    parameters: LensFitParameters,
    *,
    is_pinhole: bool = False,
) -> ViewLens | None:
    """Return the lens of each frame, or None if no shot shows any perspective.

    Args:
        motion: Gives the shots and the mesh.
        step: (n-1, 4) the similarity nearest to the motion of each pair.
        local: (n-1, rows, cols, 2) the rest of that motion.
        is_known: (n-1,) whether it was measured.
        known: The lens of a gyro log or a profile, if there is one.
        parameters: The tunable thresholds.
        is_pinhole: Whether the turn has to keep lines straight.
    """
    fit, interval_s = LensFit(motion.mesh_shape, motion.geometry.half_extent, parameters), motion.timeline.interval_s
    known_values = None if known is None else fit.known_values(known)
    values = np.zeros((len(motion.timeline), 2))
    for shot in motion.shots:
        if shot.stop - shot.start < 2:
            continue
        chunks = spool.chunks(shot.stop - 1, local, start=shot.start)
        rows = np.concatenate([fit.rows(step[pairs, 2:], local[pairs]) for pairs in chunks])
        pairs = slice(shot.start, shot.stop - 1)
        log_zoom = running_sum(np.log(np.hypot(step[pairs, 0], step[pairs, 1])))
        # A walk enlarges the image too, so the zoom is the lens's only if that explains the motion better.
        zoom = np.exp((log_zoom - np.median(log_zoom)).clip(-np.log(ZOOM_MAX), np.log(ZOOM_MAX)))
        candidates = (np.ones_like(zoom), zoom) if np.ptp(log_zoom) > 0.05 else (np.ones_like(zoom),)
        fits = (_fit_shot(fit, rows, is_known[pairs], one, known_values, interval_s, parameters) for one in candidates)
        values[shot] = min(fits, key=lambda result: result.cost).values
        curvature, distortion = np.median(values[shot], axis=0)
        logger.info(
            "frames %d-%d: the lens has 1/f^2 = %.3f, and a distortion of %.3f",
            shot.start,
            shot.stop - 1,
            curvature,
            distortion,
        )
    return view_lens(as_pinhole(values) if is_pinhole else values, fit.nodes) if values.any() else None


def fit_pinhole(
    motion: Motion, step: Float, local: Float16, is_known: NDArray[np.bool_], parameters: LensFitParameters
) -> tuple[float, float]:
    """Return the curvature 1/f^2 of one pinhole for the whole video, and its standard error, which may be infinite.

    The arguments are those of `fit_lens`. The value is not shrunk towards 0, so the caller has to weigh the error.
    """
    if not is_known.any():
        return 0.0, np.inf
    fit, interval_s = LensFit(motion.mesh_shape, motion.geometry.half_extent, parameters), motion.timeline.interval_s
    rows = np.concatenate([fit.rows(step[pairs, 2:], local[pairs]) for pairs in spool.chunks(len(step), local)])
    values, no_zoom = np.zeros(2), np.ones(len(rows) + 1)
    for _ in range(REWEIGHTINGS):
        # A wrong pair would spread over the whole band of sway, so its residual is limited beforehand.
        expected = rows[:, :2] @ fit.response(values)
        residual = rows[:, 2:] - expected
        size = np.linalg.norm(residual, axis=1, keepdims=True)
        limit = parameters.outlier_medians * np.median(size[is_known]) + parameters.noise
        limited = np.hstack([rows[:, :2], expected + residual * limit / np.maximum(size, limit)])
        result = _fit_shot(fit, limited, is_known, no_zoom, None, interval_s, parameters)
        values = result.values[0]
    normal, target = fit.evidence(result.moments, is_known.sum() * interval_s, values)
    if not normal[0, 0] > 0:  # nothing sways
        return 0.0, np.inf
    curvature = (target[0] - normal[0, 1] * values[1]) / normal[0, 0]
    return float(curvature - 2 * values[1]), float(normal[0, 0] ** -0.5)


def as_pinhole(values: Float) -> Float:
    """Return the curvatures and distortions (n, 2) of the pinholes whose turns have the same keystone."""
    curvature, distortion = values.T
    return np.column_stack([np.maximum(curvature - 2 * distortion, 0), np.zeros_like(distortion)])


@dataclass(frozen=True, slots=True)
class _ShotFit:
    cost: float
    """A robust measure of the residuals."""
    values: Float
    """(n, 2) the curvature and the distortion of each frame."""
    moments: Float
    """(8, 8) of the weighted sway, as `LensFit.estimate` takes them."""


def _fit_shot(  # noqa: PLR0917
    fit: LensFit,
    rows: Float,
    is_known: NDArray[np.bool_],
    zoom: Float,
    known: Float | None,
    interval_s: float,
    parameters: LensFitParameters,
) -> _ShotFit:
    """Fit a lens that magnifies by `zoom` (n,)."""
    short, long = (in_frames(sigma_s, interval_s) for sigma_s in parameters.band_s)
    rows, weight = rows / (30 * interval_s), is_known.astype(np.float64)
    values = np.zeros(2) if known is None else known
    for _ in range(REWEIGHTINGS):
        of_frames = _zoomed(values, zoom, parameters)
        # The effect of a shift on the lens of each frame, as that of another shift on the lens at a zoom of 1.
        gain = 1 + np.mean(fit.nodes**2, axis=0) * (of_frames @ (1, -2))[:, None]
        gain_at_one = 1 + np.mean(fit.nodes**2, axis=0) * (values @ (1, -2))
        scaled = np.hstack([rows[:, :2] * (gain_at_one / gain / zoom[:, None] ** 2)[1:], rows[:, 2:]])
        sway = mirrored_mean(scaled - mirrored_mean(scaled, long), short)
        moments = (sway.T * weight) @ sway / max(weight.sum(), 1e-9)
        for _ in range(LINEARISATIONS // 2):
            values = fit.estimate(moments, is_known.sum() * interval_s, known, values)
        error = np.sum((sway[:, 2:] - sway[:, :2] @ fit.response(values)) ** 2, axis=1) + parameters.noise**2
        weight = is_known / (error + np.median(error))
    return _ShotFit(float(np.log(error + np.median(error)).mean()), _zoomed(values, zoom, parameters), moments)


def _zoomed(values: Float, zoom: Float, parameters: LensFitParameters) -> Float:
    """Return the curvatures and distortions (n, 2) of a lens (2,) whose focal length is multiplied by `zoom` (n,)."""
    factor = np.minimum(zoom**-2, parameters.curvature_max / max(values[0], 1e-9))
    return np.outer(factor, values)


def _significant(value: float, variance: float, half_errors: float) -> float:
    """Shrink a positive estimate towards 0, to half at `half_errors` standard errors."""
    return float(value**5 / (value**4 + (half_errors**2 * variance) ** 2)) if value > 0 else 0.0


@lru_cache(maxsize=8)
def _quadratic_basis(mesh_shape: tuple[int, int], extent: tuple[float, float]) -> Float:
    """Return the projection (2k, 6) of a field onto quadratic ones without a mean, in units of RMS displacement."""
    x, y = node_points(mesh_shape, extent).T
    monomials = np.column_stack([x * x, x * y, y * y])
    orthonormal = np.linalg.qr(monomials - monomials.mean(axis=0))[0]
    return np.asarray(np.kron(orthonormal, np.eye(2)) / np.sqrt(len(x)))
