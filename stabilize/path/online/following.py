"""Add a subject's motion to the camera's in a stream. `prepare.subject` chooses the weight of each frequency band."""

import numpy as np

from stabilize.core import Float
from stabilize.core.outlook import Outlook, SubjectSighting
from stabilize.geometry.similarity import to_complex
from stabilize.geometry.subject import displacement_at
from stabilize.path.prepare.acceleration_limit import allowed_acceleration
from stabilize.path.prepare.parameters import SubjectParameters
from stabilize.path.prepare.subject import (
    blend_steps,
    follows_subject,
    frequency_bands,
    interpolate_shifts,
    subject_following,
    subject_presence,
)
from stabilize.settings import PathConfig

WEIGHT_MIN = 0.01  # below it, a subject is not followed


class SubjectFollowing:
    """The weights with which one shot follows its subject. They approach each new estimate gradually."""

    def __init__(self, parameters: SubjectParameters) -> None:
        self._parameters = parameters
        self._goal, self._weights = np.zeros((2, len(parameters.band_sigmas_s) + 1))
        self._added = 0j  # to the last frame's shift

    def steps(self, outlook: Outlook, config: PathConfig) -> Float:
        """Return the steps (n, 4) to stabilise, into the due frame and the later ones."""
        subject, position, interval_s = outlook.subject, outlook.position, outlook.typical_interval_s
        if subject is None or not follows_subject(config):
            self._goal[:] = 0
        elif subject.is_review_due:
            self._goal = self._estimate_weights(subject, position, config)
        gain = min(2 * interval_s / self._parameters.fade_s, 1) if position else 1
        self._weights += gain * (self._goal - self._weights)
        step = outlook.step[position:].copy()
        if subject is None or not position or (self._weights.max() < WEIGHT_MIN and not self._added):
            self._added = 0j
            return step

        # The arrays below are those of the pairs in which the image has been analysed.
        background, centre = outlook.step[1 : len(subject.step)], subject.centre[1:]
        apart = displacement_at(subject.step[1:], centre) - displacement_at(background, centre)
        bands = frequency_bands(interpolate_shifts(apart, subject.weight[1:]), interval_s, self._parameters)
        weights, due = self._weights * (self._weights.max() >= WEIGHT_MIN), position - 1
        blended = blend_steps(to_complex(background), weights @ bands, centre, np.full(len(centre), weights[-2]))[due:]

        # Following must not add a jerk to the background.
        shift = to_complex(background)[:, 1]
        change = to_complex(blended)[0, 1] - shift[due] - self._added
        if due:
            limit = allowed_acceleration(shift, interval_s, parameters=self._parameters.acceleration_limit)[due - 1]
            change *= min(1, limit / max(abs(change), 1e-12))
        self._added += change
        step[: len(blended)] = blended
        step[0, 2:] = background[due, 2:] + (self._added.real, self._added.imag)
        return step

    def _estimate_weights(self, sighting: SubjectSighting, position: int, config: PathConfig) -> Float:
        camera, pair = sighting.review(), max(position - 1, 0)
        if camera.subject is None or len(camera.step) < 2:
            return np.zeros_like(self._goal)
        _, weights = subject_following(camera, slice(0, len(camera.step)), config, self._parameters)
        presence = subject_presence(camera.subject, camera.timeline.interval_s, self._parameters)
        return np.asarray(presence[pair] * weights[:, pair])
