"""Residuals of the matches under a camera that only rotates, that also translates, or whose lens shifts."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Literal

import numpy as np

from stabilize_gyro.log import Float

from .model import INDEX, Camera, Normals, Observations, normals, normals_after, residual_derivatives
from .translation import (
    covariance_product,
    direction_changes,
    directions,
    loss_weight,
    noise_px,
    normal_std,
    tangents,
)
from .turning import Turning
from .vectors import cross, dot, unit

DIRECTION_REFINEMENTS = 2  # Gauss-Newton steps per evaluation
DIRECTION_STEP_MAX_RAD = 0.3

# What each pair may do besides rotating: "turns": nothing; "moves": translate in one direction past a scene; "shifts":
# shift as a whole, as by a stabilising lens.
Kind = Literal["turns", "moves", "shifts"]


@dataclass(frozen=True, slots=True)
class Point:
    """The residuals at one camera, at the optimum of the free parameters of each pair."""

    kind: Kind
    camera: Camera
    geometry: Normals
    e: Float
    """(r, k) residuals in pixels."""
    m: Float | None = None
    """(3, pairs) directions of translation, for "moves"."""
    direction: Float | None = None
    """(3, k) direction of translation of each match, for "moves"."""
    bend: Float | None = None
    """(3, k) by how much it differs from that of the pair, for "moves"."""
    shift: Float | None = None
    """(2, pairs) shifts in pixels, for "shifts"."""

    def with_pairs_moved(self, step: Float | None) -> Point:
        """Return the point with the free parameters of each pair changed by (2, pairs), as a start for another."""
        if step is None:
            return self
        m, shift = self.m, self.shift
        return replace(
            self, m=None if m is None else _moved(m, step), shift=None if shift is None else np.asarray(shift + step)
        )


def evaluate(obs: Observations, log: Turning, camera: Camera, kind: Kind, previous: Point | None = None) -> Point:
    """Return the residuals under a camera; the free parameters of each pair start from `previous`, where given."""
    geometry = normals(obs, log, camera)
    if kind == "moves":
        return _evaluate_moves(obs, camera, geometry, previous)
    displacement = residual_px(geometry, None)
    if kind == "turns":
        return Point(kind, camera, geometry, displacement)
    sigma = noise_px(displacement if previous is None else previous.e)
    shift = _shifts(obs, displacement, sigma, None if previous is None else previous.shift)
    return Point(kind, camera, geometry, displacement - obs.pairs.spread(shift), shift=shift)


def _evaluate_moves(obs: Observations, camera: Camera, geometry: Normals, previous: Point | None) -> Point:
    if previous is None or previous.m is None or previous.bend is None:
        m = directions(geometry.n, geometry.noise, obs.pairs)
        sigma, bend = noise_px(residual_px(geometry, obs.pairs.spread(m))), _bend(obs, camera, m)
    else:
        sigma, m, bend = noise_px(previous.e), previous.m, previous.bend
    point = _moving(obs, camera, geometry, m, bend)
    for _ in range(DIRECTION_REFINEMENTS):
        point = _moving(obs, camera, geometry, _refined_directions(obs, point, sigma), bend)
    return point


def _moving(obs: Observations, camera: Camera, geometry: Normals, m: Float, bend: Float) -> Point:
    """Return the point for given directions (3, pairs), from which those of the matches differ by `bend` (3, k)."""
    direction = unit(obs.pairs.spread(m) + bend)
    return Point("moves", camera, geometry, residual_px(geometry, direction), m, direction, bend)


def _bend(obs: Observations, camera: Camera, m: Float) -> Float:
    """Return how the direction of each match (3, k) differs from that of its pair, by the times of their lines."""
    when = np.tensordot(camera.readout_s, obs.line.mean(axis=1), 1) / obs.interval_s
    return np.asarray(obs.pairs.spread(direction_changes(m, obs.neighbours)) * when)


def with_new_bend(obs: Observations, point: Point) -> Point:
    """Return the point with what follows from its directions and readout for those of the matches. It is the same for
    all points that are compared: it comes from noisy directions, and a shorter readout would seem to fit better."""
    if point.m is None:
        return point
    return _moving(obs, point.camera, point.geometry, point.m, _bend(obs, point.camera, point.m))


def _shifts(obs: Observations, displacement: Float, sigma: float, start: Float | None) -> Float:
    """Return the robust mean displacement (2, pairs) of each pair, from `start` or else the median."""
    if start is None:
        edges = np.cumsum(obs.pairs.matches)[:-1]
        start = np.stack([np.median(part, axis=1) for part in np.split(displacement, edges, axis=1)], axis=1)
    shift = start
    for _ in range(5):
        weight = loss_weight(np.sum((displacement - obs.pairs.spread(shift)) ** 2, axis=0), sigma)
        total = np.maximum(obs.pairs.sum(weight), 1e-9)
        shift = obs.pairs.sum(weight * displacement) / total
    return np.asarray(shift)


def _refined_directions(obs: Observations, point: Point, sigma: float) -> Float:
    """Return the directions after one Gauss-Newton step on the cost that the solver minimises."""
    assert point.m is not None and point.direction is not None
    m, e = point.m, point.e
    T = _direction_jacobian(obs, point.geometry, tangents(m), point.direction, e)[:, 0]
    weight = loss_weight(e[0] ** 2, sigma)
    C = obs.pairs.sum(weight * T[:, None] * T)
    h = obs.pairs.sum(weight * e * T)
    return _moved(m, -solve_pairs(C, h, 0.01))


def _moved(m: Float, step: Float) -> Float:
    """Return directions moved along their tangents by steps (2, pairs), rad, of limited length."""
    step = step * np.minimum(1, DIRECTION_STEP_MAX_RAD / np.maximum(np.hypot(*step), 1e-12))
    return unit(m + np.einsum("iak,ak->ik", tangents(m), step))


def solve_pairs(C: Float, h: Float, damping: float) -> Float:
    """Return C^-1 h of the two free parameters of each pair: C (2, 2, pairs), h (2, ..., pairs). `damping`: what is
    added to the diagonal, relative to the trace."""
    more = damping * (C[0, 0] + C[1, 1]) + 1e-12
    a, b, d = C[0, 0] + more, C[0, 1], C[1, 1] + more
    return np.asarray(np.stack([d * h[0] - b * h[1], a * h[1] - b * h[0]]) / (a * d - b * b))


def residual_px(geometry: Normals, m: Float | None) -> Float:
    """Return, with m (3, k), the Sampson distance from the epipolar plane, (1, k); without, the displacement in the
    next frame that rotation leaves, (2, k)."""
    if m is not None:
        return np.asarray(dot(geometry.n, m) / normal_std(geometry.noise, m))[None]
    return dot(_px_per_normal(geometry), geometry.n[:, None])


def _px_per_normal(geometry: Normals) -> Float:
    """Return d displacement / d normal in pixels (3, 2, k): the dual basis of `noise` in the plane orthogonal to the
    ray."""
    x, y, ray = geometry.noise[:, 0], geometry.noise[:, 1], geometry.rays[:, 0]
    return np.asarray(np.stack([cross(y, ray), cross(ray, x)], axis=1) / dot(cross(x, y), ray))


def jacobian(obs: Observations, point: Point) -> Float:
    """Return d e / d parameters, (14, r, k). For the lens the whole residual is differenced: it also changes the angle
    of a pixel, and otherwise a longer focal length would shrink the noise."""
    geometry, m = point.geometry, point.direction
    displacement = point.e if point.shift is None else point.e + obs.pairs.spread(point.shift)
    if m is None:
        along, correction = _px_per_normal(geometry), displacement
    else:
        distance = normal_std(geometry.noise, m)
        along, correction = (m / distance)[:, None], displacement * dot(geometry.noise, m[:, None]) / distance
    J = residual_derivatives(obs, point.camera, geometry, along, correction)
    h = 1e-4
    for name in ("log_focal", "k1"):
        other = replace(point.camera, **{name: getattr(point.camera, name) + h})
        shifted = normals_after(obs, geometry.turns, other)
        J[INDEX[name]] = (residual_px(shifted, m) - displacement) / h
    return np.asarray(J)


def pair_jacobian(obs: Observations, point: Point) -> Float | None:
    """Return d e / d (the two free parameters of each pair), (2, r, k): tangents of m, or the shift."""
    if point.shift is not None:
        return np.broadcast_to(-np.eye(2)[:, :, None], (2, *point.e.shape))
    if point.m is None or point.direction is None:
        return None
    return _direction_jacobian(obs, point.geometry, tangents(point.m), point.direction, point.e)


def _direction_jacobian(obs: Observations, geometry: Normals, basis: Float, direction: Float, e: Float) -> Float:
    """Return d e / d m along vectors of the pairs orthogonal to m, `basis` (3, t, pairs): (t, 1, k)."""
    basis = obs.pairs.spread(basis)
    distance = normal_std(geometry.noise, direction)
    along = dot(geometry.n[:, None], basis) / distance
    longer = dot(covariance_product(geometry.noise, direction)[:, None], basis) / distance**2
    return np.asarray((along - e * longer)[:, None])
