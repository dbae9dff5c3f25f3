"""Small files with the container, codecs, audio and extra tracks of each maker's cameras.

Shares no code with stabilize. The MP4 files come from FFmpeg's QuickTime muxer with the maker's brand, because cameras
describe their PCM as QuickTime does, which the MP4 muxer refuses.
"""

import io
import struct
from collections.abc import Callable
from dataclasses import dataclass, field
from fractions import Fraction
from pathlib import Path

import av
import numpy as np

from tests import generated
from tests.gyro.readers import camera_writers, gpmf_writer
from tests.gyro.readers.camera_clips import CAPTURE, SPEC
from tests.stabilize.video.boxes import add, box
from tests.stabilize.video.tones import Sound, add_tones, tone_packets

TIMECODE = "10:20:30:04"
FRAMES = len(CAPTURE.frame_s)
TICK = Fraction(1, 90_000)
ENCODER_OPTIONS = {
    "libx264": {"preset": "ultrafast"},
    "libx265": {"preset": "ultrafast", "x265-params": "log-level=none"},
    "mpeg2video": {"qmax": "3"},
    "dnxhd": {"profile": "dnxhr_lb"},
}
type Samples = Callable[[], list[tuple[float, bytes]]]


@dataclass(frozen=True)
class Camera:
    """What a camera writes."""

    name: str
    """Of its files."""
    muxer: str
    sounds: tuple[Sound, ...]
    video: tuple[str, str] = ("libx264", "yuv420p")
    """Encoder and pixel format."""
    size: tuple[int, int] = (SPEC.width, SPEC.height)
    options: dict[str, str] = field(default_factory=dict)
    """Of the muxer."""
    data: dict[str, Samples] = field(default_factory=dict)
    """The (time in s, bytes) of each data track, by its four-character code."""
    has_timecode: bool = False
    has_subtitles: bool = False
    finish: Callable[[Path], object] = lambda path: None
    """Adds what FFmpeg cannot write."""


def record(camera: Camera, folder: Path) -> Path:
    """Write the generated hand-held clip as this camera would."""
    path = folder / camera.name
    with av.open(str(path), "w", format=camera.muxer, container_options=camera.options) as out:
        encoder, pix_fmt = camera.video
        video = out.add_stream(encoder, rate=Fraction(SPEC.fps), options=ENCODER_OPTIONS[encoder])
        context = video.codec_context
        (context.width, context.height), context.pix_fmt = camera.size, pix_fmt
        out.metadata.update({"timecode": TIMECODE} if camera.has_timecode else {})
        audio = [add_tones(out, sound) for sound in camera.sounds]
        others = [(_add_data_stream(out), samples()) for samples in camera.data.values()]
        if camera.has_subtitles:
            others.append((out.add_mux_stream("mov_text"), _every_frame(b"\0\x08ISO: 100")))
        for stream, _ in others:
            stream.time_base = TICK
        out.start_encoding()
        packets = [*_video_packets(video), *(one for track in others for one in _sample_packets(*track))]
        for stream, sound in zip(audio, camera.sounds, strict=True):
            packets += tone_packets(stream, sound, SPEC.duration_s)
        out.mux(sorted(packets, key=lambda packet: packet.dts * packet.time_base))
    _set_codes(path, list(camera.data))
    camera.finish(path)
    return path


def _add_data_stream(out):
    """PyAV gives the QuickTime muxer a data stream only from a template."""
    file = io.BytesIO()
    with av.open(file, "w", format="mp4") as sample:
        stream = sample.add_data_stream("bin_data")
        stream.time_base = TICK
        sample.mux(list(_sample_packets(stream, [(0.0, b"sample")])))
    file.seek(0)
    with av.open(file, "r") as template:
        return out.add_stream_from_template(template.streams[0])


def _video_packets(stream):
    with av.open(str(generated.generated_clip(SPEC))) as source:
        for number, frame in enumerate(source.decode(video=0)):
            frame.pts, frame.time_base, frame.pict_type = number, 1 / Fraction(SPEC.fps), 0
            yield from stream.encode(frame)
    yield from stream.encode(None)


def _sample_packets(stream, samples):
    ticks = [round(time_s / TICK) for time_s, _ in samples]
    steps = np.diff(ticks, append=max(round(SPEC.duration_s / TICK), ticks[-1] + 1)).tolist()
    for (_, content), tick, step in zip(samples, ticks, steps, strict=True):
        packet = av.Packet(content)
        packet.stream, packet.time_base = stream, TICK
        packet.pts, packet.dts, packet.duration = tick, tick, step
        yield packet


def _set_codes(path: Path, codes: list[str]) -> None:
    """FFmpeg describes every data track as GoPro's telemetry."""
    content, place = path.read_bytes(), 0
    for code in codes:
        place = content.index(b"gpmd", content.index(b"stsd", place))
        while content[place - 16 : place - 12] != b"stsd":
            place = content.index(b"gpmd", place + 4)
        content = content[:place] + code.encode() + content[place + 4 :]
    path.write_bytes(content)


def _every_frame(content: bytes) -> list[tuple[float, bytes]]:
    return [(time_s, content) for time_s in CAPTURE.frame_s]


def _gpmf() -> list[tuple[float, bytes]]:
    """Three payloads of 80 samples at 200 Hz."""
    counts = np.rint(CAPTURE.rate(np.arange(240) / gpmf_writer.RATE_HZ) * gpmf_writer.GYRO_SCALE)
    streams = (gpmf_writer.gyro_stream(counts[first : first + 80], first + 80) for first in (0, 80, 160))
    return [(0.4 * number, gpmf_writer.payload(stream)) for number, stream in enumerate(streams)]


def _rtmd() -> list[tuple[float, bytes]]:
    sets = (b"\0\x1c\1".ljust(28, b"\0") + one + bytes(16) for one in camera_writers.sony_sets(CAPTURE))
    return list(zip(CAPTURE.frame_s, sets, strict=True))


def _append(content: Callable[[], bytes]) -> Callable[[Path], object]:
    return lambda path: path.write_bytes(path.read_bytes() + content())


def _user_data(kind: bytes, body: bytes) -> Callable[[Path], object]:
    return lambda path: add(path, (b"moov", b"udta"), box(kind, body))


def _samsung_trailer() -> bytes:
    entry = struct.pack("<2xHI", 0x0A01, 14) + b"Image_UTC_Data" + b"1714566896000"
    directory = b"SEFH" + struct.pack("<II2xHII", 106, 1, 0x0A01, len(entry), len(entry))
    return box(b"sefd", entry, directory, struct.pack("<I", len(directory)), b"SEFT")


_AAC = Sound("aac", "stereo")
_TWOS = Sound("pcm_s16be", "2 channels")
_HEVC_10_BITS = ("libx265", "yuv420p10le")
_SONY = {"options": {"brand": "XAVC"}, "data": {"rtmd": _rtmd}}
_SONY_XML = _append(lambda: box(b"free", camera_writers.SONY_XML))
_GOPRO = {
    "video": ("libx264", "yuvj420p"),
    "options": {"brand": "mp41"},
    "data": {"gpmd": _gpmf, "fdsc": lambda: _every_frame(b"GP" + bytes(14))},
    "has_timecode": True,
    "finish": _user_data(b"FIRM", b"HD9.01.01.60.00"),
}
_AVCHD = {"mpegts_m2ts_mode": "1"}

CAMERAS = {
    "Sony XAVC S": Camera("C0001.MP4", "mov", (_TWOS,), finish=_SONY_XML, **_SONY),
    "Sony XAVC HS with four channels": Camera(
        "C0002.MP4", "mov", (Sound("pcm_s24be", "4 channels"),), _HEVC_10_BITS, finish=_SONY_XML, **_SONY
    ),
    "Sony XDCAM": Camera(
        "Clip0001.MXF", "mxf", (Sound("pcm_s24le", "mono"),) * 4, ("mpeg2video", "yuv422p"), has_timecode=True
    ),
    "Sony AVCHD with LPCM": Camera("00000.MTS", "mpegts", (Sound("pcm_bluray", "stereo"),), options=_AVCHD),
    "Sony AVCHD with surround sound": Camera("00001.MTS", "mpegts", (Sound("ac3", "5.1(side)"),), options=_AVCHD),
    "Canon EOS": Camera(
        "MVI_0001.MP4", "mov", (_TWOS,), ("libx264", "yuvj420p"), options={"brand": "mp42"}, has_timecode=True
    ),
    "Canon EOS in QuickTime": Camera(
        "MVI_0002.MOV", "mov", (Sound("pcm_s16le", "2 channels"),), ("libx264", "yuvj420p"), has_timecode=True
    ),
    "GoPro HERO": Camera("GH010001.MP4", "mov", (_AAC,), **_GOPRO),
    "GoPro with ambisonic audio": Camera("GS010002.360", "mov", (_AAC, Sound("pcm_s32le", "4 channels")), **_GOPRO),
    "DJI": Camera(
        "DJI_0001.MP4",
        "mp4",
        (_AAC,),
        _HEVC_10_BITS,
        data={"djmd": lambda: camera_writers.dji_packets(CAPTURE), "dbgi": lambda: _every_frame(b"debugging")},
        has_timecode=True,
        has_subtitles=True,
    ),
    "Insta360": Camera(
        "VID_00_001.insv", "mp4", (_AAC,), finish=_append(lambda: camera_writers.insta360_trailer(CAPTURE))
    ),
    "Android with CAMM": Camera(
        "VID_0001.mp4", "mp4", (Sound("aac", "mono"),), data={"camm": lambda: camera_writers.camm_packets(CAPTURE)}
    ),
    "Apple iPhone": Camera(
        "IMG_0001.MOV",
        "mov",
        (Sound("aac", "stereo", 44100),),
        _HEVC_10_BITS,
        data={"mebx": lambda: _every_frame(struct.pack(">IIH", 10, 1, 6))},
    ),
    "Samsung Galaxy": Camera("20240501_123456.mp4", "mp4", (_AAC,), finish=_append(_samsung_trailer)),
    "recorder with DNxHR": Camera(
        "A001.mxf", "mxf", (Sound("pcm_s24le", "mono"),) * 2, ("dnxhd", "yuv422p"), (256, 144), has_timecode=True
    ),
}
