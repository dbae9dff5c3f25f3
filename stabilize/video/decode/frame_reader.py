"""Decode the frames of a span with exact timestamps, and count those that are damaged or missing."""

import math
import threading
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from dataclasses import replace
from fractions import Fraction
from itertools import chain, islice
from typing import Any, Self

import av

from stabilize.errors import InputError
from stabilize.files.reading import PathLike
from stabilize.notes.input import converted_video
from stabilize.runtime.memory import memory_shortage
from stabilize.runtime.parallel import cores
from stabilize.video.buffers import convert_decoded, frame_layout
from stabilize.video.decode import frame_orientation
from stabilize.video.decode.completeness import DecodeRecord, Missing
from stabilize.video.decode.container import check_size, decoder_of, open_container, pick_video
from stabilize.video.decode.deinterlace import Interlacing, deinterlace_frames
from stabilize.video.decode.demuxer import Demuxer
from stabilize.video.decode.header_length import declared_end, declared_frames
from stabilize.video.decode.hwaccel import hardware_decoder
from stabilize.video.decode.open_input import OpenInput, check_unchanged, reopen
from stabilize.video.decode.read_report import ReadReport
from stabilize.video.decode.timestamps import PresentationClock, nominal_step, repair_times
from stabilize.video.decode.truncation import is_truncated
from stabilize.video.frame import PixelLayout
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.span import WHOLE, EntryPoint, InexactSeekError, Span, can_seek, seek_times
from stabilize.video.tracks import PassedTracks

_THREADS_MAX = 8  # each has a frame in memory
_PIXELS_PER_THREAD = 640 * 540  # that one thread decodes as fast as the analysis takes frames
_SINGLE_THREAD_PIXELS_MAX = 1920 * 1088  # up to this size, the other stages keep a second core busy
_LIVE_RECORD_FRAMES = 100_000  # after which it is counted what is missing, and forgotten: live video has no end
_END_GAP_S_MAX = 0.5  # tolerated difference between the last frame and the duration in the header
type Source = PathLike | MediaInfo | OpenInput  # a probed file must not have changed since
type FrameFormat = tuple[int, int, PixelLayout]  # width, height, layout


class _DrainError(Exception):
    """A bad packet near the end has cost the frames in the decoder's other threads: PyAV stops draining at an error."""


class FrameReader[T]:
    """An iterator over the frames of a span. `report` counts them and is updated at every step.

    In `report`, `repaired_pts` counts all frames that were decoded, which may begin before the span. The file is closed
    at the end or by `close`. Raises `InputError` at the first `next` if the file cannot be opened, and at the end if no
    frame could be decoded.
    """

    def __init__(self, source: Source, convert: Callable[[int, Any], T], options: dict[str, str], span: Span) -> None:
        self.report = ReadReport()
        # A part is read by itself, as that begins with a search for its first frame.
        self._shared = source if isinstance(source, OpenInput) and not source.info.is_part else None
        self._info, self._path = _resolve(source, span)
        span = self._info.span if self._info is not None and span == WHOLE else span
        self._span = span
        self._has_time_jumps = self._info is not None and self._info.has_time_jumps
        self._interlacing = (self._info and self._info.video.interlacing) or Interlacing()
        self._coded = _coded_span(span, self._interlacing.ticks)
        self._options = options
        self._may_use_threads = True
        self._end_pts = 0
        self._next_pts = span.start  # earlier frames are outside of the span, or were yielded already
        self._items = self._read(convert)
        self._lock = threading.Lock()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        try:
            with self._lock:
                return next(self._items)
        except (av.FFmpegError, OSError) as error:
            if memory_shortage(error):
                raise
            reason = str(getattr(error, "strerror", None) or error).lower()
            raise InputError(f"{self._path}: cannot be read ({reason})") from error

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the file."""
        self._items.close()

    def has_defects(self) -> bool:
        """Return whether the frames read so far cause a warning. Another thread than the reading one may ask.

        `report` alone does not tell: missing frames are counted at the end.
        """
        with self._lock:
            if self.report.warnings or not self.report.frames:
                return bool(self.report.warnings)
            assert self._next_pts is not None
            so_far = _coded_span(replace(self._span, stop=self._next_pts), self._interlacing.ticks)
            return self._record.missing(so_far) != Missing()

    def _count(self, **more: int) -> None:
        if any(more.values()):
            self.report = replace(self.report, **{name: getattr(self.report, name) + n for name, n in more.items()})

    def _read(self, convert: Callable[[int, Any], T]) -> Generator[T]:
        from_beginning = self._shared is not None
        while True:
            try:
                with self._open() as container:
                    yield from self._read_container(container, convert, from_beginning)
                return
            except InexactSeekError:
                from_beginning = True
            except _DrainError:  # the packets of other tracks have all been passed on
                self._may_use_threads, self._shared = False, None
            self.report = ReadReport(frames=self.report.frames)  # the frames so far are correct; read the others anew

    @contextmanager
    def _open(self) -> Iterator[Any]:
        if self._shared is not None:
            yield self._shared.container
        elif self._info is None:
            with open_container(self._path) as container:
                yield container
        else:
            with reopen(self._info) as source:
                yield source.container

    def _read_container(self, container: Any, convert: Callable[[int, Any], T], from_beginning: bool) -> Generator[T]:
        stream = pick_video(container, self._path)
        self._demuxer = Demuxer(container, stream, has_time_jumps=self._has_time_jumps)
        decoder = decoder_of(stream)
        threads = 1
        if not decoder.is_open:  # that of live video is: its first frame was looked at
            threads = self._decoder_threads(container, stream)
            decoder.thread_type, decoder.thread_count, decoder.options = "AUTO", threads, self._options
        self._is_threaded = threads > 1
        self._record = DecodeRecord(container.format.name, stream.time_base, positions=decoder is stream.codec_context)
        decoder = hardware_decoder(stream, self._info) or decoder
        seeks = not from_beginning and can_seek(container, stream, self._coded)
        try:
            pictures = self._frames_with_times(container, stream, decoder, seeks)
            if self._interlacing.made_whole:
                pictures = deinterlace_frames(pictures, Fraction(stream.time_base), self._interlacing)
            for pts, frame in pictures:
                if self._span.stop is not None and pts >= self._span.stop:
                    break
                if self._next_pts is None or pts >= self._next_pts:
                    self._count(frames=1)
                    self._end_pts = (pts + (frame.duration or 0)) // self._interlacing.ticks
                    self._next_pts = pts + 1
                    yield convert(pts, frame)
                if self._shared and self._shared.demux and self._record.frames_received >= _LIVE_RECORD_FRAMES:
                    self._count_losses(Span(stop=pts // self._interlacing.ticks))
                    self._record.reset()
            else:
                self._check_truncation(container)
            self._count_missing(container, stream, seeks)
        finally:
            _flush(decoder)
        if not self._record.frames_received and not self.report.frames:
            why = self.report.failure or "its video track is empty"
            raise InputError(f"{self._path}: no frame could be decoded ({why})")

    def _decoder_threads(self, container: Any, stream: Any) -> int:
        """A truncated file gets one thread, because it would most likely end in a `_DrainError`."""
        context = stream.codec_context
        threads = _threads(context.width, context.height) if self._may_use_threads else 1
        return 1 if threads > 1 and is_truncated(self._path, container.format.name) else threads

    def _frames_with_times(self, container: Any, stream: Any, decoder: Any, seeks: bool) -> Iterator[tuple[int, Any]]:
        """Yield frames with strictly increasing times. After a seek, the first ones may lie before the span."""
        if seeks:
            return self._check_increasing(
                self._in_one_format(self._frames_from_entry(container, stream, decoder), self._probed_format())
            )
        timed = self._choose_times(self._in_one_format(self._decode(container, stream, decoder)))
        return repair_times(timed, nominal_step(stream), lambda: self._count(repaired_pts=1))

    def _check_increasing(self, frames: Iterator[Any]) -> Iterator[tuple[int, Any]]:
        """Yield (pts, frame). Raises InexactSeekError if a time would need repair."""
        last: int | None = None
        for frame in frames:
            if frame.pts is None or (last is not None and frame.pts <= last) or self._demuxer.unexpected_jumps:
                raise InexactSeekError
            last = frame.pts
            yield frame.pts, frame

    def _frames_from_entry(self, container: Any, stream: Any, decoder: Any) -> Iterator[Any]:
        """Seek and yield frames that are the same as in a full read, the first not after the start of the span.

        Raises InexactSeekError if there is no such place.
        """
        assert self._coded.start is not None
        for time in islice(seek_times(stream, self._coded.start), 1 if self._has_time_jumps else None):
            _flush(decoder)
            self._record.reset()
            entry = EntryPoint(self._coded.start)
            try:
                self._demuxer.seek(float(time * stream.time_base), time)
            except av.FFmpegError:
                break
            frames = self._decode(container, stream, decoder, entry)
            first = next((frame for frame in frames if entry.is_reached(frame)), None)
            # A picture made of fields needs the frame before its own, too.
            lead = list(islice(frames, int(self._interlacing.made_whole)))
            is_early = [frame.pts is not None and frame.pts < self._coded.start for frame in lead]
            if first is not None and entry.is_clean(first) and is_early == [True] * self._interlacing.made_whole:
                yield from chain((first, *lead), frames)
                return
            frames.close()
        raise InexactSeekError

    def _decode(self, container: Any, stream: Any, decoder: Any, entry: EntryPoint | None = None) -> Generator[Any]:
        packets = self._demux(container, stream)
        for packet in entry.skip_to_entry(packets) if entry is not None else packets:
            if packet is not None:
                self._record.add_sent(packet)
            try:
                frames = list(decoder.decode(packet))
            except av.FFmpegError:
                self._record.add_refused(packet)
                frames = []
            if packet is None:
                _flush(decoder)
            for frame in frames:
                self._record.add_received(frame)
                self._count(damaged=int(frame.is_corrupt and self._coded.contains(frame.pts)))
                yield frame
        if self._is_threaded and self._record.lacks_last_frames():
            raise _DrainError

    def _demux(self, container: Any, stream: Any) -> Iterator[Any]:
        """Yield the packets of the stream, then None to flush the decoder. Queue those of other tracks."""
        tracks = self._shared.tracks if self._shared is not None else PassedTracks()
        demux = (self._shared and self._shared.demux) or self._demuxer.packets
        streams = [s for s in container.streams if s is stream or s.index in tracks.indices]
        follows_skip = False
        try:
            for packet in demux() if self._record.needs_all_streams else demux(streams):
                if packet.size:  # an empty packet would flush the decoder
                    self._record.add_demuxed(packet)
                    if packet.stream is not stream:
                        tracks.add(packet)
                    elif self._shared is not None and self._shared.skips(packet):
                        follows_skip = True
                    else:
                        if follows_skip and packet.is_keyframe:  # The decoder has to start anew, as after a seek.
                            yield None
                        follows_skip = False
                        yield packet
        except av.FFmpegError as error:
            self.report = replace(self.report, failure=str(error.strerror).lower())
            tracks.is_cut_short = bool(tracks.indices)
        yield None

    def _choose_times(self, frames: Iterator[Any]) -> Iterator[tuple[int | None, Any]]:
        clock, jumps = PresentationClock(), 0
        for frame in frames:
            time = clock(frame.pts, frame.dts)
            jumps_before, jumps = jumps, self._demuxer.unexpected_jumps
            self._count(repaired_pts=int(frame.pts is not None and time != frame.pts) + jumps - jumps_before)
            yield time, frame

    def _count_losses(self, span: Span) -> Missing:
        missing = self._record.missing(span)
        self._count(lost=missing.undecoded, gaps=missing.in_gaps, hidden=missing.hidden)
        return missing

    def _check_truncation(self, container: Any) -> None:
        """At the end of the file, report if that is earlier than its container declares."""
        is_live = self._shared is not None and self._shared.demux is not None
        if not is_live and not self.report.failure and is_truncated(self._path, container.format.name):
            self.report = replace(self.report, failure="it is truncated")

    def _count_missing(self, container: Any, stream: Any, after_seek: bool) -> None:
        """Count missing frames, by the packets and by the header."""
        missing = self._count_losses(self._coded)
        if self._span.stop is not None or self._has_time_jumps or self._demuxer.unexpected_jumps:
            return
        header_frames = None if after_seek else declared_frames(container, stream)
        if header_frames is not None:
            self._count(missing=max(0, header_frames - self._record.packets_sent - missing.in_gaps))
        elif (end := declared_end(container, stream, bool(self.report.failure))) is not None:
            tolerance_s = 0 if self.report.failure else _END_GAP_S_MAX
            if (end - self._end_pts) * stream.time_base > tolerance_s:
                self._count(missing=round((end - self._end_pts) / nominal_step(stream)))

    def _in_one_format(self, frames: Iterator[Any], target: FrameFormat | None = None) -> Iterator[Any]:
        """Yield all frames in one size and layout, by default those of the first frame."""
        if self._info is not None and self._info.video.codec == frame_orientation.CODEC:
            frames = frame_orientation.in_one_orientation(frames, self._info.video)
        for frame in frames:
            check_size(frame.width, frame.height, self._path)
            if target is None:
                target = frame.width, frame.height, frame_layout(frame)
                if self._info is not None:
                    check_unchanged(self._info, target == self._probed_format())
            width, height, layout = target
            is_resized = (frame.width, frame.height) != (width, height)
            if not is_resized and frame.format.name == layout.name:
                yield frame
                continue
            if self._coded.contains(frame.pts):
                shown = self._interlacing.ticks  # each field counts where it becomes a frame
                self._count(rescaled=shown * is_resized, converted=shown * (frame.format.name != layout.name))
                if self.report.conversion is None and frame.format.name != layout.name:
                    bits = max((component.bits for component in frame.format.components), default=8)
                    note = converted_video(frame.format.name, layout.name, bits, layout.bits)
                    self.report = replace(self.report, conversion=note)
            yield convert_decoded(frame, width, height, layout)

    def _probed_format(self) -> FrameFormat:
        assert self._info is not None
        video = self._info.video
        return video.width, video.height, video.layout


def _resolve(source: Source, span: Span) -> tuple[MediaInfo | None, PathLike]:
    """Return what is known of a source, and its path. Seeking needs the format of the first frame, so probe for it."""
    if isinstance(source, OpenInput):
        source = source.info
    if not isinstance(source, MediaInfo):
        if span.start is None:
            return None, source
        source = probe(source)
    return source, source.path


def _coded_span(span: Span, ticks: int) -> Span:
    """The same part in the time base of the track, of which each tick is so many of the pictures' times."""
    start, stop = span.start, span.stop
    return replace(span, start=start and start // ticks, stop=stop and -(-stop // ticks))


def _threads(width: int, height: int) -> int:
    """Return the number of decoder threads. With several, how FFmpeg conceals and flags damage varies."""
    if cores() <= 2 and width * height <= _SINGLE_THREAD_PIXELS_MAX:
        return 1
    return max(1, min(cores(), _THREADS_MAX, math.ceil(width * height / _PIXELS_PER_THREAD)))


def _flush(decoder: Any) -> None:
    """Finish the work of the decoder's threads: freeing a busy decoder can hang."""
    if decoder.is_open:
        decoder.flush_buffers()
