"""Measure the networks for frame interpolation and restoration.

- between: the held-out frames of `benchmarks.between`
- restore: synthetic clips with motion blur at 3/4 size, against sharp full-size renderings
- cost: measured and predicted time and memory for a 640x360 frame, with untrained weights

The first two use the networks whose weights are installed. Do not train these on the clips that are scored.
"""

from __future__ import annotations

import resource
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path
from time import process_time
from typing import Any

import cv2
import numpy as np
import torch

from samples.catalogue import CLIPS as GENERATED
from samples.spec import Shutter
from stabilize import Config
from stabilize.core import FrameGeometry
from stabilize.nets.fill import difrint, fusta
from stabilize.nets.frame_network import KINDS, FrameNetwork
from stabilize.nets.interpolation import film, flavr, rife, rrin, superslomo
from stabilize.nets.restoration import edvr, nafssr
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.restore import restored
from stabilize.training.frame_tasks import STUDENTS, network_factory
from stabilize.video.probe import probe

from . import between, crossing
from .arguments import make_parser
from .full_frame import FOLDER
from .held_out import Truth, judge
from .network_tables import has_weights, page_section, print_row, render_luma, write_page
from .paths import solved
from .peers import CLIPS, FFMPEG, call, machine

JUDGED_CLIPS = ("corridor", "dog", "hippo", "plaza", "selfie")
RESTORE_CLIPS, RESTORE_FRAMES, RESTORE_JUDGED = ("handheld", "walk", "action"), 12, slice(2, 10)
BETWEEN_FRAMES = 11
OPEN_SHUTTER = Shutter(exposure_s=0.02, blur_samples=7)
SIZE, FILMED_SIZE = (640, 360), (480, 270)
PUBLISHED: dict[str, Callable[[], Any]] = {
    "difrint": difrint.Difrint,
    "fusta": fusta.Fusta,
    "film": partial(film.Film, film.PUBLISHED_WIDTH, False),
    "flavr": partial(flavr.Flavr, 1),
    "rife": partial(rife.Rife, (192, 128, 96, 64), 0),
    "rrin": rrin.Rrin,
    "superslomo": superslomo.SuperSloMo,
    "edvr": partial(edvr.Edvr, edvr.Version(64, 5, 5, 10, True)),
    "nafssr": partial(nafssr.Nafssr, 48, 16, 2),
}


def in_between(names: Sequence[Any], clips: Sequence[str]) -> None:
    """Beside blending and the default."""
    print_row("PSNR dB", "blending", "flow", *names)
    for clip in (clip for clip in sorted(CLIPS.glob("*")) if clip.stem in clips):
        frames = between.steadied(clip)[-BETWEEN_FRAMES:]
        made = [between.blended(frames[::2]), *(between.ours(name, frames[::2]) for name in ["flow", *names])]
        print_row(clip.stem, *(f"{between.judged(one, frames[1::2])[0]:.2f}" for one in made))


def restore(names: Sequence[Any]) -> None:
    """The blur is the generator's, which shares nothing with that of the training. Sharp frames are to stay so."""
    crop, sections = COMPOSERS["crop"], []
    composers = {"bicubic": crop} | {name: restored(crop, name, "cpu") for name in names}
    print_row("PSNR dB, SSIM", *composers)
    for clip in RESTORE_CLIPS:
        spec = replace(GENERATED[clip], duration_s=RESTORE_FRAMES / 30, audio=False)
        sharp = crossing.write(replace(spec, shutter=Shutter(), noise=0.0))
        blurred = crossing.write(replace(spec, name=f"{clip}-blurred", shutter=OPEN_SHUTTER))
        path = solved(sharp, Config())
        everywhere, small_path = np.ones(SIZE[::-1], bool), path.resized(FrameGeometry(*FILMED_SIZE))
        truth = [Truth(one, everywhere, ~everywhere) for one in render_luma(sharp, path, crop, RESTORE_JUDGED)[0]]
        for kind, whole in (("blurred", blurred), ("sharp", sharp)):
            small = _reduced(whole)
            made = {
                name: render_luma(small, small_path, one, RESTORE_JUDGED, SIZE)[0] for name, one in composers.items()
            }
            figures = (judge(one, truth) for one in made.values())
            print_row(f"{clip}, {kind}", *(f"{one.psnr_db:.2f}, {one.ssim:.3f}" for one in figures))
            pictures = {name: one[0] for name, one in made.items()}
            sections.append(page_section(f"{clip}, {kind}", pictures | {"ground truth": truth[0].luma}))
    write_page(FOLDER / "restored.html", "Restored", sections)


def _reduced(file: Path) -> Path:
    """The same frames at the same times, smaller."""
    small, ticks = file.with_suffix(".small.mp4"), probe(file).video.time_base.denominator
    scale = "scale={}:{}:flags=area".format(*FILMED_SIZE)
    call([*FFMPEG, "-i", str(file), "-vf", scale, "-qp", "0", "-video_track_timescale", str(ticks), str(small)])
    return small


def cost(names: Sequence[str]) -> None:
    """Each in a process of its own."""
    print_row("network", "parameters", "ms", "predicted", "MB beyond PyTorch", "predicted", "tiles")
    with ProcessPoolExecutor(1, max_tasks_per_child=1) as pool:
        for sizes, published in ((PUBLISHED, True), (STUDENTS, False)):
            for name in (name for name in sizes if name in names):
                print_row(
                    name if published else f"{name}, trainable size", *pool.submit(_cost, name, published).result()
                )


def _cost(name: str, published: bool) -> list[str]:
    torch.set_num_threads(1)
    kind = KINDS[name]
    frames = np.random.default_rng(1).random((kind.frames, *SIZE[::-1], kind.channels), np.float32)
    before_kb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    build = PUBLISHED[name] if published else network_factory(name, None, None, False)
    network = FrameNetwork(kind, build().eval())
    told, start_s = network.cost(SIZE), process_time()
    network(frames)
    seconds, used_kb = process_time() - start_s, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before_kb
    count = sum(tensor.numel() for tensor in network.network.parameters())
    figures = count, 1e3 * seconds, 1e3 * told.seconds, used_kb * 1024 / 1e6, told.memory_bytes / 1e6, told.tiles
    return [f"{figure:,.0f}" for figure in figures]


def main() -> None:
    """Print one table, as Markdown."""
    parser = make_parser("picture_networks", __doc__)
    parser.add_argument("table", choices=("between", "restore", "cost"))
    parser.add_argument("--nets", nargs="+", choices=KINDS, default=list(KINDS), metavar="NAME")
    parser.add_argument("--clips", nargs="+", default=JUDGED_CLIPS, metavar="NAME", help="for between")
    args = parser.parse_args()
    cv2.setNumThreads(1)
    torch.set_num_threads(1)
    print(machine())
    names = [name for name in args.nets if KINDS[name].job == args.table and has_weights(name)]
    if args.table == "cost":
        cost(args.nets)
    elif args.table == "restore":
        restore(names)
    else:
        in_between(names, args.clips)


if __name__ == "__main__":
    main()
