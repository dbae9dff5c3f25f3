"""The camera's path and the correction of each frame, as CSV and JSON. See docs/reference/data-formats.md."""

import json
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from stabilize.files.lists import relative_name
from stabilize.handover.footage import Footage
from stabilize.handover.placement import CORNER_NAMES
from stabilize.reporting.displayed import EDGES, displayed_edge_crop, scene_motion

VERSION = 1  # of the JSON format
DIGITS = 6  # decimal places of exported numbers


def csv_table(footage: Footage) -> str:
    """Return CSV text with a header and one row per frame."""
    rows = _rows(footage)
    return "\n".join([",".join(rows[0]), *(",".join(map(str, row.values())) for row in rows)]) + "\n"


def json_table(footage: Footage, folder: Path) -> str:
    """Return JSON text with the video's properties and one object per frame. Its path is relative to `folder`."""
    properties = video_properties(footage) | {"video": relative_name(footage.info.path, folder)}
    return json.dumps({"version": VERSION, **properties, "frames": _rows(footage)}, indent=1) + "\n"


def video_properties(footage: Footage) -> dict[str, Any]:
    """Return the video's path, frame rate, pixel aspect ratio, and input and output sizes, as JSON values."""
    placement = footage.fit_placement()
    sizes = {"filmed_size": placement.input_size, "steady_size": placement.output_size}
    return {"video": str(footage.info.path), "fps": float(footage.rate), "pixel_aspect": placement.pixel_aspect} | sizes


def rounded_list(values: NDArray[Any]) -> Any:
    """Convert an array to nested lists, rounded to DIGITS decimal places."""
    return np.round(values, DIGITS).tolist()


def _rows(footage: Footage) -> list[dict[str, float]]:
    """Return one dictionary per frame, keyed by column name."""
    path = footage.solve()
    placement = footage.fit_placement()
    timeline = path.timeline
    index = np.arange(len(timeline))
    columns: dict[str, NDArray[Any]] = {
        "frame": 1 + footage.skipped_frames(timeline) + index,
        "time_s": footage.start_s(timeline) + timeline.time_s,
        "shot": np.searchsorted([shot.start for shot in path.shots], index, side="right"),
    }
    for which, name in enumerate(("camera", "steady")):
        # The camera moves opposite to the scene. Unlike negation, subtraction gives no negative zeros.
        x, y, roll = 0 - scene_motion(path, which).T
        columns |= {f"{name}_x_px": x, f"{name}_y_px": y, f"{name}_roll_deg": roll}
    columns |= {"shift_x_px": placement.shift_px[:, 0], "shift_y_px": placement.shift_px[:, 1]}
    columns |= {"rotation_deg": placement.rotation_deg, "scale": placement.scale}
    for name, (x, y) in zip(CORNER_NAMES, placement.corners_px.transpose(1, 2, 0), strict=True):
        columns |= {f"{name}_x_px": x, f"{name}_y_px": y}
    columns |= {f"crop_{edge}": crop for edge, crop in zip(EDGES, displayed_edge_crop(path).T, strict=True)}
    return [dict(zip(columns, row, strict=True)) for row in zip(*map(rounded_list, columns.values()), strict=True)]
