"""What is held steady where somebody is filmed: a motion between that of the background and the person's own.

The shake that a viewer sees is that of both, each times how much of the picture it is. High-passes are linear, so the
path that leaves the least squares of the two is the one that steadies a mean of both motions: the solver stays as is.
But neither may come out shakier than it was filmed: before a still camera a person's own motion is no shake, and the
picture does not follow it. A small subject has little say, however calm it is. And whatever is followed, also on
request, adds no jerk to the background that the input lacks (`path.prepare.acceleration_limit`).
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Subject
from stabilize.fields.similarity import Complex, to_complex, to_real
from stabilize.fields.smoothing import in_frames, running_maximum
from stabilize.fields.subject import moved_by
from stabilize.path.prepare.acceleration_limit import allowed_acceleration, limit_acceleration
from stabilize.path.shake import frame_shake, local_rms
from stabilize.settings import PathConfig

WINDOW_S = 1.0  # standard deviation of the window over which the shake of both is compared
LEFT_MAX = 0.8  # of the shake of either as filmed: the most that steadying the other may leave, as a crop enlarges it
FULL_SAY = 0.2  # fraction of the frame from which a subject may decide alone; below, its bound falls with the square
FADE_S = 0.5  # in which a subject comes and goes
UNSEEN_UNITS = 1e-6


def with_subject(camera: CameraPath, config: PathConfig) -> CameraPath:
    """The camera path with the steps that are to be steadied; a tripod follows nobody unless it is told to."""
    subject = camera.subject
    if subject is None or config.steady == "background" or (config.tripod and config.steady == "auto"):
        return camera
    step, interval_s = camera.step.copy(), camera.timeline.interval_s
    present = _presence(subject, interval_s)
    for shot in camera.shots:
        pairs = slice(shot.start, max(shot.stop - 1, shot.start))
        if not present[pairs].any():
            continue
        background, own = to_complex(camera.step[pairs]), displacement(subject, pairs)
        apart = _bridged(own - moved_by(camera.step[pairs], subject.centre[pairs]), subject.weight[pairs])
        share = np.ones(len(own))
        if config.steady == "auto":
            share = _share(background[:, 1], own, apart, subject.share[pairs], interval_s)
        step[pairs] = _held(background, apart, subject.centre[pairs], present[pairs] * share)
        limit = allowed_acceleration(background[:, 1], interval_s)
        shift = background[:, 1] + limit_acceleration(to_complex(step[pairs])[:, 1] - background[:, 1], limit)
        step[pairs, 2], step[pairs, 3] = shift.real, shift.imag
    return replace(camera, step=step)


def _held(background: Complex, apart: Complex, centre: Float, share: Float) -> Float:
    """Steps (m, 4) a `share` (m,) of the way from the background's (m, 2) to a subject that moves `apart` from it.

    The background's zoom is not the subject's: with it, a smooth path would carry a car that is chased out of view.
    """
    turn, shift = background.T
    held = turn / np.abs(turn) ** share
    return to_real(np.column_stack([held, shift + share * apart + (turn - held) * (centre @ np.array([1, 1j]))]))


def displacement(subject: Subject, pairs: slice) -> Complex:
    """How far (m,) the middle of the subject moves from each frame to the next, units."""
    return moved_by(subject.step[pairs], subject.centre[:-1][pairs])


def _presence(subject: Subject, interval_s: float) -> Float:
    """(n-1,) from 0 where there is no subject to 1 where it has been there for a while."""
    most = running_maximum(subject.share, 2 * round(in_frames(FADE_S, interval_s)) + 1)
    present = subject.share / np.maximum(most, 1e-9)
    return np.asarray(np.minimum(present[1:], present[:-1]))


def _bridged(shift: Complex, weight: Float) -> Complex:
    """Shifts (m,), with those that were not measured as between their neighbours."""
    known = np.flatnonzero(weight)
    return np.asarray(np.interp(np.arange(len(shift)), known, shift[known])) if len(known) else np.zeros_like(shift)


def _share(background: Complex, own: Complex, apart: Complex, area: Float, interval_s: float) -> Float:
    """How much (m,) of the way from the background's motion to the subject's is steadied, for an `area` (m,) of the
    picture that is the subject's: the least squares of both shakes times their areas, but neither shakier than filmed.

    There is always such a share: the shake between the two is at most the sum of theirs. But it is bounded by
    the subject's size: a few calm cells must not keep the shake of all others in.
    """
    of_background, of_subject, between = (_shake(shift, interval_s) for shift in (background, own, apart))
    between = np.maximum(between, UNSEEN_UNITS)
    even = of_background / np.maximum(of_background + of_subject, UNSEEN_UNITS)
    least = np.minimum(1 - LEFT_MAX * of_subject / between, even)
    most = np.maximum(LEFT_MAX * of_background / between, even)
    bound = np.minimum(area / FULL_SAY, 1) ** 2
    return np.asarray((area**2 / (area**2 + (1 - area) ** 2)).clip(least, most).clip(0, bound))


def _shake(shift: Complex, interval_s: float) -> Float:
    """Return the RMS shake (m,) around each pair of a path with the given shifts (m,)."""
    steps = np.column_stack([np.ones(len(shift)), shift])
    return local_rms(frame_shake(steps, interval_s).shift, WINDOW_S, interval_s)[1:]
