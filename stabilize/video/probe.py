"""Probe a file for its tracks, pixel format, timing and metadata. Reads a few packets and decodes one frame."""

import math
import os
import re
import struct
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np
from av.sidedata.sidedata import Type as SideData
from av.stream import Disposition

from stabilize.core import FrameGeometry
from stabilize.core.geometry import Bars, Projection
from stabilize.errors import InputError, file_errors
from stabilize.files.clock_repair import stated_rate
from stabilize.files.reading import PathLike
from stabilize.settings import Pitch
from stabilize.video.audio.ambisonics import Ambisonics, SceneRotation, find_ambisonics
from stabilize.video.buffers import frame_layout
from stabilize.video.decode.container import (
    check_size,
    decoder_of,
    has_placeholder_length,
    is_cover,
    open_container,
    pick_video,
    read_packets,
)
from stabilize.video.decode.deinterlace import Interlacing
from stabilize.video.decode.time_jumps import repaired_length
from stabilize.video.first_frame import (
    display_rotation,
    frame_colour,
    is_top_field_first,
    may_show_bars,
    may_show_two_views,
)
from stabilize.video.frame import PixelLayout
from stabilize.video.metadata.camera_boxes import NO_CAMERA_DATA, CameraData, find_camera_data, is_timed_metadata
from stabilize.video.metadata.camera_date import camera_date_tags
from stabilize.video.metadata.colour import Colour
from stabilize.video.metadata.description import StreamDescription, describe_streams
from stabilize.video.metadata.quicktime import read_spherical_v1
from stabilize.video.metadata.recording_time import start_timecode
from stabilize.video.metadata.samsung import slow_motion_ranges
from stabilize.video.metadata.side_data import EMPTY, Hdr, SideDataInfo, frame_side_data, parse_hdr, parse_side_data
from stabilize.video.metadata.spherical_v1 import MATROSKA_KEY, with_spherical_v1
from stabilize.video.span import WHOLE, Span
from stabilize.video.speed import NORMAL_SPEED, TimeMap
from stabilize.video.stereo_packing import Packing

_IMAGE_CODECS = ("png", "tiff", "dpx", "jpeg2000")
_SAMPLE_PACKETS = 240  # enough to tell whether the frame rate varies
_SAMPLE_BYTES_MAX = 32 << 20
_REORDER_FRAMES_MAX = 16  # the last ones of a sample may be displayed after frames that were not sampled


@dataclass(frozen=True, slots=True)
class Track:
    """One stream of the container."""

    index: int
    """Index of the stream."""
    kind: str
    """video, audio, subtitle, data, attachment or unknown."""
    codec: str
    """FFmpeg's name."""
    tag: str = ""
    """Four-character code, the only name that most data tracks have."""
    language: str = ""
    """Language code, as in the file."""
    title: str = ""
    """Title or handler name."""
    is_cover: bool = False
    """Whether it is a cover image."""
    start_s: Fraction = Fraction(0)
    """Time of the first packet in s."""
    packet_s: Fraction = Fraction(0)
    """Duration of each audio packet in s; 0: variable."""
    is_lossless: bool = False
    """Whether its codec is a lossless audio codec."""
    is_late: bool = False
    """Whether it is audio of a stream that had no packet at the beginning, so that `start_s` is unknown."""
    channels: int = 0
    """Number of audio channels."""
    ambisonics: Ambisonics | None = None
    """Its format, if it is marked as ambisonic audio."""
    rate_hz: int = 0
    """Sample rate of audio."""
    is_described: bool = False
    """Whether the file states what a copy needs: the frame size of video, or the format of MP4's timed metadata."""


@dataclass(frozen=True, slots=True)
class Chapter:
    """A chapter of the file."""

    start_s: float
    """Start in s."""
    end_s: float
    """End in s."""
    title: str
    """Title, may be empty."""


@dataclass(frozen=True, slots=True)
class HardwareDecoding:
    """The device that decodes a video (`decode.hwaccel`), and the pixel format of the frames downloaded from it."""

    device: str
    pix_fmt: str
    is_required: bool
    """Whether a process that lacks the device fails, instead of decoding in software."""


@dataclass(frozen=True, slots=True)
class VideoInfo:
    """The video track to process."""

    index: int
    """Index of the stream."""
    codec: str
    """FFmpeg's name."""
    profile: str
    """Profile of the codec; "": unknown."""
    width: int
    """Width of the stored frame in px, before rotation and pixel aspect."""
    height: int
    """Height of the stored frame in px, before rotation."""
    pix_fmt: str
    """Pixel format of the decoder."""
    layout: PixelLayout
    """Layout of the frames that are read: that of `pix_fmt`, or the nearest one."""
    time_base: Fraction
    """Unit of the times in s."""
    average_rate: Fraction
    """Frames per s."""
    variable_rate: bool | None
    """Whether the frame rate varies; None: too few frames to tell."""
    frames: int
    """Number of frames from header or duration, an estimate; 0: unknown."""
    start_s: float
    """Start time in s."""
    sample_aspect_ratio: Fraction
    """Width to height of a pixel."""
    rotation: int
    """Clockwise rotation by a player in degrees, to the nearest of 0, 90, 180, 270."""
    display_matrix: tuple[int, ...] | None
    """FFmpeg's 3 x 3 display matrix, by rows; None: none in the file."""
    colour: Colour
    """Colour tags of the frames as they are read."""
    hdr: Hdr | None
    """HDR10 metadata."""
    interlaced: bool
    """Whether the first frame is interlaced."""
    closed_captions: bool
    """Whether the bitstream holds closed captions."""
    interlacing: Interlacing | None = None
    """How it is deinterlaced; None: not decided (`decode.interlace_detection`), and frames are read as they are."""
    marks: SideDataInfo = EMPTY
    """Dolby Vision, projection, stereo layout and other side data."""
    stereo: Packing | None = None
    """Stereo layout; None: a single view, or not decided yet (`video.metadata.stereo`)."""
    bars: Bars | None = None
    """What lies around the active area; None: not decided (`video.decode.active_area`), and whole frames are used."""
    hwaccel: HardwareDecoding | None = None
    """How it is decoded; None: in software."""
    projection: Projection | None = None
    """How the frames are stabilised as a sphere; None: as flat, or not decided yet (`video.metadata.projection`)."""
    top_field_first: bool = False
    """Whether the first frame is flagged so."""

    @property
    def stated_stereo(self) -> Packing | None:
        """The stereo layout if the file or the user states it, with which the output is tagged."""
        return None if self.stereo is None or self.stereo.is_detected else self.stereo

    @property
    def geometry(self) -> FrameGeometry:
        """Size, pixel aspect and rotation of the active area, which is what motion and path are of."""
        aspect = float(self.sample_aspect_ratio)
        whole = FrameGeometry(self.width, self.height, aspect, self.rotation, projection=self.projection)
        return whole.inside(self.bars) if self.bars else whole


@dataclass(frozen=True, slots=True)
class MediaInfo:
    """Result of `probe`. Strings from the file are unchecked and may hold escape sequences and surrogates."""

    path: Path
    """Absolute path."""
    container: str
    """FFmpeg's name of the demuxer."""
    size_bytes: int
    """Size of the file."""
    duration_s: float
    """Duration in s; 0: unknown."""
    video: VideoInfo
    """The video track to process."""
    tracks: tuple[Track, ...]
    """All streams, the video included."""
    chapters: tuple[Chapter, ...]
    """Chapters."""
    metadata: dict[str, str]
    """Metadata of the container, with the recording date wherever the camera stored it."""
    span: Span = WHOLE
    """The frames that are used (`video.decode.trim`); duration and number of frames are of these."""
    origin: int = 0
    """The time that is 0 in the output, in the time base of the video: where the clock of the file or part begins."""
    skipped_s: Fraction = Fraction(0)
    """How much of the file lies before the part that is used, in s."""
    is_previewed: bool = False
    """Whether the output is tagged as a preview, which the next one may replace."""
    is_recorded_in_output: bool = True
    """Whether the output records this file's fingerprint, by which `metrics` finds its input."""
    is_for_showing: bool = False
    """Whether the output is a comparison, a preview or the like, which gets no private data (`metadata.privacy`)."""
    hides_content: bool = False
    """Whether the user filters or crops the output, so that other images of the scene could reveal what it hides."""
    camera_data: CameraData = NO_CAMERA_DATA
    """What the camera has stored in an MP4 or QuickTime file outside of its tracks and tags."""
    pace: TimeMap = NORMAL_SPEED
    """Speed map from the clock of the file to that of all other times here (`video.retiming`)."""
    pitch: Pitch = "keep"
    """Whether the pitch of retimed audio is kept."""
    slow_motion_s: tuple[tuple[float, float], ...] = ()
    """(start, end) in s of the ranges that a Samsung phone has marked for slow playback."""
    decoder_note: str = ""
    """What `--hwaccel auto` has chosen, for the user."""
    timecode: str = ""
    """SMPTE timecode of the first frame of the file; "" if it has none."""
    timecode_rate: Fraction = Fraction(0)
    """The frame rate at which the file's timecodes count, before any deinterlacing or retiming."""
    timecode_lead_s: Fraction = Fraction(0)
    """The most by which a frame's time can exceed what its timecode says: the audio before the first frame, and the
    rounding of a timestamp."""
    may_start_with_bars: bool = True
    """False if no side of the file's first frame is black, so that the search for bars need not decode it again."""
    scene_rotation: SceneRotation | None = None
    """For the output of a sphere, the rotation that its ambisonic audio must follow; otherwise None."""
    has_time_jumps: bool = False
    """Whether its clock restarts or jumps. All times here are then those of the repaired timeline."""
    may_have_two_views: bool = False
    """Whether further frames have to be examined for a stereo layout, because the first does not rule one out."""

    @property
    def is_part(self) -> bool:
        """Whether only a part of the file is used."""
        return self.span != WHOLE

    @property
    def origin_s(self) -> Fraction:
        """`origin` in s."""
        return self.origin * self.video.time_base


def probe(path: PathLike) -> MediaInfo:
    """Inspect a file. Raises `InputError` if it is not a local video file or no frame of it can be decoded."""
    with open_container(path) as container:
        stream = pick_video(container, path)
        info = describe(container, stream, path, _sample(container, stream, path), os.stat(path).st_size)
    with file_errors():
        length = repaired_length(info.path, info.container)
    if length is None:
        return info
    video = replace(info.video, frames=length.frames, variable_rate=_is_variable(list(length.first_dts)))
    return replace(info, video=video, duration_s=float(length.end_s - info.origin_s), has_time_jumps=True)


@dataclass(frozen=True, slots=True)
class Sample:
    """The data read from a video track to describe it. Frames are PyAV's."""

    tagged: Any
    """First frame by the stream's own decoder, which has all its tags."""
    decoded: Any
    """The same frame with all its planes."""
    times: list[int]
    """Presentation times of packets, in order."""
    starts_s: dict[int, Fraction] = field(default_factory=dict)
    """First presentation times of the other streams, by index; priming packets count."""
    key_frame: bytes = b""
    """The first key frame as stored, which may hold the recording date."""


def describe(container: Any, stream: Any, path: PathLike, sample: Sample, size_bytes: int = 0) -> MediaInfo:
    """Describe an open container. Raises `InputError` for frames of an unusable size."""
    file, descriptions = Path(path), defaultdict(StreamDescription, describe_streams(container))
    check_size(sample.decoded.width, sample.decoded.height, path)
    duration, demuxer = 0 if has_placeholder_length(stream) else container.duration or 0, container.format.name
    video = _video_info(stream, sample, descriptions[stream.index])
    video = replace(video, marks=with_spherical_v1(video.marks, _spherical_v1_document(stream, demuxer, file)))
    origin = _origin(container, Fraction(stream.time_base), sample.tagged.pts or 0)
    lead_ticks = max(round(video.start_s / video.time_base) - origin, 0) + Fraction(1, 2)
    return MediaInfo(
        path=Path(os.path.abspath(path)),
        container=demuxer,
        size_bytes=size_bytes,
        duration_s=duration / av.time_base if duration > 0 else 0.0,
        video=video,
        tracks=tuple(_track(s, descriptions[s.index].line, sample.starts_s, file) for s in container.streams),
        chapters=tuple(_chapter(c) for c in container.chapters()),
        metadata=camera_date_tags(container.metadata, file, demuxer, video.codec, sample.key_frame),
        origin=origin,
        camera_data=find_camera_data(file, container.metadata) if demuxer.startswith("mov") else NO_CAMERA_DATA,
        slow_motion_s=slow_motion_ranges(file),
        timecode=start_timecode(container, stream, file),
        timecode_rate=video.average_rate,
        timecode_lead_s=lead_ticks * video.time_base,
        may_start_with_bars=may_show_bars(sample.decoded),
        may_have_two_views=may_show_two_views(sample.decoded),
    )


def _spherical_v1_document(stream: Any, demuxer: str, path: Path) -> str:
    if demuxer.startswith("mov"):
        return read_spherical_v1(path)
    return next((str(value) for key, value in stream.metadata.items() if key.lower().startswith(MATROSKA_KEY)), "")


def _origin(container: Any, time_base: Fraction, first: int) -> int:
    """Return the earliest video or audio timestamp, but at least 0: negative ones belong to decoder priming.

    The clock of cameras, broadcasts and streams starts when they are switched on, and players subtract this offset.
    """
    tracks = (s for s in container.streams if s.type in ("video", "audio") and not is_cover(s))
    starts = [s.start_time * Fraction(s.time_base) for s in tracks if s.start_time is not None]
    return max(math.floor(min(starts) / time_base) if starts else first, 0)  # a live stream may not state its start


def _sample(container: Any, stream: Any, path: PathLike) -> Sample:
    """Decode the first frame with two decoders, for its tags and for all its planes, and read more packets."""
    default, with_alpha = stream.codec_context, decoder_of(stream)
    for decoder in (default, with_alpha):
        decoder.thread_type = "SLICE"
        decoder.thread_count = 1
    tagged = decoded = None
    times: list[int] = []
    size, key_frame = 0, b""
    starts_s: dict[int, Fraction] = {}
    for count, packet in enumerate(_packets(container, stream, starts_s), start=1):
        tagged = tagged or _decode_first(default, packet)
        decoded = tagged if with_alpha is default else decoded or _decode_first(with_alpha, packet)
        if packet is not None:
            size += packet.size
            if packet.is_keyframe and not key_frame:
                key_frame = bytes(packet)
            if packet.pts is not None:
                times.append(packet.pts)
        if decoded is not None and (count >= _SAMPLE_PACKETS or size > _SAMPLE_BYTES_MAX):
            times = sorted(times)[:-_REORDER_FRAMES_MAX]
            break
    if tagged is None or decoded is None:
        raise InputError(f"{path}: no frame could be decoded; the file is damaged or its video track is empty")
    return Sample(tagged, decoded, times, starts_s, key_frame)


def _packets(container: Any, stream: Any, starts_s: dict[int, Fraction]) -> Iterator[Any]:
    """Yield the packets of a stream, then None, and note where the others begin."""
    for packet in read_packets(container):
        if packet.stream is stream:
            yield packet
        elif packet.pts is not None:
            starts_s.setdefault(packet.stream_index, packet.pts * Fraction(packet.time_base))
    yield None


def _decode_first(decoder: Any, packet: Any) -> Any:
    try:
        return next(iter(decoder.decode(packet)), None)
    except av.FFmpegError:
        return None


def _video_info(stream: Any, sample: Sample, description: StreamDescription) -> VideoInfo:
    tagged, decoded = sample.tagged, sample.decoded
    side_data = frame_side_data(tagged, stream.codec_context.codec.canonical_name)
    packed = side_data.get(SideData.DISPLAYMATRIX)
    matrix = struct.unpack("=9i", packed) if packed else None
    # Convert to Fraction: arithmetic of PyAV 19's rationals rounds to 32 bits.
    time_base = Fraction(stream.time_base)
    rate = Fraction(stated_rate(stream) or 1 / time_base)
    is_image = stream.codec_context.name in _IMAGE_CODECS or stream.container.format.name == "ser"
    return VideoInfo(
        index=stream.index,
        codec=stream.codec_context.codec.canonical_name,
        profile=stream.codec_context.profile or "",
        width=decoded.width,
        height=decoded.height,
        pix_fmt=decoded.format.name,
        layout=frame_layout(decoded),
        time_base=time_base,
        average_rate=rate,
        variable_rate=_is_variable(sample.times),
        frames=0 if has_placeholder_length(stream) else stream.frames or _frames_by_duration(stream, rate),
        start_s=float((stream.start_time or 0) * time_base),
        sample_aspect_ratio=Fraction(stream.sample_aspect_ratio or 1),
        rotation=display_rotation(matrix) if matrix else 0,
        display_matrix=matrix,
        colour=frame_colour(tagged, description.line, is_image=is_image),
        hdr=parse_hdr(side_data),
        interlaced=tagged.interlaced_frame,
        top_field_first=is_top_field_first(tagged),
        closed_captions=SideData.A53_CC in side_data,
        marks=parse_side_data(side_data, description.side_data, bool(stream.disposition & Disposition.multilayer)),
    )


def _is_variable(times: list[int]) -> bool | None:
    """Return whether frame intervals differ by more than rounding to the time base; None: too few frames."""
    steps = np.diff(np.unique(times))
    if len(steps) < 2:
        return None
    return bool(np.ptp(steps) > max(2, 0.01 * np.median(steps)))


def _frames_by_duration(stream: Any, rate: Fraction) -> int:
    stream_s = stream.duration * stream.time_base if stream.duration else None
    duration: Fraction = stream_s or Fraction(stream.container.duration or 0, av.time_base)
    return round(duration * rate)


def _track(stream: Any, description: str, starts_s: dict[int, Fraction], path: Path) -> Track:
    context = stream.codec_context
    is_audio = stream.type == "audio" and context is not None
    tag = re.search(r"\((\S{4}) / 0x[0-9A-F]+\)", description)
    return Track(
        index=stream.index,
        kind=stream.type or "unknown",
        codec=context.codec.canonical_name if context is not None else getattr(stream, "name", None) or "unknown",
        tag=tag[1] if tag else "",
        language=stream.metadata.get("language", ""),
        title=stream.metadata.get("title", "") or stream.metadata.get("handler_name", ""),
        is_cover=is_cover(stream),
        start_s=starts_s.get(stream.index, Fraction(stream.start_time or 0) * Fraction(stream.time_base or 0)),
        packet_s=Fraction(context.frame_size, context.sample_rate) if is_audio and context.sample_rate else Fraction(0),
        is_lossless=is_audio and context.codec.lossless,
        channels=context.layout.nb_channels if is_audio else 0,
        ambisonics=find_ambisonics(stream, path) if is_audio else None,
        rate_hz=context.sample_rate if is_audio else 0,
        is_described=_is_described(stream, tag[1] if tag else "", path),
    )


def _is_described(stream: Any, tag: str, path: Path) -> bool:
    if stream.type == "video":
        return stream.codec_context is not None and stream.codec_context.width > 0
    is_mp4_data = stream.type == "data" and stream.container.format.name.startswith("mov")
    return is_mp4_data and is_timed_metadata(path, tag)


def _chapter(entry: dict[str, Any]) -> Chapter:
    scale = entry["time_base"]
    return Chapter(float(entry["start"] * scale), float(entry["end"] * scale), entry["metadata"].get("title", ""))
