"""What the probe learns from the first decoded frame, an av.VideoFrame: rotation, colours, field order and borders."""

import math
import re
from fractions import Fraction
from typing import Any

from stabilize.video.buffers import BT709, frame_layout, plane_views
from stabilize.video.decode.deinterlace import filter_frames
from stabilize.video.metadata.colour import FULL_RANGE, LIMITED_RANGE, Colour


def display_rotation(matrix: tuple[int, ...]) -> int:
    """Return the clockwise rotation of a display matrix in degrees, to the nearest 90.

    Its rows are (a b u), (c d v), (x y w), with a, b, c, d in 16.16 fixed point.
    """
    quarters = round(math.atan2(matrix[1], matrix[0]) / (math.pi / 2))
    return 90 * (int(quarters) % 4)


def frame_colour(frame: Any, description: str, *, is_image: bool = False) -> Colour:
    """Return the colour tags of a frame. Only FFmpeg's `description` of its stream has the chroma siting."""
    siting = re.search(r": Video:.*\b(left|center|topleft|top|bottomleft|bottom)\)", description)
    from_rgb = frame.format.is_rgb  # read as BT.709 YUV of limited range
    is_gray_image = is_image and frame.format.name.startswith(("gray", "ya"))  # TIFF states no range; PNG says RGB
    is_full_range = is_gray_image or frame.format.name.startswith("yuvj")
    return Colour(
        primaries=frame.color_primaries,
        transfer=frame.color_trc,
        matrix=BT709 if from_rgb or is_gray_image else frame.colorspace,
        range=LIMITED_RANGE if from_rgb else FULL_RANGE if is_full_range else frame.color_range,
        chroma_location=siting[1] if siting else "unspecified",
    )


def is_top_field_first(frame: Any) -> bool:
    """Return whether a frame is flagged as interlaced with its top field first. PyAV shows that only to filters."""
    if not frame.interlaced_frame:
        return False
    selection = {"select": "eq(interlace_type,TOPFIRST)"}
    return bool(list(filter_frames([(frame.pts, frame)], Fraction(frame.time_base or 1), selection)))


def may_show_two_views(frame: Any) -> bool:
    """Return False if the frame rules out 3-D video. One that needs a conversion, such as RGB, is taken for 2-D."""
    from stabilize.video.decode.stereo_detection import SIZE_PX, detect_views  # imported late: it loads OpenCV

    layout = frame_layout(frame)
    if frame.format.name != layout.name or frame.width < SIZE_PX[0] or frame.height < SIZE_PX[1]:
        return False
    luma = plane_views(frame, layout)[0]
    return detect_views(luma, layout.bits + layout.lsb_shift - 8) != "single"


def may_show_bars(frame: Any) -> bool:
    """Return False if the frame rules out black bars. One that needs a conversion is not examined."""
    from stabilize.video.decode.bar_detection import may_have_bars  # imported late: it loads OpenCV

    layout = frame_layout(frame)
    if frame.format.name != layout.name:
        return True
    return may_have_bars(plane_views(frame, layout)[0], layout.bits + layout.lsb_shift - 8)
