"""The clock of each kind of input, for options that are given as frame numbers or timecodes."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from stabilize.core import Timeline
from stabilize.errors import file_errors
from stabilize.files.images import sequence_at
from stabilize.pipeline.source import Source
from stabilize.settings.config import Config
from stabilize.settings.options.calls import apply_options
from stabilize.video.frame_clock import FrameClock, clock_of_times, video_clock
from stabilize.video.image_sequence import DEFAULT_FPS, exact_rate
from stabilize.video.probe import MediaInfo, probe


def options_for(source: Source | None, config: Config | None, options: Mapping[str, Any]) -> Config:
    """Return the settings with the options of a call that reads this input. Raises like `with_options`."""
    return apply_options(config, options, lambda _: open_clock(source))


def open_clock(source: Source | None, analysed: Timeline | None = None) -> FrameClock | None:
    """Return the clock of a video, or else that of a saved motion. Raises InputError."""
    if source is None:
        return None if analysed is None else clock_of_times(analysed.time_s, exact_rate(1 / analysed.interval_s))
    info = probe(source.path if isinstance(source, MediaInfo) else source)
    if analysed is None:
        return video_clock(info)
    return replace(video_clock(info), analysed_from_s=float(int(analysed.pts[0]) * analysed.time_base - info.origin_s))


def clip_clock(source: Path, config: Config) -> FrameClock | None:
    """Return the clock of a clip of a batch: a video, or a folder or pattern of images. Raises InputError."""
    with file_errors():
        images = sequence_at(source)
    return open_clock(source) if images is None else even_clock(len(images.files), config.decode.fps)


def joined_clock(chapters: Sequence[Path]) -> FrameClock:
    """Return the clock of a recording that a camera has split into files, at a constant rate. Raises InputError."""
    infos = [probe(file) for file in chapters]
    frames = sum(info.video.frames for info in infos)
    return replace(even_clock(frames, float(infos[0].timecode_rate)), timecode=infos[0].timecode)


def even_clock(frames: int, fps: float | None) -> FrameClock:
    """Return the clock of so many frames at a constant rate; None is that of an image sequence."""
    rate = exact_rate(fps or DEFAULT_FPS)
    return clock_of_times(np.arange(frames) / float(rate), rate)
