"""Tell the user where the camera's motion is unknown or ambiguous, and what the analysis left out."""

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Motion, PairStatus, Timeline
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.smoothing import gaussian_mean, in_frames, true_runs
from stabilize.notes.motion import blank, mostly_untracked, overlay_moves, regions_too_small, untracked
from stabilize.notes.note import Note, TimeRanges
from stabilize.notes.path import other_layer_shakes
from stabilize.reporting.tracking import UNTRACKED_MAX, ambiguous_runs, known_pairs
from stabilize.settings import MotionConfig

WINDOW_S = 0.3  # standard deviation of the window in which untracked pairs are counted
DURATION_S_MIN = 0.5
OVERLAY_S_MIN = 1.0  # in total; a single detection can be a part of the scene


def untracked_warnings(
    motion: Motion, rotation: CameraRotation | None, config: MotionConfig, *, has_log: bool = False
) -> tuple[Note, ...]:
    """Return a warning or note if neither the frames nor the gyro log give the motion for a noticeable time.

    `has_log` says that the run has a log, even if it gave no `rotation`, so that the warning does not ask for one.
    """
    has_log = has_log or rotation is not None
    has_regions = config.ignore is not None or config.track_region is not None
    if has_regions and motion.unmeasured > UNTRACKED_MAX * len(motion.status):
        return (regions_too_small(),)
    lost, timeline = ~known_pairs(motion, rotation) & (motion.status != PairStatus.CUT), motion.timeline
    if lost.any() and lost.mean() >= UNTRACKED_MAX:
        return (mostly_untracked(float(lost.mean()), _lost_ranges_s(lost, timeline), has_log=has_log),)

    def lasting(pairs: NDArray[np.bool_]) -> list[tuple[float, float]]:
        return [(start, end) for start, end in _lost_ranges_s(pairs, timeline) if end - start >= DURATION_S_MIN]

    is_blank = np.isin(motion.status, (PairStatus.DARK, PairStatus.TEXTURELESS))
    lost_s, blank_s = lasting(lost & ~is_blank), lasting(lost & is_blank)
    warnings = (untracked(lost_s, has_log=has_log),) if lost_s else ()
    return (*warnings, blank(blank_s)) if blank_s else warnings


def _lost_ranges_s(lost: NDArray[np.bool_], timeline: Timeline) -> TimeRanges:
    """Return the time ranges in which most pairs (n-1,) are lost."""
    mostly = gaussian_mean(lost.astype(np.float64), in_frames(WINDOW_S, timeline.interval_s)) > UNTRACKED_MAX
    return timeline.ranges_s([slice(pairs.start, pairs.stop + 1) for pairs in true_runs(mostly)])


def ambiguity_warnings(
    motion: Motion, rotation: CameraRotation | None, disputed: NDArray[np.bool_] | None
) -> tuple[Note, ...]:
    """Return a warning with the times of the `ambiguous_runs`, if there are any."""
    frames = [slice(run.start, run.stop + 1) for run in ambiguous_runs(motion, rotation, disputed)]
    return (other_layer_shakes(motion.timeline.ranges_s(frames)),) if frames else ()


def overlay_notes(motion: Motion, *, can_pin: bool) -> tuple[Note, ...]:
    """Return a note if an overlay was detected. A run that pins overlays leaves it out of its report."""
    if motion.overlay is None or np.count_nonzero(motion.overlay) * motion.timeline.interval_s < OVERLAY_S_MIN:
        return ()
    return (overlay_moves(can_pin=can_pin),)
