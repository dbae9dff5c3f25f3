"""Read the timestamps of a video's frames from its packets, without decoding them.

That is right if each packet holds one frame and a valid timestamp, as in nearly all files of cameras. Other files are
decoded, because the renderer must find the same timestamps, and only the decoder knows their frames and their order.
"""

import logging
from contextlib import suppress
from typing import Any

import av
import numpy as np

from stabilize.video.decode.container import pick_video
from stabilize.video.decode.demuxer import Demuxer
from stabilize.video.decode.frame_reader import FrameReader
from stabilize.video.decode.open_input import reopen
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE, can_seek

logger = logging.getLogger(__name__)

REORDER_FRAMES_MAX = 32  # between a frame's places in decoding and in display order; twice the limit of H.264
_INDEXED_DEMUXERS = ("mov", "matroska")  # these seek to a key frame before the requested time
_CODECS_WITH_HIDDEN_PACKETS = ("vp8",)  # its alternative reference frames have packets of their own
_PROGRESSIVE_FIELD_ORDERS = (0, 1)  # AVFieldOrder: unknown and progressive


def read_timestamps(info: MediaInfo) -> list[int]:
    """Return the increasing timestamps of the frames in the part of a video that is used. Raises InputError."""
    if pts := packet_timestamps(info):
        return pts
    logger.info("the packets do not give the timestamps of the frames, so the video is decoded to read them")
    with FrameReader(info, lambda pts, _: pts, {"skip_loop_filter": "all"}, WHOLE) as frames:
        return list(frames)


def packet_timestamps(info: MediaInfo) -> list[int] | None:
    """Return the timestamps of `read_timestamps`, or None if the packets cannot be trusted to give them."""
    with reopen(info) as source:
        container = source.container
        stream = pick_video(container, info.path)
        if not _has_one_packet_per_frame(info, stream):
            return None
        coded = _coded_timestamps(info, container, stream)
        if not coded or not _is_valid_order(coded, is_reordered=bool(stream.codec_context.has_b_frames)):
            return None
    first = round(info.video.start_s / info.video.time_base)  # earlier frames lack their references
    return sorted(pts for pts in coded if pts >= first and info.span.contains(pts))


def _has_one_packet_per_frame(info: MediaInfo, stream: Any) -> bool:
    interlacing, context = info.video.interlacing, stream.codec_context
    has_fields = bool(interlacing and interlacing.made_whole)
    has_fields |= context.field_order not in _PROGRESSIVE_FIELD_ORDERS
    return not has_fields and context.codec.canonical_name not in _CODECS_WITH_HIDDEN_PACKETS


def _coded_timestamps(info: MediaInfo, container: Any, stream: Any) -> list[int] | None:
    """Return the timestamps in and around the span in decoding order; None if a packet is damaged or has none."""
    span, coded, beyond = info.span, [], 0
    seeks = container.format.name.startswith(_INDEXED_DEMUXERS) and can_seek(container, stream, span)
    demuxer = Demuxer(container, stream, has_time_jumps=info.has_time_jumps)
    if seeks:
        with suppress(av.FFmpegError):
            demuxer.seek(float(span.start * stream.time_base), span.start)
    with suppress(av.FFmpegError):  # read up to the damage
        for packet in demuxer.packets([stream]):
            if packet.pts is None or packet.is_corrupt or demuxer.unexpected_jumps:
                return None
            if not packet.is_discard:  # an edit list hides the others
                coded.append(packet.pts)
                beyond += span.stop is not None and packet.pts >= span.stop
            if beyond > REORDER_FRAMES_MAX:
                break
    has_missed_start = seeks and bool(coded) and min(coded) > span.start
    return None if has_missed_start else coded


def _is_valid_order(coded: list[int], *, is_reordered: bool) -> bool:
    """Return whether timestamps in decoding order are distinct, and no further out of order than B-frames explain."""
    displacement = np.abs(np.argsort(coded) - np.arange(len(coded))).max()
    return len(set(coded)) == len(coded) and bool(displacement <= (REORDER_FRAMES_MAX if is_reordered else 0))
