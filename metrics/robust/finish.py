"""The *finish* of a shot: the lens correction and the grade that another program gave all its frames.

It is estimated from a few frames. Each is aligned roughly by SIFT. Then its corners are tracked into the warped input,
and the finish is fitted to the tracks, in turns: under a strong correction, each round reaches further from the centre.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from stabilize.metrics.inputs.similarity import describe
from stabilize.metrics.opencv import cv2
from stabilize.metrics.papers.sift import ratio_matches
from stabilize.metrics.robust.lens import Lens, LensFit, Positions, RadialMap, fit_lens
from stabilize.metrics.robust.motion import MIN_INLIERS, Matrix, Points, track
from stabilize.metrics.robust.tone import fit_tone_curve, is_fading
from stabilize.metrics.video import Gray
from stabilize.notes.note import remark

SAMPLES = 8  # number of frames from which a finish is estimated
FIRST_SAMPLES = 2  # If so many show neither a lens correction nor a grade, the others are not needed.
MATCH_LONG_SIDES_PX = 200, 480  # sizes at which SIFT is run; the larger one is used only if the smaller one fails
ROUGH_TOLERANCE = 0.06  # largest distance of a SIFT match from the frames' similarity, as a fraction of the long side
ROUGH_OUTLIER_PX = 6.0  # robust scale of the fit to the SIFT matches
OUTLIERS_PX = 4.0, 3.0, 2.0, 1.0, 1.0  # robust scale of each round of tracking and fitting
ERROR_MAX_PX = 3.0  # A track counts at most with this error, because it may follow a logo.
# A lens must explain this much of the tracks' mean error, in pixels and as a fraction. One that just does changes the
# cropping ratio by about 0.01. The wobble that a stabiliser removes differs from frame to frame, so it explains less.
GAIN_MIN_PX, GAIN_FRACTION_MIN = 0.2, 0.35
# A view that is turned through a fisheye has two radial maps that cancel. That is not reported as a lens correction.
CORNER_CHANGE_MIN = 0.03


@dataclass(frozen=True, eq=False)
class Finish:
    """What was done to all frames of a shot."""

    lens: Lens | None = None
    tone: Gray | None = None
    """(256,) the output's level for each of the input's."""
    is_fading: bool = False
    """Whether the frames have different tone curves, as in a fade. None of them is then used."""
    is_assumed: bool = False
    """Whether it could not be estimated, as under a strong vignette."""
    corner_change: float = 0.0
    """The fraction by which the lens moves the corners outwards, beyond the zoom at the centre."""

    @property
    def may_change_brightness(self) -> bool:
        """Whether the output's brightness may differ from the input's, so that an alignment has to match it."""
        return self.tone is not None or self.is_fading or self.is_assumed

    @property
    def is_plain(self) -> bool:
        """Whether neither a lens correction nor a grade was found."""
        return self.lens is None and self.tone is None

    def graded(self, ref: Gray) -> Gray:
        """Return an input frame with the output's levels."""
        return ref if self.tone is None else np.asarray(cv2.LUT(ref, self.tone))

    @property
    def black_level(self) -> int:
        """The output's level where it shows black."""
        return 0 if self.tone is None else int(self.tone[0])


@dataclass(frozen=True)
class Sample:
    """An output frame, its corners (N, 2), and its input frame."""

    out: Gray
    corners: Points
    ref: Gray


@dataclass(frozen=True)
class _Matched:
    sample: Sample
    B_out_in: Matrix
    matches: tuple[Positions, Positions]
    """Points (N, 2) in the output, and the same in the input."""


def estimate_finish(frames: Sequence[Sample]) -> Finish | None:
    """Return the finish of some frames of one shot; None if too few of them can be aligned."""
    spread = [frames[index] for index in np.linspace(0, len(frames) - 1, min(SAMPLES, len(frames)), dtype=int)]
    found: list[_Matched] = []
    # The first two samples lie far apart, but not at the ends, where a transition may be.
    for sample in spread[1::4] + spread[::4] + spread[2::4] + spread[3::4]:
        if (matched := _match_roughly(sample)) is None:
            continue
        found.append(matched)
        first = _fit(found, OUTLIERS_PX[:1], strictness=0.5) if len(found) == FIRST_SAMPLES else None
        if first is not None and first.is_plain and not first.is_fading:
            return first
    return _fit(found, OUTLIERS_PX, strictness=1.0) if len(found) > FIRST_SAMPLES else None


def _match_roughly(sample: Sample) -> _Matched | None:
    """Fit a similarity to SIFT matches. A homography would fit one part of a corrected frame, and be wild elsewhere."""
    for long_side in MATCH_LONG_SIDES_PX:
        ref, out = (describe(gray, np.zeros(gray.shape, bool), long_side) for gray in (sample.ref, sample.out))
        if min(len(ref.points), len(out.points)) < MIN_INLIERS:
            continue
        nearest, is_good = ratio_matches(ref.descriptors, out.descriptors)
        in_px, out_px = ref.points[is_good], out.points[nearest[is_good]]
        if len(in_px) < MIN_INLIERS:
            continue
        tolerance_px = ROUGH_TOLERANCE * max(sample.out.shape)
        affine, inliers = cv2.estimateAffinePartial2D(in_px, out_px, ransacReprojThreshold=tolerance_px)
        if affine is not None and len(np.unique(out_px[is_inlier := inliers.ravel() > 0], axis=0)) >= MIN_INLIERS:
            matches = out_px[is_inlier].astype(float), in_px[is_inlier].astype(float)
            return _Matched(sample, np.vstack([affine, [0, 0, 1]]), matches)
    return None


def _fit(found: Sequence[_Matched], outliers_px: Sequence[float], strictness: float) -> Finish | None:
    """Fit the finish to roughly aligned frames; None if none can be tracked. `strictness` scales the least gains."""
    samples = [one.sample for one in found]
    no_lens = Lens(*(RadialMap((gray.shape[1], gray.shape[0])) for gray in (samples[0].out, samples[0].ref)))
    fit = LensFit(no_lens, [one.B_out_in for one in found], np.zeros(0))
    fit = fit_lens(fit, [one.matches for one in found], ROUGH_OUTLIER_PX)
    for outlier_px in outliers_px:
        aligned = _warp_all(samples, fit)
        finish = Finish(fit.lens, fit_tone_curve(aligned))
        tracked = [
            (sample, B_out_in, _matches(sample, warped, inside, finish, B_out_in))
            for sample, B_out_in, (_, warped, inside) in zip(samples, fit.B_out_in, aligned, strict=True)
        ]
        if not (tracked := [one for one in tracked if len(one[2][0]) >= MIN_INLIERS]):
            return None
        samples, homographies, matches = map(list, zip(*tracked, strict=True))
        fit = fit_lens(replace(fit, B_out_in=homographies), matches, outlier_px)
    plain = fit_lens(replace(fit, lens=no_lens), matches, ERROR_MAX_PX, is_fixed=True)
    plain = fit_lens(plain, matches, outliers_px[-1], is_fixed=True)
    with_lens_px, without_px = (float(np.minimum(one.errors_px, ERROR_MAX_PX).mean()) for one in (fit, plain))
    has_lens = without_px - with_lens_px > strictness * max(GAIN_MIN_PX, GAIN_FRACTION_MIN * without_px)
    aligned = _warp_all(samples, fit)
    tone = fit_tone_curve(aligned)
    fades = tone is not None and is_fading(aligned, tone)
    lens, change = (fit.lens, _corner_change(fit)) if has_lens else (None, 0.0)
    return Finish(lens, None if fades else tone, fades, corner_change=change)


def _corner_change(fit: LensFit) -> float:
    """Return `Finish.corner_change`, from the diagonals of the output and their central tenths, seen in the input."""
    centre = (np.array(fit.lens.of_output.size) - 1) / 2
    to_corners = centre * np.array([[1, 1], [1, -1]])

    def length_px(B_out_in: Matrix, fraction: float) -> float:
        start, end = (fit.lens.to_input(B_out_in, centre + sign * fraction * to_corners) for sign in (-1, 1))
        return float(np.linalg.norm(end - start, axis=1).mean()) / fraction

    return float(np.median([length_px(B_out_in, 0.1) / length_px(B_out_in, 1) for B_out_in in fit.B_out_in])) - 1


def _warp_all(samples: Sequence[Sample], fit: LensFit) -> list[tuple[Gray, Gray, Gray]]:
    """Return each output frame with the results of `Lens.warp`."""
    pairs = zip(samples, fit.B_out_in, strict=True)
    return [(sample.out, *fit.lens.warp(sample.ref, B_out_in, sample.out.shape)) for sample, B_out_in in pairs]


def _matches(
    sample: Sample, warped: Gray, inside: Gray, finish: Finish, B_out_in: Matrix
) -> tuple[Positions, Positions]:
    """Track the corners of an output frame into its warped input. Return them, and where they are in the input."""
    assert finish.lens is not None
    start, end = track(sample.out, finish.graded(warped), sample.corners)
    x, y = end.astype(np.intp).T
    is_inside = inside[y, x] > 0
    return start[is_inside].astype(float), finish.lens.to_input(B_out_in, end[is_inside].astype(float))


def finish_notes(frames_by_finish: Counter[Finish]) -> tuple[str, ...]:
    """Say what was found, given the number of frames that have each finish."""
    total, common_first, notes = frames_by_finish.total(), frames_by_finish.most_common(), []

    def extent(frames: int) -> str:
        return f" in {frames} of {total} frames" * (frames < total)

    if lenses := [(finish, frames) for finish, frames in common_first if abs(finish.corner_change) > CORNER_CHANGE_MIN]:
        change, corrected = lenses[0][0].corner_change, sum(frames for _, frames in lenses)
        text = (
            f"output: a lens correction was found{extent(corrected)}, which moves the corners "
            f"{'outwards' if change > 0 else 'inwards'} by about {100 * abs(change):.0f} %; it does not count as "
            "distortion, but it counts in the cropping ratio"
        )
        notes.append(remark("lens_corrected", text))
    if graded := sum(frames for finish, frames in common_first if finish.tone is not None):
        text = (
            f"output: a change of brightness or colour was found{extent(graded)}; "
            "borders and sharpness were measured against an input with the same tone curve"
        )
        notes.append(remark("graded", text))
    return tuple(notes)
