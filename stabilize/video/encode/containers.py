"""Describe the output containers, and decide which tracks are copied, converted or left out.

The descriptions are allow-lists, since one unsupported track makes the muxer fail. The table of
docs/reference/files.md is built from them.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

from stabilize.errors import UsageError
from stabilize.files.reading import PathLike
from stabilize.notes import output as output_notes
from stabilize.notes.messages import Message, Option
from stabilize.video.probe import MediaInfo, Track

_MP4_AUDIO = frozenset({"aac", "mp3", "mp2", "ac3", "eac3", "alac", "opus", "flac", "dts", "truehd", "vorbis"})
_MKV_PCM = frozenset(
    f"pcm_{name}" for name in ("u8", "s16le", "s16be", "s24le", "s24be", "s32le", "s32be", "f32le", "f64le")
)
_MP4_PCM = _MKV_PCM - {"pcm_u8"}
_MOV_PCM = _MKV_PCM | {"pcm_s8", "pcm_f32be", "pcm_f64be", "pcm_alaw", "pcm_mulaw"}
_MKV_AUDIO = _MP4_AUDIO | _MKV_PCM | {"wavpack", "tta"}
_TEXT_SUBTITLES = frozenset({"subrip", "ass", "ssa", "webvtt", "text"})
_TEXTS = _TEXT_SUBTITLES | {"mov_text"}
_BITMAP_SUBTITLES = frozenset({"dvd_subtitle", "hdmv_pgs_subtitle", "dvb_subtitle"})
_MILLISECOND = Fraction(1, 1000)
_IN_SYNC_S = Fraction(1, 1000)  # largest audio offset that counts as in sync: the resolution of Matroska
_TELEMETRY = frozenset({"gpmd"})  # GoPro's telemetry
_DESCRIBED_BY_PACKETS = {"ac3", "eac3", "truehd"}  # their MP4 header is made from the first packet
# Tracks that every clip of a camera has, that no output can hold and that players do not need, by four-character code.
_AUXILIARY_DATA = {"mebx": "Apple's timed metadata", "fdsc": "GoPro's file recovery data"}
_SPATIAL_AUDIO = "apac"  # Apple's; FFmpeg has no decoder
_COVER_CODECS = frozenset({"mjpeg", "png"})
_ALL_TAGS = frozenset({"colour", "matrix", "range", "aspect"})


@dataclass(frozen=True, slots=True)
class Container:
    """A muxer and what it supports."""

    muxer: str
    """FFmpeg's name."""
    video: frozenset[str]
    """Video codecs."""
    audio: frozenset[str]
    """Audio codecs."""
    subtitle: frozenset[str] = frozenset()
    """Subtitle codecs."""
    data: frozenset[str] = frozenset()
    """Four-character codes of data tracks."""
    attachments: bool = False
    """Whether it holds attached files."""
    covers: bool = False
    """Whether it holds cover images; as attachments if it has those."""
    chapters: bool = False
    """Whether it holds chapters."""
    rotation: bool = False
    """Whether it holds a display rotation."""
    lacks: frozenset[str] = frozenset()
    """What it has no place for, of "date", "position" (of the recording) and "timecode"."""
    time_base: Fraction | None = None
    """The only time base that it stores; 0: one tick per frame; None: any."""
    negative_times: bool = False
    """Whether it stores times below zero."""
    options: tuple[tuple[str, str], ...] = ()
    """FFmpeg options of the muxer."""
    tags: frozenset[str] = frozenset()
    """Tags that it stores outside the bitstream (see `Encoder.tags`)."""
    sitings: frozenset[str] = frozenset()
    """Chroma sitings that it stores outside the bitstream."""
    separate_alpha: bool = False
    """Whether it holds additional packets for transparency, as VP9 needs."""
    audio_tracks_max: int | None = None
    """Largest number of audio tracks; None: no limit."""
    sound: tuple[str, str] = ("aac", "aac")
    """Codecs to which unsupported audio is converted: one for lossy sources, one for lossless sources."""
    text: str = ""
    """Codec to which unsupported text subtitles are converted; "": none."""
    sound_times: bool = True
    """Whether it stores audio timestamps. Without them, audio starts with the video."""
    early_header: bool = False
    """Whether its header is written before the first audio packet, as in an MP4 recording whose audio begins late."""
    no_audio: bool = False
    """Whether the user asked to leave out the audio."""
    fixed_header: bool = False
    """Whether its header describes the audio and cannot be amended, because it is sent to a pipe or the network."""

    @property
    def is_matroska(self) -> bool:
        """Whether it is Matroska or its subset WebM."""
        return self.muxer in ("matroska", "webm")

    @property
    def is_quicktime(self) -> bool:
        """Whether it is MP4 or QuickTime, to which boxes can be added."""
        return self.muxer in ("mp4", "mov")

    @property
    def holds_projection(self) -> bool:
        """Whether it can mark a video as a sphere."""
        return self.is_quicktime or self.is_matroska

    def without_tracks(self) -> Container:
        """Return the container restricted to the main video track."""
        none: frozenset[str] = frozenset()
        fewer = replace(self, audio=none, subtitle=none, data=none, sound=("", ""), text="")
        return replace(fewer, attachments=False, covers=False, chapters=False, lacks=self.lacks | {"timecode"})


_MP4 = Container(
    "mp4",
    frozenset({"h264", "hevc", "av1", "vp9"}),
    _MP4_AUDIO | _MP4_PCM,
    frozenset({"mov_text", "dvd_subtitle"}),
    _TELEMETRY,
    covers=True,
    chapters=True,
    rotation=True,
    negative_times=True,
    tags=_ALL_TAGS,
    sound=("aac", "alac"),
    text="mov_text",
)
_MOV = replace(
    _MP4,
    muxer="mov",
    video=frozenset({"h264", "hevc", "prores"}),
    audio=_MP4_AUDIO - {"vorbis", "opus", "flac"} | _MOV_PCM | {"amr_nb"},
    subtitle=frozenset({"mov_text", "eia_608"}),
    covers=False,
)
_MKV = Container(
    "matroska",
    frozenset({"h264", "hevc", "av1", "vp9", "prores", "ffv1"}),
    _MKV_AUDIO,
    _TEXT_SUBTITLES | _BITMAP_SUBTITLES,
    attachments=True,
    covers=True,
    chapters=True,
    rotation=True,
    time_base=_MILLISECOND,
    tags=_ALL_TAGS,
    sitings=frozenset({"left", "center", "topleft", "top"}),
    separate_alpha=True,
    sound=("aac", "flac"),
    text="subrip",
)
_WEBM = replace(
    _MKV,
    muxer="webm",
    video=frozenset({"av1", "vp9"}),
    audio=frozenset({"opus", "vorbis"}),
    subtitle=frozenset({"webvtt"}),
    attachments=False,
    covers=False,
    sound=("opus", "opus"),
    text="webvtt",
)
_TS = Container(
    "mpegts",
    frozenset({"h264", "hevc"}),
    frozenset({"aac", "mp2", "mp3", "ac3", "eac3", "dts", "truehd", "opus"}),
    frozenset({"dvb_subtitle", "dvb_teletext", "hdmv_pgs_subtitle"}),
    time_base=Fraction(1, 90000),
    lacks=frozenset({"date", "position", "timecode"}),
)
_M2TS = replace(_TS, options=(("mpegts_m2ts_mode", "1"),))  # camcorders write 192-byte packets
_AVI = Container(
    "avi",
    frozenset({"h264", "ffv1"}),
    frozenset({"aac", "mp3", "mp2", "ac3", "pcm_s16le", "pcm_s24le", "pcm_s32le", "pcm_u8", "pcm_alaw", "pcm_mulaw"}),
    time_base=Fraction(0),
    sound=("pcm_s16le", "pcm_s24le"),
    sound_times=False,
    lacks=frozenset({"position"}),
)
_FLV = Container("flv", frozenset({"h264"}), frozenset({"aac", "mp3"}), time_base=_MILLISECOND, audio_tracks_max=1)
_3GP = Container(
    "3gp",
    frozenset({"h264"}),
    frozenset({"aac", "amr_nb", "amr_wb"}),
    rotation=True,
    negative_times=True,
    lacks=frozenset({"timecode"}),
)
_NUT = Container(
    "nut",
    frozenset({"h264", "hevc", "av1", "vp9", "ffv1"}),
    _MKV_AUDIO - {"truehd", "alac", "tta"} | {"amr_nb", "amr_wb"},
)

CONTAINERS: dict[str, Container] = {
    ".mp4": _MP4,
    ".m4v": _MP4,
    ".mov": _MOV,
    ".qt": _MOV,
    ".mkv": _MKV,
    ".webm": _WEBM,
    ".ts": _TS,
    ".mts": _M2TS,
    ".m2ts": _M2TS,
    ".avi": _AVI,
    ".flv": _FLV,
    ".3gp": _3GP,
    ".nut": _NUT,
}


_COMMON_SUFFIXES = (".mp4", ".mov", ".mkv")


def container_of(path: PathLike) -> Container:
    """Return the container for an output file name. Raises `UsageError` for an unsupported extension."""
    suffix = Path(path).suffix.lower()
    if suffix not in CONTAINERS:
        raise UsageError(
            f"{path}: cannot write {suffix or 'a file without extension'}; choose one of {', '.join(CONTAINERS)}"
        )
    return CONTAINERS[suffix]


def default_output(source: PathLike, codec: str | None = None) -> Path:
    """Return `<stem>_stabilized.<ext>` beside the input, in another container if the input's cannot hold the codec."""
    path = Path(source)
    return path.with_name(f"{path.stem}_stabilized{output_suffix(path, codec)}")


def output_suffix(source: Path, codec: str | None = None) -> str:
    """Return the input's suffix; .mkv if its container is not supported, another if that cannot hold the codec."""
    suffix = source.suffix if source.suffix.lower() in CONTAINERS else ".mkv"
    if codec is None or codec in CONTAINERS[suffix.lower()].video:
        return suffix
    return suffix_for(codec, suffix)


def suffix_for(codec: str, default: str = ".mkv") -> str:
    """Return the suffix of the most common container that can hold a video codec."""
    return next((suffix for suffix in _COMMON_SUFFIXES if codec in CONTAINERS[suffix].video), default)


def refusal(track: Track, container: Container) -> str | None:
    """Return why the container cannot hold a track other than the main video; None if it can."""
    if track.kind == "video":
        if not track.is_cover:
            return "only one video track is processed"
        is_supported = container.covers and track.codec in _COVER_CODECS
        return None if is_supported else f"{container.muxer} cannot hold this kind of cover image"
    if track.kind == "attachment":
        return None if container.attachments else f"{container.muxer} cannot hold attachments"
    if track.kind == "data":
        is_supported = is_regenerated(track, container) or track.tag in container.data
        return (
            None if is_supported else f"copying {track.tag or track.codec} data to {container.muxer} is not supported"
        )
    if track.ambisonics and track.ambisonics.is_in_bitstream and container.muxer == "mpegts":
        return "mpegts cannot hold ambisonic opus audio"
    allowed = {"audio": container.audio, "subtitle": container.subtitle}.get(track.kind, frozenset())
    return None if track.codec in allowed else f"{container.muxer} cannot hold {track.codec} {track.kind}"


def is_regenerated(track: Track, container: Container) -> bool:
    """Return whether this track is written anew from metadata, or becomes metadata.

    Copying QuickTime's time code or chapter track makes the muxer fail.
    """
    generated = {"tmcd": "timecode" not in container.lacks, "text": container.chapters}
    return track.kind == "data" and generated.get(track.tag, False)


@dataclass(frozen=True, slots=True)
class TrackPlan:
    """The handling of a track other than the main video."""

    track: Track
    """The track."""
    reason: str | None = None
    """Why it is left out or converted; None: it is kept."""
    codec: str = ""
    """Codec that it is converted to; "": it is not."""
    note: str = ""
    """A short `Note`, if the change is expected and needs no action; "": any change deserves a warning."""
    is_requested: bool = False
    """Whether the user asked for the change, which then needs no message."""
    is_rotated: bool = False
    """Whether it is ambisonic audio that is rotated with the image."""

    @property
    def keeps_channels(self) -> bool:
        """Whether audio keeps the meaning of its channels; an ordinary conversion may remix them."""
        return self.reason is None or self.is_rotated

    @property
    def is_lost(self) -> bool:
        """Whether it is left out."""
        return self.reason is not None and not self.codec


def check_tracks(info: MediaInfo, container: Container) -> list[TrackPlan]:
    """Plan the handling of every track except the main video."""
    checked, audio_tracks = [], 0
    has_plain_audio = any(track.kind == "audio" and track.tag != _SPATIAL_AUDIO for track in info.tracks)
    for track in info.tracks:
        if track.index == info.video.index:
            continue
        if track.kind == "audio" and container.no_audio:
            checked.append(TrackPlan(track, Message(Option("--no-audio", True), " is set"), is_requested=True))
            continue
        if info.scene_rotation is not None and (of_sphere := _sphere_track(track, container)):
            checked.append(of_sphere)
            continue
        reason, codec, note = refusal(track, container), "", ""
        if track.kind == "data" and track.tag in _AUXILIARY_DATA:
            note = output_notes.auxiliary_track_left_out(_AUXILIARY_DATA[track.tag])
        elif track.kind == "audio" and track.tag == _SPATIAL_AUDIO:
            reason = "spatial audio cannot be decoded"
            note = output_notes.auxiliary_track_left_out("the spatial audio track") if has_plain_audio else ""
        elif track.kind == "audio":
            audio_tracks += 1
            if container.audio_tracks_max is not None and audio_tracks > container.audio_tracks_max:
                reason = f"{container.muxer} can hold only {container.audio_tracks_max} audio track"
            else:
                is_retimed = not info.pace.is_as_filmed
                reason = "its speed is changed" if is_retimed else reason or _sync_problem(track, info, container)
                reason = reason or _header_problem(track, info, container)
                codec = container.sound[track.is_lossless] if reason else ""
                is_lossless_cut = info.is_part and track.is_lossless and codec.startswith("pcm")
                note = output_notes.audio_reencoded(codec) if codec and (is_retimed or is_lossless_cut) else ""
        if reason and track.codec in _TEXTS:
            codec = container.text
        checked.append(TrackPlan(track, reason, codec, note))
    return checked


def _sphere_track(track: Track, container: Container) -> TrackPlan | None:
    """Plan a track that depends on the orientation of a sphere; None for one that is handled as in flat video."""
    if track.tag == "camm":
        note = output_notes.auxiliary_track_left_out("the CAMM track, which describes the unstabilised camera,")
        return TrackPlan(track, "it describes the unstabilised camera", note=note)
    if not (track.ambisonics and track.ambisonics.can_rotate and container.holds_projection and container.audio):
        return None
    if track.codec.startswith("pcm") and track.codec in container.audio:
        codec = track.codec
    else:  # in Matroska, only Opus can say that it is ambisonic
        codec = "opus" if container.is_matroska and not track.is_lossless else container.sound[track.is_lossless]
    return TrackPlan(track, "it is rotated", codec, output_notes.ambisonics_rotated(codec), is_rotated=True)


def _header_problem(track: Track, info: MediaInfo, container: Container) -> str | None:
    """Return why the header cannot describe copied audio before its first packet, or None."""
    is_adts = track.codec == "aac" and info.container == "mpegts"
    if container.fixed_header and (is_adts or (container.is_quicktime and track.codec in _DESCRIBED_BY_PACKETS)):
        return "this stream's header would need the first audio packet (mpegts does not)"
    if (
        container.early_header
        and not container.fixed_header
        and (track.codec in _DESCRIBED_BY_PACKETS or info.container == "mpegts")
    ):
        return f"a recording in {container.muxer} cannot copy this audio if it begins late (.mkv can)"
    return None


def _sync_problem(track: Track, info: MediaInfo, container: Container) -> str | None:
    """Return why copied audio would be out of sync in a container without audio timestamps, or None."""
    if container.sound_times:
        return None
    late_s = track.start_s - info.origin_s
    late_s = late_s if late_s > 0 or not track.packet_s else late_s % track.packet_s  # packets before 0 are left out
    is_in_sync = abs(late_s) <= _IN_SYNC_S and not info.is_part
    return None if is_in_sync else f"{container.muxer} stores no audio timestamps"
