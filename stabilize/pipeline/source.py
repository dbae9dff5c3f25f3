"""Decide how a video is read: its interlacing, stereo layout, active area, and the part that is used."""

import math
import os
from contextlib import suppress
from dataclasses import replace

from stabilize.core import FrameGeometry, Timeline
from stabilize.errors import InputError, UsageError
from stabilize.files.reading import PathLike
from stabilize.notes.messages import Message, Option
from stabilize.settings import PartConfig
from stabilize.settings.config import Config
from stabilize.video.decode.active_area import with_bars
from stabilize.video.decode.hwaccel import with_hwaccel
from stabilize.video.decode.interlace_detection import with_interlacing
from stabilize.video.decode.reader import read_frames
from stabilize.video.decode.trim import part_of
from stabilize.video.descriptions import log_input
from stabilize.video.metadata.projection import with_projection
from stabilize.video.metadata.stereo import with_stereo
from stabilize.video.probe import MediaInfo, probe
from stabilize.video.span import Span

type Source = PathLike | MediaInfo


def inspect_video(source: Source, config: Config) -> MediaInfo:
    """Return the whole video with its projection, interlacing, stereo layout, active area and decoder decided.

    What a `MediaInfo` has decided already is not detected again. Raises InputError, UsageError.
    """
    if not isinstance(source, MediaInfo | str | bytes | os.PathLike):
        kind = type(source).__name__
        raise TypeError(f"the source must be the path of a video, not a {kind}; `stabilize_array` takes frames")
    info, decode = source if isinstance(source, MediaInfo) else probe(source), config.effective_decode
    if info.video.interlacing is None:  # otherwise it was inspected and logged before
        log_input(info)
    info = with_projection(info, decode, flat=config.motion.flat)
    info = with_bars(with_stereo(with_interlacing(info, decode), decode), decode, config.part)
    return with_hwaccel(info, decode.hwaccel)


def select_video(source: Source, config: Config) -> MediaInfo:
    """Return `inspect_video`, trimmed to the part that the settings select."""
    return part_of(inspect_video(source, config), config.part)


def with_frame_count_kept(config: Config) -> Config:
    """Return the settings for a result that needs one frame per input frame, unless they ask for one per field."""
    is_open = config.decode.deinterlace == "auto"
    return replace(config, decode=replace(config.decode, deinterlace="frame")) if is_open else config


def with_saved_projection(config: Config, saved: FrameGeometry) -> Config:
    """Return the settings with the projection of a saved motion or path. Raises UsageError if they name the other."""
    wants_sphere = config.decode.projection == "equirect" or config.render.view is not None
    if config.motion.flat if saved.is_sphere else wants_sphere:
        option = Option("--flat", True) if saved.is_sphere else Option("--projection", "equirect")
        kind = "a sphere" if saved.is_sphere else "flat"
        raise UsageError(Message(f"the video was analysed as {kind}: analyse it again with ", option))
    if saved.is_sphere:
        return replace(config, decode=replace(config.decode, projection="equirect"))
    return replace(config, motion=replace(config.motion, flat=True))


def with_saved_part(config: Config, info: MediaInfo, saved: Timeline) -> Config:
    """Return the settings with the part of the video that a saved motion or path of it covers.

    Decoded frames decide, because headers misstate both ends of a track. Raises UsageError if the settings select
    frames outside that part.
    """
    used, part, time_base = part_of(info, config.part), config.part, info.video.time_base
    speed_up = time_base / saved.time_base
    if speed_up.denominator != 1:  # another clock, which the renderer refuses with its reason
        return config
    first, last = int(saved.pts[0]), int(saved.pts[-1])
    # A hyperlapse may leave out the frames of its last step.
    step = (last - first) / (len(saved) - 1) if len(saved) > 1 else speed_up / (info.video.average_rate * time_base)
    beyond = last + (1 if speed_up == 1 else math.ceil(1.5 * step))
    earliest, following = _first_pts(info, used.span.start), _first_pts(info, beyond)
    before = earliest is not None and earliest < first
    after = following is not None and used.span.contains(following)
    start_s, end_s = (float((pts - info.origin) * time_base) for pts in (first, following or beyond))
    bad_start = part.start_s > 0 and (before or part.start_s >= end_s)
    if bad_start or (part.end_s is not None and (after or part.end_s <= start_s)):
        raise UsageError(
            Message(
                f"the analysis covers {start_s:.2f} to {end_s:.2f} s of {info.path.name}: keep ",
                Option("--start"),
                " and ",
                Option("--end"),
                " within that, or analyse the video again",
            )
        )
    return replace(config, part=PartConfig(max(start_s, 0) if before else part.start_s, end_s if after else part.end_s))


def _first_pts(info: MediaInfo, start: int | None) -> int | None:
    """Return the timestamp of the first frame from `start` on, or None if none can be decoded."""
    with suppress(InputError, StopIteration), read_frames(info, Span(start)) as frames:
        return next(frames).pts
    return None
