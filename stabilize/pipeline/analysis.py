"""The analyse stage: decode a video at the size of the analysis and measure its motion."""

from __future__ import annotations

from stabilize.config import Config
from stabilize.core import Motion
from stabilize.gyroscope.stretches import compared_stretches
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.records import Heard
from stabilize.motion.sources import SOURCES, further_sources
from stabilize.motion.stream import picture_size
from stabilize.pipeline.online import frames_ahead
from stabilize.runtime import spool
from stabilize.runtime.parallel import prefetch
from stabilize.runtime.progress import StageProgress
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.decode.reader import read_luma, read_rgb
from stabilize.video.metadata.side_data import check_flat
from stabilize.video.metadata.stereo import one_eye
from stabilize.video.probe import MediaInfo
from stabilize.video.stereo_packing import packed_size

READERS = {"gray": read_luma, "rgb": read_rgb}
READ_AHEAD_FRAMES = 16  # decoded before the analysis needs them


def measure(
    source: MediaInfo | OpenInput,
    config: Config,
    progress: StageProgress | None = None,
    matches: bool = True,
    heard: Heard | None = None,
) -> tuple[Motion, tuple[str, ...]]:
    """Measure the motion of a video; also returns warnings about damage in the file. Raises like `analyse`.

    Without `matches` the motion cannot be synchronised with a gyroscope log later. `heard` is called when a frame's
    motion is final.
    """
    info = source.info if isinstance(source, OpenInput) else source
    video, stereo = one_eye(info.video), info.video.stereo
    if not config.motion.flat:
        check_flat(info.path, video.marks)
    read = READERS[SOURCES[config.motion.flow].needs.pixels]
    size = packed_size(picture_size(video.geometry, config.motion), stereo)
    keep = compared_stretches(duration_s(info)) if matches else None
    with read(source, size) as reader, prefetch(reader, READ_AHEAD_FRAMES) as frames:
        report = (lambda done: progress("analyse", done, video.frames)) if progress else None
        most, form = motion_look_ahead(config), (video.geometry, video.time_base, config.motion)
        motion = estimate_motion(
            frames, *form, progress=report, keep=keep, look_ahead_max=most, heard=heard, eyes=stereo
        )
        _, absent = further_sources(config.motion.flow, config.motion.device)
        return motion, (*reader.report.warnings, *absent, *spool.memory_warning(motion.mesh))


def motion_look_ahead(config: Config) -> int | None:
    """Return how many later frames the motion estimate may use; None: no limit.

    The online solver is limited here too, so that its result on a file is what it would be live.
    """
    return frames_ahead(config) if config.path.solver == "online" else None


def duration_s(info: MediaInfo) -> float:
    """Approximate duration of the video track; 0 if the file does not state it."""
    video = info.video
    return float(video.frames / video.average_rate) if video.frames and video.average_rate else info.duration_s
