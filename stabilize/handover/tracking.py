"""Key frames for Nuke, After Effects and Blender: a node to paste, and scripts that these programs run."""

from __future__ import annotations

import json
from importlib.resources import files
from string import Template

import numpy as np

from stabilize.handover.footage import Footage
from stabilize.handover.placement import CORNER_NAMES, CORNERS
from stabilize.handover.tables import listed, video_facts

NUKE_CORNERS = ("lower_left", "lower_right", "upper_right", "upper_left")


def nuke_nodes(footage: Footage) -> str:
    """A CornerPin2D, and a Crop to the steady picture. Nuke's y points up."""
    placement, first = footage.placement, 1 + footage.skipped_frames(footage.path.timeline)
    width, height = placement.steady_size
    knobs = []
    for number, corner in enumerate(map(CORNER_NAMES.index, NUKE_CORNERS), start=1):
        x, y = placement.corners_px[:, corner].T
        curves = (f"{{curve x{first} {' '.join(f'{value:.4f}' for value in axis)}}}" for axis in (x, height - y))
        from_x, from_y = CORNERS[corner] * placement.filmed_size
        knobs.append(f" to{number} {{{' '.join(curves)}}}")
        knobs.append(f" from{number} {{{from_x:g} {placement.filmed_size[1] - from_y:g}}}")
    return _script("nuke.nk", knobs="\n".join(knobs), width=width, height=height)


def after_effects_script(footage: Footage) -> str:
    """It makes a composition of the video with a Corner Pin."""
    timeline = footage.path.timeline
    times, corners = footage.start_s(timeline) + timeline.time_s, footage.placement.corners_px.transpose(1, 0, 2)
    data = video_facts(footage) | {"times": listed(times), "corners": listed(corners)}
    return _script("after_effects.jsx", data=json.dumps(data))


def blender_script(footage: Footage) -> str:
    """It makes a scene whose sequencer shows the steady video, and a movie clip with four tracks. y points up."""
    placement = footage.placement
    x, y = placement.shift_px.T
    keys = {"offset_x": x, "offset_y": -y, "rotation": -np.radians(placement.rotation_deg)}
    keys |= {"scale_x": placement.scale, "scale_y": placement.scale}
    tracks = (0, 1) + placement.crop_px.transpose(1, 0, 2) / placement.filmed_size * (1, -1)
    data = video_facts(footage) | {
        "first": 1 + footage.skipped_frames(footage.path.timeline),
        "frames": len(x),
        "transform": {name: listed(values) for name, values in keys.items()},
        "tracks": dict(zip(CORNER_NAMES, listed(tracks), strict=True)),
    }
    return _script("blender.txt", data=ascii(data))


def _script(name: str, **values: object) -> str:
    return Template(files("stabilize.handover").joinpath("scripts", name).read_text("ascii")).substitute(values)
