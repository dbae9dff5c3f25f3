"""Assess a solved path: the measurements and warnings that a report needs."""

from dataclasses import replace

from stabilize.core.sphere_camera import SphereCamera
from stabilize.fusion.gyro.horizon import horizon_notes
from stabilize.motion.objects.tracker import lost_notes
from stabilize.notes.input import stereo_detected
from stabilize.notes.messages import Option
from stabilize.notes.path import subject_ignored
from stabilize.path.diagnose import disputed_pairs
from stabilize.path.measure import SolvedPath, at_crop_limit
from stabilize.path.prepare.framing import center_notes
from stabilize.path.residual import residual_motion
from stabilize.path.similarity import SimilarityPath
from stabilize.path.solvers import (
    NETWORKS,
    ROTATION_SOLVERS,
    ignored_settings,
)
from stabilize.pipeline.analysis import motion_look_ahead
from stabilize.pipeline.confidence import confidence_notes
from stabilize.pipeline.focus import focus_remedies
from stabilize.pipeline.plain_crop import plain_crop_notes, unused_border_notes
from stabilize.pipeline.rules import pinning_conflict, quality_conflict
from stabilize.pipeline.solve_plan import SolveInputs
from stabilize.pipeline.stages.fusion import FusedMotion
from stabilize.reporting.advice.diagnosis import diagnose
from stabilize.reporting.advice.lens import lens_notes
from stabilize.reporting.advice.stutter import find_cadence, stutter_notes
from stabilize.reporting.advice.tracking import ambiguity_warnings, overlay_notes, untracked_warnings
from stabilize.reporting.evidence import evidence, interpolated_shake, subject_shake, with_gyro_use
from stabilize.reporting.solution import Solution
from stabilize.reporting.tracking import tracking_of
from stabilize.settings.config import Config
from stabilize.settings.keyframes import values_at
from stabilize.settings.values import LEAST_SQUARES
from stabilize.video.analysed_video import is_of_whole_frames
from stabilize.video.decode.active_area import area_notes


def assess_path(path: SolvedPath, fused: FusedMotion | SphereCamera, inputs: SolveInputs, *, has_log: bool) -> Solution:
    """Return the unchanged path with the measurements and warnings that a report needs."""
    if isinstance(fused, SphereCamera):
        from stabilize.pipeline.sphere_solving import assess_sphere_path  # imported late: it loads SciPy

        return assess_sphere_path(path, fused, inputs, has_log=has_log)
    motion, rotation, video = inputs.motion, inputs.gyro, inputs.video
    config, parameters = inputs.config, inputs.parameters
    is_analysed = not config.motion.is_log_only or bool(motion.measured.any())  # a saved motion ignores the setting
    notes: tuple[str, ...] = horizon_notes(config.path, rotation, parameters=parameters.fusion.log)
    notes += ignored_settings(config.path) + (lens_notes(config, inputs.lens) if rotation is None else ())
    if config.motion.subject_point is not None:
        unused = config.path.solver in ROTATION_SOLVERS or config.render.hyperlapse is not None
        backwards = motion_look_ahead(config) is None
        notes += (subject_ignored(),) if unused else lost_notes(motion, config.motion.subject_point, backwards)
    residual = residual_motion(motion, path) if is_analysed and not config.render.hyperlapse else None
    stereo = inputs.is_stereo
    cadence, disputed = None, None
    if residual is not None:
        disputed = disputed_pairs(residual, motion.timeline.interval_s, parameters.path)
        cadence = find_cadence(motion, path)
        settings = replace(inputs.path_config, tripod=config.path.tripod and config.path.solver not in NETWORKS)
        options = _unused_options(config, stereo)
        notes += diagnose(motion, path, residual, settings, options, cadence=cadence, parameters=parameters.path)
        notes += stutter_notes(motion, cadence, residual, video, parameters.fusion.duplicates)
    can_pin = pinning_conflict(config.render, stereo=stereo, reshaped=any(path.margin)) is None
    if is_analysed:
        notes += confidence_notes(fused) + ambiguity_warnings(motion, rotation, disputed)
        notes += untracked_warnings(motion, rotation, config.motion, has_log=has_log)
        notes += overlay_notes(motion, can_pin=can_pin)
        remedies = focus_remedies(motion, config, parameters=parameters)
        is_hyperlapse = config.render.hyperlapse is not None
        notes += center_notes(path, config.path, is_hyperlapse, remedies, parameters=parameters.path)
    notes += () if config.render.remove_bars or config.decode.active_area != "auto" else area_notes(path.geometry)
    max_crop = values_at(config.path.max_crop, path.timeline.time_s)
    notes += plain_crop_notes(motion, config, video, float(at_crop_limit(path, max_crop).mean()))
    notes += unused_border_notes(config) + _stereo_notes(inputs)
    tracking = replace(tracking_of(motion, rotation, path.timeline, disputed), is_analysed=is_analysed)
    subject = subject_shake(path)
    facts = evidence(
        path, max_crop, motion.unmeasured, rotation is not None, notes, tracking.support, subject, residual, tracking
    )
    if cadence is not None and not cadence.is_even and not facts.shake_unknown:
        facts = replace(facts, interpolated=interpolated_shake(path, residual, tracking, cadence))
    chosen_s = path.smoothness_range_s if isinstance(path, SimilarityPath) else None
    facts = replace(with_gyro_use(facts, rotation, rotation), smoothness_range_s=chosen_s)
    return Solution(path, facts, {}, gyro_weight=None if rotation is None else rotation.weight)


def _stereo_notes(inputs: SolveInputs) -> tuple[str, ...]:
    """Return a warning if the motion is that of one view, although neither the file nor the user named a layout."""
    if inputs.video is None or is_of_whole_frames(inputs.motion, inputs.video):
        return ()
    stereo = inputs.video.video.stereo
    return (stereo_detected(side_by_side=stereo.side_by_side),) if stereo and stereo.is_detected else ()


def _unused_options(config: Config, stereo: bool) -> list[str]:
    """Return the options that the diagnosis may suggest."""
    unused = {
        Option("--quality", "high"): config.fuse.quality == "standard" and quality_conflict(config, stereo) is None,
        Option("--deblur", True): not config.render.deblur and not config.render.restore,
        Option("--subject"): config.motion.subject_point is None and config.path.solver == LEAST_SQUARES,
    }
    return [option for option, is_unused in unused.items() if is_unused]
