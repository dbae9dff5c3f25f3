"""Find the video of each clip of a timeline, and the frames of it that the clip shows."""

import math
import os
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cache
from pathlib import Path, PureWindowsPath
from typing import Any
from urllib.parse import unquote

from stabilize.batches.timelines.formats import EDL, RETIMED_MARK, XML, Edit
from stabilize.errors import InputError, UsageError
from stabilize.video.frame_clock import FrameClock, video_clock
from stabilize.video.image_sequence import exact_rate
from stabilize.video.metadata.recording_time import shift_timecode, timecode_frames
from stabilize.video.probe import MediaInfo, probe

ROUNDING_FRAMES = 1e-3


class UnusableClipError(Exception):
    """A clip stays as it is, for the reason in the message."""


@dataclass(frozen=True, slots=True)
class Use:
    """The frames of a video that a clip shows, with those under its transitions."""

    clip: Any
    """OpenTimelineIO's `Clip`."""
    info: MediaInfo
    clock: FrameClock
    frames: range
    origin: float
    """The clip's source time of the video's first frame, in frames of the clip."""
    rate_ratio: Fraction
    """Frames of the video per frame of the clip."""

    @property
    def frame_count(self) -> int:
        """The length of the whole video."""
        return _frame_count(self.info, self.clock)


class MediaFinder:
    """Finds videos where a timeline says they are, or else by their names among some files."""

    def __init__(self, videos: Iterable[Path]) -> None:
        self._by_name: dict[str, dict[Path, None]] = defaultdict(dict)
        for video in videos:
            for name in (video.name, video.stem):
                self._by_name[name.casefold()][video.resolve()] = None
        self._probe = cache(probe)

    def videos_of(self, clip: Any, edit: Edit) -> list[MediaInfo]:
        """Return the videos that a clip may mean. Raises UnusableClipError if there is none."""
        linked = _linked_file(clip, edit)
        names = [clip.name, clip.metadata.get(EDL, {}).get("reel", "")] if linked is None else [str(linked)]
        spellings = [getattr(PureWindowsPath(name), part) for name in names for part in ("name", "stem")]
        found = next(filter(None, (self._by_name.get(name.casefold()) for name in spellings)), {})
        files = [linked] if linked is not None and os.path.isfile(linked) else list(found)
        if not files:
            raise UnusableClipError("its media was not found")
        try:
            return [self._probe(file) for file in files]
        except InputError as error:
            raise UnusableClipError(str(error)) from error

    def use_of(self, clip: Any, edit: Edit) -> Use:
        """Return what a clip shows. Raises UnusableClipError."""
        if _is_retimed(clip):
            raise UnusableClipError("it is retimed")
        if not clip.enabled or not clip.parent().enabled:
            raise UnusableClipError("it is disabled")
        if clip.source_range is None and clip.media_reference.available_range is None:
            raise UnusableClipError("it has no length")
        videos = self.videos_of(clip, edit)
        if any(info.container.startswith("image2") or info.container.endswith("_pipe") for info in videos):
            raise UnusableClipError("it is a still image")
        uses = [use for info in videos for use in _uses(clip, info, edit) if _fits(use)]
        if (linked := _linked_file(clip, edit)) is None or not os.path.isfile(linked):
            uses = [use for use in uses if _has_timecode_of(use, edit)]  # cameras give the same names on every card
        if len(files := dict.fromkeys(str(use.info.path) for use in uses)) > 1:
            raise UnusableClipError(f"it may be any of {', '.join(files)}")
        if not uses:
            raise UnusableClipError(f"its source timecodes are not those of {videos[0].path}")
        return uses[0]


def _linked_file(clip: Any, edit: Edit) -> Path | None:
    """Return the path in a clip's reference, if it has one."""
    if not (url := getattr(clip.media_reference, "target_url", "")):
        return None
    path = local_path(url, edit)
    # The EDL adapter gives the clip after a dissolve the path of the one before it.
    follows_transition = hasattr(clip.parent().neighbors_of(clip)[0], "transition_type")
    is_of_other_clip = follows_transition and PureWindowsPath(path).stem != PureWindowsPath(clip.name).stem
    return None if edit.adapter == EDL and is_of_other_clip else path


def local_path(url: str, edit: Edit) -> Path:
    """Return the file that a reference names, by a file URL or by a path that may be relative or percent-encoded."""
    from opentimelineio.url_utils import filepath_from_url

    path = edit.file.absolute().parent / (filepath_from_url(url) if url.startswith("file:") else url)
    return path if url.startswith("file:") or os.path.exists(path) else edit.file.absolute().parent / unquote(url)


def _is_retimed(clip: Any) -> bool:
    from opentimelineio import schema

    if any(comment.startswith(RETIMED_MARK) for comment in clip.metadata.get(EDL, {}).get("comments", ())):
        return True
    time_effects = (effect for effect in clip.effects if isinstance(effect, schema.TimeEffect))
    filters = (effect.metadata.get(XML, {}) for effect in clip.effects)
    return any(getattr(effect, "time_scalar", None) != 1 for effect in time_effects) or any(map(_remaps_time, filters))


def _remaps_time(effect: Any) -> bool:
    """Return whether a filter of Final Cut changes the speed. It gives every clip one that may do nothing."""
    if effect.get("effectid") != "timeremap":
        return False
    listed = effect.get("parameter", [])
    values = {one.get("parameterid"): one.get("value") for one in ([listed] if hasattr(listed, "keys") else listed)}
    is_plain = str(values.get("reverse")).upper() != "TRUE" and values.get("variablespeed") in (None, "0")
    return not (is_plain and str(values.get("speed")).partition(".0")[0] == "100")


def _uses(clip: Any, info: MediaInfo, edit: Edit) -> Iterator[Use]:
    """Yield the frames that a clip may mean in a video, the most likely first."""
    shown, available = clip.visible_range(), clip.media_reference.available_range
    clip_rate, clock = shown.start_time.rate, video_clock(info)
    if info.video.variable_rate:  # An editor conforms it to a nominal rate.
        clock = replace(clock, rate=exact_rate(clip_rate if available is None else available.duration.rate))
    ratio = Fraction(1) if round(clock.rate) == round(clip_rate) else clock.rate / exact_rate(clip_rate)
    start, timecode = shown.start_time.value, timecode_frames(info.timecode, round(clock.rate))
    if edit.adapter == EDL:
        origins = [start - _frames_to_label(start, clock, ratio, edit)]
    elif available is not None:
        origins = [available.start_time.value_rescaled_to(clip_rate)]
    else:
        origins = [float(timecode / ratio), 0.0]
    for origin in origins:
        first, stop = ((start + late - origin) * ratio for late in (0, shown.duration.value_rescaled_to(clip_rate)))
        frames = range(math.floor(first + ROUNDING_FRAMES), math.ceil(stop - ROUNDING_FRAMES))
        yield Use(clip, info, clock, frames, origin, ratio)


def _frames_to_label(start: float, clock: FrameClock, ratio: Fraction, edit: Edit) -> int:
    """Return the video's frame with an EDL's source timecode. The two may differ in dropping frames."""
    if ratio != 1:
        raise UnusableClipError(f"it has {float(clock.rate):.5g} fps, and an EDL can have only one frame rate")
    label = shift_timecode("00:00:00;00" if edit.is_drop_frame else "00:00:00:00", round(start), round(clock.rate))
    try:
        return clock.frames_before(label)
    except UsageError as error:
        raise UnusableClipError(f"its media has no timecode {label}") from error


def _fits(use: Use) -> bool:
    """Return whether the video has the frames. Editors round its length up, so the last one may be missing."""
    return 0 <= use.frames.start < use.frame_count and use.frames.stop <= use.frame_count + 1


def _has_timecode_of(use: Use, edit: Edit) -> bool:
    """Return whether a video begins with the timecode that the timeline states for it, if both have one."""
    timecode = timecode_frames(use.info.timecode, round(use.clock.rate))
    return edit.adapter == EDL or not (timecode and use.origin) or abs(use.origin * use.rate_ratio - timecode) < 1


def _frame_count(info: MediaInfo, clock: FrameClock) -> int:
    is_counted = info.video.frames and not info.video.variable_rate
    return info.video.frames if is_counted else round((info.duration_s - clock.first_s) * clock.rate)
