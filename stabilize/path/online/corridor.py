"""The corridors in which the online crop stays to keep the horizon level, or a subject in view.

The policy knows only a room with a middle. A corridor therefore takes the place of that room, as far as it lies in it.
"""

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float
from stabilize.core.outlook import Outlook
from stabilize.geometry.warp import Margin
from stabilize.path.online.parameters import ControlParameters
from stabilize.path.parameters import PathParameters
from stabilize.path.prepare.framing import ANYWHERE_UNITS, Framing, framing_of
from stabilize.settings import PathConfig

SETTLED_UNITS = 1e-4  # a smaller revision of a corridor is invisible; in radians for the roll


@dataclass(frozen=True, slots=True)
class Corridor:
    """The offsets that the crop may have along k axes, in the due frame and the later ones, n in total."""

    middle: Float
    """(k, n)."""
    slack: Float
    """(k, n) largest distance from the middle."""

    def first(self) -> Corridor:
        """Return the corridor of the due frame."""
        return Corridor(self.middle[:, :1], self.slack[:, :1])

    def limit(self, offset: Float) -> Float:
        """Return the nearest offsets (k, m) within the corridor of the first m frames."""
        middle, slack = self.middle[:, : offset.shape[1]], self.slack[:, : offset.shape[1]]
        return np.minimum(np.maximum(offset, middle - slack), middle + slack)


def within_room(corridor: Corridor | None, room: Float, width_min: Float | float = 0.0) -> Corridor:
    """Return the part of a corridor that lies within the largest offsets `room` (k, n); without one, all of the room.

    A corridor at the edge of the room is widened inwards to `width_min`, or the camera's tremor would show.
    """
    if corridor is None:
        return Corridor(np.zeros_like(room), room)
    low = np.maximum(np.minimum(corridor.middle - corridor.slack, room - width_min), -room)
    high = np.minimum(np.maximum(corridor.middle + corridor.slack, width_min - room), room)
    return Corridor((high + low) / 2, (high - low) / 2)


def fade_out(distance: Float, speed: Float, later_s: Float, parameters: ControlParameters) -> tuple[Float, Float]:
    """Return the values and the speeds (k, n), at later times (n,), of distances (k,) that return to 0.

    The return is critically damped. A large distance takes longer, to limit its acceleration.
    """
    largest = max(np.abs(distance).max(), SETTLED_UNITS)
    rate = min(1 / parameters.revision_s, np.sqrt(parameters.revision_acceleration / largest))
    slope, decay = (speed + rate * distance)[:, None], np.exp(-rate * later_s)
    later_distance = (distance[:, None] + slope * later_s) * decay
    return later_distance, slope * decay - rate * later_distance


class RevisionFade:
    """Lets each revision of a corridor of k axes take effect gradually, because a sudden one would be a jerk."""

    def __init__(self, axes: int, parameters: ControlParameters) -> None:
        self._parameters = parameters
        self._last: Float | None = None  # (2k,) the middle and the slack that were estimated for the last frame
        self._pending, self._pending_speed = np.zeros((2, 2 * axes))  # the revisions that have not taken effect

    @property
    def is_settled(self) -> bool:
        """Whether all revisions have taken effect."""
        return bool(np.abs(self._pending).max() < SETTLED_UNITS)

    def advance(self, estimate: Corridor, outlook: Outlook) -> Corridor:
        """Return the corridor from the due frame on, given its newest estimate for all frames of the outlook."""
        position, rows = outlook.position, np.vstack([estimate.middle, estimate.slack])
        if self._last is not None:
            self._pending += self._last - rows[:, position - 1]
        self._last = rows[:, position]

        later_s = np.cumsum(outlook.interval_s[position:])
        pending, speed = fade_out(self._pending, self._pending_speed, later_s, self._parameters)
        self._pending, self._pending_speed = pending[:, 0], speed[:, 0]
        middle, slack = np.split(rows[:, position:] + pending, 2)
        return Corridor(middle, np.maximum(slack, 0))


class HorizonFollower:
    """The corridor of the roll in one shot, for `--horizon`. It fades in and out where the log starts and ends."""

    def __init__(self, parameters: ControlParameters) -> None:
        self._fade = RevisionFade(1, parameters)

    def advance(self, outlook: Outlook, config: PathConfig, free_roll: float) -> Corridor | None:
        """Return the corridor from the due frame on, if there is one. Without one, the roll may reach `free_roll`."""
        if config.horizon_deg is None:
            return None
        assert not isinstance(config.horizon_deg, tuple)
        frames = np.arange(len(outlook.step))
        middle, slack = np.zeros(len(frames)), free_roll
        if outlook.level is not None and (known := np.isfinite(outlook.level))[outlook.position]:
            middle, slack = np.interp(frames, frames[known], outlook.level[known]), np.radians(config.horizon_deg)
        corridor = self._fade.advance(Corridor(middle[None], np.full((1, len(frames)), slack)), outlook)
        return None if outlook.level is None and self._fade.is_settled else corridor


class CorridorFollower:
    """The corridor of x and y in one shot, which keeps a subject in view."""

    def __init__(self, margin: Margin, output: Float, parameters: PathParameters) -> None:
        self._margin, self._output = margin, output
        self._framing, self._control = parameters.framing, parameters.online.control
        self._fade = RevisionFade(2, self._control)
        self._latest: Framing | None = None
        self._position = 0  # of the due frame among those of the latest framing

    def advance(
        self, outlook: Outlook, config: PathConfig, room_max: Float, scale: float
    ) -> tuple[Corridor | None, float]:
        """Return the corridor from the due frame on, if there is one, and the smallest scale at which a subject fits.

        `room_max` (2,) is the room at the crop limit. A fade from beyond it would have no effect at first. `scale` is
        that of the last crop.
        """
        subject, is_placed = outlook.subject, any(self._margin) or config.center
        self._position += 1
        # An estimate takes time. Only a window that is placed around the subject needs one for every frame.
        if subject is None or subject.is_review_due or is_placed:
            camera, margin = None if subject is None else subject.review(), self._margin
            self._latest = None if camera is None else framing_of(camera, config, margin, parameters=self._framing)
            self._position = outlook.position
        framing, count, scale_min = self._latest, len(outlook.step), 0.0
        if framing is None:
            usual = self._framing.slack_without_subject if any(self._margin) and not config.tripod else ANYWHERE_UNITS
            estimate = np.repeat([[0.0], [0.0], [usual], [usual]], count, axis=1)
        else:
            frames = (np.arange(count) - outlook.position + self._position).clip(0, len(framing.half) - 1)
            scale_min = float((framing.half[frames[outlook.position]] / self._output).max())
            estimate = self._estimate(framing, max(scale, scale_min))[frames].T
        reachable = within_room(Corridor(*np.split(estimate, 2)), room_max[:, None], self._control.tremor_room)
        faded = self._fade.advance(reachable, outlook)
        if framing is None and self._fade.is_settled and not is_placed:
            return None, 0.0
        return Corridor(faded.middle, np.maximum(faded.slack, self._framing.slack_min)), scale_min

    def _estimate(self, framing: Framing, scale: float) -> Float:
        """Return the middle and the slack (m, 4) of a window with this scale."""
        middle = framing.middle
        slack = (scale * self._output - framing.half).clip(self._framing.slack_min, framing.slack_max)
        if framing.centred is not None:
            centre_slack = self._control.centre_slack / np.maximum(framing.presence[:, None], 1e-3)
            narrower = np.minimum(slack, centre_slack)
            middle, slack = middle + (framing.centred - middle).clip(narrower - slack, slack - narrower), narrower
        return np.hstack([middle, slack])
