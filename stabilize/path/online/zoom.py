"""The crop of the online solver: as much as the camera's shake needs, and changed where motion hides the zoom.

A crop is a fraction of the width.

Without look-ahead, a shot starts at the crop limit, because a crop that grows with the shake leaves far more
acceleration and zoom. With look-ahead, a still camera reserves no crop, or all steady footage would be cropped. Zooming
out for a fast pan would add visible zoom without making the pan steady.
"""

from __future__ import annotations

from collections import deque

import numpy as np

from stabilize.core import Float
from stabilize.geometry.smoothing import in_frames, local_mean
from stabilize.path.online.parameters import ZoomParameters
from stabilize.path.shake import SHAKE_SIGMA_S
from stabilize.settings.keyframes import values_at
from stabilize.settings.values import KeyedCrop

SETTLING_TIMES = 8  # multiples of `ease_s` in which the critically damped zoom covers 90 % of its way


def recent_sway(velocity: Float, interval_s: float, *, parameters: ZoomParameters) -> Float:
    """Return the last of a camera's velocities (3, n) without its pans, for which no crop has room."""
    recent = velocity[:, -round(in_frames(parameters.speed_s, interval_s)) - 1 :]
    return recent - local_mean(recent.T, in_frames(SHAKE_SIGMA_S, interval_s)).T if recent.size else recent


def needed_crop(velocity: Float, reserved: Float, frame: Float, output: Float, *, parameters: ZoomParameters) -> float:
    """Return the crop that leaves room for velocities (3, n) in x, y and roll, per second, beside `reserved` (2,).

    `frame` and `output` (2,) are half spans.
    """
    travel = np.sqrt((velocity**2).sum(axis=1) / max(velocity.shape[1], 1)) * parameters.travel_s
    return crop_for_travel(travel, reserved, frame, output)


def crop_for_travel(travel: Float, reserved: Float, frame: Float, output: Float) -> float:
    """Return the crop that leaves room for distances (3,) in x, y and roll. The rest is as in `needed_crop`."""
    return max(float((1 - (frame - np.hypot(travel[:2], travel[2] * output[::-1]) - reserved) / output).max()), 0.0)


def first_crop(needed: float, known_s: float, *, parameters: ZoomParameters) -> float:
    """Return the crop at the start of a shot. The less is known of the shot, the more room is reserved."""
    return needed * (1 + parameters.first_s / known_s) if known_s else 1.0


def approached_limit(max_crop: KeyedCrop, time_s: float, *, parameters: ZoomParameters) -> float:
    """Return the crop limit at a time, lowered so that a slow zoom meets the keyframes ahead."""
    keyframes = max_crop if isinstance(max_crop, tuple) else ()
    ahead = (limit + parameters.speed * (key_s - time_s) for key_s, limit in keyframes if key_s > time_s)
    return min([float(values_at(max_crop, np.array([time_s]))[0]), *ahead])


class Zoom:
    """The crop of one shot, from its first value on."""

    def __init__(self, crop: float, *, parameters: ZoomParameters) -> None:
        self._parameters = parameters
        self._crop, self._speed, self._time_s = crop, 0.0, 0.0
        self._peaks: deque[tuple[float, float]] = deque()  # time and need; each is the largest need since its time
        self._goal = crop
        self._usable = 0.0  # the crop whose room the output may use
        self._hurry_until_s, self._hurried_crop, self._hurried_ease_s = 0.0, 0.0, parameters.ease_s

    @property
    def usable_fraction(self) -> float:
        """The fraction of the room that the shake so far gives a reason to use."""
        opening = max(1 - self._time_s / self._parameters.opening_s, 0)
        return min(opening + self._usable / self._crop, 1.0) if self._crop else 1.0

    def make_room(self, crop: float, lead_s: float) -> None:
        """Free all room for a jolt that needs a `crop` in `lead_s`, and zoom in time if that room is far too small."""
        parameters = self._parameters
        if crop > 0:
            self._usable = max(self._usable, self._crop)
        if crop > parameters.resting_shortfall * self._crop:
            lead_s = max(lead_s, parameters.jolt_lead_s)
            self._hurry_until_s = self._time_s + 2 * lead_s  # by then it has settled
            self._hurried_ease_s = min(lead_s / SETTLING_TIMES, parameters.ease_s)
        if self._time_s < self._hurry_until_s:
            self._goal, self._hurried_crop = max(self._goal, crop), max(self._hurried_crop, crop)
        else:
            self._hurried_crop = 0.0

    def advance(
        self, needed: float, framed: float, limit: float, intervals_s: Float, output_speed: float = 0.0
    ) -> Float:
        """Move on by one frame. Return its crop and the expected ones after it (n,), for frames `intervals_s` apart.

        The crop never exceeds the `limit`. It returns quickly from beyond `framed`, where a subject does not fit.
        Otherwise it shrinks only while the output moves, at `output_speed` units per second.
        """
        parameters = self._parameters
        interval_s = float(intervals_s[0])
        self._time_s += interval_s
        while self._peaks and self._peaks[-1][1] <= needed:
            self._peaks.pop()
        self._peaks.append((self._time_s, needed))
        while self._peaks[0][0] < self._time_s - parameters.hold_s:
            self._peaks.popleft()
        peak, hidden = self._peaks[0][1], min(output_speed / parameters.hiding_speed, 1)
        if needed >= limit or needed > self._goal * (hidden + (1 - hidden) * parameters.resting_shortfall):
            self._goal = min(needed, limit)
        elif hidden == 1 and self._time_s > 2 * parameters.opening_s:
            self._goal = min(self._goal, peak)
        release = min(parameters.release_speed * output_speed, parameters.speed)
        self._usable = min(max(parameters.usable * peak, self._usable - release * interval_s), limit)
        wanted = min(self._goal, framed, limit)
        outwards = parameters.speed if self._crop > framed else release
        ease_s = parameters.ease_s
        # The factor 4 makes the response critically damped.
        speed = min(max((wanted - self._crop) / (4 * ease_s), -outwards), parameters.speed)
        if self._hurried_crop:
            ease_s = self._hurried_ease_s
            speed = max(speed, min((self._hurried_crop - self._crop) / (4 * ease_s), parameters.jolt_speed))
        self._speed += (speed - self._speed) * min(interval_s / ease_s, 1)
        crop = self._crop + self._speed * np.cumsum(intervals_s)
        crop = np.minimum(crop.clip(min(self._crop, wanted), max(self._crop, wanted)), limit)
        self._crop = float(crop[0])
        return np.asarray(crop)
