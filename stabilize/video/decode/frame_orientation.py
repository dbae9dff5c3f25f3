"""Follow the Exif orientation of Motion JPEG, which can change with every frame, as when a phone is turned over."""

from collections.abc import Iterator
from typing import Any

from stabilize.files.orientation import orientation_in_sequence
from stabilize.video.buffers import frame_layout, in_layout, plane_views
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import FULL_RANGE
from stabilize.video.probe import VideoInfo
from stabilize.video.upright import Orientation

CODEC = "mjpeg"
_PROPERTIES = "pts", "dts", "duration", "time_base", "colorspace", "color_range", "color_primaries", "color_trc"


def in_one_orientation(frames: Iterator[Any], video: VideoInfo) -> Iterator[Any]:
    """Yield decoded PyAV frames turned so that the orientation of the video's first frame shows each one upright."""
    first, first_size = Orientation.of(video), (video.width, video.height)
    for frame in frames:
        own = Orientation.from_frame(frame, CODEC)
        own = orientation_in_sequence(own, (frame.width, frame.height), first, first_size)
        yield frame if own == first else _stored_anew(frame, own, first)


def _stored_anew(frame: Any, own: Orientation, target: Orientation) -> Any:
    layout = frame_layout(frame)
    planar = frame.reformat(format=layout.name)
    upright = own.apply(Frame(0, layout, plane_views(planar, layout), buffer=planar))
    inverse = Orientation(True, target.flips_y, target.flips_x) if target.transposes else target
    stored = in_layout(inverse.apply(upright), layout, frame.color_range == FULL_RANGE).buffer
    for name in _PROPERTIES:
        if (value := getattr(frame, name)) is not None:
            setattr(stored, name, value)
    return stored
