"""The colour tags and the HDR metadata of filtered video: what the user states, and what still holds of the input's."""

import re
from dataclasses import replace

from stabilize.errors import UsageError
from stabilize.notes import filters as notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.settings import RenderConfig
from stabilize.video.metadata.colour import (
    FULL_RANGE,
    LIMITED_RANGE,
    MATRIX_CODES,
    PRIMARIES_CODES,
    TRANSFER_CODES,
    UNSPECIFIED,
    Colour,
)
from stabilize.video.metadata.side_data import Hdr
from stabilize.video.probe import VideoInfo

# A value of `render.color` -> FFmpeg's names of its primaries, transfer function and matrix.
COLOUR_SPACES = {
    "bt709": ("bt709", "bt709", "bt709"),
    "srgb": ("bt709", "iec61966-2-1", "bt709"),
    "bt2020": ("bt2020", "bt2020-10", "bt2020nc"),
    "hlg": ("bt2020", "arib-std-b67", "bt2020nc"),
    "pq": ("bt2020", "smpte2084", "bt2020nc"),
}
HDR_TRANSFERS = ("smpte2084", "arib-std-b67")
# Most LUTs for such input convert it to another colour space, but some do not.
_CONVERTED_TRANSFERS = (*HDR_TRANSFERS, "linear", "log100", "log316", "vlog")
_CONVERTED_PRIMARIES = ("bt2020", "vgamut")
CHROMATICITY_MAX, LUMINANCE_MAX, LIGHT_LEVEL_MAX = 50_000, 100_000_000, 10_000  # in the units of `Hdr`


def stated_colour(colour: Colour, config: RenderConfig) -> Colour:
    """Return colour tags with those that the settings state in their place."""
    primaries, transfer, matrix = COLOUR_SPACES.get(config.color or "", ("", "", ""))
    return replace(
        colour,
        primaries=PRIMARIES_CODES.get(config.color_primaries or primaries, colour.primaries),
        transfer=TRANSFER_CODES.get(config.color_trc or transfer, colour.transfer),
        matrix=MATRIX_CODES.get(config.colorspace or matrix, colour.matrix),
        range={"tv": LIMITED_RANGE, "pc": FULL_RANGE, None: colour.range}[config.color_range],
    )


def is_lut_output_unknown(colour: Colour, config: RenderConfig) -> bool:
    """Return whether most LUTs would convert from this colour space, and the settings do not state the result."""
    lacks_transfer = colour.transfer_name in _CONVERTED_TRANSFERS and config.color_trc is None
    lacks_primaries = colour.primaries_name in _CONVERTED_PRIMARIES and config.color_primaries is None
    return config.color is None and (lacks_transfer or lacks_primaries)


def check_lut_output_is_known(colour: Colour, config: RenderConfig) -> None:
    """Raise UsageError if the input's tags would probably be wrong after a LUT, and the settings state no others."""
    if is_lut_output_unknown(colour, config):
        raise UsageError(
            Message(
                f"the video has {colour.primaries_name} primaries and {colour.transfer_name} transfer, and a LUT does "
                "not say which colour space it produces: add ",
                Option("--output-color", "bt709"),
                " if it converts to SDR, hlg or pq if it converts to those, or ",
                Option("--output-color", "input"),
                " if it keeps the colour space",
            )
        )


def with_output_colour(video: VideoInfo, colour: Colour, config: RenderConfig) -> tuple[VideoInfo, list[Note]]:
    """Return a video with the output's tags and the HDR metadata that fits them, and notes of what was left out."""
    hdr, marks, found = video.hdr or Hdr(), video.marks, []
    tags = (video.colour.primaries, colour.primaries), (video.colour.transfer, colour.transfer)
    if any(before not in (after, UNSPECIFIED) for before, after in tags):
        hdr, marks = Hdr(), replace(marks, dynamic_hdr="", dolby_vision="", ambient_light=None)
        if video.hdr or marks != video.marks:
            found.append(notes.hdr_metadata_outdated(colour.primaries_name, colour.transfer_name))
        if not (config.lut or config.vf):
            found.append(notes.colours_only_tagged(video.colour.primaries_name, video.colour.transfer_name))
    elif hdr.light_level and any(hdr.light_level) and (config.lut or config.vf) and not config.max_cll:
        found.append(notes.light_levels_outdated(hdr.light_level))
        hdr = replace(hdr, light_level=None)
    if (config.master_display or config.max_cll) and colour.transfer_name not in HDR_TRANSFERS:
        option = Option("--master-display" if config.master_display else "--max-cll")
        reason = f" describes HDR video, but the output's transfer is {colour.transfer_name}: remove it, or add "
        raise UsageError(Message(option, reason, Option("--output-color", "pq")))
    if config.master_display:
        hdr = replace(_parse_display(config.master_display), light_level=hdr.light_level)
    if config.max_cll:
        hdr = replace(hdr, light_level=_parse_light_levels(config.max_cll))
    return replace(video, colour=colour, hdr=None if hdr == Hdr() else hdr, marks=marks), found


def _parse_display(text: str) -> Hdr:
    green, blue, red, white, luminance = ((int(x), int(y)) for x, y in re.findall(r"(\d+),(\d+)", text))
    if max(*green, *blue, *red, *white) > CHROMATICITY_MAX or not luminance[1] < luminance[0] <= LUMINANCE_MAX:
        limits = f" needs chromaticities up to {CHROMATICITY_MAX}, and L(MAX,MIN) with MIN < MAX <= {LUMINANCE_MAX}"
        raise UsageError(Message(Option("--master-display"), limits))
    return Hdr((red, green, blue, white), luminance)


def _parse_light_levels(text: str) -> tuple[int, int]:
    brightest_pixel, brightest_frame = map(int, text.split(","))
    if max(brightest_pixel, brightest_frame) > LIGHT_LEVEL_MAX:
        raise UsageError(Message(Option("--max-cll", text), f": light levels are at most {LIGHT_LEVEL_MAX} cd/m2"))
    return brightest_pixel, brightest_frame
