"""Convert decoded frames to grey images with PyAV alone."""

import threading

from av.video.reformatter import VideoReformatter

_per_thread = threading.local()


def to_gray(frame):
    """Return `frame.to_ndarray(format="gray")`, which spends most of its time preparing a converter for each frame."""
    if not hasattr(_per_thread, "reformatter"):
        _per_thread.reformatter = VideoReformatter()
    return _per_thread.reformatter.reformat(frame, format="gray", threads=1).to_ndarray()
