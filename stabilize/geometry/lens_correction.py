"""The picture without the distortion of its lens, or with less of it: where its points lie in the filmed frame.

At a share of 1 it is the picture of a pinhole camera, in which straight lines are straight. Its focal length is as
short as the frame allows, so that its border just touches that of the frame. At a share of 0 it is the frame itself; in
between, each point lies that share of the way.

A path of similarities is solved in corrected frames, and its field applies this map last. A path of rotations has the
corrected lens as that of its virtual camera.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import numpy as np

from stabilize.core import Float, FrameGeometry
from stabilize.core.checks import require
from stabilize.errors import SolveError
from stabilize.geometry.crop import border_points, half_span
from stabilize.geometry.rotation import UnitLens

# Of the focal length of the pinhole camera to that of the lens, in steps of 0.3 %. The shortest shows the middle of the
# frame at half its size: beyond, a very wide lens would give a picture of hardly more than stretched edges.
FOCAL_FACTORS = 2.0 ** (np.arange(850, -257, -1) / 256)
FOCAL_UNITS_MIN, FOCAL_UNITS_MAX = 1e-2, 1e4
ROUNDING_UNITS = 1e-9
NEWTON_ROUNDS = 5
NEWTON_STEP_UNITS = 1e-5  # of the numerical derivative
CLOSED_UNITS = 1e-5  # a hundredth of a pixel of 2000


@dataclass(frozen=True, slots=True)
class LensCorrection:
    """A picture in which a share of a lens's distortion is removed. All points are in units, the middle being 0."""

    lens: UnitLens
    """The lens of the frame."""
    share: float
    """0: the frame as filmed; 1: the picture of a pinhole camera."""
    focal: float
    """Focal length of that pinhole camera, units."""
    middle: Float = field(init=False)
    """(2,) x / z and y / z of the ray in the middle of the frame, which both pictures have in common."""

    def __post_init__(self) -> None:
        require(0 <= self.share <= 1, "the strength of a lens correction must be 0 to 1")
        in_range = FOCAL_UNITS_MIN <= self.focal <= FOCAL_UNITS_MAX
        require(in_range, f"the output focal length must be {FOCAL_UNITS_MIN:g} to {FOCAL_UNITS_MAX:g} units")
        ray = self.lens.rays(np.zeros(2))
        require(bool(np.isfinite(ray).all() and ray[2] > 0), "the lens model is invalid at the frame centre")
        object.__setattr__(self, "middle", ray[:2] / ray[2])

    def to_frame(self, points: Float) -> Float:
        """Where points (..., 2) of the picture lie in the frame; NaN beyond the lens."""
        if self.share == 0:
            return points
        return np.asarray((1 - self.share) * points + self.share * self.lens.points(self._pinhole_rays(points)))

    def rays(self, points: Float) -> Float:
        """Rays (..., 3) of points (..., 2) of the picture, of any length; NaN beyond the lens."""
        return self._pinhole_rays(points) if self.share == 1 else self.lens.rays(self.to_frame(points))

    def from_frame(self, points: Float, start: Float) -> Float:
        """The inverse of `to_frame` for points (m, k, 2), by Newton's method from points (k, 2) of the picture.

        Where the lens has no such point, the first step towards it.
        """
        found = first = np.broadcast_to(start, points.shape) + self._newton_step(points, start)
        for _ in range(NEWTON_ROUNDS):
            found = found + self._newton_step(points, found)
        closed = np.abs(self.to_frame(found) - points).max(axis=-1, keepdims=True) < CLOSED_UNITS
        return np.where(closed, found, first)

    def width_share(self, geometry: FrameGeometry) -> float:
        """Share of the frame's width that the picture shows, by its area; so much smaller was all, on average."""
        border = border_points(half_span(geometry))
        return float(np.sqrt(_area(self.to_frame(border)) / _area(border)))

    def _newton_step(self, points: Float, at: Float) -> Float:
        here = self.to_frame(at)
        step = NEWTON_STEP_UNITS * np.eye(2)
        J = np.stack([self.to_frame(at + along) - here for along in step], axis=-1) / NEWTON_STEP_UNITS
        det = J[..., 0, 0] * J[..., 1, 1] - J[..., 0, 1] * J[..., 1, 0]
        x, y = np.moveaxis(points - here, -1, 0)
        move = np.stack([J[..., 1, 1] * x - J[..., 0, 1] * y, J[..., 0, 0] * y - J[..., 1, 0] * x], axis=-1)
        with np.errstate(divide="ignore", invalid="ignore"):
            return np.nan_to_num(move / det[..., None], posinf=0.0, neginf=0.0)

    def _pinhole_rays(self, points: Float) -> Float:
        plane = points / self.focal + self.middle
        return np.concatenate([plane, np.ones_like(plane[..., :1])], axis=-1)


def correct_lens(lens: UnitLens, geometry: FrameGeometry, share: float) -> LensCorrection:
    """The correction that keeps as much as possible of the frame, without a point from outside of it.

    Raises SolveError where the lens fills no picture of a pinhole camera.
    """
    border, span = border_points(half_span(geometry)), half_span(geometry)
    longest = LensCorrection(lens, 1.0, float(lens.focal * FOCAL_FACTORS[0]))
    # A shorter focal length shows what a larger picture of the same one would.
    larger = border * (FOCAL_FACTORS[0] / FOCAL_FACTORS)[:, None, None]
    in_frame = longest.to_frame(larger)
    inside = np.asarray((np.abs(in_frame) <= span + ROUNDING_UNITS).all(axis=2))
    # Beyond its fold a polynomial returns to the frame: the border has to move outwards from each length to the next.
    outwards = np.diff(np.sum(in_frame * border, axis=2), axis=0) > 0
    shortest = int(np.argmin(np.append((inside[1:] & outwards).all(axis=1), False)))
    if shortest == 0:
        raise SolveError("the undistorted image cannot fill the frame with this lens profile: check --lens")
    return LensCorrection(lens, share, float(lens.focal * FOCAL_FACTORS[shortest]))


def _area(polygon: Float) -> float:
    """Of a polygon (k, 2)."""
    x, y = polygon.T
    return float(abs(np.sum(x * np.roll(y, -1) - y * np.roll(x, -1))) / 2)
