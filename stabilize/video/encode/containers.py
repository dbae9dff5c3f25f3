"""The table of what each container and stream can carry, which `info`, `run` and `live` share.

It lists what players and editors read in a container, in the order of preference. `track_plan` applies it to the tracks
of an input, `track_trial` tries the result in the real muxer, and `losses` applies it to the input's other properties.
The table of docs/reference/files.md is built from their results.
"""

from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

from stabilize.errors import UsageError
from stabilize.files.errors import LocalFileError
from stabilize.files.reading import PathLike
from stabilize.files.videos import open_video, pick_video

_MP4_AUDIO = frozenset({"aac", "mp3", "mp2", "ac3", "eac3", "alac", "opus", "flac", "dts", "vorbis"})
_MKV_PCM = frozenset(
    f"pcm_{name}" for name in ("u8", "s16le", "s16be", "s24le", "s24be", "s32le", "s32be", "f32le", "f64le")
)
_MP4_PCM = _MKV_PCM - {"pcm_u8"}
_MOV_PCM = _MKV_PCM | {"pcm_s8", "pcm_f32be", "pcm_f64be", "pcm_alaw", "pcm_mulaw"}
_MKV_AUDIO = _MP4_AUDIO | _MKV_PCM | {"truehd", "wavpack", "tta"}
TEXT_SUBTITLES = frozenset({"subrip", "ass", "ssa", "webvtt", "text"})
_BITMAP_SUBTITLES = frozenset({"dvd_subtitle", "hdmv_pgs_subtitle", "dvb_subtitle"})
_MILLISECOND = Fraction(1, 1000)
_GOPRO_DATA = frozenset({"gpmd"})  # the only data track that FFmpeg's MP4 muxer describes by itself
_OLDER_VIDEO = frozenset({"mjpeg", "mpeg4", "mpeg2video"})  # codecs that are copied, but never encoded
# Codecs in which editors exchange footage. They are written as ProRes, the one that all editors read.
INTERMEDIATE_CODECS = frozenset({"prores", "dnxhd", "cfhd", "hqx", "hq_hqa", "aic", "speedhq"})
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
    """Four-character codes or codecs of the data tracks that the muxer copies."""
    timed_metadata: bool = False
    """Whether it also holds the other timed metadata of an MP4 or QuickTime file, described after muxing."""
    user_data: bool = False
    """Whether it holds the user data of an MP4 or QuickTime file, which is added after muxing."""
    other_video: frozenset[str] = frozenset()
    """Codecs of further video tracks, which are copied."""
    attachments: bool = False
    """Whether it holds attached files."""
    covers: bool = False
    """Whether it holds cover images; as attachments if it has those."""
    chapters: bool = False
    """Whether it holds chapters."""
    rotation: bool = False
    """Whether it holds a display rotation. Otherwise the pixels are rotated."""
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
    channels_max: int | None = None
    """Largest number of channels in an audio track; None: no limit."""
    mp3_rates_hz: tuple[int, ...] = ()
    """The sample rates of MP3 that it can signal; empty: all."""
    sound: tuple[str, str] = ("aac", "aac")
    """Codecs to which unsupported audio is converted: one for lossy sources, one for lossless sources."""
    spare_audio: tuple[str, ...] = ()
    """Codecs that are tried next, in this order, if that one cannot take the audio."""
    is_stream: bool = False
    """Whether it is sent to a pipe or the network, which gets none of the input's global tags."""
    needs_layout: bool = False
    """Whether it holds PCM only with a layout that names a loudspeaker for each channel."""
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

    def for_live_input(self) -> Container:
        """Return the container for an input that cannot be read again, or for an output that is never completed.

        The further video tracks of a live source are usually other renditions of the same video.
        """
        return replace(self, timed_metadata=False, user_data=False, other_video=frozenset())

    def without_tracks(self) -> Container:
        """Return the container restricted to the main video track."""
        none: frozenset[str] = frozenset()
        fewer = replace(self.for_live_input(), audio=none, subtitle=none, data=none, sound=("", ""), text="")
        return replace(fewer, attachments=False, covers=False, chapters=False, lacks=self.lacks | {"timecode"})


_MP4_VIDEO = frozenset({"h264", "hevc", "av1", "vp9"})
_MOV_VIDEO = frozenset({"h264", "hevc", "prores", "dnxhr"})
_MKV_VIDEO = _MP4_VIDEO | {"prores", "ffv1"}
_WEBM_VIDEO = frozenset({"av1", "vp9"})
_MP4 = Container(
    "mp4",
    _MP4_VIDEO,
    _MP4_AUDIO | _MP4_PCM,
    frozenset({"mov_text", "dvd_subtitle"}),
    _GOPRO_DATA,
    timed_metadata=True,
    user_data=True,
    other_video=_MP4_VIDEO | _OLDER_VIDEO,
    covers=True,
    chapters=True,
    rotation=True,
    negative_times=True,
    tags=_ALL_TAGS,
    sound=("aac", "alac"),
    spare_audio=("pcm_s24le",),
    needs_layout=True,
    text="mov_text",
)
_MOV = replace(
    _MP4,
    muxer="mov",
    video=_MOV_VIDEO,
    other_video=_MOV_VIDEO | _OLDER_VIDEO,
    audio=_MP4_AUDIO - {"vorbis", "opus", "flac"} | _MOV_PCM | {"amr_nb"},
    subtitle=frozenset({"mov_text", "eia_608"}),
    needs_layout=False,
    covers=False,
)
_MKV = Container(
    "matroska",
    _MKV_VIDEO,
    _MKV_AUDIO,
    TEXT_SUBTITLES | _BITMAP_SUBTITLES,
    other_video=_MKV_VIDEO | _OLDER_VIDEO | {"vp8"},
    attachments=True,
    covers=True,
    chapters=True,
    rotation=True,
    time_base=_MILLISECOND,
    tags=_ALL_TAGS,
    sitings=frozenset({"left", "center", "topleft", "top"}),
    separate_alpha=True,
    sound=("aac", "flac"),
    spare_audio=("pcm_s24le",),
    text="subrip",
)
_WEBM = replace(
    _MKV,
    muxer="webm",
    video=_WEBM_VIDEO,
    other_video=_WEBM_VIDEO | {"vp8"},
    audio=frozenset({"opus", "vorbis"}),
    subtitle=frozenset({"webvtt"}),
    attachments=False,
    covers=False,
    sound=("opus", "opus"),
    spare_audio=(),
    text="webvtt",
)
_TS = Container(
    "mpegts",
    frozenset({"h264", "hevc"}),
    frozenset({"aac", "mp2", "mp3", "ac3", "eac3", "dts", "opus"}),
    frozenset({"dvb_subtitle", "dvb_teletext", "hdmv_pgs_subtitle"}),
    frozenset({"klv", "timed_id3"}),
    other_video=frozenset({"h264", "hevc", "mpeg2video"}),
    time_base=Fraction(1, 90000),
    lacks=frozenset({"date", "position", "timecode"}),
    spare_audio=("opus",),  # AAC's headers in a transport stream cannot describe 7.1
)
# Camcorders write 192-byte packets and Blu-ray's stream types. Other codecs would be marked as private data.
_M2TS = replace(
    _TS,
    audio=frozenset({"ac3", "eac3", "dts", "truehd", "pcm_bluray"}),
    sound=("ac3", "ac3"),
    spare_audio=(),
    options=(("mpegts_m2ts_mode", "1"),),
)
_AVI = Container(
    "avi",
    frozenset({"h264", "ffv1"}),
    frozenset({"aac", "mp3", "mp2", "ac3", "pcm_s16le", "pcm_s24le", "pcm_s32le", "pcm_u8", "pcm_alaw", "pcm_mulaw"}),
    time_base=Fraction(0),
    sound=("pcm_s16le", "pcm_s24le"),
    sound_times=False,
    lacks=frozenset({"position"}),
    tags=frozenset({"aspect"}),
)
_FLV = Container(
    "flv",
    frozenset({"h264"}),
    frozenset({"aac", "mp3"}),
    time_base=_MILLISECOND,
    audio_tracks_max=1,
    channels_max=2,  # for more, FFmpeg writes a packet of Enhanced FLV, which older readers take for another track
    mp3_rates_hz=(11025, 22050, 44100, 48000),
)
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
    sound=("aac", "pcm_s24le"),
    spare_audio=("pcm_s24le",),
    tags=frozenset({"aspect"}),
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


def _streamed(container: Container, *, fixed_header: bool = False) -> Container:
    return replace(container.for_live_input(), fixed_header=fixed_header, negative_times=False, is_stream=True)


_RTSP = Container(
    "rtsp",
    _TS.video,
    frozenset({"aac", "mp2", "mp3", "opus"}),  # RTP has no payload format in FFmpeg for AC-3, DTS or subtitles
    time_base=_TS.time_base,
    lacks=_TS.lacks,
    channels_max=2,  # FFmpeg cannot send Opus with more, and few clients play them in another codec
)

STREAMS: dict[str, Container] = {
    "mpegts": _streamed(_TS),
    "rtp_mpegts": _streamed(_TS),
    "rtsp": _streamed(_RTSP, fixed_header=True),
    "flv": _streamed(_FLV),
    "mp4": _streamed(_MP4, fixed_header=True),
    "matroska": _streamed(_MKV, fixed_header=True),
    "webm": _streamed(_WEBM),
    "nut": _streamed(_NUT),
}
"""What a pipe or a network stream carries, by FFmpeg's name of its muxer."""

_COMMON_SUFFIXES = (".mp4", ".mov", ".mkv")
# The suffixes of each demuxer's format, the usual one first.
_FORMAT_SUFFIXES = {
    "mov": (".mp4", ".m4v", ".mov", ".qt", ".3gp"),
    "matroska": (".mkv", ".webm"),
    "mpegts": (".ts", ".mts", ".m2ts"),
    "avi": (".avi",),
    "flv": (".flv",),
    "nut": (".nut",),
    "mxf": (".mov",),  # it is not written; the editors that read it do not open Matroska
}
_HEADER_ONLY = {"skip_frame": "all"}  # FFmpeg's option with which opening a file decodes nothing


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
    """Return the suffix of the input's format, or another if that cannot hold the codec."""
    demuxer, brand, is_intermediate = _describe_format(source)
    suffixes = _FORMAT_SUFFIXES.get(demuxer)
    if source.suffix.lower() in (suffixes or CONTAINERS):
        suffix = source.suffix
    else:
        suffix = ".mov" if brand.startswith("qt") else suffixes[0] if suffixes else ".mkv"
    codec = codec or ("prores" if is_intermediate else None)
    if codec is None or codec in CONTAINERS[suffix.lower()].video:
        return suffix
    return suffix_for(codec, suffix)


def _describe_format(source: Path) -> tuple[str, str, bool]:
    """Return the demuxer of a file, its major brand, and whether its video has an intermediate codec."""
    try:
        with open_video(source, _HEADER_ONLY) as container:
            demuxer, brand = container.format.name.partition(",")[0], container.metadata.get("major_brand", "")
            decoder = pick_video(container, source).codec_context
            return demuxer, brand, decoder is not None and decoder.codec.canonical_name in INTERMEDIATE_CODECS
    except LocalFileError:  # such as a name for images or chapters; a run reports an unreadable input itself
        return "", "", False


def suffix_for(codec: str, default: str = ".mkv") -> str:
    """Return the suffix of the most common container that can hold a video codec."""
    return next((suffix for suffix in _COMMON_SUFFIXES if codec in CONTAINERS[suffix].video), default)
