"""An object that the user points at: the part of the picture around it is found again in every frame.

It is compared with what the object has looked like lately, by structure and contrast. That memory is renewed slowly, so
that the background, which moves behind the object, fades from it, and a turning object does not. While nothing looks
like the object, it is lost: nothing is learnt then, and it is looked for everywhere.
"""

from __future__ import annotations

from dataclasses import replace

import cv2
import numpy as np

from stabilize.core import Float, Float32, FrameGeometry, Motion, UInt8
from stabilize.errors import UsageError
from stabilize.motion.observation import NOTHING, Followed
from stabilize.motion.subject import RECOGNISED_S
from stabilize.settings import SubjectPoint

PATCH_UNITS = 0.1  # width and height of what is compared: more of it, and a small car is lost to the road behind it
PATCH_PX_MIN = 24  # fewer pixels look alike everywhere
REACH_UNITS = 0.2  # from frame to frame, in each direction: a hand that shakes, and what flies past it
HELD, FOUND = 0.5, 0.7  # correlation from which on it is still the object, and from which on it is so again
RENEWED_S = 0.3  # in which most of what is remembered is renewed
TOLD_S = RECOGNISED_S  # for which a subject is out of sight before the path returns to the background
MIDDLE = 0.2  # standard deviation of the weight of what is compared, in its widths: the object is in the middle
VARIANCE_MIN = 1.0  # gray levels squared: less is noise
SHARE_MIN = 0.05  # of the picture, at which a subject counts in full, however small it is


class ObjectTracker:
    """Follows what is at a point of a video of this geometry. Raises UsageError where that lies outside the picture."""

    def __init__(self, geometry: FrameGeometry, point: SubjectPoint) -> None:
        check_point(geometry, point)
        self._at_unit = point_unit(geometry, point)
        self._begin_s = point.time_s
        width, height = geometry.half_extent
        self._share = max(PATCH_UNITS**2 / (4 * width * height), SHARE_MIN)
        self._memory: Float32 | None = None
        self._time_s = 0.0
        self._is_held = False

    def push(self, gray: UInt8, time_s: float) -> Followed:
        """What is followed in the next frame, a picture of any size, at a time since the first one."""
        if time_s < self._begin_s:
            return NOTHING
        scale = max(gray.shape) / 2  # px per unit
        side = 2 * round(max(PATCH_UNITS * scale, PATCH_PX_MIN) / 2) + 1
        middle = (np.array(gray.shape[::-1]) - 1) / 2
        before, interval_s, self._time_s = self._at_unit, time_s - self._time_s, time_s
        if self._memory is None:
            self._memory = _patch(gray, before * scale + middle, side)
            self._is_held = True
            return Followed(NOTHING.step, before, self._share, 0.0)
        reach = round(REACH_UNITS * scale) if self._is_held else max(gray.shape)
        at, score = _found(gray, self._memory, before * scale + middle, reach)
        was_held, self._is_held = self._is_held, score > (HELD if self._is_held else FOUND)
        if not self._is_held:
            return replace(NOTHING, centre=before)
        self._at_unit = (at - middle) / scale
        self._memory += (1 - np.exp(-interval_s / RENEWED_S)) * (_patch(gray, at, side) - self._memory)
        step = np.array([1.0, 0, *(self._at_unit - before)]) if was_held else NOTHING.step
        return Followed(step, self._at_unit, self._share, float(was_held))


def point_unit(geometry: FrameGeometry, point: SubjectPoint) -> Float:
    """Where a point (2,) of the picture as a player shows it is in the stored one, units."""
    return geometry.displayed_to_unit(np.array([point.x_px, point.y_px]))


def check_point(geometry: FrameGeometry, point: SubjectPoint) -> None:
    """Raises UsageError where the point lies outside the picture."""
    if (np.abs(point_unit(geometry, point)) > geometry.half_extent).any():
        shown, place = geometry.displayed_size, f"{point.x_px:g},{point.y_px:g}"
        if point.x_px < shown[0] and point.y_px < shown[1] and geometry.bars:
            raise UsageError(f"--subject {place} lies in a black bar: choose another point, or add --active-area off")
        raise UsageError(f"--subject {place} lies outside the picture, which is {shown[0]:.0f}x{shown[1]:.0f}")


def lost_notes(motion: Motion, point: SubjectPoint) -> tuple[str, ...]:
    """When the object could not be followed, for the user."""
    time_s, subject = motion.timeline.time_s, motion.subject
    if subject is None or time_s[-1] < point.time_s:
        return (f"--subject: nothing was followed, for the video ends before {point.time_s:g} s",)
    is_lost = (subject.weight == 0) & (time_s[:-1] >= point.time_s)
    gaps = np.ma.clump_unmasked(np.ma.array(is_lost, mask=~is_lost))  # type: ignore[no-untyped-call]
    times = [(time_s[gap.start], time_s[gap.stop]) for gap in gaps]
    told = ", ".join(f"{start:.1f} to {stop:.1f} s" for start, stop in times if stop - start > TOLD_S)
    return (f"the subject was out of sight, and the background was held instead: {told}",) if told else ()


def _patch(gray: UInt8, at: Float, side: int) -> Float32:
    """The square around a point, between pixels."""
    x, y = map(float, at)
    return np.asarray(cv2.getRectSubPix(gray, (side, side), (x, y), patchType=cv2.CV_32F), np.float32)


def _found(gray: UInt8, memory: Float32, near: Float, reach: int) -> tuple[Float, float]:
    """Where (2,) the picture within `reach` px of a point is most like the memory, and how much, up to 1."""
    half = len(memory) // 2
    centre = np.rint(near).astype(int)
    size = np.array(gray.shape[::-1])
    low, high = (centre - reach).clip(0, size - 1), (centre + reach).clip(0, size - 1) + 1
    around = cv2.copyMakeBorder(gray, half, half, half, half, cv2.BORDER_REPLICATE)
    part = around[low[1] : high[1] + 2 * half, low[0] : high[0] + 2 * half]
    scores = _likeness(part.astype(np.float32), memory)
    y, x = np.unravel_index(int(scores.argmax()), scores.shape)
    return low + np.array([x, y]) + _peak(scores, int(x), int(y)), float(scores[y, x])


def _likeness(picture: Float32, memory: Float32) -> Float32:
    """How much each square of a picture is like the memory, by what is near its middle: twice the covariance over the
    sum of both variances (the last two factors of SSIM, Wang et al. 2004), 1 where they are the same.

    Unlike a correlation it tells the object from a faint cloud of its shape.
    """
    side = len(memory)
    half, line = side // 2, cv2.getGaussianKernel(side, side * MIDDLE, cv2.CV_32F)
    weight = line @ line.T

    def mean(values: Float32) -> Float32:
        return np.asarray(cv2.sepFilter2D(values, -1, line, line)[half:-half, half:-half])

    picture = picture - picture.mean()  # for the precision of the squares
    contrast = memory - (weight * memory).sum()
    covariance = cv2.matchTemplate(picture, weight * contrast, cv2.TM_CCORR)
    variance = mean(picture**2) - mean(picture) ** 2 + (weight * contrast**2).sum()
    return np.asarray(2 * covariance / np.maximum(variance, VARIANCE_MIN))


def _peak(scores: Float32, x: int, y: int) -> Float:
    """How far (2,) the top of a parabola through the highest score and its neighbours is from it."""

    def offset(line: Float32, at: int) -> float:
        if not 0 < at < len(line) - 1:
            return 0.0
        before, here, after = map(float, line[at - 1 : at + 2])
        bend = before - 2 * here + after
        return 0.5 * (before - after) / bend if bend < 0 else 0.0

    return np.array([offset(scores[y], x), offset(scores[:, x], y)]).clip(-0.5, 0.5)
