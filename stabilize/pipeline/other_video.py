"""Adapt a path to another video of the same frames: a matte, a second channel, or the original of a proxy."""

import math
from contextlib import suppress
from dataclasses import replace
from typing import cast

import av
import numpy as np

from stabilize.core import FrameGeometry, StablePath, Timeline
from stabilize.errors import MotionError
from stabilize.notes.note import Note
from stabilize.notes.rendering import frame_counts_differ
from stabilize.path.mesh import MeshPath
from stabilize.path.similarity import SimilarityPath
from stabilize.settings import PartConfig, RenderConfig
from stabilize.settings.config import Config
from stabilize.video.decode.container import open_container
from stabilize.video.decode.demuxer import Demuxer
from stabilize.video.decode.packet_times import read_timestamps
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE

ASPECT_TOLERANCE = 0.01  # A proxy's sides are rounded to even numbers.


def for_other_video[AnyPath: StablePath](
    path: AnyPath, info: MediaInfo, config: RenderConfig, *, may_be_part: bool = False
) -> AnyPath:
    """Return the path at the frame size and on the clock of a video. Raises MotionError if it cannot fit.

    If it `may_be_part` of the video, it is placed by its times, which the caller must then confirm.
    """
    geometry = info.video.geometry.whole
    solved = path.geometry.whole
    if solved.rotation not in (None, info.video.rotation):
        raise MotionError(
            f"{info.path}: has a rotation tag of {info.video.rotation} degrees, and the analysed video one of "
            f"{solved.rotation}, so their frames are stored differently; with FFmpeg, make a proxy with -noautorotate"
        )
    if info.video.stereo is None and (geometry.width, geometry.height) != (solved.width, solved.height):
        _check_resizable(path.geometry, geometry, info)
        path = path.resized(geometry)
    # A hyperlapse has a clock of its own, which the renderer checks.
    if config.hyperlapse is None and not _shares_clock(path.timeline, info):
        path = cast("AnyPath", _on_clock_of(info, path, may_be_part))
    return path


def frame_count_notes(path: StablePath, info: MediaInfo, config: Config) -> tuple[Note, ...]:
    """Return a warning if a video has fewer frames than the path, or more although no part of it is selected.

    A path that starts within the video selects a part. One that only ends early may also be that of a shorter video.
    """
    if config.render.hyperlapse is not None:
        return ()
    is_deinterlaced = info.video.interlacing is not None and info.video.interlacing.made_whole
    timestamps = _frame_timestamps(info) if is_deinterlaced else _packet_timestamps(info)  # fields may become frames
    video_frames, path_frames = len(timestamps), len(path.timeline)
    stated, first, last = [pts for pts in timestamps if pts is not None], path.timeline.pts[0], path.timeline.pts[-1]
    is_part = config.part != PartConfig() or (min(stated, default=first) < first and last <= max(stated))
    if video_frames == path_frames or (video_frames > path_frames and is_part):
        return ()
    return (frame_counts_differ(video_frames, path_frames),)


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
    """Return whether a video has the timeline's time base, and a packet for each of its timestamps."""
    if timeline.time_base != info.video.time_base:
        return False
    return set(_packet_timestamps(info)).issuperset(timeline.pts.tolist())


def _packet_timestamps(info: MediaInfo) -> list[int | None]:
    """Return the timestamp of each packet that is displayed, without decoding."""
    stored: list[int | None] = []
    with open_container(info.path) as container, suppress(av.FFmpegError):  # decoding will report the damage
        stream = container.streams[info.video.index]
        packets = Demuxer(container, stream, has_time_jumps=info.has_time_jumps, generates_pts=True).packets([stream])
        stored.extend(packet.pts for packet in packets if not packet.is_discard)
    return stored


def _frame_timestamps(info: MediaInfo) -> list[int]:
    """Return the timestamp of each frame of the whole video."""
    return read_timestamps(replace(info, span=WHOLE))


def _on_clock_of(info: MediaInfo, path: StablePath, may_be_part: bool) -> StablePath:
    """Give each frame of the path the timestamp of the video's frame with the same index."""
    pts = np.array(_frame_timestamps(info), np.int64)
    if len(pts) != len(path.timeline):
        fewer, more = sorted((pts, path.timeline.pts), key=len)
        overlapping = fewer[(more[0] <= fewer) & (fewer <= more[-1])]
        if path.timeline.time_base == info.video.time_base and np.isin(overlapping, more).all():
            return path  # The renderer pairs the frames by their timestamps, and reports those without a partner.
    timeline = Timeline(pts, info.video.time_base)
    if len(pts) > len(path.timeline) and may_be_part:
        first = timeline.nearest(round(int(path.timeline.pts[0]) * path.timeline.time_base / timeline.time_base))
        timeline = replace(timeline, pts=pts[first : first + len(path.timeline)])
    if len(timeline) != len(path.timeline):
        raise MotionError(
            f"{info.path}: has {len(pts)} frames and the path {len(path.timeline)}, so it belongs to another video; "
            "with other timestamps than the analysed video, it needs exactly as many"
        )
    timeline = replace(timeline, source=path.timeline.source)
    if isinstance(path, SimilarityPath):
        return replace(path, camera=replace(path.camera, timeline=timeline))
    # Imported late, because SciPy's rotations take half a second to load and most runs do not need them.
    from stabilize.path.rotation.path import RotationPath
    from stabilize.path.rotation.sphere_path import SpherePath

    return replace(path, timeline=timeline) if isinstance(path, RotationPath | SpherePath | MeshPath) else path
