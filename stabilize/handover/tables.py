"""The camera's path and the correction of each frame, as CSV and JSON. docs/editors.md describes the columns."""

from __future__ import annotations

import json
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.handover.footage import Footage
from stabilize.handover.placement import CORNER_NAMES
from stabilize.reporting.path_plot import scene_motion

VERSION = 1
DIGITS = 6  # after the point


def csv_table(footage: Footage) -> str:
    """A row for each frame, below the names of the columns."""
    rows = _rows(footage)
    return "\n".join([",".join(rows[0]), *(",".join(map(str, row.values())) for row in rows)]) + "\n"


def json_table(footage: Footage) -> str:
    """The same rows, and what they are of."""
    return json.dumps({"version": VERSION, **video_facts(footage), "frames": _rows(footage)}, indent=1) + "\n"


def video_facts(footage: Footage) -> dict[str, Any]:
    """What another program needs to know of the video, as JSON values."""
    placement = footage.placement
    sizes = {"filmed_size": placement.filmed_size, "steady_size": placement.steady_size}
    return {"video": str(footage.info.path), "fps": float(footage.rate), "pixel_aspect": placement.pixel_aspect} | sizes


def listed(values: NDArray[Any]) -> Any:
    """An array as lists, with as many digits as matter."""
    return np.round(values, DIGITS).tolist()


def _rows(footage: Footage) -> list[dict[str, float]]:
    path, placement, timeline = footage.path, footage.placement, footage.path.timeline
    index = np.arange(len(timeline))
    columns: dict[str, NDArray[Any]] = {
        "frame": 1 + footage.skipped_frames(timeline) + index,
        "time_s": footage.start_s(timeline) + timeline.time_s,
        "shot": np.searchsorted([shot.start for shot in path.shots], index, side="right"),
    }
    for which, name in enumerate(("camera", "steady")):
        x, y, roll = 0 - scene_motion(path, which).T
        columns |= {f"{name}_x_px": x, f"{name}_y_px": y, f"{name}_roll_deg": roll}
    columns |= {"shift_x_px": placement.shift_px[:, 0], "shift_y_px": placement.shift_px[:, 1]}
    columns |= {"rotation_deg": placement.rotation_deg, "scale": placement.scale}
    for name, (x, y) in zip(CORNER_NAMES, placement.corners_px.transpose(1, 2, 0), strict=True):
        columns |= {f"{name}_x_px": x, f"{name}_y_px": y}
    return [dict(zip(columns, row, strict=True)) for row in zip(*map(listed, columns.values()), strict=True)]
