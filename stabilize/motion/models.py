"""Global motion models, fitted by weighted least squares, and the choice among them by evidence.

All fits map `prev` (k, 2) to `next` (k, 2), any unit, and return 3x3 matrices. Points are expected near the origin with
extent of about 1 (the unit frame), which conditions the equations. Inside, coordinates are rows of k numbers: along an
axis of two, numpy is several times slower.
"""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
from numpy.typing import ArrayLike

from stabilize import kernels
from stabilize.core import Float, MotionModel
from stabilize.fields.grid import node_positions

RIDGE = 1e-9  # keeps the equations of points on a line solvable
POINTS_EFFECTIVE = 200  # independent ones at the most: neighbours err alike
OUTLIER_MEDIANS = 2.5  # median distances at which a point starts to count as an outlier, at the least
SHRINKING = np.array([1.0, 0.5, 0.25])  # of that distance, from one weighting to the next
ANCHOR_SHAPE, ANCHOR_COUNT = (5, 7), 35  # rows and columns over the frame
ANCHOR_DISTANCE_UNITS = 0.3  # from the nearest point, at which a place has no support
ANCHOR_SHARE = 0.02  # of the points' weight, if no place had support; the lever of far places is long
Weighted = tuple[Float, Float, Float]  # points of the previous frame (k, 2), of the next (k, 2), their weights (k,)
Fit = Callable[[Float, Float, Float], Float]


def still(prev: Float, next_: Float, weight: Float) -> Float:
    """No motion at all."""
    return np.eye(3)


def translation(prev: Float, next_: Float, weight: Float) -> Float:
    """Weighted mean shift."""
    H = np.eye(3)
    H[:2, 2] = weight @ (next_ - prev) / weight.sum()
    return H


def similarity(prev: Float, next_: Float, weight: Float) -> Float:
    """Rotation, uniform scale and shift (Umeyama 1991, in complex numbers)."""
    p, q = (np.ascontiguousarray(points, np.float64).view(np.complex128)[:, 0] for points in (prev, next_))
    total = weight.sum()
    p0, q0 = weight @ p / total, weight @ q / total
    p = p - p0
    weighted = weight * p
    z = np.vdot(weighted, q) / max(np.vdot(weighted, p).real, 1e-12)
    w = q0 - z * p0
    return np.array([[z.real, -z.imag, w.real], [z.imag, z.real, w.imag], [0, 0, 1.0]])


def affine(prev: Float, next_: Float, weight: Float) -> Float:
    """Six parameters."""
    design, H = _homogeneous(prev), np.eye(3)
    weighted = design * weight
    H[:2] = np.linalg.solve(weighted @ design.T + RIDGE * H, weighted @ next_).T
    return H


def homography(prev: Float, next_: Float, weight: Float) -> Float:
    """Eight parameters, minimising the transfer error by Gauss-Newton from the affine fit (Hartley & Zisserman 4.5)."""
    return _refined(_refined(affine(prev, next_, weight), prev, next_, weight), prev, next_, weight)


def _refined(H: Float, prev: Float, next_: Float, weight: Float) -> Float:
    """A homography after one step of Gauss-Newton."""
    points, root = _homogeneous(prev), np.sqrt(weight)
    image = H @ points
    scaled, mapped = points * (root / image[2]), image[:2] / image[2]
    rows = np.zeros((9, 2, len(prev)))  # derivatives by the eight parameters, and the residual; of x and of y
    rows[:3, 0] = rows[3:6, 1] = scaled
    rows[6:8] = scaled[:2, None] * -mapped
    rows[8] = (next_.T - mapped) * root
    flat = rows.reshape(9, -1)
    normal, step = flat[:8] @ flat.T, np.zeros(9)
    step[:8] = np.linalg.solve(normal[:, :8] + RIDGE * np.eye(8), normal[:, 8])
    return H + step.reshape(3, 3)


def _homogeneous(points: Float) -> Float:
    """(k, 2) -> (3, k)."""
    lifted = np.empty((3, len(points)))
    lifted[:2], lifted[2] = points.T, 1
    return lifted


LADDER: dict[MotionModel, tuple[Fit, int]] = {
    MotionModel.STILL: (still, 0),
    MotionModel.TRANSLATION: (translation, 2),
    MotionModel.SIMILARITY: (similarity, 4),
    MotionModel.AFFINE: (affine, 6),
    MotionModel.HOMOGRAPHY: (homography, 8),
}


def transfer(H: Float, points: Float) -> Float:
    """Points (..., 2) mapped by H (3, 3)."""
    return _mapped(H, points.reshape(-1, 2)).T.reshape(points.shape)


def _mapped(H: Float, points: Float) -> Float:
    """(k, 2) -> (2, k)."""
    image = H @ _homogeneous(points)
    depth = image[2]
    depth[np.abs(depth) < 1e-9] = 1e-9
    return np.asarray(image[:2] / depth)


def errors(H: Float, prev: Float, next_: Float) -> Float:
    """Transfer distance (k,)."""
    off = _mapped(H, prev)
    off -= next_.T
    off *= off
    return np.asarray(np.sqrt(off[0] + off[1]))


def robust_weight(distance: Float, scale: float) -> Float:
    """Geman-McClure weight of a distance."""
    return np.asarray(1 / (1 + (distance / scale) ** 2) ** 2)


def choose(
    matches: Weighted,
    scale: float,
    floor: float,
    half_extent: tuple[float, float],
    highest: MotionModel = MotionModel.HOMOGRAPHY,
) -> tuple[MotionModel, Float]:
    """The model of the ladder, up to the `highest`, with the least description length (BIC), each fitted robustly.

    The weights of the matches are those before any distance is known; `scale`: distance at which a point starts to
    count as an outlier; `floor`: measurement noise that no fit can beat. Residuals of neighbouring points are not
    independent, so they count for less than their number (`POINTS_EFFECTIVE`). Where a frame of `half_extent` has no
    points, affine maps and homographies are held near the similarity: extrapolated, they would say anything.
    """
    prev, _, trust = matches
    anchors = _anchors(prev, half_extent)
    held = anchors[:0], anchors[:0], trust[:0]
    effective = min(len(prev), POINTS_EFFECTIVE)
    best: tuple[float, MotionModel, Float] | None = None
    for model, (_, parameters) in LADDER.items():
        if 2 * len(prev) < parameters + 4 or model > highest:
            break
        H, distance = _fit_robustly(model, matches, held, scale)
        if model is MotionModel.SIMILARITY:
            held = anchors, transfer(H, anchors), np.full(len(anchors), ANCHOR_SHARE * trust.sum() / ANCHOR_COUNT)
        distance = np.minimum(distance, 2 * scale)
        variance = float(distance @ distance) / len(distance) / 2 + floor**2
        length = 2 * effective * np.log(variance) + parameters * np.log(2 * effective)
        if best is None or length < best[0]:
            best = (length, model, H)
    assert best is not None
    return best[1], best[2]


def _anchors(points: Float, half_extent: tuple[float, float]) -> Float:
    """Places (m, 2) of the frame that are far from all points (k, 2)."""
    grid = node_positions(*ANCHOR_SHAPE, half_extent)
    square = ((grid[:1, :, :1] - points[:, 0]) ** 2 + (grid[:, :1, 1:] - points[:, 1]) ** 2).min(axis=2)
    return np.asarray(grid[square > ANCHOR_DISTANCE_UNITS**2])


def _fit_robustly(model: MotionModel, matches: Weighted, held: Weighted, scale: float) -> tuple[Float, Float]:
    """Iterated reweighting; the scale shrinks to what the fit leaves, to tell a motion apart that differs a little.

    The weights of what is `held` stay as they are. Returns the fit, and the distances (k,) that it leaves.
    """
    (prev, next_, trust), (fit, parameters) = matches, LADDER[model]
    H = np.eye(3)
    if not parameters:
        return H, errors(H, prev, next_)
    all_prev, all_next, weight = (np.concatenate(both) for both in zip(matches, held, strict=True))
    if kernels.USED:
        rows, left = np.array([*all_prev.T, *all_next.T, weight], np.float64), np.empty((1, len(prev)))
        kernels.compiled.fit_robustly(rows, scale * SHRINKING[None], H.reshape(1, 9), left, parameters, OUTLIER_MEDIANS)
        return H, left[0]
    H = fit(all_prev, all_next, weight)
    for shrink in SHRINKING:
        distance = errors(H, prev, next_)
        outlier = max(shrink * scale, OUTLIER_MEDIANS * np.sort(distance)[len(distance) // 2])
        weight[: len(trust)] = trust * robust_weight(distance, outlier) + 1e-9
        # The one fit that iterates goes on from where it is.
        H = _refined(H, all_prev, all_next, weight) if fit is homography else fit(all_prev, all_next, weight)
    return H, errors(H, prev, next_)


def median(values: ArrayLike) -> float:
    """Of values (k,), at least one: as numpy's, and quicker."""
    ordered = np.sort(values)
    return float(ordered[len(ordered) // 2] + ordered[(len(ordered) - 1) // 2]) / 2
