"""What the page draws of a solved path: figures of each frame, and fields for its own renderer."""

from typing import Any

import numpy as np

from stabilize.core import Float, Float32, FrameGeometry, StablePath
from stabilize.core.stable_path import borrows
from stabilize.geometry.smoothing import true_runs
from stabilize.notes.gain import STEADY_SHAKE_PERCENT, Change, reduction_text
from stabilize.path.measure import SolvedPath, cropping_ratio, shake_along, steadied_parts
from stabilize.path.whole_frame import active_area_field
from stabilize.reporting.displayed import displayed_edge_crop, scene_motion
from stabilize.reporting.evidence import Evidence
from stabilize.reporting.headline import RESOLVED_PERCENT
from stabilize.reporting.summary import smoothing_text, summary_message
from stabilize.settings import RenderConfig
from stabilize.tuning.advice import advice_text
from stabilize.tuning.clip import Solved

FIELDS_MAX = 128  # that are asked for at once
DIGITS = 4  # after the point


def facts(solved: Solved, render: RenderConfig) -> dict[str, Any]:
    """Return the timeline's data. `pts` covers the clip; curves and frame numbers count from the start of the path."""
    solution = solved.solution.as_rendered(render)
    path = solution.path
    shake = shake_along(path)
    across, down, roll = np.array([scene_motion(path, which) for which in (0, 1)]).transpose(2, 0, 1)
    curves = {"across": across, "down": down, "roll": roll, "edges": 100 * displayed_edge_crop(path).T}
    curves |= {"shake": 100 / 2 * np.array(shake), "zoom": 1 / path.width_share[None]}
    chosen_s = solution.evidence.smoothness_range_s
    return outline(path, solved.first) | {
        "pts": solved.clip_timeline.pts.tolist(),
        "cuts": [shot.start for shot in path.shots[1:]],
        "unsteadied": [[part.start, part.stop] for part in true_runs(_as_filmed(path, shake[0]))],
        "unmeasured": [[part.start, part.stop + 1] for part in true_runs(solved.is_unmeasured)],
        "logFraction": solved.log_fraction,
        "curves": {name: lines.round(DIGITS).tolist() for name, lines in curves.items()},
        "verdict": advice_text(summary_message(solution.evidence)) + _subject_text(solution.evidence),
        "smoothing": chosen_s and smoothing_text(chosen_s),
        "notes": list(map(advice_text, solution.evidence.notes)),
    }


def _subject_text(evidence: Evidence) -> str:
    """Return the subject's result to append to the summary, because the page has no table that would show it."""
    if evidence.subject_before is None or evidence.subject_after is None:
        return ""
    change = Change(evidence.subject_before.shift_percent, evidence.subject_after.shift_percent)
    return f"; subject's shake {reduction_text(change, RESOLVED_PERCENT)}"


def outline(path: SolvedPath, first: int) -> dict[str, Any]:
    """What the page needs to draw the fields of a path that begins at a frame of the clip."""
    width, height = path.geometry.width + 2 * path.margin[0], path.geometry.height + 2 * path.margin[1]
    return {
        "first": first,
        "frames": len(path.timeline),
        "nodes": active_area_field(path, 0, 0.0).source_px.shape[:2],
        "output": {"width": width, "height": height, "border": path.border, "borrows": borrows(path)},
        "kept": cropping_ratio(path),
    }


def fields(path: StablePath, first: int, count: int) -> bytes:
    """Where the nodes of the output are in the frames from `first` on: (frames, rows, cols, 2) float32, as shares of
    the width and the height of the stored picture, from edge to edge.
    """
    time_s = path.timeline.time_s
    frames = range(first, min(first + min(count, FIELDS_MAX), len(time_s)))
    found = [
        frame_fractions(active_area_field(path, frame, float(time_s[frame])).source_px, path.geometry)
        for frame in frames
    ]
    return np.array(found, np.float32).tobytes()


def frame_fractions(points_px: Float | Float32, geometry: FrameGeometry) -> Float:
    """Convert pixels (..., 2) of the active area to fractions of the whole stored frame, from edge to edge."""
    whole, offset_px = geometry.whole, np.array(geometry.bars.sides[:2], np.float32)
    return np.asarray((points_px + offset_px + 0.5) / np.array([whole.width, whole.height]), np.float64)


def _as_filmed(path: SolvedPath, shake: Float) -> np.ndarray:
    """Frames (n,) of a shaking camera that are shown as they were filmed, and whip pans."""
    before, after = path.poses()
    same = np.abs(before - after).max(axis=1) < 1e-6
    swept = np.ones(len(same), bool)
    for part in steadied_parts(path):
        swept[part] = False
    return np.asarray(swept | (same & (50 * shake > STEADY_SHAKE_PERCENT)))
