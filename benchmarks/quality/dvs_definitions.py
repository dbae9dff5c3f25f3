"""Compare the default run with vid.stab by the evaluation script of DVS, as `stabilize score --mode dvs` does."""

import math
from pathlib import Path
from statistics import fmean

from stabilize import metrics

from ..peers import REAL_CLIPS, cut_clip
from ..scenes import clip_file
from ..study import TEXT, Results, Study, method_rows, table
from .versions import INPUT, write_ours, write_vidstab

FRAMES = 90  # the script matches SIFT features in every frame, which takes ten times as long as stabilising
# The script's FOV ratio is left out: it cannot see the zoom by which both programs crop.
METRICS = {
    "stability": "stability",
    "distortion": "distortion",
    "correlation": "correlation",
}


def measure(clip: str, folder: Path) -> dict[str, dict[str, float | None]]:
    """Score both programs on the start of a clip; neither, if an output cannot be matched with the input."""
    source = cut_clip(clip_file(clip), folder, FRAMES)
    outputs = {"vid.stab": write_vidstab(source, folder), "stabilize": write_ours(source, folder)}
    try:
        scores = {name: metrics.judge(output, source, "dvs") for name, output in outputs.items()}
    except metrics.MismatchError:
        return {}
    before = {INPUT: {metric: scores["stabilize"][metric].input for metric in METRICS}}
    return before | {name: {metric: one[metric].value for metric in METRICS} for name, one in scores.items()}


def means(results: Results) -> str:
    """Write the means over the clips that have every score, as papers do."""
    complete = {
        clip: methods
        for clip, methods in results.items()
        if methods and all(math.isfinite(value) for scores in methods.values() for value in scores.values())
    }
    rows = method_rows(complete, list(METRICS), fmean)
    caption = f"The table gives means over the first {FRAMES} frames of {len(complete)} real clips; higher is better."
    if left_out := [f"`{clip}`" for clip in results if clip not in complete]:
        caption += f" Left out because a score is undefined: {', '.join(left_out)}."
    return f"{caption}\n\n{table({'method': TEXT} | dict.fromkeys(METRICS.values(), 3), rows)}"


STUDY = Study(REAL_CLIPS, measure, {"dvs-definitions": means})
