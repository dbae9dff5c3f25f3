"""The weights of shake, zoom and field of view at each frame, and how a solution revises them.

The field of view counts for more where the crop does not pay or adds shake, the zoom where the crop breathes, and the
shake where little of it is left, so that a lightly shaking camera comes out still.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.geometry.similarity import to_complex
from stabilize.geometry.smoothing import from_smooth, gaussian_mean, in_frames, local_mean, running_maximum
from stabilize.path.crop_solver.parameters import ReweightingParameters
from stabilize.path.crop_solver.terms import SolverInput
from stabilize.path.shake import SHAKE_SIGMA_S, FrameShake, frame_shake, local_rms, output_steps
from stabilize_aliases.added_parameters import released_without_parameters


@dataclass(frozen=True, slots=True)
class Balance:
    """Factors of the parts of the objective for n frames."""

    view: Float
    """(n,) of the reward for the retained width."""
    zoom: Float
    """(n,) of the penalty of the crop's breathing."""
    shake: Float
    """(n,) of the penalty of shake."""
    roll: Float
    """(n,) of the crop in the previous solution, in radians. Along it, the scale is linear in the pose."""

    @classmethod
    def even(cls, frames: int) -> Balance:
        """Return factors of 1."""
        return cls(np.ones(frames), np.ones(frames), np.ones(frames), np.zeros(frames))

    def part(self, frames: slice) -> Balance:
        """Return the balance of some of the frames."""
        return Balance(self.view[frames], self.zoom[frames], self.shake[frames], self.roll[frames])


def first_balance(data: SolverInput, frames: slice) -> Balance:
    """Return the balance of a first solution. The view counts for more where the steps are mostly uncertain.

    Such steps wander, and a crop that follows them adds shake. A tripod or a level horizon gets its crop regardless.
    """
    even = Balance.even(frames.stop - frames.start)
    if data.config.output_border != "crop":
        return replace(even, view=0 * even.view)
    if data.error is None or data.config.tripod or data.config.horizon_deg is not None:
        return even
    return replace(even, view=1 / certainty(data, frames))


def certainty(data: SolverInput, frames: slice) -> Float:
    """Return how well the steps around each frame (n,) are known, from near 0 to 1."""
    if data.error is None:
        return np.ones(frames.stop - frames.start)
    certain = 1 / (
        1 + (data.error[frames.start : frames.stop - 1] / data.parameters.reweighting.uncertain_step_error) ** 4
    )
    mostly = gaussian_mean(
        np.append(certain[0], certain), in_frames(data.parameters.reweighting.averaging_sigma_s, data.interval_s)
    )
    return np.maximum(mostly**2, 1 / data.parameters.reweighting.view_factor_max)


@released_without_parameters(ReweightingParameters)
def with_calm(balance: Balance, poses: Float, interval_s: float, *, parameters: ReweightingParameters) -> Balance:
    """Take the roll and the factor of the shake from a solution: the poses (n, 2, 4) of crop and smooth path."""
    left = local_rms(
        np.linalg.norm(poses[:, 0, 2:] - poses[:, 1, 2:], axis=1), parameters.averaging_sigma_s, interval_s
    )
    shake = ((parameters.light_shake / np.maximum(left, 1e-6)) ** 2).clip(1, parameters.light_shake_factor_max)
    return replace(balance, shake=shake, roll=np.arctan2(poses[:, 0, 1], poses[:, 0, 0]))


def after_solution(balance: Balance, data: SolverInput, frames: slice, pose: Float) -> Balance:
    """Return the balance for the next solution, from the crop poses (n, 4) of this one."""
    interval_s, scale = data.interval_s, np.hypot(pose[:, 0], pose[:, 1])
    shakes = _shakes(data, data.camera, frames, pose)
    ratio = np.maximum(*shake_ratios(*shakes, interval_s, parameters=data.parameters.reweighting))
    if data.background is not None and data.background.subject is not None:
        sway = shake_ratios(
            *_shakes(data, data.background, frames, pose), interval_s, parameters=data.parameters.reweighting
        )[0]
        ratio = np.maximum(
            ratio, sway * (data.background.subject.share[frames] > data.parameters.reweighting.subject_fraction)
        )
    wasted = np.maximum(
        np.interp(ratio, data.parameters.reweighting.added_shake_ratio, (0, 1)), _unpaid(data, frames, *shakes, scale)
    )
    ripple = local_rms(
        from_smooth(np.log(scale), in_frames(SHAKE_SIGMA_S, interval_s)),
        data.parameters.reweighting.comparison_sigma_s,
        interval_s,
    )
    restless = np.maximum(wasted, np.interp(ripple, data.parameters.reweighting.visible_breathing, (0, 1)))
    view = balance.view * data.parameters.reweighting.view_growth ** faded(
        wasted, interval_s, parameters=data.parameters.reweighting
    )
    return replace(
        balance,
        view=view,
        zoom=balance.zoom
        * data.parameters.reweighting.zoom_growth
        ** faded(restless, interval_s, parameters=data.parameters.reweighting),
    )


def _shakes(data: SolverInput, camera: CameraPath, frames: slice, pose: Float) -> tuple[FrameShake, FrameShake]:
    """Return the shake of the input and of the output, which includes the crop's magnification."""
    pairs = slice(frames.start, frames.stop - 1)
    steps = to_complex(camera.step[pairs]), output_steps(camera.step[pairs], pose)
    before, after = (frame_shake(one, data.interval_s, data.intervals[pairs]) for one in steps)
    return before, after


@released_without_parameters(ReweightingParameters)
def shake_ratios(
    before: FrameShake, after: FrameShake, interval_s: float, *, parameters: ReweightingParameters
) -> tuple[Float, Float]:
    """Return the visible shake and acceleration (n,) of the output around each frame, relative to the input's."""
    signals = (before.shift, after.shift), (before.acceleration, after.acceleration)
    ratios = []
    for both, unseen in zip(signals, parameters.visibility_thresholds, strict=True):
        old, new = (local_rms(signal, parameters.comparison_sigma_s, interval_s) for signal in both)
        ratios.append(np.sqrt(np.maximum(new**2 - unseen**2, 0)) / np.maximum(old, 1e-6))
    return ratios[0], ratios[1]


def _unpaid(data: SolverInput, frames: slice, before: FrameShake, after: FrameShake, scale: Float) -> Float:
    """Return how clearly (n,), from 0 to 1, the crop is large and reduces neither shake nor acceleration."""
    if data.target is not None:
        return np.zeros(len(scale))
    jitter = np.zeros(len(scale)) if data.jitter is None else np.pad(data.jitter[frames][: len(scale) - 1], (1, 0))
    old, new = np.hypot(np.abs(before.acceleration), jitter), np.hypot(np.abs(after.acceleration), jitter / scale)
    columns = np.column_stack([before.distance**2, old, after.distance**2, new, 1 - scale**2])
    means = local_mean(columns, in_frames(data.parameters.reweighting.effectiveness_sigma_s, data.interval_s)) + 1e-12
    ratio = np.minimum(np.sqrt(means[:, 2] / means[:, 0]), means[:, 3] / means[:, 1])
    unpaid = np.interp(ratio, data.parameters.reweighting.ineffective_shake_ratio, (0, 1)) * np.interp(
        means[:, 4], data.parameters.reweighting.tolerated_crop_loss, (0, 1)
    )
    return np.asarray(unpaid * ~data.follows(frames))


@released_without_parameters(ReweightingParameters)
def faded(response: Float, interval_s: float, *, parameters: ReweightingParameters) -> Float:
    """Widen a response (n,) from 0 to 1, so that it stays nearly whole when it is then smoothed."""
    sigma = in_frames(parameters.fade_s, interval_s)
    return np.asarray(gaussian_mean(running_maximum(response, 2 * round(2.5 * sigma) + 1), sigma).clip(0, 1))
