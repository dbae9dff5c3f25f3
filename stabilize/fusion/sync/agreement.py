"""Measure, frame by frame, how far the visual motion confirms a synchronised gyro log.

A correct log explains the shake, so subtracting the motion that it predicts makes the acceleration of the image
smaller. The evidence of a frame is the log-likelihood ratio of that test. It is near zero where the visual motion is
uncertain, and it grows only logarithmically with an outlier.

Each frame adds up its own evidence, that of its neighbours and that of its shot. A spike in the log is therefore
rejected only in the frames where it occurs, an interval that the camera has stabilised is rejected as a whole, and a
dark interval is treated like the rest of its shot. See "Agreement weight" in docs/internals/method.md.
"""

import logging
from dataclasses import replace

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from stabilize.core import Float, Motion, Timeline
from stabilize.fusion.gyro.blend import pair_fields
from stabilize.fusion.gyro.parameters import (
    DEFAULT_LOG_PARAMETERS,
    AgreementParameters,
    LogParameters,
)
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.fusion.uncertainty import DEFAULT_UNCERTAINTY, UncertaintyParameters, image_error
from stabilize.geometry.frame_rate import rate_factor
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.smoothing import gaussian_mean, in_frames, true_runs
from stabilize.geometry.visual_motion import mesh_nodes, nodes_in_next_frame
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.note import Note
from stabilize.runtime import spool

logger = logging.getLogger(__name__)

CHUNK_PAIRS = 256  # number of frame pairs whose motion fields are in memory at once
LOGGED_RANGES_MAX = 8  # number of time ranges that one logging message lists


def weigh_by_agreement(
    motion: Motion,
    log: CameraRotation,
    *,
    parameters: LogParameters = DEFAULT_LOG_PARAMETERS,
    uncertainty: UncertaintyParameters = DEFAULT_UNCERTAINTY,
) -> tuple[CameraRotation | None, tuple[Note, ...]]:
    """Give each frame of a logged rotation a weight from 0 to 1, by its agreement with the visual motion.

    Returns:
        The rotation with its `agreement` set, or None if it is usable in no frame; and notes for the user.
    """
    timeline, thresholds = motion.timeline, parameters.agreement
    span = round(rate_factor(timeline.interval_s))
    visual, unexplained, noise = _squared_accelerations(motion, log, span, thresholds, uncertainty)
    sigma_frames = in_frames(thresholds.neighbourhood_sigma_s, timeline.interval_s)
    log_odds = np.full(len(timeline), thresholds.prior_log_odds, np.float64)
    for shot in motion.shots:
        log_odds[shot] += _shot_evidence(
            visual[shot], unexplained[shot], noise[shot], sigma_frames, thresholds, span=span
        )
    weighted = replace(log, agreement=(log_odds / thresholds.prior_log_odds).clip(0, 1))

    is_contradicted = log.known & ~weighted.in_use
    if logger.isEnabledFor(logging.INFO):
        logger.info(
            "the log has samples in %s; the image disagrees in %s; mean weight of the log %.2f",
            _describe_frames(log.known, timeline),
            _describe_frames(is_contradicted, timeline),
            weighted.weight.mean(),
        )
    if not weighted.in_use.any():
        note = gyro_notes.log_contradicted() if log.known.any() else gyro_notes.log_outside_video()
        return None, (note,)
    long_disagreements = [
        frames
        for frames in true_runs(is_contradicted)
        if (frames.stop - frames.start) * timeline.interval_s >= thresholds.note_duration_min_s
    ]
    if not long_disagreements:
        return weighted, ()
    return weighted, (gyro_notes.log_disagrees(timeline.ranges_s(long_disagreements)),)


def _squared_accelerations(
    motion: Motion, log: CameraRotation, span: int, parameters: AgreementParameters, uncertainty: UncertaintyParameters
) -> tuple[Float, Float, Float]:
    """Measure the squared change of motion from the `span` pairs before each frame to those after it.

    It is averaged over the mesh nodes. Between single pairs at a high frame rate, it would be lost in the noise.

    Returns:
        visual: (n,) squared acceleration of the image, in the unit frame.
        unexplained: (n,) what remains of it, beyond the tolerance, after the log's prediction is subtracted.
        noise: (n,) the level up to which both are measurement noise; infinite where image or log is missing.
    """
    log_fields = rotation_fields(log, motion.mesh_shape)
    frame_count = len(motion.timeline)
    nodes = mesh_nodes(motion)
    visual, unexplained = np.zeros((2, frame_count))
    noise = np.full(frame_count, np.inf)  # the frames at both ends have too few pairs on one side
    pair_variance = np.where(log_fields.known, image_error(motion, uncertainty) ** 2, np.inf)

    def acceleration(displacement: Float) -> Float:
        across_span = _window_sums(displacement, span)
        return across_span[span:] - across_span[:-span]

    for chunk in spool.chunks(frame_count - 2 * span, motion.mesh, size=CHUNK_PAIRS):
        pairs = slice(chunk.start, chunk.stop + 2 * span - 1)
        frames = slice(chunk.start + span, chunk.stop + span)  # those with `span` of these pairs on each side
        fields = pair_fields(motion, log_fields, pairs, uncertainty)
        visual[frames] = fields.mean(np.sum(acceleration(nodes_in_next_frame(motion, pairs, nodes)) ** 2, axis=-1))
        unexplained[frames] = fields.mean(np.sum(acceleration(fields.image - fields.log) ** 2, axis=-1))
        noise[frames] = parameters.noise_sigmas**2 * _window_sums(pair_variance[pairs], 2 * span)
    return visual, np.maximum(unexplained - parameters.tolerance_units**2, 0), noise


def _window_sums(values: Float, length: int) -> Float:
    """Return the sums (m - length + 1, ...) of each `length` consecutive rows of `values` (m, ...)."""
    return np.asarray(sliding_window_view(values, length, axis=0).sum(axis=-1))


def _shot_evidence(
    visual: Float, unexplained: Float, noise: Float, sigma_frames: float, parameters: AgreementParameters, *, span: int
) -> Float:
    """Convert the squared accelerations of one shot to log odds (n,) in favour of the gyro log."""

    def log_likelihood_ratio(baseline: Float) -> Float:
        return np.asarray(parameters.evidence_gain * (np.log1p(baseline / noise) - np.log1p(unexplained / noise)))

    per_frame = log_likelihood_ratio(visual) / span  # so many frames share their pairs, and count as one
    # The factor turns the mean into a sum with a central weight of 1.
    neighbourhood_sum = gaussian_mean(per_frame, sigma_frames) * np.sqrt(2 * np.pi) * sigma_frames
    shot_sum = np.full(len(per_frame), per_frame.sum())
    clipped_sums = np.clip([neighbourhood_sum, shot_sum], -parameters.contradiction_max, parameters.support_max)
    # The acceleration passes through zero now and then, which must not count against the log.
    mean_visual_nearby = gaussian_mean(np.where(np.isfinite(noise), visual, 0), sigma_frames)
    frame_evidence = log_likelihood_ratio(np.maximum(visual, mean_visual_nearby))
    return np.asarray(frame_evidence + clipped_sums.sum(axis=0))


def _describe_frames(is_selected: NDArray[np.bool_], timeline: Timeline) -> str:
    """Format the number and the time ranges of the selected frames, as in "30 of 90 frames (1.00-1.97 s)"."""
    ranges_s = timeline.ranges_s(true_runs(is_selected))
    if not ranges_s:
        return "no frame"
    listed = [f"{start_s:.2f}-{end_s:.2f} s" for start_s, end_s in ranges_s[:LOGGED_RANGES_MAX]]
    if len(ranges_s) > len(listed):
        listed.append(f"and {len(ranges_s) - len(listed)} more ranges")
    return f"{is_selected.sum()} of {len(is_selected)} frames ({', '.join(listed)})"
