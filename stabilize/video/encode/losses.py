"""What of the input, other than tracks, is lost in the output; reported before any work is done."""

from __future__ import annotations

from collections.abc import Iterator
from fractions import Fraction
from typing import NamedTuple

from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.containers import Container
from stabilize.video.encode.streams import embedded_date, output_time_base, position_of
from stabilize.video.metadata.colour import UNSPECIFIED
from stabilize.video.metadata.stereo import holds_mark
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo, VideoInfo

ROUNDED_SHARE_MAX = Fraction(1, 10)  # of the interval between frames: nobody sees less
_RANGES_SHOWN = 5
_DEFAULT_SITING = "left"  # assumed by players if unspecified
_DOLBY_BASES = {"1": "HDR10", "2": "SDR", "4": "HLG", "6": "HDR10"}  # by the compatibility of a profile


class Fate(NamedTuple):
    """What becomes of something that the input has."""

    what: str
    """Its name in the table of the documents."""
    is_kept: bool
    """Whether the output has it, too."""
    loss: str
    """A sentence for when it has not."""
    note: str = ""
    """A short form of `loss`, if the loss is expected and no setting avoids it; "": it deserves a warning."""


def losses(info: MediaInfo, container: Container, encoding: Encoding) -> list[str]:
    """Return one sentence for each loss."""
    return [fate.loss for fate in fates(info, container, encoding) if not fate.is_kept]


def fates(info: MediaInfo, container: Container, encoding: Encoding) -> Iterator[Fate]:
    """Say of everything that the input has whether an output keeps it."""
    video, encoder, muxer = info.video, encoding.encoder, container.muxer
    tags = encoder.tags | container.tags
    if info.chapters:
        yield Fate("chapters", container.chapters, f"chapters are left out: {muxer} does not support them")
    if video.rotation:
        loss = f"the rotation tag ({video.rotation} degrees) is left out: {muxer} does not support it"
        yield Fate("rotation", container.rotation, loss)
    if video.layout.has_alpha:
        loss = f"transparency is left out: {encoder.codec} in {muxer} does not support it ({encoding.pix_fmt})"
        yield Fate("transparency", LAYOUTS[encoding.pix_fmt].has_alpha, loss)
    if video.hdr:
        yield Fate("HDR10", "hdr" in tags, f"HDR10 metadata is left out: {encoder.codec} does not support it")
    if video.interlacing and video.interlacing.note:
        yield Fate("fields", False, video.interlacing.note)
    if video.closed_captions:
        yield Fate("closed captions", False, "closed captions inside the video are left out")
    yield from _marks(video, container, encoding)
    yield from _recorded(info, container, encoding)
    yield from _colours(video, container, encoding)
    if _rounding(video, container) > ROUNDED_SHARE_MAX:
        yield Fate("frame times", False, f"{muxer} cannot store the frame times exactly: they are rounded")


def _marks(video: VideoInfo, container: Container, encoding: Encoding) -> Iterator[Fate]:
    """Those that are no longer true of a picture that was moved and cropped are left out."""
    marks = video.marks
    if marks.dolby_vision:
        base = _DOLBY_BASES.get(marks.dolby_vision.partition(".")[2])
        left = f"the video is kept as {base}" if base else "its colours will look wrong without it"
        loss = f"Dolby Vision (profile {marks.dolby_vision}) is left out: {left}"
        yield Fate("Dolby Vision", False, loss, f"Dolby Vision is written as {base}" if base else "")
    if marks.dynamic_hdr:
        loss = f"{marks.dynamic_hdr} is left out: it describes the original frames"
        yield Fate("HDR10+", False, loss, f"{marks.dynamic_hdr} metadata is left out")
    if marks.projection:
        loss = f"the mark of a 360-degree video ({marks.projection}) is left out: its picture was moved as a flat one"
        yield Fate("360 degrees", False, loss)
    if video.stereo:
        loss = f"the mark of a 3-D video ({video.stereo.name}) is left out: {container.muxer} cannot hold it, .mkv can"
        yield Fate("3-D", holds_mark(container, encoding, video.stereo), loss)
    elif marks.multiview:
        loss = "the second view of this spatial video (MV-HEVC) is left out: the output is 2-D, so keep the original"
        yield Fate("second view", False, loss)
    elif marks.stereo:
        loss = f"the mark of a 3-D video ({marks.stereo}) is left out: its views were moved as one picture"
        yield Fate("3-D", False, loss)
    if marks.ambient_light:
        loss = f"the ambient light that the colours were made for is left out: {container.muxer} does not store it"
        yield Fate("ambient light", container.is_quicktime, loss)


def _recorded(info: MediaInfo, container: Container, encoding: Encoding) -> Iterator[Fate]:
    tags = {key.lower() for key in info.metadata}
    found = {
        "date": "creation_time" in tags or (info.container == "avi" and "date" in tags),
        "position": position_of(info.metadata) is not None,
        "timecode": "timecode" in tags or any(track.tag == "tmcd" for track in info.tracks),
    }
    lacks = container.lacks - {"date"} if embedded_date(info, container, encoding) else container.lacks
    for what in (name for name, is_there in found.items() if is_there):
        loss = f"the {what} of the recording is left out: {container.muxer} has no place for it"
        yield Fate(what, what not in lacks, loss)
    if info.slow_motion_s:
        ranges = ", ".join(f"{start:.2f} to {end:.2f} s" for start, end in info.slow_motion_s[:_RANGES_SHOWN])
        ranges += ", ..." * (len(info.slow_motion_s) > _RANGES_SHOWN)
        loss = f"Samsung's slow-motion markers ({ranges}) are left out: use --speed to slow these ranges down"
        yield Fate("slow-motion markers", False, loss)


def _colours(video: VideoInfo, container: Container, encoding: Encoding) -> Iterator[Fate]:
    colour, encoder, aspect = video.colour, encoding.encoder, video.sample_aspect_ratio
    tags = encoder.tags | container.tags
    reason = f"{encoder.codec} in {container.muxer} does not support it"
    if aspect != 1:
        loss = f"the pixel aspect ratio {aspect} is left out, the video will look distorted: {reason}"
        yield Fate("pixel aspect", "aspect" in tags, loss)
    if {colour.primaries, colour.transfer} != {UNSPECIFIED}:
        names = f"primaries {colour.primaries_name}, transfer {colour.transfer_name}"
        yield Fate("colours", "colour" in tags, f"the colour tags ({names}) are left out: {reason}")
    if colour.matrix != UNSPECIFIED:
        loss = f"the colour matrix ({colour.matrix_name}) is left out: {reason}"
        yield Fate("colour matrix", "matrix" in tags, loss)
    if any(plane.height_shift for plane in LAYOUTS[encoding.pix_fmt].planes):
        stored = encoder.sitings | container.sitings | {_DEFAULT_SITING, "unspecified"}
        loss = f"the chroma siting ({colour.chroma_location}) is left out: {reason}"
        yield Fate("chroma siting", colour.chroma_location in stored, loss)


def _rounding(video: VideoInfo, container: Container) -> Fraction:
    """How far a frame's time may be off in the output at most, as a share of the interval between frames."""
    step = video.time_base if video.variable_rate else 1 / video.average_rate
    tick = output_time_base(video, container)
    places = (step / tick).denominator  # times lie at so many places between two ticks
    return Fraction(places // 2, places) * tick * video.average_rate
