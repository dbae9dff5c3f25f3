"""Switch off each step of border filling in turn, and measure what the held-out margin of real clips loses."""

import time
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from unittest.mock import patch

import numpy as np

from ..quality.corpus.clips import cut_of
from ..quality.corpus.comparing import mean_and_margin
from ..study import GUARD_TITLE, TEXT, Results, Study, guard, table
from .held_out import Scene, judge, open_scene
from .render import render_with_masks

CLIPS = (
    *("brickpath", "citywalk", "corridor", "cup", "dog", "flamingos"),
    *("fpv", "gig", "hallway", "hippo", "selfie", "subway"),
)
FRAMES = 40
VISIBLE_DB = 0.5
PARTS: dict[str, tuple[str, object]] = {
    "optical flow": ("neighbours.MINOR_GAIN", np.inf),
    "no flow for minor neighbours": ("neighbours.MINOR_GAIN", 0),
    "correction of brightness": ("neighbours.add_levels", lambda *_: None),
    "partial matches": ("layers.PARTIAL_RAMP", (8, 9)),
    "preference for near frames": ("selection.NEAR_FRAMES", 1e3),
    "use of the outermost pixels": ("layers.CLEAN_EDGE_PX", 1.0),
    "texture in inpainted areas": ("neighbours.add_texture", lambda *_: None),
    "stretching of objects": ("stretch.CONFLICT_MAX_LEVELS", 0.0),
}
"""For each step, a name in `stabilize.rendering.fill`, and the value that switches the step off."""
GUARDS = {
    "correction of brightness": "test_a_neighbour_under_another_light_takes_the_colour_of_the_frame",
    "partial matches": "test_a_body_whose_fur_moves_does_not_vanish_from_the_border",
    "texture in inpainted areas": "test_invented_texture_is_as_rough_as_the_scene",
    "stretching of objects": "test_objects_reach_the_edge_in_nine_of_ten_frames",
}
"""For each step whose gain PSNR does not show, a test that fails without it."""


def _score(scene: Scene, context: AbstractContextManager[object]) -> dict[str, float]:
    with context:
        start_s = time.process_time()
        lumas, _ = render_with_masks(scene.file, scene.path)
        cpu_s = time.process_time() - start_s
    figures = judge(lumas, scene.truth)
    return {
        "psnr_db": figures.psnr_db,
        "flicker": figures.flicker,
        "gradient": figures.gradient,
        "cpu_s": np.log(cpu_s),
    }


def measure(clip: str, folder: Path) -> dict[str, dict[str, float]]:
    """Return the change of each metric without each step; for the CPU time, that of its logarithm."""
    scene = open_scene(cut_of(clip), FRAMES, folder)
    _score(scene, nullcontext())  # so that imports are not timed
    default, changes = _score(scene, nullcontext()), {}
    for title, (name, value) in PARTS.items():
        without = _score(scene, patch(f"stabilize.rendering.fill.{name}", value))
        changes[title] = {metric: float(without[metric] - default[metric]) for metric in default}
    return changes


def changes_table(results: Results) -> str:
    """Tabulate the mean changes, the PSNR in bold if its confidence interval lies below 0."""
    rows: list[list[str | float]] = []
    for title in PARTS:
        changes = {name: [one[title][name] for one in results.values()] for name in ("psnr_db", "flicker", "gradient")}
        mean, margin = mean_and_margin(changes["psnr_db"])
        psnr = f"**{mean:+.2f}**" if mean < -margin else f"{mean:+.2f}"
        harmed = sum(change < -VISIBLE_DB for change in changes["psnr_db"])
        flicker, gradient = (f"{np.mean(changes[name]):+.2f}" for name in ("flicker", "gradient"))
        cpu_ratio = np.exp(np.mean([one[title]["cpu_s"] for one in results.values()]))
        rows.append([title, psnr, harmed, flicker, gradient, cpu_ratio, guard(GUARDS, title)])
    columns = {"switched off": TEXT, "PSNR (dB)": 2, "clips harmed": 0, "flicker (levels)": 2, "gradient energy": 2}
    return table(columns | {"CPU time (ratio)": 2, GUARD_TITLE: TEXT}, rows)


STUDY = Study(CLIPS, measure, {"fill-ablation": changes_table})
