"""The motion of a whole video in arrays that grow as it comes: an hour of single objects would fill a gigabyte."""

from collections.abc import Callable, Iterable, Sequence
from fractions import Fraction
from typing import Any

import numpy as np
from numpy.typing import DTypeLike, NDArray

from stabilize.core import MATCH_PARTS, PAIR_FRACTIONS, FrameGeometry, Motion, Subject, Timeline, UInt8, shots_of
from stabilize.core.matches import Matches
from stabilize.core.motion import EDGE_SEGMENTS, EDGE_UNKNOWN
from stabilize.errors import MotionError
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.layers.subject import subject_as_seen, subject_of
from stabilize.motion.log import log_summary
from stabilize.motion.observation import FrameMotion, SubjectObservation
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.runtime import spool

FOLLOWED = np.dtype(
    [
        ("step", np.float64, (4,)),
        ("centre", np.float64, (2,)),
        ("share", np.float64),
        ("weight", np.float64),
        ("confirmed", np.bool_),
    ]
)
PAIR = np.dtype(
    [
        ("status", np.uint8),
        ("model", np.uint8),
        ("coverage", np.float32),
        ("residual", np.float32),
        ("H_next_prev", np.float64, (3, 3)),
        ("followed", FOLLOWED),
        ("edge_change", np.uint8, (EDGE_SEGMENTS,)),
        *((name, np.float32) for name in PAIR_FRACTIONS),
    ]
)
MATCH = np.dtype(
    [
        ("pair", np.int64),
        ("prev_unit", np.float32, (2,)),
        ("next_unit", np.float32, (2,)),
        ("weight", np.float32),
    ]
)
NO_MATCHES = np.full((*MATCH_PARTS, 2), np.nan, np.float16)
MATCH_ROWS = 1 << 16  # that are taken from the file at a time


class Records:
    """The motion of a video as its frames come, in their order.

    If it is `causal`, the subject is recorded as it was known at each frame, without help from later ones.
    """

    def __init__(
        self,
        geometry: FrameGeometry,
        time_base: Fraction,
        *,
        causal: bool = False,
        parameters: MotionParameters = PARAMETERS,
    ) -> None:
        self._parameters = parameters
        self._geometry, self._time_base, self._causal = geometry, time_base, causal
        self._pts: list[int] = []
        self._sharpness: list[float] = []
        self._pairs = np.zeros(spool.CHUNK_FRAMES, PAIR)
        self._mesh = _Rows((*mesh_shape(geometry.half_extent), 2), np.float16)
        self._cover = _Rows(_cells(geometry), np.uint8)
        self._match_residual = _Rows((*MATCH_PARTS, 2), np.float16)
        self._matches = _Rows((), MATCH, MATCH_ROWS)

    def __len__(self) -> int:
        return len(self._pts)

    def add(self, frame: FrameMotion) -> None:
        """One more frame."""
        self._pts.append(frame.pts)
        self._sharpness.append(frame.sharpness)
        if frame.motion is None:
            return
        pair, motion = len(self._pts) - 2, frame.motion
        if pair == len(self._pairs):
            self._pairs.resize(2 * pair, refcheck=False)  # in place: memory that is not yet used costs nothing
        self._pairs[pair] = pair_row(frame)
        for earlier, followed in zip(range(pair, -1, -1), frame.followed.backwards, strict=False):
            self._pairs["followed"][earlier] = _followed_row(followed)
        self._mesh.add(motion.mesh[None])
        self._cover.add(_covers([frame], self._geometry))
        self._match_residual.add((NO_MATCHES if frame.match_residual is None else frame.match_residual)[None])
        if frame.matches is not None:
            self._matches.add(match_rows(pair, frame))

    def motion(self) -> Motion:
        """Of all frames so far; more may follow. Raises MotionError where there is none, or their times cannot be
        used.
        """
        timeline = make_timeline(self._pts, self._time_base)
        pairs = self._pairs[: len(self._pts) - 1].copy()  # what is added later may move the others
        matches, followed, covers = self._matches.array, pairs["followed"], self._cover.array
        if self._causal:
            subject = subject_as_seen(followed, covers)
        else:
            subject = subject_of(
                followed,
                covers,
                timeline,
                shots_of(pairs["status"]),
                self._geometry.half_extent,
                parameters=self._parameters,
            )
        pair_fields = "H_next_prev", "status", "model", "coverage", "residual", *PAIR_FRACTIONS
        return Motion(
            timeline=timeline,
            geometry=self._geometry,
            **{name: pairs[name] for name in pair_fields},
            mesh=self._mesh.array,
            match_residual=self._match_residual.array,
            sharpness=np.array(self._sharpness, np.float32),
            matches=Matches(**{name: matches[name] for name in MATCH.names or ()}),
            subject=subject,
            has_key_frames=None,  # the records do not say how the frames were tracked
            edge_change=pairs["edge_change"] if (pairs["edge_change"] < EDGE_UNKNOWN).any() else None,
        )


type FrameCallback = Callable[[Records], None]
"""Called when a frame's motion is final, with the records of all frames so far."""


def collect(
    frames: Iterable[FrameMotion],
    geometry: FrameGeometry,
    time_base: Fraction,
    on_frame: FrameCallback | None = None,
    *,
    causal: bool = False,
    parameters: MotionParameters = PARAMETERS,
) -> Motion:
    """Gather frames into a `Motion`. Raises MotionError if there are none, or if their timestamps are unusable."""
    records = Records(geometry, time_base, causal=causal, parameters=parameters)
    for frame in frames:
        records.add(frame)
        if on_frame:
            on_frame(records)
    motion = records.motion()
    log_summary(motion)
    return motion


def subject_among(
    frames: Sequence[FrameMotion],
    timeline: Timeline,
    geometry: FrameGeometry,
    parameters: MotionParameters = PARAMETERS,
) -> Subject | None:
    """What is followed through some frames of one shot."""
    followed = np.array([_followed_row(frame.followed) for frame in frames[1:]], FOLLOWED)
    return subject_of(
        followed,
        _covers(frames[1:], geometry),
        timeline,
        [slice(0, len(frames))],
        geometry.half_extent,
        parameters=parameters,
    )


def _cells(geometry: FrameGeometry) -> tuple[int, int]:
    rows, cols = mesh_shape(geometry.half_extent)
    return rows - 1, cols - 1


def _covers(frames: Sequence[FrameMotion], geometry: FrameGeometry) -> UInt8:
    """`SubjectObservation.cover` of each frame, 0 where it has none."""
    covers = np.zeros((len(frames), *_cells(geometry)), np.uint8)
    for cover, frame in zip(covers, frames, strict=True):
        if frame.followed.cover is not None:
            cover[:] = frame.followed.cover
    return covers


def _followed_row(followed: SubjectObservation) -> tuple[Any, ...]:
    return tuple(getattr(followed, name) for name in FOLLOWED.names or ())


def make_timeline(pts: list[int], time_base: Fraction) -> Timeline:
    """Return the timeline of a video's timestamps. Raises MotionError if there are none, or if they are unusable."""
    if not pts:
        raise MotionError("the video has no frames to analyse")
    try:
        return Timeline(np.array(pts, np.int64), time_base)
    except (ValueError, OverflowError) as error:
        raise MotionError(f"the video's timestamps are too damaged to use ({error}); re-encode it first") from error


def pair_row(frame: FrameMotion) -> tuple[Any, ...]:
    """Return the motion from the previous frame as a row of type PAIR."""
    motion = frame.motion
    assert motion is not None
    fit = motion.status, motion.model, motion.coverage, motion.residual, motion.H_next_prev
    return (
        *fit,
        _followed_row(frame.followed),
        EDGE_UNKNOWN if frame.edge_change is None else frame.edge_change,
        frame.texture,
        frame.overlay,
        min(motion.error, 1),
        frame.is_duplicate,
        0,  # only files of earlier releases mark a transition
        frame.ambiguity,
        frame.rattle,
        frame.contrast,
    )


def match_rows(pair: int, frame: FrameMotion) -> NDArray[np.void]:
    """Return the matches with the previous frame as rows of type MATCH."""
    assert frame.matches is not None
    rows = np.empty(len(frame.matches.weight), MATCH)
    rows["pair"] = pair
    for name in ("prev_unit", "next_unit", "weight"):
        rows[name] = getattr(frame.matches, name)
    return rows


class _Rows:
    """A spooled array that grows along its first axis."""

    def __init__(self, shape: tuple[int, ...], dtype: DTypeLike, chunk: int = spool.CHUNK_FRAMES) -> None:
        self._rows = spool.zeros((chunk, *shape), dtype)
        self._count, self._chunk = 0, chunk

    def add(self, rows: NDArray[np.generic]) -> None:
        end = self._count + len(rows)
        if end > len(self._rows):
            self._rows = spool.resized(self._rows, max(2 * len(self._rows), end))
        self._rows[self._count : end] = rows
        if end // self._chunk > self._count // self._chunk:
            spool.release(self._rows)
        self._count = end

    @property
    def array(self) -> NDArray[Any]:
        """What has been added."""
        return self._rows[: self._count]
