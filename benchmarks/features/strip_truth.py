"""Ground truth for borrowed strips: a clip is cropped and stabilised, and its margin shows what a strip should hold.

The original frames are warped by the path's fields with OpenCV alone; no code is shared with `stabilize.rendering`.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import av
import cv2
import numpy as np

from stabilize.core import StablePath
from stabilize.core.stable_path import borrows, without_bars

from .border_areas import INVENTED
from .held_out import Bool, Float32, UInt8, beyond, source_map, write_lossless
from .render import frames_with_masks, solve_clip

FRAMES = 150
MARGIN_FRACTION = 0.07  # of the width, and of the height, that is held out at each side
BLUR_SIGMA_PX = 1.5
WRONG_LEVELS = 25  # the largest difference of a colour channel that is not counted as wrong
FAST_LOSSLESS = ("libx264", "-qp", "0", "-preset", "ultrafast")


@dataclass(frozen=True)
class Sample:
    """An output frame with what is needed for its ground truth. Images are planar YUV 4:2:0, converted on demand."""

    output_yuv: UInt8
    whole_yuv: UInt8
    """The original frame of the same time."""
    area: tuple[slice, slice]
    """The rows and columns of the output between its black bars. The other arrays cover only these."""
    place: tuple[Float32, Float32]
    """The position x, y of each pixel in the original frame."""
    strip: Bool
    """The pixels that lie beyond the cropped frame."""
    is_stretched: Bool
    """The pixels that the renderer's mask marks as synthetic."""

    @cached_property
    def output(self) -> UInt8:
        """(rows, cols, 3) BGR."""
        return np.asarray(cv2.cvtColor(self.output_yuv, cv2.COLOR_YUV2BGR_I420)[self.area], np.uint8)

    @cached_property
    def truth(self) -> UInt8:
        """(rows, cols, 3) BGR."""
        whole = cv2.cvtColor(self.whole_yuv, cv2.COLOR_YUV2BGR_I420)
        return np.asarray(cv2.remap(whole, *self.place, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE), np.uint8)


@dataclass(frozen=True, slots=True)
class StripScores:
    """The results of one clip. Areas are percentages of the output frame."""

    frames_percent: float
    """The frames that have a strip."""
    borrowed_percent: float
    """The mean area of the strips, including what is stretched."""
    stretched_percent: float
    wrong_percent: float
    worst_percent: float
    """The wrong area of the worst frame."""
    worst_frame: int
    flicker: float
    """The RMS change of the strips along the optical flow, over that of the ground truth. NaN without strips."""


def stabilised_samples(source: Path, folder: Path) -> Iterator[Sample]:
    """Crop the start of a clip, stabilise it with the default settings, and yield its frames; none for a plain crop."""
    kept = ":".join(f"i{side}-4*floor(i{side}*{MARGIN_FRACTION}/2)" for side in "wh")  # even margins
    cut = write_lossless(source, folder / "cut.mp4", FRAMES, f"crop={kept}", codec=FAST_LOSSLESS)
    path = solve_clip(cut)
    if not borrows(path):
        return
    whole = write_lossless(source, folder / "whole.mp4", FRAMES, codec=FAST_LOSSLESS)
    with av.open(str(whole)) as container:
        originals = (np.asarray(frame.to_ndarray(), np.uint8) for frame in container.decode(video=0))
        for index, ((frame, mask), original) in enumerate(zip(frames_with_masks(cut, path), originals, strict=True)):
            output = np.concatenate([plane.ravel() for plane in frame.planes]).reshape(-1, frame.size[0])
            yield _sample(path, index, output, mask, original)


def _sample(path: StablePath, index: int, output_yuv: UInt8, mask: UInt8, whole_yuv: UInt8) -> Sample:
    (height, width), bars = mask.shape, path.geometry.bars
    area = rows, cols = bars.slices((width, height))
    shape = mask[area].shape
    x, y = source_map(without_bars(path), index, shape)
    in_cut = x + cols.start, y + rows.start
    # Only what lies beyond the cropped frame has a ground truth; a strip that covers a black bar has none.
    strip = beyond(in_cut, mask.shape, margin_px=0.5)
    margin_x, margin_y = (whole_yuv.shape[1] - width) // 2, (2 * whole_yuv.shape[0] // 3 - height) // 2
    place = in_cut[0] + margin_x, in_cut[1] + margin_y
    return Sample(output_yuv, whole_yuv, area, place, strip, mask[area] == INVENTED)


def score_strips(samples: Iterator[Sample]) -> StripScores:
    """Compare the strips of consecutive frames with their ground truth."""
    areas, changes, previous = [], np.zeros(2), None
    for sample in samples:
        has_strip = sample.strip.any()
        stretched = (sample.strip & sample.is_stretched).mean()
        areas.append((sample.strip.mean(), stretched, wrong_fraction(sample)) if has_strip else (0, 0, 0))
        if previous is not None and (has_strip or previous.strip.any()):
            changes += _squared_changes(previous, sample)
        previous = sample
    borrowed, stretched, wrong = 100 * np.array(areas or [(0, 0, 0)], float).T
    return StripScores(
        frames_percent=100 * float(np.mean(borrowed > 0)),
        borrowed_percent=float(borrowed.mean()),
        stretched_percent=float(stretched.mean()),
        wrong_percent=float(wrong.mean()),
        worst_percent=float(wrong.max()),
        worst_frame=int(wrong.argmax()),
        flicker=math.sqrt(changes[0] / changes[1]) if changes[1] else math.nan,
    )


def wrong_fraction(sample: Sample) -> float:
    """Return the fraction of the frame that lies in a strip and differs visibly from the ground truth."""
    blue, green, red = cv2.split(np.abs(_blur(sample.output.astype(np.float32) - sample.truth)))
    error = _blur(np.maximum(np.maximum(blue, green), red))
    return float(np.mean((error > WRONG_LEVELS) & sample.strip))


def _squared_changes(earlier: Sample, later: Sample) -> list[float]:
    """Return the summed squared change of the output and of the truth in either frame's strip, along the true flow."""
    outputs = _gray(earlier.output), _gray(later.output)
    truths = _gray(earlier.truth), _gray(later.truth)
    dis = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_FAST)
    flow = dis.calc(truths[1], truths[0], None)  # type: ignore[call-overload]
    y, x = np.indices(later.strip.shape, np.float32)
    place = x + flow[..., 0], y + flow[..., 1]
    where = (earlier.strip | later.strip) & ~beyond(place, later.strip.shape)

    def squared_change(before: UInt8, after: UInt8) -> float:
        change = after.astype(np.float32) - cv2.remap(before, *place, cv2.INTER_LINEAR)
        return float(np.square(_blur(change)[where], dtype=np.float64).sum())

    return [squared_change(*outputs), squared_change(*truths)]


def _gray(image: UInt8) -> UInt8:
    return np.asarray(cv2.cvtColor(image, cv2.COLOR_BGR2GRAY), np.uint8)


def _blur(values: np.ndarray) -> Float32:
    return np.asarray(cv2.GaussianBlur(values, (0, 0), BLUR_SIGMA_PX), np.float32)
