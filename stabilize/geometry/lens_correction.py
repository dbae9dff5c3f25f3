"""Remove lens distortion, fully or in part: the map between a corrected image and the input frame.

At full strength, the corrected image is that of a pinhole camera, in which straight lines are straight. At strength 0
it is the input frame, and in between the positions of the points are interpolated linearly.

A path of crop poses is solved in corrected images, and its warp field applies this map last. A path of rotations uses
the correction as the lens of its virtual camera.
"""

from dataclasses import dataclass, field

import numpy as np

from stabilize.core import Float, FrameGeometry
from stabilize.core.checks import require
from stabilize.errors import SolveError
from stabilize.geometry.crop import border_points, half_span, polygon_area
from stabilize.geometry.rotation import UnitLens
from stabilize.notes.messages import Message, Option

# The candidates for the pinhole camera's focal length, relative to that of the lens: from 10 down to 0.5, in steps of
# 0.3 %. Below 0.5, the corrected image of a very wide lens would consist mostly of stretched edges.
FOCAL_FACTORS = 2.0 ** (np.arange(850, -257, -1) / 256)
FOCAL_UNITS_MIN, FOCAL_UNITS_MAX = 1e-2, 1e4  # range of valid focal lengths
ROUNDING_UNITS = 1e-9  # tolerance of the test whether a point lies inside the frame
NEWTON_ROUNDS = 5  # iterations of Newton's method after the first step
NEWTON_STEP_UNITS = 1e-5  # step of the finite differences that give the Jacobian
CONVERGED_UNITS = 1e-5  # residual below which Newton's method has converged: 0.01 px at a width of 2000 px


@dataclass(frozen=True, slots=True)
class LensCorrection:
    """The map from a corrected image to the input frame. Points of both are in the unit frame."""

    lens: UnitLens
    """The lens of the input frame."""
    share: float
    """The strength of the correction, from 0 for the input frame to 1 for the image of a pinhole camera."""
    focal: float
    """Focal length of that pinhole camera, units."""
    middle: Float = field(init=False)
    """(2,) x / z and y / z of the ray through the centre of the input frame, which stays at the centre."""

    def __post_init__(self) -> None:
        require(0 <= self.share <= 1, "the strength of a lens correction must be 0 to 1")
        in_range = FOCAL_UNITS_MIN <= self.focal <= FOCAL_UNITS_MAX
        require(in_range, f"the output focal length must be {FOCAL_UNITS_MIN:g} to {FOCAL_UNITS_MAX:g} units")
        ray = self.lens.rays(np.zeros(2))
        require(bool(np.isfinite(ray).all() and ray[2] > 0), "the lens model is invalid at the frame centre")
        object.__setattr__(self, "middle", ray[:2] / ray[2])

    def to_frame(self, points: Float) -> Float:
        """Map points (..., 2) of the corrected image to the input frame; NaN where the lens model is undefined."""
        if self.share == 0:
            return points
        return np.asarray((1 - self.share) * points + self.share * self.lens.points(self._pinhole_rays(points)))

    def rays(self, points: Float) -> Float:
        """Return the unnormalised rays (..., 3) of corrected points (..., 2); NaN where the lens model is undefined."""
        return self._pinhole_rays(points) if self.share == 1 else self.lens.rays(self.to_frame(points))

    def from_frame(self, points: Float, start: Float) -> Float:
        """Map points (m, k, 2) of the input frame to the corrected image, by Newton's method.

        `start` (k, 2) is the initial guess. Where the method does not converge, the result of its first step is
        returned.
        """
        estimate = first_estimate = np.broadcast_to(start, points.shape) + self._newton_step(points, start)
        for _ in range(NEWTON_ROUNDS):
            estimate = estimate + self._newton_step(points, estimate)
        converged = np.abs(self.to_frame(estimate) - points).max(axis=-1, keepdims=True) < CONVERGED_UNITS
        return np.where(converged, estimate, first_estimate)

    def width_share(self, geometry: FrameGeometry) -> float:
        """Return the retained fraction of the frame's width, defined as the square root of the area ratio."""
        border = border_points(half_span(geometry))
        return float(np.sqrt(polygon_area(self.to_frame(border)) / polygon_area(border)))

    def _newton_step(self, targets: Float, estimate: Float) -> Float:
        """Return the Newton step that solves `to_frame(estimate) = targets`; 0 if the Jacobian J is singular."""
        mapped = self.to_frame(estimate)
        step = NEWTON_STEP_UNITS * np.eye(2)
        J = np.stack([self.to_frame(estimate + along) - mapped for along in step], axis=-1) / NEWTON_STEP_UNITS
        det = J[..., 0, 0] * J[..., 1, 1] - J[..., 0, 1] * J[..., 1, 0]
        x, y = np.moveaxis(targets - mapped, -1, 0)
        # Cramer's rule gives the solution as `move / det`.
        move = np.stack([J[..., 1, 1] * x - J[..., 0, 1] * y, J[..., 0, 0] * y - J[..., 1, 0] * x], axis=-1)
        with np.errstate(divide="ignore", invalid="ignore"):
            return np.asarray(np.nan_to_num(move / det[..., None], posinf=0.0, neginf=0.0))

    def _pinhole_rays(self, points: Float) -> Float:
        """Return the rays (..., 3), with z = 1, through points (..., 2) of the pinhole camera's image."""
        plane = points / self.focal + self.middle
        return np.concatenate([plane, np.ones_like(plane[..., :1])], axis=-1)


def correct_lens(lens: UnitLens, geometry: FrameGeometry, share: float) -> LensCorrection:
    """Return the correction of strength `share` with the widest pinhole view that lies entirely inside the frame.

    Raises:
        SolveError: No focal length gives such a view.
    """
    border, span = border_points(half_span(geometry)), half_span(geometry)
    longest = LensCorrection(lens, 1.0, float(lens.focal * FOCAL_FACTORS[0]))
    # Shortening the focal length is the same as enlarging the image, so one call maps the borders of all candidates.
    scaled_borders = border * (FOCAL_FACTORS[0] / FOCAL_FACTORS)[:, None, None]
    in_frame = longest.to_frame(scaled_borders)
    inside = np.asarray((np.abs(in_frame) <= span + ROUNDING_UNITS).all(axis=2))
    # Far from the centre, a distortion polynomial turns back into the frame. To exclude that range, the border must
    # move outwards from each candidate to the next.
    outwards = np.diff(np.sum(in_frame * border, axis=2), axis=0) > 0
    is_valid = (inside[1:] & outwards).all(axis=1)  # entry i is for candidate i + 1
    shortest = int(np.argmin(np.append(is_valid, False)))  # the candidate before the first invalid one
    if shortest == 0:
        problem = "the undistorted image cannot fill the frame with this lens profile"
        raise SolveError(Message(f"{problem}: check ", Option("--lens")))
    return LensCorrection(lens, share, float(lens.focal * FOCAL_FACTORS[shortest]))
