"""Measure frame interpolation against held-out frames.

Two seconds from the middle of each clip are stabilised. Every second one of the last frames is held out, and each
method reconstructs it from the others. The metrics use luma at a long side of at most 640 px. Flicker is the difference
in gradient energy between an interpolated frame and the ground truth, in %; it shows as pulsing sharpness. The worst
frame of each clip is written to `work/between`.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Callable, Sequence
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

from ..arguments import make_parser
from ..peers import CLIPS, FFMPEG, WORK, fingerprint
from . import held_out

Pictures = NDArray[np.uint8]  # (n, 3 h / 2, w): the planes of yuv420p, one below the other
FOLDER = WORK / "between"
LONG_SIDE_PX, STEADIED_S, JUDGED_FRAMES = 640, 2.0, 21
RATE = 30


def steadied(clip: Path) -> Pictures:
    """Frames from the middle of a clip; they are kept for later runs."""
    store = FOLDER / f"{clip.stem}-{fingerprint(clip, LONG_SIDE_PX, STEADIED_S)}.npy"
    if not store.exists():
        info = probe(clip)
        start_s = max(0.0, (info.duration_s - STEADIED_S) / 2)
        path = PathConfig(smoothness_s=1)  # fixed, so that the material keeps its motion whatever the default is
        used, solution = solve_video(info, Config(part=PartConfig(start_s, start_s + STEADIED_S), path=path))
        render = RenderConfig(scale=min(1.0, LONG_SIDE_PX / max(info.video.width, info.video.height)))
        FOLDER.mkdir(parents=True, exist_ok=True)
        np.save(store, [_packed(frame) for frame in FrameRenderer(used, solution.path, render).frames()])
    return np.asarray(np.load(store))


def _packed(frame: Frame) -> Pictures:
    return np.concatenate([plane.ravel() for plane in frame.planes]).reshape(-1, frame.size[0])


def _frame(picture: Pictures, pts: int) -> Frame:
    height = len(picture) * 2 // 3
    return Frame(pts, LAYOUTS["yuv420p"], (picture[:height], *picture[height:].reshape(2, height // 2, -1)))


def as_filmed(timeline: Timeline, geometry: FrameGeometry) -> SimilarityPath:
    """The path that leaves all frames as they are."""
    still, wobble = np.tile([1.0, 0, 0, 0], (len(timeline), 1)), np.zeros((len(timeline), 2, 2, 2), np.float16)
    return SimilarityPath(CameraPath(timeline, geometry, still[1:], wobble, (slice(0, len(timeline)),)), still)


def ours(name: Between, given: Pictures, shares: Sequence[float] = (0.5,)) -> Pictures:
    """Pictures between each two by the renderer."""
    count, config = len(given), RenderConfig(between=name)
    sources = [SourceFrame(i, i / RATE, _frame(picture, i)) for i, picture in enumerate(given)]
    path = as_filmed(Timeline(np.arange(count), Fraction(1, RATE)), FrameGeometry(*sources[0].frame.size))

    def slots(source: SourceFrame, following: SourceFrame | None) -> list[Slot]:
        return [Slot(0, 0, (source.index + share) / RATE) for share in shares if following]

    composer, warp = with_interpolation(COMPOSERS["crop"], config), open_backend(config, "left")
    made = output_frames(sources, path, warp, composer, slots)
    return np.stack([_packed(frame) for frame in made])


def blended(given: Pictures) -> Pictures:
    return np.stack([cv2.addWeighted(a, 0.5, b, 0.5, 0) for a, b in pairwise(given)]).astype(np.uint8)


def minterpolate(given: Pictures) -> Pictures:
    """By ffmpeg's filter with its defaults, but that it looks for no cuts. It loses the last frames: they repeat."""
    raw, size = ("-f", "rawvideo", "-pix_fmt", "yuv420p"), "{}x{}".format(*_frame(given[0], 0).size)
    command = [*FFMPEG, *raw, "-s", size, "-r", "15", "-i", "-", "-vf", "minterpolate=fps=30:scd=none", *raw, "-"]
    done = subprocess.run(command, input=given.tobytes() + 2 * given[-1].tobytes(), capture_output=True, check=True)
    return np.frombuffer(done.stdout, np.uint8).reshape(-1, *given.shape[1:])[1 : 2 * len(given) - 1 : 2]


METHODS: dict[str, Callable[[Pictures], Pictures]] = {
    "flow": partial(ours, "flow"),
    "rife": partial(ours, "rife"),
    "doubling": lambda given: given[:-1],
    "blending": blended,
    "minterpolate": minterpolate,
}


def _luma(pictures: Pictures) -> Pictures:
    return pictures[:, : pictures.shape[1] * 2 // 3]


def judged(made: Pictures, true: Pictures) -> tuple[float, float, float]:
    """PSNR in dB, SSIM, and flicker in %."""
    made, true = _luma(made), _luma(true)
    everywhere = np.ones(true.shape[1:], bool)
    figures = held_out.judge(list(made), [held_out.Truth(one, everywhere, ~everywhere) for one in true])
    return figures.psnr_db, figures.ssim, 100 * abs(1 - figures.gradient)


def _save_worst(name: str, made: Sequence[Pictures], true: Pictures) -> None:
    """The truth, and beside it what each method makes, where the first one is worst."""
    worst = np.square(made[0].astype(np.float32) - true).mean(axis=(1, 2)).argmax()
    row = [cv2.cvtColor(pictures[worst], cv2.COLOR_YUV2BGR_I420) for pictures in (true, *made)]
    cv2.imwrite(str(FOLDER / f"{name}.png"), np.hstack(row))


def _print_row(name: str, figures: Sequence[Sequence[float]]) -> None:
    print(f"| {name} |", " | ".join("{:.2f}, {:.3f}, {:.0f}".format(*one) for one in figures), "|", flush=True)


def main(arguments: Sequence[str]) -> int:
    """Exit code 2: nothing to measure."""
    parser = make_parser("features.interpolation", __doc__)
    parser.add_argument("--clips", nargs="+", metavar="NAME", help="default: all")
    parser.add_argument("--methods", nargs="+", choices=METHODS, default=list(METHODS), help="rife needs its weights")
    args = parser.parse_args(arguments)
    clips = [clip for clip in sorted(CLIPS.glob("*")) if not args.clips or clip.stem in args.clips]
    if not clips:
        print(f"no clips in {CLIPS}: nothing to measure")
        return 2
    print("| dB, SSIM, flicker |", " | ".join(args.methods), "|")
    rows = []
    for clip in clips:
        frames = steadied(clip)[-JUDGED_FRAMES:]
        made = [METHODS[name](frames[::2]) for name in args.methods]
        rows.append([judged(pictures, frames[1:-1:2]) for pictures in made])
        _print_row(clip.stem, rows[-1])
        _save_worst(clip.stem, made, frames[1:-1:2])
    _print_row("median", np.median(rows, axis=0).tolist())
    psnr = dict(zip(args.methods, np.array(rows)[..., 0].T, strict=True))
    if {"flow", "blending", "minterpolate"} <= psnr.keys():
        gain = psnr["flow"] - np.maximum(psnr["blending"], psnr["minterpolate"])
        print(f"PSNR gain of flow over blending, minimum: {(psnr['flow'] - psnr['blending']).min():+.2f} dB")
        print(f"PSNR gain of flow over the better of blending and minterpolate, median: {np.median(gain):+.2f} dB")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
