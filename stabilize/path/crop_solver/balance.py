"""The per-frame weights of the objective, and how they are adapted to the previous solution.

- The reward for the field of view grows where the motion is uncertain, where the crop adds shake, and where a large
  crop removes little shake. The next solution then stays closer to the input.
- The penalty on breathing (oscillation of the crop's scale) grows in the last two cases, and where it is visible.
- The penalty on shake grows where little shake remains, so that a lightly shaking camera comes out still.

A *response* says for each frame how clearly such a condition holds, from 0 to 1. Responses are ramps instead of
thresholds, so that a small change of the input cannot flip the result. Lengths are in units of half the long side.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.similarity import Complex, to_complex
from stabilize.geometry.smoothing import gaussian_mean, high_pass, in_frames, local_mean, running_maximum
from stabilize.path.crop_solver.inputs import SolverInput
from stabilize.path.crop_solver.parameters import ReweightingParameters
from stabilize.path.shake import SHAKE_SIGMA_S, FrameShake, frame_shake, local_rms, output_steps

RMS_MIN = 1e-6  # lower bound on an RMS value that is used as a divisor
MEAN_MIN = 1e-12  # added to a local mean that is used as a divisor


@dataclass(frozen=True, slots=True)
class ObjectiveWeights:
    """Per-frame factors for the parts of the objective in n frames, and the roll at which it is linearised."""

    view: Float
    """(n,) factor for the reward for the field of view, that is, for the retained width."""
    zoom: Float
    """(n,) factor for the penalties on changes of the crop's scale."""
    shake: Float
    """(n,) factor for the penalties on the output's shake and acceleration."""
    roll: Float
    """(n,) roll of the crop in the previous solution, in radians. For a given roll, the scale is linear in the pose."""

    @classmethod
    def even(cls, frames: int) -> ObjectiveWeights:
        """Return factors of 1 and a roll of 0 for a number of frames."""
        return cls(np.ones(frames), np.ones(frames), np.ones(frames), np.zeros(frames))

    def part(self, frames: slice) -> ObjectiveWeights:
        """Return the weights of a range of frames."""
        return ObjectiveWeights(self.view[frames], self.zoom[frames], self.shake[frames], self.roll[frames])


def initial_weights(data: SolverInput, frames: slice) -> ObjectiveWeights:
    """Return the weights of the first round, in which the field of view counts for more where the motion is uncertain.

    The errors of uncertain steps add up to a random walk, and a crop that followed it would add shake.
    """
    weights = ObjectiveWeights.even(frames.stop - frames.start)
    if not data.is_cropped:  # The scale is fixed, so there is no field of view to gain.
        return replace(weights, view=np.zeros_like(weights.view))
    if data.holds_view_or_horizon:
        return weights
    return replace(weights, view=1 / motion_certainty(data, frames))


def motion_certainty(data: SolverInput, frames: slice) -> Float:
    """Return how well the motion is known around each frame (n,), from 1 / `view_factor_max` to 1."""
    if data.error is None:
        return np.ones(frames.stop - frames.start)
    parameters = data.parameters.reweighting
    relative_error = data.error[frames.start : frames.stop - 1] / parameters.uncertain_step_error
    pair_certainty = 1 / (1 + relative_error**4)
    frame_certainty = np.append(pair_certainty[0], pair_certainty)
    mean_certainty = gaussian_mean(frame_certainty, in_frames(parameters.averaging_sigma_s, data.interval_s))
    return np.maximum(mean_certainty**2, 1 / parameters.view_factor_max)


def upweight_light_shake(
    weights: ObjectiveWeights, poses: Float, interval_s: float, *, parameters: ReweightingParameters
) -> ObjectiveWeights:
    """Raise the weight of shake where a solution leaves little of it, and record that solution's roll.

    A squared penalty hardly acts on a small remainder, although removing it costs little crop. `poses` (n, 2, 4) are
    those of the crop and of the smooth path, and `interval_s` is the time between frames.
    """
    crop, smooth_path = poses[:, 0], poses[:, 1]
    distance = np.linalg.norm(crop[:, 2:] - smooth_path[:, 2:], axis=1)
    remaining_shake = local_rms(distance, parameters.averaging_sigma_s, interval_s)
    factor = (parameters.light_shake / np.maximum(remaining_shake, RMS_MIN)) ** 2
    roll = np.arctan2(crop[:, 1], crop[:, 0])
    return replace(weights, shake=factor.clip(1, parameters.light_shake_factor_max), roll=roll)


def reweight_objective(weights: ObjectiveWeights, data: SolverInput, frames: slice, pose: Float) -> ObjectiveWeights:
    """Raise the weights of field of view and zoom where the crop poses (n, 4) add shake, achieve little, or breathe."""
    parameters = data.parameters.reweighting
    scale = np.hypot(pose[:, 0], pose[:, 1])
    before, after = _measure_shake(data, data.camera, frames, pose)
    adds_shake = _added_shake_response(data, frames, before, after, pose)
    is_ineffective = _ineffective_crop_response(data, frames, before, after, scale)

    view_response = np.maximum(adds_shake, is_ineffective)
    zoom_response = np.maximum(view_response, _breathing_response(scale, data.interval_s, parameters))
    view_growth = parameters.view_growth ** spread_response(view_response, data.interval_s, parameters=parameters)
    zoom_growth = parameters.zoom_growth ** spread_response(zoom_response, data.interval_s, parameters=parameters)
    return replace(weights, view=weights.view * view_growth, zoom=weights.zoom * zoom_growth)


def _measure_shake(data: SolverInput, camera: CameraPath, frames: slice, pose: Float) -> tuple[FrameShake, FrameShake]:
    """Return the shake before and after applying crop poses (n, 4). The latter includes the crop's magnification."""
    pairs = slice(frames.start, frames.stop - 1)
    step, intervals = camera.step[pairs], data.intervals[pairs]
    before = frame_shake(to_complex(step), data.interval_s, intervals)
    after = frame_shake(output_steps(step, pose), data.interval_s, intervals)
    return before, after


def intended_shake(data: SolverInput, frames: slice) -> Float:
    """Return what the measure of shake gives for the intended motion alone, in each frame (n,)."""
    pairs = slice(frames.start, frames.stop - 1)
    intervals = data.intervals[pairs]
    if data.intent is None:
        return np.zeros(len(intervals) + 1)
    log_rotation, shift = to_complex(data.intent.velocity[pairs] * intervals[:, None] * data.interval_s).T
    return frame_shake(np.column_stack([np.exp(log_rotation), shift]), data.interval_s, intervals).distance


def _added_shake_response(
    data: SolverInput, frames: slice, before: FrameShake, after: FrameShake, pose: Float
) -> Float:
    """Return how clearly (n,) the output has more shake or more acceleration than the input."""
    parameters = data.parameters.reweighting
    worst_ratio = np.maximum(*shake_ratios(before, after, data.interval_s, parameters=parameters))
    background = data.background
    if background is not None and background.subject is not None:
        # The stabilised motion is a blend with a subject. It can improve while the background gets worse.
        background_shake = _measure_shake(data, background, frames, pose)
        background_ratio, _ = shake_ratios(*background_shake, data.interval_s, parameters=parameters)
        subject_area = background.subject.share[frames]
        worst_ratio = np.maximum(worst_ratio, background_ratio * (subject_area > parameters.subject_fraction))
    return np.asarray(np.interp(worst_ratio, parameters.added_shake_ratio, (0, 1)))


def shake_ratios(
    before: FrameShake, after: FrameShake, interval_s: float, *, parameters: ReweightingParameters
) -> tuple[Float, Float]:
    """Return the output's visible RMS shake (n,) and acceleration (n,) around each frame, relative to the input's."""

    def visible_ratio(input_signal: Complex, output_signal: Complex, threshold: float) -> Float:
        input_rms = local_rms(input_signal, parameters.comparison_sigma_s, interval_s)
        output_rms = local_rms(output_signal, parameters.comparison_sigma_s, interval_s)
        visible_rms = np.sqrt(np.maximum(output_rms**2 - threshold**2, 0))
        return np.asarray(visible_rms / np.maximum(input_rms, RMS_MIN))

    shake_threshold, acceleration_threshold = parameters.visibility_thresholds
    acceleration_threshold /= rate_factor(interval_s) ** 2
    return (
        visible_ratio(before.shift, after.shift, shake_threshold),
        visible_ratio(before.acceleration, after.acceleration, acceleration_threshold),
    )


def _ineffective_crop_response(
    data: SolverInput, frames: slice, before: FrameShake, after: FrameShake, scale: Float
) -> Float:
    """Return how clearly (n,) a crop of this scale (n,) loses much area, yet reduces neither shake nor acceleration.

    A crop that follows a target or a subject, or keeps a hold still, has another purpose, so its response is 0.
    """
    count = len(scale)
    if data.target is not None:
        return np.zeros(count)
    parameters = data.parameters.reweighting
    # Jitter is acceleration that the camera path does not explain. The crop cannot remove it, and magnifies it.
    jitter = np.zeros(count) if data.jitter is None else np.pad(data.jitter[frames][: count - 1], (1, 0))
    acceleration_before = np.hypot(np.abs(before.acceleration), jitter)
    acceleration_after = np.hypot(np.abs(after.acceleration), jitter / scale)
    intended = intended_shake(data, frames)  # stays in the output too
    squared_before, squared_after = before.distance**2 + intended**2, after.distance**2 + intended**2
    signals = [squared_before, acceleration_before, squared_after, acceleration_after, 1 - scale**2]
    sigma_frames = in_frames(parameters.effectiveness_sigma_s, data.interval_s)
    means = local_mean(np.column_stack(signals), sigma_frames) + MEAN_MIN
    variance_before, mean_acceleration_before, variance_after, mean_acceleration_after, crop_loss = means.T

    shake_ratio = np.sqrt(variance_after / variance_before)
    acceleration_ratio = mean_acceleration_after / mean_acceleration_before
    gains_little = np.interp(np.minimum(shake_ratio, acceleration_ratio), parameters.ineffective_shake_ratio, (0, 1))
    loses_much = np.interp(crop_loss, parameters.tolerated_crop_loss, (0, 1))
    if data.intent is not None:
        gains_little *= ~np.pad(data.intent.is_held[frames][: count - 1], (1, 0), "edge")
    return np.asarray(gains_little * loses_much * ~data.follows_subject(frames))


def _breathing_response(scale: Float, interval_s: float, parameters: ReweightingParameters) -> Float:
    """Return how visibly (n,) the crop's scale (n,) oscillates about its smoothed version."""
    oscillation = high_pass(np.log(scale), in_frames(SHAKE_SIGMA_S, interval_s))
    breathing = local_rms(oscillation, parameters.comparison_sigma_s, interval_s)
    return np.asarray(np.interp(breathing, parameters.visible_breathing, (0, 1)))


def spread_response(response: Float, interval_s: float, *, parameters: ReweightingParameters) -> Float:
    """Fade a response (n,) in and out. It is dilated before it is smoothed, so that a short peak keeps its height."""
    sigma_frames = in_frames(parameters.fade_s, interval_s)
    radius = round(2.5 * sigma_frames)  # contains 99 % of the Gaussian
    dilated = running_maximum(response, 2 * radius + 1)
    return np.asarray(gaussian_mean(dilated, sigma_frames).clip(0, 1))
