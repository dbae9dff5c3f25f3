"""Compare an output frame with the input frame that has been aligned with it."""

from collections import Counter
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.align import Alignment, warp
from stabilize.metrics.robust.fidelity import BLACK_MAX, MIN_MASK_SHARE, blackened_pixels, frame_mask, sharpness
from stabilize.metrics.robust.finish import Finish
from stabilize.metrics.robust.geometry import (
    Crop,
    anisotropy,
    crop,
    crop_through_lens,
    near_margins,
    project,
    to_native,
)
from stabilize.metrics.robust.motion import Matrix, PairMotion, similarity
from stabilize.metrics.video import Gray, Size

FAILED_MARGINS = np.full(4, np.nan)
UNKNOWN_STEPS = np.full((2, 4), np.nan)


@dataclass(frozen=True)
class Comparison:
    """One output frame relative to its input frame; NaN if they could not be aligned."""

    visible: float = np.nan
    empty: float = np.nan
    margins: NDArray[np.float64] = field(default_factory=lambda: FAILED_MARGINS)
    distortion: float = np.nan
    sharpness: float = np.nan
    black: float = np.nan


@dataclass
class Overlap:
    """Output relative to input, one entry per output frame; NaN if they could not be aligned."""

    visible: list[float] = field(default_factory=list)
    empty: list[float] = field(default_factory=list)
    margins: list[NDArray[np.float64]] = field(default_factory=list)
    distortion: list[float] = field(default_factory=list)
    sharpness: list[float] = field(default_factory=list)
    black: list[float] = field(default_factory=list)  # fraction that is black although the input there is not
    steps: list[NDArray[np.float64]] = field(default_factory=list)  # see `steps_in_output`
    unmatched: int = 0  # output frames without an input frame near in time
    finishes: Counter[Finish] = field(default_factory=Counter)  # the number of frames that have each

    def add(self, found: Comparison, steps: NDArray[np.float64]) -> None:
        """Add an output frame."""
        self.visible.append(found.visible)
        self.empty.append(found.empty)
        self.margins.append(found.margins)
        self.distortion.append(found.distortion)
        self.sharpness.append(found.sharpness)
        self.black.append(found.black)
        self.steps.append(steps)

    @property
    def failures(self) -> int:
        """Number of frames without measurements."""
        return int(np.isnan(self.visible).sum())


def compare_frames(
    out: Gray, ref: Gray, alignment: Alignment, finish: Finish, native: tuple[Size, Size], *, main_only: bool
) -> Comparison:
    """Measure crop, borders, distortion and sharpness, given the graded input and the `native` sizes (in, out)."""
    (in_size, out_size), B, lens = native, alignment.B_out_in, finish.lens
    B_native = to_native(B, _scale(ref, in_size), _scale(out, out_size))
    cropped = crop(B_native, in_size, out_size) if lens is None else crop_through_lens(B, lens)
    if cropped is None:
        return Comparison()
    margins = _confirmed_margins(cropped, alignment, ref, out) if lens is None else cropped.margins
    empty = cropped.empty if (margins < 0).any() else 0.0
    black, black_of_frame = _black_fractions(out, ref, B, finish)
    sharp = None if main_only else _sharpness(out, ref, B, finish)
    visible, empty = cropped.visible * (1 - black), empty + (1 - empty) * black
    distortion, sharp = anisotropy(B_native, in_size), np.nan if sharp is None else sharp
    return Comparison(visible, empty, margins, distortion, sharp, black_of_frame)


def steps_in_output(B_prev: Matrix, alignment: Alignment, ref_motion: PairMotion, size: Size) -> NDArray[np.float64]:
    """Return two steps (2, 4) in the output's scale: the input's, and the output's as the alignment implies it."""
    in_px, out_px = alignment.tracks
    prev = project(B_prev @ np.linalg.inv(ref_motion.H_next_prev), in_px)
    unstabilised = project(B_prev, in_px)
    if prev is None or unstabilised is None:
        return UNKNOWN_STEPS
    start, everywhere = prev.astype(np.float32), np.ones(len(prev), bool)
    ends = (PairMotion(np.eye(3), start, end.astype(np.float32), everywhere) for end in (unstabilised, out_px))
    return np.array([similarity(motion, size) for motion in ends]) / (max(size), max(size), 1, 1)


def _sharpness(out: Gray, ref: Gray, B: Matrix, finish: Finish) -> float | None:
    if finish.lens is None:
        return sharpness(out, ref, B)
    warped, inside = finish.lens.warp(ref, B, out.shape)
    return sharpness(out, warped, np.eye(3), inside)


def _black_fractions(out: Gray, ref: Gray, B: Matrix, finish: Finish) -> tuple[float, float]:
    """Return the black border of the output where the input is lit: of the area that both show, and of the output."""
    if cv2.dilate(out, None).min() > finish.black_level + BLACK_MAX:  # Most frames have no black patch.
        return 0.0, 0.0
    if finish.lens is None:
        warped, inside = warp(ref, B, out.shape, cv2.INTER_LINEAR), frame_mask(ref.shape, B, out.shape, margin_px=0)
    else:
        warped, inside = finish.lens.warp(ref, B, out.shape)
    blackened, lit = blackened_pixels(out, warped, finish.black_level)
    # Where the input is dark itself, nothing can be told, so the fraction is that of the rest.
    lit_area = max(cv2.countNonZero(lit & inside), MIN_MASK_SHARE * lit.size)
    return cv2.countNonZero(blackened & inside) / lit_area, cv2.countNonZero(blackened) / blackened.size


def _confirmed_margins(cropped: Crop, alignment: Alignment, ref: Gray, out: Gray) -> NDArray[np.float64]:
    """Return the margins; a negative one only as far as the tracks near its corners confirm it."""
    if (cropped.margins >= 0).all():
        return cropped.margins
    near = near_margins(alignment.tracks, ref.shape[::-1], out.shape[::-1])
    return np.where(cropped.margins < 0, np.clip(near, cropped.margins, 0), cropped.margins)


def _scale(gray: Gray, native: Size) -> tuple[float, float]:
    return gray.shape[1] / native[0], gray.shape[0] / native[1]
