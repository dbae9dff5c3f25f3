"""The overlays in a few short excerpts of a video, as rectangles for the user."""

from collections.abc import Iterable

import numpy as np

from stabilize.core import FrameGeometry
from stabilize.geometry.coherence import BLOCK_PX
from stabilize.geometry.frame_rate import REFERENCE_INTERVAL_S
from stabilize.motion.layers.assignment import LayerAssigner
from stabilize.motion.layers.coherence_meter import CoherenceMeter
from stabilize.motion.layers.overlays import overlay_regions
from stabilize.motion.layers.regions import displayed_px
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.sources import SOURCES
from stabilize.motion.stage import Chain, push_all
from stabilize.motion.tracking.tracks import follow_views
from stabilize.motion.tracking.view import Shown, prepare_view

type Box = tuple[int, int, int, int]
"""Left, top, width and height in pixels of the displayed frame."""
EXCERPT_FRAMES = PARAMETERS.classifier.window_steps // 2 + 1


def overlay_boxes(
    excerpts: Iterable[list[Shown]], geometry: FrameGeometry, parameters: MotionParameters = PARAMETERS
) -> list[Box]:
    """The bounding boxes of the overlays, the largest first. The excerpts are gray frames of the analysis size."""
    masks, size = [], (0, 0)
    for frames in excerpts:
        views = map(prepare_view, enumerate(image for _, image in frames))
        assigner = LayerAssigner(REFERENCE_INTERVAL_S, parameters, live=False)
        stages = Chain([CoherenceMeter(REFERENCE_INTERVAL_S, parameters), assigner])
        push_all(stages, follow_views(views, SOURCES["klt"], parameters=parameters), is_end=True)
        if assigner.latest is not None:
            masks.append(assigner.latest.overlay)
        size = frames[0][1].shape[1], frames[0][1].shape[0]
    if not masks:
        return []
    boxes = []
    for left, top, width, height, _ in overlay_regions(np.any(masks, axis=0), parameters):
        corners = displayed_px(geometry, np.array([[left, top], [left + width, top + height]]) * BLOCK_PX / size)
        (x0, y0), (x1, y1) = np.rint(np.sort(corners + 0.5, axis=0).clip(0)).astype(int).tolist()
        boxes.append((x0, y0, x1 - x0, y1 - y0))
    return boxes
