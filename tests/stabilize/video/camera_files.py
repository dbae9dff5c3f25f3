"""What cameras put into their files: for each thing, a file that has it, and whether a file that was written has it.

Uses PyAV and numpy only and nothing of stabilize.
"""

import re
import shutil
import struct
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
from av.sidedata.sidedata import Type as SideData
from av.stream import Disposition

from tests.stabilize.video.boxes import SAMPLE_ENTRY, add, box, found
from tests.stabilize.video.clipmaker import picture, write
from tests.stabilize.video.in_step import late_by_s, write_in_step

POSITION = "+27.5916+086.5640/"
DATE = "2024-05-01T12:34:56.000000Z"
HLG = (9, 18, 9)  # primaries, transfer, matrix of an iPhone
CODEC_NAMES = {"aac": "AAC", "opus": "Opus", "alac": "ALAC", "flac": "FLAC", "pcm_s16le": "PCM", "pcm_s24le": "PCM"}
CODEC_NAMES |= {"mov_text": "timed text", "subrip": "SubRip", "webvtt": "WebVTT"}
QUICKTIME = (".mp4", ".mov")
ENTRY = (*SAMPLE_ENTRY, b"avc1")
LATEST_STEP_S = 0.001


@dataclass(frozen=True)
class Thing:
    """Something that cameras put into a file."""

    name: str
    what: str
    """What the product calls it: a kind of track, or the name of a loss; "": it says nothing of it."""
    write: Callable[[Path], Path]
    """Write a file that has it into a folder."""
    outcome: Callable[[Path, Path], str]
    """What became of it, from the input and an output: kept, lost, or another form."""


def _is(has: Callable[[Path], bool]) -> Callable[[Path, Path], str]:
    return lambda _, output: "kept" if has(output) else "lost"


def sound(name: str, encoder: str, suffix: str, **more: Any) -> Thing:
    """Sound that must stay in step to a millisecond, whatever becomes of it."""
    file = f"sound{suffix}"
    return Thing(name, "audio", lambda folder: write_in_step(folder / file, encoder, **more), _sound_outcome)


def _sound_outcome(source: Path, output: Path) -> str:
    before, after = (_sound_codec(path) for path in (source, output))
    assert abs(late_by_s(output) - late_by_s(source)) < LATEST_STEP_S
    is_same = before == after or (before, after) == ("mp2", "mp3")  # MP4 has one code for both
    return "kept" if is_same else CODEC_NAMES[after]


def _amr(folder: Path) -> Path:
    """PyAV has no AMR encoder. This file is from `write_in_step` with libopencore_amrnb at 8 kHz."""
    return Path(shutil.copy(Path(__file__).with_name("amr.3gp"), folder))


def _sound_codec(path: Path) -> str:
    with av.open(str(path)) as container:
        (stream,) = container.streams.audio
        return stream.codec_context.codec.canonical_name


def _tagged(folder: Path) -> Path:
    """As a phone writes it."""

    def setup(out: Any, stream: Any) -> None:
        context = stream.codec_context
        context.color_primaries, context.color_trc, context.colorspace = HLG
        stream.set_display_matrix((0, 1 << 16, 0, -(1 << 16), 0, 0, 0, 0, 1 << 30))
        out.metadata["creation_time"] = DATE

    path = write(folder / "phone.mp4", setup=setup)
    add(path, ENTRY, box(b"dvvC", bytes([1, 0, 8 << 1, 4 << 3 | 5, 4 << 4]), bytes(19)))
    add(path, ENTRY, box(b"amve", struct.pack(">IHH", 3140000, 15635, 16450)))
    text = POSITION.encode()
    return add(path, (b"moov", b"udta"), box(b"\xa9xyz", struct.pack(">HH", len(text), 0x15C7), text))


def _hdr10(folder: Path) -> Path:
    light = "master-display=G(13250,34500)B(7500,3000)R(34000,16000)WP(15635,16450)L(10000000,1):max-cll=1000,400"
    options = {"x265-params": f"log-level=none:{light}:hdr10=1"}
    return write(folder / "hdr10.mp4", codec="libx265", pix_fmt="yuv420p10le", options=options)


def _spherical(folder: Path) -> Path:
    path = write(folder / "sphere.mp4")
    add(path, ENTRY, box(b"st3d", bytes(4), b"\2"))
    full = bytes(4)  # version and flags
    projection = box(b"proj", box(b"prhd", full, bytes(12)), box(b"equi", full, bytes(16)))
    return add(path, ENTRY, box(b"sv3d", box(b"svhd", full, b"\0"), projection))


def _side_data(kind: SideData) -> Callable[[Path], bool]:
    return lambda path: kind in _first_frame(path).side_data


def _first_frame(path: Path) -> Any:
    with av.open(str(path)) as container:
        frames = list(container.decode(video=0))
        return frames[0]


def _colours(path: Path) -> bool:
    frame = _first_frame(path)
    return (frame.color_primaries, frame.color_trc, frame.colorspace) == HLG


def _has_tag(name: str, text: str) -> Callable[[Path], bool]:
    def has(path: Path) -> bool:
        with av.open(str(path)) as container:
            tags = [container.metadata, *(stream.metadata for stream in container.streams)]
            return any(key.lower() == name and value == text for each in tags for key, value in each.items())

    return has


def _date(path: Path) -> bool:
    """In a tag, or where camcorders put it: AVCHD's packs of date and time in the video, AVI's IDIT chunk."""
    data = path.read_bytes()
    return _has_tag("creation_time", DATE)(path) or any(
        stored in data for stored in (bytes.fromhex("1800202405 1901123456"), b"IDIT\x1a\0\0\0Wed May 01 12:34:56 2024")
    )


def _position(path: Path) -> bool:
    """Where phones look for it: ffprobe shows other boxes under the same name."""
    if path.suffix in QUICKTIME:
        return [body[4:] for body in found(path, b"moov", b"udta", b"\xa9xyz")] == [POSITION.encode()]
    return _has_tag("location", POSITION)(path)


def _timecoded(folder: Path) -> Path:
    return write(folder / "camera.mov", setup=lambda _, stream: stream.metadata.update(timecode="01:02:03:04"))


def _chaptered(folder: Path) -> Path:
    chapter = {"id": 0, "start": 0, "end": 400, "time_base": Fraction(1, 1000), "metadata": {"title": "One"}}
    return write(folder / "chapters.mkv", setup=lambda out, _: out.set_chapters([chapter]), time_base=Fraction(1, 1000))


def _has_chapters(path: Path) -> bool:
    with av.open(str(path)) as container:
        return [chapter["metadata"]["title"] for chapter in container.chapters()] == ["One"]


def _texts(source: Path, output: Path) -> str:
    before, after = (_read_texts(path) for path in (source, output))
    if not after:
        return "lost"
    assert [text[1:] for text in after] == [text[1:] for text in before] != []
    return "kept" if before == after else CODEC_NAMES[after[0][0]]


def _read_texts(path: Path) -> list[tuple[str, str, Fraction]]:
    """(codec, words, time in s) of each text."""
    with av.open(str(path)) as container:
        streams: Any = container.streams.subtitles
        return [
            (stream.codec_context.codec.canonical_name, text.dialogue.decode(), (packet.pts or 0) * packet.time_base)
            for stream in streams
            for packet in container.demux(stream)
            if packet.size > 2
            for text in packet.decode()
        ]


def telemetry(folder: Path, code: bytes = b"gpmd") -> Path:
    """Three packets of a GoPro, under the code of any maker."""
    path = folder / "action.mp4"
    frames = write(folder / "frames.mp4")
    with av.open(str(frames)) as source, av.open(str(path), "w") as out:
        video = out.add_stream_from_template(source.streams.video[0])
        data = out.add_data_stream("bin_data")
        data.time_base = Fraction(1, 1000)
        for packet in source.demux(video=0):
            if packet.size:
                packet.stream = video
                out.mux(packet)
        for number in range(3):
            sent: Any = av.Packet(b"DEVC" + bytes([number]) * 20)
            sent.stream, sent.time_base = data, data.time_base
            sent.pts = sent.dts = 150 * number
            sent.duration = 150
            out.mux(sent)
    path.write_bytes(path.read_bytes().replace(b"gpmd", code))
    return path


def _has_telemetry(path: Path) -> bool:
    with av.open(str(path)) as container:
        tracks = [stream for stream in container.streams if stream.type == "data"]
        return any(sum(bytes(p).startswith(b"DEVC") for p in container.demux(track)) == 3 for track in tracks)


def write_with_cover(path: Path) -> Path:
    """Write an MP4 with a cover image."""
    with av.open(str(path), "w") as out:
        stream, cover = out.add_stream("libx264", rate=25), out.add_stream("mjpeg", rate=25)
        stream.cctx.width, stream.cctx.height = cover.cctx.width, cover.cctx.height = 96, 64
        cover.cctx.pix_fmt, cover.disposition = "yuvj420p", av.stream.Disposition.attached_pic
        out.mux(cover.encode(picture(33, "yuvj420p")))
        out.mux(cover.encode(None))
        for number in range(5):
            out.mux(stream.encode(picture(number)))
        out.mux(stream.encode(None))
    return path


def cover_bytes(path: Path) -> list[bytes]:
    with av.open(str(path)) as container:
        covers = [s for s in container.streams.video if s.disposition & av.stream.Disposition.attached_pic]
        return [next(bytes(p) for p in container.demux(cover) if p.size) for cover in covers]


def two_videos(folder: Path) -> Path:
    """A second video track, whose frames show the numbers from 40, with a key frame at 0 and at 6."""
    first = write(folder / "first_track.mp4")
    second = write(folder / "second_track.mp4", numbers=range(40, 52), options={"g": "6", "sc_threshold": "0"})
    path = folder / "two.mp4"
    with av.open(str(first)) as one, av.open(str(second)) as other, av.open(str(path), "w") as out:
        streams = [out.add_stream_from_template(source.streams.video[0]) for source in (one, other)]
        streams[1].disposition = Disposition(0)  # only the first is the default
        for source, stream in zip((one, other), streams, strict=True):
            for packet in (packet for packet in source.demux() if packet.size):
                packet.stream = stream
                out.mux(packet)
    return path


def _has_second_video(path: Path) -> bool:
    with av.open(str(path)) as container:
        return len(container.streams.video) == 2 and len(list(container.decode(video=1))) == 12


def captioned(folder: Path, plain: Path | None = None) -> Path:
    """H.264 with two characters of CEA-608 in each frame, in an SEI message as ATSC A/72 defines it."""
    path = folder / "captions.ts"
    with av.open(str(plain or write(folder / "plain.ts"))) as source, av.open(str(path), "w") as out:
        video = out.add_stream_from_template(source.streams.video[0])
        for number, packet in enumerate(packet for packet in source.demux() if packet.size):
            user_data = b"\xb5\x00\x31GA94\x03\x41\xff\xfc" + bytes([0x41 + number, 0x61 + number]) + b"\xff"
            sei = b"\0\0\1\x06\x04" + bytes([len(user_data)]) + user_data + b"\x80"
            sent: Any = av.Packet(re.sub(b"(?=\0\0\1[\x01\x41\x65])", lambda _, sei=sei: sei, bytes(packet), count=1))
            sent.stream, sent.time_base, sent.pts, sent.dts = video, packet.time_base, packet.pts, packet.dts
            sent.is_keyframe = packet.is_keyframe
            out.mux(sent)
    return path


def captions_of(path: Path) -> list[bytes]:
    """The caption data of each frame, as FFmpeg decodes it."""
    with av.open(str(path)) as container:
        return [bytes(frame.side_data.get(SideData.A53_CC) or b"") for frame in container.decode(video=0)]


def _with_settings(folder: Path) -> Path:
    return add(write(folder / "settings.mp4"), (b"moov", b"udta"), box(b"SETT", b"settings"))


def _with_trailer(folder: Path) -> Path:
    path = write(folder / "trailer.mp4")
    path.write_bytes(path.read_bytes() + b"appended by the camera")
    return path


def _is_upright(path: Path) -> str:
    frame = _first_frame(path)
    return "kept" if frame.rotation == -90 else "applied" if frame.width < frame.height else "lost"


def _is_short(path: Path) -> bool:
    with av.open(str(path)) as container:
        ends = [(p.pts or p.dts or 0) * Fraction(p.time_base) for p in container.demux() if p.size]
        return max(ends) < 2


THINGS = (
    sound("AAC", "aac", ".mp4"),
    sound("PCM, 16 bit (Sony, Canon)", "pcm_s16be", ".mov"),
    sound("PCM, 24 bit", "pcm_s24le", ".mov"),
    sound("PCM, 8 bit (old cameras)", "pcm_u8", ".avi"),
    sound("MP3", "libmp3lame", ".avi"),
    sound("MP2 (HDV, broadcasts)", "mp2", ".ts"),
    sound("AC-3 (AVCHD)", "ac3", ".ts"),
    sound("Opus", "libopus", ".mkv"),
    sound("FLAC", "flac", ".mkv"),
    Thing("AMR (old phones)", "audio", _amr, _sound_outcome),
    Thing(
        "MP4 subtitles (DJI flight data)",
        "subtitle",
        lambda f: write(f / "text.mp4", subtitle="mov_text"),
        _texts,
    ),
    Thing(
        "Matroska subtitles",
        "subtitle",
        lambda f: write(f / "text.mkv", subtitle="subrip", time_base=Fraction(1, 1000)),
        _texts,
    ),
    Thing("chapters", "chapters", _chaptered, _is(_has_chapters)),
    Thing("rotation tag", "rotation", _tagged, lambda _, output: _is_upright(output)),
    Thing("colour tags (HLG, BT.2020)", "colours", _tagged, _is(_colours)),
    Thing("HDR10", "HDR10", _hdr10, _is(_side_data(SideData.MASTERING_DISPLAY_METADATA))),
    Thing("HDR viewing environment", "ambient light", _tagged, _is(_side_data(SideData.AMBIENT_VIEWING_ENVIRONMENT))),
    Thing("Dolby Vision", "Dolby Vision", _tagged, _is(lambda path: b"dvvC" in path.read_bytes())),
    Thing("360-degree metadata", "360 degrees", _spherical, _is(_side_data(SideData.SPHERICAL))),
    Thing("3-D metadata", "3-D", _spherical, _is(_side_data(SideData.STEREO3D))),
    Thing("GPS position", "position", _tagged, _is(_position)),
    Thing("recording date", "date", _tagged, _is(_date)),
    Thing("timecode", "timecode", _timecoded, _is(_has_tag("timecode", "01:02:03:04"))),
    Thing("GoPro telemetry", "data", telemetry, _is(_has_telemetry)),
    Thing("timed metadata (Sony, DJI, Apple, CAMM)", "data", lambda f: telemetry(f, b"rtmd"), _is(_has_telemetry)),
    Thing(
        "user data (GoPro's settings and HiLights)",
        "camera data",
        _with_settings,
        _is(lambda path: b"SETTsettings" in path.read_bytes()),
    ),
    Thing("trailer (Insta360, Samsung)", "trailer", _with_trailer, _is(lambda path: b"appended" in path.read_bytes())),
    Thing("second video track (H.264)", "video", two_videos, _is(_has_second_video)),
    Thing("closed captions", "closed captions", captioned, _is(lambda path: all(captions_of(path)))),
    Thing("timing, non-zero start PTS", "", lambda f: write_in_step(f / "late.mkv", start_s=20_000), _is(_is_short)),
)
