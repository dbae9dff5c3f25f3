"""Tracks one box from frame to frame, in either direction of time.

Where the object is and how it moved are separate questions. A template answers the first: it is renewed slowly, so the
background behind the object fades from it and a turning object does not. But its best match can jump, and a jump in the
steps becomes a jerk of the whole output. So a step counts only if it was also measured between the two frames alone:

- by point tracks inside the box, or, where there are no corners, by a distinct match that leads back to where it began;
- and it continues the previous velocity, in the frame or against the background. Any other step needs both kinds of
  evidence, and a jolt of the camera that explains it, unless the camera's motion is unknown.

Everything else is a pair of weight 0, which the path bridges. While nothing looks like the object, the template is
kept, the position moves on with the background, and the search widens.
"""

from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float, Float32, UInt8
from stabilize.motion.fitting.models import transfer
from stabilize.motion.objects.box_flow import box_flow
from stabilize.motion.objects.template import Peak, best_match, patch
from stabilize.motion.parameters import PARAMETERS, MotionParameters


@dataclass(frozen=True, slots=True)
class Fix:
    """The object in one frame."""

    at: Float
    """(2,) px; a guess while it is lost."""
    step: Float
    """(2,) px from the previous frame; 0 where the weight is 0."""
    weight: float
    """Confidence in the step, 0 to 1."""
    area: float
    """Of the box, px squared; 0 while it is lost."""


@dataclass(frozen=True, slots=True)
class _Step:
    to: Float
    """(2,) px: the new position, which also makes up for drift."""
    shift: Float
    """(2,) px: the measured motion."""
    weight: float
    scale: float = 1.0


class BoxTrack:
    """Follows the box of this centre and size (2,), px, from the frame `gray` on."""

    def __init__(self, gray: UInt8, at: Float, size: Float, parameters: MotionParameters = PARAMETERS) -> None:
        self._parameters = parameters
        thresholds = parameters.box_track
        self._size, self._side = size, float(np.sqrt(size.prod()))
        self._reduction = max(self._side / thresholds.template_max_px, 1.0)
        width, height = (2 * np.rint(size / self._reduction / 2).clip(2, None) + 1).astype(int).tolist()
        self._template_size = width, height
        self._gray, self._small, self._at = gray, self._reduced(gray), at
        self._template = self._look(self._small, at)
        self._slip_px = thresholds.slip_px + thresholds.slip_sides * self._side
        self._velocity = np.zeros(2)  # in the frame, px/s
        self._relative = np.zeros(2)  # against the background, px/s
        self._miss_px = thresholds.miss_max_px  # running mean; the velocity is not known at first
        self._scale = 1.0
        self._lost_s = self._unsearched_s = 0.0
        self._unconfirmed = 0

    @property
    def fix(self) -> Fix:
        """The box in the latest frame, without a step."""
        return Fix(self._at, np.zeros(2), 0.0, 0.0 if self._lost_s else (self._scale * self._side) ** 2)

    @property
    def is_distinct(self) -> bool:
        """Whether the template can be told from its surroundings, unlike a plain area or a straight edge."""
        thresholds = self._parameters.box_track
        peak = self._match(self._small, self._template, self._at[None], self._side / max(self._gray.shape))
        return peak.score > thresholds.near_score_min and peak.margin > thresholds.margin_min

    def advance(self, gray: UInt8, interval_s: float, H_next_prev: Float | None) -> Fix:
        """Move on to the next frame. `H_next_prev` (3, 3) is the background's motion in px; None: not measured."""
        thresholds = self._parameters.box_track
        small, interval_s = self._reduced(gray), max(interval_s, 1e-6)
        carried = None if H_next_prev is None else transfer(H_next_prev, self._at) - self._at
        predicted = self._predict(carried, interval_s)
        peak, step = self._search(small, self._at + predicted, interval_s), None
        if not self._lost_s and peak is not None:
            step = self._step_to(gray, small, peak, predicted)
        renewed_s = thresholds.fast_update_s if step is None else thresholds.update_s
        if not self._lost_s and step is None:
            step = self._step_by_points(gray, small, predicted)
        if step is not None:
            fix = self._hold(small, step.to, interval_s / renewed_s)
            if self._accept(step, predicted, carried, interval_s):
                fix = replace(fix, step=step.shift, weight=step.weight)
        else:
            self._miss_px += thresholds.miss_growth_px * (self._miss_px < thresholds.miss_max_px)
            self._unconfirmed = thresholds.confirming_pairs
            if peak is not None and self._is_object(peak, self._at + predicted):
                fix = self._hold(small, peak.at, interval_s / thresholds.update_s)
            else:
                fix = self._coast(predicted[0], interval_s)
        self._gray, self._small = gray, small
        return fix

    def _predict(self, carried: Float | None, interval_s: float) -> Float:
        """Likely steps (k, 2): at the same velocity against the background, which is `carried`, and in the frame."""
        in_frame = self._velocity * interval_s
        if carried is None:
            return in_frame[None]
        return np.array([carried + self._relative * interval_s, in_frame])

    def _search(self, small: UInt8, predictions: Float, interval_s: float) -> Peak | None:
        """The best match, if it is good enough to be the object."""
        thresholds = self._parameters.box_track
        self._unsearched_s += interval_s
        if self._lost_s > thresholds.full_search_after_s and self._unsearched_s < thresholds.full_search_interval_s:
            return None
        self._unsearched_s = 0.0
        peak = self._match(
            small,
            self._template,
            predictions,
            min(thresholds.search_radius + self._lost_s / thresholds.full_search_after_s, 1),
        )
        return peak if peak.score > thresholds.score_min and self._is_inside(peak.at) else None

    def _is_object(self, peak: Peak, predictions: Float) -> bool:
        """Whether a match that no measured step leads to is the object: the further away, the better it must be."""
        thresholds = self._parameters.box_track
        sides = _distance(peak.at, predictions) / self._side
        if sides < 0.5 and self._lost_s < thresholds.coast_s:
            return True
        if sides < thresholds.near_sides:
            return peak.score > thresholds.near_score_min and peak.margin > thresholds.margin_min
        return peak.score > thresholds.far_score_min and peak.margin > 2 * thresholds.margin_min

    def _step_to(self, gray: UInt8, small: UInt8, peak: Peak, predicted: Float) -> _Step | None:
        """The step to a match; None if the two frames do not confirm it."""
        thresholds = self._parameters.box_track
        shift, score = peak.at - self._at, min(peak.score, 1.0)
        flow = box_flow(self._gray, gray, self._at, self._size, shift, parameters=self._parameters)
        if flow is None or flow.support < thresholds.support_min:
            start = self._way_back(small, peak, predicted) if self._is_expected(shift, predicted) else None
            return None if start is None else _Step(peak.at, peak.at - start, score / 2)
        apart = _distance(shift, flow.shift)
        if apart > 2 * self._slip_px:
            return None
        limit_px = thresholds.correction_max_px
        shift = flow.shift + (shift - flow.shift) * limit_px / max(apart, limit_px)
        if not self._is_expected(shift, predicted) and self._way_back(small, peak, predicted) is None:
            return None
        return _Step(peak.at, shift, score * (1 + flow.support) / 2, flow.scale)

    def _way_back(self, small: UInt8, peak: Peak, predicted: Float) -> Float | None:
        """Where (2,) a match is in the previous frame; None unless that is the object, distinctly in both frames."""
        thresholds = self._parameters.box_track
        back = self._match(self._small, self._look(small, peak.at), peak.at - predicted, thresholds.search_radius)
        is_distinct = min(peak.margin, back.margin) > thresholds.margin_min
        return back.at if is_distinct and _distance(back.at, self._at) < self._slip_px else None

    def _step_by_points(self, gray: UInt8, small: UInt8, predicted: Float) -> _Step | None:
        """The step of an object that changes faster than the template does, as a running animal."""
        thresholds = self._parameters.box_track
        flows = (
            box_flow(self._gray, gray, self._at, self._size, guess, parameters=self._parameters) for guess in predicted
        )
        flow = max(filter(None, flows), key=lambda one: one.support, default=None)
        if flow is None or flow.support < thresholds.support_alone_min or not self._is_expected(flow.shift, predicted):
            return None
        to = self._at + flow.shift
        if (
            not self._is_inside(to)
            or self._match(small, self._template, to[None], 0).score < thresholds.tracked_score_min
        ):
            return None
        return _Step(to, flow.shift, flow.support / 2, flow.scale)

    @property
    def _gate_px(self) -> float:
        thresholds = self._parameters.box_track
        return thresholds.gate_px + thresholds.gate_ratio * self._miss_px

    def _is_expected(self, shift: Float, predicted: Float) -> bool:
        return _distance(shift, predicted) < self._gate_px

    def _is_inside(self, at: Float) -> bool:
        """What has left the frame still matches at its edge."""
        thresholds = self._parameters.box_track
        return bool(
            (at >= thresholds.edge_px).all() and (at < np.array(self._gray.shape[::-1]) - thresholds.edge_px).all()
        )

    def _accept(self, step: _Step, predicted: Float, carried: Float | None, interval_s: float) -> bool:
        """Learn the velocity and size from a step; return whether it counts."""
        thresholds = self._parameters.box_track
        miss_px = _distance(step.shift, predicted)
        is_jump = False
        if carried is not None:  # with a jolt of the camera, what is at another distance moves differently
            jolt_px = _distance(carried, (self._velocity - self._relative) * interval_s)
            is_jump = miss_px > self._gate_px + jolt_px
        counts = not is_jump and (not self._unconfirmed or miss_px < thresholds.gate_px)
        self._unconfirmed = thresholds.confirming_pairs if is_jump else 0 if counts else self._unconfirmed - 1
        self._miss_px += thresholds.miss_rate * (miss_px - self._miss_px)
        self._velocity = step.shift / interval_s
        if carried is not None:
            self._relative = (step.shift - carried) / interval_s
        self._scale = float(np.clip(self._scale * step.scale, *thresholds.scale_range))
        return counts

    def _hold(self, small: UInt8, at: Float, time_constants: float) -> Fix:
        self._at, self._lost_s = at, 0.0
        self._template += (1 - np.exp(-time_constants)) * (self._look(small, at) - self._template)
        return self.fix

    def _coast(self, step: Float, interval_s: float) -> Fix:
        size = np.array(self._gray.shape[::-1])
        self._at = (self._at + step).clip(-size, 2 * size)
        self._lost_s += interval_s
        decay = np.exp(-interval_s / self._parameters.box_track.coast_s)
        self._velocity, self._relative = decay * self._velocity, decay * self._relative
        return self.fix

    def _reduced(self, gray: UInt8) -> UInt8:
        if self._reduction == 1:
            return gray
        factor = 1 / self._reduction
        return np.asarray(cv2.resize(gray, None, fx=factor, fy=factor, interpolation=cv2.INTER_AREA), np.uint8)

    def _look(self, small: UInt8, at: Float) -> Float32:
        return patch(small, (at + 0.5) / self._reduction - 0.5, self._template_size)

    def _match(self, small: UInt8, template: Float32, predictions: Float, reach: float) -> Peak:
        """`best_match` in a reduced frame, with positions in the full one and a reach in long sides."""
        peak = best_match(
            small, template, (predictions + 0.5) / self._reduction - 0.5, reach * max(small.shape), self._parameters
        )
        return replace(peak, at=(peak.at + 0.5) * self._reduction - 0.5)


def _distance(point: Float, others: Float) -> float:
    """From a point (2,) to another, or to the nearest of several (k, 2)."""
    return float(np.linalg.norm(others - point, axis=-1).min())
