"""Check that chapters can be stream-copied into one file, and carry differing codec parameter sets in-band."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from stabilize.errors import InputError, UsageError
from stabilize.notes.messages import Message, Option
from stabilize.video.decode.open_input import reopen
from stabilize.video.encode.containers import CONTAINERS, Container
from stabilize.video.encode.track_plan import TrackPlan, check_tracks, is_regenerated, refusal
from stabilize.video.probe import MediaInfo, Track, probe

_START_CODES = (b"\0\0\1", b"\0\0\0\1")
_SELF_CONTAINED = ("av1", "vp8", "vp9", "mjpeg", "prores")  # each key frame has all that its decoder needs
_NAL_LENGTH_BYTE = {"h264": 4, "hevc": 21}  # in the decoder configuration record (ISO/IEC 14496-15)


@dataclass(frozen=True, slots=True)
class ChapterFile:
    """A probed chapter."""

    info: MediaInfo
    tracks: tuple[Track, ...]
    """The tracks that are joined, other than the main video."""
    audio_formats: tuple[str, ...]
    """Sample rate and channels of each audio track, for messages."""
    extradata: dict[int, bytes]
    """Codec parameters, by stream index."""


def inspect_chapter(file: Path) -> ChapterFile:
    """Probe a chapter. Raises InputError."""
    info = probe(file)
    _, container = joined_container(info)
    others = (one for one in info.tracks if one.index != info.video.index)
    tracks = tuple(one for one in others if one.kind == "audio" or _is_copied(one, container))
    with reopen(info) as source:
        coded = {s.index: s.codec_context for s in source.container.streams if s.codec_context is not None}
        tracks = tuple(one for one in tracks if one.kind != "audio" or one.index in coded)
        audio = (coded[one.index] for one in tracks if one.kind == "audio")
        formats = tuple(f"{one.sample_rate} Hz, {one.layout.nb_channels} ch" for one in audio)
        return ChapterFile(info, tracks, formats, {index: bytes(one.extradata or b"") for index, one in coded.items()})


def _is_copied(track: Track, container: Container) -> bool:
    is_timed = track.kind in ("subtitle", "data", "video") and not (track.is_cover or is_regenerated(track, container))
    return is_timed and refusal(track, container) is None


def with_common_tracks(chapters: Sequence[ChapterFile]) -> list[ChapterFile]:
    """Return the chapters without those data and further video tracks whose number or format differs between them."""

    def formats(chapter: ChapterFile, like: Track) -> list[tuple[str, bytes]]:
        similar = (one for one in chapter.tracks if (one.kind, one.tag) == (like.kind, like.tag))
        return [(one.codec, chapter.extradata.get(one.index, b"")) for one in similar]

    def is_common(track: Track) -> bool:
        is_optional = track.kind in ("data", "video")
        return not is_optional or all(formats(one, track) == formats(chapters[0], track) for one in chapters)

    return [replace(chapter, tracks=tuple(filter(is_common, chapter.tracks))) for chapter in chapters]


def joined_container(info: MediaInfo) -> tuple[str, Container]:
    """Return the suffix and the container of the joined file: the chapters' own where possible, else Matroska."""
    suffix = {"mov": ".mp4", "mpegts": ".ts", "avi": ".avi"}.get(info.container.partition(",")[0], ".mkv")
    if suffix == ".ts" and info.path.suffix.lower() in (".mts", ".m2ts"):
        suffix = ".m2ts"
    if suffix == ".mp4":
        mp4 = CONTAINERS[suffix]
        is_held = info.video.codec in mp4.video and all(t.codec in mp4.audio for t in info.tracks if t.kind == "audio")
        suffix = suffix if is_held else ".mov"
    return suffix, CONTAINERS[suffix]


def lost_tracks(chapter: ChapterFile) -> list[TrackPlan]:
    """Return the tracks of a chapter that the joined file does not have."""
    _, container = joined_container(chapter.info)
    others = (one for one in check_tracks(chapter.info, container) if one.track not in chapter.tracks)
    return [one for one in others if not is_regenerated(one.track, container)]


def video_format(info: MediaInfo) -> dict[str, str]:
    """Return the properties of a video track that cannot change within a file, by their names in messages."""
    video, colour = info.video, info.video.colour
    return {
        "video codec": video.codec,
        "frame size": f"{video.width}x{video.height}",
        "pixel format": video.pix_fmt,
        "pixel aspect ratio": str(video.sample_aspect_ratio),
        "rotation": f"{video.rotation} degrees",
        "colour space": f"{colour.primaries_name}/{colour.transfer_name}/{colour.matrix_name}",
    }


def _format(chapter: ChapterFile) -> dict[str, str]:
    info = chapter.info
    return {
        **video_format(info),
        "container": info.container.partition(",")[0],
        "frame rate": str(info.video.average_rate) if info.container == "avi" else "",  # AVI has no timestamps
        "track layout": ", ".join(f"{one.codec} {one.kind}" for one in chapter.tracks) or "none",
        "audio format": "; ".join(chapter.audio_formats),
    }


def check_match(chapters: Sequence[ChapterFile]) -> None:
    """Raise UsageError, naming the file and the property, unless all chapters have the format of the first."""
    expected = _format(chapters[0])
    for chapter in chapters[1:]:
        for name, value in _format(chapter).items():
            if value != expected[name]:
                raise _mismatch(chapter, chapters[0], f"its {name} is {value} instead of {expected[name]}")


def _mismatch(chapter: ChapterFile, first: ChapterFile, reason: str) -> UsageError:
    return UsageError(
        Message(
            f"{chapter.info.path}: cannot be joined with {first.info.path.name}: {reason}; ",
            Option("--join"),
            " is for the chapters of one recording, so stabilise this file separately",
        )
    )


def key_frame_prefixes(chapters: Sequence[ChapterFile]) -> list[bytes]:
    """Return the parameter sets to put before each key frame of each chapter; empty where none are needed.

    The joined file's header has only those of the first chapter. If others differ, every key frame of every chapter
    repeats its own, so that decoding is also right after a seek. Raises UsageError for a codec that cannot do that.
    """
    first, records = chapters[0], [one.extradata[one.info.video.index] for one in chapters]
    codec = first.info.video.codec
    if len(set(records)) == 1 or codec in _SELF_CONTAINED or first.info.container == "mpegts":
        return [b""] * len(chapters)
    if all(record.startswith(_START_CODES) for record in records):
        return records
    at = _NAL_LENGTH_BYTE.get(codec)
    sizes = [(one[at] & 3) + 1 if at and one[:1] == b"\1" and len(one) > at else 0 for one in records]
    for chapter, record, size in zip(chapters, records, sizes, strict=True):
        if record != records[0] and (not size or size != sizes[0]):
            raise _mismatch(chapter, first, f"it was encoded with other {codec} parameters")
    try:
        return [b"".join(len(nal).to_bytes(sizes[0]) + nal for nal in _parameter_sets(codec, one)) for one in records]
    except (IndexError, OverflowError) as error:
        raise InputError(f"{first.info.path}: the {codec} parameters of one of its chapters are damaged") from error


def _parameter_sets(codec: str, record: bytes) -> Iterator[bytes]:
    """Yield the NAL units of an avcC or hvcC record: arrays of units, each unit after its 16-bit length."""
    is_hevc = codec == "hevc"
    position = 23 if is_hevc else 5
    for array in range(record[22] if is_hevc else 2):
        if is_hevc:
            count, position = int.from_bytes(record[position + 1 : position + 3]), position + 3
        else:
            count, position = record[position] & (0xFF if array else 0x1F), position + 1
        for _ in range(count):
            start = position + 2
            position = start + int.from_bytes(record[position:start])
            yield record[start:position]
