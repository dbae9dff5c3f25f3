"""Blend the background's motion with a subject's, so that both come out steady.

The visible shake is that of both layers, weighted by area. The shake filter is linear, so stabilising a weighted mean
of the two motions minimises it, and the solver needs no change. Neither layer may become shakier than in the input, so
the output does not follow a person in front of a still camera. A small subject has little weight, and following it
never adds a jerk to the background (`prepare.acceleration_limit`).
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Subject
from stabilize.geometry.similarity import Complex, to_complex, to_real
from stabilize.geometry.smoothing import in_frames, running_maximum
from stabilize.geometry.subject import displacement_at
from stabilize.path.prepare.acceleration_limit import allowed_acceleration, limit_acceleration
from stabilize.path.prepare.parameters import SubjectParameters
from stabilize.path.shake import frame_shake, local_rms
from stabilize.settings import PathConfig
from stabilize_aliases.added_parameters import released_without_parameters

UNSEEN_UNITS = 1e-6


@released_without_parameters(SubjectParameters)
def with_subject(camera: CameraPath, config: PathConfig, *, parameters: SubjectParameters) -> CameraPath:
    """Return the camera path with the blended steps. A tripod follows a subject only on request."""
    subject = camera.subject
    if subject is None or config.steady == "background" or (config.tripod and config.steady == "auto"):
        return camera
    step, interval_s = camera.step.copy(), camera.timeline.interval_s
    present = _presence(subject, interval_s, parameters)
    for shot in camera.shots:
        pairs = slice(shot.start, max(shot.stop - 1, shot.start))
        if not present[pairs].any():
            continue
        background, own = to_complex(camera.step[pairs]), displacement(subject, pairs)
        apart = _interpolate_gaps(
            own - displacement_at(camera.step[pairs], subject.centre[pairs]), subject.weight[pairs]
        )
        weight = np.ones(len(own))
        if config.steady == "auto":
            weight = _subject_weight(
                background[:, 1], own, apart, subject.share[pairs], interval_s, parameters=parameters
            )
        step[pairs] = _blend_steps(background, apart, subject.centre[pairs], present[pairs] * weight)
        limit = allowed_acceleration(background[:, 1], interval_s, parameters=parameters.acceleration_limit)
        added_shift = to_complex(step[pairs])[:, 1] - background[:, 1]
        shift = background[:, 1] + limit_acceleration(added_shift, limit, parameters=parameters.acceleration_limit)
        step[pairs, 2], step[pairs, 3] = shift.real, shift.imag
    return replace(camera, step=step)


def _blend_steps(background: Complex, apart: Complex, centre: Float, fraction: Float) -> Float:
    """Return the steps (m, 4) a `fraction` (m,) of the way from the background's (m, 2) to the subject's.

    The subject moves by `apart` relative to the background. It does not share the background's zoom, with which a
    smooth path would move a chased car out of view.
    """
    turn, shift = background.T
    held = turn / np.abs(turn) ** fraction
    return to_real(np.column_stack([held, shift + fraction * apart + (turn - held) * (centre @ np.array([1, 1j]))]))


def displacement(subject: Subject, pairs: slice) -> Complex:
    """Return the displacement (m,) of the subject's centre in each pair, in units."""
    return displacement_at(subject.step[pairs], subject.centre[:-1][pairs])


def _presence(subject: Subject, interval_s: float, parameters: SubjectParameters) -> Float:
    """Return a weight (n-1,) that rises from 0 to 1 as the subject appears."""
    most = running_maximum(subject.share, 2 * round(in_frames(parameters.fade_s, interval_s)) + 1)
    present = subject.share / np.maximum(most, 1e-9)
    return np.asarray(np.minimum(present[1:], present[:-1]))


def _interpolate_gaps(shift: Complex, weight: Float) -> Complex:
    """Interpolate the shifts (m,) that were not measured."""
    known = np.flatnonzero(weight)
    return np.asarray(np.interp(np.arange(len(shift)), known, shift[known])) if len(known) else np.zeros_like(shift)


def _subject_weight(
    background: Complex, own: Complex, apart: Complex, area: Float, interval_s: float, *, parameters: SubjectParameters
) -> Float:
    """Return the subject's weight (m,) in the blend, for the fraction `area` (m,) of the frame that it covers.

    It minimises the area-weighted shake, within the range in which neither layer gets shakier. The triangle inequality
    ensures that this range is not empty. The subject's size bounds it, so a few calm cells cannot block the correction.
    """
    of_background, of_subject, between = (_shake(shift, interval_s, parameters) for shift in (background, own, apart))
    between = np.maximum(between, UNSEEN_UNITS)
    even = of_background / np.maximum(of_background + of_subject, UNSEEN_UNITS)
    least = np.minimum(1 - parameters.remaining_shake_max * of_subject / between, even)
    most = np.maximum(parameters.remaining_shake_max * of_background / between, even)
    bound = np.minimum(area / parameters.full_weight_area, 1) ** 2
    return np.asarray((area**2 / (area**2 + (1 - area) ** 2)).clip(least, most).clip(0, bound))


def _shake(shift: Complex, interval_s: float, parameters: SubjectParameters) -> Float:
    """Return the RMS shake (m,) around each pair of a path with the given shifts (m,)."""
    steps = np.column_stack([np.ones(len(shift)), shift])
    return local_rms(frame_shake(steps, interval_s).shift, parameters.comparison_sigma_s, interval_s)[1:]
