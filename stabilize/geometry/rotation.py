"""The rotation of a camera and its lens: what a gyroscope log or the picture gives, and a path of rotations needs.

Camera axes: x right, y down, z forward. With a rolling shutter, every line of a frame has its own rotation.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, Protocol

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16, check_mesh
from stabilize.core.checks import check_array
from stabilize.geometry.grid import sample
from stabilize.runtime import spool

BANDS = 17  # times within the readout at which the rotation is stored; linear in between
MIDDLE_BAND = BANDS // 2
SHUTTER_ITERATIONS = 3  # of a point and the line that exposes it, each computed from the other
ROTVEC_RAD_MAX = 4.0  # half a turn, and room for rounding
LENS_SHIFT_UNITS_MAX = 1.0  # of optical stabilisation


class UnitLens(Protocol):
    """A lens in the unit frame of the stored picture."""

    @property
    def focal(self) -> float:
        """Focal length in units, in the middle of the picture."""

    def rays(self, points: Float) -> Float:
        """Unit rays (..., 3) of points (..., 2); NaN where a point has none."""

    def points(self, rays: Float) -> Float:
        """Points (..., 2) of rays (..., 3); NaN for rays outside the lens."""

    def facts(self) -> Mapping[str, Any]:
        """Model and parameters, as JSON values."""


@dataclass(frozen=True, slots=True)
class HorizonError:
    """How far the tilt that gravity shows in n frames can be trusted."""

    roll_rad: Float
    """(n,) the part of the tilt that may be an error of the vertical. It is not levelled."""
    std_rad: Float
    """(n,) standard error of the tilt."""

    def part(self, frames: slice) -> HorizonError:
        """The same of some frames alone."""
        return HorizonError(self.roll_rad[frames], self.std_rad[frames])


@dataclass(frozen=True, slots=True)
class CameraRotation:
    """The rotation of a camera over n frames, including its rotation during each readout, and its lens."""

    orientation: Float
    """(n, 3) rotation vectors of `R_world_cam` at the time of the middle line, in radians."""
    line_turn: Float
    """(n, 17, 3) rotation vectors of `R_line_middle` at evenly spaced lines from first to last, in radians."""
    line_shift: Float
    """(n, 17, 2) image shift by optical stabilisation (OIS) at the same lines, in the unit frame."""
    by_columns: bool
    """Whether the rolling shutter reads out columns instead of rows."""
    known: NDArray[np.bool_]
    """(n,) whether the log covers each frame; all true if the rotation was estimated without a log."""
    gravity: bool
    """Whether the world's z axis points up."""
    half_extent: tuple[float, float]
    """Half the width and height of the frame, in the unit frame."""
    lens: UnitLens
    """The lens model, in the unit frame."""
    wobble: Float16 | None = None
    """(n, rows, cols, 2) displacement that rotation and lens do not explain, in the unit frame, or None."""
    notes: tuple[str, ...] = ()
    """Messages for the user on how the rotation and the lens were estimated."""
    horizon_error: HorizonError | None = None
    """Uncertainty of the vertical; None if it is exact or entirely unknown."""
    agreement: Float | None = None
    """(n,) how well the visual motion confirms the log, from 0 to 1; None if they were not compared."""
    capture_s: Float | None = None
    """(n,) capture time of each frame in seconds, equal for duplicate frames; None if evenly spaced."""

    def __post_init__(self) -> None:
        frames = len(self.orientation)
        check_array(self.orientation, "orientation", np.float64, (frames, 3))
        check_array(self.line_turn, "line_turn", np.float64, (frames, BANDS, 3))
        check_array(self.line_shift, "line_shift", np.float64, (frames, BANDS, 2))
        check_array(self.known, "known", np.bool_, (frames,))
        if self.agreement is not None:
            check_array(self.agreement, "agreement", np.float64, (frames,))
        if self.wobble is not None:
            check_mesh(self.wobble, "wobble", frames)
        for name, limit in (
            ("orientation", ROTVEC_RAD_MAX),
            ("line_turn", ROTVEC_RAD_MAX),
            ("line_shift", LENS_SHIFT_UNITS_MAX),
        ):
            values = getattr(self, name)
            if not all((np.abs(values[part]) <= limit).all() for part in spool.chunks(frames, values)):
                raise ValueError(f"{name} must be finite, and within {limit:g}")

    @property
    def weight(self) -> Float:
        """(n,) weight with which each frame's rotation is used, from 0 to 1."""
        return self.known * (np.ones(len(self.known)) if self.agreement is None else self.agreement)

    @property
    def in_use(self) -> NDArray[np.bool_]:
        """(n,) whether each frame's weight is above 0.5."""
        return np.asarray(self.weight > 0.5)

    def project(self, frames: slice, rays: Float) -> Float:
        """Points (n, k, 2), units, of rays (n, k, 3) in the camera's axes at the middle line of some frames.

        A point is exposed at the time of its line, and which line that is depends on the point: both are found by
        iteration. NaN for rays outside the lens.
        """
        points = self._exposed(self.line_turn[frames], self.line_shift[frames], rays)
        if self.wobble is not None:
            points = points + sample(self.wobble[frames], np.nan_to_num(points), self.half_extent)
        return points

    def next_points(self, pairs: slice, points: Float) -> Float:
        """Where the points (k, 2) of some frames are in the next ones (m, k, 2), if middle lines exposed all of them.

        That holds for points at infinity. The lens shift is added as if each point still belonged to the same ray: the
        error, the shift times the change of the field over it, is one or two hundredths of a pixel. NaN for points
        without a ray, and beyond the lens.
        """
        from scipy.spatial.transform import Rotation  # loaded on demand: it takes memory

        frames = slice(pairs.start, pairs.stop + 1)
        R_world_cam = Rotation.from_rotvec(self.orientation[frames])
        R_next_prev = (R_world_cam[1:].inv() * R_world_cam[:-1]).as_matrix()
        shift = np.diff(self.line_shift[frames, MIDDLE_BAND], axis=0)[:, None]
        return self.lens.points(self.lens.rays(points) @ R_next_prev.transpose(0, 2, 1)) + shift

    def filmed_points(self, frames: slice, points: Float) -> Float:
        """Where the rolling shutter shows (m, k, 2) what the middle lines would show at points (k, 2) of some frames.

        NaN for points without a ray, and beyond the lens.
        """
        shift = self.line_shift[frames]
        rays = np.broadcast_to(self.lens.rays(points), (len(shift), len(points), 3))
        return self._exposed(self.line_turn[frames], shift - shift[:, MIDDLE_BAND, None], rays)

    def part(self, frames: slice) -> CameraRotation:
        """The rotation in some frames alone."""
        names = ("orientation", "line_turn", "line_shift", "known", "wobble", "agreement", "capture_s")
        error = None if self.horizon_error is None else self.horizon_error.part(frames)
        arrays = {name: getattr(self, name)[frames] for name in names if getattr(self, name) is not None}
        return replace(self, horizon_error=error, **arrays)

    def _exposed(self, turn: Float, shift: Float, rays: Float) -> Float:
        """Points (n, k, 2) of rays (n, k, 3), each turned and shifted as at the line that exposes it."""
        points = self.lens.points(rays)
        if not (turn.any() or shift.any()):
            return points
        for _ in range(SHUTTER_ITERATIONS):
            rotvec, shifted = self._at_lines(turn, shift, points)
            points = self.lens.points(rotate_rays(rotvec, rays)) + shifted
        return points

    def _at_lines(self, turn: Float, shift: Float, points: Float) -> tuple[Float, Float]:
        """Rotation vectors (n, k, 3) and shifts (n, k, 2) of the lines that expose points (n, k, 2)."""
        axis, last = (0 if self.by_columns else 1), BANDS - 1
        line = np.nan_to_num((points[..., axis] / self.half_extent[axis] + 1) / 2 * last).clip(0, last)
        left = np.minimum(line.astype(np.intp), last - 1)
        bands = np.concatenate([turn, shift], axis=2).reshape(-1, 5).T  # numpy is slow along a short last axis
        at = left + BANDS * np.arange(len(turn))[:, None]
        both = np.moveaxis(bands.take(at, 1) + (line - left) * np.diff(bands).take(at, 1), 0, -1)
        return both[..., :3], both[..., 3:]


def nearest_rotations(matrices: Float) -> Float:
    """The rotations (n, 3, 3) nearest to matrices (n, 3, 3), by singular values."""
    u, _, vt = np.linalg.svd(matrices)
    u[..., 2] *= np.sign(np.linalg.det(u @ vt))[:, None]
    return np.asarray(u @ vt)


def rotate_rays(rotvec: Float, rays: Float) -> Float:
    """Rays (..., 3) rotated by rotation vectors (..., 3), with Rodrigues' formula."""
    turn, ray = (np.moveaxis(one, -1, 0) for one in np.broadcast_arrays(rotvec, rays))
    half = np.maximum(np.sqrt(turn[0] ** 2 + turn[1] ** 2 + turn[2] ** 2) / 2, 1e-30)
    axis = turn * (np.sin(half) / half)  # of length 2 sin(half)
    once = _cross(axis, ray)
    return np.moveaxis(np.cos(half) * once + _cross(axis, once) / 2 + ray, 0, -1)


def _cross(a: Float, b: Float) -> Float:
    """Of vectors (3, ...)."""
    return np.array([a[1] * b[2] - a[2] * b[1], a[2] * b[0] - a[0] * b[2], a[0] * b[1] - a[1] * b[0]])
