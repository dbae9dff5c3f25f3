"""Measure `--deblur`: some or all frames of a clip are blurred, and the original is rendered with the same path."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from itertools import product
from pathlib import Path

from stabilize.core import StablePath, UInt8
from stabilize.rendering.compose import COMPOSERS, Composer
from stabilize.rendering.restore.deblur import with_deblurring

from ..peers import REAL_CLIPS
from ..scenes import clip_file
from ..study import TEXT, Results, Study, finite_median, method_rows, table
from .continuous_blur import blur_all, recorded_scene, still_scene
from .held_out import Figures, judge_frames
from .render import render_luma, solve_clip
from .shake_blur import blur_some, blurred_frames

ISOLATED_FRAMES = 40
CONTINUOUS_FRAMES, CONTINUOUS_SCORED = 16, range(4, 12)
EXPOSURE_FRACTION = 0.5  # of the frame interval
VISIBLE_BLUR_PX = 2.0
INNER = slice(8, -8)  # of the rows and columns
WITHOUT, WITH = "without", "with `--deblur`"


def measure(clip: str, folder: Path) -> dict[str, object]:
    """Score both kinds of blur."""
    isolated = compare(*blur_some(clip_file(clip), ISOLATED_FRAMES, folder), blurred_frames(ISOLATED_FRAMES))
    recorded = recorded_scene(clip_file(clip), CONTINUOUS_FRAMES, folder)
    continuous = {
        name: compare(*blur_all(scene, EXPOSURE_FRACTION, folder), CONTINUOUS_SCORED)
        for name, scene in (("still", still_scene(recorded)), ("recorded", recorded))
    }
    return {"isolated": isolated, **continuous, "blur_px": EXPOSURE_FRACTION * recorded.speed_px}


def compare(sharp: Path, blurred: Path, scored: Collection[int]) -> dict[str, Figures]:
    """Score some frames of a blurred clip without and with `--deblur`."""
    path, crop = solve_clip(blurred), COMPOSERS["crop"]
    truth = _render(sharp, path, crop, scored)
    composers = {WITHOUT: crop, WITH: with_deblurring(crop)}
    return {name: judge_frames(_render(blurred, path, one, scored), truth) for name, one in composers.items()}


def _render(file: Path, path: StablePath, composer: Composer, scored: Collection[int]) -> list[UInt8]:
    """Return the luma of the scored frames, without composing the others."""
    selective = replace(
        composer, fill=lambda window, *rest: composer.fill(window, *rest) if window.centre.index in scored else None
    )
    return [luma[INNER, INNER] for index, luma in enumerate(render_luma(file, path, selective)) if index in scored]


def isolated_table(results: Results) -> str:
    """Write the medians over the clips."""
    rows = method_rows({clip: case["isolated"] for clip, case in results.items()}, ("psnr_db", "ssim", "gradient"))
    frames = f"the blurred frames among the first {ISOLATED_FRAMES}"
    caption = f"The table has medians over {len(results)} real clips, for {frames}."
    return f"{caption}\n\n{table({'method': TEXT, 'PSNR (dB)': 1, 'SSIM': 2, 'gradient energy': 2}, rows)}"


def continuous_table(results: Results) -> str:
    """Write the gain in PSNR, for the clips with visible blur and for the others."""
    groups = {
        f"{VISIBLE_BLUR_PX:g} px or more": [case for case in results.values() if case["blur_px"] >= VISIBLE_BLUR_PX],
        f"under {VISIBLE_BLUR_PX:g} px": [case for case in results.values() if case["blur_px"] < VISIBLE_BLUR_PX],
    }
    rows: list[list[str | float]] = []
    for scene, (name, cases) in product(("still", "recorded"), groups.items()):
        before, after = ([case[scene][method]["psnr_db"] for case in cases] for method in (WITHOUT, WITH))
        if gains := [new - old for old, new in zip(before, after, strict=True)]:
            rows.append([scene, name, len(cases), finite_median(before), finite_median(gains), min(gains), max(gains)])
    gain_columns = {f"{which} gain (dB)": 1 for which in ("median", "smallest", "largest")}
    columns = {"scene": TEXT, "mean blur length": TEXT, "clips": 0, "median PSNR without (dB)": 1}
    return table({**columns, **gain_columns}, rows)


STUDY = Study(REAL_CLIPS, measure, {"deblurring": isolated_table, "continuous-blur": continuous_table})
