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
IDENTITY = np.eye(3)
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
    if kernels.USED:
        out = np.empty(points.shape)
        kernels.compiled.transfer_points(packed(H).reshape(1, 9), packed(points).reshape(-1, 2), out.reshape(-1, 2))
        return out
    return _mapped(H, points.reshape(-1, 2)).T.reshape(points.shape)


def packed(values: ArrayLike) -> Float:
    """The values as the kernels take them: contiguous and aligned float64. A field of a record may be unaligned."""
    array = np.ascontiguousarray(values, np.float64)
    return array if array.flags.aligned else array.copy()


def _mapped(H: Float, points: Float) -> Float:
    """(k, 2) -> (2, k)."""
    image = H @ _homogeneous(points)
    depth = image[2]
    depth[np.abs(depth) < 1e-9] = 1e-9
    return np.asarray(image[:2] / depth)


def errors(H: Float, prev: Float, next_: Float) -> Float:
    """Transfer distance (k,)."""
    if kernels.USED:
        out = np.empty(len(prev))
        kernels.compiled.transfer_errors(packed(H).reshape(1, 9), packed(prev), packed(next_), out[None])
        return out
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
    rows = _as_rows(matches)
    effective = min(len(prev), POINTS_EFFECTIVE)
    best: tuple[float, MotionModel, Float] | None = None
    for model, (_, parameters) in LADDER.items():
        if 2 * len(prev) < parameters + 4 or model > highest:
            break
        H, distance = _fit_robustly(model, rows, len(prev), scale)
        if model is MotionModel.SIMILARITY and len(anchors := _anchors(prev, half_extent)):
            held = anchors, transfer(H, anchors), np.full(len(anchors), ANCHOR_SHARE * trust.sum() / ANCHOR_COUNT)
            rows = np.concatenate([rows, _as_rows(held)], axis=1)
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


def _as_rows(matches: Weighted) -> Float:
    """(5, k): x, y, next x, next y, weight."""
    prev, next_, weight = matches
    rows = np.empty((5, len(weight)))
    rows[:2], rows[2:4], rows[4] = prev.T, next_.T, weight
    return rows


def _fit_robustly(model: MotionModel, rows: Float, count: int, scale: float) -> tuple[Float, Float]:
    """Iterated reweighting; the scale shrinks to what the fit leaves, to tell a motion apart that differs a little.

    Only the first `count` of the matches (`_as_rows`) are reweighted. Returns the fit, and their distances from it.
    """
    (fit, parameters), H = LADDER[model], IDENTITY.copy()
    if kernels.USED and parameters:
        left = np.empty((1, count))
        kernels.compiled.fit_robustly(rows, scale * SHRINKING[None], H.reshape(1, 9), left, parameters, OUTLIER_MEDIANS)
        return H, left[0]
    all_prev, all_next, weight = rows[:2].T, rows[2:4].T, rows[4].copy()
    prev, next_, trust = all_prev[:count], all_next[:count], rows[4, :count]
    if not parameters:
        return H, errors(H, prev, next_)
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
