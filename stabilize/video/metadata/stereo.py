"""Whether a video has two eyes in each frame, by its marks and the settings; and how an output says so."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

from stabilize.errors import UsageError
from stabilize.settings import DecodeConfig
from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.containers import Container
from stabilize.video.metadata.side_data import INVERTED, SIDE_BY_SIDE, TOP_AND_BOTTOM
from stabilize.video.probe import MediaInfo, VideoInfo
from stabilize.video.stereo_packing import Packing

SHAPES = 1.0, 2.5  # width over height of what is filmed in 3-D, from square to cinema: other eyes are squeezed


def with_stereo(info: MediaInfo, config: DecodeConfig) -> MediaInfo:
    """The same file, whose eyes are steadied as one if it has two. Raises UsageError where it is to, and cannot."""
    video = info.video
    marked = video.marks.stereo.removesuffix(INVERTED)
    kind = {"sbs": SIDE_BY_SIDE, "tab": TOP_AND_BOTTOM, "off": ""}.get(config.stereo, marked)
    packing = Packing(kind == SIDE_BY_SIDE, video.marks.stereo.endswith(INVERTED))
    obstacle = _obstacle(video, kind, packing)
    if obstacle and config.stereo not in ("auto", "off"):
        raise UsageError(f"--stereo {config.stereo}: {info.path.name} {obstacle}")
    found = None if obstacle else replace(packing, squeezed=_is_squeezed(video, packing, config))
    return info if found == video.stereo else replace(info, video=replace(video, stereo=found))


def _obstacle(video: VideoInfo, kind: str, packing: Packing) -> str:
    """Why a video cannot be divided into eyes; "": it can."""
    if not kind:
        return "has no mark of 3-D; say how its eyes lie: --stereo sbs or --stereo tab"
    if kind not in (SIDE_BY_SIDE, TOP_AND_BOTTOM):
        return f"has its eyes as '{kind}'; put them side by side first, with ffmpeg's filter stereo3d"
    if video.geometry.lies_on_its_side:
        return f"is shown turned by {video.rotation} degrees; store it upright first: ffmpeg -i IN OUT"
    side, planes = video.width if packing.side_by_side else video.height, video.layout.planes
    multiple = 2 << max(plane.width_shift if packing.side_by_side else plane.height_shift for plane in planes)
    if side % multiple:
        return f"has {side} px for both eyes, which {video.pix_fmt} cannot halve; scale it to a multiple of {multiple}"
    return ""


def _is_squeezed(video: VideoInfo, packing: Packing, config: DecodeConfig) -> bool:
    if video.sample_aspect_ratio == Fraction(*packing.counts):  # the file says so itself
        return False
    if config.eyes != "auto":
        return config.eyes == "half"
    shape = video.width * video.sample_aspect_ratio / video.height / Fraction(*packing.counts)
    return shape < SHAPES[0] if packing.side_by_side else shape > SHAPES[1]


def one_eye(video: VideoInfo) -> VideoInfo:
    """The video that each eye sees: motion and path are of this one."""
    if video.stereo is None:
        return video
    across, down = video.stereo.counts
    aspect = video.sample_aspect_ratio * (Fraction(across, down) if video.stereo.squeezed else 1)
    width, height = video.width // across, video.height // down
    return replace(video, width=width, height=height, sample_aspect_ratio=aspect, stereo=None)


def with_mark(encoding: Encoding, packing: Packing | None) -> Encoding:
    """The same encoding; H.264 says itself how the eyes lie, which television sets read."""
    if packing is None or not _codec_holds(encoding, packing):
        return encoding
    params = encoding.options.get("x264-params"), f"frame-packing={3 if packing.side_by_side else 4}"
    return replace(encoding, options={**encoding.options, "x264-params": ":".join(filter(None, params))})


def holds_mark(container: Container, encoding: Encoding, packing: Packing) -> bool:
    """Whether an output can say how its eyes lie."""
    in_box = container.is_quicktime and not packing.right_first
    return container.is_matroska or in_box or _codec_holds(encoding, packing)


def _codec_holds(encoding: Encoding, packing: Packing) -> bool:
    return encoding.encoder.library == "libx264" and not packing.right_first
