"""Measure the networks for frame interpolation and restoration.

- between: the held-out frames of `benchmarks.features.interpolation`
- restore: the degraded real clips of `benchmarks.networks.restoration`; also writes `work/restoration/restored.html`
- cost: measured and predicted time and memory for a 640x360 frame, with the bundled or else untrained weights

The first two use the networks whose weights are installed. Do not train these on the clips that are scored.
"""

from __future__ import annotations

import resource
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path
from time import process_time
from typing import Any

import cv2
import numpy as np
import torch

from stabilize.nets.fill import difrint, fusta
from stabilize.nets.frame_network import KINDS, FrameNetwork
from stabilize.nets.interpolation import film, flavr, rife, rrin, superslomo
from stabilize.nets.restoration import edvr, nafssr
from stabilize.nets.weights.checkpoints import BUNDLED
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.restore.deblur import with_deblurring
from stabilize.rendering.restore.networks import with_restoration
from stabilize.training.frame_tasks import STUDENTS, network_factory

from ..arguments import make_parser
from ..features import interpolation as between
from ..peers import CLIPS, WORK, machine
from . import restoration
from .network_tables import has_weights, page_section, print_row, write_page

# The bundled networks were designed on other clips: brickpath, courtyard, sculpture and walkin.
SCORED_CLIPS = {
    "between": ("corridor", "dog", "hippo", "plaza", "selfie"),
    "restore": ("citywalk", "corridor", "dog", "dusk", "flamingos", "fpv", "hippo", "noticeboards", "plaza", "selfie"),
}
BETWEEN_FRAMES = 11
SIZE = 640, 360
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


def in_between(names: Sequence[Any], clips: Sequence[Path]) -> None:
    """Print the PSNR of interpolated frames, beside blending and the default."""
    print_row("PSNR dB", "blending", "flow", *names)
    rows = []
    for clip in clips:
        frames = between.steadied(clip)[-BETWEEN_FRAMES:]
        made = [between.blended(frames[::2]), *(between.ours(name, frames[::2]) for name in ["flow", *names])]
        rows.append([between.judged(one, frames[1::2])[0] for one in made])
        _print_numbers(clip.stem, rows[-1])
    _print_numbers("mean", np.mean(rows, axis=0))


def restore(names: Sequence[Any], clips: Sequence[Path]) -> None:
    """Print the PSNR of restored frames beside the classical methods, and what a network does to undegraded ones."""
    crop, rows, sections = COMPOSERS["crop"], [], []
    networks = {name: with_restoration(crop, name, "cpu") for name in names}
    print_row(
        *("clip", "blur px", *(f"{name} dB" for name in ("bicubic", "--deblur", "best unsharp mask", *names))),
        *(f"{name} {metric}" for name in ("bicubic", *names) for metric in ("SSIM", "temporal error")),
        *(f"{name} undegraded {metric}" for name in names for metric in ("dB", "gradient")),
    )
    for source in clips:
        clip = restoration.degrade_clip(source)
        classical = {"bicubic": crop, "--deblur": with_deblurring(crop, restoration.FRAMES)}
        truth, made = clip.ground_truth(), {name: clip.render(one) for name, one in classical.items()}
        made["best unsharp mask"] = restoration.best_unsharp_mask(made["bicubic"], truth)
        made |= {name: clip.render(one) for name, one in networks.items()}
        scores = {name: restoration.score(one, truth) for name, one in made.items()}
        rows.append([clip.blur_px, *(one.psnr_db for one in scores.values())])
        for name in ("bicubic", *names):
            rows[-1] += scores[name].ssim, restoration.temporal_error(made[name], truth)
        for network in networks.values():
            undegraded = restoration.score(clip.render(network, degraded=False), truth)
            rows[-1] += undegraded.psnr_db, undegraded.gradient
        _print_numbers(source.stem, rows[-1])
        sections.append(page_section(source.stem, {name: one[0] for name, one in (made | {"truth": truth}).items()}))
    _print_numbers("mean", np.mean(rows, axis=0))
    write_page(WORK / "restoration" / "restored.html", "Restoration", sections)


def _print_numbers(title: str, numbers: Iterable[float]) -> None:
    print_row(title, *(f"{number:.3f}" if number < 1 else f"{number:.2f}" for number in numbers))


def cost(names: Sequence[str]) -> None:
    """Each in a process of its own."""
    print_row("network", "parameters", "ms", "predicted", "MB beyond PyTorch", "predicted", "tiles")
    with ProcessPoolExecutor(1, max_tasks_per_child=1) as pool:
        for sizes, published in ((PUBLISHED, True), (STUDENTS, False)):
            for name in (name for name in sizes if name in names):
                print_row(name if published else f"{name}, small", *pool.submit(_cost, name, published).result())


def _cost(name: str, published: bool) -> list[str]:
    torch.set_num_threads(1)
    kind = KINDS[name]
    frames = np.random.default_rng(1).random((kind.frames, *SIZE[::-1], kind.channels), np.float32)
    before_kb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    build = PUBLISHED[name] if published else network_factory(name, None, None, False)
    bundled = not published and any(entry.network == name for entry in BUNDLED)
    network = FrameNetwork(kind, kind.build(f"{name}-bundled") if bundled else build().eval())
    told, start_s = network.cost(SIZE), process_time()
    network(frames)
    seconds, used_kb = process_time() - start_s, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before_kb
    count = sum(tensor.numel() for tensor in network.network.parameters())
    figures = count, 1e3 * seconds, 1e3 * told.seconds, used_kb * 1024 / 1e6, told.memory_bytes / 1e6, told.tiles
    return [f"{figure:,.0f}" for figure in figures]


def main() -> None:
    """Print one table, as Markdown."""
    parser = make_parser("networks.frames", __doc__)
    parser.add_argument("table", choices=("between", "restore", "cost"))
    parser.add_argument("--nets", nargs="+", choices=KINDS, default=list(KINDS), metavar="NAME")
    parser.add_argument("--clips", nargs="+", metavar="NAME", help="for between and restore")
    args = parser.parse_args()
    cv2.setNumThreads(1)
    torch.set_num_threads(1)
    print(machine())
    names = [name for name in args.nets if KINDS[name].job == args.table and has_weights(name)]
    if args.table == "cost":
        cost(args.nets)
    else:
        clips = [clip for clip in sorted(CLIPS.glob("*")) if clip.stem in (args.clips or SCORED_CLIPS[args.table])]
        if not clips:
            parser.error(f"no such clips in {CLIPS}")
        (restore if args.table == "restore" else in_between)(names, clips)


if __name__ == "__main__":
    main()
