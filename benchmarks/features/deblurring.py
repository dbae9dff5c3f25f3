"""Measure `--deblur`: some frames of a clip are blurred, and the sharp original is rendered with the same path."""

from __future__ import annotations

from pathlib import Path

from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.restore.deblur import with_deblurring

from ..peers import REAL_CLIPS
from ..scenes import clip_file
from ..study import TEXT, Results, Study, method_rows, table
from .held_out import Figures, judge_frames
from .render import render_luma, solve_clip
from .shake_blur import blur_some, blurred_frames

FRAMES = 40
INNER = slice(8, -8)  # of the rows and columns


def measure(clip: str, folder: Path) -> dict[str, Figures]:
    """Score the blurred frames without and with `--deblur`."""
    sharp, blurred = blur_some(clip_file(clip), FRAMES, folder)
    path, crop = solve_clip(blurred), COMPOSERS["crop"]
    truth, plain, restored = (
        [frames[index][INNER, INNER] for index in blurred_frames(len(frames))]
        for frames in (
            render_luma(sharp, path, crop),
            render_luma(blurred, path, crop),
            render_luma(blurred, path, with_deblurring(crop, len(path.timeline))),
        )
    )
    return {"without": judge_frames(plain, truth), "with `--deblur`": judge_frames(restored, truth)}


def medians(results: Results) -> str:
    """Write the medians over the clips."""
    rows = method_rows(results, ("psnr_db", "ssim", "gradient"))
    caption = f"The table has medians over {len(results)} real clips, for the blurred frames among the first {FRAMES}."
    return f"{caption}\n\n{table({'method': TEXT, 'PSNR (dB)': 1, 'SSIM': 2, 'gradient energy': 2}, rows)}"


STUDY = Study(REAL_CLIPS, measure, {"deblurring": medians})
