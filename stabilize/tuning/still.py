"""One output frame at full resolution, made by the real renderer, for the page's 100 % view."""

from contextlib import closing
from dataclasses import replace

import cv2
import numpy as np

from stabilize.errors import UsageError
from stabilize.rendering.renderer import FrameRenderer
from stabilize.tuning.clip import Solved
from stabilize.video.buffers import frame_to_ndarray
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span


def render_still(info: MediaInfo, solved: Solved, frame: int) -> bytes:
    """Return the output for a frame of the clip as a PNG image: upright, 8 bits, and the left view of stereo video.

    Retiming is left out because the page shows input frames, and networks because they can take minutes per frame.
    Raises UsageError for a frame outside the path.
    """
    path, index = solved.solution.path, frame - solved.first
    if not 0 <= index < len(path.timeline):
        raise UsageError(f"frame {frame} is not on this path")
    config = replace(solved.config.render, slow=1.0, speed=1.0, fps=None, variable_rate=False)
    config = replace(config, fill_net=None, restore=None)
    pts = path.timeline.pts
    on_path = replace(info, span=Span(int(pts[0]), int(pts[-1]) + 1))
    renderer = FrameRenderer(on_path, path, config)
    video = renderer.output.video
    with closing(renderer.frames(slice(index, index + 1))) as frames:
        output = next(frames, None)
    if output is None:
        raise UsageError(f"frame {frame} cannot be decoded")
    output = video.stereo.eyes(output)[0] if video.stereo else output
    image = frame_to_ndarray(output, "bgr24", video.colour.matrix, video.colour.range)
    done, data = cv2.imencode(".png", np.ascontiguousarray(np.rot90(image, -video.rotation // 90)))
    assert done
    return bytes(data)
