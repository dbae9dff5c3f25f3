"""Measure what the mesh and `--quality high` gain on real clips, at points that they were not fitted to."""

from pathlib import Path

import numpy as np

import stabilize

from ..peers import REAL_CLIPS
from ..study import TEXT, Results, Study, table
from .corpus.clips import cut_of, tracks_of, withheld_of
from .corpus.comparing import METRICS, mean_and_margin
from .corpus.scores import Scores, Warps, score, score_withheld
from .corpus.warps import warp_fields, with_value
from .corpus.withholding import Withholding
from .vidstab_warps import vidstab_warps

DEFAULT, NO_MESH, HIGH, SEES_ALL, PEER = "default", "no mesh", "high quality", "nothing withheld", "vid.stab"
COMPARISONS = ((DEFAULT, PEER), (DEFAULT, NO_MESH), (HIGH, DEFAULT), (SEES_ALL, DEFAULT))


def measure(clip: str, folder: Path) -> dict[str, Scores]:
    """Return the scores of each version of a clip's cut."""
    video, tracks, withheld = cut_of(clip), tracks_of(clip), withheld_of(clip)
    withholding = Withholding(video, withheld)
    motion, rigid = withholding.analyse(), with_value(stabilize.Parameters(), "motion.mesh.ridge", 1e9)
    paths = {
        DEFAULT: withholding.solve(motion),
        NO_MESH: withholding.solve(withholding.analyse(parameters=rigid)),
        HIGH: withholding.solve(motion, stabilize.with_options(quality="high")),
        SEES_ALL: stabilize.solve(stabilize.analyse(video)),
    }
    warps = {name: Warps.from_fields(*warp_fields(path)) for name, path in paths.items()}
    warps[PEER] = vidstab_warps(video, len(motion.timeline), folder)
    return {name: score(tracks, one) | score_withheld(withheld, one) for name, one in warps.items()}


def _losses(results: Results, version: str, reference: str, metric: str) -> list[float]:
    losses = (METRICS[metric].loss(clip[reference][metric], clip[version][metric]) for clip in results.values())
    return [loss for loss in losses if np.isfinite(loss)]


def ratios_table(results: Results) -> str:
    """Tabulate the geometric means of the ratios between two versions."""
    rows: list[list[str | float]] = []
    for versions in COMPARISONS:
        ordinary, withheld, jerk = (
            _losses(results, *versions, metric) for metric in ("acceleration", "withheld_acceleration", "withheld_jerk")
        )
        mean, margin = mean_and_margin(withheld)
        interval = f"{np.exp(mean - margin):.2f} to {np.exp(mean + margin):.2f}"
        better = f"{sum(loss < 0 for loss in withheld)} of {len(withheld)}"
        rows.append([*versions, np.exp(mean), interval, better, np.exp(np.mean(jerk)), np.exp(np.mean(ordinary))])
    columns = {"version": TEXT, "relative to": TEXT, "acceleration": 2, "95 % interval": TEXT, "clips better": TEXT}
    return table(columns | {"worst jerk": 2, "acceleration of ordinary tracks": 2}, rows)


STUDY = Study(REAL_CLIPS, measure, {"local-warps": ratios_table})
