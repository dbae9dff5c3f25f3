"""MLT XML for Shotcut, Kdenlive and melt: the video as one clip, with a keyframed corner pin.

The corner pin is frei0r's `c0rners`, which both editors offer as a filter. FFmpeg's `perspective` cannot replace it:
MLT cannot animate its corners, its frame counter ignores trimming and seeking, and one filter per frame keeps 17 MB
for each frame of 1080p.

`c0rners` keeps the size of the frame, so MLT's `affine` filter fits the frame to an output of another size. If the warp
is a similarity, that filter alone holds it, with the properties of Shotcut's "Size, Position & Rotate". Unlike
`qtblend`, it renders without a display.

The time that MLT takes to parse keyframes grows with the square of their number, and for `affine` it parses them again
for every frame. They are therefore divided among consecutive filters. These are attached to one producer, so the clip
has no cuts and its audio is decoded without interruption.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from xml.etree import ElementTree
from xml.etree.ElementTree import Element, SubElement

import numpy as np

from stabilize.core import Int
from stabilize.errors import UsageError
from stabilize.handover.footage import Footage
from stabilize.handover.maps import Size
from stabilize.handover.placement import CORNERS, Placement, outermost_pixels, project

NOT_IN_XML = re.compile("[\x00-\x1f\ud800-\udfff\ufffe\uffff]")  # surrogates stand for bytes that are not UTF-8
COLOUR_SPACES = {1: 709, 5: 601, 6: 601}  # by AVColorSpace
SD_PIXELS_MAX = 750_000  # MLT assumes BT.601 for untagged video up to this size
STANDARD_RATES = (
    *map(Fraction, (24, 25, 30, 48, 50, 60, 100, 120, 240)),
    *(Fraction(1000 * rate, 1001) for rate in (24, 30, 60, 120, 240)),
)
RATE_TOLERANCE = 0.05  # largest relative difference at which a standard rate replaces the measured average
# Both filters blacken pixels on or just inside the frame's outline, so that is moved outwards. Measured in melt 7.12.
PIN_OVERLAP_PX, AFFINE_OVERLAP_PX, SHEAR_OVERLAP_PX = 0.05, 0.15, 0.3
AFFINE_KEYFRAMES = 300  # per filter; fewer would need more filters, and MLT checks the range of each for every frame
PIN_KEYFRAMES = 3000  # per filter, each of which keeps a map of 9 bytes per pixel
PIN_GAIN_MIN_PX = 0.005  # A corner pin that is no nearer to the warp than the transform, by this much, is left out.
PIN_CORNERS = [0, 1, 3, 2]  # `c0rners` goes clockwise
# By their numbers, the parameters are: enable stretch, interpolator, and transparent background. The sharper
# interpolators than this bicubic one darken the frame's outermost pixels.
PIN_FILTER = {"mlt_service": "frei0r.c0rners", "8": 1, "11": 0.35, "12": 0}
AFFINE_FILTER = {
    "mlt_service": "affine",
    "shotcut:filter": "affineSizePosition",
    "background": "color:#00000000",
    # Each filter keeps its background image until the project closes: 33 MB at 4K, unless it is made small and scaled.
    "producer.meta.media.width": 16,
    "producer.meta.media.height": 16,
    "transition.fill": 1,
    "transition.distort": 0,
    "transition.halign": "center",
    "transition.valign": "middle",
    "transition.threads": 0,
}


def check_video_name(video: Path) -> None:
    """Raise UsageError if XML cannot store the video's path."""
    if NOT_IN_XML.search(str(video)):
        raise UsageError(f"{video}: MLT XML cannot store a path with control characters or invalid UTF-8; rename it")


def mlt_document(footage: Footage) -> str:
    """Return the text of an .mlt file."""
    rate = project_rate(footage.rate)
    in_point, path_frames = _frame_mapping(footage, rate)
    root = Element("mlt", LC_NUMERIC="C", title=f"{footage.info.path.name} (stabilised)")
    SubElement(root, "profile", _profile(footage, rate))
    producer = SubElement(root, "producer", id="producer0")
    _add_properties(producer, {"resource": footage.info.path, "mlt_service": "avformat"})
    _add_placement(producer, in_point, footage.fit_placement(), path_frames)
    # melt ignores the in point of a bare producer. Shotcut recognises its playlist by this name. Do not hide the
    # filters in a tractor: Shotcut 22.12 loses a tractor's content when it saves the project.
    playlist = SubElement(root, "playlist", id="main_bin")
    SubElement(playlist, "entry", _frame_range(in_point, len(path_frames)), producer="producer0")
    ElementTree.indent(root)
    return f'<?xml version="1.0" encoding="utf-8"?>\n{ElementTree.tostring(root, "unicode")}\n'


def needs_corner_pin(placement: Placement) -> bool:
    """Return whether the warp is more than a similarity, so that the document needs frei0r."""
    return abs(placement.error_px["transform"] - placement.error_px["corner pin"]) > PIN_GAIN_MIN_PX


def project_rate(average: Fraction) -> Fraction:
    """Return the document's frame rate. Kdenlive refuses any but the project's, and phones average 30.0002 fps."""
    nearest = min(STANDARD_RATES, key=lambda rate: abs(rate - average))
    return nearest if average.denominator > 1 and abs(nearest / average - 1) < RATE_TOLERANCE else average


def _frame_mapping(footage: Footage, rate: Fraction) -> tuple[int, Int]:
    """Return the clip's in point, and for each of MLT's frames from there the index of the path's frame that it shows.

    MLT rounds all times to ticks of the file's average rate, and shows the first frame at or after the tick it needs.
    So it may repeat and drop frames, and the keyframes must do the same.
    """
    timeline, ticks_per_frame = footage.solve().timeline, float(footage.rate / rate)
    ticks = np.floor((footage.start_s(timeline) + timeline.time_s) * float(footage.rate) + 0.5)
    needed = np.floor(np.arange((ticks[-1] + 1) / ticks_per_frame + 1) * ticks_per_frame + 0.5)
    first = int(np.searchsorted(needed, ticks[0]))
    end = max(int(np.searchsorted(needed, ticks[-1], side="right")), first + 1)
    return first, np.searchsorted(ticks, needed[first:end]).clip(max=len(ticks) - 1)


def _profile_size(placement: Placement) -> tuple[int, int]:
    """Return the output size in square pixels, as editors' projects have them."""
    width, height = placement.output_size
    return 2 * round(width * placement.pixel_aspect / 2), height  # MLT needs an even width


def _profile(footage: Footage, rate: Fraction) -> dict[str, str]:
    """Return the attributes of the document's profile: size, aspect ratios, frame rate and colour space."""
    video, (width, height) = footage.info.video, _profile_size(footage.fit_placement())
    untagged = 601 if video.width * video.height <= SD_PIXELS_MAX else 709
    values: dict[str, object] = {"description": "stabilize", "width": width, "height": height, "progressive": 1}
    ratios = {"sample_aspect": Fraction(1), "display_aspect": Fraction(width, height), "frame_rate": rate}
    for name, ratio in ratios.items():
        values |= {f"{name}_num": ratio.numerator, f"{name}_den": ratio.denominator}
    values["colorspace"] = COLOUR_SPACES.get(video.colour.matrix, untagged)
    return {name: str(value) for name, value in values.items()}


def _add_placement(producer: Element, in_point: int, placement: Placement, path_frames: Int) -> None:
    """Attach the filters that warp each frame from `in_point` on."""
    if not needs_corner_pin(placement):
        _add_filters(producer, in_point, AFFINE_FILTER, _affine_values(placement, path_frames), AFFINE_KEYFRAMES)
        return
    # The corner pin works on the larger of the input and the output, with the other one in its middle.
    is_expanded = bool(np.greater(placement.output_size, placement.input_size).any())
    centred = replace(placement, transform=np.array([[1, 0j]]))
    centring = {name: values[0] for name, values in _affine_values(centred, np.zeros(1, np.int64)).items()}
    if is_expanded:
        _add_filter(producer, AFFINE_FILTER | centring, in_point, len(path_frames))
    pin_values = _pin_values(placement, path_frames, placement.output_size if is_expanded else placement.input_size)
    _add_filters(producer, in_point, PIN_FILTER, pin_values, PIN_KEYFRAMES)
    if placement.output_size != placement.input_size and not is_expanded:
        _add_filter(producer, AFFINE_FILTER | centring, in_point, len(path_frames))


def _pin_values(placement: Placement, path_frames: Int, canvas: Size) -> dict[str, list[str]]:
    """Return the per-frame parameters of `c0rners`, by their numbers, for an image of the size `canvas`.

    It maps the centres of the corner pixels, and interpolates bilinearly between them. Its stretch is a projective map
    along each axis, which makes that a homography up to the product of the two perspective coefficients.
    """
    H_output_input = placement.H_output_input[path_frames]
    # MLT scales the frame to the profile's square pixels first, unless the `affine` filter follows.
    image_size = _profile_size(placement) if canvas == placement.output_size else canvas
    in_input = 0.5 + (outermost_pixels(image_size) - 0.5) * canvas / placement.input_size
    in_canvas = 0.5 + (project(H_output_input, in_input) - 0.5) * placement.output_size / canvas
    corners_px = in_canvas * image_size - 0.5 + (2 * CORNERS - 1) * PIN_OVERLAP_PX
    corners = (corners_px / image_size + 1) / 3  # The parameters span three times the frame.

    depth = H_output_input[:, 2, :2] @ in_input.T + H_output_input[:, 2, 2:]
    upper_left, upper_right, lower_left, lower_right = np.log(np.abs(depth)).T
    log_ratio_x = (upper_left + lower_left - upper_right - lower_right) / 2
    log_ratio_y = (upper_left + upper_right - lower_left - lower_right) / 2
    columns = dict(enumerate(corners[:, PIN_CORNERS].reshape(-1, 8).T))
    for number, log_ratio in ((9, log_ratio_x), (10, log_ratio_y)):
        columns[number] = 0.5 + np.sign(log_ratio) * np.expm1(np.abs(log_ratio)) / 8
    return {str(number): [f"{value:.7f}" for value in values] for number, values in columns.items()}


def _affine_values(placement: Placement, path_frames: Int) -> dict[str, list[str]]:
    """Return per-frame property values: the rectangle that the frame is scaled to, and its rotation."""
    aspect, output_size = placement.pixel_aspect, _profile_size(placement)
    scale, angle_rad = placement.scale[path_frames], np.radians(placement.rotation_deg[path_frames])
    overlap_px = AFFINE_OVERLAP_PX if aspect == 1 else SHEAR_OVERLAP_PX
    scale = scale * (1 + 2 * overlap_px / min(placement.input_size))
    angles_rad = {"fix_rotate_x": angle_rad}
    if aspect != 1:  # MLT rotates the stored pixels as if they were square; two shears and a scale are exact
        slope, scale = np.tan(angle_rad), scale / np.cos(angle_rad)
        angles_rad = {"fix_shear_x": np.arctan(-slope * aspect), "fix_shear_y": np.arctan(slope / aspect)}
    rect_size = scale[:, None] * placement.input_size * (aspect, 1)
    rect_corner = (output_size - rect_size) / 2 + placement.shift_px[path_frames] * (aspect, 1)
    rect_corner += (rect_size / placement.input_size - 1) / 2  # MLT scales pixel indices, not pixel centres.
    # Percentages stay valid in a project of another resolution. The fifth is the opacity.
    percentages = 100 * np.hstack([rect_corner / output_size, rect_size / output_size])
    animations = {"rect": ["".join(f"{value:.4f}% " for value in row) + "100%" for row in percentages]}
    animations |= {name: [f"{value:.5f}" for value in np.degrees(values)] for name, values in angles_rad.items()}
    return {f"transition.{name}": values for name, values in animations.items()}


def _add_filters(
    producer: Element, in_point: int, constants: Mapping[str, object], animations: Mapping[str, list[str]], length: int
) -> None:
    """Attach consecutive filters of `length` frames that together have one keyframe per frame from `in_point` on."""
    frame_count = max(map(len, animations.values()))
    for start in range(0, frame_count, length):
        stop = min(start + length, frame_count)
        keyframes = {name: _keyframes(values[start:stop]) for name, values in animations.items()}
        _add_filter(producer, {**constants, **keyframes}, in_point + start, stop - start)


def _add_filter(producer: Element, properties: Mapping[str, object], first: int, count: int) -> None:
    name = f"filter{len(producer.findall('filter'))}"
    _add_properties(SubElement(producer, "filter", _frame_range(first, count), id=name), properties)


def _frame_range(first: int, count: int) -> dict[str, str]:
    """Return the `in` and `out` attributes of a range of frames. Both ends are inclusive."""
    return {"in": str(first), "out": str(first + count - 1)}


def _keyframes(values: Iterable[str]) -> str:
    """Return an MLT animation string. Its frame numbers count from the filter's in point."""
    return ";".join(f"{frame}={value}" for frame, value in enumerate(values))


def _add_properties(element: Element, values: Mapping[str, object]) -> None:
    for name, value in values.items():
        SubElement(element, "property", name=name).text = str(value)
