"""Which few seconds of a video are worth a look before all of it is steadied: where the camera shakes most."""

import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

import numpy as np

from stabilize.core import Motion
from stabilize.errors import MotionError, StabilizeError, UsageError
from stabilize.files.reading import PathLike
from stabilize.geometry.smoothing import high_pass, in_frames, running_sum
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.layers.overlay_boxes import EXCERPT_FRAMES, Box, overlay_boxes
from stabilize.motion.stream import picture_size
from stabilize.notes.messages import Message, Option
from stabilize.pipeline.analysis import duration_s
from stabilize.rendering.warp.size import sphere_output_size
from stabilize.runtime.parallel import prefetch
from stabilize.settings import MotionConfig, PartConfig
from stabilize.settings.config import Config
from stabilize.settings.keyframes import counted_from
from stabilize.settings.regions import SEPARATOR
from stabilize.video.decode.trim import sample_frames
from stabilize.video.encode.containers import container_of
from stabilize.video.encode.streams import PREVIEW_KEY
from stabilize.video.probe import MediaInfo, probe

PLACES = 20  # where a long video is looked at
PLACE_FRAMES = 5
OVERLAY_PLACES, OVERLAYS_MAX = 3, 30
LOOK = MotionConfig(long_side=320, mesh=False)
# The zoom and the smoothing time depend on the whole shot, so a preview is cut from the path of a longer part.
WHOLE_S_MAX = 30.0  # A video up to this length is solved whole.
CONTEXT_S = 6.0  # on either side of the preview of a longer one; a path is free at its ends
LONG_SIDE_PX, RATE = 640, 30.0  # px and frames per second, in which shake is said
PRESET_SHAKES = (("action", 8.0), ("walk", 2.5), ("handheld", 0.0))  # px, at least
SCALE_MIN, LONG_SIDE_PX_MIN = 0.25, 480  # of a preview


def preview_config(  # noqa: PLR0917
    info: MediaInfo, seconds: float, at_s: float | None, config: Config, motion: Motion | None, target: PathLike
) -> Config:
    """The settings for so many seconds around a time, quick and small.

    Without a time they are those in which the camera shakes most, by its motion where that is known, or those from
    which a subject is followed or around a locked frame. Raises UsageError where the settings name a part themselves.
    """
    if config.part != PartConfig():
        raise UsageError(
            Message(
                Option("--preview"),
                " selects its own part of the video: remove ",
                Option("--start"),
                " and ",
                Option("--end"),
            )
        )
    length_s, point = duration_s(info), config.motion.subject_point
    if at_s is None and point is not None:
        at_s = point.time_s + seconds / 2
    if at_s is None:
        at_s = config.path.lock_at_s
    if at_s is None:
        at_s = max(shakes(info), default=(0.0, 0.0))[1] if motion is None else _worst_moment_s(motion)
    start_s = max(min(at_s - seconds / 2, length_s - seconds), 0.0)
    config = _from(config, start_s, seconds)
    is_free = config.encode.codec is None and config.encode.preset is None and "h264" in container_of(target).video
    is_free &= config.encode.encoder in ("software", "auto")  # a named one may not take this video as H.264
    scale = config.render.scale
    if config.render.size is None and scale == 1 and not _needs_full_size(config.render.vf):
        size = (
            sphere_output_size(info.video, config.render)
            if config.render.view
            else (info.video.width, info.video.height)
        )
        scale = min(max(SCALE_MIN, LONG_SIDE_PX_MIN / max(size)), 1.0)
    return replace(
        config,
        part=PartConfig(start_s, start_s + seconds),
        render=replace(config.render, scale=scale, interpolation="bilinear"),
        encode=replace(config.encode, codec="h264", preset="veryfast") if is_free else config.encode,
    )


def context_config(info: MediaInfo, shown: PartConfig, config: Config) -> Config:
    """Return the settings of the whole video for the part around a preview, with their times counted from its start."""
    assert shown.end_s is not None
    start_s, end_s = max(shown.start_s - CONTEXT_S, 0.0), min(shown.end_s + CONTEXT_S, duration_s(info))
    return replace(_from(config, start_s, shown.end_s + CONTEXT_S - start_s), part=PartConfig(start_s, end_s))


def _needs_full_size(chain: str | None) -> bool:
    """Whether a filter chain may have positions or sizes in pixels."""
    if chain is None:
        return False
    from stabilize.rendering.filters.catalogue import is_colour_only

    return not is_colour_only(chain)


def is_preview(file: PathLike) -> bool:
    """Whether a file is tagged as a preview, and so may be replaced by the next one."""
    try:
        return os.path.isfile(file) and PREVIEW_KEY in probe(file).metadata
    except StabilizeError:
        return False


def _from(config: Config, start_s: float, seconds: float) -> Config:
    """Return the settings with their times counted from the start of a preview.

    Raises UsageError if the preview lacks the frame of `--subject` or of `--lock-at`.
    """

    def within_preview(time_s: float, option: Option) -> float:
        at_s = round(time_s - start_s, 3)
        if not 0 <= at_s < seconds:
            remedy = Message("use ", Option("--preview"), " without a time")
            raise UsageError(Message(option, f" is selected at {time_s:g} s, outside the preview: ", remedy))
        return abs(at_s)

    motion, point = config.motion, config.motion.subject_point
    if point is not None:
        at_s = within_preview(point.time_s, Option("--subject"))
        motion = replace(motion, subject=f"{str(motion.subject).partition('@')[0]}@{at_s:g}")
    path, render = counted_from(config.path, start_s), counted_from(config.render, start_s)
    if path.lock_at_s is not None:
        path = replace(path, lock_at_s=within_preview(path.lock_at_s, Option("--lock-at")))
    return replace(config, motion=motion, path=path, render=render)


def shakes(info: MediaInfo, places: int = PLACES, overlays: Sequence[Box] = ()) -> list[tuple[float, float]]:
    """How much the camera shakes at some places of a video, and when that is.

    The shake is the median acceleration of the picture, px of 640 per frame at 30 frames a second, so that pans do not
    count; the time is in seconds since the start of the video.
    """
    video, found = info.video, []
    # An excerpt is too short to detect overlays in.
    look = replace(LOOK, ignore=SEPARATOR.join(",".join(map(str, box)) for box in overlays[:OVERLAYS_MAX]) or None)
    with prefetch(sample_frames(info, places, PLACE_FRAMES, picture_size(video.geometry, LOOK)), 1) as seen:
        for frames in seen:
            with suppress(MotionError, UsageError):  # the overlays may leave too little
                motion = estimate_motion(frames, video.geometry, video.time_base, look)
                at_s = float((int(motion.timeline.pts[0]) - info.origin) * video.time_base)
                px = LONG_SIDE_PX / 2 * float(np.median(_accelerations(motion)))
                found.append((px * (float(video.average_rate) / RATE) ** 2, at_s))
    return found


def proposed_preset(info: MediaInfo, overlays: Sequence[Box] = ()) -> tuple[str, str]:
    """The preset that suits a video, and why."""
    found = [px for px, _ in shakes(info, PLACES // 2, overlays)]
    if not found:
        return "handheld", "its motion could not be measured"
    px = float(np.median(found))
    name = next(preset for preset, least_px in PRESET_SHAKES if px >= least_px)
    return name, f"the frame-to-frame shake is {px:.1f} px at a long side of {LONG_SIDE_PX} px"


def detected_overlays(info: MediaInfo) -> list[Box]:
    """The overlays at a few places of a video; they are seen only where the camera moves."""
    geometry = info.video.geometry
    size = picture_size(geometry, MotionConfig())
    return overlay_boxes(sample_frames(info, OVERLAY_PLACES, EXCERPT_FRAMES, size), geometry)


def _accelerations(motion: Motion) -> np.ndarray:
    """How much the motion of the middle changes (n - 2,), units."""
    shift = motion.H_next_prev[:, :2, 2] * motion.measured[:, None]
    return np.asarray(np.linalg.norm(np.diff(shift, axis=0), axis=1)) if len(shift) > 1 else np.zeros(1)


def _worst_moment_s(motion: Motion) -> float:
    """The middle of the second in which the picture is furthest from its own smooth path."""
    shift = motion.H_next_prev[:, :2, 2] * motion.measured[:, None]
    sigma = in_frames(0.5, motion.timeline.interval_s)
    path = running_sum(shift @ [1, 1j])
    window = max(round(1 / motion.timeline.interval_s), 1)
    shake = np.convolve(np.abs(high_pass(path, sigma)), np.ones(window), "same")
    return float(motion.timeline.time_s[int(np.argmax(shake))])
