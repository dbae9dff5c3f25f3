"""Log the decisions of motion estimation: a summary of the video at INFO, and each frame pair at DEBUG.

Both are written from final results instead of inside the camera fit, whose motion later stages still change.
"""

import logging

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Motion, MotionModel, PairStatus
from stabilize.geometry.smoothing import true_runs
from stabilize.motion.observation import FrameMotion

logger = logging.getLogger(__name__)

LISTED_TIMES_MAX = 6  # largest number of times or time ranges in one line
FAILURE_REASONS = {
    PairStatus.DARK: "the frames are too dark",
    PairStatus.BLURRED: "the frames are much more blurred than those before",
    PairStatus.TEXTURELESS: "the frames have too few corners",
    PairStatus.NO_CONSENSUS: "too few matches agree on a motion",
}


def log_pair(frame: FrameMotion, time_s: float, px_per_unit: float) -> None:
    """Log the final motion from the previous frame to this one. `px_per_unit` is half the input's long side."""
    motion = frame.motion
    if motion is None or not logger.isEnabledFor(logging.DEBUG):
        return
    if motion.status == PairStatus.CUT:
        logger.debug("%.3f s: cut", time_s)
    elif not motion.measured:
        logger.debug("%.3f s: not measured, because %s", time_s, FAILURE_REASONS[motion.status])
    elif frame.is_duplicate:
        logger.debug("%.3f s: duplicate frame", time_s)
    else:
        logger.debug(
            "%.3f s: %s%s, shift (%.2f, %.2f) px, standard error %.3f px, inliers cover %.0f %% of the frame",
            time_s,
            motion.model.name.lower(),
            "" if frame.row_term is None else " with rolling-shutter vibration",
            *motion.H_next_prev[:2, 2] * px_per_unit,
            motion.error * px_per_unit,
            100 * motion.coverage,
        )


def log_summary(motion: Motion) -> None:
    """Log the quality of a newly estimated motion, and one line for each kind of event that was found."""
    if not logger.isEnabledFor(logging.INFO):
        return
    _log_quality(motion)
    _log_events(motion)
    _log_subject(motion)


def _log_quality(motion: Motion) -> None:
    """Log how many pairs were measured, and how precisely."""
    assert motion.error is not None and motion.duplicate is not None
    logger.info("measured %d of %d frame pairs", motion.measured.sum(), len(motion.status))
    is_fitted = motion.measured & (motion.duplicate == 0)
    if is_fitted.any():
        logger.info(
            "in the median, the standard error is %.3f input px and inliers cover %.0f %% of the frame",
            np.median(motion.error[is_fitted]) * motion.geometry.half_long_px,
            100 * np.median(motion.coverage[is_fitted]),
        )


def _log_events(motion: Motion) -> None:
    """Log the number and the times of the pairs that are not treated as ordinary camera motion."""
    assert motion.duplicate is not None and motion.overlay is not None
    is_duplicate = motion.duplicate > 0
    overlay_percent = 100 * motion.overlay.max(initial=0)
    events = {
        "cut, because the previous scene is not found again": motion.status == PairStatus.CUT,
        "duplicate frame, because all tracks stop and then move on": is_duplicate,
        "rough estimate, because the standard error is large": motion.status == PairStatus.FAINT,
        **{f"not measured, because {reason}": motion.status == status for status, reason in FAILURE_REASONS.items()},
        f"overlay ignored, because up to {overlay_percent:.1f} % of the frame stays in place": motion.overlay > 0,
        "still camera, because its motion is within the noise": (motion.model == MotionModel.STILL) & ~is_duplicate,
    }
    for event, is_affected in events.items():
        if is_affected.any():
            times = _format_times(is_affected, motion.timeline.time_s[1:])
            logger.info("%s: %d of %d pairs, at %s", event, is_affected.sum(), len(is_affected), times)


def _log_subject(motion: Motion) -> None:
    """Log when a subject is tracked, and how large it is."""
    if motion.subject is None:
        logger.info("no subject: no region was tracked separately from the background for long enough")
        return
    area = motion.subject.share
    times = _format_times(area > 0, motion.timeline.time_s)
    logger.info("subject tracked at %s, covering up to %.0f %% of the frame", times, 100 * area.max())


def _format_times(is_selected: NDArray[np.bool_], time_s: Float) -> str:
    """Return the times of the selected frames as text, such as "0.50 s, 1.20-1.80 s"."""
    runs = true_runs(is_selected)
    texts = []
    for run in runs[:LISTED_TIMES_MAX]:
        first_s, last_s = time_s[run.start], time_s[run.stop - 1]
        texts.append(f"{first_s:.2f} s" if first_s == last_s else f"{first_s:.2f}-{last_s:.2f} s")
    omitted = len(runs) - len(texts)
    return ", ".join(texts) + (f" and {omitted} more" if omitted else "")
