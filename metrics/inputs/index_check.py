"""A quick test of whether the frames of an output pair with those of its input by index, as they nearly always do.

A frame shares its noise, blur and moving objects only with its own source frame. After alignment, two consecutive
output frames therefore differ less from their own source frames than from each other's. A frame that is merely sharper
or less compressed has no advantage, because it is on both sides of that comparison. With a delay, another speed or
another take, the exchange makes no difference. The test refuses no video: what fails goes to the search in `matching`.
"""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.scene import Mask
from stabilize.metrics.inputs.similarity import INLIERS_MIN, describe, match, normalise_contrast
from stabilize.metrics.opencv import cv2
from stabilize.metrics.papers.sift import Matrix
from stabilize.metrics.robust.motion import LK_CRITERIA, LK_WINDOW_PX
from stabilize.metrics.video import Gray, working_size

# Fractions of the sampled part of the output. Each round is tested only if those before it have not decided.
PROBE_ROUNDS = ((0.15, 0.9), (0.4, 0.65), (0.07, 0.24, 0.32, 0.48, 0.57, 0.73, 0.82, 0.96))
LONG_SIDE_PX = 320  # at which frames are compared; finer detail is mostly compression noise
MATCH_LONG_SIDES_PX = (112, 224)  # for the first alignment; the larger one is used only if the smaller one fails
PATCHES_MAX, PATCH_PX = 60, 15
BLUR_SIGMA_PX = 0.8  # hides most of the difference between interpolation filters
RESIDUAL_FLOOR = 0.01  # relative to the contrast of a patch; a smaller residual is rounding error
# On 8 real outputs, the median margin is 0.03 to 0.22. With a wrong pairing, it is 0.01 or less.
MARGIN_MIN = 0.07  # for one probe; it falls with the square root of their number
PART_MARGIN_MIN = 0.025  # in each third of a video whose frame count does not suggest the pairing
PROBES_MIN = 4  # on which a margin must rest
NOISE_FREE_RESIDUAL_MAX = 0.02  # rendered planes have up to 0.014, and real footage has 0.03 or more
INSIDE_FRACTION_MIN = 0.8  # of the output's patches, which a stabiliser takes from within the input frame

type Points = NDArray[np.float32]  # (N, 2) px


@dataclass(frozen=True)
class _Probe:
    """Two consecutive output frames, compared with their supposed source frames."""

    margins: tuple[float, float]
    """For each output frame, the log ratio of its residuals with the other source frame and with its own."""
    is_noise_free: bool
    """Whether all frames fit exactly, as in a rendering of a still image. The margins are then 0."""
    is_inside: bool
    """Whether the source frame contains most of the output's view."""


def pairs_by_index(out: Footage, ref: Footage, common_frames: int, shift: int = 0, *, is_expected: bool) -> bool:
    """Return whether output frame i was made from input frame i + `shift`.

    Args:
        out: The output.
        ref: Its input.
        common_frames: The number of frames that this pairing covers.
        shift: The number of input frames before the output's first one.
        is_expected: Whether the frame counts suggest this pairing. It then also passes if all moments look the same.
    """
    last = min(out.scene.samples[-1].index, common_frames - 1)
    tested: dict[int, _Probe | None] = {}
    for positions in PROBE_ROUNDS if last > 0 else ():
        starts = {int(position * last) for position in positions}
        if indices := sorted(starts - tested.keys()):
            tested.update(zip(indices, _probes(out, ref, indices, shift), strict=True))
        probes = [tested[index] for index in sorted(tested)]
        if all(probe and probe.is_noise_free and probe.is_inside for probe in probes):
            return is_expected
        if len(probes) < PROBES_MIN:
            continue
        margins = np.array([probe.margins if probe else (0.0, 0.0) for probe in probes])
        if _is_convincing(margins, is_expected):
            return True
        if margins.mean() <= 0:
            break
    return False


def _is_convincing(margins: NDArray[np.float64], is_expected: bool) -> bool:
    """Return whether the margins (N, 2) of the probes, in order of time, prove the pairing."""
    by_probe = margins.mean(axis=1)
    is_clear = np.median(by_probe) > MARGIN_MIN / np.sqrt(len(by_probe))
    # With a delay, either all first frames or all second frames prefer the other source frame.
    is_delayed = margins.mean(axis=0).min() <= 0
    # A change of speed, or a missing part, leaves the pairing right in only a part of the video.
    weakest_third = min(np.median(third) for third in np.array_split(by_probe, 3))
    return bool(is_clear and not is_delayed and weakest_third > (0 if is_expected else PART_MARGIN_MIN))


def _probes(out: Footage, ref: Footage, indices: list[int], shift: int) -> Iterator[_Probe | None]:
    """Yield the probe that starts at each output frame, or None if it cannot be decoded or aligned."""
    wanted = {index + step for index in indices for step in (0, 1)}
    frames, sources = _active_areas(out, wanted), _active_areas(ref, {index + shift for index in wanted})
    for index in indices:
        pairs = [(frames[at], sources[at + shift]) for at in (index, index + 1) if at + shift in sources]
        yield _compare(pairs, out.scene.overlays) if len(pairs) == 2 else None


def _active_areas(video: Footage, indices: set[int]) -> dict[int, Gray]:
    """Return some frames by index, without their bars, at a reduced size and a common contrast."""
    areas = {}
    for frame in video.frames_by_index(indices):
        gray = video.scene.bars.remove(frame.gray)
        size = working_size((gray.shape[1], gray.shape[0]), LONG_SIDE_PX)
        areas[frame.index] = normalise_contrast(cv2.resize(gray, size, interpolation=cv2.INTER_AREA))
    return areas


def _compare(pairs: list[tuple[Gray, Gray]], overlays: Mask) -> _Probe | None:
    """Compare two consecutive pairs of an output frame and an input frame; None if they cannot be aligned."""
    (first, first_source), (second, second_source) = pairs
    is_scene = cv2.resize((~overlays).astype(np.uint8), first.shape[::-1], interpolation=cv2.INTER_NEAREST)
    H_in_out = _align_roughly(first, first_source, is_scene == 0)
    margins, largest_residual = [], 0.0
    for frame, *sources in ((first, first_source, second_source), (second, second_source, first_source)):
        corners = cv2.goodFeaturesToTrack(frame, PATCHES_MAX, 0.01, max(frame.shape) / 20, mask=is_scene)
        if corners is None or H_in_out is None:
            return None
        points = corners.reshape(-1, 2)
        residuals = np.array([_patch_residuals(frame, source, points, H_in_out) for source in sources])
        residuals = residuals[:, np.isfinite(residuals).all(axis=0)]
        if residuals.shape[1] < INLIERS_MIN:
            return None
        own, other = np.log(np.hypot(residuals, RESIDUAL_FLOOR))
        margins.append(float(np.median(other - own)))
        largest_residual = max(largest_residual, float(np.median(residuals, axis=1).max()))
        is_inside = bool(_is_inside(_project(H_in_out, points), first_source, 0).mean() >= INSIDE_FRACTION_MIN)
    is_noise_free = largest_residual < NOISE_FREE_RESIDUAL_MAX
    return _Probe((0.0, 0.0) if is_noise_free else (margins[0], margins[1]), is_noise_free, is_inside)


def _align_roughly(frame: Gray, source: Gray, overlays: Mask) -> Matrix | None:
    """Return the homography from an output frame to an input frame, or None if they do not match."""
    no_overlays = np.zeros(source.shape, bool)
    for long_side in MATCH_LONG_SIDES_PX:
        if found := match(describe(frame, overlays, long_side), describe(source, no_overlays, long_side)):
            return found.H_second_first
    return None


def _patch_residuals(frame: Gray, source: Gray, points: Points, H_in_out: Matrix) -> NDArray[np.float64]:
    """Return the RMS difference (N,) of the patches around `points`, relative to their contrast; NaN for lost ones.

    The homography is fitted again, so that the frame from which it came has no advantage. Each patch is then tracked
    on its own, because a stabiliser may have used a mesh or corrected rolling shutter.
    """
    _, tracked, is_found = _track(frame, source, points, H_in_out, pyramid_levels=3)
    lost = np.full(len(points), np.nan)
    if is_found.sum() < INLIERS_MIN:
        return lost
    correction, _ = cv2.findHomography(points[is_found], tracked[is_found], cv2.RANSAC, 2.0, maxIters=100)
    if correction is None:
        return lost
    warped, tracked, is_found = _track(frame, source, points, H_in_out @ correction, pyramid_levels=1)
    difference = _patches(frame, points) - _patches(warped, tracked)
    return np.where(is_found, difference.std(axis=1), lost)


def _track(
    frame: Gray, source: Gray, points: Points, H_in_out: Matrix, pyramid_levels: int
) -> tuple[Gray, Points, Mask]:
    """Return the input frame warped onto the output frame, the points in it, and whether each was found."""
    flags = cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP
    warped = cv2.warpPerspective(source, H_in_out, frame.shape[::-1], flags=flags, borderMode=cv2.BORDER_REPLICATE)
    tracked, status, _ = cv2.calcOpticalFlowPyrLK(
        frame, warped, points, None, winSize=LK_WINDOW_PX, maxLevel=pyramid_levels, criteria=LK_CRITERIA
    )
    is_whole = _is_inside(tracked, warped, PATCH_PX / 2) & _is_inside(_project(H_in_out, tracked), source, PATCH_PX / 2)
    return warped, tracked, (status.ravel() > 0) & is_whole


def _patches(gray: Gray, centres: Points) -> NDArray[np.float32]:
    """Return the patches (N, pixels) around points, each with a standard deviation of 1."""
    offsets = np.indices((PATCH_PX, PATCH_PX), np.float32).reshape(2, -1).T - PATCH_PX // 2
    blurred = cv2.GaussianBlur(gray.astype(np.float32), (0, 0), BLUR_SIGMA_PX)
    patches = cv2.remap(blurred, centres[:, None] + offsets, None, cv2.INTER_CUBIC)
    contrasts = np.maximum(patches.std(axis=1, keepdims=True), 1e-3)
    return np.asarray(patches / contrasts, np.float32)


def _project(H: Matrix, points: Points) -> Points:
    return np.asarray(cv2.perspectiveTransform(points[None], H)[0], np.float32)


def _is_inside(points: Points, gray: Gray, margin_px: float) -> Mask:
    last_pixel = np.array(gray.shape[::-1]) - 1
    return np.asarray(((points >= margin_px) & (points <= last_pixel - margin_px)).all(axis=1))
