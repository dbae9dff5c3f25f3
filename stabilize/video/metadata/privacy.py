"""What a file for showing may hold: a comparison, a preview, a mask or the video of `inspect`.

Such files are passed on without a second thought, and cameras store their position and serial number in tags, user
data, timed tracks, subtitles and captions. So they get only what is listed here.
"""

from dataclasses import replace

from stabilize.video.metadata.camera_boxes import NO_CAMERA_DATA
from stabilize.video.probe import MediaInfo

SHOWN_TRACK_KINDS = frozenset({"audio"})  # besides the main video
SHOWN_TAGS = frozenset({"language", "timecode"})


def shown_tags(tags: dict[str, str]) -> dict[str, str]:
    """Return the tags of a container or a track that a file for showing gets."""
    return {key: value for key, value in tags.items() if key.lower() in SHOWN_TAGS}


def shown_info(info: MediaInfo) -> MediaInfo:
    """Return the description of an input without what a file for showing leaves out, so that no loss is reported."""
    return replace(
        info,
        video=replace(info.video, closed_captions=False),
        metadata=shown_tags(info.metadata),
        chapters=(),
        camera_data=NO_CAMERA_DATA,
        slow_motion_s=(),
    )
