"""Trim a video by playback time, for `--start` and `--end`, and sample frames from it."""

import math
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from typing import Any

import av

from stabilize.core import UInt8
from stabilize.core.geometry import NO_BARS, Bars
from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings import PartConfig
from stabilize.video.buffers import convert_decoded, frame_layout, plane_views
from stabilize.video.decode.container import open_container, pick_video
from stabilize.video.decode.demuxer import Demuxer
from stabilize.video.decode.reader import to_gray8
from stabilize.video.probe import MediaInfo, VideoInfo
from stabilize.video.span import Span

SHORT_PIXELS = 300e6  # of all frames of a video that is looked through from beginning to end in a second


def part_of(info: MediaInfo, config: PartConfig) -> MediaInfo:
    """Return the same file, limited to the selected time range. Raises UsageError if the range is empty."""
    if info.is_part or (config.start_s == 0 and config.end_s is None):
        return info
    video, end_s = info.video, math.inf if config.end_s is None else config.end_s
    if end_s <= config.start_s:
        raise UsageError(
            Message(
                Option("--end", f"{end_s:g}"), " s must be later than ", Option("--start", f"{config.start_s:g}"), " s"
            )
        )
    if info.duration_s and config.start_s >= info.duration_s - 1 / av.time_base:  # the duration is rounded
        raise UsageError(
            Message(Option("--start", f"{config.start_s:g}"), f" s: {info.path.name} ends at {info.duration_s:.2f} s")
        )
    start = info.origin + _ticks(config.start_s, video.time_base)
    span = Span(start, None if math.isinf(end_s) else info.origin + _ticks(end_s, video.time_base))
    left_s = min(end_s, info.duration_s) - config.start_s if info.duration_s else 0.0
    frames = min(video.frames, round(left_s * video.average_rate))
    used = replace(info, span=span, duration_s=left_s, video=replace(video, frames=frames))
    return replace(used, origin=start, skipped_s=(start - info.origin) * video.time_base)


def frame_number(video: VideoInfo, pts: int) -> int:
    """Return the number of the frame at a timestamp, counted from 0. It is an estimate if the frame rate varies."""
    return max(round((float(pts * video.time_base) - video.start_s) * video.average_rate), 0)


def sample_frames(
    info: MediaInfo, places: int, frames: int, size: tuple[int, int], *, quick: bool = False
) -> Iterator[list[tuple[int, UInt8]]]:
    """Yield short runs of (pts, gray image) from evenly spaced places, decoded quickly and inexactly.

    In a long video, or with `quick`, the runs begin at key frames.
    """
    video = info.video
    is_short = not quick and 0 < video.frames * video.width * video.height < SHORT_PIXELS
    with open_container(info.path) as container:
        stream = pick_video(container, info.path)
        decoder, ticks = stream.codec_context, video.interlacing.ticks if video.interlacing else 1
        decoder.thread_type, decoder.options = "SLICE", {"skip_loop_filter": "all"}
        demuxer = Demuxer(container, stream, has_time_jumps=info.has_time_jumps, generates_pts=True)
        shown, last = demuxer.frames_from(None), -math.inf
        for place in range(places):
            at_s = float(info.origin_s) + info.duration_s * place / places
            if not is_short:
                shown = demuxer.frames_from(at_s)
            earliest = at_s / video.time_base if is_short else last + 1
            found = islice((frame for frame in _valid(shown) if frame.pts * ticks >= earliest), frames)
            pictures = [(frame.pts * ticks, gray_of(frame, size, video.bars or NO_BARS)) for frame in found]
            if pictures:
                times = sorted(pts for pts, _ in pictures)  # some files have them in disorder
                last = times[-1]
                yield [(pts, gray) for pts, (_, gray) in zip(times, pictures, strict=True)]
        decoder.flush_buffers()


def _valid(frames: Iterator[Any]) -> Iterator[Any]:
    """Frames with a time, up to damage."""
    with suppress(av.FFmpegError):
        yield from (frame for frame in frames if frame.pts is not None)


def gray_of(frame: Any, size: tuple[int, int], bars: Bars = NO_BARS) -> UInt8:
    """Return the 8-bit luma of the active area of one of PyAV's frames, resized to (width, height)."""
    layout = frame_layout(frame)
    if frame.format.name != layout.name:
        frame = convert_decoded(frame, frame.width, frame.height, layout)
    area = plane_views(frame, layout)[0][bars.slices((frame.width, frame.height))]
    return to_gray8(area if area.size else plane_views(frame, layout)[0], layout, size)  # the size may have changed


def _ticks(time_s: float, time_base: Fraction) -> int:
    return math.ceil(round(time_s / float(time_base), 3))
