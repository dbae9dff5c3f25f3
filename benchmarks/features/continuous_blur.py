"""Ground truth for `--deblur`: a clip in which every frame is blurred by the clip's own camera shake.

The camera follows a cubic spline through its measured poses, so the blur is curved and varies across the frame. It is
accumulated in linear light, and the result gets noise and H.264 compression. Only the luma is kept.

A clip's frames have parallax and moving objects, but also motion blur of their own, whose removal counts as an error.
So there is a second scene without any of these: the clip's middle frame, filmed with the same camera motion.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
from numpy.typing import NDArray
from scipy.interpolate import CubicSpline

from stabilize import analyse
from stabilize.video.probe import probe

from ..peers import FFMPEG, call
from .held_out import Float, UInt8, read_luma

LONG_SIDE_PX = 640  # at most; downscaling hides some of a clip's own blur and compression
SHUTTER_SAMPLES = 15
GAMMA, NOISE_LEVELS, CRF = 2.2, 1.5, 20


@dataclass(frozen=True, slots=True)
class Scene:
    """The ground truth, and the camera that films it."""

    lumas: Sequence[UInt8]
    H_px_first: Float
    """(n, 3, 3) maps the unit coordinates of the first frame to the pixels of each frame."""
    speed_px: float
    """The mean motion of the frame's centre, per frame."""


def recorded_scene(source: Path, frames: int, folder: Path) -> Scene:
    """Read frames from the middle of a clip, and measure their camera motion."""
    excerpt = folder / "excerpt.mp4"
    factor = f"min(1,{LONG_SIDE_PX}/max(iw,ih))"
    filters = f"scale='2*round(iw*{factor}/2)':'2*round(ih*{factor}/2)',format=yuv420p,setpts=N/30/TB"
    start = "-ss", str(probe(source).duration_s / 2), "-i", str(source)
    output = "-frames:v", str(frames), "-r", "30", "-qp", "0", "-preset", "ultrafast", "-an", str(excerpt)
    call([*FFMPEG, *start, "-vf", filters, *output])
    lumas, H_next_prev = read_luma(excerpt), analyse(excerpt).H_next_prev
    rows, cols = lumas[0].shape
    half = max(rows, cols) / 2
    H_px_unit = np.array([[half, 0, (cols - 1) / 2], [0, half, (rows - 1) / 2], [0, 0, 1]])
    poses = list(accumulate(H_next_prev, lambda pose, step: step @ pose, initial=np.eye(3)))
    return Scene(lumas, H_px_unit @ np.array(poses), half * float(np.linalg.norm(H_next_prev[:, :2, 2], axis=1).mean()))


def still_scene(scene: Scene) -> Scene:
    """Replace every frame by a view of the middle one."""
    middle = len(scene.lumas) // 2
    H_px_middle = scene.H_px_first @ np.linalg.inv(scene.H_px_first[middle])
    return replace(scene, lumas=[_warp(scene.lumas[middle], H) for H in H_px_middle])


def blur_all(scene: Scene, exposure: float, folder: Path) -> tuple[Path, Path]:
    """Write a scene into a folder, sharp and blurred. `exposure` is a fraction of the frame interval."""
    sharp, blurred = folder / "sharp.mp4", folder / "blurred.mp4"
    _encode(scene.lumas, sharp, qp="0", preset="ultrafast")
    _encode(_expose(scene, exposure), blurred, crf=str(CRF))
    return sharp, blurred


def _warp(image: NDArray[Any], H: Float) -> NDArray[Any]:
    return cv2.warpPerspective(image, H, image.shape[::-1], flags=cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)


def _expose(scene: Scene, exposure: float) -> Iterator[UInt8]:
    """Yield each frame averaged over the camera's poses during its exposure, with noise."""
    H_px_first = CubicSpline(np.arange(len(scene.lumas)), scene.H_px_first)
    offsets = exposure * ((np.arange(SHUTTER_SAMPLES) + 0.5) / SHUTTER_SAMPLES - 0.5)
    rng = np.random.default_rng(0)
    for index, luma in enumerate(scene.lumas):
        light = luma.astype(np.float32) ** GAMMA
        views = [_warp(light, H) for H in H_px_first(index + offsets) @ np.linalg.inv(H_px_first(index))]
        exposed = np.mean(views, axis=0).clip(0) ** (1 / GAMMA)
        yield np.rint(exposed + rng.normal(0, NOISE_LEVELS, luma.shape)).clip(0, 255).astype(np.uint8)


def _encode(lumas: Iterable[UInt8], target: Path, **options: str) -> None:
    frames = [av.VideoFrame.from_ndarray(np.vstack([one, np.full_like(one[::2], 128)]), "yuv420p") for one in lumas]
    with av.open(str(target), "w") as container:
        stream = container.add_stream("libx264", 30, options={**options, "threads": "1"})
        stream.codec_context.width, stream.codec_context.height = frames[0].width, frames[0].height
        for frame in (*frames, None):
            container.mux(stream.encode(frame))
