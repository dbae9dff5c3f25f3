"""The length of a video track according to its container."""

import re
from typing import Any

from stabilize.video.decode.container import has_placeholder_length


def declared_frames(container: Any, stream: Any) -> int | None:
    """Return the number of frames in the header; None if it has none."""
    if container.format.name.startswith("mov"):
        return int(stream.frames)
    tag = re.fullmatch(r"\d{1,12}", stream.metadata.get("NUMBER_OF_FRAMES", ""), re.ASCII)
    return int(tag[0]) if tag else None


def declared_end(container: Any, stream: Any, ends_early: bool) -> int | None:
    """Return the end of the stream by the header or, in Matroska, by a tag of the track; None if unknown."""
    if has_placeholder_length(stream):
        return None
    if ends_early and container.format.name == "avi":  # FFmpeg scales the duration down to the size of the file
        return int(stream.frames)
    if stream.duration:
        return int((stream.start_time or 0) + stream.duration)
    tag = re.fullmatch(r"(\d{1,6}):(\d{1,2}):(\d{1,2}(?:\.\d{1,12})?)", stream.metadata.get("DURATION", ""), re.ASCII)
    return round((int(tag[1]) * 3600 + int(tag[2]) * 60 + float(tag[3])) / stream.time_base) if tag else None
