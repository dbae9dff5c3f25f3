"""The crop of the online solver: as much as the camera's motion needs, within the limit, and changed only slowly.

A crop is a fraction of the width.
"""

from __future__ import annotations

from collections import deque

import numpy as np

from stabilize.core import Float
from stabilize.fields.smoothing import in_frames
from stabilize.path.online.parameters import ZOOM
from stabilize.settings.keyframes import values_at
from stabilize.settings.values import KeyedCrop


def needed_crop(velocity: Float, reach: Float, frame: Float, output: Float, interval_s: float) -> float:
    """Return the crop that leaves room for a camera's recent velocities (3, n) in x, y and roll, per second.

    `reach` (2,) is that of the wobble, and `frame` and `output` (2,) are half spans.
    """
    recent = velocity[:, -round(in_frames(ZOOM.speed_s, interval_s)) - 1 :]
    travel = np.sqrt((recent**2).sum(axis=1) / max(recent.shape[1], 1)) * ZOOM.travel_s
    return max(float((1 - (frame - np.hypot(travel[:2], travel[2] * output[::-1]) - reach) / output).max()), 0.0)


def first_crop(needed: float, known_s: float) -> float:
    """Return the crop at the start of a shot. The less is known of the shot, the more room is reserved."""
    return needed * (1 + ZOOM.first_s / known_s) if known_s else 1.0


def approached_limit(max_crop: KeyedCrop, time_s: float) -> float:
    """Return the crop limit at a time, lowered so that a slow zoom meets the keyframes ahead."""
    keyframes = max_crop if isinstance(max_crop, tuple) else ()
    ahead = (limit + ZOOM.speed * (key_s - time_s) for key_s, limit in keyframes if key_s > time_s)
    return min([float(values_at(max_crop, np.array([time_s]))[0]), *ahead])


class Zoom:
    """The crop of one shot, from its first value on."""

    def __init__(self, crop: float) -> None:
        self._crop, self._speed, self._time_s = crop, 0.0, 0.0
        self._peaks = deque([(0.0, crop)])  # time and need; each is the largest need since its time

    def advance(self, needed: float, framed: float, limit: float, intervals_s: Float) -> Float:
        """Move on by one frame. Return its crop and the expected ones after it (n,), for frames `intervals_s` apart.

        The crop never exceeds the `limit`. It returns quickly from beyond `framed`, where a subject does not fit.
        """
        interval_s = float(intervals_s[0])
        self._time_s += interval_s
        while self._peaks and self._peaks[-1][1] <= needed:
            self._peaks.pop()
        self._peaks.append((self._time_s, needed))
        while self._peaks[0][0] < self._time_s - ZOOM.hold_s:
            self._peaks.popleft()
        wanted = min(self._peaks[0][1], framed, limit)
        outwards = ZOOM.speed if self._crop > framed else ZOOM.release_speed
        speed = min(max((wanted - self._crop) / (4 * ZOOM.ease_s), -outwards), ZOOM.speed)  # critically damped
        self._speed += (speed - self._speed) * min(interval_s / ZOOM.ease_s, 1)
        crop = self._crop + self._speed * np.cumsum(intervals_s)
        crop = np.minimum(crop.clip(min(self._crop, wanted), max(self._crop, wanted)), limit)
        self._crop = float(crop[0])
        return np.asarray(crop)
