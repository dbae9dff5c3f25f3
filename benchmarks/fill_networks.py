"""Measure the fill networks on the held-out margin of `benchmarks.full_frame`.

Uses the networks whose weights are installed, and also writes `work/full_frame/networks.html`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import cv2
import numpy as np
import torch

from stabilize.nets.fill.neighbours import baseline_fill
from stabilize.nets.frame_network import KINDS, FrameNetwork
from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.network_fill import completed, from_layers, with_network

from .arguments import make_parser
from .full_frame import FOLDER, scenes
from .held_out import judge
from .network_tables import has_weights, page_section, print_row, render_luma, write_page
from .peers import machine

JUDGED_CLIPS = ("corridor", "dog", "hippo", "plaza", "selfie")
FILL_FRAMES, FILL_JUDGED = 60, slice(26, 34)  # the others are their neighbours


def _plain_mean(network: object, layers: Any, time: float) -> Any:
    """Where the small networks begin: what they gain over this, they have learnt."""
    return baseline_fill(layers)


def fill(names: Sequence[Any], clips: Sequence[str]) -> None:
    """The table, and the page with each clip's frame that has most to fill."""
    own, mean = COMPOSERS["fill"], FrameNetwork(replace(KINDS["ovs"], apply=_plain_mean), torch.nn.Identity())
    composers = {"our fill": own, "plain mean": completed(own, partial(from_layers, mean, mean.kind.frames - 1))}
    composers |= {name: with_network(own, name, "cpu") for name in names}
    print_row("PSNR dB, flicker, gradient, s per frame", *composers)
    sections = []
    for scene in scenes(clips, FILL_FRAMES):
        truth, cells = scene.truth[FILL_JUDGED], []
        shown = int(np.argmax([frame.ring.sum() for frame in truth]))
        true, ring = truth[shown].luma, truth[shown].ring
        pictures = {"without the held-out margin": true * ~ring, "ground truth": true}
        for name, composer in composers.items():
            made, seconds = render_luma(scene.file, scene.path, composer, FILL_JUDGED)
            found = judge(made, truth)
            cells.append(f"{found.psnr_db:.1f}, {found.flicker:+.1f}, {found.gradient:.2f}, {seconds:.2f}")
            pictures[f"{name}: {found.psnr_db:.1f} dB, flicker {found.flicker:+.1f}"] = made[shown]
        print_row(scene.clip, *cells)
        sections.append(page_section(scene.clip, pictures))
    write_page(FOLDER / "networks.html", "Border filling", sections)


def main() -> None:
    """Print the table, as Markdown."""
    names = [name for name, kind in KINDS.items() if kind.job == "fill"]
    parser = make_parser("fill_networks", __doc__)
    parser.add_argument("--nets", nargs="+", choices=names, default=names, metavar="NAME")
    parser.add_argument("--clips", nargs="+", default=JUDGED_CLIPS, metavar="NAME")
    args = parser.parse_args()
    cv2.setNumThreads(1)
    torch.set_num_threads(1)
    print(machine())
    fill([name for name in args.nets if has_weights(name)], args.clips)


if __name__ == "__main__":
    main()
