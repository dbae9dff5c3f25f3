"""List the metadata and properties of the input that the output loses. `containers` does the same for tracks."""

from __future__ import annotations

from collections.abc import Iterator
from fractions import Fraction
from typing import NamedTuple

from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.containers import Container
from stabilize.video.encode.notes import NOTE
from stabilize.video.encode.streams import embedded_date, gps_position, output_time_base
from stabilize.video.metadata.colour import UNSPECIFIED
from stabilize.video.metadata.stereo import can_store_layout
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo, VideoInfo

ROUNDING_MAX = Fraction(1, 10)  # of the interval between frames: nobody sees less
_RANGES_SHOWN = 5
_DEFAULT_SITING = "left"  # assumed by players if unspecified
_DOLBY_BASES = {"1": "HDR10", "2": "SDR", "4": "HLG", "6": "HDR10"}  # by the compatibility of a profile


class Retention(NamedTuple):
    """Whether the output keeps one property of the input."""

    what: str
    """Name of the property."""
    is_kept: bool
    """Whether the output keeps it."""
    loss: str
    """The message if it is lost."""
    note: str = ""
    """A short form of `loss`, if the loss is expected and no setting avoids it; "": it deserves a warning."""


def losses(info: MediaInfo, container: Container, encoding: Encoding) -> list[str]:
    """Return one sentence for each loss."""
    return [fate.loss for fate in check_retention(info, container, encoding) if not fate.is_kept]


def check_retention(info: MediaInfo, container: Container, encoding: Encoding) -> Iterator[Retention]:
    """Yield an entry for each property that the input has."""
    video, encoder, muxer = info.video, encoding.encoder, container.muxer
    tags = encoder.tags | container.tags
    if info.chapters:
        yield Retention("chapters", container.chapters, f"chapters are left out: {muxer} does not support them")
    if video.rotation:
        loss = f"the rotation tag ({video.rotation} degrees) is left out: {muxer} does not support it"
        yield Retention("rotation", container.rotation, loss)
    if video.layout.has_alpha:
        loss = f"transparency is left out: {encoder.codec} in {muxer} does not support it ({encoding.pix_fmt})"
        yield Retention("transparency", LAYOUTS[encoding.pix_fmt].has_alpha, loss)
    if video.hdr:
        yield Retention("HDR10", "hdr" in tags, f"HDR10 metadata is left out: {encoder.name} does not support it")
    if video.interlacing and video.interlacing.note:
        text = video.interlacing.note.removeprefix(NOTE)
        yield Retention("fields", False, text, text if video.interlacing.note.startswith(NOTE) else "")
    if video.closed_captions:
        yield Retention("closed captions", False, "closed captions embedded in the video stream are left out")
    yield from _side_data(video, container, encoding)
    yield from _recording_tags(info, container, encoding)
    yield from _colours(video, container, encoding)
    if _rounding(video, container) > ROUNDING_MAX:
        yield Retention("frame times", False, f"{muxer} cannot store the timestamps exactly: they are rounded")


def _side_data(video: VideoInfo, container: Container, encoding: Encoding) -> Iterator[Retention]:
    """Check the side data. What no longer describes the warped and cropped frames is left out."""
    marks = video.marks
    if marks.dolby_vision:
        base = _DOLBY_BASES.get(marks.dolby_vision.partition(".")[2])
        left = f"the video is kept as {base}" if base else "its colours will look wrong without it"
        loss = f"Dolby Vision (profile {marks.dolby_vision}) is left out: {left}"
        yield Retention("Dolby Vision", False, loss, f"Dolby Vision is written as {base}" if base else "")
    if marks.dynamic_hdr:
        loss = f"{marks.dynamic_hdr} is left out: it describes the original frames"
        yield Retention("HDR10+", False, loss, f"{marks.dynamic_hdr} metadata is left out")
    if marks.projection:
        loss = f"the 360-degree metadata ({marks.projection}) is left out: the frames were stabilised as flat"
        yield Retention("360 degrees", False, loss)
    if video.stereo:
        loss = f"the 3-D metadata ({video.stereo.name}) is left out: {container.muxer} cannot hold it, .mkv can"
        yield Retention("3-D", can_store_layout(container, encoding, video.stereo), loss)
    elif marks.multiview:
        loss = "the second view of this spatial video (MV-HEVC) is left out: the output is 2-D, so keep the original"
        yield Retention("second view", False, loss)
    elif marks.stereo:
        loss = f"the 3-D metadata ({marks.stereo}) is left out: both views were stabilised as one image"
        yield Retention("3-D", False, loss)
    if marks.ambient_light:
        loss = f"the ambient viewing environment of HDR is left out: {container.muxer} does not store it"
        yield Retention("ambient light", container.is_quicktime, loss)


def _recording_tags(info: MediaInfo, container: Container, encoding: Encoding) -> Iterator[Retention]:
    tags = {key.lower() for key in info.metadata}
    found = {
        "date": "creation_time" in tags or (info.container == "avi" and "date" in tags),
        "position": gps_position(info.metadata) is not None,
        "timecode": "timecode" in tags or any(track.tag == "tmcd" for track in info.tracks),
    }
    lacks = container.lacks - {"date"} if embedded_date(info, container, encoding) else container.lacks
    for what in (name for name, is_there in found.items() if is_there):
        loss = f"the {what} of the recording is left out: {container.muxer} cannot store it"
        yield Retention(what, what not in lacks, loss)
    if info.slow_motion_s:
        ranges = ", ".join(f"{start:.2f} to {end:.2f} s" for start, end in info.slow_motion_s[:_RANGES_SHOWN])
        ranges += ", ..." * (len(info.slow_motion_s) > _RANGES_SHOWN)
        loss = f"Samsung's slow-motion markers ({ranges}) are left out: use --speed to slow these ranges down"
        yield Retention("slow-motion markers", False, loss)


def _colours(video: VideoInfo, container: Container, encoding: Encoding) -> Iterator[Retention]:
    colour, encoder, aspect = video.colour, encoding.encoder, video.sample_aspect_ratio
    tags = encoder.tags | container.tags
    reason = f"{encoder.name} in {container.muxer} does not support it"
    if aspect != 1:
        loss = f"the pixel aspect ratio {aspect} is left out, the video will look distorted: {reason}"
        yield Retention("pixel aspect", "aspect" in tags, loss)
    if {colour.primaries, colour.transfer} != {UNSPECIFIED}:
        names = f"primaries {colour.primaries_name}, transfer {colour.transfer_name}"
        yield Retention("colours", "colour" in tags, f"the colour tags ({names}) are left out: {reason}")
    if colour.matrix != UNSPECIFIED:
        loss = f"the colour matrix ({colour.matrix_name}) is left out: {reason}"
        yield Retention("colour matrix", "matrix" in tags, loss)
    if any(plane.height_shift for plane in LAYOUTS[encoding.pix_fmt].planes):
        stored = encoder.sitings | container.sitings | {_DEFAULT_SITING, "unspecified"}
        loss = f"the chroma siting ({colour.chroma_location}) is left out: {reason}"
        yield Retention("chroma siting", colour.chroma_location in stored, loss)


def _rounding(video: VideoInfo, container: Container) -> Fraction:
    """Return the largest rounding error of an output timestamp, as a fraction of the frame interval."""
    step = video.time_base if video.variable_rate else 1 / video.average_rate
    tick = output_time_base(video, container)
    places = (step / tick).denominator  # times lie at so many places between two ticks
    return Fraction(places // 2, places) * tick * video.average_rate
