"""Measure frame interpolation against held-out frames.

Two seconds from the middle of each clip are stabilised. Every second one of the last frames is held out, and each
method reconstructs it from the others. The metrics use luma at a long side of at most 640 px.
"""

import subprocess
from collections.abc import Callable
from dataclasses import asdict
from fractions import Fraction
from functools import partial
from itertools import pairwise
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import Config
from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.path.similarity import SimilarityPath
from stabilize.pipeline import solve_video
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import FrameRenderer, output_frames
from stabilize.rendering.retiming.interpolation import with_interpolation
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import Between, PartConfig, PathConfig, RenderConfig
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import probe

from ..peers import FFMPEG, REAL_CLIPS
from ..scenes import clip_file
from ..study import TEXT, Results, Study, method_rows, table
from .held_out import Figures, judge_frames

type Pictures = NDArray[np.uint8]  # (n, 3 h / 2, w): the planes of yuv420p, one below the other
LONG_SIDE_PX, STEADIED_S, JUDGED_FRAMES = 640, 2.0, 21
RATE = 30


def excerpt(clip: Path) -> Pictures:
    """Return stabilised frames from the middle of a clip."""
    info = probe(clip)
    start_s = max(0.0, (info.duration_s - STEADIED_S) / 2)
    path = PathConfig(smoothness_s=0.3)  # short, so that the material keeps its motion instead of being held still
    used, solution = solve_video(info, Config(part=PartConfig(start_s, start_s + STEADIED_S), path=path))
    render = RenderConfig(scale=min(1.0, LONG_SIDE_PX / max(info.video.width, info.video.height)))
    return np.array([_packed(frame) for frame in FrameRenderer(used, solution.path, render).frames()])


def _packed(frame: Frame) -> Pictures:
    return np.concatenate([plane.ravel() for plane in frame.planes]).reshape(-1, frame.size[0])


def _frame(picture: Pictures, pts: int) -> Frame:
    height = len(picture) * 2 // 3
    return Frame(pts, LAYOUTS["yuv420p"], (picture[:height], *picture[height:].reshape(2, height // 2, -1)))


def _identity_path(timeline: Timeline, geometry: FrameGeometry) -> SimilarityPath:
    """The path that leaves all frames as they are."""
    still, wobble = np.tile([1.0, 0, 0, 0], (len(timeline), 1)), np.zeros((len(timeline), 2, 2, 2), np.float16)
    return SimilarityPath(CameraPath(timeline, geometry, still[1:], wobble, (slice(0, len(timeline)),)), still)


def interpolate(name: Between, given: Pictures) -> Pictures:
    """Return the frames midway between each two, by the renderer."""
    count, config = len(given), RenderConfig(between=name)
    sources = [SourceFrame(i, i / RATE, _frame(picture, i)) for i, picture in enumerate(given)]
    path = _identity_path(Timeline(np.arange(count), Fraction(1, RATE)), FrameGeometry(*sources[0].frame.size))

    def slots(source: SourceFrame, following: SourceFrame | None) -> list[Slot]:
        return [Slot(0, 0, (source.index + 0.5) / RATE)] if following else []

    composer, warp = with_interpolation(COMPOSERS["crop"], config), open_backend(config, "left")
    made = output_frames(sources, path, warp, composer, slots)
    return np.stack([_packed(frame) for frame in made])


def blend(given: Pictures) -> Pictures:
    """Return the mean of each two frames."""
    return np.stack([cv2.addWeighted(a, 0.5, b, 0.5, 0) for a, b in pairwise(given)]).astype(np.uint8)


def minterpolate(given: Pictures) -> Pictures:
    """By ffmpeg's filter with its defaults, but that it looks for no cuts. It loses the last frames: they repeat."""
    raw, size = ("-f", "rawvideo", "-pix_fmt", "yuv420p"), "{}x{}".format(*_frame(given[0], 0).size)
    command = [*FFMPEG, *raw, "-s", size, "-r", "15", "-i", "-", "-vf", "minterpolate=fps=30:scd=none", *raw, "-"]
    done = subprocess.run(command, input=given.tobytes() + 2 * given[-1].tobytes(), capture_output=True, check=True)
    return np.frombuffer(done.stdout, np.uint8).reshape(-1, *given.shape[1:])[1 : 2 * len(given) - 1 : 2]


METHODS: dict[str, Callable[[Pictures], Pictures]] = {
    "`flow` (default)": partial(interpolate, "flow"),
    "FFmpeg's `minterpolate`": minterpolate,
    "frame blending": blend,
    "frame duplication": lambda given: given[:-1],
}


def score(made: Pictures, true: Pictures) -> Figures:
    """Compare the luma of interpolated frames with that of the held-out ones."""
    rows = true.shape[1] * 2 // 3
    return judge_frames(list(made[:, :rows]), list(true[:, :rows]))


def measure(clip: str, _: Path) -> dict[str, dict[str, float]]:
    """Score each method. Flicker is the difference in gradient energy from the ground truth, in %."""
    frames = excerpt(clip_file(clip))[-JUDGED_FRAMES:]
    scores = {name: score(method(frames[::2]), frames[1:-1:2]) for name, method in METHODS.items()}
    return {name: asdict(one) | {"flicker": 100 * abs(1 - one.gradient)} for name, one in scores.items()}


def medians(results: Results) -> str:
    """Write the medians over the clips."""
    rows = method_rows(results, ("psnr_db", "ssim", "flicker"))
    caption = f"The table has medians over {len(results)} clips."
    return f"{caption}\n\n{table({'method': TEXT, 'PSNR (dB)': 2, 'SSIM': 3, 'flicker (%)': 0}, rows)}"


STUDY = Study(REAL_CLIPS, measure, {"interpolation": medians})
