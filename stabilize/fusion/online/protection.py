"""Keep the wobble of a stream from bending a subject. `geometry.subject` has the model."""

import numpy as np

from stabilize.core import Float, UInt8
from stabilize.core.outlook import SUBJECT_REVIEW_S, SubjectSighting
from stabilize.geometry.parameters import SubjectProtectionParameters
from stabilize.geometry.subject import nearest_affine, node_mask, shake_gains


class SubjectProtection:
    """Follows the outline of one shot's subject, and how much of the background's shake it shares."""

    def __init__(self, parameters: SubjectProtectionParameters) -> None:
        self._parameters = parameters
        self._goal, self._gains = np.zeros(3), np.zeros(3)  # the strength, and the gains of tremor and swings
        self._cover: UInt8 | None = None
        self._mask = np.zeros(0)
        self._swings: Float | None = None  # the slow part of the wobble

    def apply(
        self, wobble: Float, subject: SubjectSighting | None, cover: UInt8 | None, position: int, interval_s: float
    ) -> Float:
        """Return the wobble (rows, cols, 2) of the due frame, in which the subject has this `cover` if it is known."""
        if subject is None:
            self._goal[0] = 0
        elif subject.is_review_due:
            self._review(subject, position)
        self._gains += (self._goal - self._gains) * (min(interval_s / SUBJECT_REVIEW_S, 1) if position else 1)
        strength, tremor_gain, swing_gain = self._gains
        self._cover = cover if cover is not None and cover.any() else self._cover
        if strength < 0.01 or self._cover is None:
            self._swings = None
            return wobble
        mask = node_mask(self._cover[None], self._parameters.edge_cells)[..., None]
        if self._swings is None:
            self._swings, self._mask = wobble, mask
        gain = -np.expm1(-interval_s / self._parameters.tremor_sigma_s)
        self._swings = self._swings + gain * (wobble - self._swings)
        self._mask = self._mask + gain * (mask - self._mask)
        shared = tremor_gain * (wobble - self._swings) + swing_gain * self._swings
        return np.asarray(wobble + (strength * self._mask * (nearest_affine(shared[None], self._mask) - wobble))[0])

    def _review(self, sighting: SubjectSighting, position: int) -> None:
        camera, parameters = sighting.review(), self._parameters
        subject, timeline = camera.subject, camera.timeline
        if subject is None or subject.cover is None:
            self._goal[0] = 0
            return
        self._cover = subject.cover[position]
        self._goal[0] = np.interp(subject.share[position], parameters.area_range, (0, 1))
        self._goal[1:] = shake_gains(camera.step, subject, camera.shots[0], timeline.interval_s, parameters)[position]
