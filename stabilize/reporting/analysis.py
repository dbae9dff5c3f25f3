"""What an analysis says about the input before any path is solved: its shake, and how well it was tracked."""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Motion
from stabilize.core.geometry import Projection
from stabilize.fusion.camera_path import camera_path
from stabilize.fusion.parameters import DEFAULT_FUSION
from stabilize.geometry.crop import IDENTITY
from stabilize.notes.motion import UNMEASURABLE, Unmeasurable
from stabilize.path.measure import Shake, SolvedPath
from stabilize.path.residual import residual_motion
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.evidence import evidence
from stabilize.reporting.solution import Solution
from stabilize.reporting.summary import measured_part_text
from stabilize.reporting.tracking import tracking_of
from stabilize.settings import FuseConfig


@dataclass(frozen=True, slots=True)
class AnalysisSummary:
    """The statistics that `analyze` prints. A value is None if it could not be measured."""

    shake: Shake | None
    """Shake of the input, as `solve` reports it with the default settings and no gyro log."""
    shake_unknown: Unmeasurable | None
    """Why there is no shake value."""
    shake_fraction: float | None
    """Fraction of the frame pairs over which the shake was measured."""
    support: float | None
    """Median fraction of the frame that agrees with the motion of a tracked pair."""
    error_median_px: float | None
    """Median standard error of the motion of a tracked pair, in pixels of the input."""
    error_max_px: float | None
    """Largest such error."""
    duplicates: int
    """Number of frames that repeat the previous one."""
    subject_frames: int
    """Number of frames with a foreground subject."""
    projection: Projection | None = None
    """That of 360-degree video; see `Evidence.projection`."""


def unstabilised_solution(motion: Motion) -> Solution:
    """Return the path that follows the input's camera, so that a motion can be measured and drawn like any path."""
    frames = len(motion.timeline)
    # Doubt concerns the small motion that a correction leaves, not the input's shake.
    tracking = replace(tracking_of(motion, None, motion.timeline), is_doubtful=False)
    path: SolvedPath
    if motion.geometry.is_sphere:
        from stabilize.fusion.sphere import sphere_camera  # imported late: these load SciPy
        from stabilize.path.rotation.sphere_path import SpherePath

        camera = sphere_camera(motion, None, DEFAULT_FUSION.sphere)
        path = SpherePath(camera.timeline, camera.geometry, camera.shots, camera.orientation, camera.orientation)
        residual = None
    else:
        path = SimilarityPath(camera_path(motion, FuseConfig(), hold_duplicates=True), np.tile(IDENTITY, (frames, 1)))
        residual = residual_motion(motion, path)
    statistics = evidence(
        path, np.zeros(frames), motion.unmeasured, False, (), tracking.support, residual=residual, tracking=tracking
    )
    return Solution(path, statistics, {})


def summarize_analysis(motion: Motion) -> AnalysisSummary:
    """Return the statistics of a motion."""
    statistics = unstabilised_solution(motion).evidence
    error = np.zeros(0) if motion.error is None else motion.error[motion.measured & (motion.error > 0)]
    error_px = error * motion.geometry.half_long_px / (np.pi if motion.geometry.is_sphere else 1)
    return AnalysisSummary(
        shake=None if statistics.shake_unknown else statistics.shake_before,
        shake_unknown=statistics.shake_unknown,
        shake_fraction=statistics.shake_fraction,
        support=motion.support if motion.measured.any() else None,
        error_median_px=float(np.median(error_px)) if len(error_px) else None,
        error_max_px=float(error_px.max()) if len(error_px) else None,
        duplicates=0 if motion.duplicate is None else int(np.count_nonzero(motion.duplicate)),
        subject_frames=0 if motion.subject is None else int(np.count_nonzero(motion.subject.share)),
        projection=motion.geometry.projection,
    )


def analysis_rows(summary: AnalysisSummary) -> list[tuple[str, str]]:
    """Return the label and the text of a row for each statistic that applies."""
    rows, part = [], measured_part_text(summary.shake_fraction)
    if summary.shake is not None and summary.projection is not None:
        rows.append(("shake", f"{summary.shake.sphere_deg:.3f} degrees{part}"))
    elif summary.shake is not None:
        rows.append(("shake", f"{summary.shake.shift_percent:.3f} % of the long side{part}"))
        rows.append(("roll", f"{summary.shake.roll_deg:.3f} degrees"))
    if summary.shake_unknown is not None:
        rows.append(("shake", UNMEASURABLE[summary.shake_unknown]))
    if summary.support is not None:
        rows.append(("support", f"{100 * summary.support:.0f} % of the frame agrees with the camera motion (median)"))
    if summary.error_median_px is not None:
        rows.append(
            ("standard error", f"median {summary.error_median_px:.3f} px, maximum {summary.error_max_px:.3f} px")
        )
    if summary.duplicates:
        rows.append(("duplicate frames", str(summary.duplicates)))
    if summary.subject_frames:
        rows.append(("subject", f"found in {summary.subject_frames} of the frames"))
    return rows
