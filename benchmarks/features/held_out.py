"""Ground truth for border filling: a clip is cropped, and the removed margin is held out.

The cropped (*cut*) clip is stabilised at its own full size. The *ring* is the part of an output frame that lies outside
the cropped frame but inside the original one. The original frame is warped there by the same path, with OpenCV alone;
no code is shared with `stabilize.rendering`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

import av
import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import StablePath, field_nodes

from ..peers import FFMPEG, call
from .render import solve_clip

type UInt8 = NDArray[np.uint8]
type Float32 = NDArray[np.float32]
type Bool = NDArray[np.bool_]
type Float = NDArray[np.float64]
MARGIN_SHARE = 0.15  # of the width, and of the height, that is withheld at each side
SEAM_PX = 1.5  # beyond the outermost pixel centres of the cut frame: nearer places are interpolated with it
SSIM_SIGMA_PX, SSIM_C1, SSIM_C2 = 1.5, (0.01 * 255) ** 2, (0.03 * 255) ** 2  # Wang et al. 2004


@dataclass(frozen=True, slots=True)
class Scene:
    """A clip without its margin, and how it is to be shown; n frames."""

    file: Path
    """The cut clip, lossless."""
    path: StablePath
    """Of the cut clip, at a scale of 1."""
    cut: list[UInt8]
    """Its luma."""
    truth: list[Truth]
    """Of each output frame."""


@dataclass(frozen=True, slots=True)
class Truth:
    """What an output frame should show."""

    luma: UInt8
    """(rows, cols), 0 where the whole frame has nothing either."""
    ring: Bool
    """Pixels that the cut frame lacks and the whole one has."""


@dataclass(frozen=True, slots=True)
class Figures:
    """Of one method over the rings of a clip, luma."""

    psnr_db: float
    """From the mean squared error over all frames."""
    ssim: float
    """Mean over the ring's pixels; windows see the ring alone."""
    flicker: float
    """RMS change from frame to frame less the truth's, gray levels."""
    gradient: float
    """Gradient energy over the truth's."""


def open_scene(source: Path, frames: int, folder: Path) -> Scene:
    """Write the first frames of a clip into a folder, whole and without their margin, and stabilise the latter."""
    kept = ":".join(f"i{side}-4*floor(i{side}*{MARGIN_SHARE}/2)" for side in "wh")  # even margins: whole chroma samples
    whole = write_lossless(source, folder / "whole.mkv", frames)
    cut = write_lossless(source, folder / "cut.mkv", frames, f"crop={kept}")
    path, lumas = solve_clip(cut, "path.border=fill"), read_luma(cut)
    truth = [truth_of(path, index, luma, lumas[index].shape) for index, luma in enumerate(read_luma(whole))]
    return Scene(cut, path, lumas, truth)


def write_lossless(source: Path, target: Path, frames: int, *filters: str, codec: Sequence[str] = ("ffv1",)) -> Path:
    """Write the first frames of a clip as yuv420p, after some of FFmpeg's filters."""
    output = ("-frames:v", str(frames), "-fps_mode", "passthrough", "-vf", ",".join(["format=yuv420p", *filters]))
    call([*FFMPEG, "-i", str(source), "-map", "0:v:0", *output, "-c:v", *codec, str(target)])
    return target


def read_luma(file: Path) -> list[UInt8]:
    """Of all frames of a file in yuv420p."""
    with av.open(str(file)) as container:
        return [np.array(frame.to_ndarray()[: frame.height], np.uint8) for frame in container.decode(video=0)]


def source_map(path: StablePath, index: int, shape: tuple[int, ...]) -> tuple[Float32, Float32]:
    """Where each pixel of an output frame (rows, cols) lies in its source frame."""
    nodes = path.field(index, path.timeline.time_at(index)).source_px
    down, across = (_between_nodes(*sizes) for sizes in zip(nodes.shape, shape, strict=False))
    x, y = (np.asarray(down @ nodes[..., axis] @ across.T, np.float32) for axis in (0, 1))
    return x, y


def _between_nodes(nodes: int, length: int) -> Float32:
    """Linear weights (length, nodes) of the nodes in each pixel."""
    places = field_nodes(nodes, length)
    return np.stack([np.interp(np.arange(length), places, one) for one in np.eye(nodes)], axis=1).astype(np.float32)


def beyond(place: tuple[Float32, Float32], shape: tuple[int, ...], margin_px: float = 0.0) -> Bool:
    """Which places lie more than a margin outside the centres of a frame's outermost pixels."""
    (x, y), (rows, cols) = place, shape
    inside = (x >= -margin_px) & (x <= cols - 1 + margin_px) & (y >= -margin_px) & (y <= rows - 1 + margin_px)
    return np.asarray(~inside)


def truth_of(path: StablePath, index: int, whole: UInt8, shape: tuple[int, ...]) -> Truth:
    """The whole frame of the same time, placed as the path says."""
    x, y = source_map(path, index, shape)
    place = x + np.float32((whole.shape[1] - shape[1]) / 2), y + np.float32((whole.shape[0] - shape[0]) / 2)
    luma = cv2.remap(whole, *place, cv2.INTER_CUBIC, borderMode=cv2.BORDER_CONSTANT)
    ring = beyond((x, y), shape, SEAM_PX) & ~beyond(place, whole.shape, -SEAM_PX)
    return Truth(np.asarray(luma), ring)


def judge_frames(outputs: Sequence[UInt8], truth: Sequence[UInt8]) -> Figures:
    """Compare whole luma frames with their ground truth."""
    return judge(outputs, [Truth(luma, np.ones(luma.shape, bool)) for luma in truth])


def judge(outputs: Sequence[UInt8], truth: Sequence[Truth]) -> Figures:
    """Compare output frames (rows, cols) with the truth; NaN where there is no ring."""
    with np.errstate(invalid="ignore", divide="ignore"):
        pixels = np.sum([frame.ring.sum() for frame in truth])
        squares = np.sum(
            [sum_of_squares(out, frame.luma, frame.ring) for out, frame in zip(outputs, truth, strict=True)]
        )
        psnr = 10 * np.log10(255**2 * pixels / squares)
        ssim = np.sum([_ssim(out, frame) for out, frame in zip(outputs, truth, strict=True)]) / pixels
        lumas, rings = [frame.luma for frame in truth], [frame.ring for frame in truth]
        flicker = _change(outputs, rings) - _change(lumas, rings)
        gradient = gradient_energy(outputs, rings) / gradient_energy(lumas, rings)
    return Figures(float(psnr), float(ssim), float(flicker), float(gradient))


def sum_of_squares(a: UInt8, b: UInt8, where: Bool) -> float:
    return float(np.square(a[where].astype(np.float64) - b[where]).sum())


def _change(lumas: Sequence[UInt8], rings: Sequence[Bool]) -> np.float64:
    """RMS from frame to frame where both have a ring."""
    both = [a & b for a, b in pairwise(rings)]
    total = sum(sum_of_squares(a, b, where) for a, b, where in zip(lumas[:-1], lumas[1:], both, strict=True))
    return np.float64(np.sqrt(np.float64(total) / np.sum([where.sum() for where in both])))


def gradient_energy(lumas: Sequence[UInt8], rings: Sequence[Bool]) -> np.float64:
    """Sum of squared differences of neighbours that both lie in the ring."""
    total = 0.0
    for luma, ring in zip(lumas, rings, strict=True):
        total += sum_of_squares(luma[1:], luma[:-1], ring[1:] & ring[:-1])
        total += sum_of_squares(luma[:, 1:], luma[:, :-1], ring[:, 1:] & ring[:, :-1])
    return np.float64(total)


def _ssim(out: UInt8, truth: Truth) -> float:
    """Sum over the ring. The window's mean and variance leave out what is not in the ring: the rest is alike anyway."""
    weight = truth.ring.astype(np.float32)
    whole = _blurred(weight).clip(1e-6)

    def mean(values: Float32) -> Float32:
        return np.asarray(_blurred(values * weight) / whole)

    a, b = out.astype(np.float32), truth.luma.astype(np.float32)
    mean_a, mean_b = mean(a), mean(b)
    variance = mean(a * a) - mean_a**2 + mean(b * b) - mean_b**2
    covariance = mean(a * b) - mean_a * mean_b
    index = (2 * mean_a * mean_b + SSIM_C1) * (2 * covariance + SSIM_C2)
    index /= (mean_a**2 + mean_b**2 + SSIM_C1) * (variance + SSIM_C2)
    return float(index[truth.ring].sum())


def _blurred(values: Float32) -> Float32:
    return np.asarray(cv2.GaussianBlur(values, (11, 11), SSIM_SIGMA_PX))
