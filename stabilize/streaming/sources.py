"""Where live video comes from: a pipe, a camera, a file that may still grow, the network."""

import os
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import av
from av.stream import Discard

from stabilize.errors import InputError, UsageError, file_errors
from stabilize.files.clock_repair import ClockRepair
from stabilize.files.images import is_pattern
from stabilize.files.videos import DEMUXERS, MAX_PIXELS, open_video
from stabilize.notes import live as live_notes
from stabilize.notes.messages import Message, Option
from stabilize.settings import DecodeConfig
from stabilize.streaming.arrival_times import DEFAULT_RATE, MJPEG_DEMUXERS, ArrivalTimes
from stabilize.streaming.jitter_buffer import JitterBuffer
from stabilize.streaming.newest import SilenceError
from stabilize.streaming.packets import LivePackets, first_frame
from stabilize.streaming.renditions import select_rendition
from stabilize.video.decode.container import pick_video
from stabilize.video.decode.hwaccel import with_hwaccel
from stabilize.video.decode.interlace_detection import with_flagged_interlacing, with_interlacing
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.decode.reader import read_frames
from stabilize.video.decode.timestamps import nominal_step
from stabilize.video.encode.destinations import check_url_spelling, without_secrets
from stabilize.video.frame import Frame
from stabilize.video.image_sequence import exact_rate
from stabilize.video.metadata.colour import Colour
from stabilize.video.probe import MediaInfo, VideoInfo, describe, probe
from stabilize.video.tracks import PassedTracks
from stabilize.video.y4m import MAGIC, Y4mHeader, is_interlaced, read_header, read_y4m

AUDIO_WAIT_PACKETS = 60  # one or two seconds of video; audio that has not begun by then is late
STDIN, STDIN_NAME = "-", "standard input"
# FFmpeg's input devices, as in v4l2:/dev/video0, and what they need. A camera of a Mac refuses the default rate.
CAMERAS: dict[str, dict[str, str]] = {
    "v4l2": {},
    "avfoundation": {"framerate": "30"},
    "dshow": {},
    "gdigrab": {},
    "x11grab": {},
}
# FFmpeg's options. The first drops what came while the format was looked for: right only for a camera.
NEWEST, AT_ONCE = {"fflags": "nobuffer"}, {"analyzeduration": "500000"}
# A file that grows has no end yet, where FFmpeg would look for its duration, and wait.
FOLLOW = AT_ONCE | {"follow": "1", "skip_estimate_duration_from_pts": "1"}
PIPE_BUFFER_BYTES = 4096  # A stop loses what is buffered, and the default would hold several small frames.
PLAYLISTS = (".m3u8", ".mpd")  # of HLS and DASH
SEGMENT_PAUSE_S = 15.0  # A segment lasts up to 10 s, and FFmpeg may notice the next one half a segment late.


@dataclass(frozen=True, slots=True)
class Opened:
    """Live video that is open."""

    input: OpenInput
    """What is in it, and the packets of its other tracks."""
    frames: Iterator[Frame]
    """In order; their times increase. Raises InputError where it breaks off."""
    header: Y4mHeader | None = None
    """Of a Y4M source."""
    warnings: Callable[[], tuple[str, ...]] = tuple
    """What was damaged so far."""
    buffer: JitterBuffer | None = None
    """Of a network source."""

    def close(self) -> None:
        """Close a source whose frames are no longer read."""
        if self.buffer is not None:
            self.buffer.stop()
            self.buffer.join()
        self.input.container.close()


@dataclass(frozen=True, slots=True)
class Source:
    """Where live video comes from."""

    name: str
    """For messages."""
    open: Callable[[], Opened] = field(repr=False)
    """Opens it, and reads until something can be seen; that may take for ever. Raises InputError."""
    waits: bool
    """Whether it waits for whoever reads it; a camera and the network go on without."""
    path: Path | None = None
    """Of a file."""
    pause_s: float = 0.0
    """How long it may send nothing while all is well."""
    pipe: Path | None = None
    """Of a named pipe."""


def find_source(
    name: str,
    follow: bool = False,
    patience_s: float = 10.0,
    fps: float | None = None,
    *,
    decode: DecodeConfig | None = None,
    counts_frames: bool = False,
) -> Source:
    """What "-", a camera (v4l2:/dev/video0), a file or an address means; nothing is opened yet.

    With `follow`, a file is read on while it grows. `fps` is asked of a camera, and is the rate of a stream without
    timestamps. A connection that is silent for `patience_s` is given up, even if nobody waits for it any more. With
    `counts_frames`, FFmpeg discards no frame while it opens a camera, so that a table of frame times stays in step.
    Raises UsageError.
    """
    check_url_spelling(name)
    decode = decode or DecodeConfig()
    kind, _, place = name.partition(":")
    is_address = place.startswith("//") and kind != "file"
    shown = without_secrets(name) if is_address else name
    if follow and (name == STDIN or kind in CAMERAS or is_address or _is_named_pipe(name)):
        raise UsageError(
            Message(
                Option("--follow"),
                f" applies only to a growing file, and {shown} is a stream: remove ",
                Option("--follow"),
            )
        )
    if name == STDIN:
        return Source(STDIN_NAME, partial(_pipe, None, decode, fps), waits=True)
    if kind in CAMERAS:
        options = CAMERAS[kind] | _rate_option(fps)
        newest = {} if counts_frames else NEWEST
        return Source(name, partial(_camera, name, kind, place, newest | options, decode), waits=False)
    if is_address:
        pause_s = SEGMENT_PAUSE_S if name.partition("?")[0].lower().endswith(PLAYLISTS) else 0.0
        open_address = partial(_open, shown, name, None, _rate_option(fps), timeout=patience_s + pause_s)
        open_stream = partial(_stream, open_address, shown, decode, breaks_off=True, protocol=kind.lower(), fps=fps)
        return Source(shown, open_stream, waits=False, pause_s=pause_s)
    if _is_named_pipe(name):
        return Source(name, partial(_pipe, name, decode, fps), waits=True, pipe=Path(name))
    if fps is not None:
        raise _own_rate_error(name)
    if follow:
        growing = file_errors()(partial(open_video, name, FOLLOW))
        return Source(name, partial(_stream, growing, name, decode), waits=True, path=Path(name))
    return Source(name, partial(_file, name, decode), waits=True, path=Path(name))


def _rate_option(fps: float | None) -> dict[str, str]:
    return {} if fps is None else {"framerate": f"{fps:g}"}


def _own_rate_error(name: str) -> UsageError:
    reason = f" applies only to a camera or a stream without timestamps, and {name} has its own frame rate: remove "
    return UsageError(Message(Option("--fps"), reason, Option("--fps")))


def _is_named_pipe(name: str) -> bool:
    try:
        return Path(name).is_fifo()
    except OSError:  # Opening it reports the reason.
        return False


def _file(name: str, decode: DecodeConfig) -> Opened:
    """A whole file is read as by `run`, with the same tags and tracks."""
    if is_pattern(name):
        raise UsageError(f"{name}: `live` does not read image sequences; use `stabilize run`")
    info = with_hwaccel(with_interlacing(probe(name), decode), decode.hwaccel)
    with file_errors():
        container = open_video(name)
    source = OpenInput(info, container, _tracks_of(info))
    reading = read_frames(source)
    return Opened(source, reading, warnings=lambda: reading.report.warnings)


def _pipe(path: str | None, decode: DecodeConfig, fps: float | None) -> Opened:
    """Open a named pipe, or standard input for None."""
    # Not sys.stdin: Python closes that at its end, and would abort where a thread still waits for a frame there.
    with file_errors():
        stream: Any = open(path or os.dup(0), "rb", PIPE_BUFFER_BYTES)  # noqa: SIM115
    start = stream.peek(len(MAGIC))
    name = path or STDIN_NAME
    if start.startswith(MAGIC) and fps is not None:
        stream.close()
        raise _own_rate_error(name)
    if start.startswith(MAGIC) and not is_interlaced(start):  # deinterlacing needs the frames of FFmpeg's reader
        header = read_header(stream)
        warnings: list[str] = []
        frames = read_y4m(stream, header, lambda: warnings.append(live_notes.last_frame_incomplete()))
        info = with_hwaccel(raw_info(header), decode.hwaccel)
        return Opened(OpenInput(info, None), frames, header, lambda: tuple(warnings))
    pipe = SimpleNamespace(read=stream.read1)  # FFmpeg gets what is there at once, instead of waiting for more
    options = {"format_whitelist": ",".join((DEMUXERS, *MJPEG_DEMUXERS))} | _rate_option(fps)
    return _stream(partial(_open, name, pipe, None, options), name, decode, fps=fps)


def _camera(name: str, kind: str, place: str, options: dict[str, str], decode: DecodeConfig) -> Opened:
    here = [camera for camera in CAMERAS if any(camera in names.split(",") for names in av.formats_available)]
    if kind not in here:
        raise InputError(
            f"{name}: the installed FFmpeg libraries do not support {kind}; supported camera inputs: "
            f"{', '.join(here) or 'none'}"
        )
    return _stream(partial(_open, name, place, kind, options), name, decode, breaks_off=True)


def _open(name: str, place: Any, camera: str | None, options: dict[str, str], timeout: float | None = None) -> Any:
    limits = {"max_pixels": str(MAX_PIXELS)}
    try:
        return av.open(place, format=camera, options=AT_ONCE | limits | options, timeout=timeout)
    except av.ProtocolNotFoundError:
        protocol = name.partition(":")[0]
        raise InputError(
            f"{name}: the installed FFmpeg libraries do not support {protocol}; pipe the video from a program that "
            f"does, for example: ffmpeg -i {name} -c copy -f mpegts - | stabilize live -"
        ) from None  # FFmpeg's own errors quote the whole URL
    except (av.ExitError, av.TimeoutError):
        raise SilenceError(name) from None
    except (av.FFmpegError, ValueError) as error:
        raise InputError(f"{name}: cannot be read ({str(getattr(error, 'strerror', None) or error).lower()})") from None


def _stream(
    open_container: Callable[[], Any],
    name: str,
    decode: DecodeConfig,
    *,
    breaks_off: bool = False,
    protocol: str = "",
    fps: float | None = None,
) -> Opened:
    """Video that can be read only once. Where it `breaks_off`, that is an error; a file or pipe just ends.

    A network source, which has a `protocol`, is read through a jitter buffer.
    """
    container = open_container()
    try:
        lacks_timestamps = container.format.flags & av.format.Flags.no_timestamps.value
        if fps is not None and not (lacks_timestamps or container.format.name in MJPEG_DEMUXERS):
            raise _own_rate_error(name)
        select_rendition(container)
        stream = pick_video(container, name)
        arrivals = _arrival_times(container, stream, fps, is_sent=bool(protocol))
        repair = ClockRepair(stream, is_sent=bool(protocol), clock=time.monotonic)
        packets = LivePackets(container, name, breaks_off, repair.repair if arrivals is None else arrivals.stamp)
        info = describe(container, stream, name, first_frame(packets, stream, name))
        tracks = tuple(track for track in info.tracks if container.streams[track.index].discard != Discard.all)
        video = info.video if arrivals is None else replace(info.video, average_rate=arrivals.rate)
        info = with_flagged_interlacing(replace(info, video=video, tracks=tracks), decode)
        info = with_hwaccel(info, decode.hwaccel, (stream, packets.first_packets(stream)))
        late = packets.late_tracks({track.index for track in info.tracks if track.kind == "audio"}, AUDIO_WAIT_PACKETS)
        info = replace(info, tracks=tuple(replace(track, is_late=track.index in late) for track in info.tracks))
    except BaseException:
        container.close()  # or it could not be opened again
        raise
    seen = packets.seen_packets(stream.index)
    source = OpenInput(info, container, _tracks_of(info), packets.demux, first_packets=seen)
    buffer = None
    if protocol:
        # Only a finished file or playlist has a duration, and a web server sends it as fast as it is read.
        is_recorded = protocol in ("http", "https") and bool(container.duration)
        interval_s = nominal_step(stream) * stream.time_base if arrivals is None else 1 / arrivals.rate
        buffer = JitterBuffer(packets.demux(), stream.index, interval_s, is_recorded=is_recorded)
        source = replace(source, demux=buffer.demux, skips=buffer.skips)
        if arrivals is not None:  # Frames that waited in the socket would get the wrong times.
            buffer.start()
    return _decoded(source, buffer)


def _arrival_times(container: Any, stream: Any, fps: float | None, *, is_sent: bool) -> ArrivalTimes | None:
    """Return the clock of an MJPEG stream. Arrivals mean nothing for a pipe, which waits, or for a download."""
    if container.format.name not in MJPEG_DEMUXERS:
        return None
    if fps is not None:
        return ArrivalTimes(stream, exact_rate(fps))
    return ArrivalTimes(stream, None if is_sent and not container.size else DEFAULT_RATE)


def _decoded(source: OpenInput, buffer: JitterBuffer | None) -> Opened:
    """Decode a stream. If it breaks off or falls silent, that is raised after the frames that the decoder holds."""
    errors: list[Exception] = []

    def packets_until_error(streams: Any = None) -> Iterator[Any]:
        assert source.demux is not None
        try:
            yield from source.demux(streams)
        except (InputError, SilenceError) as error:
            errors.append(error)

    def frames() -> Iterator[Frame]:
        yield from reading
        if errors:
            raise errors[0]

    reading = read_frames(replace(source, demux=packets_until_error))
    return Opened(source, frames(), warnings=lambda: reading.report.warnings, buffer=buffer)


def _tracks_of(info: MediaInfo) -> PassedTracks:
    """A queue for all other tracks, until a writer chooses among them."""
    tracks = PassedTracks()
    tracks.indices = frozenset(track.index for track in info.tracks) - {info.video.index}
    return tracks


def raw_info(header: Y4mHeader) -> MediaInfo:
    """Return what `probe` would for a stream of raw frames with this header."""
    geometry, layout, rate = header.geometry, header.layout, header.rate
    video = VideoInfo(
        *(0, "rawvideo", "", geometry.width, geometry.height, layout.name, layout, 1 / rate, rate, None, 0),
        start_s=0.0,
        sample_aspect_ratio=Fraction(geometry.pixel_aspect).limit_denominator(1000),
        rotation=0,
        display_matrix=None,
        colour=Colour(range=header.range, chroma_location=header.siting),
        hdr=None,
        interlaced=False,
        closed_captions=False,
    )
    return MediaInfo(Path(STDIN), "yuv4mpegpipe", 0, 0.0, video, (), (), {})
