"""Assess the path of a 360-degree video, which has no crop, wobble or subject to check and to report."""

from dataclasses import replace

import numpy as np

from stabilize.core import Motion
from stabilize.core.sphere_camera import SphereCamera
from stabilize.fusion.gyro.horizon import horizon_notes
from stabilize.path.measure import Shake, SolvedPath
from stabilize.path.rotation.sphere_path import SpherePath
from stabilize.path.shake import SHAKE_SIGMA_S
from stabilize.pipeline.solve_plan import SolveInputs
from stabilize.reporting.advice.tracking import untracked_warnings
from stabilize.reporting.evidence import evidence, with_gyro_use
from stabilize.reporting.prediction import RANDOM_WALK_VARIANCE
from stabilize.reporting.solution import Solution
from stabilize.reporting.tracking import tracking_of


def assess_sphere_path(path: SolvedPath, camera: SphereCamera, inputs: SolveInputs, *, has_log: bool) -> Solution:
    """Return the path of a sphere with the measurements and warnings that a report needs."""
    assert isinstance(path, SpherePath)
    motion, log = inputs.motion, inputs.gyro
    config, parameters = inputs.config, inputs.parameters
    notes = horizon_notes(config.path, log, parameters=parameters.fusion.log) if camera.up is None else ()
    notes += untracked_warnings(motion, log, config.motion, has_log=has_log)
    tracking = tracking_of(motion, log, path.timeline)
    facts = evidence(path, path.crop, motion.unmeasured, log is not None, notes, tracking.support, tracking=tracking)
    # The errors are a part of the input's measured shake too, so that limits them.
    error_rad = min(_shake_of_errors(motion), np.radians(facts.shake_before.sphere_deg))
    facts = replace(
        with_gyro_use(facts, log, log),
        at_crop_limit=0.0,
        shake_after=_with_fit_error(facts.shake_after, error_rad),
        without_pans_after=facts.without_pans_after and _with_fit_error(facts.without_pans_after, error_rad),
    )
    return Solution(path, facts, {}, gyro_weight=None if log is None else log.weight)


def _shake_of_errors(motion: Motion) -> float:
    """Return the shake in radians that the errors of the fit leave in the output. The path itself cannot show it."""
    if motion.error is None or not motion.measured.any():
        return 0.0
    steps = RANDOM_WALK_VARIANCE * SHAKE_SIGMA_S / motion.timeline.interval_s
    return float(np.median(motion.error[motion.measured]) * np.sqrt(steps))


def _with_fit_error(shake: Shake, error_rad: float) -> Shake:
    per_axis_rad = error_rad / np.sqrt(3)
    shift_percent = np.hypot(shake.shift_percent, 50 * np.sqrt(2) * per_axis_rad)
    return Shake(float(shift_percent), float(np.hypot(shake.roll_deg, np.degrees(per_axis_rad))))
