"""`stabilize.files.videos`, with the exceptions of this package."""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import av

from stabilize.errors import file_errors
from stabilize.files import videos
from stabilize.files.videos import is_cover

__all__ = ["check_size", "decoder_of", "has_placeholder_length", "is_cover", "open_container", "pick_video"]
# FFmpeg's native decoders of these ignore the separate packets that hold transparency.
_DECODERS_WITH_ALPHA = {"vp8": "libvpx", "vp9": "libvpx-vp9"}
_AVI_UNKNOWN_FRAMES = 1 << 30  # what FFmpeg declares when it writes to a pipe and cannot update the header

open_container = file_errors()(videos.open_video)
pick_video = file_errors()(videos.pick_video)
check_size = file_errors()(videos.check_size)


def read_packets(container: Any, *streams: Any) -> Iterator[Any]:
    """Yield the non-empty packets of some streams, by default of all, up to the end of the file or to damage."""
    with suppress(av.FFmpegError):
        yield from (packet for packet in container.demux(*streams) if packet.size)


def keep_stored_times(container: Any) -> None:
    """Stop FFmpeg from generating the presentation times that a file lacks, which would hide that they are missing."""
    container.flags &= ~av.container.Flags.gen_pts.value


def has_placeholder_length(stream: Any) -> bool:
    """Return whether the frame count and duration in the header mean nothing, as in an AVI written to a pipe."""
    return bool(stream.container.format.name == "avi" and stream.frames == _AVI_UNKNOWN_FRAMES)


def decoder_of(stream: Any) -> Any:
    """Return a codec context that decodes a video stream with its transparency."""
    default = stream.codec_context
    tags = {key.lower(): value for key, value in stream.metadata.items()}
    name = _DECODERS_WITH_ALPHA.get(default.codec.canonical_name)
    if name is None or tags.get("alpha_mode") != "1":
        return default
    try:
        return av.CodecContext.create(name, "r")
    except av.codec.codec.UnknownCodecError:  # an FFmpeg without libvpx
        return default
