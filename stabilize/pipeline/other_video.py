"""Adapt a path to another video of the same frames: a matte, a second channel, or the original of a proxy."""

from __future__ import annotations

import math
from dataclasses import replace
from itertools import islice
from typing import TypeVar, cast

import numpy as np

from stabilize.core import FrameGeometry, StablePath, Timeline
from stabilize.errors import MotionError
from stabilize.path.similarity import SimilarityPath
from stabilize.settings import RenderConfig
from stabilize.video.decode.reader import read_luma
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE, Span

AnyPath = TypeVar("AnyPath", bound=StablePath)

ASPECT_TOLERANCE = 0.01  # A proxy's sides are rounded to even numbers.
COMPARED_FRAMES = 3
COUNTING_SIZE = 16, 16  # at which frames are read for their timestamps


def for_other_video(path: AnyPath, info: MediaInfo, config: RenderConfig) -> AnyPath:
    """Return the path at the frame size and on the clock of a video. Raises MotionError if it cannot fit."""
    geometry = info.video.geometry.whole
    solved = path.geometry.whole
    if info.video.stereo is None and (geometry.width, geometry.height) != (solved.width, solved.height):
        _check_resizable(path.geometry, geometry, info)
        path = path.resized(geometry)
    # A hyperlapse has a clock of its own, which the renderer checks.
    if config.hyperlapse is None and not _shares_clock(path.timeline, info):
        path = cast("AnyPath", _on_clock_of(info, path))
    return path


def _check_resizable(solved: FrameGeometry, geometry: FrameGeometry, info: MediaInfo) -> None:
    if solved.bars:
        raise MotionError(f"{info.path}: a path of a video with black bars fits only its own frame size")
    aspects = [one.half_extent[0] / one.half_extent[1] for one in (solved, geometry)]
    if not math.isclose(*aspects, rel_tol=ASPECT_TOLERANCE):
        raise MotionError(
            f"{info.path}: its frames of {geometry.width}x{geometry.height} px have another aspect ratio than the "
            f"path's of {solved.width}x{solved.height} px"
        )


def _shares_clock(timeline: Timeline, info: MediaInfo) -> bool:
    """Return whether a video has the timeline's time base, and frames at its first timestamps."""
    if timeline.time_base != info.video.time_base:
        return False
    expected: list[int] = timeline.pts[:COMPARED_FRAMES].tolist()
    with read_luma(replace(info, span=WHOLE), COUNTING_SIZE, Span(expected[0])) as frames:
        return [pts for pts, _ in islice(frames, len(expected))] == expected


def _on_clock_of(info: MediaInfo, path: StablePath) -> StablePath:
    """Give each frame of the path the timestamp of the video's frame with the same index."""
    with read_luma(replace(info, span=WHOLE), COUNTING_SIZE) as frames:
        pts = np.array([pts for pts, _ in frames], np.int64)
    if len(pts) != len(path.timeline):
        if path.timeline.time_base == info.video.time_base:
            return path  # The renderer pairs the frames by their timestamps, and reports those without a partner.
        raise MotionError(
            f"{info.path}: has {len(pts)} frames and the path {len(path.timeline)}; with other timestamps than the "
            "analysed video, it needs exactly as many"
        )
    timeline = Timeline(pts, info.video.time_base)
    if isinstance(path, SimilarityPath):
        return replace(path, camera=replace(path.camera, timeline=timeline))
    # Imported late, because SciPy's rotations take half a second to load and most runs do not need them.
    from stabilize.path.rotation.path import RotationPath
    from stabilize.path.rotation.sphere_path import SpherePath

    return replace(path, timeline=timeline) if isinstance(path, RotationPath | SpherePath) else path
