"""A camera's rotation over time and its lens, from a gyro log or from the image motion.

Camera axes are x right, y down, z forward, and `R_a_b` maps vectors from axes b to axes a. A rolling shutter exposes
each scan line at another time, so every line has its own rotation, which is stored relative to the middle line's.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Protocol

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16, check_mesh
from stabilize.core.checks import check_array
from stabilize.core.gyro_sync import GyroSync
from stabilize.geometry.grid import sample
from stabilize.notes.note import Note
from stabilize.runtime import spool

if TYPE_CHECKING:
    from scipy.spatial.transform import Rotation

BANDS = 17  # number of evenly spaced scan lines at which the rotation is stored; it is interpolated linearly in between
MIDDLE_BAND = BANDS // 2
SHUTTER_ITERATIONS = 3  # fixed-point iterations that find the scan line on which a ray is imaged
ROTVEC_RAD_MAX = 4.0  # largest valid component of a rotation vector: pi, with room for rounding
LENS_SHIFT_UNITS_MAX = 1.0  # largest valid image shift by optical stabilisation (OIS)
IN_USE_WEIGHT = 0.5  # weight in a frame above which the log counts as used there
# The fields of `CameraRotation` that have a row for each frame.
FRAME_ARRAYS = ("orientation", "line_turn", "line_shift", "known", "wobble", "agreement", "capture_s")


class UnitLens(Protocol):
    """A lens model that maps between rays and points of the unit frame, before any display rotation."""

    @property
    def focal(self) -> float:
        """Focal length at the centre of the image, in units."""

    def rays(self, points: Float) -> Float:
        """Return the rays (..., 3) of length 1 through points (..., 2); NaN where the model is undefined."""

    def points(self, rays: Float) -> Float:
        """Project rays (..., 3) to points (..., 2); NaN where the model is undefined."""

    def facts(self) -> Mapping[str, Any]:
        """Return the model's name and parameters as JSON values."""


@dataclass(frozen=True, slots=True)
class HorizonError:
    """The uncertainty of the horizon's tilt in n frames, as estimated from gravity. This is data, not an exception."""

    roll_rad: Float
    """(n,) the part of the tilt that may come from a wrong direction of gravity. Levelling does not remove it."""
    std_rad: Float
    """(n,) standard error of the tilt."""

    def part(self, frames: slice | NDArray[np.intp]) -> HorizonError:
        """Return the uncertainty for a range or a selection of frames."""
        return HorizonError(self.roll_rad[frames], self.std_rad[frames])


@dataclass(frozen=True, slots=True)
class StatedLens:
    """The lens of a profile or of a focal length in the settings."""

    lens: UnitLens | None = None
    """None if the settings state none, or if no profile of their folder fits the video."""
    notes: tuple[Note, ...] = ()
    """Which profile was chosen, if a folder was searched or the profile had to be changed."""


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
    sync: GyroSync | None = None
    """How the log was synchronised with the analysed video, for the report; None without a log."""
    has_accelerometer: bool = False
    """Whether the log has an accelerometer. If `gravity` is false nevertheless, its axes are not the gyroscope's."""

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
        return np.asarray(self.weight > IN_USE_WEIGHT)

    def project(self, frames: slice, rays: Float) -> Float:
        """Project rays to the input frames, with rolling shutter, optical stabilisation and wobble.

        Args:
            frames: A range of n frames.
            rays: (n, k, 3) directions in the camera's axes at the time of each frame's middle line.

        Returns:
            (n, k, 2) points in the unit frame; NaN where the lens model is undefined.
        """
        points = self._project_rolling_shutter(self.line_turn[frames], self.line_shift[frames], rays)
        if self.wobble is not None:
            points = points + sample(self.wobble[frames], np.nan_to_num(points), self.half_extent)
        return points

    def next_points(self, pairs: slice, points: Float) -> Float:
        """Predict where infinitely distant points move from each frame to the next, for a global shutter.

        The change of the lens shift is simply added. This approximation is accurate to about 0.02 px.

        Args:
            pairs: A range of m frame pairs.
            points: (k, 2) positions in the earlier frame of each pair, in the unit frame.

        Returns:
            (m, k, 2) positions in the later frames; NaN where the lens model is undefined.
        """
        frames = slice(pairs.start, pairs.stop + 1)
        orientation = self.orientation[frames, None]
        # The rows are the earlier camera's axes in the later one's. For one pair, SciPy would take far longer.
        axes = rotate_rays(-orientation[1:], rotate_rays(orientation[:-1], np.eye(3)))
        shift = np.diff(self.line_shift[frames, MIDDLE_BAND], axis=0)[:, None]
        return self.lens.points(self.lens.rays(points) @ axes) + shift

    def filmed_points(self, frames: slice, points: Float) -> Float:
        """Apply the distortion of the rolling shutter to points.

        Args:
            frames: A range of m frames.
            points: (k, 2) positions in the unit frame, as a global shutter would show them at the middle line's time.

        Returns:
            (m, k, 2) positions in the input frames; NaN where the lens model is undefined.
        """
        shift = self.line_shift[frames]
        rays = np.broadcast_to(self.lens.rays(points), (len(shift), len(points), 3))
        return self._project_rolling_shutter(self.line_turn[frames], shift - shift[:, MIDDLE_BAND, None], rays)

    def part(self, frames: slice) -> CameraRotation:
        """Return the rotation for a range of frames."""
        error = None if self.horizon_error is None else self.horizon_error.part(frames)
        arrays = {name: getattr(self, name)[frames] for name in FRAME_ARRAYS if getattr(self, name) is not None}
        return replace(self, horizon_error=error, **arrays)

    def _project_rolling_shutter(self, line_rotvec: Float, line_shift: Float, rays: Float) -> Float:
        """Project rays (n, k, 3) to points (n, k, 2), each with the rotation and lens shift of its own scan line.

        The line depends on the projected point, so both are found by fixed-point iteration.
        """
        points = self.lens.points(rays)
        if not (line_rotvec.any() or line_shift.any()):
            return points
        for _ in range(SHUTTER_ITERATIONS):
            rotvec, shift = interpolate_lines(self, line_rotvec, line_shift, points)
            points = self.lens.points(rotate_rays(rotvec, rays)) + shift
        return points


def interpolate_lines(
    camera: CameraRotation, line_rotvec: Float, line_shift: Float, points: Float
) -> tuple[Float, Float]:
    """Interpolate the rotation vectors (n, k, 3) and lens shifts (n, k, 2) at the lines of points (n, k, 2)."""
    axis, last = (0 if camera.by_columns else 1), BANDS - 1
    # `line` is each point's position along the readout as a fractional band index, and `band` the band before it.
    line = np.nan_to_num((points[..., axis] / camera.half_extent[axis] + 1) / 2 * last).clip(0, last)
    band = np.minimum(line.astype(np.intp), last - 1)
    # Three rows of rotation and two of shift, with a column per frame and band. NumPy is slow on a short last axis.
    bands = np.concatenate([line_rotvec, line_shift], axis=2).reshape(-1, 5).T
    index = band + BANDS * np.arange(len(line_rotvec))[:, None]
    values = np.moveaxis(bands.take(index, 1) + (line - band) * np.diff(bands).take(index, 1), 0, -1)
    return values[..., :3], values[..., 3:]


def pair_rotations(orientation: Float) -> Rotation:
    """Return the n-1 rotations `R_next_prev` between the frames, from the rotation vectors (n, 3) of `R_world_cam`."""
    from scipy.spatial.transform import Rotation  # imported on demand, to save memory

    R_world_cam = Rotation.from_rotvec(orientation)
    return R_world_cam[1:].inv() * R_world_cam[:-1]


def nearest_rotations(matrices: Float) -> Float:
    """Return the rotation matrices (n, 3, 3) nearest to arbitrary matrices, by singular value decomposition."""
    u, _, vt = np.linalg.svd(matrices)
    u[..., 2] *= np.sign(np.linalg.det(u @ vt))[:, None]
    return np.asarray(u @ vt)


def rotate_rays(rotvec: Float, rays: Float) -> Float:
    """Rotate rays (..., 3) by rotation vectors (..., 3), with the half-angle form of Rodrigues' formula."""
    x, y, z = rotvec[..., 0], rotvec[..., 1], rotvec[..., 2]
    half_angle = np.maximum(np.sqrt(x * x + y * y + z * z) / 2, 1e-30)
    scale, cosine = np.sin(half_angle) / half_angle, np.cos(half_angle)
    axis, ray = (scale * x, scale * y, scale * z), (rays[..., 0], rays[..., 1], rays[..., 2])  # |axis| = 2 sin(half)
    once = _cross(axis, ray)
    turned = cosine * once + _cross(axis, once) / 2
    return np.asarray(turned.transpose(*range(1, turned.ndim), 0) + rays)


def _cross(a: Sequence[Float], b: Sequence[Float] | Float) -> Float:
    """Return the cross products (3, ...) of vectors that are given as their three components."""
    return np.array([a[1] * b[2] - a[2] * b[1], a[2] * b[0] - a[0] * b[2], a[0] * b[1] - a[1] * b[0]])
