"""Decode the frames that a `Motion` was measured on again, and estimate the camera's trajectory from them.

The exported trajectory always tracks the frames again, which is several times more accurate than linking stored
matches.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace

from stabilize.core import Motion, Timeline, UInt8
from stabilize.errors import MotionError
from stabilize.fusion.depth.parameters import (
    DepthParameters,
)
from stabilize.fusion.depth.structure.trajectory import Trajectory, estimate_trajectory
from stabilize.geometry.rotation import CameraRotation
from stabilize.motion.layers.moving_regions import excluded_in_frames
from stabilize.motion.stream import picture_size
from stabilize.runtime.parallel import prefetch
from stabilize.runtime.progress import StageProgress
from stabilize.settings import MotionConfig
from stabilize.video.analysed_video import BEYOND_S, check_video, images_on_timeline, is_of_whole_frames
from stabilize.video.decode.active_area import within
from stabilize.video.decode.frame_reader import FrameReader
from stabilize.video.decode.reader import read_luma
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span

READ_AHEAD_FRAMES = 8  # number of frames that another thread decodes in advance
# A function that decodes a time range of a video at a size (width, height), and yields (timestamp, image).
type Read = Callable[[MediaInfo, tuple[int, int], Span], FrameReader[tuple[int, UInt8]]]


def video_trajectory(
    video: MediaInfo,
    motion: Motion,
    rotation: CameraRotation | None,
    config: MotionConfig,
    progress: StageProgress | None = None,
    *,
    parameters: DepthParameters | None = None,
) -> Trajectory:
    """Track corners through a video, and estimate the camera's trajectory in space.

    Args:
        video: The video that was analysed.
        motion: The result of the analysis, which also selects the frames.
        rotation: The rotation and the lens from a gyro log, or None.
        config: Gives the resolution of the analysis, and the regions to ignore.
        progress: Called for the stages "track" and "trajectory".
        parameters: Thresholds; None selects the defaults.

    Raises:
        InputError: A file cannot be read.
        MotionError: The motion belongs to another video.
        UsageError: The regions to ignore are invalid.
    """
    check_video(video, motion)  # whole frames are tracked, so this also refuses the motion of one eye of a 3-D video
    excluded = excluded_in_frames(video, motion, config)
    with analysis_images(video, motion, config) as images:
        return estimate_trajectory(images, motion, rotation, progress, excluded=excluded, parameters=parameters)


@contextmanager
def analysis_images(
    video: MediaInfo, motion: Motion, config: MotionConfig, read: Read = read_luma
) -> Iterator[Iterator[UInt8]]:
    """Provide one image per frame of a motion, without black bars and at the resolution of the analysis.

    The time range is that of the motion, which differs from `video.span` if it was saved by another run. If the motion
    was measured on one eye of a stereoscopic video, `read` still gets the whole video and must handle its two views.

    Raises:
        InputError: The video cannot be read.
        MotionError: The motion belongs to another video.
    """
    analysed = video if is_of_whole_frames(motion, video) else replace(video, video=one_eye(video.video))
    check_video(analysed, motion)
    first, last = motion.timeline.pts[[0, -1]].tolist()
    size, span = picture_size(motion.geometry, config), Span(first, last + 1, video.span.times_repaired)
    with (
        read(within(video, motion.geometry.bars), size, span) as reader,
        prefetch(reader, READ_AHEAD_FRAMES) as decoded,
    ):
        yield images_on_timeline(_require_full_length(decoded, motion.timeline, video), motion.timeline)


def _require_full_length(
    frames: Iterable[tuple[int, UInt8]], timeline: Timeline, video: MediaInfo
) -> Iterator[tuple[int, UInt8]]:
    """Pass (timestamp, image) on, and raise MotionError if they end more than `BEYOND_S` seconds before the timeline.

    A smaller difference is accepted, because two decodes of a damaged file may differ by a few frames.
    """
    pts = None
    for pts, image in frames:
        yield pts, image
    if pts is None or (int(timeline.pts[-1]) - pts) * timeline.time_base > BEYOND_S:
        raise MotionError(f"{video.path}: ends before the motion does; analyse it again")
