"""Check that a path from a Python caller belongs to the video and the time range that are rendered.

The file's fingerprint decides first. If it differs, thumbnails distinguish other footage, which is refused, from a
re-encoded or colour-graded copy, which is rendered with a warning.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import islice

import numpy as np

from stabilize.core import Float, Motion, StablePath, UInt8
from stabilize.core.geometry import NO_BARS
from stabilize.core.source import SourceVideo
from stabilize.errors import MotionError
from stabilize.notes.note import Note
from stabilize.notes.rendering import path_of_other_file
from stabilize.pipeline.plan import RunPlan, plan_run
from stabilize.pipeline.source import with_saved_part
from stabilize.settings.config import Config
from stabilize.storage.motion_file import fingerprint
from stabilize.video.decode.reader import read_luma
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE, Span

THUMBNAIL_SIZE = 48, 48
THUMBNAIL_COUNT = 3
THUMBNAIL_STEP_FRAMES = 5
GRADIENT_LEVELS_MIN = 0.5  # a thumbnail with a lower standard deviation of its gradient is blank, as in a fade
# In the test recordings, gradients correlate by at most 0.14 between clips, and by 0.94 or more with a graded copy.
CORRELATION_MIN = 0.5


def with_source_video(motion: Motion, info: MediaInfo) -> Motion:
    """Return the motion with the identity of its video. Paths inherit it with the timeline. Raises InputError."""
    first_pts = int(motion.timeline.pts[0])
    source = SourceVideo(fingerprint(info.path).sha256, first_pts, _read_thumbnails(info, first_pts))
    return replace(motion, timeline=replace(motion.timeline, source=source))


def check_source_video(info: MediaInfo, path: StablePath) -> tuple[Note, ...]:
    """Return a warning if the path was computed from another file. Raises MotionError if that shows other footage."""
    source = path.timeline.source
    if source is None or source.sha256 == fingerprint(info.path).sha256:
        return ()
    if source.thumbnails and _is_other_footage(source.thumbnails, _read_thumbnails(info, source.first_pts)):
        raise MotionError(
            f"{info.path}: the camera path belongs to another video; analyse it again from this file, or pass "
            "check_source=False to `render` if this is a matte or another layer of the analysed footage"
        )
    return (path_of_other_file(info.path.name),)


def limit_to_path(plan: RunPlan, path: StablePath) -> RunPlan:
    """Return the plan for the time range that was analysed. Raises UsageError if the settings select later frames.

    A timeline that the caller has built leaves the plan unchanged, and so does one with a time base that the renderer
    will refuse.
    """
    expected_time_base = plan.source.video.time_base / (plan.config.render.hyperlapse or 1)
    if path.timeline.source is None or path.timeline.time_base != expected_time_base or plan.source.is_part:
        return plan
    config, start_s = plan.config, plan.config.part.start_s
    path_start_s = (int(path.timeline.pts[0]) - plan.source.origin) * plan.source.video.time_base
    if 0 < start_s < path_start_s:  # the caller asks for earlier frames; the renderer warns that they are unstabilised
        config = _with_start(with_saved_part(_with_start(config, 0.0), plan.source, path.timeline), start_s)
    else:
        config = with_saved_part(config, plan.source, path.timeline)
    return plan if config.part == plan.config.part else plan_run(plan.source, config, plan.request, path)


def _with_start(config: Config, start_s: float) -> Config:
    return replace(config, part=replace(config.part, start_s=start_s))


def _read_thumbnails(info: MediaInfo, first_pts: int) -> tuple[UInt8, ...]:
    """Read whole frames, so that the thumbnails do not depend on the detected bars or the stereo layout."""
    whole = replace(info, span=WHOLE, video=replace(info.video, bars=NO_BARS, stereo=None))
    with read_luma(whole, THUMBNAIL_SIZE, Span(first_pts)) as frames:
        spaced_frames = islice(frames, 0, None, THUMBNAIL_STEP_FRAMES)
        return tuple(image.copy() for _, image in islice(spaced_frames, THUMBNAIL_COUNT))


def _is_other_footage(analysed: Sequence[UInt8], given: Sequence[UInt8]) -> bool:
    """Return whether the analysed frames are missing or all look different. Blank frames are no evidence."""
    if not given:
        return True
    correlations = [
        abs(np.corrcoef(first, second)[0, 1])  # an inverted copy, such as that of a film negative, matches too
        for first, second in zip(map(_gradients, analysed), map(_gradients, given), strict=False)
        if min(first.std(), second.std()) >= GRADIENT_LEVELS_MIN
    ]
    return bool(correlations and max(correlations) < CORRELATION_MIN)


def _gradients(image: UInt8) -> Float:
    """Return the differences between vertical and between horizontal neighbours, as one vector."""
    levels = image.astype(np.float64)
    return np.concatenate([np.diff(levels, axis=axis).ravel() for axis in (0, 1)])
