"""Encode live video with little delay, and mux it with its audio into a pipe or a network stream."""

import errno
import io
import signal
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from fractions import Fraction
from functools import partial
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import av

from stabilize.errors import OutputError
from stabilize.files.contexts import GeneratorContext
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.runtime.memory import memory_shortage
from stabilize.runtime.processes import ChildProcess
from stabilize.settings import EncodeConfig
from stabilize.terminal.streams import write_all
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.descriptions import log_encoding
from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.connection import HANDSHAKE_SCHEMES, Connection
from stabilize.video.encode.containers import STREAMS
from stabilize.video.encode.destinations import FORMATS, Destination, open_pipe, reader_gone
from stabilize.video.encode.encoder import FrameEncoder, ordinary_scheduling
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.plan import as_recording, plan_output
from stabilize.video.encode.remux import TrackCopy
from stabilize.video.encode.track_trial import with_tried_tracks
from stabilize.video.ffmpeg_log import failure_reason
from stabilize.video.frame import Frame

if TYPE_CHECKING:
    from stabilize.video.encode.http_upload import HttpUpload

HTTP_SCHEMES = ("http", "https")
KEY_FRAME_INTERVAL_S = 1.0  # A reader that joins late has to wait for one.
INTERLEAVE_MAX_US = 200_000  # for which video waits for audio that is missing
RATE_BUFFER_S = 0.5  # With a bit rate, a stream is at no time ahead of it by more than this.
UDP_PACKET_BYTES = 7 * 188  # whole packets of a transport stream, within one Ethernet frame
PRESETS = {"h264": "veryfast", "hevc": "ultrafast", "vp9": "8"}  # that keep up with a camera
LOW_DELAY_OPTIONS = {
    "libx264": {"tune": "zerolatency"},
    "libx265": {"tune": "zerolatency"},
    "libvpx-vp9": {"deadline": "realtime", "lag-in-frames": "0"},
}
MUXER_OPTIONS = {
    "mp4": {"movflags": "empty_moov+frag_discont+default_base_moof", "frag_duration": str(INTERLEAVE_MAX_US)},
    "matroska": {"cluster_time_limit": "0"},
    "webm": {"cluster_time_limit": "0"},
    "mpegts": {"pes_payload_size": "0"},
    "flv": {"flvflags": "no_duration_filesize"},
}
PAYLOAD_MUXERS = {"rtsp": "rtp", "rtp_mpegts": "mpegts"}  # to which these muxers hand their tracks
READER_GONE = (errno.EPIPE, errno.ECONNRESET, errno.ECONNABORTED, errno.ENOTCONN)


class StreamWriter(GeneratorContext):
    """Writes frames of one size, with the other tracks of their `source`, to a destination. A context manager.

    Raises UsageError for settings that do not fit. Raises OutputError if the destination cannot be reached, if its
    reader goes away, or if a server does not answer or takes no data for `patience_s`. Errors name only a URL's host.
    """

    def __init__(
        self,
        source: OpenInput,
        destination: Destination,
        config: EncodeConfig,
        size: tuple[int, int],
        *,
        patience_s: float,
        is_over: Callable[[], bool],
    ) -> None:
        self._source, self._destination, self._config = source, destination, config
        self._patience_s, self._is_over = patience_s, is_over
        self.plan = _plan_stream(source, destination, config, size)
        self._track_notes: list[Note] = []
        self._is_open = self._is_stuck = False  # the latter while a thread waits for the network
        self._has_failed = False  # once `_write_bytes` has caught an error
        self._write_error: BaseException | None = None
        self._upload: HttpUpload | None = None

    @property
    def warnings(self) -> tuple[Note, ...]:
        """What was lost or converted so far."""
        return (*self.plan.warnings, *self._track_notes)

    def write(self, frame: Frame) -> None:
        """Encode a frame, and send it with the audio up to its time."""
        with self._errors():
            self._send(partial(self._mux, self._encoder.encode(frame)))

    def _run(self) -> Iterator[None]:
        log_encoding(self.plan, self._config)
        with ExitStack() as stack:
            with self._errors():
                self._open(stack)
            yield
            if self._is_stuck or self._has_failed:  # A signal has ended a write to a reader that stalls.
                return
            with self._errors():
                self._send(partial(self._mux, self._encoder.finish() if self._encoder.frames else ()))
                self._send(self._copy.finish)
                self._send(self._output.close)
                self._is_open = False
                if self._upload is not None:
                    self._upload.finish()

    def _open(self, stack: ExitStack) -> None:
        destination, plan = self._destination, self.plan
        place = self._open_place(stack)
        muxer = destination.muxer
        options = _muxer_options(muxer)
        if muxer == "rtsp":
            options["timeout"] = str(round(self._patience_s * 1e6))
        self._output = av.open(place, "w", format=muxer, container_options=options)
        stack.callback(self._close, self._output)
        self._encoder = FrameEncoder(self._output, plan)
        self._encoder.stream.codec_context.max_b_frames = 0
        self._copy = TrackCopy(self._source.container, self._output, plan)
        self._track_notes = self._copy.warnings
        self._encoder.open_device()
        with ordinary_scheduling(), self._encoder.allocation_errors(), _default_stop_signals(destination):
            self._output.start_encoding()
        self._raise_write_error()
        self._is_open, self._source.tracks.indices = True, self._copy.indices
        self._copy.start(self._source.tracks)

    def _open_place(self, stack: ExitStack) -> Any:
        """Return what the muxer writes to: a URL that FFmpeg opens, or an object with the method `write`."""
        destination = self._destination
        if not destination.scheme:
            pipe = stack.enter_context(open_pipe(destination, self._is_over))
            return SimpleNamespace(write=partial(self._write_bytes, partial(write_all, pipe)))
        if destination.scheme in HTTP_SCHEMES:
            from stabilize.video.encode.http_upload import HttpUpload  # imported late: it loads OpenSSL

            self._upload = stack.enter_context(closing(HttpUpload(destination, self._patience_s)))
            self._upload.connect()
            return SimpleNamespace(write=partial(self._write_bytes, self._upload.write))
        if destination.scheme not in HANDSHAKE_SCHEMES:
            return _with_packet_size(destination)
        connection = Connection(destination.place, stack.enter_context(ChildProcess()))
        if not connection.connect(self._patience_s):
            raise self._timeout_error()
        stack.callback(self._close, connection)
        return SimpleNamespace(write=partial(self._write_bytes, connection.write))

    def _close(self, output: Any) -> None:
        if not self._is_stuck:  # otherwise a thread is still inside the container
            with suppress(av.FFmpegError, OSError, OutputError):
                self._send(output.close)

    def _write_bytes(self, write: Callable[[bytes], None], data: bytes) -> int:
        """Keep an error for `_send`, because PyAV would print it. Then discard what FFmpeg still flushes."""
        if not self._has_failed:
            try:
                write(data)
            except BaseException as error:  # noqa: BLE001 - also that of a stop signal
                self._has_failed, self._write_error = True, error
        return len(data)

    def _raise_write_error(self) -> None:
        error, self._write_error = self._write_error, None
        if error is not None:
            raise error

    def _mux(self, packets: Iterable[Any]) -> None:
        info = self.plan.info
        for packet in packets:
            # The muxer sends a packet only when it has a later one of each other track.
            ahead_s = Fraction(INTERLEAVE_MAX_US, 2_000_000)
            self._copy.copy_until(packet.dts * packet.time_base + info.origin_s + ahead_s)
            self._output.mux(packet)

    def _send(self, write: Callable[[], None]) -> None:
        """Call a function that writes. FFmpeg waits for the network without limit, so that runs in another thread."""
        if not self._destination.scheme:
            write()
            self._raise_write_error()
            return
        result: Future[None] = Future()

        def call() -> None:
            try:
                write()
                result.set_result(None)
            except BaseException as error:  # noqa: BLE001 - raised again in the caller
                result.set_exception(error)

        thread = threading.Thread(target=call, name="stabilize-network", daemon=True)
        self._is_stuck = True
        thread.start()
        thread.join(self._patience_s)
        if thread.is_alive():
            raise self._timeout_error()
        self._is_stuck = False
        result.result()
        self._raise_write_error()

    def _timeout_error(self) -> OutputError:
        what = "the reader has taken no data" if self._is_open else "the server has not answered"
        waited = f"{self._destination.name}: {what} for {self._patience_s:g} s; check it, or raise "
        return OutputError(Message(waited, Option("--timeout")))

    @contextmanager
    def _errors(self) -> Iterator[None]:
        """Convert errors to `OutputError`, without their cause: FFmpeg's own errors quote the whole URL."""
        name, scheme = self._destination.name, self._destination.scheme
        try:
            yield
        except av.ProtocolNotFoundError:
            reason = f"{name}: the installed FFmpeg libraries do not support {scheme}; pipe the output of "
            raise OutputError(Message(reason, Option("--format", "mpegts"), " to a program that does")) from None
        except (av.FFmpegError, OSError) as error:
            if memory_shortage(error):
                raise MemoryError from None
            if isinstance(error, TimeoutError) and error.errno is None:  # of one of Python's sockets
                raise self._timeout_error() from None
            if getattr(error, "errno", None) in READER_GONE or (self._is_open and isinstance(error, av.EOFError)):
                raise reader_gone(self._destination) from None
            advice = "; check the address, and that its server is running" if scheme else ""
            raise OutputError(f"{name}: cannot be written ({failure_reason(error)}){advice}") from None


def _plan_stream(
    source: OpenInput, destination: Destination, config: EncodeConfig, size: tuple[int, int]
) -> OutputPlan:
    """Plan like a recording, but with defaults that encode in real time and that every player decodes."""
    container, video = STREAMS[destination.muxer], source.info.video
    codec = config.codec or ("h264" if "h264" in container.video else "vp9")
    config = replace(config, codec=codec)
    if config.encoder == "software":
        pix_fmt = config.pix_fmt or ("yuv420p" if video.layout.bits == 8 and codec in PRESETS else None)
        config = replace(config, preset=config.preset or PRESETS.get(codec), pix_fmt=pix_fmt)
    plan = plan_output(source.info, f"stream{FORMATS[destination.format]}", config, size, container)
    plan = as_recording(replace(plan, info=replace(plan.info, size_bytes=0)))
    options = {"g": str(max(round(KEY_FRAME_INTERVAL_S * video.average_rate), 1))}
    options |= LOW_DELAY_OPTIONS.get(plan.encoding.encoder.library, {})
    options |= _rate_cap(plan.encoding)
    plan = replace(plan, encoding=replace(plan.encoding, options=plan.encoding.options | options))
    return with_tried_tracks(plan, source, partial(_open_in_memory, destination.muxer))


def _muxer_options(muxer: str) -> dict[str, str]:
    return {"flush_packets": "1", "max_interleave_delta": str(INTERLEAVE_MAX_US)} | MUXER_OPTIONS.get(muxer, {})


@contextmanager
def _open_in_memory(muxer: str, file: io.BytesIO) -> Iterator[Any]:
    """Open the muxer of a stream without its destination, for the trial of a track."""
    muxer = PAYLOAD_MUXERS.get(muxer, muxer)
    options = _muxer_options(muxer) | ({"packetsize": str(UDP_PACKET_BYTES)} if muxer == "rtp" else {})
    output = av.open(SimpleNamespace(write=file.write), "w", format=muxer, container_options=options)
    try:
        yield output
    finally:
        with suppress(av.FFmpegError):
            output.close()


def _rate_cap(encoding: Encoding) -> dict[str, str]:
    """Return the options that make an average bit rate the peak too. A link cannot save up what quiet scenes leave."""
    bit_rate = int(encoding.options.get("b", 0))
    if not bit_rate or encoding.encoder.library == "libsvtav1":  # which takes a peak only at constant quality
        return {}
    return {"maxrate": str(bit_rate), "bufsize": str(round(RATE_BUFFER_S * bit_rate))}


def _with_packet_size(destination: Destination) -> str:
    url = destination.place
    if destination.scheme != "udp" or "pkt_size=" in url:
        return url
    return f"{url}{'&' if '?' in url else '?'}pkt_size={UDP_PACKET_BYTES}"


@contextmanager
def _default_stop_signals(destination: Destination) -> Iterator[None]:
    """Let a stop signal end the process while PyAV connects. It holds the interpreter, so no handler could run."""
    is_blocking = bool(destination.scheme) and threading.current_thread() is threading.main_thread()
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    handlers = {number: handler for number, handler in handlers.items() if is_blocking and callable(handler)}
    for number in handlers:
        signal.signal(number, signal.SIG_DFL)
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
