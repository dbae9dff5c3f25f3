"""Measure the fill networks on the held-out margin of `benchmarks.features.fill`, beside the default fill.

"ovs, untrained" is the flow and blending that `ovs` starts from. All metrics are of luma in the filled region:

- gradient energy: the sum of squared differences between horizontally and vertically adjacent pixels, as a fraction
  of that sum in the ground truth. Below 1 the fill is soft, above 1 it is oversharpened or has seams.
- flicker: RMS change between consecutive frames minus that of the ground truth, in grey levels.

The default clips were used neither to train nor to design `ovs`. Frames are written to `work/full_frame/networks.html`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any

import cv2
import numpy as np
import torch

from stabilize.nets.fill.ovs import TwoBandOvs, blend_layers
from stabilize.nets.frame_network import KINDS
from stabilize.rendering.compose import COMPOSERS, Composer
from stabilize.rendering.fill.networks import fill_from_blend, with_fill_network, with_inpainter

from ..arguments import make_parser
from ..features.fill import FOLDER, scenes
from ..features.held_out import judge
from ..peers import machine
from .network_tables import has_weights, page_section, print_row, render_luma, write_page

HELD_OUT_CLIPS = ("corridor", "dog", "dusk", "flamingos", "fpv", "hippo", "plaza", "rover", "selfie", "slowrot")
FRAMES, SCORED = 60, slice(26, 34)  # the others are their neighbours


def fill_methods(names: Iterable[Any]) -> dict[str, Composer]:
    """Return the default fill, the untrained `ovs` and the named networks."""
    default = COMPOSERS["fill"]
    blend = partial(blend_layers, TwoBandOvs(8, False))  # its last layer is zero, so its width does not matter
    untrained = with_inpainter(default, partial(fill_from_blend, blend, KINDS["ovs"].frames - 1))
    networks = {name: with_fill_network(default, name, "cpu") for name in names}
    return {"default fill": default, "ovs, untrained": untrained, **networks}


def measure(methods: Mapping[str, Composer], clips: Sequence[str]) -> None:
    """Print the table, and write the page with each clip's frame that has most to fill."""
    print_row("clip", "method", "PSNR (dB)", "gradient energy", "flicker", "CPU time per frame (s)")
    sections, results = [], {name: list[tuple[float, ...]]() for name in methods}
    for scene in scenes(clips, FRAMES):
        truth = scene.truth[SCORED]
        shown = int(np.argmax([frame.ring.sum() for frame in truth]))
        true, ring = truth[shown].luma, truth[shown].ring
        pictures = {"without the held-out margin": true * ~ring, "ground truth": true}
        for name, composer in methods.items():
            made, seconds = render_luma(scene.file, scene.path, composer, SCORED)
            found = judge(made, truth)
            results[name].append((found.psnr_db, found.gradient, found.flicker, seconds))
            print_row(scene.clip, name, *(f"{value:.2f}" for value in results[name][-1]))
            pictures[f"{name}: {found.psnr_db:.1f} dB, gradient energy {found.gradient:.2f}"] = made[shown]
        sections.append(page_section(scene.clip, pictures))
    for label, average in (("mean", np.nanmean), ("median", np.nanmedian)):
        for name, rows in results.items():
            print_row(label, name, *(f"{value:.2f}" for value in average(rows, axis=0)))
    write_page(FOLDER / "networks.html", "Border filling", sections)


def main() -> None:
    """Print the table, as Markdown."""
    names = [name for name, kind in KINDS.items() if kind.job == "fill"]
    parser = make_parser("networks.fill", __doc__)
    parser.add_argument("--nets", nargs="+", choices=names, default=["ovs"], metavar="NAME", help="default: ovs")
    parser.add_argument("--clips", nargs="+", default=HELD_OUT_CLIPS, metavar="NAME")
    args = parser.parse_args()
    cv2.setNumThreads(1)
    torch.set_num_threads(1)
    print(machine())
    measure(fill_methods(name for name in args.nets if has_weights(name)), args.clips)


if __name__ == "__main__":
    main()
