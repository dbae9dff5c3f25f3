"""Detect interlacing from the image content, because the flags are often wrong.

Cameras store 25p and 30p footage as interlaced; capture cards and editors store interlaced footage with progressive
flags.
"""

import logging
from collections import Counter
from dataclasses import replace
from fractions import Fraction
from typing import cast

import av

from stabilize.core import Timeline, UInt8
from stabilize.notes import input as input_notes
from stabilize.settings import DecodeConfig
from stabilize.video.decode.deinterlace import Interlacing, Order, filter_frames
from stabilize.video.decode.trim import sample_frames
from stabilize.video.probe import MediaInfo, VideoInfo

logger = logging.getLogger(__name__)

PLACES, PLACE_FRAMES = 4, 6
WIDTH_MAX = 720  # px, to which frames are narrowed; combs are in the columns
# Of television, which is all that is interlaced: lines, with those that codecs add or recorders drop, and frames/s.
HEIGHTS, RATE_MIN, RATE_MAX = (480, 486, 576, 1080, 1088), 24.5, 30.5
SURE_FRAMES, SURE_SHARE = 8, 0.9  # that must show the contrary of what the flags say
FIELDS_PER_FRAME_MIN = 1.5  # between the 1 of a timeline of fields and the 2 of one of frames


def with_interlacing(info: MediaInfo, config: DecodeConfig) -> MediaInfo:
    """Return the same file with its deinterlacing decided. Frames are examined if they may be interlaced."""
    video = info.video
    if video.interlacing is not None or info.is_part:
        return info
    found = _interlacing(info, config)
    return _on_clock(info, found, Fraction(found.ticks))


def with_saved_rate(info: MediaInfo, config: DecodeConfig, saved: Timeline) -> MediaInfo:
    """Return a whole file with one frame per frame, if a saved motion or path has that and the settings allow it.

    The frame rates decide, because the path of a proxy or of a hyperlapse has another time base.
    """
    video, found = info.video, info.video.interlacing
    if config.deinterlace != "auto" or found is None or not found.per_field or info.is_part:
        return info
    fields_per_saved_frame = saved.interval_s * video.average_rate
    if fields_per_saved_frame < FIELDS_PER_FRAME_MIN:
        return info
    rate_hz, is_order_wrong = float(video.average_rate / 2), found.order != "auto"
    note = input_notes.deinterlaced_per_frame(rate_hz, is_flagged=video.interlaced, is_order_wrong=is_order_wrong)
    return _on_clock(info, replace(found, per_field=False, note=note), Fraction(1, 2))


def _on_clock(info: MediaInfo, interlacing: Interlacing, rate_ratio: Fraction) -> MediaInfo:
    """Return the file with this deinterlacing, which multiplies its frame rate by `rate_ratio`."""
    video = replace(
        info.video,
        interlacing=interlacing,
        time_base=info.video.time_base / rate_ratio,
        average_rate=info.video.average_rate * rate_ratio,
        frames=int(info.video.frames * rate_ratio),
    )
    return replace(info, video=video, origin=int(info.origin * rate_ratio))


def with_flagged_interlacing(info: MediaInfo, config: DecodeConfig) -> MediaInfo:
    """Decide deinterlacing by the first frame's flag alone, for video that can be read only once."""
    if not info.video.interlaced:
        found = Interlacing()
    elif config.deinterlace == "off":
        found = Interlacing(note=input_notes.deinterlacing_off())
    else:
        found = _deinterlacing(info.video, config, "auto")
    return _on_clock(info, found, Fraction(found.ticks))


def _interlacing(info: MediaInfo, config: DecodeConfig) -> Interlacing:
    video = info.video
    if config.deinterlace == "off":
        logger.info("not deinterlacing: it is turned off")
        return Interlacing(note=input_notes.deinterlacing_off() if video.interlaced else "")
    if not video.interlaced and not _may_be_interlaced(video):
        logger.info("not deinterlacing: the video is flagged as progressive, and is not in a television format")
        return Interlacing()
    shown = _shown_order(info)
    if video.interlaced and shown == "progressive":
        logger.info("not deinterlacing: the video is flagged as interlaced, but the sampled frames are progressive")
        return Interlacing(note=input_notes.flagged_as_interlaced())
    if not video.interlaced and shown not in {"tff", "bff"}:
        logger.info("not deinterlacing: the video is flagged as progressive, and shows no consistent combing")
        return Interlacing()
    # Where the flags are not contradicted, each frame follows its own, as the order may change within a video.
    flagged = ("tff" if video.top_field_first else "bff") if video.interlaced else ""
    return _deinterlacing(video, config, cast(Order, "auto" if shown in {"", flagged} else shown))


def _deinterlacing(video: VideoInfo, config: DecodeConfig, order: Order) -> Interlacing:
    per_field = config.deinterlace != "frame"
    reason = "the video is flagged as interlaced" if video.interlaced else "the sampled frames show combing"
    unit = "field" if per_field else "frame"
    logger.info("deinterlacing to one frame per %s, with field order %s: %s", unit, order, reason)
    describe = input_notes.deinterlaced_per_field if per_field else input_notes.deinterlaced_per_frame
    note = describe(float(video.average_rate), is_flagged=video.interlaced, is_order_wrong=order != "auto")
    return Interlacing(True, per_field, order, note)


def _may_be_interlaced(video: VideoInfo) -> bool:
    return video.height in HEIGHTS and video.rotation == 0 and RATE_MIN < video.average_rate < RATE_MAX


def _shown_order(info: MediaInfo) -> str:
    """What the pictures show beyond doubt: "tff", "bff" or "progressive"; "" where they are still, or differ."""
    size = min(info.video.width, WIDTH_MAX), info.video.height
    votes: Counter[str] = Counter()
    for frames in sample_frames(info, PLACES, PLACE_FRAMES, size, quick=True):
        votes.update({kind: _count([gray for _, gray in frames], kind) for kind in ("tff", "bff", "progressive")})
        if not info.video.interlaced and votes["progressive"] > (1 - SURE_SHARE) * PLACES * PLACE_FRAMES:
            break  # the other places cannot outvote the flags any more
    logger.debug("sampled frames by detected field order: %s", dict(votes))
    kind, count = votes.most_common(1)[0] if votes else ("", 0)
    return kind if count >= max(SURE_FRAMES, SURE_SHARE * votes.total()) else ""


def _count(grays: list[UInt8], kind: str) -> int:
    """How many of these frames FFmpeg's filter idet takes for such."""
    frames = (av.VideoFrame.from_ndarray(gray, "gray") for gray in grays)
    filters = {"idet": None, "metadata": f"mode=select:key=lavfi.idet.multiple.current_frame:value={kind}"}
    return sum(1 for _ in filter_frames(enumerate(frames), Fraction(1, 25), filters))
