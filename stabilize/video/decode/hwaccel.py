"""Decode on a GPU or a media engine, with the same frames in the same pixel format as the software decoder."""

import logging
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import Any

import av
import numpy as np
from av.codec.hwaccel import HWAccel, hwdevices_available
from av.video.reformatter import VideoReformatter

from stabilize.errors import InputError
from stabilize.notes import input as input_notes
from stabilize.notes.messages import Message, Option
from stabilize.settings.values import HwAccel
from stabilize.video.buffers import frame_layout, plane_views
from stabilize.video.decode.container import open_container
from stabilize.video.ffmpeg_log import DeviceError, device_errors
from stabilize.video.probe import HardwareDecoding, MediaInfo, VideoInfo

logger = logging.getLogger(__name__)

DEVICES = ("videotoolbox", "cuda", "d3d11va", "dxva2", "vaapi")  # in the order in which "auto" tries them
_CODECS = ("h264", "hevc", "vp9", "av1")  # their standards define every decoded sample
_TRIAL_FRAMES = 2
_TRIAL_PACKETS_MAX = 600  # a stream may begin long before its first key frame
# What a decoder takes from the container, where the bitstream does not say it.
_STREAM_PARAMETERS = (
    "extradata", "width", "height", "reorder_depth", "color_range", "color_primaries", "color_trc", "colorspace"
)  # fmt: skip


class HardwareDecoder:
    """The part of PyAV's codec context that a reader uses. Its frames are in main memory, in the video's own format."""

    is_open = True  # it takes no options or threads

    def __init__(self, context: Any, downloaded: str, pix_fmt: str) -> None:
        self._context, self._downloaded, self._pix_fmt = context, downloaded, pix_fmt
        self._reformatter = VideoReformatter()

    def decode(self, packet: Any) -> list[Any]:
        """Decode a packet, or flush with None."""
        return [self.convert(frame) for frame in self._context.decode(packet)]

    def flush_buffers(self) -> None:
        """Discard all state, as after a seek."""
        self._context.flush_buffers()

    def convert(self, frame: Any) -> Any:
        """Separate the interleaved chroma of a downloaded frame. Other formats are a change within the video."""
        if frame.format.name != self._downloaded:
            return frame
        ranges = {"src_color_range": frame.color_range, "dst_color_range": frame.color_range}
        return self._reformatter.reformat(frame, format=self._pix_fmt, threads=1, **ranges)


def hardware_decoder(stream: Any, info: MediaInfo | None) -> HardwareDecoder | None:
    """Return the decoder that `with_hwaccel` has chosen; None for software.

    A worker may lack the device. Raises InputError in that case, unless the device was chosen automatically.
    """
    if info is None or (chosen := info.video.hwaccel) is None:
        return None
    try:
        with device_errors():
            context = _new_context(stream, chosen.device, fallback=True)
    except DeviceError as error:
        if chosen.is_required:
            raise _refusal(info, chosen.device, str(error)) from error
        return None
    return HardwareDecoder(context, chosen.pix_fmt, info.video.pix_fmt)


def with_hwaccel(info: MediaInfo, setting: HwAccel, live: tuple[Any, Iterable[Any]] | None = None) -> MediaInfo:
    """Return the video with its decoder chosen, by decoding its first frames on the device.

    Args:
        info: The video.
        setting: `decode.hwaccel`.
        live: The stream and its first packets, for a source that cannot be opened again.

    Raises:
        InputError: A named device cannot decode the video.
    """
    if setting == "off" or info.video.hwaccel is not None or info.decoder_note:
        return info
    if info.video.codec not in _CODECS or info.video.layout.has_alpha:
        return _in_software(
            info, setting, Message(Option("--hwaccel"), f" supports only {', '.join(_CODECS)}, without transparency")
        )
    if live is not None:
        return _with_device(info, setting, *live)
    with open_container(info.path) as container:
        stream = container.streams[info.video.index]
        return _with_device(info, setting, stream, container.demux(stream))


def _with_device(info: MediaInfo, setting: HwAccel, stream: Any, source: Iterable[Any]) -> MediaInfo:
    packets, expected = _first_frames(stream, source)
    reason = ""
    for device in DEVICES if setting == "auto" else (setting,):
        try:
            with device_errors():
                pix_fmt = _try_device(_new_context(stream, device, fallback=False), packets, expected, info.video)
        except DeviceError as error:
            reason = str(error)
            logger.info("the hardware decoder %s failed on the first frames: %s", device, reason)
        else:
            logger.info("decoding with %s, which passed a trial on the first frames", device)
            video = replace(info.video, hwaccel=HardwareDecoding(device, pix_fmt, is_required=setting != "auto"))
            note = input_notes.decoded_in_hardware(device) if setting == "auto" else ""
            return replace(info, video=video, decoder_note=note)
    return _in_software(info, setting, "no hardware decoder is usable" if setting == "auto" else reason)


def _in_software(info: MediaInfo, setting: HwAccel, reason: str) -> MediaInfo:
    if setting != "auto":
        raise _refusal(info, setting, reason)
    return replace(info, decoder_note=input_notes.decoded_in_software(reason))


def _refusal(info: MediaInfo, device: str, reason: str) -> InputError:
    return InputError(
        Message(
            f"{info.path.name}: {device} cannot decode this {info.video.codec} video (",
            reason,
            "); remove ",
            Option("--hwaccel"),
            ", or use ",
            Option("--hwaccel", "auto"),
        )
    )


def _new_context(stream: Any, device: str | None, *, fallback: bool = False) -> Any:
    """Return a new decoder for a stream, on a device or in software. `fallback`: for frames that the device refuses."""
    own = stream.codec_context
    context: Any
    if device is None:
        context = av.CodecContext.create(own.name, "r")
    elif device not in hwdevices_available():
        built_in = ", ".join(name for name in DEVICES if name in hwdevices_available()) or "none"
        raise DeviceError(f"this build of PyAV lacks it, and has {built_in}")
    else:  # by the codec's name: the default decoder of AV1 is dav1d, which uses no device
        accelerator = HWAccel(device, allow_software_fallback=fallback)
        context = av.CodecContext.create(own.codec.canonical_name, "r", accelerator)
        if not context.is_hwaccel:
            raise DeviceError("it does not support the codec")
    for name in _STREAM_PARAMETERS:
        setattr(context, name, getattr(own, name))
    context.thread_count = 1
    return context


def _first_frames(stream: Any, source: Iterable[Any]) -> tuple[list[Any], list[Any]]:
    """Return the first packets that can be decoded, and their frames as the software decoder gives them."""
    decoder, packets, frames = _new_context(stream, None), [], []
    with suppress(av.FFmpegError):  # truncated: use the packets before
        for packet in islice((packet for packet in source if packet.size), _TRIAL_PACKETS_MAX):
            with suppress(av.FFmpegError):  # begun in the middle, or damaged
                frames += decoder.decode(packet)
                packets.append(packet)
            if len(frames) >= _TRIAL_FRAMES:
                break
    with suppress(av.FFmpegError):
        frames += decoder.decode(None)
    return packets, frames


def _try_device(context: Any, packets: list[Any], expected: list[Any], video: VideoInfo) -> str:
    """Return the pixel format of downloaded frames. Raises DeviceError unless they equal the `expected` ones."""
    frames = [frame for packet in (*packets, None) for frame in context.decode(packet)]
    if not frames or len(frames) != len(expected):
        raise DeviceError(f"it gave {len(frames)} of the first {len(expected)} frames")
    downloaded = str(frames[0].format.name)
    decoder = HardwareDecoder(context, downloaded, video.pix_fmt)
    if not all(_are_equal(decoder.convert(frame), other) for frame, other in zip(frames, expected, strict=True)):
        raise DeviceError(f"its {downloaded} frames differ from those of the software decoder")
    return downloaded


def _are_equal(frame: Any, other: Any) -> bool:
    if (frame.pts, frame.format.name) != (other.pts, other.format.name):
        return False
    layout = frame_layout(frame)
    return layout.name == frame.format.name and all(
        map(np.array_equal, plane_views(frame, layout), plane_views(other, layout), strict=True)
    )
