"""Blend the background's motion with a subject's, so that both come out steady.

Whatever the output follows of the subject's relative motion leaves the subject and enters the scene. That trade differs
by frequency: a slow sway is most of a face's shake and hardly accelerates the scene, whereas a rattle does the
opposite. So each frequency band has its own weight. The solver stabilises the blend and needs no change. Following
never adds a jerk to the background (`prepare.acceleration_limit`).
"""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, FrameGeometry, Subject
from stabilize.geometry.similarity import Complex, complex_points, real_points, to_complex, to_real
from stabilize.geometry.smoothing import high_pass, in_frames, local_mean, running_maximum, running_sum, smoothstep
from stabilize.geometry.subject import displacement_at
from stabilize.path.prepare.acceleration_limit import allowed_acceleration, limit_acceleration
from stabilize.path.prepare.parameters import SubjectParameters
from stabilize.path.shake import SHAKE_SIGMA_S
from stabilize.runtime import spool
from stabilize.settings import PathConfig

UNSEEN_UNITS = 1e-6


def with_subject(camera: CameraPath, config: PathConfig, *, parameters: SubjectParameters) -> CameraPath:
    """Return the camera path with the blended steps."""
    subject = camera.subject
    if subject is None or not follows_subject(config):
        return camera
    step, interval_s = camera.step.copy(), camera.timeline.interval_s
    present = subject_presence(subject, interval_s, parameters)
    for shot in camera.shots:
        pairs = slice(shot.start, shot.stop - 1)
        if not present[pairs].any():
            continue
        background, centre = to_complex(camera.step[pairs]), subject.centre[pairs]
        followed, band_weights = subject_following(camera, pairs, config, parameters)
        step[pairs] = blend_steps(background, present[pairs] * followed, centre, present[pairs] * band_weights[-2])
        limit = allowed_acceleration(background[:, 1], interval_s, parameters=parameters.acceleration_limit)
        added_shift = to_complex(step[pairs])[:, 1] - background[:, 1]
        shift = background[:, 1] + limit_acceleration(added_shift, limit, parameters=parameters.acceleration_limit)
        step[pairs, 2], step[pairs, 3] = shift.real, shift.imag
    return replace(camera, step=step)


def follows_subject(config: PathConfig) -> bool:
    """Whether the settings let the output follow a subject. A tripod does so only on request."""
    return config.steady != "background" and not (config.tripod and config.steady == "auto")


def subject_following(
    camera: CameraPath, pairs: slice, config: PathConfig, parameters: SubjectParameters
) -> tuple[Complex, Float]:
    """Return the shifts (m,) to follow in the pairs of a shot, and the weights (k+1, m) of their `frequency_bands`."""
    subject, interval_s = camera.subject, camera.timeline.interval_s
    assert subject is not None
    behind = displacement_at(camera.step[pairs], subject.centre[pairs])
    apart = interpolate_shifts(displacement(subject, pairs) - behind, subject.weight[pairs])
    if config.steady != "auto":
        return apart, np.ones((len(parameters.band_sigmas_s) + 1, len(apart)))
    attention = _attention(subject, pairs, camera.geometry, interval_s, parameters).clip(0, parameters.attention_max)
    return _worth_following(behind, apart, attention, interval_s, parameters)


def blend_steps(background: Complex, followed: Complex, centre: Float, fraction: Float) -> Float:
    """Return the background's steps (m, 2) as (m, 4), plus the shifts `followed`, less a `fraction` (m,) of the zoom.

    The subject does not share the background's zoom, with which a smooth path would move a chased car out of view.
    """
    turn, shift = background.T
    held = turn / np.abs(turn) ** fraction
    return to_real(np.column_stack([held, shift + followed + (turn - held) * complex_points(centre)]))


def displacement(subject: Subject, pairs: slice) -> Complex:
    """Return the displacement (m,) of the subject's centre in each pair, in units."""
    return displacement_at(subject.step[pairs], subject.centre[:-1][pairs])


def subject_presence(subject: Subject, interval_s: float, parameters: SubjectParameters) -> Float:
    """Return a weight (n-1,) that rises from 0 to 1 as the subject appears."""
    most = running_maximum(subject.share, 2 * round(in_frames(parameters.fade_s, interval_s)) + 1)
    present = subject.share / np.maximum(most, 1e-9)
    return np.asarray(np.minimum(present[1:], present[:-1]))


def interpolate_shifts(shift: Complex, weight: Float) -> Complex:
    """Interpolate the shifts (m,) that were not measured."""
    known = np.flatnonzero(weight)
    return np.asarray(np.interp(np.arange(len(shift)), known, shift[known])) if len(known) else np.zeros_like(shift)


def _attention(
    subject: Subject, pairs: slice, geometry: FrameGeometry, interval_s: float, parameters: SubjectParameters
) -> Float:
    """Return the fraction (m,) of a viewer's gaze that falls on the subject, if the gaze is a central Gaussian.

    An operator frames what matters. A handlebar at the edge gets far less than a face of the same area.
    """
    if subject.cover is None:  # Without an outline, assume a place near the centre.
        return np.asarray(1 - (1 - subject.share[pairs]) ** 2)
    cover = subject.cover[pairs]
    y, x = ((np.arange(cells) + 0.5) / cells - 0.5 for cells in cover.shape[1:])
    sigma_x, sigma_y = parameters.gaze_sigmas[::-1] if geometry.lies_on_its_side else parameters.gaze_sigmas
    gaze = np.exp(-((x / sigma_x) ** 2 + (y[:, None] / sigma_y) ** 2) / 2)
    gaze /= 255 * gaze.sum()
    covered = np.concatenate([np.einsum("nyx,yx->n", cover[part], gaze) for part in spool.chunks(len(cover), cover)])
    return _mean(covered, interval_s, parameters)


def _worth_following(
    scene: Complex, apart: Complex, attention: Float, interval_s: float, parameters: SubjectParameters
) -> tuple[Complex, Float]:
    """Return the part (m,) of the subject's relative shifts `apart` to follow, and the weights of its bands.

    A weight w leaves the subject (1 - w) of a band and gives the scene w of it. The weight minimises
    `gain (1 - w)^2 + loss w^2`, where each layer's motion counts relative to what it had in the input. So the output
    does not follow a person in front of a still camera, and does follow one whom the operator keeps in place.
    """

    def power(signal: Complex) -> Float:
        return _mean(np.abs(signal) ** 2, interval_s, parameters) + UNSEEN_UNITS**2

    def acceleration_power(shift: Complex) -> Float:
        return power(np.diff(shift, prepend=shift[:1]))

    def shake_power(shift: Complex) -> Float:
        return power(high_pass(running_sum(shift), in_frames(SHAKE_SIGMA_S, interval_s))[1:])

    def speed(shift: Complex) -> Float:
        x, y = (_mean(axis, interval_s, parameters) for axis in (shift.real, shift.imag))
        return np.asarray(np.hypot(x, y) / interval_s)

    stays = 1 - smoothstep(speed(scene + apart), *parameters.passing_speeds)
    prominence = stays * smoothstep(attention, *parameters.attention_range)
    scene_acceleration, subject_shake = acceleration_power(scene), shake_power(scene + apart)
    least = _least_weight(np.sqrt(shake_power(scene)), np.sqrt(subject_shake), np.sqrt(shake_power(apart)), parameters)
    # A subject that moves more abruptly than the camera rattles by itself, and has no claim to the lower bound.
    abruptness = np.sqrt(acceleration_power(scene + apart) / scene_acceleration)
    least *= 1 - smoothstep(abruptness, *parameters.rattle_ratios)
    scene_attention = (1 - attention) / (1 + (speed(scene) / parameters.streaming_speed) ** 2)
    followed, weights = np.zeros_like(apart), []
    bands = (frequency_bands(shift, interval_s, parameters)[:-1] for shift in (scene, apart))
    for sigma_s, of_scene, band in zip(parameters.band_sigmas_s, *bands, strict=True):
        # Both losses are those of the scene, per unit of the subject's relative gain.
        sway_loss = power(of_scene + band) / power(of_scene)
        acceleration_loss = (acceleration_power(band) / scene_acceleration) / (shake_power(band) / subject_shake)
        loss = scene_attention * (parameters.sway_cost * sway_loss + parameters.acceleration_cost * acceleration_loss)
        weight = prominence * np.maximum(attention / (attention + loss), least * (sigma_s > parameters.rattle_sigma_s))
        followed += weight * band
        weights.append(weight)
    earned = smoothstep(np.sqrt(shake_power(apart) / shake_power(apart - followed)), *parameters.visible_gains)
    # The steady drift is not shake, and a changing weight would turn it into some.
    followed, band_weights = earned * followed, earned * np.array([*weights, np.zeros(len(apart))])
    # A face that fills much of the frame and travels with the camera is what the viewer watches, so it is steadied.
    travels_along = 1 - smoothstep(np.sqrt(subject_shake / shake_power(apart)), *parameters.travelling_ratios)
    fills = travels_along * smoothstep(attention, *parameters.filling_attention)
    return followed + fills * (apart - followed), band_weights + fills * (1 - band_weights)


def _least_weight(scene: Float, subject: Float, apart: Float, parameters: SubjectParameters) -> Float:
    """Return the weight (m,) that keeps the subject steadier than in the input, from each motion's RMS shake (m,).

    It is at most the weight at which both layers gain equally, so the scene does not get shakier either.
    """
    return np.asarray(np.minimum(1 - parameters.remaining_shake_max * subject / apart, scene / (scene + subject)))


def frequency_bands(shift: Complex, interval_s: float, parameters: SubjectParameters) -> Complex:
    """Split shifts (m,) into k frequency bands, from the fastest to the slowest, and the steady drift: (k+1, m)."""
    columns = real_points(shift)
    smoothed = [
        complex_points(local_mean(columns, in_frames(sigma_s, interval_s))) for sigma_s in parameters.band_sigmas_s
    ]
    return np.asarray(-np.diff([shift, *smoothed, np.zeros_like(shift)], axis=0))


def _mean(values: Float, interval_s: float, parameters: SubjectParameters) -> Float:
    """Average values (m,) over the window in which the layers are compared."""
    return local_mean(values[:, None], in_frames(parameters.comparison_sigma_s, interval_s))[:, 0]
