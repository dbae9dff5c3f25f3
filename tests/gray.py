"""Convert decoded frames to grey images with PyAV alone."""

import threading

import av
from av.video.reformatter import VideoReformatter

_per_thread = threading.local()


def to_gray(frame):
    """Return `frame.to_ndarray(format="gray")`, which spends most of its time preparing a converter for each frame."""
    if not hasattr(_per_thread, "reformatter"):
        _per_thread.reformatter = VideoReformatter()
    return _per_thread.reformatter.reformat(frame, format="gray", threads=1).to_ndarray()


def read_gray_frames(path):
    """Decode every frame of a video as a grey image."""
    with av.open(str(path)) as container:
        return [to_gray(frame) for frame in container.decode(video=0)]
