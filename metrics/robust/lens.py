"""A lens correction that another program applied to all frames of a shot, and its fit to matched points.

A program may undo the lens before it stabilises, as Gyroflow does, or a filter may do so afterwards. An output pixel
therefore comes from the input through a radial map about the output's centre, the frame's homography, and a radial map
about the input's centre. The planes on either side of the homography are called *straight*. Lengths are in pixels.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.motion import Matrix
from stabilize.metrics.video import Gray, Size

type Positions = NDArray[np.floating]  # (..., 2)
type Vector = NDArray[np.float64]

RADII = np.linspace(0, 4, 1601)  # in half diagonals, at which a map is tabulated for its inverse
NODE_PX = 8  # between the points at which a warp is computed exactly
FIT_STEPS, DIFFERENCE_STEP, CONVERGED_GAIN = 12, 1e-6, 0.005
STEP_FRACTIONS = 1.0, 0.5, 0.2, 0.05  # that are tried, until one lowers the cost
COEFFICIENT_COST = 2.0  # A coefficient of 1 costs like an error of so many robust scales, so unneeded ones stay near 0.


@dataclass(frozen=True)
class RadialMap:
    """Moves the points of a frame along their radii, and keeps the scale at its centre.

    The inverse of the division model (Fitzgibbon 2001) describes fisheye lenses, and a cubic term the usual filters.
    """

    size: Size
    division: float = 0.0
    cubic: float = 0.0

    def apply(self, points: Positions) -> Positions:
        """Map points (..., 2)."""
        offsets = (points - self._centre) / self._half_diagonal
        scale = self._scale(np.asarray(offsets[..., 0] ** 2 + offsets[..., 1] ** 2, np.float64))
        return np.asarray(self._centre + self._half_diagonal * scale[..., None] * offsets)

    def invert(self, points: Positions) -> Positions:
        """Return the points (..., 2) that `apply` maps to these."""
        offsets, scales = points - self._centre, self._scale(RADII**2)
        radius = np.hypot(offsets[..., 0], offsets[..., 1]) / self._half_diagonal
        return np.asarray(self._centre + offsets / np.interp(radius, RADII * scales, scales)[..., None])

    def _scale(self, squared_radius: Vector) -> Vector:
        divided = 2 / (1 + np.sqrt(np.maximum(1 + 4 * self.division * squared_radius, 0)))
        fold = -1 / (3 * self.cubic) if self.cubic < 0 else np.inf  # beyond it, the cubic would turn back
        return np.asarray(divided * (1 + self.cubic * np.minimum(divided**2 * squared_radius, fold)))

    @property
    def _centre(self) -> Vector:
        return np.asarray((np.array(self.size, float) - 1) / 2)

    @property
    def _half_diagonal(self) -> float:
        return float(np.hypot(*self.size)) / 2


@dataclass(frozen=True)
class Lens:
    """The radial maps of one shot. Both lead from the output towards the input."""

    of_output: RadialMap
    """From the output to its straight plane."""
    of_input: RadialMap
    """From the input's straight plane to the input."""

    def to_input(self, B_out_in: Matrix, points: Positions) -> Positions:
        """Return where points (..., 2) of the output lie in the input, given the homography of the straight planes."""
        return self.of_input.apply(_project(np.linalg.inv(B_out_in), self.of_output.apply(points)))

    def source_map(self, B_out_in: Matrix, shape: tuple[int, ...], scale: float = 1.0) -> NDArray[np.float32]:
        """Return `to_input` (H, W, 2) of all pixels of an output of some shape, if both frames are scaled."""
        rows, columns = (np.arange(-1, side // NODE_PX + 2) * NODE_PX + (NODE_PX - 1) / 2 for side in shape)
        nodes = scale * self.to_input(B_out_in, np.stack(np.meshgrid(columns, rows), axis=-1) / scale)
        pixels = cv2.resize(nodes.astype(np.float32), None, fx=NODE_PX, fy=NODE_PX)
        return np.asarray(pixels[NODE_PX:, NODE_PX:][: shape[0], : shape[1]])

    def warp(self, ref: Gray, B_out_in: Matrix, shape: tuple[int, ...], scale: float = 1.0) -> tuple[Gray, Gray]:
        """Return an input frame warped onto its output, with its edges repeated, and 255 where it has pixels."""
        source = self.source_map(B_out_in, shape, scale)
        warped = cv2.remap(ref, source, None, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
        return warped, cv2.inRange(source, (0, 0), (ref.shape[1] - 1, ref.shape[0] - 1))

    @property
    def coefficients(self) -> Vector:
        """Those of the output's map, and of the input's (4,)."""
        return np.array([self.of_output.division, self.of_output.cubic, self.of_input.division, self.of_input.cubic])

    def with_coefficients(self, values: Vector) -> Lens:
        """Return the lens with other `coefficients`."""
        of_output = replace(self.of_output, division=float(values[0]), cubic=float(values[1]))
        return Lens(of_output, replace(self.of_input, division=float(values[2]), cubic=float(values[3])))


@dataclass(frozen=True)
class LensFit:
    """A lens, and the homographies of the frames to which it was fitted."""

    lens: Lens
    B_out_in: Sequence[Matrix]
    errors_px: Vector
    """Distance in the input of each match of all frames from where the fit puts it."""


def fit_lens(
    start: LensFit, matches: Sequence[tuple[Positions, Positions]], outlier_px: float, *, is_fixed: bool = False
) -> LensFit:
    """Refine a fit by Gauss-Newton steps with Cauchy weights.

    Args:
        start: The first estimate.
        matches: For each frame, points (N, 2) in the output, and the same in the input.
        outlier_px: The error at which a match has half its weight.
        is_fixed: Whether only the homographies may change.
    """
    out_px, in_px = (np.concatenate(points) for points in zip(*matches, strict=True))
    frame = np.repeat(np.arange(len(matches)), [len(points) for points, _ in matches])
    # The homographies are fitted in units of the frames' sizes, where their entries have similar magnitudes.
    to_output, to_input = (np.diag([max(one.size)] * 2 + [1.0]) for one in (start.lens.of_output, start.lens.of_input))
    from_output = np.linalg.inv(to_output)
    H_in_out = np.linalg.inv(to_input) @ np.linalg.inv(np.array(start.B_out_in)) @ to_output
    entries, coefficients = (H_in_out / H_in_out[:, 2:, 2:]).reshape(-1, 9), start.lens.coefficients

    def errors(entries: Vector, coefficients: Vector) -> Positions:
        lens, homographies = (
            start.lens.with_coefficients(coefficients),
            to_input @ entries.reshape(-1, 3, 3) @ from_output,
        )
        return np.asarray(lens.of_input.apply(_project(homographies[frame], lens.of_output.apply(out_px))) - in_px)

    def cost(entries: Vector, coefficients: Vector) -> float:
        squares = np.sum(errors(entries, coefficients) ** 2, axis=1)
        return float(outlier_px**2 * np.log1p(squares / outlier_px**2).sum() + prior * coefficients @ coefficients)

    prior = (COEFFICIENT_COST * outlier_px) ** 2
    free = 0 if is_fixed else len(coefficients)
    for _ in range(FIT_STEPS):
        error = errors(entries, coefficients)
        # A match depends on one homography only, so one difference gives an entry's derivative for all frames.
        jacobian = np.zeros((len(error), 2, free + 8 * len(matches)))
        for index, change in enumerate(DIFFERENCE_STEP * np.eye(4)[:free]):
            jacobian[..., index] = errors(entries, coefficients + change) - error
        for index, change in enumerate(DIFFERENCE_STEP * np.eye(9)[:8]):
            jacobian[np.arange(len(error)), :, free + 8 * frame + index] = (
                errors(entries + change, coefficients) - error
            )
        root_weight = 1 / np.sqrt(1 + np.sum(error**2, axis=1, keepdims=True) / outlier_px**2)
        rows = (jacobian * (root_weight[..., None] / DIFFERENCE_STEP)).reshape(2 * len(error), -1)
        normal, gradient = rows.T @ rows + 1e-6 * np.eye(rows.shape[1]), rows.T @ (root_weight * error).ravel()
        normal[:free, :free] += prior * np.eye(free)
        gradient[:free] += prior * coefficients[:free]
        step, before = np.linalg.solve(normal, -gradient), cost(entries, coefficients)
        for fraction in STEP_FRACTIONS:
            moved = entries + fraction * np.pad(step[free:].reshape(-1, 8), ((0, 0), (0, 1)))
            changed = coefficients + fraction * np.pad(step[:free], (0, 4 - free))
            if (after := cost(moved, changed)) < before:
                entries, coefficients = moved, changed
                break
        if not after < (1 - CONVERGED_GAIN) * before:
            break
    B_out_in = to_output @ np.linalg.pinv(to_input @ entries.reshape(-1, 3, 3))
    errors_px = np.asarray(np.linalg.norm(errors(entries, coefficients), axis=1), np.float64)
    return LensFit(start.lens.with_coefficients(coefficients), list(B_out_in), errors_px)


def _project(H: NDArray[np.floating], points: Positions) -> Positions:
    """Map points (..., 2) by one homography, or each by its own (..., 3, 3). Those behind its horizon go far away."""
    x, y = points[..., :1], points[..., 1:]
    homogeneous = (H[..., 0] * x + H[..., 1] * y + H[..., 2]) / H[..., 2, 2:]
    return np.asarray(homogeneous[..., :2] / np.maximum(homogeneous[..., 2:], 1e-3))
