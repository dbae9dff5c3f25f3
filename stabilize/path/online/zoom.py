"""The crop of the online solver: as much as the camera's shake needs, and changed where motion hides the zoom.

A crop is a fraction of the width.

With little look-ahead, a shot starts at the crop limit, because a crop that grows with the shake leaves far more
acceleration and zoom. Otherwise a still camera reserves no crop, or all steady footage would be cropped. Zooming
out for a fast pan would add visible zoom without making the pan steady.
"""

from collections import deque

import numpy as np

from stabilize.core import Float
from stabilize.core.outlook import Outlook
from stabilize.geometry.smoothing import frame_count
from stabilize.path.online.parameters import OnlineParameters, ZoomParameters
from stabilize.path.online.shake import jolt_size, shake_speed
from stabilize.runtime.row_queue import RowQueue
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import values_at
from stabilize.settings.values import KeyedCrop

SETTLING_TIMES = 8  # multiples of `ease_s` in which the critically damped zoom covers 90 % of its way
SHAKE_REVIEW_S = 0.1  # after the opening of a shot, the speed of its shake is measured only this often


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
    return needed * (1 + parameters.first_s / known_s) if known_s > parameters.first_known_s_min else 1.0


def approached_limit(max_crop: KeyedCrop, time_s: float, *, parameters: ZoomParameters) -> float:
    """Return the crop limit at a time, lowered so that a slow zoom meets the keyframes ahead."""
    keyframes = max_crop if isinstance(max_crop, tuple) else ()
    ahead = (limit + parameters.speed * (key_s - time_s) for key_s, limit in keyframes if key_s > time_s)
    return min([float(values_at(max_crop, np.array([time_s]))[0]), *ahead])


class DynamicZoom:
    """Chooses the crop of one shot by its shake. `frame` and `output` (2,) are half spans."""

    def __init__(self, frame: Float, output: Float, parameters: OnlineParameters) -> None:
        self._spans, self._parameters = (frame, output), parameters
        self._zoom: Zoom | None = None
        self._past = RowQueue((3,))  # velocities of the camera, per second
        self._shake, self._shake_age_s = np.zeros(3), 0.0
        self._mean_velocity = np.zeros(2)  # of the output

    @property
    def usable_fraction(self) -> float:
        """The fraction of the room that the shake so far gives a reason to use."""
        return 1.0 if self._zoom is None else self._zoom.usable_fraction

    @property
    def shake_travel(self) -> Float:
        """The distances (3,) in x, y and roll for which the latest shake needs room."""
        return self._shake * self._parameters.zoom.travel_s

    def advance(
        self,
        outlook: Outlook,
        config: PathConfig,
        moves: Float,
        output_velocity: Float,
        *,
        reserved: Float,
        framed: float,
        used: float,
        edge_gain: float = 1.0,
    ) -> Float:
        """Return the crop (n,) of the due frame and of the later ones.

        Args:
            outlook: What is known of the camera.
            config: The settings, without keyframes.
            moves: (3, n) the camera's motion into those frames.
            output_velocity: (3,) of the output, per second.
            reserved: (2,) room in x and y that the shake cannot use.
            framed: The largest crop at which a subject fits.
            used: The largest fraction of its room that the last frame's crop used in x or y.
            edge_gain: How much more room than a shift the turn of the view needs.
        """
        assert not isinstance(config.max_crop, tuple)
        limit, intervals_s, zoom = config.max_crop, outlook.interval_s[outlook.position :], self._parameters.zoom
        velocity, jolt = self._measure(outlook, moves / intervals_s)
        if config.zoom == "static":
            return np.full(len(intervals_s), limit)
        at_edge = self._shake * (edge_gain, edge_gain, 1)
        needed = needed_crop(at_edge[:, None], reserved, *self._spans, parameters=zoom)
        light_max = zoom.least * limit
        for_jolt = min(crop_for_travel(zoom.jolt_room * jolt, np.zeros(2), *self._spans), light_max)
        least = max(min(zoom.headroom * needed, light_max), for_jolt)
        needed = limit if config.tripod or config.center else max(needed, least)
        lead_s = float(intervals_s[1:].sum())
        if self._zoom is None:
            # What looks like a pan in the first frames of a shaky shot may be a part of its sway.
            shake_max = zoom.headroom * self._shake[:, None] if velocity.shape[1] > 1 else np.inf
            first = needed_crop(np.minimum(np.abs(velocity), shake_max), reserved, *self._spans, parameters=zoom)
            first = first_crop(first, lead_s, parameters=zoom)
            self._zoom = Zoom(min(max(first, needed), framed, limit), parameters=zoom)
        self._zoom.make_room(for_jolt, lead_s)
        self._mean_velocity += (output_velocity[:2] - self._mean_velocity) * min(intervals_s[0] / zoom.output_s, 1)
        output_speed = float(min(np.hypot(*self._mean_velocity), np.hypot(*output_velocity[:2])))
        return self._zoom.advance(needed, framed, limit, intervals_s, output_speed, is_short=used > zoom.full_room)

    def _measure(self, outlook: Outlook, coming: Float) -> tuple[Float, Float]:
        """Update the shake by the camera's coming velocities (3, n). Return the latest ones, and their jolt (3,)."""
        intent, interval_s = self._parameters.intent, outlook.typical_interval_s
        window = max(frame_count(intent.window_s, interval_s), 4)
        if outlook.position:
            self._past.append(coming[:, 0])
            self._past.keep_last(window)
        velocity = np.hstack([self._past.rows.T, coming[:, 1:]])[:, -window:]
        if velocity.shape[1] < 2:
            return velocity, np.zeros(3)
        self._shake_age_s += interval_s
        if self._shake_age_s >= SHAKE_REVIEW_S or len(self._past) * interval_s < self._parameters.zoom.opening_s:
            self._shake, self._shake_age_s = shake_speed(velocity, interval_s, self._parameters), 0.0
        return velocity, jolt_size(velocity, interval_s, intent)


class Zoom:
    """Moves the crop of one shot towards what is needed, from its first value on."""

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
        self,
        needed: float,
        framed: float,
        limit: float,
        intervals_s: Float,
        output_speed: float = 0.0,
        *,
        is_short: bool = False,
    ) -> Float:
        """Move on by one frame. Return its crop and the expected ones after it (n,), for frames `intervals_s` apart.

        The crop never exceeds the `limit`. It returns quickly from beyond `framed`, where a subject does not fit.
        Otherwise it shrinks only while the output moves, at `output_speed` units per second. If the room `is_short`,
        the crop grows with any need, because the output cannot rest anyway.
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
        shortfall_min = 1 if is_short else hidden + (1 - hidden) * parameters.resting_shortfall
        if needed >= limit or needed > self._goal * shortfall_min:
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
