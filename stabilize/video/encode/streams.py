"""Set up the output container: the video track, tags and chapters."""

import math
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import datetime
from fractions import Fraction
from typing import Any

import av
from av.stream import Disposition

from stabilize.files.leftovers import FOLDER_SUFFIX
from stabilize.files.videos import FINGERPRINT_KEY, OWN_ENCODER, SOURCE_KEY, source_fingerprint
from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.containers import Container
from stabilize.video.metadata.colour import FULL_RANGE, LIMITED_RANGE, Colour
from stabilize.video.metadata.matroska import PROJECTION_ROOM
from stabilize.video.metadata.privacy import shown_tags
from stabilize.video.metadata.recording_time import recording_date, shift_time_tags
from stabilize.video.metadata.spherical_v1 import MATROSKA_KEY, spherical_v1_xml
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo, VideoInfo

# Prefixes of keys that describe the input's encoding.
_ENCODING_KEYS = ("BPS", "DURATION", "NUMBER_OF_", "_STATISTICS_", "ENCODER", "encoder", "ALPHA_MODE", "alpha_mode")
_STEREO_KEYS = ("stereo_mode", "STEREO_MODE", "com.apple.quicktime.spatial.")  # written where they still hold
_SPHERE_KEYS = (MATROSKA_KEY, MATROSKA_KEY.upper())  # Spherical Video V1 in Matroska; a sphere is tagged anew
PREVIEW_KEY = "stabilize_preview"  # never copied: what is made from a preview is the user's own file
_BRAND_KEYS = ("major_brand", "minor_version", "compatible_brands")  # the muxer writes its own
# Keys that the MP4 muxer writes as iTunes metadata, which players read. Others need QuickTime's free-form keys.
_ITUNES_KEYS = re.compile(
    "title|artist|album_artist|composer|album|date|comment|genre|copyright|grouping|lyrics|description|synopsis|show|"
    "episode_id|network|keywords|track|disc|location(-eng)?|creation_time"
)

_POSITION = re.compile("location(-[a-z]{3})?", re.IGNORECASE)
_DAY = re.compile(r"\d{4}-\d\d-\d\d")
_APPLE_POSITION = "com.apple.quicktime.location.ISO6709"

FRAGMENT_MS = 500  # of a recording: the muxer holds back no more than this
_AVI_RATE_MAX = Fraction(600)  # frames/s, limit of the AVI muxer; a damaged time base gives millions
_TICK_RATE_MAX = 30_000_000  # ticks/s: muxers and encoders store durations of frames in 31 bits


def clean_metadata(metadata: dict[str, str]) -> dict[str, str]:
    """Return metadata without keys that describe the input's encoding."""
    left_out = (
        *_ENCODING_KEYS,
        *_STEREO_KEYS,
        *_SPHERE_KEYS,
        *_BRAND_KEYS,
        PREVIEW_KEY,
        SOURCE_KEY,
        SOURCE_KEY.upper(),
    )
    return {key: value for key, value in metadata.items() if not key.startswith(left_out)}


def output_tags(metadata: dict[str, str], info: MediaInfo) -> dict[str, str]:
    """Return the tags of a track or container for the output, with dates and timecode at the start of its range."""
    metadata = shown_tags(metadata) if info.is_for_showing else metadata
    rates = info.video.average_rate, info.timecode_rate
    return shift_time_tags(clean_metadata(metadata), info.skipped_s, *rates, info.timecode_lead_s)


def source_tags(info: MediaInfo) -> dict[str, str]:
    """Return the tag by which `metrics` finds the input; none for a stream or one of our temporary files."""
    is_temporary = info.path.parent.name.endswith(FOLDER_SUFFIX)
    is_findable = info.is_recorded_in_output and os.path.isfile(info.path) and not is_temporary
    return {FINGERPRINT_KEY: source_fingerprint(info.path)} if is_findable else {}


def keeps_times(info: MediaInfo) -> bool:
    """Return whether each moment of the input is in the output, at the same time."""
    return not info.is_part and info.pace.is_as_filmed


def gps_position(metadata: dict[str, str]) -> str | None:
    """Return the recording location in ISO 6709 from container tags, or None."""
    return next((text for key, text in metadata.items() if _POSITION.fullmatch(key) or key == _APPLE_POSITION), None)


def embedded_date(info: MediaInfo, container: Container, encoding: Encoding) -> datetime | None:
    """Return the recording date of the output if it is embedded by `camera_date`, because the muxer writes none."""
    is_embedded = container.muxer == "avi" or (container.muxer == "mpegts" and encoding.encoder.codec == "h264")
    return recording_date(output_tags(info.metadata, info)) if is_embedded else None


@contextmanager
def open_output(
    file: Any, info: MediaInfo, container: Container, recording: bool = False, *, late_audio: bool = False
) -> Iterator[Any]:
    """Open an output container, in a named or open file, and close it at the end.

    Errors of this final close are ignored; close it before to get them. A `recording` is playable while it is written;
    with `late_audio` also before every track has a packet.
    """
    options = _muxer_options(info, container)
    if recording:
        options |= _recording_options(container, options.get("movflags", ""), late_audio)
    output = av.open(file, "w", format=container.muxer, container_options=options)
    try:
        yield output
    finally:
        with suppress(av.FFmpegError):
            output.close()


def _muxer_options(info: MediaInfo, container: Container) -> dict[str, str]:
    options = dict(container.options)
    if container.muxer in ("mp4", "mov", "3gp"):
        scale = output_time_base(info.video, container).denominator
        # Edit lists are in movie_timescale: with a multiple of the track's, the start of the video is exact.
        options |= {"video_track_timescale": str(scale), "movie_timescale": str(scale * max(1, 48000 // scale))}
        if info.is_previewed or not all(_ITUNES_KEYS.fullmatch(key) for key in clean_metadata(info.metadata)):
            options["movflags"] = "use_metadata_tags"
    return options


def _recording_options(container: Container, movflags: str, late_audio: bool) -> dict[str, str]:
    """Return the muxer options with which a file is playable without its trailer."""
    options = {"flush_packets": "1"}
    if late_audio:
        options["max_interleave_delta"] = str(FRAGMENT_MS * 1000)  # by default 10 s of video wait for the audio
    if container.is_matroska:
        options["cluster_time_limit"] = str(FRAGMENT_MS)
    if container.muxer in ("mp4", "mov", "3gp"):
        # Fragments while it is written; closing turns it into an ordinary file. delay_moov gives them an edit list, but
        # writes nothing until every track has a packet. Without it, frag_discont keeps each track's start time in the
        # fragments, and the edit list comes with closing.
        header = "empty_moov+frag_discont" if late_audio else "delay_moov"
        options |= {"movflags": f"{movflags}+hybrid_fragmented+{header}", "frag_duration": str(FRAGMENT_MS * 1000)}
        options |= {"use_editlist": "1"} if late_audio else {}
    return options


def add_video(output: Any, video: VideoInfo, container: Container, encoding: Encoding) -> Any:
    """Add the video stream, with the input's pixel aspect ratio and tags. Its first packet opens the encoder."""
    encoder = encoding.encoder
    width, height = encoding.size
    time_base = output_time_base(video, container)
    rate = min(video.average_rate, 1 / time_base)  # the rate of a damaged file can be larger
    rate = rate if encoder.max_rate is None else min(rate, Fraction(encoder.max_rate))
    stream = output.add_stream(encoder.library, rate=rate, time_base=time_base, width=width, height=height)
    stream.metadata["encoder"] = f"{OWN_ENCODER} {encoder.library}"
    context = stream.codec_context
    context.pix_fmt = encoding.pix_fmt
    context.sample_aspect_ratio = video.sample_aspect_ratio
    tag_colour(context, video.colour, encoding.full_range)
    context.options = dict(encoding.options)
    context.thread_count = encoding.threads
    # PyAV's default is SLICE, with which x264 divides every frame: slower, and larger files.
    context.thread_type = "AUTO"
    if encoder.codec == "hevc" and container.is_quicktime:
        context.codec_tag = "hvc1"  # Apple's players do not open hev1
    if container.muxer in ("avi", "nut"):
        context.max_b_frames = 0  # AVI has no presentation times, NUT no negative decoding times
    if video.display_matrix is not None:
        stream.set_display_matrix(video.display_matrix)
    if encoder.separate_alpha and LAYOUTS[encoding.pix_fmt].has_alpha:
        stream.metadata["alpha_mode"] = "1"
    if video.stated_stereo and container.is_matroska:
        stream.metadata["stereo_mode"] = video.stated_stereo.name
    return stream


def tag_colour(coded: Any, colour: Colour, full_range: bool) -> None:
    """Set the colour tags of an encoder or a frame. Some encoders, such as ProRes, write only those of frames."""
    coded.color_primaries = colour.primaries
    coded.color_trc = colour.transfer
    coded.colorspace = colour.matrix
    coded.color_range = FULL_RANGE if full_range else min(colour.range, LIMITED_RANGE)


def copy_tags(output: Any, stream: Any, source: Any, info: MediaInfo, container: Container) -> None:
    """Copy metadata of container and video track, disposition and chapters."""
    original = source.streams[info.video.index]
    stream.disposition = original.disposition & ~Disposition.multilayer
    if any(track.kind == "video" and not track.is_cover and track.index != info.video.index for track in info.tracks):
        stream.disposition |= Disposition.default
    for target, tags in ((stream, original.metadata), (output, info.metadata)):
        target.metadata.update(output_tags(tags, info))
    if info.video.projection and container.is_matroska:
        key = next((key for key in stream.metadata if key.lower() == "title"), "title")
        stream.metadata[key] = stream.metadata.get(key, "") + PROJECTION_ROOM
        if any(view_deg := info.video.marks.initial_view_deg):
            stream.metadata[MATROSKA_KEY] = spherical_v1_xml(view_deg)
    if info.container == "avi" and _DAY.fullmatch(day := info.metadata.get("date", "")):
        output.metadata.setdefault("creation_time", f"{day}T12:00:00Z")  # noon is the same day in nearly every zone
    if info.is_previewed:
        output.metadata[PREVIEW_KEY] = "1"
    if container.is_matroska:  # MP4 and QuickTime get them from `quicktime.add_tag`
        output.metadata.update(source_tags(info))
    reel = next((s.metadata["reel_name"] for s in source.streams if "reel_name" in s.metadata), None)
    if reel and not info.is_for_showing:
        stream.metadata["reel_name"] = reel  # the muxer writes it with the timecode, from which editors find a clip
    set_timecode(output, stream, output_tags({"timecode": info.timecode}, info)["timecode"], container)
    if container.is_quicktime:  # written by `quicktime.add_position`
        for key in [key for key in output.metadata if _POSITION.fullmatch(key)]:
            del output.metadata[key]
    if container.chapters and not info.is_for_showing:
        output.set_chapters(list(_chapters_of_part(source.chapters(), info)))


def set_timecode(output: Any, stream: Any, timecode: str, container: Container) -> None:
    """Put a timecode where the muxer looks for it, unless it is empty or the copied tags have one there."""
    tags = (stream if container.is_quicktime else output).metadata
    if timecode and not any(key.lower() == "timecode" for key in tags):
        tags["timecode"] = timecode


def _chapters_of_part(chapters: list[Any], info: MediaInfo) -> Iterator[Any]:
    """Yield the chapters within the selected range, on the clock of the output."""
    start_s = info.origin_s
    for chapter in chapters:
        unit = chapter["time_base"]
        start, end = (max(round((info.pace.shown(chapter[k] * unit) - start_s) / unit), 0) for k in ("start", "end"))
        stop = math.inf if info.span.stop is None else round((info.span.stop * info.video.time_base - start_s) / unit)
        if start < min(end, stop):
            yield {**chapter, "start": start, "end": min(end, stop)}


def output_time_base(video: VideoInfo, container: Container) -> Fraction:
    """Return the time base of the output: the input's, unless the container has a fixed one or it is extremely fine."""
    if container.time_base is not None:
        return container.time_base or 1 / min(video.average_rate, _AVI_RATE_MAX)
    if video.time_base.denominator <= _TICK_RATE_MAX:
        return video.time_base
    divisor_min = -(-video.time_base.denominator // _TICK_RATE_MAX)
    exact = (n for n in range(divisor_min, 8 * divisor_min) if video.time_base.denominator % n == 0)
    divisor = next(exact, None)
    return Fraction(1, _TICK_RATE_MAX) if divisor is None else video.time_base * divisor
