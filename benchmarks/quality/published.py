"""Score the videos that the authors of DVS published, of their method and of Yu and Ramamoorthi's, beside ours."""

import math
from dataclasses import replace
from pathlib import Path

from ..peers import HARD_CLIPS
from ..study import TEXT, Results, Study, table
from .versions import Score, score_versions, write_ours, write_vidstab

ONLINE = "stabilize, `online`"
YU = "Yu and Ramamoorthi 2020"
PUBLISHED = {"DVS": "dvs", YU: "yu2020"}
YU_NOTE = (
    f"The videos of {YU} do not align with the input, so their cropping ratio and distortion are left out. `night` is\n"
    "shrunk inside a black border, which also shrinks its shake, and `roadside` shows the scene at a later time."
)
METRICS = ("shake", "roll", "acceleration", "cropping_ratio", "distortion")


def measure(clip: str, folder: Path) -> dict[str, Score]:
    """Score all methods on one of their test clips."""
    source = HARD_CLIPS / f"{clip}.mp4"
    outputs = {title: HARD_CLIPS / "peers" / f"{clip}_{suffix}.mp4" for title, suffix in PUBLISHED.items()}
    outputs["vid.stab"] = write_vidstab(source, folder)
    outputs["stabilize"] = write_ours(source, folder)
    outputs[ONLINE] = write_ours(source, folder, "--solver", "online", "--look-ahead", "10")
    scores = score_versions(source, outputs)
    return scores | {YU: replace(scores[YU], cropping_ratio=math.nan, distortion=math.nan)}


def all_methods(results: Results) -> str:
    """Write a row for each clip and method."""
    columns = {"shake (px)": 2, "roll (degrees)": 2, "acceleration (px)": 2, "cropping ratio": 2, "distortion": 3}
    rows = (
        [f"`{clip}`", method, *(score[metric] for metric in METRICS)]
        for clip, methods in results.items()
        for method, score in methods.items()
    )
    return table({"clip": TEXT, "method": TEXT, **columns}, rows) + f"\n\n{YU_NOTE}"


STUDY = Study(("night", "roadside"), measure, {"published": all_methods})
