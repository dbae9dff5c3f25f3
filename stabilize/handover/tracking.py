"""Export keyframes as Nuke nodes, and as scripts for After Effects and Blender."""

import json
from importlib.resources import files
from string import Template

import numpy as np

from stabilize.handover.footage import Footage
from stabilize.handover.placement import CORNER_NAMES, CORNERS
from stabilize.handover.tables import rounded_list, video_properties

NUKE_CORNERS = ("lower_left", "lower_right", "upper_right", "upper_left")


def nuke_nodes(footage: Footage) -> str:
    """Return a Nuke script with a CornerPin2D node and a Crop to the output size. Nuke's y axis points up."""
    placement, first = footage.fit_placement(), 1 + footage.skipped_frames(footage.solve().timeline)
    width, height = placement.output_size
    knobs = []
    for number, corner in enumerate(map(CORNER_NAMES.index, NUKE_CORNERS), start=1):
        x, y = placement.corners_px[:, corner].T
        curves = (f"{{curve x{first} {' '.join(f'{value:.4f}' for value in axis)}}}" for axis in (x, height - y))
        from_x, from_y = CORNERS[corner] * placement.input_size
        knobs.append(f" to{number} {{{' '.join(curves)}}}")
        knobs.append(f" from{number} {{{from_x:g} {placement.input_size[1] - from_y:g}}}")
    return _fill_template("nuke.nk", knobs="\n".join(knobs), width=width, height=height)


def after_effects_script(footage: Footage) -> str:
    """Return an After Effects script that creates a composition of the video with a Corner Pin effect."""
    timeline = footage.solve().timeline
    times = footage.start_s(timeline) + timeline.time_s
    corners = footage.fit_placement().corners_px.transpose(1, 0, 2)
    data = video_properties(footage) | {"times": rounded_list(times), "corners": rounded_list(corners)}
    return _fill_template("after_effects.jsx", data=json.dumps(data))


def blender_script(footage: Footage) -> str:
    """Return a Blender script that creates a scene with the stabilised video in its sequencer.

    The script also adds a movie clip with a track on each corner of the crop, for a corner pin in the compositor.
    Blender's y axis points up.
    """
    placement = footage.fit_placement("transform")
    x, y = placement.shift_px.T
    keyframes = {"offset_x": x, "offset_y": -y, "rotation": -np.radians(placement.rotation_deg)}
    keyframes |= {"scale_x": placement.scale, "scale_y": placement.scale}
    tracks = (0, 1) + footage.fit_placement().crop_px.transpose(1, 0, 2) / placement.input_size * (1, -1)
    data = video_properties(footage) | {
        "first": 1 + footage.skipped_frames(footage.solve().timeline),
        "frames": len(x),
        "transform": {name: rounded_list(values) for name, values in keyframes.items()},
        "tracks": dict(zip(CORNER_NAMES, rounded_list(tracks), strict=True)),
    }
    return _fill_template("blender.txt", data=ascii(data))


def _fill_template(name: str, **values: object) -> str:
    """Return a template from the `scripts` folder with its $placeholders replaced."""
    return Template(files("stabilize.handover").joinpath("scripts", name).read_text("ascii")).substitute(values)
