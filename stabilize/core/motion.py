"""The result of motion estimation: a homography, a mesh and measures of quality for each pair of neighbouring frames.

Coordinates are in the unit frame: the origin is the centre of the frame, and one unit is half its long side.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import IntEnum
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from stabilize.core.arrays import Float, Float16, Float32, UInt8, check_mesh
from stabilize.core.checks import check_array, require, require_all
from stabilize.core.geometry import FrameGeometry
from stabilize.core.matches import Matches, no_matches
from stabilize.core.subject import Subject
from stabilize.core.timeline import Timeline
from stabilize.runtime.spool import chunks

MATCH_PARTS = (6, 8)  # rows and columns of the cells of a frame over which point matches are spread evenly
# The optional fields of `Motion` that hold one value from 0 to 1 for each pair.
PAIR_FRACTIONS = ("texture", "overlay", "error", "duplicate", "transition", "ambiguity", "rattle", "contrast")
EDGE_SEGMENTS = 48  # equal parts of the frame's outline, 12 on each side, clockwise from the top left corner
EDGE_LAG_S = 0.14  # longest time between the two frames that `Motion.edge_change` compares, unless they are neighbours
EDGE_UNKNOWN = 255  # the `Motion.edge_change` of what could not be compared
AREA_RATIO_MIN, AREA_RATIO_MAX = 1e-3, 1e3  # limits of the factor by which a plausible motion scales any small area
SHIFT_UNITS_MAX = 16.0  # largest distance by which a plausible motion moves a corner of the frame
_IDENTITY = np.eye(3)


def is_plausible_motion(H_next_prev: Float) -> NDArray[np.bool_]:
    """Return which homographies (n, 3, 3) are plausible camera motions between two frames.

    No corner of the unit frame may move to infinity or far away, and the frame may neither fold nor collapse.
    """
    if np.abs(H_next_prev - _IDENTITY).max(initial=0) < 0.1:  # motions near the identity need no further test
        return np.ones(len(H_next_prev), bool)
    corners = np.array([[-1, -1, 1], [1, -1, 1], [-1, 1, 1], [1, 1, 1.0]]).T
    with np.errstate(all="ignore"):  # values that are not finite fail the comparisons
        normalised = H_next_prev / H_next_prev[:, 2:, 2:]
        mapped_corners = normalised @ corners
        largest_shift = np.abs(mapped_corners[:, :2] / mapped_corners[:, 2:] - corners[:2]).max(axis=(1, 2))
        determinant = np.linalg.det(normalised)
        area_ratio = determinant[:, None] / mapped_corners[:, 2] ** 3  # Jacobian determinant at each corner
    unfolded = (area_ratio > AREA_RATIO_MIN) & (area_ratio < AREA_RATIO_MAX) & (mapped_corners[:, 2] > 0)
    return np.asarray(unfolded.all(axis=1) & (largest_shift < SHIFT_UNITS_MAX))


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


@dataclass(frozen=True, slots=True)
class PairMotion:
    """Motion from one frame to the next in the unit frame, with its quality: next = H(prev) + mesh."""

    status: PairStatus
    """Whether the motion was measured, or why not."""
    model: MotionModel
    """The model that was fitted; NONE if the motion was not measured."""
    H_next_prev: Float
    """(3, 3) homography that maps points of the previous frame to the next."""
    mesh: Float16
    """(rows, cols, 2) background motion in addition to the homography, on a grid spanning the previous frame."""
    coverage: float
    """Fraction of the frame's area that supports the motion."""
    residual: float
    """Typical reprojection error of the inliers, in units."""
    error: float = 0.0
    """Standard error of the motion, in units; 0 if it is unknown. An unmeasured or still pair may also have 0."""

    @property
    def measured(self) -> bool:
        """Whether the motion was measured."""
        return self.status in (PairStatus.OK, PairStatus.FAINT)


def shots_of(status: UInt8) -> list[slice]:
    """Return the frame ranges between cuts, from the status of each pair (n-1,)."""
    cuts = np.flatnonzero(status == PairStatus.CUT) + 1
    return [slice(a, b) for a, b in pairwise([0, *cuts.tolist(), len(status) + 1])]


def shot_containing(shots: Iterable[slice], frame: int) -> slice:
    """Return the one of a video's consecutive shots in which a frame lies."""
    return next(shot for shot in shots if frame < shot.stop)


@dataclass(frozen=True, slots=True)
class Motion:
    """The estimated motion of a video with n frames and n - 1 frame pairs.

    Coordinates are in the unit frame (see `FrameGeometry`), so they do not depend on the resolution. A point `p` of one
    frame appears at `H_next_prev(p) + mesh(p)` in the next.

    In 360-degree video (`geometry.is_sphere`), `H_next_prev` is the rotation matrix that maps directions, the mesh is
    zero, and errors are in radians. That is also the motion of a flat view to the front with a focal length of 1.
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
    """Point matches for gyro synchronisation and depth estimation; a long video keeps only some of them."""
    subject: Subject | None = None
    """The foreground subject; None if there is none, or if an old file does not record one."""
    match_residual: Float16 | None = None
    """(n-1, 6, 8, 2) median offset of the matches from the homography in each cell of the frame.

    It includes the foreground and is NaN for cells without matches. Fusion reads from it where the matches lie, and the
    path stage uses it to measure the motion that remains in the output. None in old files.
    """
    texture: Float32 | None = None
    """(n-1,) fraction of the visible scene that has clear corners, in the later frame. None in old files."""
    overlay: Float32 | None = None
    """(n-1,) fraction of the frame covered by static overlays, such as logos and captions. None in old files."""
    error: Float32 | None = None
    """(n-1,) standard error of each measured motion, in the unit frame. None in old files."""
    duplicate: Float32 | None = None
    """(n-1,) 1 where the later frame repeats the earlier one, else 0. None in old files."""
    transition: Float32 | None = None
    """(n-1,) 1 in the middle of a dissolve or a wipe. Only versions 0.4 and 0.5 marked any; it has no effect."""
    focus: Float | None = None
    """(n, 4) centre (x, y) and half size (x, y) of the salient region of each frame; NaN if there is none.

    When a video without a subject is reframed to another aspect ratio, the crop window follows this region. The solve
    stage searches the video for it when it is needed, so it is None after an analysis, and is not saved.
    """
    ambiguity: Float32 | None = None
    """(n-1,) from 0 to 1, how clearly two layers shake differently while either may be the scene. None in old files."""
    rattle: Float32 | None = None
    """(n-1,) fraction of the frame that rides with the camera but moves in the frame, such as a mount or a net."""
    has_key_frames: bool | None = None
    """Whether frames were tracked against key frames, so that the errors of the pairs do not add up to a drift.

    None if that is unknown, as in old files and imported motion.
    """
    contrast: Float32 | None = None
    """(n-1,) standard deviation of the later frame's coarse gray levels, over their range. None in old files."""
    edge_change: UInt8 | None = None
    """(n-1, 48) gray levels by which the image near each segment of the frame's outline departs from the motion.

    It compares the later frame of each pair with one up to 0.14 s earlier; 255 means unknown. The crop borrows strips
    only where it is low. None in old files, and for live, 360-degree and 3-D video and video with alpha.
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
        require(self.focus is None or self.focus.shape == (frames, 4), f"focus must be ({frames}, 4)")
        for name in PAIR_FRACTIONS:
            if (values := getattr(self, name)) is not None:
                check_array(values, name, np.float32, (pairs,))
                require_all((values >= 0) & (values <= 1), f"{name} must be 0 to 1")
        if self.edge_change is not None:
            check_array(self.edge_change, "edge_change", np.uint8, (pairs, EDGE_SEGMENTS))
        if self.match_residual is not None:
            check_array(self.match_residual, "match_residual", np.float16, (pairs, *MATCH_PARTS, 2))
            for part in chunks(pairs, self.match_residual):  # the array may be on disk
                require_all(~np.isinf(self.match_residual[part]), "match_residual must not be infinite")
        self._check_values()

    def _check_values(self) -> None:
        """Raise ValueError if a value is out of range, or if a pair's status contradicts its model."""
        for kind, name in ((PairStatus, "status"), (MotionModel, "model")):
            highest = max(kind)
            require_all(getattr(self, name) <= highest, f"{name} must be a {kind.__name__}, 0 to {highest}")
        require_all(
            self.measured == (self.model != MotionModel.NONE),
            "status and model contradict each other: a pair must have a model if and only if it was measured",
        )
        for name, most in (("coverage", 1), ("residual", np.inf), ("sharpness", np.inf)):
            values = getattr(self, name)
            valid = np.isfinite(values) & (values >= 0) & (values <= most)
            require_all(valid, f"{name} must be finite, and 0 to {most}")
        wrong = np.flatnonzero(~is_plausible_motion(self.H_next_prev)).tolist()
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
        return float(np.median(self.coverage[self.measured])) if self.measured.any() else 1.0

    @property
    def shots(self) -> list[slice]:
        """Frame ranges between cuts."""
        return shots_of(self.status)
