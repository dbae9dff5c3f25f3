"""Encode frames to packets, with an encoder set up for its container."""

import os
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from typing import Any

import av

from stabilize.errors import OutputError
from stabilize.notes.messages import Message, Option
from stabilize.runtime.memory import can_allocate
from stabilize.video.buffers import convert_for_encoder, crop_frame
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.streams import add_video, output_time_base, tag_colour
from stabilize.video.ffmpeg_log import DeviceError, device_errors
from stabilize.video.frame import Frame
from stabilize.video.metadata.captions import add_captions
from stabilize.video.metadata.colour import FULL_RANGE
from stabilize.video.metadata.hdr10 import add_hdr10

# x265 leaves the decoding times of such short clips undefined. Their decoding order is the display order.
_UNORDERED_FRAMES_MAX = 2
# The memory that must be free for an encoder's failure to have another cause. x264 allocates 5 bytes per pixel for
# each reference frame, and holds several.
_ENCODER_BYTES_PER_PIXEL = 32


@contextmanager
def ordinary_scheduling() -> Iterator[None]:
    """Restore the scheduling policy of the process at the end of the context.

    As root, SVT-AV1 switches to real-time scheduling when it opens, which starves other processes.
    """
    if not hasattr(os, "sched_getscheduler"):  # not Linux
        yield
        return
    policy, priority = os.sched_getscheduler(0), os.sched_getparam(0)
    yield
    if os.sched_getscheduler(0) != policy:
        for thread in os.listdir("/proc/self/task"):
            with suppress(OSError):  # it has ended
                os.sched_setscheduler(int(thread), policy, priority)


class FrameEncoder:
    """Encodes frames with input timestamps to packets with output timestamps, which start at the origin."""

    def __init__(self, output: Any, plan: OutputPlan) -> None:
        video = plan.info.video
        self.stream = add_video(output, video, plan.container, plan.encoding)
        self.frames = 0
        self._plan = plan
        self.time_base = output_time_base(video, plan.container)
        self._ticks = video.time_base / self.time_base
        self._durations: dict[int, int] = {}
        self._captions: dict[int, bytes] = {}
        self._last_pts: int | None = None
        self._last_av_pts = -(1 << 62)

    def open_device(self, *, same_headers: bool = False) -> None:
        """Open a hardware encoder, whose trial may have run on another machine; do nothing for a software encoder.

        Raises `OutputError` if it fails or, with `same_headers`, if its packets could not be joined to those of the
        device that was tried.
        """
        encoding = self._plan.encoding
        if not encoding.encoder.is_hardware:
            return
        try:
            with device_errors():
                if self.extradata != encoding.extradata and same_headers:
                    raise DeviceError("its stream headers differ, so the device or the driver is another one")
        except DeviceError as error:
            raise OutputError(
                Message(
                    f"{encoding.encoder.library} worked at the start of the run, but not here ({error}); "
                    "run fewer jobs or workers at once, give all workers the same hardware, or use ",
                    Option("--encoder", "software"),
                )
            ) from error

    @contextmanager
    def allocation_errors(self) -> Iterator[None]:
        """Raise `MemoryError` if a software encoder fails while memory is short.

        FFmpeg reports the failed allocations of x264, x265 and libvpx as generic errors or as invalid input.
        """
        try:
            yield
        except (av.error.ExternalError, av.error.InvalidDataError, av.error.ArgumentError) as error:
            encoder = self._plan.encoding.encoder
            width, height = self._plan.encoding.size
            if encoder.is_hardware or can_allocate(_ENCODER_BYTES_PER_PIXEL * width * height):
                raise
            raise MemoryError(f"{encoder.library} has not enough memory for frames of {width}x{height}") from error

    @property
    def extradata(self) -> bytes:
        """The codec configuration that decoders need; opens the encoder."""
        context = self.stream.codec_context
        if not context.is_open:
            with ordinary_scheduling(), self.allocation_errors():
                context.open()
        return context.extradata or b""

    def encode(self, frame: Frame) -> list[Any]:
        """Encode a frame and return the packets that are ready.

        Raises `ValueError` for a pts that does not increase or another frame size, and FFmpeg's errors.
        """
        if self._last_pts is not None and frame.pts <= self._last_pts:
            raise ValueError(f"pts {frame.pts} is not greater than the previous {self._last_pts}")
        if frame.size != self._plan.size:
            raise ValueError(f"the frame has size {frame.size}, but the output has size {self._plan.size}")
        self._last_pts = frame.pts
        scheduling = nullcontext() if self.frames else ordinary_scheduling()  # the first frame opens the encoder
        with scheduling, self.allocation_errors():
            packets = self._set_times(self.stream.encode(self._to_av_frame(frame)))
        self.frames += 1
        return packets

    def finish(self) -> list[Any]:
        """Flush the encoder and return the remaining packets."""
        with self.allocation_errors():
            return self._set_times(self.stream.encode(None))

    def _to_av_frame(self, frame: Frame) -> Any:
        encoding, colour = self._plan.encoding, self._plan.info.video.colour
        full_range = colour.range == FULL_RANGE
        if frame.captions:  # some encoders would write those of a decoder's buffer a second time
            frame = replace(frame, buffer=None)
        upright = self._plan.orientation.apply(crop_frame(frame, self._plan.used_size))
        buffer = convert_for_encoder(upright, encoding.pix_fmt, full_range, encoding.full_range)
        buffer.time_base = self.time_base
        pts = round((frame.pts - self._plan.info.origin) * self._ticks)
        buffer.pts = self._last_av_pts = max(self._last_av_pts + 1, pts)
        buffer.pict_type = 0  # else the encoder would repeat the frame types of the input
        tag_colour(buffer, colour, encoding.full_range)
        self._durations[buffer.pts] = round(frame.duration * self._ticks)
        if frame.captions and not self._plan.info.is_for_showing:
            self._captions[buffer.pts] = frame.captions
        return buffer

    def _set_times(self, packets: list[Any]) -> list[Any]:
        if self._plan.encoding.encoder.is_hardware:
            return [self._with_captions(self._with_hdr10(self._with_own_times(packet))) for packet in packets]
        for packet in packets:
            if self.frames <= _UNORDERED_FRAMES_MAX:
                packet.dts = packet.pts
            packet.duration = self._durations.pop(packet.pts, 0)
        return [self._with_captions(packet) for packet in packets]

    def _with_captions(self, packet: Any) -> Any:
        captions, codec = self._captions.pop(packet.pts, b""), self._plan.encoding.encoder.codec
        return with_payload(packet, add_captions(bytes(packet), codec, captions)) if captions else packet

    def _with_own_times(self, packet: Any) -> Any:
        """Give a packet the timestamps of its frame: QSV rounds them to 90 kHz, and drivers differ in their dts."""
        pts = min(self._durations, key=lambda pending: abs(pending - packet.pts))
        packet.pts, packet.dts, packet.duration = pts, pts, self._durations.pop(pts)
        return packet

    def _with_hdr10(self, packet: Any) -> Any:
        hdr = self._plan.info.video.hdr
        if hdr is None or not packet.is_keyframe:
            return packet
        return with_payload(packet, add_hdr10(bytes(packet), self._plan.encoding.encoder.codec, hdr))


def with_payload(packet: Any, data: bytes) -> Any:
    """Return a copy of a packet with other data."""
    copy = av.Packet(data)
    for name in ("stream", "time_base", "pts", "dts", "duration", "is_keyframe"):
        setattr(copy, name, getattr(packet, name))
    for side_data in packet.iter_sidedata():
        copy.set_sidedata(side_data)
    return copy
