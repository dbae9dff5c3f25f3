"""List the metadata and properties of the input that the output loses. `track_plan` does the same for tracks."""

from collections.abc import Iterable, Iterator
from fractions import Fraction
from typing import NamedTuple

from stabilize.notes import output as output_notes
from stabilize.notes import privacy as privacy_notes
from stabilize.notes.note import Note, as_notes
from stabilize.video.audio.ambisonics import FIRST_ORDER_CHANNELS
from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.containers import Container
from stabilize.video.encode.streams import embedded_date, gps_position, keeps_times, output_time_base
from stabilize.video.encode.track_plan import REVEALING, TrackPlan, check_tracks, reveals_in_stills
from stabilize.video.metadata.colour import UNSPECIFIED
from stabilize.video.metadata.sei import SEI_CODECS
from stabilize.video.metadata.stereo import can_store_layout
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo, VideoInfo
from stabilize.video.ycbcr import with_assumed_matrix

ROUNDING_MAX = Fraction(1, 10)  # of the interval between frames: nobody sees less
_DEFAULT_SITING = "left"  # assumed by players if unspecified
# The data tracks in which GoPro, Google's CAMM, Sony, DJI, Canon, Parrot and MISB can store a position.
_TELEMETRY = {"gpmd", "camm", "rtmd", "djmd", "dbgi", "CTMD", "mett", "klv"}
_DOLBY_BASES = {"1": "HDR10", "2": "SDR", "4": "HLG", "6": "HDR10"}  # by the compatibility of a profile


class Retention(NamedTuple):
    """Whether the output keeps one property of the input."""

    what: str
    """Name of the property."""
    is_kept: bool
    """Whether the output keeps it."""
    loss: Note
    """The message if it is lost."""
    note: str = ""
    """A shorter `Note` for the summary of a run; "": `loss` is shown."""


def check_retention(info: MediaInfo, container: Container, encoding: Encoding) -> Iterator[Retention]:
    """Yield an entry for each property that the input has."""
    video, encoder, muxer = info.video, encoding.encoder, container.muxer
    tags = encoder.tags | container.tags
    if info.chapters:
        yield Retention("chapters", container.chapters, output_notes.chapters_lost(muxer))
    if video.layout.has_alpha:
        loss = output_notes.transparency_lost(f"{encoder.codec} in {muxer}", encoding.pix_fmt)
        yield Retention("transparency", LAYOUTS[encoding.pix_fmt].has_alpha, loss)
    if video.hdr:
        yield Retention("HDR10", "hdr" in tags, output_notes.hdr10_lost(encoder.name))
    if video.interlacing and video.interlacing.note:
        yield Retention("fields", False, as_notes([video.interlacing.note])[0])
    if video.closed_captions:
        reason = f"they cannot be written into {encoder.codec}" if info.pace.is_as_filmed else "the speed is changed"
        is_kept = info.pace.is_as_filmed and encoder.codec in SEI_CODECS
        yield Retention("closed captions", is_kept, output_notes.closed_captions_lost(reason))
    yield from _side_data(video, container, encoding)
    if info.scene_rotation is not None:
        yield from _sound_fields(info, container)
    yield from _recording_tags(info, container, encoding)
    yield from _camera_data(info, container)
    yield from _colours(video, container, encoding)
    if _rounding(video, container) > ROUNDING_MAX:
        yield Retention("frame times", False, output_notes.timestamps_rounded(muxer))


def position_notes(info: MediaInfo, container: Container, tracks: Iterable[TrackPlan]) -> tuple[Note, ...]:
    """Return a note if the output keeps the position of the recording, or a track that may hold it."""
    holds_tag = "position" not in container.lacks and not container.is_stream
    position_boxes = set(info.camera_data.position_boxes if container.user_data else ())
    if position_boxes and reveals_in_stills(info):
        position_boxes -= set(info.camera_data.image_boxes)
    if position_boxes or (holds_tag and gps_position(info.metadata) is not None):
        return (privacy_notes.position_kept(),)
    kept = (plan.track for plan in tracks if not plan.is_lost)
    has_telemetry = any(
        {track.tag, track.codec} & _TELEMETRY or (track.kind == "subtitle" and "DJI" in track.title) for track in kept
    )
    return (privacy_notes.telemetry_kept(),) if has_telemetry else ()


def _side_data(video: VideoInfo, container: Container, encoding: Encoding) -> Iterator[Retention]:
    """Check the side data. What no longer describes the warped and cropped frames is left out."""
    marks = video.marks
    if marks.dolby_vision:
        base = _DOLBY_BASES.get(marks.dolby_vision.partition(".")[2])
        loss = output_notes.dolby_vision_lost(marks.dolby_vision, base)
        yield Retention("Dolby Vision", False, loss, output_notes.dolby_vision_lost_briefly(base) if base else "")
    if marks.dynamic_hdr:
        loss = output_notes.dynamic_hdr_lost(marks.dynamic_hdr)
        yield Retention("HDR10+", False, loss, output_notes.dynamic_hdr_lost_briefly(marks.dynamic_hdr))
    if video.projection:
        yield Retention("360 degrees", container.holds_projection, output_notes.projection_not_held(container.muxer))
    elif marks.projection:
        yield Retention("360 degrees", False, output_notes.projection_lost(marks.projection))
    if stereo := video.stated_stereo:
        loss = output_notes.stereo_layout_lost(stereo.name, container.muxer)
        yield Retention("3-D", can_store_layout(container, encoding, stereo), loss)
    elif marks.multiview:
        yield Retention("second view", False, output_notes.second_view_lost())
    elif marks.stereo:
        yield Retention("3-D", False, output_notes.stereo_layout_ignored(marks.stereo))
    if marks.ambient_light:
        yield Retention("ambient light", container.is_quicktime, output_notes.ambient_light_lost(container.muxer))


def _sound_fields(info: MediaInfo, container: Container) -> Iterator[Retention]:
    """Check the audio of a sphere that is ambisonic, or may be."""
    for plan in check_tracks(info, container):
        track, ambisonics = plan.track, plan.track.ambisonics
        if plan.is_lost or not (ambisonics or track.channels == FIRST_ORDER_CHANNELS):
            continue
        if ambisonics is None:
            yield Retention("audio directions", False, output_notes.four_channels_not_rotated(track.index))
            continue
        yield Retention("audio directions", plan.is_rotated, output_notes.ambisonics_not_rotated(track.index))
        is_in_bitstream = plan.codec == "opus" if plan.is_rotated else ambisonics.is_in_bitstream
        is_marked = plan.keeps_channels and (container.is_quicktime or (container.is_matroska and is_in_bitstream))
        yield Retention("ambisonics", is_marked, output_notes.ambisonics_lost(track.index))


def _recording_tags(info: MediaInfo, container: Container, encoding: Encoding) -> Iterator[Retention]:
    tags = {key.lower() for key in info.metadata}
    found = {
        "date": "creation_time" in tags or (info.container == "avi" and "date" in tags),
        "position": gps_position(info.metadata) is not None,
        "timecode": bool(info.timecode),
    }
    lacks = container.lacks - {"date"} if embedded_date(info, container, encoding) else container.lacks
    for what in (name for name, is_there in found.items() if is_there):
        yield Retention(what, what not in lacks, output_notes.recording_tag_lost(what, container.muxer))
    if info.slow_motion_s:
        yield Retention("slow-motion markers", False, output_notes.slow_motion_markers_lost(info.slow_motion_s))


def _camera_data(info: MediaInfo, container: Container) -> Iterator[Retention]:
    """Check the boxes and the trailer of an MP4 or QuickTime file that FFmpeg does not read."""
    data = info.camera_data
    if data.boxes:
        loss = output_notes.camera_data_lost(data.boxes, f"this {container.muxer} output has no place for it")
        yield Retention("camera data", container.user_data, loss)
    if data.timed_boxes and container.user_data:
        loss = output_notes.camera_data_lost(data.timed_boxes, "the times of its HiLights would be wrong")
        yield Retention("HiLights", keeps_times(info), loss)
    if data.image_boxes and container.user_data:
        loss = output_notes.camera_data_lost(data.image_boxes, f"with its thumbnail, {REVEALING}")
        yield Retention("thumbnail", not reveals_in_stills(info), loss)
    if data.outside:
        yield Retention("trailer", False, output_notes.camera_data_lost(data.outside, "FFmpeg cannot write it"))


def _colours(video: VideoInfo, container: Container, encoding: Encoding) -> Iterator[Retention]:
    colour, encoder, aspect = video.colour, encoding.encoder, video.sample_aspect_ratio
    tags = encoder.tags | container.tags
    output = f"{encoder.name} in {container.muxer}"
    if aspect != 1:
        yield Retention("pixel aspect", "aspect" in tags, output_notes.pixel_aspect_lost(aspect, output))
    if {colour.primaries, colour.transfer} != {UNSPECIFIED}:
        loss = output_notes.colour_tags_lost(colour.primaries_name, colour.transfer_name, output)
        yield Retention("colours", "colour" in tags, loss)
    if encoder.matrix is not None:
        matrix = with_assumed_matrix(colour, (video.width, video.height)).matrix_name
        yield Retention("colour matrix", matrix == encoder.matrix, output_notes.colour_matrix_lost(matrix, output))
    elif colour.matrix != UNSPECIFIED:
        yield Retention("colour matrix", "matrix" in tags, output_notes.colour_matrix_lost(colour.matrix_name, output))
    if LAYOUTS[encoding.pix_fmt].chroma_shifts[1]:
        stored = encoder.sitings | container.sitings | {_DEFAULT_SITING, "unspecified"}
        loss = output_notes.chroma_siting_lost(colour.chroma_location, output)
        yield Retention("chroma siting", colour.chroma_location in stored, loss)


def _rounding(video: VideoInfo, container: Container) -> Fraction:
    """Return the largest rounding error of an output timestamp, as a fraction of the frame interval."""
    step = video.time_base if video.variable_rate else 1 / video.average_rate
    tick = output_time_base(video, container)
    places = (step / tick).denominator  # times lie at so many places between two ticks
    return Fraction(places // 2, places) * tick * video.average_rate
