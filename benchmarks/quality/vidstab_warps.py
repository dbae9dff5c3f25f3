"""Recover the warps that vid.stab applies to a video, so that reference tracks can be carried through them.

FFmpeg's filter does not report them. It is therefore applied to two images whose gray levels encode x and y.
"""

from pathlib import Path

import cv2
import numpy as np

from .. import judge
from ..peers import FFMPEG, call, detect_with_vidstab, vidstab_filter
from .corpus.scores import Warps

LEVELS = 250  # gray levels across the frame
SAMPLED_FRACTION = 0.5  # of the width and the height: the middle of the output shows no border


def vidstab_warps(video: Path, frames: int, folder: Path, smoothing: int = 30) -> Warps:
    """Return vid.stab's similarities for an upright video with a long side of 640 px. Raises PeerError."""
    height, width = next(judge.frames(video)).shape
    motions = folder / "motions.trf"
    detect_with_vidstab(video, motions)
    y, x = np.mgrid[:height, :width]
    output_px = np.stack([x - (width - 1) / 2, y - (height - 1) / 2], axis=-1)
    is_sampled = (np.abs(output_px) < SAMPLED_FRACTION / 2 * np.array([width, height])).all(axis=-1)
    fit_plane = np.linalg.pinv(np.column_stack([output_px[is_sampled], np.ones(is_sampled.sum())]))
    corners = np.array([[(across * width, down * height, 1) for across in (-0.5, 0.5)] for down in (-0.5, 0.5)])
    source_px = []
    for coordinate, side in ((x, width), (y, height)):
        levels = _transformed(
            coordinate * LEVELS / side, vidstab_filter(motions, smoothing, "bilinear"), frames, folder
        )
        planes = np.array([fit_plane @ image[is_sampled] for image in levels]) * side / LEVELS
        source_px.append(np.einsum("rck,nk->nrc", corners, planes))
    return Warps.from_fields(np.stack(source_px, axis=-1), (width, height))


def _transformed(levels: np.ndarray, transform: str, frames: int, folder: Path) -> np.ndarray:
    """Return the frames (n, h, w) that vid.stab makes of one image. Dither lets its rounding errors average out."""
    image, result = folder / "levels.pgm", folder / "levels.gray"
    cv2.imwrite(str(image), (levels + np.random.default_rng(0).random(levels.shape)).astype(np.uint8))
    output = ["-frames:v", str(frames), "-pix_fmt", "gray", "-f", "rawvideo", str(result)]
    call([*FFMPEG, "-loop", "1", "-i", str(image), "-vf", transform, *output])
    return np.fromfile(result, np.uint8).reshape(frames, *levels.shape)
