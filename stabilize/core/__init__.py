"""The data types that pass between the stages: frozen dataclasses of NumPy arrays, validated on construction.

Directions: `H_next_prev` maps points of the previous frame to points of the next. A `WarpField` maps output pixels back
to source pixels.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import IntEnum
from itertools import pairwise
from typing import Protocol, Self

import numpy as np
from numpy.typing import NDArray

from stabilize.core.checks import check_array, check_shots, require
from stabilize.core.geometry import FrameGeometry as FrameGeometry
from stabilize.core.matches import Matches, no_matches
from stabilize.core.timeline import Timeline as Timeline
from stabilize.runtime.spool import chunks
from stabilize.settings import Border

Float = NDArray[np.float64]
Float32 = NDArray[np.float32]
Float16 = NDArray[np.float16]  # fields of small displacements, one per frame: 11 bits are enough for them
Int = NDArray[np.int64]
UInt8 = NDArray[np.uint8]
MESH_NODES_MAX = 65  # along either side
MATCH_PARTS = (6, 8)  # rows and columns of the parts of a frame over which matches are spread evenly
PAIR_FRACTIONS = ("texture", "overlay", "error", "duplicate", "transition")  # optional in `Motion`; 0 to 1
MESH_UNITS_MAX = 4.0  # twice the long side
AREA_RATIO_MIN, AREA_RATIO_MAX = 1e-3, 1e3  # of a motion between two frames, anywhere in the frame
SHIFT_UNITS_MAX = 16.0  # of a corner of the frame between two frames


def _within(fields: Float16, limit: float) -> bool:
    """Whether all values are finite, and within the limit."""
    return all(bool((np.abs(fields[part]) <= limit).all()) for part in chunks(len(fields), fields))


def _any_infinite(fields: Float16) -> bool:
    return any(bool(np.isinf(fields[part]).any()) for part in chunks(len(fields), fields))


def possible(H_next_prev: Float) -> NDArray[np.bool_]:
    """Return which homographies (n, 3, 3) are plausible camera motions between two frames.

    No corner of the unit frame may move to infinity or far away, and the frame may neither fold nor collapse.
    """
    if np.abs(H_next_prev - np.eye(3)).max(initial=0) < 0.1:  # motions near the identity need no further test
        return np.ones(len(H_next_prev), bool)
    corners = np.array([[-1, -1, 1], [1, -1, 1], [-1, 1, 1], [1, 1, 1.0]]).T
    with np.errstate(all="ignore"):  # values that are not finite fail the comparisons
        image = H_next_prev / H_next_prev[:, 2:, 2:] @ corners
        moved = np.abs(image[:, :2] / image[:, 2:] - corners[:2]).max(axis=(1, 2))
        det = np.linalg.det(H_next_prev / H_next_prev[:, 2:, 2:])
        area_ratio = det[:, None] / image[:, 2] ** 3  # determinant of the Jacobian at each corner
    unfolded = (area_ratio > AREA_RATIO_MIN) & (area_ratio < AREA_RATIO_MAX) & (image[:, 2] > 0)
    return np.asarray(unfolded.all(axis=1) & (moved < SHIFT_UNITS_MAX))


class PairStatus(IntEnum):
    """The outcome of estimating the motion between two frames.

    `OK` and `FAINT` have an estimate; that of `FAINT` is rough. `CUT` starts a new shot. The other values give the
    reason why there is no estimate, and the path is interpolated across such pairs.
    """

    OK = 0
    CUT = 1
    DARK = 2
    BLURRED = 3
    TEXTURELESS = 4
    NO_CONSENSUS = 5
    FAINT = 6


class MotionModel(IntEnum):
    """The motion model that was fitted to a frame pair, from simplest to most general."""

    NONE = 0
    STILL = 1
    TRANSLATION = 2
    SIMILARITY = 3
    AFFINE = 4
    HOMOGRAPHY = 5


def check_mesh(mesh: Float16, name: str, count: int) -> None:
    """Raise ValueError unless `mesh` is (count, rows, cols, 2) and holds small finite displacements in units."""
    require(mesh.dtype == np.float16, f"{name} must hold float16, not {mesh.dtype}")
    whole = mesh.ndim == 4 and (mesh.shape[0], mesh.shape[3]) == (count, 2)
    require(whole, f"{name} must be ({count}, rows, cols, 2), not {mesh.shape}")
    fewest, most = sorted(mesh.shape[1:3])
    require(fewest >= 2 and most <= MESH_NODES_MAX, f"{name} must have 2 to {MESH_NODES_MAX} nodes per side")
    require(_within(mesh, MESH_UNITS_MAX), f"{name} must be finite, and within {MESH_UNITS_MAX:g} units")


@dataclass(frozen=True, slots=True)
class PairMotion:
    """Motion from one frame to the next in the unit frame, with its quality: next = H(prev) + mesh."""

    status: PairStatus
    """Whether the motion was measured, or why not."""
    model: MotionModel
    """NONE if the motion was not measured."""
    H_next_prev: Float
    """(3, 3)."""
    mesh: Float16
    """(rows, cols, 2) motion of the background beyond H, units, at mesh nodes of the previous frame."""
    coverage: float
    """Fraction of the frame's area that supports the motion."""
    residual: float
    """Typical distance of the inliers, units."""
    error: float = 0.0
    """Standard error of the motion, units; 0 if it is unknown or there is no motion."""

    @property
    def measured(self) -> bool:
        """Whether the motion was measured."""
        return self.status in (PairStatus.OK, PairStatus.FAINT)


def shots_of(status: UInt8) -> list[slice]:
    """Return the frame ranges between cuts, from the status of each pair (n-1,)."""
    cuts = np.flatnonzero(status == PairStatus.CUT) + 1
    return [slice(a, b) for a, b in pairwise([0, *cuts.tolist(), len(status) + 1])]


@dataclass(frozen=True, slots=True)
class Subject:
    """A foreground subject that moves independently of the background for seconds, such as a person in a selfie."""

    step: Float
    """(n-1, 4) similarities (a, b, x, y) of the subject between frames, like `CameraPath.step`."""
    centre: Float
    """(n, 2) position in the unit frame; undefined where `share` is 0."""
    share: Float
    """(n,) fraction of the frame that it covers, smoothed over time; 0 where it is absent."""
    weight: Float
    """(n-1,) confidence in each step, from 0 to 1."""
    cover: UInt8 | None = None
    """(n, rows - 1, cols - 1) its coverage of each mesh cell, from 0 to 255; None if its outline is unknown."""

    def __post_init__(self) -> None:
        frames = len(self.share)
        pairs = max(frames - 1, 0)
        for name, shape in (("step", (pairs, 4)), ("centre", (frames, 2)), ("share", (frames,)), ("weight", (pairs,))):
            check_array(getattr(self, name), name, np.float64, shape)
            require(bool(np.isfinite(getattr(self, name)).all()), f"{name} must be finite")
        for name in ("share", "weight"):
            require(bool(((getattr(self, name) >= 0) & (getattr(self, name) <= 1)).all()), f"{name} must be 0 to 1")
        require(bool(np.hypot(self.step[:, 0], self.step[:, 1]).all()), "a step must have a scale above 0")


@dataclass(frozen=True, slots=True)
class Motion:
    """The estimated motion of a video with n frames and n - 1 frame pairs.

    Coordinates are in the unit frame (see `FrameGeometry`), so they do not depend on the resolution. A point `p` of one
    frame appears at `H_next_prev(p) + mesh(p)` in the next.
    """

    timeline: Timeline
    """Timestamps of the n frames."""
    geometry: FrameGeometry
    """Size, pixel aspect ratio, display rotation and black bars of the frames."""
    H_next_prev: Float
    """(n-1, 3, 3) homographies that map points of each frame to the next."""
    mesh: Float16
    """(n-1, rows, cols, 2) local motion in addition to the homography, on a grid spanning the earlier frame."""
    status: UInt8
    """(n-1,) `PairStatus` of each pair."""
    model: UInt8
    """(n-1,) `MotionModel` of each pair."""
    coverage: Float32
    """(n-1,) fraction of the frame's area whose features agree with the estimate."""
    residual: Float32
    """(n-1,) typical reprojection error of the inliers, in the unit frame."""
    sharpness: Float32 = field(default_factory=lambda: np.zeros(0, np.float32))
    """(n,) mean image gradient of each frame."""
    matches: Matches = field(default_factory=no_matches)
    """Point matches for synchronisation with a gyro log; a long video keeps only some of them."""
    subject: Subject | None = None
    """The foreground subject; None if there is none, or if an old file does not record one."""
    match_residual: Float16 | None = field(default=None, kw_only=True)
    """(n-1, 6, 8, 2) median offset of the matches from the homography in each cell of the frame.

    It includes the foreground and is NaN for cells without matches. Only the check of the solved path reads it. None in
    old files.
    """
    texture: Float32 | None = field(default=None, kw_only=True)
    """(n-1,) fraction of the visible scene that has clear corners, in the later frame. None in old files."""
    overlay: Float32 | None = field(default=None, kw_only=True)
    """(n-1,) fraction of the frame that detected overlays cover. None in old files."""
    error: Float32 | None = field(default=None, kw_only=True)
    """(n-1,) standard error of each measured motion, in the unit frame. None in old files."""
    duplicate: Float32 | None = field(default=None, kw_only=True)
    """(n-1,) 1 where the later frame repeats the earlier one, else 0. None in old files."""
    transition: Float32 | None = field(default=None, kw_only=True)
    """(n-1,) 1 for a cut that is the middle of a dissolve or a wipe, else 0. None in old files."""
    focus: Float | None = field(default=None, kw_only=True)
    """(n, 4) centre and half size of what a reframed window follows where there is no subject; NaN if nothing.

    The solve stage searches the video for it when it is needed, so it is None after an analysis, and is not saved.
    """

    def __post_init__(self) -> None:
        frames = len(self.timeline)
        require(frames > 0, "a motion needs at least one frame")
        pairs = frames - 1
        check_array(self.H_next_prev, "H_next_prev", np.float64, (pairs, 3, 3))
        check_mesh(self.mesh, "mesh", pairs)
        for name in ("status", "model"):
            check_array(getattr(self, name), name, np.uint8, (pairs,))
        for name in ("coverage", "residual"):
            check_array(getattr(self, name), name, np.float32, (pairs,))
        check_array(self.sharpness, "sharpness", np.float32, (frames if len(self.sharpness) else 0,))
        require(not len(self.matches) or int(self.matches.pair[-1]) < pairs, f"matches must lie in {pairs} pairs")
        require(self.subject is None or len(self.subject.share) == frames, f"subject must have {frames} frames")
        if self.subject is not None and self.subject.cover is not None:
            check_array(self.subject.cover, "cover", np.uint8, (frames, *(nodes - 1 for nodes in self.mesh_shape)))
        for name in ("match_residual", *PAIR_FRACTIONS):
            if getattr(self, name) is not None and len(getattr(self, name)) != pairs:
                # A program that predates this field has cut the other arrays with `dataclasses.replace`.
                object.__setattr__(self, name, None)
        require(self.focus is None or self.focus.shape == (frames, 4), f"focus must be ({frames}, 4)")
        for name in PAIR_FRACTIONS:
            if (values := getattr(self, name)) is not None:
                check_array(values, name, np.float32, (pairs,))
                require(bool(((values >= 0) & (values <= 1)).all()), f"{name} must be 0 to 1")
        if self.match_residual is not None:
            check_array(self.match_residual, "match_residual", np.float16, (pairs, *MATCH_PARTS, 2))
            require(not _any_infinite(self.match_residual), "match_residual must not be infinite")
        self._check_values()

    def _check_values(self) -> None:
        for kind, name in ((PairStatus, "status"), (MotionModel, "model")):
            highest = max(kind)
            require(bool((getattr(self, name) <= highest).all()), f"{name} must be a {kind.__name__}, 0 to {highest}")
        contradiction = self.measured == (self.model == MotionModel.NONE)
        require(
            not contradiction.any(),
            "status and model contradict each other: a pair must have a model if and only if it was measured",
        )
        for name, most in (("coverage", 1), ("residual", np.inf), ("sharpness", np.inf)):
            values = getattr(self, name)
            valid = np.isfinite(values) & (values >= 0) & (values <= most)
            require(bool(valid.all()), f"{name} must be finite, and 0 to {most}")
        wrong = np.flatnonzero(~possible(self.H_next_prev)).tolist()
        require(not wrong, f"H_next_prev of pair {wrong[:1]} is not a plausible camera motion")

    @property
    def mesh_shape(self) -> tuple[int, int]:
        """Rows and columns of mesh nodes."""
        return self.mesh.shape[1], self.mesh.shape[2]

    @property
    def measured(self) -> NDArray[np.bool_]:
        """(n-1,) whether each pair has a motion estimate."""
        return np.isin(self.status, (PairStatus.OK, PairStatus.FAINT))

    @property
    def unmeasured(self) -> int:
        """Number of pairs without a motion estimate, excluding cuts."""
        return int(np.count_nonzero(~self.measured & (self.status != PairStatus.CUT)))

    @property
    def support(self) -> float:
        """Median `coverage` of the pairs with an estimate; 1 if there are none."""
        return min(float(np.median(self.coverage[self.measured])), 1.0) if self.measured.any() else 1.0

    @property
    def shots(self) -> list[slice]:
        """Frame ranges between cuts."""
        return shots_of(self.status)


@dataclass(frozen=True, slots=True)
class CameraPath:
    """The motion of the input camera over n frames, as passed to a path solver.

    It is split into `step`, the global motion that the solver smooths, and `wobble`, the local distortion that is
    always removed. A *rectified* frame is one without wobble.
    """

    timeline: Timeline
    """Timestamps of the n frames."""
    geometry: FrameGeometry
    """Geometry of the frames."""
    step: Float
    """(n-1, 4) similarities (a, b, x, y) from each rectified frame to the next, in the unit frame.

    `p_next = [[a, -b], [b, a]] p_prev + (x, y)`.
    """
    wobble: Float16
    """(n, rows, cols, 2) displacement by rolling shutter, lens shift, parallax and perspective.

    The rectified point `p` lies at `p + wobble(p)` in the input frame. The grid spans the frame from edge to edge.
    """
    shots: tuple[slice, ...]
    """Frame ranges between cuts."""
    level: Float | None = None
    """(n,) roll of the output in the rectified frame that levels the horizon, in radians. NaN where gravity is
    unknown, and None if it is unknown throughout."""
    subject: Subject | None = None
    """The foreground subject in the rectified frames, if there is one."""
    focus: Float | None = field(default=None, kw_only=True)
    """As in `Motion`. It places a reframed window, and has no other influence on the path."""

    def __post_init__(self) -> None:
        frames = len(self.timeline)
        pairs = max(frames - 1, 0)
        check_array(self.step, "step", np.float64, (pairs, 4))
        check_mesh(self.wobble, "wobble", frames)
        require(bool(np.isfinite(self.step).all()), "step must be finite")
        require(bool(np.hypot(self.step[:, 0], self.step[:, 1]).all()), "a step must have a scale above 0")
        require(self.level is None or self.level.shape == (frames,), f"level must be ({frames},)")
        check_shots(self.shots, frames)


def field_nodes(count: int, length: int) -> Float:
    """Return the pixel coordinates of `count` WarpField nodes that span `length` output pixels from edge to edge.

    The centre of the first pixel is 0.
    """
    return np.asarray(np.linspace(-0.5, length - 0.5, count))


@dataclass(frozen=True, slots=True)
class WarpField:
    """The backward map of one frame, from output pixels to source pixels.

    It is sampled on a regular grid that spans the output from edge to edge, and interpolated bilinearly.
    """

    source_px: Float32
    """(rows, cols, 2) luma pixel coordinates (x, y) in the source."""

    def __post_init__(self) -> None:
        require(self.source_px.ndim == 3 and self.source_px.shape[2] == 2, "source_px must be (rows, cols, 2)")
        require(min(self.source_px.shape[:2]) >= 2, "a field needs at least two nodes along either side")
        require(bool(np.isfinite(self.source_px).all()), "a field must be finite")


class StablePath(Protocol):
    """The interface between solvers and the renderer: a path that supplies a warp field for each output frame."""

    @property
    def timeline(self) -> Timeline:
        """Timestamps of the input frames."""

    @property
    def geometry(self) -> FrameGeometry:
        """Geometry of the input frames; the output has the same, plus `margin`."""

    @property
    def margin(self) -> tuple[int, int]:
        """Pixels (x, y) by which the output extends beyond the frame on each side."""

    @property
    def width_share(self) -> Float:
        """(n,) retained fraction of the frame's width."""

    @property
    def shots(self) -> tuple[slice, ...]:
        """Frame ranges between cuts."""

    @property
    def border(self) -> Border:
        """How areas outside the source frame are filled. With "crop", the output never extends there."""

    def resized(self, geometry: FrameGeometry) -> Self:
        """Return the same path for a scaled version of the video.

        Args:
            geometry: Geometry of the scaled frames.
        """

    def field(self, source: int, time_s: float) -> WarpField:
        """Return the backward map from the output at a given time to an input frame.

        In a video with black bars, both ends of the map are the active area, and the first call gives an
        `ActiveAreaWarning`. `stabilize.whole_frame_field` returns the map between whole frames.

        Args:
            source: Index of the input frame.
            time_s: Output time in seconds since the first frame. It may lie between frames.

        Raises:
            ValueError: The frame and the time belong to different shots.
        """
