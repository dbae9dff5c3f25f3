"""Measure where a solved path falls short. `reporting.advice` decides what to tell the user."""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import gaussian_mean, in_frames, true_runs
from stabilize.path.cadence import Cadence, without_stutter
from stabilize.path.crop_solver.inputs import apply_strength, stored_strength
from stabilize.path.measure import SolvedPath, path_intervals, path_steps, steadied_parts
from stabilize.path.parameters import DiagnosisParameters, PathParameters
from stabilize.path.residual import Residual
from stabilize.path.shake import output_steps
from stabilize.path.similarity import SimilarityPath
from stabilize.settings import AxisStrength


def unsteady_stretches(
    path: SolvedPath, residual: Residual, strength: AxisStrength, cadence: Cadence | None, parameters: PathParameters
) -> list[slice]:
    """Return the frame ranges in which the path itself shakes, rather than something that it failed to measure.

    Neither the motion that the `strength` keeps nor the stutter of a `cadence` counts.
    """
    own = _shake_acceleration(without_intended_motion(path, strength), steadied_parts(path), residual, cadence)
    fraction = parameters.diagnosis.path_acceleration_fraction
    poor = _poor_stretches(residual, path.timeline.interval_s, parameters)
    return [part for part in poor if own[part].sum() > fraction * np.nansum(residual.jerk_after[part])]


def disputed_pairs(residual: Residual, interval_s: float, parameters: PathParameters) -> NDArray[np.bool_]:
    """Return the pairs (n-1,) in which the output speaks against the choice of the background.

    Either most of the frame, or a large rigid part, keeps shaking because the tracked layer is a steady one, or a
    large part got shakier.
    """
    disputed = np.zeros(len(residual.step_before), bool)
    thresholds, steps = parameters.diagnosis, residual.step_before
    for part in _poor_stretches(residual, interval_s, parameters):
        disputed[part] |= _is_steadier(steps[part], residual.jerk_before[part], interval_s, thresholds)
    if residual.part_jerk is not None:
        # A passing train jerks too, by its false matches. So however much a part shakes, the background is compared
        # only with a shake that is just visible, and has to be nearly still.
        just_visible = np.minimum(residual.part_jerk, thresholds.visible_acceleration)
        lasting = gaussian_mean(np.nan_to_num(residual.part_jerk), in_frames(thresholds.window_s, interval_s))
        for part in true_runs(lasting > thresholds.visible_acceleration):
            disputed[part] |= _is_steadier(steps[part], just_visible[part], interval_s, thresholds)
    if residual.shakier_fraction is not None:
        disputed |= residual.shakier_fraction >= parameters.diagnosis.shakier_area
    return disputed


def without_intended_motion(path: SolvedPath, strength: AxisStrength) -> SolvedPath:
    """Return a similarity path without the camera motion that a strength below 1 keeps on purpose.

    This is the camera that the solver was asked to stabilise, so any motion of its output is a shortfall. Other kinds
    of path are returned unchanged.
    """
    if strength == AxisStrength() or not isinstance(path, SimilarityPath):
        return path
    step = apply_strength(path.camera.step, stored_strength(strength, path.geometry), path.timeline.time_s[:-1])
    return replace(path, camera=replace(path.camera, step=step))


def shown_steps(path: SolvedPath) -> Complex:
    """Return the steps (n-1, 2) of the output's camera."""
    if isinstance(path, SimilarityPath):  # its poses lack the camera's zoom
        return output_steps(path.camera.step, path.crop_pose)
    return path_steps(path.poses()[1])


def _poor_stretches(residual: Residual, interval_s: float, parameters: PathParameters) -> list[slice]:
    """Return the frame ranges in which most of a visible shake remains."""
    thresholds = parameters.diagnosis
    sigma = in_frames(thresholds.window_s, interval_s)
    before, after = (gaussian_mean(np.nan_to_num(jerk), sigma) for jerk in (residual.jerk_before, residual.jerk_after))
    shaky = after > np.maximum(thresholds.visible_acceleration, thresholds.shaky_fraction * before)
    return true_runs(shaky)


def _is_steadier(steps: Complex, jerk: Float, interval_s: float, parameters: DiagnosisParameters) -> bool:
    """Return whether the background's steps are far steadier than another layer's jerks, for at least a second."""
    background = _acceleration(steps, rate_factor(interval_s))
    if np.isfinite(background).sum() * interval_s < 1:
        return False
    return bool(np.nanmean(background) < parameters.other_layer_fraction * np.nanmean(jerk))


def _shake_acceleration(path: SolvedPath, parts: list[slice], residual: Residual, cadence: Cadence | None) -> Float:
    """Return the output path's `_acceleration` (n,) without stutter; 0 outside the `parts` and where it is unknown."""
    runs = [slice(part.start, part.stop - 1) for part in parts]
    steps = without_stutter(shown_steps(path), runs, path_intervals(path), cadence)
    acceleration = np.zeros(len(path.timeline))
    for part, run in zip(parts, runs, strict=True):
        acceleration[part] = np.nan_to_num(_acceleration(steps[run], rate_factor(path.timeline.interval_s)))
    return np.where(np.isnan(residual.jerk_after), 0.0, acceleration * path.width_share)


def _acceleration(steps: Complex, span_frames: float) -> Float:
    """Return the centre's acceleration (n,) from steps (n-1, 2), in units per `span_frames` squared; NaN at the ends.

    The differences are taken across that span, because scaling those of adjacent frames would amplify their noise.
    """
    lag = round(span_frames)
    acceleration = np.full(len(steps) + 1, np.nan)
    if len(steps) >= 2 * lag:
        travel = np.convolve(steps[:, 1], np.ones(lag), "valid")
        acceleration[lag:-lag] = np.abs(travel[lag:] - travel[:-lag]) * (span_frames / lag) ** 2
    return acceleration
