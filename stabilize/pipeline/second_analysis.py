"""Repeat the motion and synchronisation stages when the first analysis may have followed the wrong layer.

A view from a rigid cockpit looks like a video in a still page. A gyro log tells them apart: it fits only one layer.
"""

from dataclasses import replace

from stabilize.core import Motion
from stabilize.notes.gyro import scene_chosen_by_log
from stabilize.pipeline.context import Run
from stabilize.pipeline.stages.motion import MotionResult, analyse_motion
from stabilize.pipeline.stages.sync import GyroResult, find_gyro_logs, synchronise_run

AMBIGUITY_TO_RETRY = 0.2  # mean `Motion.ambiguity` from which a refused log is compared with the other layer


def retry_ambiguous_scene(run: Run, visual: MotionResult, gyro: GyroResult) -> tuple[MotionResult, GyroResult]:
    """Return the results for the shaking layer if only that fits the log, and otherwise the given ones.

    The durations include both attempts.
    """
    if run.has_callers_motion or run.on_frame is not None or not _may_be_wrong_layer(visual.motion, gyro):
        return visual, gyro

    config = replace(run.config, motion=replace(run.config.motion, scene="shaking"))
    second_run = Run(replace(run.plan, config=config), run.progress, read_logs=run.read_logs)
    logs = find_gyro_logs(second_run)
    second_visual = analyse_motion(second_run, has_log=logs is not None)
    second_gyro = synchronise_run(second_run, second_visual.motion, logs)

    analysis_s = visual.duration_s + second_visual.duration_s
    synchronisation_s = gyro.duration_s + second_gyro.duration_s
    if second_gyro.rotation is not None:
        # Only the first attempt downloads weights, so only it can warn about them.
        download_notes = [note for note in visual.notes if getattr(note, "kind", None) == "other_weights"]
        visual = replace(second_visual, notes=(*download_notes, *second_visual.notes))
        gyro = replace(second_gyro, notes=(*second_gyro.notes, scene_chosen_by_log()))
    return replace(visual, duration_s=analysis_s), replace(gyro, duration_s=synchronisation_s)


def _may_be_wrong_layer(motion: Motion, gyro: GyroResult) -> bool:
    """Return whether a log was compared with the motion and refused, and the choice of the background was ambiguous."""
    was_compared = gyro.comparison is not None and gyro.comparison.match is not None
    if not was_compared or gyro.rotation is not None or motion.ambiguity is None:
        return False
    return bool(motion.ambiguity.mean() >= AMBIGUITY_TO_RETRY)
