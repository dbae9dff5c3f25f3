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

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float, Float32, UInt8
from stabilize.motion.fitting.models import transfer
from stabilize.motion.objects.box_flow import box_flow
from stabilize.motion.objects.template import Peak, best_match, patch

TEMPLATE_PX_MAX = 48  # geometric mean of its sides: a larger box is matched in a reduced frame
REACH = 0.1  # of the frame's long side: how far from its prediction the object is searched for
RESEMBLES, HELD = 0.2, 0.5  # score from which a place is still the object: where its point tracks lead, and by itself
FOUND, FOUND_FAR = 0.7, 0.85  # score from which a match is the lost object: near its prediction, and anywhere
NEAR_SIDES = 2.0  # in box widths
EDGE_PX = 4  # distance from the frame's edge within which the object is out of sight
DISTINCT = 0.08  # margin of a match over its rivals from which on it is not ambiguous
SUPPORT_MIN, SUPPORT_ALONE = 0.3, 0.5  # fraction of the corners that must agree: with the template, and without it
RENEWED_S, CHANGING_S = 0.3, 0.08  # time constant of the template: usually, and while only point tracks keep up
COAST_S = 0.3  # time constant with which a hidden object is assumed to come to rest against the background
SEARCH_S = 1.0  # after so long without the object, the search covers the whole frame,
SEARCH_INTERVAL_S = 0.1  # but only this often
GATE_PX, GATE_RATIO = 1.5, 3.0  # a step may miss its prediction by this, plus so many times the usual miss
MISS_RATE, MISS_GROWTH_PX, MISS_PX_MAX = 0.2, 0.5, 6.0  # of that running mean; it grows with each doubtful pair
SLIP_PX, SLIP_SIDES = 1.5, 0.05  # by which two measurements of a step may differ
PULL_PX = 0.3  # most by which the template, which does not drift, corrects the step of the point tracks
CONFIRMING_PAIRS = 2  # good pairs after a doubtful one that do not count yet, if the velocity has changed
SCALES = 0.25, 4.0  # limits of the object's size against that at the start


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

    def __init__(self, gray: UInt8, at: Float, size: Float) -> None:
        self._size, self._side = size, float(np.sqrt(size.prod()))
        self._reduction = max(self._side / TEMPLATE_PX_MAX, 1.0)
        width, height = (2 * np.rint(size / self._reduction / 2).clip(2, None) + 1).astype(int).tolist()
        self._template_size = width, height
        self._gray, self._small, self._at = gray, self._reduced(gray), at
        self._template = self._look(self._small, at)
        self._slip_px = SLIP_PX + SLIP_SIDES * self._side
        self._velocity = np.zeros(2)  # in the frame, px/s
        self._relative = np.zeros(2)  # against the background, px/s
        self._miss_px = MISS_PX_MAX  # running mean; the velocity is not known at first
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
        peak = self._match(self._small, self._template, self._at[None], self._side / max(self._gray.shape))
        return peak.score > FOUND and peak.margin > DISTINCT

    def advance(self, gray: UInt8, interval_s: float, H_next_prev: Float | None) -> Fix:
        """Move on to the next frame. `H_next_prev` (3, 3) is the background's motion in px; None: not measured."""
        small, interval_s = self._reduced(gray), max(interval_s, 1e-6)
        carried = None if H_next_prev is None else transfer(H_next_prev, self._at) - self._at
        predicted = self._predict(carried, interval_s)
        peak, step = self._search(small, self._at + predicted, interval_s), None
        if not self._lost_s and peak is not None:
            step = self._step_to(gray, small, peak, predicted)
        renewed_s = CHANGING_S if step is None else RENEWED_S
        if not self._lost_s and step is None:
            step = self._step_by_points(gray, small, predicted)
        if step is not None:
            fix = self._hold(small, step.to, interval_s / renewed_s)
            if self._accept(step, predicted, carried, interval_s):
                fix = replace(fix, step=step.shift, weight=step.weight)
        else:
            self._miss_px += MISS_GROWTH_PX * (self._miss_px < MISS_PX_MAX)
            self._unconfirmed = CONFIRMING_PAIRS
            if peak is not None and self._is_object(peak, self._at + predicted):
                fix = self._hold(small, peak.at, interval_s / RENEWED_S)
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
        self._unsearched_s += interval_s
        if self._lost_s > SEARCH_S and self._unsearched_s < SEARCH_INTERVAL_S:
            return None
        self._unsearched_s = 0.0
        peak = self._match(small, self._template, predictions, min(REACH + self._lost_s / SEARCH_S, 1))
        return peak if peak.score > HELD and self._is_inside(peak.at) else None

    def _is_object(self, peak: Peak, predictions: Float) -> bool:
        """Whether a match that no measured step leads to is the object: the further away, the better it must be."""
        sides = _distance(peak.at, predictions) / self._side
        if sides < 0.5 and self._lost_s < COAST_S:
            return True
        if sides < NEAR_SIDES:
            return peak.score > FOUND and peak.margin > DISTINCT
        return peak.score > FOUND_FAR and peak.margin > 2 * DISTINCT

    def _step_to(self, gray: UInt8, small: UInt8, peak: Peak, predicted: Float) -> _Step | None:
        """The step to a match; None if the two frames do not confirm it."""
        shift, score = peak.at - self._at, min(peak.score, 1.0)
        flow = box_flow(self._gray, gray, self._at, self._size, shift)
        if flow is None or flow.support < SUPPORT_MIN:
            start = self._way_back(small, peak, predicted) if self._is_expected(shift, predicted) else None
            return None if start is None else _Step(peak.at, peak.at - start, score / 2)
        apart = _distance(shift, flow.shift)
        if apart > 2 * self._slip_px:
            return None
        shift = flow.shift + (shift - flow.shift) * PULL_PX / max(apart, PULL_PX)
        if not self._is_expected(shift, predicted) and self._way_back(small, peak, predicted) is None:
            return None
        return _Step(peak.at, shift, score * (1 + flow.support) / 2, flow.scale)

    def _way_back(self, small: UInt8, peak: Peak, predicted: Float) -> Float | None:
        """Where (2,) a match is in the previous frame; None unless that is the object, distinctly in both frames."""
        back = self._match(self._small, self._look(small, peak.at), peak.at - predicted, REACH)
        is_distinct = min(peak.margin, back.margin) > DISTINCT
        return back.at if is_distinct and _distance(back.at, self._at) < self._slip_px else None

    def _step_by_points(self, gray: UInt8, small: UInt8, predicted: Float) -> _Step | None:
        """The step of an object that changes faster than the template does, as a running animal."""
        flows = filter(None, (box_flow(self._gray, gray, self._at, self._size, guess) for guess in predicted))
        flow = max(flows, key=lambda one: one.support, default=None)
        if flow is None or flow.support < SUPPORT_ALONE or not self._is_expected(flow.shift, predicted):
            return None
        to = self._at + flow.shift
        if not self._is_inside(to) or self._match(small, self._template, to[None], 0).score < RESEMBLES:
            return None
        return _Step(to, flow.shift, flow.support / 2, flow.scale)

    @property
    def _gate_px(self) -> float:
        return GATE_PX + GATE_RATIO * self._miss_px

    def _is_expected(self, shift: Float, predicted: Float) -> bool:
        return _distance(shift, predicted) < self._gate_px

    def _is_inside(self, at: Float) -> bool:
        """What has left the frame still matches at its edge."""
        return bool((at >= EDGE_PX).all() and (at < np.array(self._gray.shape[::-1]) - EDGE_PX).all())

    def _accept(self, step: _Step, predicted: Float, carried: Float | None, interval_s: float) -> bool:
        """Learn the velocity and size from a step; return whether it counts."""
        miss_px = _distance(step.shift, predicted)
        is_jump = False
        if carried is not None:  # with a jolt of the camera, what is at another distance moves differently
            jolt_px = _distance(carried, (self._velocity - self._relative) * interval_s)
            is_jump = miss_px > self._gate_px + jolt_px
        counts = not is_jump and (not self._unconfirmed or miss_px < GATE_PX)
        self._unconfirmed = CONFIRMING_PAIRS if is_jump else 0 if counts else self._unconfirmed - 1
        self._miss_px += MISS_RATE * (miss_px - self._miss_px)
        self._velocity = step.shift / interval_s
        if carried is not None:
            self._relative = (step.shift - carried) / interval_s
        self._scale = float(np.clip(self._scale * step.scale, *SCALES))
        return counts

    def _hold(self, small: UInt8, at: Float, time_constants: float) -> Fix:
        self._at, self._lost_s = at, 0.0
        self._template += (1 - np.exp(-time_constants)) * (self._look(small, at) - self._template)
        return self.fix

    def _coast(self, step: Float, interval_s: float) -> Fix:
        size = np.array(self._gray.shape[::-1])
        self._at = (self._at + step).clip(-size, 2 * size)
        self._lost_s += interval_s
        decay = np.exp(-interval_s / COAST_S)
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
        peak = best_match(small, template, (predictions + 0.5) / self._reduction - 0.5, reach * max(small.shape))
        return replace(peak, at=(peak.at + 0.5) * self._reduction - 0.5)


def _distance(point: Float, others: Float) -> float:
    """From a point (2,) to another, or to the nearest of several (k, 2)."""
    return float(np.linalg.norm(others - point, axis=-1).min())
