"""Read the frames of a motion from its video again, and estimate the trajectory from them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace

from stabilize.core import Motion, Timeline, UInt8
from stabilize.errors import MotionError
from stabilize.fusion.depth.structure.trajectory import Trajectory, estimate_trajectory
from stabilize.geometry.rotation import CameraRotation
from stabilize.motion.layers.regions import excluded_blocks
from stabilize.motion.stream import picture_size
from stabilize.path.learned.frame_networks import one_for_each
from stabilize.rendering.frames.matching import BEYOND_S, check_video
from stabilize.runtime.parallel import prefetch
from stabilize.runtime.progress import StageProgress
from stabilize.settings import MotionConfig
from stabilize.video.decode.active_area import within
from stabilize.video.decode.frame_reader import FrameReader
from stabilize.video.decode.reader import read_luma
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span

READ_AHEAD_FRAMES = 8
Read = Callable[[MediaInfo, tuple[int, int], Span], FrameReader[tuple[int, UInt8]]]


def video_trajectory(
    video: MediaInfo,
    motion: Motion,
    rotation: CameraRotation | None,
    config: MotionConfig,
    progress: StageProgress | None = None,
) -> Trajectory:
    """Estimate the trajectory in the frames of a motion. Raises like `analysis_images` and `excluded_blocks`."""
    check_video(video, motion)  # it reads whole frames, so the motion of one eye does not fit
    excluded = excluded_blocks(motion.geometry, picture_size(motion.geometry, config), config)
    with analysis_images(video, motion, config) as images:
        return estimate_trajectory(images, motion, rotation, progress, excluded=excluded)


def is_of_whole_frames(motion: Motion, video: MediaInfo) -> bool:
    """Return whether a motion was measured on the whole frames of a video, and not on one eye of a 3-D one."""
    return (motion.geometry.whole.width, motion.geometry.whole.height) == (video.video.width, video.video.height)


@contextmanager
def analysis_images(
    video: MediaInfo, motion: Motion, config: MotionConfig, read: Read = read_luma
) -> Iterator[Iterator[UInt8]]:
    """Provide one image of the active area per frame of a motion, at the size of the analysis.

    A saved motion may cover another part than `video.span`. If it is that of one eye of a 3-D video, `read` has to
    allow for both. Raises InputError, and MotionError for another video.
    """
    check_video(video if is_of_whole_frames(motion, video) else replace(video, video=one_eye(video.video)), motion)
    first, last = motion.timeline.pts[[0, -1]].tolist()
    size, span = picture_size(motion.geometry, config), Span(first, last + 1, video.span.times_repaired)
    with (
        read(within(video, motion.geometry.bars), size, span) as reader,
        prefetch(reader, READ_AHEAD_FRAMES) as decoded,
    ):
        yield one_for_each(_checked_length(decoded, motion.timeline, video), motion.timeline)


def _checked_length(
    frames: Iterable[tuple[int, UInt8]], timeline: Timeline, video: MediaInfo
) -> Iterator[tuple[int, UInt8]]:
    """Pass the frames on. Two decodes of a damaged file may differ by a few frames, so only a larger gap is refused."""
    pts = None
    for pts, image in frames:
        yield pts, image
    if pts is None or (int(timeline.pts[-1]) - pts) * timeline.time_base > BEYOND_S:
        raise MotionError(f"{video.path}: ends before the motion does; analyse it again")
