"""Measure by how much a path's warp magnifies the input, for images that state a physical scale."""

import numpy as np

from stabilize.core import StablePath
from stabilize.geometry.crop import polygon_area

DEVIATION_MAX = 0.005  # of any frame's magnification from the one that is stated, which bounds the error of a length
ROUNDING = 1e-4


def constant_magnification(path: StablePath, input_px: int, output_px: int) -> float | None:
    """Return the length in the output of one input pixel; None if it varies between frames, or within them.

    Args:
        path: The path as it is rendered, perhaps for scaled frames.
        input_px: The number of pixels in the unscaled frame that the path's geometry describes.
        output_px: The number of output pixels that a warp field spans.
    """
    geometry, timeline = path.geometry, path.timeline
    if geometry.is_sphere or getattr(path, "correction", None) is not None:
        return None
    source_areas = []
    for frame in range(len(timeline)):
        nodes = path.field(frame, timeline.time_at(frame)).source_px.astype(np.float64)
        outline = np.concatenate([nodes[0], nodes[:, -1], nodes[-1, ::-1], nodes[::-1, 0]])
        source_areas.append(polygon_area(outline) / (geometry.width * geometry.height) * input_px)
    magnifications = np.sqrt(output_px / np.array(source_areas))
    middle = float(magnifications.min() + magnifications.max()) / 2
    if np.abs(magnifications / middle - 1).max() > DEVIATION_MAX:
        return None
    return 1.0 if abs(middle - 1) < ROUNDING else middle
