"""Motion as the frames come: push a frame, get back those whose motion is final."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from functools import partial
from itertools import islice, pairwise

import cv2
import numpy as np

from stabilize.core import FrameGeometry, PairMotion, PairStatus, UInt8, possible
from stabilize.motion.belief import first_belief
from stabilize.motion.branches import BRANCH_LOOK_AHEAD_FRAMES, Branch, Branches
from stabilize.motion.cuts import FLASH_FRAMES, CutFilter, is_cut, thumbnail
from stabilize.motion.drift import DRIFT_LOOK_AHEAD_FRAMES, DriftFilter
from stabilize.motion.features import corners
from stabilize.motion.masking import SceneFilter
from stabilize.motion.matches import kept_matches, median_residuals
from stabilize.motion.mesh import mesh_shape
from stabilize.motion.models import median
from stabilize.motion.observation import FrameMotion, Observation, PairMatches
from stabilize.motion.outline import Outliner
from stabilize.motion.overlays import OVERLAY_LOOK_AHEAD_FRAMES
from stabilize.motion.pair import FittedPair, PairFit, failed, fit_pair, sharpness
from stabilize.motion.retry import Search, opinions
from stabilize.motion.sources import (
    SOURCES,
    Follow,
    MotionSource,
    PicturePair,
    PointMatches,
    at_points,
    prepare,
)
from stabilize.motion.stand import Stand, advance, slow
from stabilize.motion.stand_filter import STAND_LOOK_AHEAD_FRAMES, StandFilter
from stabilize.motion.subject import SubjectFollower
from stabilize.motion.tracker import ObjectTracker
from stabilize.motion.view import View as View  # noqa: PLC0414 - one of this module's names, too
from stabilize.nets.person_segmentation import people_net
from stabilize.settings import Device, MotionConfig

KEY_COVERAGE_MIN = 0.25  # a key frame serves while it explains this share of the picture
KEY_HIDDEN_MAX = 0.25  # and while at most this fraction of its corners is hidden
USUAL_FRAMES = 60  # of which the median sharpness is the usual one
Shown = tuple[int, UInt8]  # pts, and the picture in analysis size: gray (h, w) or RGB (h, w, 3)
Keep = Callable[[float], bool]  # whether the matches of the pair that ends so many seconds after the first frame stay


def analysis_size(geometry: FrameGeometry, long_side: int) -> tuple[int, int]:
    """(width, height) in square pixels, not larger than the video itself."""
    scale = min(1.0, long_side / (2 * geometry.half_long_px))
    width = geometry.width * geometry.pixel_aspect * scale
    return max(8, round(width)), max(8, round(geometry.height * scale))


def picture_size(geometry: FrameGeometry, config: MotionConfig) -> tuple[int, int]:
    """(width, height) of the pictures that a stream with these settings is pushed: the source may ask for its own."""
    return analysis_size(geometry, SOURCES[config.flow].needs.long_side_px or config.long_side)


def prepare_view(shown: Shown) -> View:
    """The first stage: everything that needs one picture alone."""
    pts, pixels = shown
    rgb = pixels if pixels.ndim == 3 else None
    gray = pixels if rgb is None else np.asarray(cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY), np.uint8)
    at = corners(gray)
    picture = prepare(gray, at.faint, rgb)
    return View(pts, picture, at, sharpness(picture), thumbnail(gray))


def follow_views(views: Iterable[View], source: MotionSource, device: Device = "auto") -> Iterator[View]:
    """The second stage: each view with the corners of the one before it found in it, as many at once as the source
    takes.
    """
    follow, rest = source.open(device), iter(views)
    before: View | None = None
    while part := list(islice(rest, source.needs.batch)):
        known = part if before is None else [before, *part]
        pairs = [_pair(prev, next_) for prev, next_ in pairwise(known)]
        answers = follow(pairs) if pairs else []
        if before is None:
            yield part[0]
        for view, answer, pair in zip(known[1:], answers, pairs, strict=True):
            yield replace(view, matches=at_points(answer, pair))
        before = part[-1]


def _pair(prev: View, next_: View) -> PicturePair:
    return PicturePair(prev.picture, next_.picture, prev.corners.points)


class MotionStream:
    """The motion of a video of this geometry. `push` its frames in their order, then `finish`. `keep` counts from
    `first_pts`; None: from the first frame.

    Both return the frames whose motion is final, in their order; none lags more than `look_ahead` frames behind the one
    that was pushed. How the frames are grouped, and whether their views were followed before, makes no difference.
    With a `look_ahead_max`, no frame waits for more than so many; None: for as many as tell its motion best.
    """

    def __init__(
        self,
        geometry: FrameGeometry,
        time_base: Fraction,
        config: MotionConfig,
        keep: Keep | None = None,
        *,
        first_pts: int | None = None,
        look_ahead_max: int | None = None,
    ) -> None:
        shape = mesh_shape(geometry.half_extent)
        branches, cuts, stands = _look_aheads(look_ahead_max)
        overlays = OVERLAY_LOOK_AHEAD_FRAMES if look_ahead_max is None else 0
        self._scene = SceneFilter(geometry, picture_size(geometry, config), config, overlays)
        drifts = DRIFT_LOOK_AHEAD_FRAMES if look_ahead_max is None else 0
        self._drift = DriftFilter(drifts) if config.reference else None
        self._last: View | None = None  # that was pushed
        self._pairs = _PairEstimator(geometry, config, branches)
        self._cuts = CutFilter(shape, cuts)
        self._stands = StandFilter(look_ahead=stands)
        self._subject = SubjectFollower(geometry.half_extent, time_base, geometry.rotation)
        point = config.subject_point
        self._tracker = None if point is None else ObjectTracker(geometry, point, backwards=look_ahead_max is None)
        self._untracked: deque[UInt8] = deque()  # frames whose motion is not final
        net = people_net() if look_ahead_max is None else None  # live video has no time for it
        self._outliner = None if net is None else Outliner(net, geometry.rotation)
        self._half_extent = geometry.half_extent
        self._keep, self._time_base, self._first_pts = keep, time_base, first_pts

    @property
    def look_ahead(self) -> int:
        """Frames that the motion of a frame may wait for."""
        masks = self._scene.look_ahead + (self._drift.look_ahead if self._drift else 0)
        return masks + self._pairs.look_ahead + self._cuts.look_ahead + self._stands.look_ahead

    def push(self, view: View | Shown) -> list[FrameMotion]:
        """One more frame, prepared or as it is shown."""
        one = view if isinstance(view, View) else prepare_view(view)
        self._first_pts = one.pts if self._first_pts is None else self._first_pts
        if self._tracker is not None:
            self._untracked.append(one.picture.gray)
        if self._outliner is not None:
            self._outliner.see(one.picture.gray)
        if self._last is not None and one.matches is None:
            one = replace(one, matches=self._pairs.matches(self._last, one))
        self._last = one
        return self._followed(self._observed(self._on_ground(self._scene.push(one))))

    def finish(self) -> list[FrameMotion]:
        """The end of the video: all that was still open."""
        views = self._on_ground(self._scene.finish()) + (self._drift.finish() if self._drift else [])
        last = [*self._observed(views), *self._decided(self._pairs.finish())]
        return self._followed([*last, *self._after_cuts(self._cuts.finish()), *self._stands.finish()])

    def _on_ground(self, views: list[View]) -> list[View]:
        return [one for view in views for one in self._drift.push(view)] if self._drift else views

    def _observed(self, views: list[View]) -> list[FrameMotion]:
        return [frame for view in views for frame in self._decided(self._pairs.observe(view))]

    def _decided(self, observations: list[Observation]) -> list[FrameMotion]:
        return [frame for one in observations for frame in self._after_cuts(self._cuts.push(one))]

    def _after_cuts(self, observations: list[Observation]) -> list[FrameMotion]:
        return [frame for one in observations for frame in self._stands.push(one)]

    def _followed(self, frames: list[FrameMotion]) -> list[FrameMotion]:
        if self._tracker is None:
            followed = [self._subject.push(frame) for frame in frames]
        else:
            tracked = (self._tracker.push(self._untracked.popleft(), self._time_s(f.pts), f.motion) for f in frames)
            followed = [replace(frame, followed=one) for frame, one in zip(frames, tracked, strict=True)]
        if self._outliner is not None:
            followed = [self._outliner.outlined(frame) for frame in followed]
        return [self._summarised(frame) for frame in followed]

    def _summarised(self, frame: FrameMotion) -> FrameMotion:
        """The frame with the residuals of its matches, and without the matches themselves unless they are kept."""
        if frame.motion is None or frame.matches is None:
            return frame
        residual = median_residuals(frame.matches, frame.motion.H_next_prev, self._half_extent)
        return replace(frame, match_residual=residual, matches=frame.matches if self._keeps(frame.pts) else None)

    def _keeps(self, pts: int) -> bool:
        return self._keep is not None and self._keep(self._time_s(pts))

    def _time_s(self, pts: int) -> float:
        assert self._first_pts is not None
        return (pts - self._first_pts) * float(self._time_base)


def _holds(since_key: PairMotion) -> bool:
    """Whether enough of the picture still agrees on how it moved since the key frame."""
    return since_key.measured and since_key.coverage >= KEY_COVERAGE_MIN


def _is_outdated(key: View, view: View) -> bool:
    """Whether many corners of the key frame lie in cells that have been hidden since."""
    return bool(np.isin(key.corners.cell, view.corners.hidden).sum() > KEY_HIDDEN_MAX * len(key.corners.cell))


def _look_aheads(most: int | None) -> tuple[int, int, int]:
    """Frames that a disputed motion, a cut and a stand may wait for. With a limit, a stand gets none of it."""
    if most is None:
        return BRANCH_LOOK_AHEAD_FRAMES, FLASH_FRAMES - 1, STAND_LOOK_AHEAD_FRAMES
    cuts = min(FLASH_FRAMES - 1, most)
    return min(BRANCH_LOOK_AHEAD_FRAMES, (most - cuts) // 2), cuts, 0


class _PairEstimator:
    """Each frame against the one before it, or against a key frame in reference mode."""

    def __init__(self, geometry: FrameGeometry, config: MotionConfig, look_ahead: int) -> None:
        self.look_ahead = look_ahead
        self._branches = Branches(look_ahead)
        self._config = config
        self._half_extent = geometry.half_extent
        self._shape = mesh_shape(geometry.half_extent)
        self._source = SOURCES[config.flow]
        self._follow: Follow | None = None
        self._opinions = opinions(config.flow, config.device)
        self._sharpness: deque[float] = deque(maxlen=USUAL_FRAMES)
        self._index = -1  # of the frame
        self._before: View | None = None
        self._key: View | None = None  # what the frame is held against: the one before, but in reference mode
        self._since_key: PairMotion | None = None

    def observe(self, view: View) -> list[Observation]:
        """The frames whose pair is known now."""
        self._index += 1
        self._sharpness.append(view.sharpness)
        before, key = self._before, self._key
        self._before = view
        if before is None or key is None:
            self._key = view
            self._branches.begin(first_belief(view.corners))
            return [Observation(FrameMotion(view.pts, view.sharpness, None), 1.0, view.thumbnail)]
        neighbours = view.matches
        assert neighbours is not None
        kept = kept_matches(before.picture, before.corners, neighbours, self._half_extent)
        matches = neighbours if key is before else self.matches(key, view)
        fits = self._fits(key, view, matches)
        if key is not before and (not _holds(fits[0].motion) or _is_outdated(key, before)):  # from frame to frame
            key = self._key = before
            self._since_key = None
            fits = self._fits(key, view, neighbours)
        for branch, fitted in zip(self._branches, fits, strict=True):
            self._add(branch, fitted, key, view, kept)
        if self._since_key is None or not _holds(self._since_key):
            self._key, self._since_key = view, None
        return self._branches.decided()

    def finish(self) -> list[Observation]:
        """Those that wait for a decision, at the end of the video."""
        return self._branches.finish()

    def _fits(self, key: View, view: View, matches: PointMatches) -> list[FittedPair]:
        """The pair under each assumption; where that is disputed, there are two from now on."""
        fits = self._fit_each(key, view, matches, () if self._branches.disputed else self._opinions)
        if len(fits) > 1 and self._opinions and not any(one.motion.measured for one in fits):
            # Not wherever one of them fails: a wrong assumption often does, and a network takes long.
            fits = self._fit_each(key, view, matches, self._opinions)
        dispute = fits[0].dispute
        if dispute is not None and not self._config.reference:
            self._branches.part(dispute)
            fits = self._fit_each(key, view, matches)
        return fits

    def _add(self, branch: Branch, fitted: FittedPair, key: View, view: View, kept: PairMatches) -> None:
        branch.belief = fitted.belief
        branch.stand = stand = self._advance(branch.stand, key, view, fitted)
        motion = self._since_last(fitted.motion) if self._config.reference else fitted.motion
        frame = FrameMotion(view.pts, view.sharpness, motion, kept, texture=view.corners.texture, overlay=view.overlay)
        index, covered = (stand.index, stand.covered > 0) if stand else (None, False)
        branch.observations.append(Observation(frame, fitted.tracked, view.thumbnail, index, covered))
        branch.corner_shares.append(fitted.corner_share)

    def matches(self, prev: View, next_: View) -> PointMatches:
        """Where the corners of one view are in another."""
        if self._follow is None:
            self._follow = self._source.open(self._config.device)
        pair = _pair(prev, next_)
        return at_points(self._follow([pair])[0], pair)

    def _fit_each(
        self, key: View, view: View, matches: PointMatches, opinions: tuple[Search, ...] = ()
    ) -> list[FittedPair]:
        """The pair under the belief of each branch."""
        task = partial(
            PairFit,
            (key.picture, view.picture),
            key.corners,
            usual_sharpness=median(self._sharpness),
            shape=self._shape,
            mesh=self._config.mesh,
            opinions=opinions,
        )
        return [fit_pair(task(branch.belief), matches) for branch in self._branches]

    def _advance(self, stand: Stand | None, key: View, view: View, fitted: FittedPair) -> Stand | None:
        fresh = Stand(self._index - 1, key.picture, key.corners)
        may_begin = slow(fitted.motion, 2 / max(view.picture.gray.shape))
        if stand and is_cut([key.thumbnail], [view.thumbnail], fitted.tracked):
            return None
        return advance(stand, fresh, view, fitted.belief, may_begin)

    def _since_last(self, motion: PairMotion) -> PairMotion:
        """Motion from the previous frame, where both were measured against the same key frame."""
        before, self._since_key = self._since_key, motion if motion.measured else None
        if not motion.measured or before is None:
            return motion
        H = motion.H_next_prev @ np.linalg.inv(before.H_next_prev)
        if not possible(H[None])[0]:
            self._since_key = None
            return failed(PairStatus.NO_CONSENSUS, self._shape)
        return replace(motion, H_next_prev=H / H[2, 2], mesh=motion.mesh - before.mesh)
