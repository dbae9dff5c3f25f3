"""The scores that compare output frames with their input frames: crop, borders, distortion and sharpness."""

import numpy as np

from stabilize.metrics.model import Better, Score
from stabilize.metrics.robust.geometry import EDGES
from stabilize.metrics.robust.overlap import Overlap
from stabilize.metrics.robust.series import finite_mean, reduce_finite

ALIGNED_MIN = 0.1  # fraction of the frames; fewer say nothing of the whole video
EDGE_HIT_MARGIN = -0.002  # share of the side; margins above it may be measurement error


def overlap_scores(overlap: Overlap) -> list[Score]:
    """Return the means and extremes over the frames that could be aligned."""
    margins = np.array(overlap.margins, float).reshape(-1, 4)
    finite = margins[np.isfinite(margins).all(axis=1)]
    hit = (finite < EDGE_HIT_MARGIN).any(axis=1)
    rows: list[tuple[str, Better, float | None, float]] = [
        ("visible", "higher", finite_mean(overlap.visible), 1.0),
        ("visible_min", "higher", reduce_finite(overlap.visible, np.min), 1.0),
        ("empty", "lower", finite_mean(overlap.empty), 0.0),
        ("empty_max", "lower", reduce_finite(overlap.empty, np.max), 0.0),
        ("black_max", "lower", reduce_finite(overlap.black, np.max), 0.0),
        ("edge_hits", "lower", finite_mean(hit.astype(float)), 0.0),
        ("distortion", "higher", finite_mean(overlap.distortion), 1.0),
        ("distortion_min", "higher", reduce_finite(overlap.distortion, np.min), 1.0),
        ("sharpness", "higher", finite_mean(overlap.sharpness), 1.0),
        *((f"crop_{edge}", "neither", finite_mean(margins[:, i]), 0.0) for i, edge in enumerate(EDGES)),
    ]
    counts, reason = (overlap.failures, len(overlap.visible)), "too few frames could be aligned with the input"
    if overlap.failures > (1 - ALIGNED_MIN) * len(overlap.visible):
        rows = [(name, better, None, input_value) for name, better, _, input_value in rows]
    return [
        Score(name, value, "share", better, input_value, *counts, reason if value is None else "")
        for name, better, value, input_value in rows
    ]
