"""Use a video again after its analysis: check that it is the same one, and align its frames with the analysed ones."""

from collections.abc import Iterator

from stabilize.core import Motion, StablePath, Timeline, UInt8
from stabilize.errors import MotionError
from stabilize.notes.messages import Message, Option
from stabilize.video.probe import MediaInfo

BEYOND_S = 1.0  # a video whose time range differs from the analysed one by more than this is another video


def is_of_whole_frames(motion: Motion, video: MediaInfo) -> bool:
    """Return whether a motion was measured on the whole frames of a video, and not on one eye of a 3-D one."""
    return (motion.geometry.whole.width, motion.geometry.whole.height) == (video.video.width, video.video.height)


def check_video(info: MediaInfo, path: StablePath | Motion) -> None:
    """Raise MotionError if a path or a motion was made for another frame size, display rotation or time base."""
    analysed, video = path.geometry.whole, info.video
    if (analysed.width, analysed.height) != (video.width, video.height):
        raise MotionError(
            Message(
                f"{info.path}: is {video.width}x{video.height}, but the motion was measured on "
                f"{analysed.width}x{analysed.height}; analyse it again, or give the same ",
                Option("--stereo"),
            )
        )
    if analysed.rotation not in (None, video.rotation):
        raise MotionError(
            f"{info.path}: is rotated by {video.rotation} degrees, but the motion was measured on a video rotated by "
            f"{analysed.rotation}; analyse it again"
        )
    is_per_frame = video.interlacing is not None and video.interlacing.made_whole and not video.interlacing.per_field
    if is_per_frame and path.timeline.time_base == video.time_base / 2:
        reason = "the motion was measured for each field, but is needed for each frame here; analyse it again with "
        raise MotionError(Message(f"{info.path}: ", reason, Option("--deinterlace", "frame")))
    if path.timeline.time_base != video.time_base:
        raise MotionError(
            Message(
                f"{info.path}: has a time base of {video.time_base} s, but the motion was measured with a time base "
                f"of {path.timeline.time_base} s; analyse it again, or give the same ",
                Option("--deinterlace"),
                " and ",
                Option("--hyperlapse"),
            )
        )


def images_on_timeline(images: Iterator[tuple[int, UInt8]], timeline: Timeline) -> Iterator[UInt8]:
    """Yield exactly one image for each frame of a timeline, from decoded (timestamp, image) pairs in order.

    Two decodes of a damaged file may give different frames. Each frame of the timeline therefore gets the latest image
    at or before its timestamp, or else the first image.
    """
    (_, image), following = next(images), next(images, None)
    for pts in timeline.pts.tolist():
        while following is not None and following[0] <= pts:
            image, following = following[1], next(images, None)
        yield image
