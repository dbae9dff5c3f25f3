"""Find cuts and duplicate frames.

At a cut nothing of the previous frame is found again: not by the point tracker, not by a search over the shifts of a
thumbnail, not a moment later, as after a flash, and, where there is doubt, not in its histogram. Frames of pure
noise differ just as much, so the frames on at least one side of a cut must also resemble each other.

A dissolve or wipe is not treated as a cut, because that would need a quick zoom between the crops of the two shots.
"""

import logging
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.geometry.frame_rate import RATE_FACTOR_MAX, REFERENCE_INTERVAL_S, RateMeter
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.sources.picture import FLAT_LEVELS
from stabilize.motion.tracking.tracks import found_fraction
from stabilize.motion.tracking.view import View

logger = logging.getLogger(__name__)

LIGHT_PX = 11  # side of the box filter that estimates the light in a thumbnail
REPEATS_MAX = 2  # A frame that is repeated more often shows a real stop.
FLASH_FRAMES = PARAMETERS.shots.flash_frames  # the default, for callers of `is_cut` outside the analysis


def likeness(a: UInt8, b: UInt8) -> float:
    """Return the best normalised correlation of the middle of either thumbnail over its shifts within the other."""
    h, w = a.shape
    best = -1.0
    for one, other in ((a, b), (b, a)):
        patch = one[h // 4 : h - h // 4, w // 4 : w - w // 4].astype(np.float32)
        if patch.std() < FLAT_LEVELS:
            return 1.0  # a fade, which is no cut
        best = max(best, float(cv2.matchTemplate(other.astype(np.float32), patch, cv2.TM_CCOEFF_NORMED).max()))
    return best


def tone_change(a: UInt8, b: UInt8) -> float:
    """Return the fraction of the pixels in which the histograms differ, with equal means."""
    return float(np.abs(_tones(a) - _tones(b)).sum() / 2)


def _tones(image: UInt8) -> Float32:
    histogram, _ = np.histogram(image.astype(np.float32) - image.mean(), bins=32, range=(-160, 160))
    return np.asarray(histogram / image.size, dtype=np.float32)


def _detail(thumbnail: UInt8) -> UInt8:
    """Return a thumbnail minus its local mean."""
    return np.asarray(cv2.addWeighted(thumbnail, 1, cv2.blur(thumbnail, (LIGHT_PX, LIGHT_PX)), -1, 128), np.uint8)


def is_cut(
    before: Sequence[UInt8],
    after: Sequence[UInt8],
    tracked: float,
    parameters: MotionParameters = PARAMETERS,
    *,
    is_isolated: bool = False,
) -> bool:
    """Return whether a cut lies between two runs of up to `flash_frames` thumbnails; `tracked` is `found_fraction`.

    `is_isolated` says that the pairs on both sides kept far more tracks, which blur cannot explain. The frames must
    share their detail, since unrelated scenes often share their light, such as a bright sky above dark ground.
    """
    thresholds = parameters.shots
    if (tracked >= parameters.tracking.found_fraction_min and not is_isolated) or not before or not after:
        return False
    if is_isolated:
        before, after = list(map(_detail, before)), list(map(_detail, after))
    elif (
        likeness(before[-1], after[0]) >= thresholds.other_scene_correlation
        and tone_change(before[-1], after[0]) < thresholds.histogram_change_min
    ):
        return False
    # After a flash the scene comes back; before the end of one, the scene before it is the scene after.
    if any(likeness(b, a) >= thresholds.same_scene_correlation for b in reversed(before) for a in after):
        return False
    return is_isolated or _shows_a_scene(before, after, thresholds.same_scene_correlation)


def _shows_a_scene(before: Sequence[UInt8], after: Sequence[UInt8], correlation_min: float) -> bool:
    """Return whether, on one side, each thumbnail resembles the next. One similar pair could be a duplicate frame.

    A side that the video's end or the look-ahead has shortened does not count. Without look-ahead, a cut out of a
    whip pan is therefore only an untracked pair.
    """
    full_sides = (side for side in (before, after) if len(side) == max(len(before), len(after)))
    return any(all(likeness(*pair) >= correlation_min for pair in pairwise(side)) for side in full_sides)


@dataclass(frozen=True, slots=True)
class _Pair:
    view: View
    """The later frame."""
    found: float
    displacement_px: float
    """Mean over the tracks."""


class ShotFilter:
    """Marks the views that begin a shot or repeat the previous frame, `look_ahead` frames late.

    Given `tick_s`, the time base in seconds, that number and the length of a flash grow with the frame rate.
    If `is_eager`, a view waits only while it may begin a shot, so the cuts are the same but most views are not late.
    """

    def __init__(
        self,
        parameters: MotionParameters,
        look_ahead: int,
        *,
        tick_s: float = REFERENCE_INTERVAL_S,
        is_eager: bool = False,
    ) -> None:
        self._is_eager = is_eager
        self.look_ahead = self._reference_look_ahead = look_ahead
        self._rate = RateMeter(tick_s)
        self._stride = 1  # frames between the thumbnails that are compared
        self._parameters = parameters
        self._past: deque[UInt8] = deque(maxlen=round(parameters.shots.flash_frames * RATE_FACTOR_MAX))
        self._waiting: deque[_Pair] = deque()
        self._before: View | None = None
        self._found_before = 0.0  # in the last pair
        self._moving_px = 0.0  # in the last pair that was no duplicate
        self._repeats = 0  # since that pair

    def push(self, view: View) -> list[View]:
        """Add a view, and return those that are decided now. Each but the first must have its matches."""
        before, self._before = self._before, view
        found, displacement_px = 1.0, 0.0
        if before is not None and view.matches is not None:
            found, weight = found_fraction(before.corners, view.matches, self._parameters), view.matches.weight
            lengths = np.minimum(np.hypot(*(view.matches.points - before.corners.points).T), self._parameters.local_px)
            is_tracked = weight.sum() >= self._parameters.support_min
            displacement_px = float(weight @ lengths / weight.sum()) if is_tracked else self._parameters.local_px
        self._waiting.append(_Pair(view, found, displacement_px))
        self._stride = round(self._rate.push(view.pts))
        self.look_ahead = self._reference_look_ahead * self._stride
        decided = []
        while len(self._waiting) > self.look_ahead or (self._is_eager and self._waiting and not self._may_be_cut()):
            decided.append(self._next())
        return decided

    def finish(self) -> list[View]:
        """Return the views that are waiting."""
        return [self._next() for _ in range(len(self._waiting))]

    def _may_be_cut(self) -> bool:
        """Return whether any later frames could make `is_cut` true for the first waiting pair."""
        pair, found_min = self._waiting[0], self._parameters.tracking.found_fraction_min
        may_be_isolated = self._found_before > 2 * (pair.found + found_min)
        if not self._past or (pair.found >= found_min and not may_be_isolated):
            return False
        thumbnails, thresholds = (self._past[-1], pair.view.thumbnail), self._parameters.shots
        if may_be_isolated and likeness(*map(_detail, thumbnails)) < thresholds.same_scene_correlation:
            return True
        return pair.found < found_min and likeness(*thumbnails) < thresholds.same_scene_correlation

    def _next(self) -> View:
        latest_first = list(self._past)[:: -self._stride][: self._parameters.shots.flash_frames]
        before, after = latest_first[::-1], [pair.view.thumbnail for pair in self._waiting][:: self._stride]
        pair = self._waiting.popleft()
        found_min = self._parameters.tracking.found_fraction_min
        # All waiting pairs count, because the next one may end in a duplicate, which keeps every track.
        found_beside = min(self._found_before, min((one.found for one in self._waiting), default=0))
        is_isolated = found_beside > 2 * (pair.found + found_min)  # A logo keeps some tracks across a cut.
        starts_shot = is_cut(before, after, pair.found, self._parameters, is_isolated=is_isolated)
        self._found_before = pair.found
        if starts_shot or pair.found < found_min:
            decision = "a cut" if starts_shot else "no cut, because the thumbnails are similar or blank"
            logger.debug("PTS %d: only %.1f %% of the corners found; %s", pair.view.pts, 100 * pair.found, decision)
        view = replace(pair.view, is_cut=starts_shot, is_duplicate=self._is_duplicate(pair))
        self._past.append(view.thumbnail)
        return view

    def _is_duplicate(self, pair: _Pair) -> bool:
        """Return whether all tracks stop for this pair, and move again within two pairs.

        A longer stop is left alone as a whole: with only its end taken for duplicates, a pan would stutter. Where the
        following pairs are not known yet, as in live video, the motion is assumed to go on.
        """
        before_px, pairs_left = self._moving_px, REPEATS_MAX - self._repeats
        unknown = REPEATS_MAX - (len(self._waiting) if self._is_eager else self.look_ahead)
        following_px = [one.displacement_px for one in self._waiting] + [before_px] * unknown
        moving_px = min(before_px, max(following_px[:pairs_left], default=0))
        limit_px = min(self._parameters.duplicate_px, self._parameters.shots.duplicate_ratio * moving_px)
        is_duplicate = pair.displacement_px < limit_px and moving_px > 2 * self._parameters.duplicate_px
        self._moving_px, self._repeats = (before_px, self._repeats + 1) if is_duplicate else (pair.displacement_px, 0)
        return is_duplicate
