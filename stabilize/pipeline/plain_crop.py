"""Say why a run takes no pixels from neighbouring frames, where the user would expect it to.

`rules` refuses `--max-borrow` where it contradicts another option. Here an option only has no effect.
"""

from stabilize.core import Motion
from stabilize.notes import path as path_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.reporting.advice.crop_limit import AT_LIMIT_FRAMES
from stabilize.settings import PathConfig
from stabilize.settings.config import Config
from stabilize.video.probe import MediaInfo


def why_nothing_is_borrowed(config: Config, video: MediaInfo | None) -> str | None:
    """Return what rules out `--max-borrow`, such as "3-D video"; None if neither the settings nor the video do."""
    obstacles = (
        (config.render.hyperlapse is not None, Option("--hyperlapse")),
        (video is not None and video.video.stereo is not None, Message("3-D video")),
        (video is not None and video.video.layout.has_alpha, Message("video with an alpha channel")),
    )
    return config.path.borrowing_obstacle or next((obstacle for applies, obstacle in obstacles if applies), None)


def plain_crop_notes(motion: Motion, config: Config, video: MediaInfo | None, at_crop_limit: float) -> tuple[Note, ...]:
    """Return a warning if a chosen `--max-borrow` has no effect, or a note if a new analysis would give more room.

    `at_crop_limit` is the fraction of the frames that are cropped as far as they may be.
    """
    obstacle, is_measured = why_nothing_is_borrowed(config, video), motion.edge_change is not None
    if config.path.max_borrow == 0 or (obstacle is None and is_measured):
        return ()
    if config.path.has_own_borrow_limit:
        return (path_notes.borrowing_ignored(obstacle or "a motion whose edges were not measured"),)
    # Without the video, the motion may be that of 3-D video or of video with alpha, which no analysis would change.
    can_be_measured = obstacle is None and video is not None and not config.motion.is_log_only
    return (path_notes.edges_unmeasured(),) if can_be_measured and at_crop_limit >= AT_LIMIT_FRAMES else ()


def unused_border_notes(config: Config) -> tuple[Note, ...]:
    """Return a warning for each option that was changed, but concerns another border than the run's."""
    path, border = config.path, config.path.output_border
    unused = (
        (border == "crop" and path.max_fill != PathConfig().max_fill, Option("--max-fill")),
        (border != "fill" and path.max_invented is not None, Option("--max-invented")),
        (border != "fill" and config.render.no_stretch, Option("--no-stretch", True)),
    )
    return tuple(path_notes.border_option_ignored(option, border) for applies, option in unused if applies)
