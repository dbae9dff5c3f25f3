"""Measure `ovs` on the held-out margin of real clips, beside the default fill."""

import math
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from statistics import fmean
from typing import Any

from stabilize.rendering.compose import COMPOSERS, Composer
from stabilize.rendering.fill.networks import fill_from_blend, with_fill_network, with_inpainter

from ..features.held_out import Figures, judge, open_scene
from ..features.render import render_luma
from ..scenes import clip_file
from ..study import TEXT, Results, Study, method_rows, table

# These were used neither to train nor to design `ovs`.
CLIPS = ("corridor", "dog", "dusk", "flamingos", "fpv", "hippo", "plaza", "rover", "selfie", "slowrot")
FRAMES, SCORED = 60, slice(26, 34)  # the others are their neighbours


def fill_methods(names: Iterable[Any]) -> dict[str, Composer]:
    """Return the default fill, the flow and blending that `ovs` starts from, and the named networks."""
    from stabilize.nets.fill.ovs import TwoBandOvs, blend_layers
    from stabilize.nets.frame_network import KINDS

    default = COMPOSERS["fill"]
    blend = partial(blend_layers, TwoBandOvs(8, False))  # its last layer is zero, so its width does not matter
    untrained = with_inpainter(default, partial(fill_from_blend, blend, KINDS["ovs"].frames - 1))
    networks = {name: with_fill_network(default, name, "cpu") for name in names}
    return {"default fill": default, "ovs, untrained": untrained, **networks}


def measure(clip: str, folder: Path) -> dict[str, Figures]:
    """Score each method on some frames of a clip."""
    scene = open_scene(clip_file(clip), FRAMES, folder)
    return {
        name: judge(render_luma(scene.file, scene.path, composer, SCORED), scene.truth[SCORED])
        for name, composer in fill_methods(["ovs"]).items()
    }


def summary(results: Results) -> str:
    """Write the mean PSNR and the median gradient energy of the clips that have a border to fill in these frames."""
    scored = {clip: methods for clip, methods in results.items() if math.isfinite(methods["ovs"]["psnr_db"])}
    pairs = zip(method_rows(scored, ["psnr_db"], fmean), method_rows(scored, ["gradient"]), strict=True)
    rows = ([*psnr, gradient[1]] for psnr, gradient in pairs)
    return table({f"method, on {len(scored)} clips": TEXT, "PSNR (dB)": 2, "gradient energy": 2}, rows)


STUDY = Study(CLIPS, measure, {"fill-networks": summary})
