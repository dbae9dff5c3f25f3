"""The active area of a video: the rectangle inside its black bars, detected or given by the settings."""

import logging
from collections.abc import Generator, Iterator
from contextlib import closing, suppress
from dataclasses import replace
from itertools import islice
from typing import Any

import av

from stabilize.core import UInt8
from stabilize.core.geometry import AREA_PX_MIN, NO_BARS, Bars, FrameGeometry, turned_sides
from stabilize.errors import InputError, UsageError
from stabilize.notes import input as input_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.settings import DecodeConfig, PartConfig
from stabilize.video.decode.bar_detection import detect_bars
from stabilize.video.decode.container import open_container, pick_video
from stabilize.video.decode.demuxer import Demuxer
from stabilize.video.decode.reader import read_frames, to_gray8
from stabilize.video.decode.trim import gray_of, part_of
from stabilize.video.frame import Frame, PixelLayout
from stabilize.video.probe import MediaInfo

logger = logging.getLogger(__name__)

# A short clip may have a single key frame, so these frames are sampled too. Even steps could hide a periodic shake.
OPENING_FRAMES = (0, 7, 18, 27, 40, 48, 60, 70, 79, 90)
PADDING_PX_MAX = 4  # black lines up to this width are left by scaling or capture, and nobody wants them back
KEY_FRAMES_MAX, KEY_FRAME_INTERVAL_S = 24, 1.0
SEEK_FRAMES_MAX = 30  # decoded after a seek that did not land on a key frame


def with_bars(info: MediaInfo, config: DecodeConfig, part: PartConfig) -> MediaInfo:
    """Return the same file with its active area decided. Bars are detected once, in the `part` that is used.

    Raises UsageError for an area that does not fit the video.
    """
    video = info.video
    if config.active_area != "auto":
        bars = given_bars(config, video.geometry.whole, video.layout)
        reason = "the settings turn off the detection of black bars"
        if bars and video.stereo is not None:
            raise UsageError(
                Message(
                    Option("--active-area"),
                    " cannot be used with stereo video: remove it, or add ",
                    Option("--stereo", "off"),
                )
            )
    elif video.stereo is not None:
        bars, reason = NO_BARS, "stereo video is not searched for black bars"
    elif video.bars is not None:
        return info
    else:
        bars = _detected_bars(part_of(info, part))
        reason = "black bars were detected" if bars else "no black bars were detected"
    result = within(info, bars)
    if result is not info:
        logger.info(
            "the active area is %s: %s", area_text(result.video.geometry) if bars else "the whole frame", reason
        )
    return result


def _detected_bars(info: MediaInfo) -> Bars:
    """Return the bars of the part that is used. Usually the frame that the probe has decoded rules them out."""
    video = info.video
    is_deinterlaced = video.interlacing is not None and video.interlacing.made_whole
    if not (info.may_start_with_bars or info.is_part or is_deinterlaced):
        return NO_BARS
    with closing(_sampled_frames(info)) as frames:
        bars = align_bars(detect_bars(frames), (video.width, video.height), video.layout)
    is_padding = all(side - rim <= PADDING_PX_MAX for side, rim in zip(bars.sides, bars.rim, strict=True))
    # Padding must not swing into view, so it stays outside the area. As a rim, the output covers it with the image.
    return replace(bars, rim=bars.sides) if is_padding else bars


def within(info: MediaInfo, bars: Bars) -> MediaInfo:
    """Return the same file with these bars."""
    return info if bars == info.video.bars else replace(info, video=replace(info.video, bars=bars))


def given_bars(config: DecodeConfig, whole: FrameGeometry, layout: PixelLayout) -> Bars:
    """Return the bars around the area that the settings name; none for "auto" and "off". Raises UsageError."""
    if config.active_area in ("auto", "off"):
        return NO_BARS
    x, y, width, height = map(int, config.active_area.split(","))
    across, down = (whole.height, whole.width) if whole.lies_on_its_side else (whole.width, whole.height)
    if x + width > across or y + height > down or min(width, height) < AREA_PX_MIN:
        raise UsageError(
            Message(
                Option("--active-area", config.active_area),
                f": give a rectangle X,Y,WIDTH,HEIGHT of at least {AREA_PX_MIN} px per side that lies inside the "
                f"frame, which is {across}x{down}",
            )
        )
    sides = turned_sides((x, y, across - x - width, down - y - height), -(whole.rotation or 0))
    return align_bars(Bars(sides), (whole.width, whole.height), layout)


def check_area(info: MediaInfo, measured: FrameGeometry, config: DecodeConfig, remove_bars: bool = False) -> None:
    """Raise UsageError if the settings need another active area than a saved motion or path has."""
    if remove_bars and info.video.geometry.bars and not measured.bars:
        raise UsageError(
            Message(
                Option("--remove-bars", True), ": the motion was measured on the full frame; analyse the video again"
            )
        )
    if config.active_area != "auto" and info.video.geometry.bars.sides != measured.bars.sides:
        area = f"the area {area_text(measured)}" if measured.bars else "the full frame"
        raise UsageError(
            Message(
                Option("--active-area", config.active_area),
                f": the motion was measured on {area}; remove the option, or analyse the video again with it",
            )
        )


def area_text(geometry: FrameGeometry) -> str:
    """Return the active area as `--active-area` takes it."""
    return ",".join(map(str, geometry.active_area))


def area_notes(geometry: FrameGeometry) -> tuple[Note, ...]:
    """Return a note for the user if only a part of the frame is stabilised."""
    if not geometry.bars.has_black:
        return ()
    return (input_notes.black_bars(area_text(geometry), are_kept=geometry.bars.kept),)


def align_bars(bars: Bars, size: tuple[int, int], layout: PixelLayout) -> Bars:
    """Shrink the active area of a frame (width, height) to whole chroma samples and even px; the rim grows as much."""
    step = 1 << max(1, *layout.chroma_shifts)
    left, top, right, bottom = bars.sides
    more = -left % step, -top % step, right and (size[0] - right) % step, bottom and (size[1] - bottom) % step
    sides, rim = ([old + px for old, px in zip(values, more, strict=True)] for values in (bars.sides, bars.rim))
    return replace(bars, sides=(sides[0], sides[1], sides[2], sides[3]), rim=(rim[0], rim[1], rim[2], rim[3]))


def active_part(frame: Frame, bars: Bars) -> Frame:
    """Return the active area of a frame, as views of its planes. The bars must be `aligned`."""
    return frame.region(*bars.slices(frame.size)) if bars else frame


def _sampled_frames(info: MediaInfo) -> Generator[UInt8]:
    """Yield the 8-bit luma of whole frames, the first frame first. Damage ends it: the run reports that."""
    with suppress(InputError, av.FFmpegError):
        with read_frames(info) as frames:
            for index, frame in enumerate(islice(frames, OPENING_FRAMES[-1] + 1)):
                if index in OPENING_FRAMES:
                    yield to_gray8(frame.planes[0], frame.layout, frame.size)
        size = info.video.width, info.video.height
        yield from (gray_of(frame, size) for frame in _key_frames(info))


def _key_frames(info: MediaInfo) -> Iterator[Any]:
    """Yield distinct key frames, spread over the part that is used."""
    places = min(int(info.duration_s / KEY_FRAME_INTERVAL_S), KEY_FRAMES_MAX)
    last_s = start_s = float(info.origin_s)
    with open_container(info.path) as container:
        stream = pick_video(container, info.path)
        stream.codec_context.thread_type = "SLICE"
        demuxer = Demuxer(container, stream, has_time_jumps=info.has_time_jumps, generates_pts=True)
        for place in range(1, places + 1):
            frames = demuxer.frames_from(start_s + info.duration_s * place / places - 1 / av.time_base)
            frame = next((one for one in islice(frames, SEEK_FRAMES_MAX) if one.key_frame), None)
            if frame is not None and frame.time is not None and last_s < frame.time < start_s + info.duration_s:
                last_s = frame.time
                yield frame
