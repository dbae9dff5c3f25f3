"""Decide from its metadata and the settings whether a video is an equirectangular sphere."""

from dataclasses import replace

from stabilize.core.geometry import NO_BARS
from stabilize.errors import InputError
from stabilize.notes.messages import Message, Option
from stabilize.settings import DecodeConfig
from stabilize.terminal.shell import quote
from stabilize.video.metadata.side_data import EQUIRECTANGULAR, SIDE_BY_SIDE, TOP_AND_BOTTOM, V360_INPUTS
from stabilize.video.probe import MediaInfo


def with_projection(info: MediaInfo, config: DecodeConfig, *, flat: bool) -> MediaInfo:
    """Return `info` with its projection decided. A sphere has no bars: black there is the sky, or covers the mount."""
    video = info.video
    if not flat and (config.projection == "equirect" or video.marks.projection == EQUIRECTANGULAR):
        return replace(info, video=replace(video, projection="equirect", bars=NO_BARS))
    return info if video.projection is None else replace(info, video=replace(video, projection=None, bars=None))


def check_projection(info: MediaInfo) -> None:
    """Raise InputError if the metadata describes 360-degree video that is not one whole equirectangular sphere."""
    video, marks = info.video, info.video.marks
    if marks.projection == "cubemap":
        raise unsupported_sphere(info, "is a 360-degree cube map", "convert it", "v360=c3x2:e")
    if marks.projection not in ("", EQUIRECTANGULAR):
        view = f"v360={V360_INPUTS.get(marks.projection, 'e')}:flat:h_fov=100:v_fov=68:w=1920:h=1080"
        raise unsupported_sphere(info, f"is not a whole sphere ({marks.projection})", "extract a flat view", view)
    if video.projection is None:
        return
    if video.stereo is not None or marks.stereo.startswith((SIDE_BY_SIDE, TOP_AND_BOTTOM)):
        raise stereo_sphere(info, video.stereo.side_by_side if video.stereo else SIDE_BY_SIDE in marks.stereo)
    if video.rotation:
        raise unsupported_sphere(info, "is a 360-degree video with a rotation tag", "apply the rotation", "null")


def stereo_sphere(info: MediaInfo, side_by_side: bool) -> InputError:
    """Return the refusal of a stereo sphere, whose disparity any tilt would turn out of the horizontal."""
    eye = "crop=iw/2:ih:0:0" if side_by_side else "crop=iw:ih/2:0:0"
    return unsupported_sphere(info, "is a stereo 360-degree video", "extract one eye", eye)


def unsupported_sphere(info: MediaInfo, fault: str, remedy: str, filters: str = "") -> InputError:
    """Return a refusal, with the FFmpeg `filters` that carry out the remedy."""
    projection, flat = Option("--projection", "equirect"), Option("--flat", True)
    if filters:  # FFmpeg would copy the metadata, which no longer holds
        remedy += f" (ffmpeg -i {quote(info.path.name)} -vf {filters},sidedata=delete -c:a copy new.mp4)"
    if ":flat:" not in filters:
        remedy = Message(remedy, " and stabilise that with ", projection)
    as_flat = Message("use ", flat) if info.video.marks.projection else Message("remove ", projection)
    text = f"{info.path}: {fault}, which is not supported; "
    return InputError(Message(text, remedy, ", or to treat it as flat video, ", as_flat))
