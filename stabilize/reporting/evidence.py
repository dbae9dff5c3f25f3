"""The statistics of a solved path that a report shows and a path file stores.

The shake is that of the tracked motion (`path.residual`), over the frames in which it is known without a break
(`reporting.tracking`). The package `metrics` measures results on pixels instead.
"""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import Float
from stabilize.core.geometry import Projection
from stabilize.core.gyro_sync import GyroSync
from stabilize.core.stable_path import borrows
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.similarity import inverse, to_complex
from stabilize.geometry.smoothing import high_pass, in_frames
from stabilize.geometry.wobble import rectified_points
from stabilize.notes.motion import Unmeasurable, tracking_unreliable
from stabilize.path.cadence import Cadence, without_stutter
from stabilize.path.measure import (
    Shake,
    SolvedPath,
    area_fractions,
    at_crop_limit,
    in_output,
    measured_steps,
    path_intervals,
    shake,
    shake_in_pairs,
    shake_in_runs,
    steadied_parts,
    window_cropping_ratio,
)
from stabilize.path.prepare.subject import displacement
from stabilize.path.residual import Residual
from stabilize.path.shake import SHAKE_SIGMA_S, rms
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.holds import held_fraction, output_holds
from stabilize.reporting.pans import WorstMoment, shake_without_pans, worst_moment
from stabilize.reporting.prediction import predict
from stabilize.reporting.tracking import SUPPORT_MIN, Tracking, long_runs, pair_count
from stabilize.settings import Border


@dataclass(frozen=True, slots=True)
class InterpolatedShake:
    """The fields of `Evidence` that differ once frame interpolation has removed the output's stutter."""

    shake_after: Shake
    without_pans_after: Shake
    subject_after: Shake | None
    vibration_after_px: float | None = None
    vibration_bound_px: float | None = None
    shake_bound_percent: float | None = None
    worst_moment: WorstMoment | None = None


@dataclass(frozen=True, slots=True)
class Evidence:
    """The statistics of a solved path. A path file stores them."""

    unmeasured: int
    """Number of frame pairs, other than cuts, whose motion could not be measured."""
    gyro_used: bool
    """Whether a gyroscope log was used."""
    crop_kept: float
    """Mean cropping ratio: the fraction of the frame's area that is retained."""
    least_crop_kept: float
    """Lowest cropping ratio of any frame."""
    shake_before: Shake
    """Shake of the input."""
    shake_after: Shake
    """Residual shake of the output."""
    crop_breathing: float
    """RMS of the crop's log scale about its own Gaussian smooth (sigma 0.5 s), percent."""
    crop_limit: float
    """The crop limit, as a fraction of the width. With keyframes, its median in the frames that reached it."""
    at_crop_limit: float
    """Fraction of the frames that are at their crop limit."""
    border: Border = "crop"
    """What the output shows beyond the frame; with any but "crop" nothing is cropped, and the crop has no limit."""
    filled: float = 0.0
    """Mean fraction of the output's area that lies outside its source frame."""
    most_filled: float = 0.0
    """Highest such fraction."""
    notes: tuple[str, ...] = ()
    """Warnings and notes."""
    support: float = 1.0
    """Median fraction of the frame that supports the estimated motion; a gyro log counts as all of it."""
    subject_before: Shake | None = None
    """Shake of the subject in the input; None without a subject."""
    subject_after: Shake | None = None
    """The same in the output."""
    crop_speed: float = 0.0
    """Median speed of the crop's own zoom, percent a second."""
    gyro_fraction: float | None = None
    """Fraction of the frames in which a gyroscope log was used; None for a path saved by an earlier version."""
    shake_unknown: Unmeasurable | None = None
    """Why the values of the shake mean nothing, or None if they were measured."""
    shake_fraction: float | None = None
    """Fraction of the frame pairs over which the shake was measured; None for a path saved by an earlier version."""
    zoom_range: tuple[float, float] | None = None
    """Lowest and highest magnification by the crop; 1 is none."""
    smoothness_range_s: tuple[float, float] | None = None
    """Shortest and longest smoothing time of `--smoothness auto`; None if a time was given."""
    window_cropping_ratio: float | None = None
    """Cropping ratio relative to the largest window with the output's aspect ratio; None unless it is reframed."""
    gyro_sync: GyroSync | None = None
    """The gyro log's `offset_s`, `video_start_s`, `start_s`, `readout_s`, `focal_px` and `ois`; None if unknown."""
    held_fraction: float | None = None
    """Fraction of the time in which the output is known to stand still; None if that could not be measured."""
    holds_s: tuple[tuple[float, float], ...] = ()
    """Start and end of each of those holds, in seconds from the first frame, before any retiming."""
    without_pans_before: Shake | None = None
    """Shake of the input if only vibration counts during pans; None if it was not measured."""
    without_pans_after: Shake | None = None
    """The same for the output."""
    interpolated: InterpolatedShake | None = None
    """What changes if the path is rendered with frame interpolation; None without duplicate or skipped frames."""
    projection: Projection | None = None
    """That of 360-degree video, whose shake is that of a front view with a field of view of 90 degrees."""
    vibration_before_px: float | None = None
    """RMS image displacement of the input from 1 to 12 Hz, in px at a long side of 1920. None if the shake is unknown,
    for 360-degree video, and for a path saved by an earlier version."""
    vibration_after_px: float | None = None
    """The same for the output."""
    vibration_bound_px: float | None = None
    """Estimated upper bound of `vibration_after_px`, which allows for tracking errors and parallax."""
    shake_bound_percent: float | None = None
    """The same for `shake_after.shift_percent`."""
    worst_moment: WorstMoment | None = None
    """The `time_s` and `shake_percent` of the output's strongest shake; None if that is unknown or not visible."""
    borrowed: float = 0.0
    """Mean fraction of the output's area that a crop takes from neighbouring frames; 0 with any other border."""
    most_borrowed: float = 0.0
    """Highest such fraction."""

    def __post_init__(self) -> None:
        shares = (self.crop_kept, self.least_crop_kept, self.crop_breathing, self.crop_limit, self.at_crop_limit)
        if not all(0 <= share < np.inf for share in (*shares, self.crop_speed)) or self.unmeasured < 0:
            raise ValueError("crop statistics and the number of unmeasured pairs must be finite, and 0 or more")
        fractions = self.support, self.gyro_fraction or 0, self.shake_fraction or 0, self.held_fraction or 0
        if not all(0 <= fraction <= 1 for fraction in fractions):
            raise ValueError("support, gyro_fraction, shake_fraction and held_fraction must be 0 to 1")
        if not all(0 <= start_s < end_s < np.inf for start_s, end_s in self.holds_s):
            raise ValueError("the times of a hold must be finite, 0 or more, and in order")
        predicted = self.vibration_before_px, self.vibration_after_px, self.vibration_bound_px, self.shake_bound_percent
        if not all(0 <= (value or 0) < np.inf for value in predicted):
            raise ValueError("the vibration and the upper bounds must be finite, and 0 or more")
        if not (0 <= self.filled <= self.most_filled <= 1 and 0 <= self.borrowed <= self.most_borrowed <= 1):
            raise ValueError("filled and borrowed fractions must be 0 to 1, and no mean may exceed its maximum")


def evidence(  # noqa: PLR0917
    path: SolvedPath,
    max_crop: Float,
    unmeasured: int,
    gyro_used: bool,
    notes: tuple[str, ...],
    support: float = 1.0,
    subject: tuple[Shake, Shake] | None = None,
    residual: Residual | None = None,
    tracking: Tracking | None = None,
) -> Evidence:
    """Collect the statistics of a solved path.

    `max_crop` (n,) is the crop limit of each frame; `notes` are those of earlier
    stages. `subject` is its shake in the input and in the output. Without `tracking`, all steps count as measured.
    """
    filled, areas, cropped = path.filled, area_fractions(path), path.border == "crop"
    mean_filled, most_filled = min(float(filled.mean()), float(filled.max())), float(filled.max())
    borrowed, most_borrowed = (mean_filled, most_filled) if most_filled > 0 and borrows(path) else (0.0, 0.0)
    pairs, interval_s, parts = len(path.timeline) - 1, path.timeline.interval_s, steadied_parts(path)
    tracking = tracking or Tracking(np.ones(pairs, bool), support=support)
    runs = tracking.runs(parts, interval_s)
    before, after = shake_in_pairs(runs, path, residual)
    prediction = predict(runs, path, residual, tracking) if runs and not path.geometry.is_sphere else None
    least_gain = before.shift_percent / prediction.shake_bound_percent if residual and prediction else 0.0
    unknown = tracking.unmeasurable(path.shots, parts, interval_s, least_gain=least_gain)
    if unknown:  # programs read these values regardless, so they get the estimate over all frames
        before, after = shake(path, residual)
    steps = measured_steps(path, residual)
    without_pans = (None, None) if unknown else shake_without_pans(runs, path, steps)
    holds = None if residual is None or tracking.support < SUPPORT_MIN else output_holds(path, residual)
    return Evidence(
        unmeasured=unmeasured,
        gyro_used=gyro_used,
        crop_kept=float(areas.mean()),
        least_crop_kept=float(areas.min()),
        shake_before=before,
        shake_after=after,
        crop_breathing=crop_breathing(path),
        crop_limit=_limit_reached(path, max_crop) if cropped else 0.0,
        at_crop_limit=float(at_crop_limit(path, max_crop).mean()),
        border=path.border,
        filled=mean_filled,
        most_filled=most_filled,
        borrowed=borrowed,
        most_borrowed=most_borrowed,
        notes=tuple(dict.fromkeys((*notes, *path.notes, *tracking_unreliable(unknown)))),
        support=support,
        subject_before=subject and subject[0],
        subject_after=subject and in_output(subject[1], path),
        crop_speed=crop_speed(path),
        shake_unknown=unknown,
        shake_fraction=0.0 if unknown else pair_count(runs) / pairs,
        zoom_range=zoom_range(path),
        window_cropping_ratio=window_cropping_ratio(path),
        held_fraction=None if holds is None else held_fraction(holds, path),
        holds_s=holds or (),
        without_pans_before=without_pans[0],
        without_pans_after=without_pans[1],
        projection=path.geometry.projection,
        worst_moment=None if unknown else worst_moment(runs, path, steps),
        **(prediction._asdict() if prediction and not unknown else {}),
    )


def unassessed_evidence(path: SolvedPath) -> Evidence:
    """Return the statistics of a path whose motion and settings are not at hand: its crop, but not its shake."""
    unknown = Tracking(np.zeros(len(path.timeline) - 1, bool), is_analysed=False)
    facts = evidence(path, np.ones(len(path.timeline)), 0, False, (), tracking=unknown)
    return replace(facts, shake_unknown="unassessed")


def with_gyro_use(facts: Evidence, synchronised: CameraRotation | None, used: CameraRotation | None) -> Evidence:
    """Add how a log was synchronised, and the fraction of the frames in which the path `used` it."""
    sync = None if synchronised is None else synchronised.sync
    return replace(facts, gyro_sync=sync, gyro_fraction=0.0 if used is None else float(used.in_use.mean()))


def interpolated_shake(
    path: SolvedPath, residual: Residual | None, tracking: Tracking, cadence: Cadence
) -> InterpolatedShake:
    """Measure the output as `evidence` does, but with its frames at even times. The input keeps its stutter."""
    runs = tracking.runs(steadied_parts(path), path.timeline.interval_s)
    steps, subject = measured_steps(path, residual), subject_shake(path, cadence)
    steps[1] = without_stutter(steps[1], runs, path_intervals(path), cadence)
    prediction = predict(runs, path, residual, tracking, cadence)
    return InterpolatedShake(
        shake_after=in_output(shake_in_runs(runs, path, steps[1]), path),
        without_pans_after=shake_without_pans(runs, path, steps)[1],
        subject_after=subject and in_output(subject[1], path),
        vibration_after_px=prediction.vibration_after_px,
        vibration_bound_px=prediction.vibration_bound_px,
        shake_bound_percent=prediction.shake_bound_percent,
        worst_moment=worst_moment(runs, path, steps),
    )


def _limit_reached(path: SolvedPath, max_crop: Float) -> float:
    """Return the median crop limit of the frames that are at theirs, or the largest limit if none is."""
    reached = max_crop[at_crop_limit(path, max_crop)]
    return float(np.quantile(reached, 0.5, method="lower") if reached.size else max_crop.max())


def zoom_range(path: SolvedPath) -> tuple[float, float]:
    """Return the lowest and the highest magnification by the crop; 1 is none."""
    return 1 / float(path.width_share.max()), 1 / float(path.width_share.min())


def crop_breathing(path: SolvedPath) -> float:
    """RMS of the crop's log scale about its own Gaussian smooth, percent: the zoom that the input did not have."""
    sigma = in_frames(SHAKE_SIGMA_S, path.timeline.interval_s)
    log_scale = np.log(path.width_share)
    return 100 * rms(np.concatenate([high_pass(log_scale[shot], sigma) for shot in path.shots]))


def crop_speed(path: SolvedPath) -> float:
    """Median speed of the crop's own zoom, percent a second: a drift that is too even to be breathing."""
    log_scale = np.log(path.width_share)
    steps = np.abs(np.concatenate([np.diff(log_scale[shot]) for shot in path.shots]))
    return 100 * float(np.median(steps)) / path.timeline.interval_s if len(steps) else 0.0


def subject_shake(path: SolvedPath, cadence: Cadence | None = None) -> tuple[Shake, Shake] | None:
    """Return the shake of the subject in the input and the output; None unless it was tracked for long enough.

    The stutter of a `cadence` is left out of the output.
    """
    if not isinstance(path, SimilarityPath) or path.camera.subject is None:
        return None
    subject = path.camera.subject
    seen = (np.minimum(subject.share[:-1], subject.share[1:]) > 0) & (subject.weight > 0)
    seen[[shot.start - 1 for shot in path.shots[1:]]] = False
    at, shift = subject.centre @ np.array([1, 1j]), displacement(subject, slice(None))
    turn, origin = inverse(to_complex(path.crop_pose)).T  # into the output
    # The wobble includes the turn of the view, which moves the centre less far than the crop pose says.
    wobble, extent = path.camera.wobble, path.geometry.half_extent
    start, end = rectified_points(at[:-1], wobble[:-1], extent), rectified_points(at[:-1] + shift, wobble[1:], extent)
    shown = turn[1:] * end + origin[1:] - turn[:-1] * start - origin[:-1]
    if not (runs := long_runs(seen, path.timeline.interval_s)):
        return None
    before, after = (np.column_stack([np.ones_like(moved), moved]) for moved in (shift, shown))
    after = without_stutter(after, runs, path_intervals(path), cadence)
    return shake_in_runs(runs, path, before), shake_in_runs(runs, path, after)
