"""Find the stereo layout of an input from the settings, its metadata or its frames, and signal it in the output."""

from contextlib import suppress
from dataclasses import replace
from fractions import Fraction

import av

from stabilize.errors import InputError, UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings import DecodeConfig
from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.containers import Container
from stabilize.video.metadata.side_data import INVERTED, SIDE_BY_SIDE, TOP_AND_BOTTOM
from stabilize.video.probe import MediaInfo, VideoInfo
from stabilize.video.stereo_packing import Packing

SHAPES = 1.0, 2.5  # plausible aspect ratios of a view, from square to cinema; others are squeezed
SAMPLED_PLACES = 3  # of an untagged video, at each of which one frame is examined


def with_stereo(info: MediaInfo, config: DecodeConfig) -> MediaInfo:
    """Return `info` with its stereo layout. Raises UsageError if the requested layout does not fit the video."""
    video = info.video
    marked = video.marks.stereo.removesuffix(INVERTED)
    if config.stereo == "auto" and not (marked or video.marks.projection or video.projection):
        if not info.may_have_two_views:  # This includes a layout that was detected before.
            return info
        marked, info = _shown_layout(info), replace(info, may_have_two_views=False)
    kind = {"sbs": SIDE_BY_SIDE, "tab": TOP_AND_BOTTOM, "off": ""}.get(config.stereo, marked)
    is_detected = config.stereo == "auto" and not video.marks.stereo
    packing = Packing(kind == SIDE_BY_SIDE, video.marks.stereo.endswith(INVERTED), is_detected=is_detected)
    obstacle = _obstacle(video, kind, packing)
    if obstacle and config.stereo not in ("auto", "off"):
        raise UsageError(Message(Option("--stereo", config.stereo), f": {info.path.name} ", obstacle))
    found = None if obstacle else replace(packing, squeezed=_is_squeezed(video, packing, config))
    return info if found == video.stereo else replace(info, video=replace(video, stereo=found))


def _shown_layout(info: MediaInfo) -> str:
    """Return the layout that all sampled frames with enough detail show, or "" if there is none."""
    from stabilize.video.decode.stereo_detection import SIZE_PX, detect_views  # imported late: it loads OpenCV
    from stabilize.video.decode.trim import sample_frames

    shown: set[str] = set()
    with suppress(InputError, av.FFmpegError):  # The run reports any damage.
        samples = sample_frames(info, SAMPLED_PLACES, 1, SIZE_PX)
        shown = {views for frames in samples for _, gray in frames if (views := detect_views(gray))}
    return shown.pop() if shown in ({SIDE_BY_SIDE}, {TOP_AND_BOTTOM}) else ""


def _obstacle(video: VideoInfo, kind: str, packing: Packing) -> str:
    """Return why the frames cannot be split into two views, or "" if they can."""
    if not kind:
        return Message(
            "has no 3-D metadata; give its stereo layout: ",
            Option("--stereo", "sbs"),
            " or ",
            Option("--stereo", "tab"),
        )
    if kind not in (SIDE_BY_SIDE, TOP_AND_BOTTOM):
        return f"has the unsupported stereo layout '{kind}'; convert it to side by side with FFmpeg's stereo3d filter"
    if video.geometry.lies_on_its_side:
        return f"has a rotation tag of {video.rotation} degrees; apply the rotation first: ffmpeg -i IN OUT"
    across, down = video.layout.chroma_shifts
    side, multiple = (video.width, 2 << across) if packing.side_by_side else (video.height, 2 << down)
    if side % multiple:
        return f"cannot be split into two {video.pix_fmt} views: scale its {side} px to a multiple of {multiple}"
    return ""


def _is_squeezed(video: VideoInfo, packing: Packing, config: DecodeConfig) -> bool:
    if video.sample_aspect_ratio == Fraction(*packing.counts):  # the file says so itself
        return False
    if config.eyes != "auto":
        return config.eyes == "half"
    shape = video.width * video.sample_aspect_ratio / video.height / Fraction(*packing.counts)
    return shape < SHAPES[0] if packing.side_by_side else shape > SHAPES[1]


def one_eye(video: VideoInfo) -> VideoInfo:
    """Return the video of a single view, to which motion and path refer."""
    if video.stereo is None:
        return video
    across, down = video.stereo.counts
    aspect = video.sample_aspect_ratio * (Fraction(across, down) if video.stereo.squeezed else 1)
    width, height = video.width // across, video.height // down
    return replace(video, width=width, height=height, sample_aspect_ratio=aspect, stereo=None)


def add_frame_packing(encoding: Encoding, packing: Packing | None) -> Encoding:
    """Add the frame packing SEI, which television sets read, to an H.264 encoding of a stereo video."""
    if packing is None or not _codec_holds(encoding, packing):
        return encoding
    return encoding.with_x264_param(f"frame-packing={3 if packing.side_by_side else 4}")


def can_store_layout(container: Container, encoding: Encoding, packing: Packing) -> bool:
    """Return whether the container or the codec can signal a stereo layout."""
    in_box = container.is_quicktime and not packing.right_first
    return container.is_matroska or in_box or _codec_holds(encoding, packing)


def _codec_holds(encoding: Encoding, packing: Packing) -> bool:
    return encoding.encoder.library == "libx264" and not packing.right_first
