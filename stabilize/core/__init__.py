"""What passes between the stages: frozen dataclasses over numpy, shapes checked at construction.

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
MESH_NODES_MAX = 64  # along either side
MATCH_PARTS = (6, 8)  # rows and columns of the parts of a frame over which matches are spread evenly
MESH_UNITS_MAX = 4.0  # twice the long side
AREA_RATIO_MIN, AREA_RATIO_MAX = 1e-3, 1e3  # of a motion between two frames, anywhere in the frame
SHIFT_UNITS_MAX = 16.0  # of a corner of the frame between two frames


def _within(fields: Float16, limit: float) -> bool:
    """Whether all values are finite, and within the limit."""
    return all(bool((np.abs(fields[part]) <= limit).all()) for part in chunks(len(fields), fields))


def _any_infinite(fields: Float16) -> bool:
    return any(bool(np.isinf(fields[part]).any()) for part in chunks(len(fields), fields))


def possible(H_next_prev: Float) -> NDArray[np.bool_]:
    """Which homographies (n, 3, 3) a camera can have made between two frames.

    No corner of the unit frame goes to infinity or far away, and the picture is neither folded nor crushed.
    """
    corners = np.array([[-1, -1, 1], [1, -1, 1], [-1, 1, 1], [1, 1, 1.0]]).T
    with np.errstate(all="ignore"):  # values that are not finite fail the comparisons
        image = H_next_prev / H_next_prev[:, 2:, 2:] @ corners
        moved = np.abs(image[:, :2] / image[:, 2:] - corners[:2]).max(axis=(1, 2))
        det = np.linalg.det(H_next_prev / H_next_prev[:, 2:, 2:])
        area_ratio = det[:, None] / image[:, 2] ** 3  # determinant of the Jacobian at each corner
    unfolded = (area_ratio > AREA_RATIO_MIN) & (area_ratio < AREA_RATIO_MAX) & (image[:, 2] > 0)
    return np.asarray(unfolded.all(axis=1) & (moved < SHIFT_UNITS_MAX))


class PairStatus(IntEnum):
    """The outcome of measuring the motion between two frames.

    `OK` and `FAINT` carry a measurement, `FAINT` a rough one. `CUT` splits the path; all others are bridged.
    """

    OK = 0
    CUT = 1
    DARK = 2
    BLURRED = 3
    TEXTURELESS = 4
    NO_CONSENSUS = 5
    FAINT = 6


class MotionModel(IntEnum):
    """The motion model that the evidence supported, from simple to general."""

    NONE = 0
    STILL = 1
    TRANSLATION = 2
    SIMILARITY = 3
    AFFINE = 4
    HOMOGRAPHY = 5


def check_mesh(mesh: Float16, name: str, count: int) -> None:
    """Raises ValueError where `mesh` is not (count, rows, cols, 2) of small finite displacements in units."""
    require(mesh.dtype == np.float16, f"{name} must hold float16, not {mesh.dtype}")
    whole = mesh.ndim == 4 and (mesh.shape[0], mesh.shape[3]) == (count, 2)
    require(whole, f"{name} must be ({count}, rows, cols, 2), not {mesh.shape}")
    fewest, most = sorted(mesh.shape[1:3])
    require(fewest >= 2 and most <= MESH_NODES_MAX, f"{name} must have 2 to {MESH_NODES_MAX} nodes each way")
    require(_within(mesh, MESH_UNITS_MAX), f"{name} must be finite, and within {MESH_UNITS_MAX:g} units")


@dataclass(frozen=True, slots=True)
class PairMotion:
    """Motion from one frame to the next in the unit frame, with its quality: next = H(prev) + mesh."""

    status: PairStatus
    """Whether it was measured, or why not."""
    model: MotionModel
    """NONE where it was not measured."""
    H_next_prev: Float
    """(3, 3)."""
    mesh: Float16
    """(rows, cols, 2) motion of the background beyond H, units, at mesh nodes of the previous frame."""
    coverage: float
    """Share of the picture's area that supports the motion."""
    residual: float
    """Median distance of the inliers, units."""

    @property
    def measured(self) -> bool:
        """Whether the motion was measured."""
        return self.status in (PairStatus.OK, PairStatus.FAINT)


def shots_of(status: UInt8) -> list[slice]:
    """Frame ranges between cuts, by the status of each pair (n-1,)."""
    cuts = np.flatnonzero(status == PairStatus.CUT) + 1
    return [slice(a, b) for a, b in pairwise([0, *cuts.tolist(), len(status) + 1])]


@dataclass(frozen=True, slots=True)
class Subject:
    """What is filmed, where it moves apart from the background for seconds: a person who holds the camera, or talks."""

    step: Float
    """(n-1, 4) its own similarities (a, b, x, y), unit frame, from each frame to the next, as `CameraPath.step`."""
    centre: Float
    """(n, 2) units; where the share is 0, it means nothing."""
    share: Float
    """(n,) of the picture that it covers, 0 where there is none; smooth in time."""
    weight: Float
    """(n-1,) trust in each step, 0 to 1."""
    cover: UInt8 | None = None
    """(n, rows - 1, cols - 1) how much of each cell of the mesh shows it, 0 to 255; None: its outline is not known."""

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
    """The motion of a whole video: n frames, n - 1 pairs.

    All geometry is in the unit frame, independent of the size at which frames were analysed.
    """

    timeline: Timeline
    geometry: FrameGeometry
    H_next_prev: Float
    """(n-1, 3, 3), prev -> next."""
    mesh: Float16
    """(n-1, rows, cols, 2) units: next = H(prev) + mesh, nodes edge to edge over the previous frame."""
    status: UInt8
    """(n-1,) PairStatus."""
    model: UInt8
    """(n-1,) MotionModel."""
    coverage: Float32
    """(n-1,) share of area in support."""
    residual: Float32
    """(n-1,) median inlier distance, units."""
    sharpness: Float32 = field(default_factory=lambda: np.zeros(0, np.float32))
    """(n,) mean gradient of each frame."""
    matches: Matches = field(default_factory=no_matches)
    """For synchronisation with a gyroscope log; of a long video only in part."""
    subject: Subject | None = None
    """None where there is none, or an old file does not say."""
    match_residual: Float16 | None = field(default=None, kw_only=True)
    """(n-1, *MATCH_PARTS, 2) units: in each part of the frame, the median of where the matches are less where H leads
    them, foreground included; NaN where a part has none. Only the result check reads it. None in old files."""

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
        require(self.subject is None or len(self.subject.share) == frames, f"subject must be of {frames} frames")
        if self.subject is not None and self.subject.cover is not None:
            check_array(self.subject.cover, "cover", np.uint8, (frames, *(nodes - 1 for nodes in self.mesh_shape)))
        if self.match_residual is not None and len(self.match_residual) != pairs:
            # A program that predates this field has cut the other arrays with `dataclasses.replace`.
            object.__setattr__(self, "match_residual", None)
        if self.match_residual is not None:
            check_array(self.match_residual, "match_residual", np.float16, (pairs, *MATCH_PARTS, 2))
            require(not _any_infinite(self.match_residual), "match_residual must not be infinite")
        self._check_values()

    def _check_values(self) -> None:
        for kind, name in ((PairStatus, "status"), (MotionModel, "model")):
            highest = max(kind)
            require(bool((getattr(self, name) <= highest).all()), f"{name} must be a {kind.__name__}, 0 to {highest}")
        contradiction = self.measured == (self.model == MotionModel.NONE)
        require(not contradiction.any(), "status and model contradict: pairs have a model where they are measured")
        for name, most in (("coverage", 1), ("residual", np.inf), ("sharpness", np.inf)):
            values = getattr(self, name)
            valid = np.isfinite(values) & (values >= 0) & (values <= most)
            require(bool(valid.all()), f"{name} must be finite, and 0 to {most}")
        wrong = np.flatnonzero(~possible(self.H_next_prev)).tolist()
        require(not wrong, f"H_next_prev of pair {wrong[:1]} is no motion that a camera can make")

    @property
    def mesh_shape(self) -> tuple[int, int]:
        """Rows and columns of mesh nodes: more along the longer side."""
        return self.mesh.shape[1], self.mesh.shape[2]

    @property
    def measured(self) -> NDArray[np.bool_]:
        """Which pairs (n-1,) carry a measurement."""
        return np.isin(self.status, (PairStatus.OK, PairStatus.FAINT))

    @property
    def unmeasured(self) -> int:
        """Number of pairs within a shot without measured motion."""
        return int(np.count_nonzero(~self.measured & (self.status != PairStatus.CUT)))

    @property
    def support(self) -> float:
        """Median share of the picture that supports the measured motion of a pair; 1 where no pair is measured."""
        return min(float(np.median(self.coverage[self.measured])), 1.0) if self.measured.any() else 1.0

    @property
    def shots(self) -> list[slice]:
        """Frame ranges between cuts."""
        return shots_of(self.status)


@dataclass(frozen=True, slots=True)
class CameraPath:
    """The camera's motion, split into steps, which the path solver may keep or remove, and wobble, which is removed."""

    timeline: Timeline
    """Of n frames."""
    geometry: FrameGeometry
    """Of each frame."""
    step: Float
    """(n-1, 4) similarities (a, b, x, y), unit frame, from each frame's *rectified* picture to the next one's:
    p_next = [[a, -b], [b, a]] p_prev + (x, y)."""
    wobble: Float16
    """(n, rows, cols, 2): where a rectified point p is found in the real frame, p + wobble(p): rolling shutter, lens
    shift, parallax, perspective. Nodes spread edge to edge."""
    shots: tuple[slice, ...]
    """Frame ranges between cuts."""
    level: Float | None = None
    """(n,) roll in radians, that of the output in the rectified frame, at which the output's horizon is level; NaN
    where gravity is not known, None: never."""
    subject: Subject | None = None
    """What is filmed before the background, if there is anything; in the rectified frames."""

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
    """Pixel coordinates of the `count` nodes of a WarpField along an output side of `length` pixels, edge to edge.

    The centre of the first pixel is 0.
    """
    return np.asarray(np.linspace(-0.5, length - 0.5, count))


@dataclass(frozen=True, slots=True)
class WarpField:
    """Backward map of one frame, at nodes that `field_nodes` places over the output; bilinear between them."""

    source_px: Float32
    """(rows, cols, 2) luma pixel coordinates (x, y) in the source."""

    def __post_init__(self) -> None:
        require(self.source_px.ndim == 3 and self.source_px.shape[2] == 2, "source_px must be (rows, cols, 2)")
        require(min(self.source_px.shape[:2]) >= 2, "a field needs at least two nodes along either side")
        require(bool(np.isfinite(self.source_px).all()), "a field must be finite")


class StablePath(Protocol):
    """A path as a renderer needs it: it gives fields, whatever solver it comes from."""

    @property
    def timeline(self) -> Timeline:
        """Times of the input frames."""

    @property
    def geometry(self) -> FrameGeometry:
        """Of those frames; the output has the same, and a margin."""

    @property
    def margin(self) -> tuple[int, int]:
        """(x, y) px by which the output is larger than the frame, at each side."""

    @property
    def width_share(self) -> Float:
        """(n,) share of the frame's width that is still shown."""

    @property
    def shots(self) -> tuple[slice, ...]:
        """Frame ranges between cuts."""

    @property
    def border(self) -> Border:
        """What the output shows beyond the frame's own edge; "crop" where it never reaches there."""

    def resized(self, geometry: FrameGeometry) -> Self:
        """The same path for the same frames in another size."""

    def field(self, source: int, time_s: float) -> WarpField:
        """Where each pixel of the output at `time_s`, seconds since the first frame, comes from in frame `source`, any
        one of the same shot. The time may lie between frames. Raises ValueError for a frame of another shot."""
