"""Choose one rendition of an HLS master playlist: the largest video, with its audio."""

from typing import Any

from av.stream import Discard

from stabilize.files.videos import is_cover


def select_rendition(container: Any) -> None:
    """Mark the streams of all other renditions as discarded, so that FFmpeg does not download them."""
    videos = [stream for stream in container.streams.video if stream.codec_context and not is_cover(stream)]
    if container.format.name != "hls" or not videos:
        return
    video = max(videos, key=lambda one: (one.codec_context.width * one.codec_context.height, _bit_rate(one)))
    variants = [program.streams for program in container.programs if video in program.streams]
    others = [stream for stream in (variants[-1] if variants else container.streams) if stream.type != "video"]
    kept = {stream.index for stream in (video, *others)}
    for stream in container.streams:
        if stream.index not in kept:
            stream.discard = Discard.all


def _bit_rate(stream: Any) -> int:
    """Return the bit rate that the playlist states, or 0."""
    text = stream.metadata.get("variant_bitrate", "")
    return int(text) if text.isdecimal() else 0
