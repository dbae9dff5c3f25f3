"""Homography B from an input frame to its output frame: predicted from both motions, then measured."""

from dataclasses import dataclass, replace
from functools import partial

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.papers.sift import detect as sift_detect
from stabilize.metrics.papers.sift import homography as sift_homography
from stabilize.metrics.robust.lens import Lens
from stabilize.metrics.robust.motion import Matrix, PairMotion, Points, fit, track
from stabilize.metrics.video import Gray
from stabilize.runtime.memory import trim_heap

type Positions = NDArray[np.float64]  # (N, 2) px
SPARSE_POINTS_MIN = 160  # from this many corners on, every second one suffices to align two frames
HALVED_SIDE_MIN_PX = 256  # Frames with at least this short side are aligned at half their size.
BRIGHTNESS_WINDOWS = 12  # number of windows along the long side, in each of which the brightness is matched
MAX_SEARCH_PAUSE_FRAMES = 32  # full-frame searches are slow: each failure doubles the pause before the next


def predict(B_prev: Matrix, out_motion: PairMotion | None, in_motion: PairMotion | None) -> Matrix:
    """Return T_out B_prev T_in^-1. A failed motion counts as the identity: `refine` corrects the prediction."""
    T_out = out_motion.H_next_prev if out_motion else np.eye(3)
    T_in = in_motion.H_next_prev if in_motion else np.eye(3)
    B = T_out @ B_prev @ np.linalg.inv(T_in)
    return np.asarray(B / B[2, 2])


@dataclass(frozen=True)
class Alignment:
    """An input frame aligned with its output frame. Lengths in px at analysis size, without any `Lens`."""

    B_out_in: Matrix
    """Homography from input to output, (3, 3)."""
    tracks: tuple[Positions, Positions]
    """Matching points in the input and in the output that B was fitted to, (N, 2) each."""


def warp(ref: Gray, B: Matrix, shape: tuple[int, ...], interpolation: int = cv2.INTER_CUBIC) -> Gray:
    """Warp the input frame onto the output, (H, W) of `shape`, and repeat its edges.

    By default it is bicubic, so sharpness is that of one good resampling.
    """
    warped: Gray = cv2.warpPerspective(ref, B, shape[1::-1], flags=interpolation, borderMode=cv2.BORDER_REPLICATE)
    return warped


def refine(
    out: Gray, ref: Gray, B: Matrix, out_points: Points, lens: Lens | None = None, *, is_graded: bool = False
) -> Alignment | None:
    """Correct B by the remaining motion between warped input and output; None if they do not match.

    If the output `is_graded`, their brightness is first matched locally: no tone curve describes a vignette or a fade.
    """
    points, scale = out_points[:: 1 + (len(out_points) >= SPARSE_POINTS_MIN)], 1.0
    if min(*out.shape, *ref.shape) >= HALVED_SIDE_MIN_PX:
        out, ref, scale = cv2.pyrDown(out), cv2.pyrDown(ref), 0.5
    if lens is None:
        warped = warp(
            ref, np.diag([scale, scale, 1]) @ B @ np.diag([1 / scale, 1 / scale, 1]), out.shape, cv2.INTER_LINEAR
        )
    else:
        warped, _ = lens.warp(ref, B, out.shape, scale)
    if is_graded:
        warped = _with_brightness_of(out, warped)
    start, end = (found / scale for found in track(out, warped, scale * points, near=True))
    if lens is not None:
        start, end = (lens.of_output.apply(found).astype(np.float32) for found in (start, end))
    residual = fit(start, end)
    if residual is None:
        return None
    refined = np.linalg.inv(residual.H_next_prev) @ B
    in_px = cv2.perspectiveTransform(residual.following[None, residual.inlier], np.linalg.inv(B))[0]
    tracks = (np.asarray(in_px, np.float64), residual.prev[residual.inlier].astype(np.float64))
    return Alignment(np.asarray(refined / refined[2, 2]), tracks)


def _with_brightness_of(out: Gray, warped: Gray) -> Gray:
    window = (max(out.shape) // BRIGHTNESS_WINDOWS | 1,) * 2
    wanted, present = (cv2.boxFilter(gray, cv2.CV_32F, window) + 1 for gray in (out, warped))
    return np.asarray(cv2.convertScaleAbs(warped * (wanted / present)))


def search(out: Gray, ref: Gray, lens: Lens | None = None) -> Matrix | None:
    """Estimate B without a prediction, from SIFT matches over the whole frame."""
    of_input, of_output = sift_detect(ref), sift_detect(out)
    if lens is not None:
        of_input = replace(of_input, points=lens.of_input.invert(of_input.points).astype(np.float32))
        of_output = replace(of_output, points=lens.of_output.apply(of_output.points).astype(np.float32))
    trim_heap()  # SIFT's pyramid is the largest allocation of this mode, and would often stay resident until the end.
    return sift_homography(of_input, of_output)


@dataclass
class Aligner:
    """Tracks B over a video. Mutable: the last B (measured, or else predicted) and the pause between searches."""

    B: Matrix | None = None
    pause_frames: int = 1
    frames_since_search: int = 1
    lens: Lens | None = None
    """That of the shot. B, the tracks and the motions then refer to its straight planes."""
    is_graded: bool = False

    def step(
        self, out: Gray, ref: Gray, out_points: Points, motions: tuple[PairMotion | None, PairMotion | None]
    ) -> Alignment | None:
        """Align one frame pair; None if that fails. `motions`: of output and input since the last pair."""
        correct = partial(refine, out, ref, out_points=out_points, lens=self.lens, is_graded=self.is_graded)
        predicted = predict(self.B, *motions) if self.B is not None else None
        alignment = correct(predicted) if predicted is not None else None
        if alignment is None and self.frames_since_search >= self.pause_frames:
            B = search(out, ref, self.lens)
            alignment = correct(B) if B is not None else None
            self.frames_since_search, self.pause_frames = 0, min(2 * self.pause_frames, MAX_SEARCH_PAUSE_FRAMES)
        if alignment is not None:
            self.frames_since_search, self.pause_frames = 1, 1
            self.B = alignment.B_out_in
        else:
            self.frames_since_search += 1
            self.B = predicted
        return alignment
