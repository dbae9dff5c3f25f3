"""Measure border filling against held-out pixels, beside simple baselines under the same camera path."""

from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np

from ..peers import REAL_CLIPS
from ..scenes import clip_file
from ..study import TEXT, Results, Study, method_rows, range_table, table
from .border_areas import BorderAreas, judge_areas
from .held_out import Figures, Scene, UInt8, beyond, judge, open_scene, source_map
from .render import render_with_masks

FRAMES = 60
SCORED_MIN = 0.002  # fraction of the output; a clip with less has next to nothing to fill
BLUR_SIGMA = 0.02  # fraction of the width
INPAINT_RADIUS_PX = 3.0
OURS = "`--border fill`"
AREAS = "areas"  # the entry of a clip that is not a method
AREA_COLUMNS = {
    "most_invented_percent": ("worst frame: invented (%)", 1),
    "worst_psnr_db": ("worst frame: PSNR (dB)", 1),
    "filled_gradient": ("gradient energy, filled", 2),
    "invented_gradient": ("gradient energy, invented", 2),
    "filled_flicker": ("flicker, filled (levels)", 1),
    "invented_flicker": ("flicker, invented (levels)", 1),
}


def baselines(scene: Scene) -> Iterator[dict[str, UInt8]]:
    """Yield each output frame with its border mirrored, blurred, inpainted by Telea's method, or kept from before."""
    kept = scene.cut[0]
    for index, luma in enumerate(scene.cut):
        place = source_map(scene.path, index, luma.shape)
        missing = beyond(place, luma.shape)
        mirrored, repeated = (
            np.asarray(cv2.remap(luma, *place, cv2.INTER_CUBIC, borderMode=border), np.uint8)
            for border in (cv2.BORDER_REFLECT_101, cv2.BORDER_REPLICATE)
        )
        blurred = np.where(missing, cv2.GaussianBlur(repeated, (0, 0), BLUR_SIGMA * luma.shape[1]), repeated)
        inpainted = cv2.inpaint(repeated, missing.astype(np.uint8), INPAINT_RADIUS_PX, cv2.INPAINT_TELEA)
        kept = np.where(missing, kept, repeated)
        yield {"mirror": mirrored, "blur": blurred, "inpaint": np.asarray(inpainted, np.uint8), "keep": kept}


def measure(clip: str, folder: Path) -> dict[str, Figures | BorderAreas]:
    """Score each method on the start of a clip; none if there is too little to fill."""
    scene = open_scene(clip_file(clip), FRAMES, folder)
    if np.mean([frame.ring.mean() for frame in scene.truth]) < SCORED_MIN:
        return {}
    frames = list(baselines(scene))
    outputs = {method: [frame[method] for frame in frames] for method in frames[0]}
    outputs[OURS], masks = render_with_masks(scene.file, scene.path)
    figures = {method: judge(lumas, scene.truth) for method, lumas in outputs.items()}
    return {**figures, AREAS: judge_areas(outputs[OURS], masks, scene.truth)}


def medians(results: Results) -> str:
    """Write the medians, and on how many clips filling is best."""
    scored = {clip: {name: one[name] for name in one if name != AREAS} for clip, one in results.items() if one}
    if not scored:
        return "None of the clips has a border to fill."
    best = [max(methods, key=lambda name: methods[name]["psnr_db"]) for methods in scored.values()]
    rows = method_rows(scored, ("psnr_db", "ssim", "gradient"))
    return (
        f"The table has medians over the {len(scored)} real clips that have a border to fill. Filling has the highest "
        f"PSNR on {best.count(OURS)} of them.\n\n"
        + table({"method": TEXT, "PSNR (dB)": 1, "SSIM": 2, "gradient energy": 2}, rows)
    )


def areas(results: Results) -> str:
    """Summarise the worst frames of the clips, and compare their invented areas with those filled from other frames."""
    values = [[one[AREAS][name] for name in AREA_COLUMNS] for one in results.values() if one]
    if not values:
        return "None of the clips has a border to fill."
    return range_table(dict(AREA_COLUMNS.values()), values)


STUDY = Study(REAL_CLIPS, measure, {"fill": medians, "fill-areas": areas})
